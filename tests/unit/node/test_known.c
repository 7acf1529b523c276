/* Logins that the cluster knows, and the secrets under them: several nodes in one process, in simulated time. */
#include "base/hash.h"
#include "node/identity/auth/known.h"
#include "node/core/runtime/known_table.h"
#include "replication/replication.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

enum { NODES = 3, MINUTE = 60 * 1000, HOUR = 60 * MINUTE, TICK = 100 };

struct node {
    struct secrets *secrets;
    struct known *known;
    bool down; /* hears nothing */
    size_t heard, heard_n;
};
static struct node nodes[NODES]; /* node i is member i + 1 */
static int64_t now;

static void node_start(int i)
{
    nodes[i] = (struct node){.secrets = secrets_new()};
    nodes[i].known = known_new(nodes[i].secrets);
}

static void node_end(int i)
{
    known_free(&nodes[i].known);
    secrets_free(&nodes[i].secrets);
}

static int setup(void **state)
{
    (void)state;
    now = 5 * HOUR; /* since some start */
    for (int i = 0; i < NODES; i++)
        node_start(i);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    for (int i = 0; i < NODES; i++)
        node_end(i);
    return 0;
}

static void tell(void *arg, uint64_t member, struct slice bytes)
{
    assert_true(bytes.n <= REPLICATION_TELL_MAX);
    for (int i = 0; i < NODES; i++) {
        if (&nodes[i] == arg || nodes[i].down || (member && member != (uint64_t)i + 1))
            continue;
        nodes[i].heard += bytes.n;
        nodes[i].heard_n++;
        known_told(nodes[i].known, slice_from(bytes, 1), now);
    }
}

static void pass(int64_t ms)
{
    for (int64_t end = now + ms; now<end; now += ms> MINUTE ? MINUTE : TICK)
        for (int i = 0; i < NODES; i++)
            known_tick(nodes[i].known, now, tell, &nodes[i]);
}

static struct login_proof proof(uint32_t number)
{
    struct login_proof p = {{1}};
    put_le32(p.bytes + 4, number);
    return p;
}

static bool has(int node, uint32_t number)
{
    struct login_proof p = proof(number);
    return known_has(nodes[node].known, &p, now);
}

static void add(int node, uint32_t number)
{
    struct login_proof p = proof(number);
    known_add(nodes[node].known, &p, now);
}

static void known_everywhere_for_an_hour(void **state)
{
    (void)state;
    pass(TICK);
    assert_false(has(0, 1));
    add(0, 1);
    assert_true(has(0, 1));
    assert_false(has(1, 1));
    pass(TICK);
    for (int i = 0; i < NODES; i++) {
        assert_true(has(i, 1));
        assert_false(has(i, 2));
    }
    now += KNOWN_KEEP_MS - MINUTE;
    assert_true(has(1, 1));
    now += 2 * MINUTE;
    for (int i = 0; i < NODES; i++)
        assert_false(has(i, 1));
}

/* A client that is connected for days, while the secrets change again and again. */
static void a_living_session_stays_known(void **state)
{
    (void)state;
    add(0, 1);
    add(0, 2); /* and goes */
    for (int i = 0; i < 3 * 50; i++) {
        pass(20 * MINUTE);
        add(0, 1);
        pass(TICK);
        assert_true(has(1, 1));
    }
    assert_false(has(0, 2));
    struct secret s[SECRETS_MAX];
    unsigned n = secrets_get(nodes[1].secrets, now, s);
    for (unsigned i = 0; i < n; i++)
        assert_true(now - s[i].made_ms < SECRET_USE_MS + SECRET_HOLD_MS);
}

/* A node was removed as compromised: what it knew is of no use, on no node. */
static void old_secrets_are_forgotten(void **state)
{
    struct secret before[SECRETS_MAX], after[SECRETS_MAX];
    (void)state;
    secrets_get(nodes[0].secrets, now, before);
    struct buf told = {0};
    secrets_write(nodes[0].secrets, now, &told);
    secrets_forget(nodes[0].secrets, now + 10000);
    now += 20000;
    struct reader in = {.in = buf_slice(&told)}; /* by one that has not heard of it yet */
    secrets_read(nodes[0].secrets, now, &in);
    assert_int_equal(secrets_get(nodes[0].secrets, now, after), 1);
    assert_memory_not_equal(before[0].key, after[0].key, SECRET_N);
    buf_close(&told);
}

/* Each may have made a secret before it heard of others, and one more when that was old: what is told is understood. */
static void secrets_come_together(void **state)
{
    (void)state;
    struct secret a[SECRETS_MAX], b[SECRETS_MAX];
    for (int i = 0; i < NODES; i++)
        add(i, (uint32_t)i);
    pass(11 * 1000);
    for (int i = 0; i < NODES; i++)
        for (uint32_t k = 0; k < NODES; k++)
            assert_true(has(i, k));
    now += SECRET_USE_MS;
    for (int i = 0; i < NODES; i++)
        add(i, 10 + (uint32_t)i), now += 1000;
    pass(11 * 1000);
    for (int i = 0; i < NODES; i++) {
        for (uint32_t k = 0; k < NODES; k++)
            assert_true(has(i, 10 + k));
        secrets_get(nodes[0].secrets, now, a);
        secrets_get(nodes[i].secrets, now, b);
        assert_memory_equal(a[0].key, b[0].key, SECRET_N);
    }
}

/* A node that comes up hears all, in pieces. */
static void who_was_away_catches_up(void **state)
{
    (void)state;
    enum { MANY = 20000 };
    nodes[2].down = true;
    for (uint32_t i = 0; i < MANY; i++) {
        add(0, i);
        if (i % 1000 == 0)
            pass(TICK);
    }
    pass(TICK);
    node_end(2);
    node_start(2);
    assert_false(has(2, 7));
    known_member_up(nodes[0].known, 3);
    known_member_up(nodes[1].known, 3);
    known_member_up(nodes[1].known, 3); /* again, before it was told: once */
    pass(2000);
    unsigned known = 0;
    for (uint32_t i = 0; i < MANY; i++)
        known += has(2, i);
    assert_true(known > MANY / 1000 * 999); /* where many names meet in the table one is pushed out, now and then */
    size_t heard = nodes[2].heard;
    assert_true(heard < 3 * 16 * MANY);
    pass(2000);
    assert_int_equal(nodes[2].heard, heard);
}

/* However many come at once, what goes over the links is bounded; who comes again is not told again. */
static void a_flood_is_told_in_batches(void **state)
{
    (void)state;
    pass(TICK);
    size_t before = nodes[1].heard_n;
    for (uint32_t i = 0; i < 50000; i++)
        add(0, i);
    pass(TICK);
    assert_int_equal(nodes[1].heard_n, before + 1);
    before = nodes[1].heard;
    for (uint32_t i = 0; i < 50000; i++)
        add(0, i);
    pass(5 * TICK);
    assert_true(nodes[1].heard - before < 50000 / 1000 * 32); /* but for some that were pushed out of the table */
}

/* Cut short anywhere, or nonsense: no harm. */
static void damaged_words(void **state)
{
    (void)state;
    struct buf b = {0};
    add(0, 1);
    secrets_write(nodes[0].secrets, now, &b);
    buf_append(&b, "twelve bytes\xff\xff\xff\xff", 16);
    buf_append(&b, "twelve Bytes\x10\0\0\0", 16);
    for (size_t n = 0; n <= buf_len(&b); n++)
        known_told(nodes[1].known, slice_first(buf_slice(&b), n), now);
    buf_clear(&b);
    for (int i = 0; i < 300 * 40; i++)
        buf_put_u8(&b, 255);
    known_told(nodes[1].known, buf_slice(&b), now);
    buf_close(&b);
    add(1, 1);
    assert_true(has(1, 1));
}

static void name_of(uint64_t number, uint8_t name[KNOWN_NAME_N])
{
    struct sum128 s = checksum128(slice_make(&number, sizeof number));
    memcpy(name, &s, KNOWN_NAME_N);
}

static unsigned there(struct known_table *t, uint64_t from, uint64_t to)
{
    uint8_t name[KNOWN_NAME_N];
    unsigned n = 0;
    for (uint64_t i = from; i < to; i++) {
        name_of(i, name);
        n += known_table_get(t, name, 1000) != 0;
    }
    return n;
}

/* A million have room; more than there is room for push out those that end first. */
static void the_table_is_bounded(void **state)
{
    (void)state;
    enum { MILLION = 1000 * 1000 };
    struct known_table *t = known_table_new();
    uint8_t name[KNOWN_NAME_N];
    for (uint64_t i = 0; i < MILLION; i++) {
        name_of(i, name);
        known_table_put(t, name, 2000, 1000);
    }
    assert_true(there(t, 0, MILLION) > MILLION / 1000 * 999);
    for (uint64_t i = MILLION; i < 3 * MILLION; i++) {
        name_of(i, name);
        known_table_put(t, name, 3000, 1000);
    }
    unsigned old = there(t, 0, MILLION), young = there(t, MILLION, 3 * MILLION);
    assert_true(old + young <= KNOWN_PARTS * KNOWN_PART_MAX);
    assert_true(young > 2 * (MILLION / 10) * 9);
    known_table_free(&t);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(known_everywhere_for_an_hour, setup, teardown),
        cmocka_unit_test_setup_teardown(a_living_session_stays_known, setup, teardown),
        cmocka_unit_test_setup_teardown(secrets_come_together, setup, teardown),
        cmocka_unit_test_setup_teardown(old_secrets_are_forgotten, setup, teardown),
        cmocka_unit_test_setup_teardown(who_was_away_catches_up, setup, teardown),
        cmocka_unit_test_setup_teardown(a_flood_is_told_in_batches, setup, teardown),
        cmocka_unit_test_setup_teardown(damaged_words, setup, teardown),
        cmocka_unit_test(the_table_is_bounded),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
