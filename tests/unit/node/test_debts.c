/* What may be done so often, by everybody's word together: never more than was said in any period, however many there are. */
#include "node/core/cluster/debts.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { HOUR_MS = 3600 * 1000, NODES = 3 };

/* Somebody who takes all that he gets: how often in a period that begins at any time? */
static void never_more(void **state)
{
    static const uint64_t limits[] = {1, 2, 3, 7, 100, 3600};
    (void)state;
    for (size_t i = 0; i < sizeof limits / sizeof limits[0]; i++) {
        struct debts *d = debts_new(HOUR_MS);
        struct price p = price_limit(1, limits[i], HOUR_MS);
        struct payment one = {.price = &p, .a = 5};
        int64_t taken[20000];
        size_t n = 0, first = 0;
        for (int64_t now = 1000; now < 4 * (int64_t)HOUR_MS; now += 250) {
            int64_t wait;
            uint64_t left = debts_left(d, &one, now, &wait);
            for (; debts_pay(d, &one, 1, now); left--)
                taken[n++] = now;
            assert_int_equal(left, 0);
            for (; taken[first] <= now - HOUR_MS; first++)
                ;
            assert_in_range(n - first, 0, limits[i]);
        }
        assert_in_range(n, 2 * limits[i], 4 * limits[i]); /* and it is not much less either */
        debts_free(&d);
    }
}

static void what_did_not_happen_is_paid_back(void **state)
{
    struct debts *d = debts_new(HOUR_MS);
    struct price few = price_limit(1, 2, HOUR_MS), many = price_limit(2, 10, HOUR_MS);
    struct payment both[] = {{.price = &many, .a = 1}, {.price = &few, .a = 1}};
    int64_t wait;
    (void)state;
    assert_true(debts_pay(d, both, 2, 1000));
    assert_false(debts_pay(d, both, 2, 1000));
    assert_int_equal(debts_left(d, &both[0], 1000, &wait), 4); /* all or none */
    assert_int_equal(debts_left(d, &both[1], 1000, &wait), 0);
    assert_int_equal(wait, HOUR_MS / 2);
    debts_back(d, both, 2, 1000);
    assert_int_equal(debts_left(d, &both[0], 1000, &wait), 5);
    assert_true(debts_pay(d, both, 2, 1000));
    debts_free(&d);
}

static void give(void *arg, uint64_t member, struct slice bytes)
{
    struct debts **others = arg;
    assert_true(member == 0 && bytes.p[0] == TELL_LIMITS);
    for (int i = 1; i < NODES; i++)
        debts_told(others[i], slice_from(bytes, 1), 1000);
}

static void all_nodes_know(void **state)
{
    struct debts *nodes[NODES];
    struct price p = price_limit(1, 10, HOUR_MS);
    struct payment one = {.price = &p, .a = 5};
    (void)state;
    for (int i = 0; i < NODES; i++)
        nodes[i] = debts_new(HOUR_MS);
    for (int i = 0; i < 5; i++)
        assert_true(debts_pay(nodes[0], &one, 1, 1000));
    debts_tick(nodes[0], TELL_LIMITS, give, nodes);
    for (int i = 0; i < NODES; i++) {
        assert_false(debts_pay(nodes[i], &one, 1, 1000));
        debts_free(&nodes[i]);
    }
}

/* A million networks send a little in an hour: nobody is in another one's way, and who sends much is known among them. */
static void a_million(void **state)
{
    enum { MANY = 1000000 };
    struct debts *d = debts_new(HOUR_MS);
    struct price p = price_limit(1, 10000, HOUR_MS);
    struct payment greedy = {.price = &p, .a = 77};
    uint64_t refused = 0, taken = 0;
    (void)state;
    for (int64_t i = 0; i < MANY; i++) {
        int64_t now = 1000 + i * HOUR_MS / MANY;
        refused += !debts_pay(d, &(struct payment){.price = &p, .a = (uint64_t)i + 100}, 1, now);
        taken += debts_pay(d, &greedy, 1, now);
    }
    assert_int_equal(refused, 0);
    assert_in_range(taken, 9900, 10000);
    debts_free(&d);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(never_more), cmocka_unit_test(what_did_not_happen_is_paid_back),
                                       cmocka_unit_test(all_nodes_know), cmocka_unit_test(a_million)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
