/* What guessing costs: by account, by network, over nodes, and not for who is at home. */
#include "base/hash.h"
#include "node/identity/auth/guesses.h"
#include "node/core/runtime/client.h"
#include "node/core/cluster/tell.h"
#include "replication/replication.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { NODES = 3 };
static struct guesses *nodes[NODES];
static int64_t now = 1000000;

struct from {
    int node;
};

static void tell(void *arg, uint64_t member, struct slice bytes)
{
    const struct from *f = arg;
    (void)member;
    assert_true(bytes.n <= REPLICATION_TELL_MAX);
    for (int i = 0; i < NODES; i++) {
        if (i == f->node)
            continue;
        if (bytes.p[0] == TELL_GUESSES)
            guesses_told(nodes[i], slice_from(bytes, 1), now);
        else
            guesses_homes_told(nodes[i], slice_from(bytes, 1), now);
    }
}

static void all_tell(void)
{
    for (int i = 0; i < NODES; i++)
        guesses_tick(nodes[i], now, tell, &(struct from){i});
}

static int open_nodes(void **state)
{
    (void)state;
    for (int i = 0; i < NODES; i++)
        nodes[i] = guesses_new();
    return 0;
}

static int close_nodes(void **state)
{
    (void)state;
    for (int i = 0; i < NODES; i++)
        guesses_free(&nodes[i]);
    return 0;
}

static bool try(int node, uint64_t account, uint64_t network)
{
    return guesses_begin(nodes[node], &(struct guess){.account = account, .network = network}, now);
}

/* Wrong tries from ever new networks, on all nodes in turn. */
static unsigned tries(uint64_t account, uint64_t network, unsigned step, unsigned most)
{
    unsigned n = 0;
    while (n < most && try((int)(n % NODES), account, network + n * step)) {
        all_tell();
        n++;
    }
    return n;
}

static void an_account_costs_on_all_nodes(void **state)
{
    (void)state;
    assert_int_equal(tries(7, 1000, 1, 100), 20);
    assert_false(try(1, 7, 5));
    assert_true(try(1, 8, 5)); /* others are not hindered */
    now += 10000;
    assert_int_equal(tries(7, 2000, 1, 100), 1); /* one in ten seconds */
    now += 3600 * 1000;
    assert_int_equal(tries(7, 3000, 1, 100), 20);
}

static void a_network_costs_whoever_it_asks_for(void **state)
{
    (void)state;
    unsigned n = 0;
    while (n < 1000 && try((int)(n % NODES), 10000 + n, 77)) {
        all_tell();
        n++;
    }
    assert_int_equal(n, 100);
    struct guess own = {.account = 5, .network = 77};
    assert_false(guesses_begin(nodes[0], &own, now));
    now += 2000;
    /* Somebody's own account, right in between, buys him one more try and not a clean slate. */
    assert_true(guesses_begin(nodes[0], &own, now));
    guesses_right(nodes[0], &own, now);
    all_tell();
    assert_true(try(1, 20000, 77));
    all_tell();
    assert_false(try(2, 20001, 77));
}

static void a_site_costs_whichever_network_asks(void **state)
{
    (void)state;
    struct guess home = {.account = 9, .network = 1, .site = 48}, w = {.account = 100, .network = 100, .site = 48};
    assert_true(guesses_begin(nodes[0], &home, now));
    guesses_right(nodes[0], &home, now);
    unsigned n = 0;
    for (; n < 2000 && guesses_begin(nodes[n % NODES], &w, now); n++, w.account++, w.network++)
        all_tell();
    assert_int_equal(n, 800);
    assert_true(guesses_begin(nodes[1], &home, now));
    assert_true(guesses_begin(nodes[1], &(struct guess){.account = 8, .network = 2, .site = 49}, now));
    now += 250;
    assert_true(guesses_begin(nodes[1], &w, now));
    assert_false(guesses_begin(nodes[1], &w, now));
}

static void the_owner_is_let_in_at_home(void **state)
{
    (void)state;
    struct guess home = {.account = 9, .network = 1};
    assert_true(guesses_begin(nodes[0], &home, now));
    guesses_right(nodes[0], &home, now);
    all_tell();
    assert_int_equal(tries(9, 5000, 1, 100), 20); /* a botnet */
    assert_false(try(0, 9, 6000));
    for (int i = 0; i < NODES; i++) {
        struct guess again = {.account = 9, .network = 1};
        assert_true(guesses_begin(nodes[i], &again, now));
        guesses_right(nodes[i], &again, now);
        all_tell();
    }
    assert_int_equal(tries(9, 1, 0, 100), 20); /* who sits beside him guesses no faster */
}

/* Names that share the account's place in the table, made up by who knows how it is found (guesses.c: key_of). */
static uint64_t beside(uint64_t account, uint64_t from)
{
    enum { SLOTS = 1 << 16 };
    for (uint64_t name = from;; name++) {
        uint64_t a[] = {1, account, 0}, b[] = {1, name, 0};
        if (checksum64(slice_make(a, sizeof a)) % SLOTS == checksum64(slice_make(b, sizeof b)) % SLOTS)
            return name;
    }
}

static void no_debt_is_pushed_out(void **state)
{
    enum { WAYS = 8 };
    (void)state;
    assert_int_equal(tries(13, 30000, 1, 100), 20);
    now += 1000;
    for (uint64_t i = 0, name = 1 << 20; i < WAYS; i++, name++) {
        name = beside(13, name);
        tries(name, 40000 + 100 * i, 1, 100);
    }
    assert_false(try(0, 13, 50000));
}

/* Tries under way count: as many at once as in a row. */
static void what_is_under_way_counts(void **state)
{
    (void)state;
    struct guess w[40];
    unsigned begun = 0;
    for (unsigned i = 0; i < 40; i++) {
        w[i] = (struct guess){.account = 11, .network = 100 + i};
        begun += guesses_begin(nodes[0], &w[i], now);
    }
    assert_int_equal(begun, 20);
    for (unsigned i = 0; i < 20; i++)
        guesses_right(nodes[0], &w[i], now); /* a client that opens many connections */
    assert_true(guesses_begin(nodes[0], &w[30], now));
}

static void recipients_wait(void **state)
{
    (void)state;
    for (int i = 0; i < 20; i++)
        assert_int_equal(guesses_recipients(nodes[i % NODES], 3, 1, now), 0), all_tell();
    assert_int_equal(guesses_recipients(nodes[0], 3, 1, now), 1000);
    assert_int_equal(guesses_recipients(nodes[0], 3, 2, now), 3000);
    assert_int_equal(guesses_recipients(nodes[0], 4, 1, now), 0);
    now += 60 * 1000;
    assert_int_equal(guesses_recipients(nodes[0], 3, 1, now), 0);
}

/* Whoever invents accounts does not push his own debt out of the table. */
static void debts_stay(void **state)
{
    (void)state;
    for (uint64_t i = 0; i < 60; i++)
        guesses_begin(nodes[0], &(struct guess){.account = 12, .network = i * 7919}, now);
    for (uint64_t i = 0; i < 200000; i++)
        guesses_begin(nodes[0], &(struct guess){.account = i << 20, .network = i}, now);
    assert_false(try(0, 12, 1));
}

static void networks(void **state)
{
    (void)state;
    assert_int_equal(client_network(SLICE_LITERAL("192.0.2.1")), client_network(SLICE_LITERAL("192.0.2.200")));
    assert_int_not_equal(client_network(SLICE_LITERAL("192.0.2.1")), client_network(SLICE_LITERAL("192.0.3.1")));
    assert_int_equal(client_network(SLICE_LITERAL("2001:db8:1:2::7")),
                     client_network(SLICE_LITERAL("2001:db8:1:2:3::8")));
    assert_int_not_equal(client_network(SLICE_LITERAL("2001:db8:1:2::7")),
                         client_network(SLICE_LITERAL("2001:db8:1:3::7")));
}

/* However long it took to find out: wrong is answered at the same moment. */
static void wrong_takes_the_same(void **state)
{
    (void)state;
    for (int64_t took = 0; took < 500; took += 7)
        assert_int_equal(took + guesses_answer_ms(1000, 1000 + took), 500);
    assert_int_equal(600 + guesses_answer_ms(1000, 1600), 1000);
}

int main(void)
{
#define TEST(f) cmocka_unit_test_setup_teardown(f, open_nodes, close_nodes)
    const struct CMUnitTest tests[] = {TEST(an_account_costs_on_all_nodes),
                                       TEST(a_network_costs_whoever_it_asks_for),
                                       TEST(a_site_costs_whichever_network_asks),
                                       TEST(the_owner_is_let_in_at_home),
                                       TEST(no_debt_is_pushed_out),
                                       TEST(what_is_under_way_counts),
                                       TEST(recipients_wait),
                                       TEST(debts_stay),
                                       cmocka_unit_test(networks),
                                       cmocka_unit_test(wrong_takes_the_same)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
