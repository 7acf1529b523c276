/* Lockout protection against a model of Active Directory's counter of failed binds, under a fake clock. */
#include "node/identity/auth/lockout.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { START = 1800000000, WINDOW = 1800, RIGHT = 1, OLD = 2, GUESSES = 100 };
static const struct lockout_policy policy = {.threshold = 5, .window_s = WINDOW};

static struct {
    struct buf stored;
    uint64_t version;
    uint32_t now, right;
    unsigned binds, bad_count, worst; /* the directory's */
    uint32_t bad_time;
} w;

static int setup(void **state)
{
    (void)state;
    memset(&w, 0, sizeof w);
    w.now = START;
    w.right = RIGHT;
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    buf_close(&w.stored);
    return 0;
}

static struct lockout load(void)
{
    return lockout_read(buf_slice(&w.stored), w.version, &policy, w.now);
}

static void store(const struct lockout *r)
{
    buf_clear(&w.stored);
    lockout_write(r, &w.stored);
}

static bool login(uint32_t password, enum lockout_trust trust)
{
    struct lockout r = load();
    enum lockout_decision decision = lockout_decide(&r, &policy, trust, lockout_has_password(&r, password), w.now);
    if (decision != LOCKOUT_BIND && decision != LOCKOUT_RESERVE)
        return false;
    w.binds++;
    if (password == w.right) {
        w.bad_count = 0;
        buf_clear(&w.stored);
        return true;
    }
    w.bad_count = w.now - w.bad_time > WINDOW ? 1 : w.bad_count + 1;
    w.bad_time = w.now;
    w.worst = w.bad_count > w.worst ? w.bad_count : w.worst;
    lockout_add_failure(&r, password, w.now);
    store(&r);
    return false;
}

static void test_no_rate_of_guesses_locks_the_account(void **state)
{
    (void)state;
    for (uint32_t pause = 1; pause < 2 * WINDOW; pause += 13)
        for (unsigned i = 0; i < 200; i++, w.now += pause)
            assert_false(login(GUESSES + w.now % 1000, i % 3 ? TRUST_NONE : TRUST_NETWORK));
    assert_int_equal(w.worst, policy.threshold - 1);
}

static void test_a_guesser_does_not_keep_the_owner_out(void **state)
{
    (void)state;
    for (uint32_t i = 0; i < 10; i++)
        login(GUESSES + i, TRUST_NONE);
    assert_false(login(RIGHT, TRUST_NONE));
    assert_true(login(RIGHT, TRUST_NETWORK));
    for (uint32_t i = 0; i < 10; i++)
        login(GUESSES + i, TRUST_NETWORK);
    assert_false(login(RIGHT, TRUST_NETWORK));
    assert_true(login(RIGHT, TRUST_PASSWORD));
}

static void test_a_stale_device_leaves_room(void **state)
{
    (void)state;
    for (; w.now < START + WINDOW; w.now++)
        login(OLD, TRUST_PASSWORD);
    assert_int_equal(w.binds, 2);
    assert_true(login(RIGHT, TRUST_NONE));
}

static void test_a_password_that_becomes_right(void **state)
{
    (void)state;
    assert_false(login(OLD, TRUST_NONE));
    w.right = OLD;
    assert_false(login(OLD, TRUST_NONE));
    w.now += LOCKOUT_RETRY_S;
    assert_true(login(OLD, TRUST_NONE));
    for (uint32_t i = 0; i < 10; i++)
        login(GUESSES + i, TRUST_NONE);
    w.right = GUESSES;
    w.version++;
    assert_true(login(GUESSES, TRUST_NONE));
}

static void test_the_record_starts_again_with_the_directorys(void **state)
{
    (void)state;
    for (uint32_t threshold = LOCKOUT_THRESHOLD_MIN; threshold < 10; threshold++) {
        struct lockout r = {0};
        for (uint32_t i = 0; i < threshold; i++)
            lockout_add_failure(&r, RIGHT, w.now);
        lockout_restart(&r, w.now);
        assert_true(lockout_is_locked_out(&r) && !lockout_has_password(&r, RIGHT));
        const struct lockout_policy p = {threshold, WINDOW};
        assert_int_equal(lockout_decide(&r, &p, TRUST_NONE, false, w.now), LOCKOUT_RESERVE);
        while (lockout_decide(&r, &p, TRUST_NETWORK, false, w.now) == LOCKOUT_RESERVE)
            lockout_add_failure(&r, GUESSES + r.failures, w.now);
        assert_int_equal(r.failures, threshold - 1);
        assert_false(lockout_is_locked_out(&r));
    }
}

static void test_a_lost_result_counts_as_a_failure(void **state)
{
    (void)state;
    store(&(struct lockout){.pending = w.now});
    struct lockout r = load();
    assert_int_equal(lockout_decide(&r, &policy, TRUST_NETWORK, false, w.now), LOCKOUT_WAIT);
    assert_int_equal(lockout_decide(&r, &policy, TRUST_PASSWORD, false, w.now), LOCKOUT_BIND);
    w.now += LOCKOUT_PENDING_S;
    r = load();
    assert_int_equal(r.failures, 1);
    assert_int_equal(lockout_decide(&r, &policy, TRUST_NONE, false, w.now), LOCKOUT_RESERVE);
}

/* Returns whether the bind was sent. */
static bool unanswered_login(enum lockout_trust trust)
{
    struct lockout r = load();
    enum lockout_decision decision = lockout_decide(&r, &policy, trust, false, w.now);
    if (decision != LOCKOUT_BIND && decision != LOCKOUT_RESERVE)
        return false;
    lockout_add_unanswered(&r, &policy, trust, w.now);
    store(&r);
    return true;
}

static void test_unanswered_guesses_count(void **state)
{
    (void)state;
    for (uint32_t i = 0; i < 10; i++)
        assert_int_equal(unanswered_login(TRUST_NETWORK), i < policy.threshold - 1);
    for (uint32_t i = 0; i < 10; i++)
        assert_true(unanswered_login(TRUST_PASSWORD));
    assert_true(login(RIGHT, TRUST_PASSWORD));
}

static void test_retries_during_an_outage_leave_an_attempt(void **state)
{
    (void)state;
    for (uint32_t i = 0; i < 10; i++)
        assert_true(unanswered_login(TRUST_PASSWORD));
    assert_false(login(RIGHT, TRUST_NONE));
    assert_true(login(RIGHT, TRUST_NETWORK));
}

static void test_stored_form(void **state)
{
    (void)state;
    static const uint8_t golden[] = {1, 9, [9] = 1, [13] = 2, [17] = 3, [21] = 4, 0, 0, 0};
    struct lockout r = {.version = 9, .pending = 3};
    lockout_add_failure(&r, 4, 2);
    store(&r);
    assert_true(slice_eq(buf_slice(&w.stored), slice_make(golden, sizeof golden)));
    for (uint32_t i = 0; i < LOCKOUT_PASSWORDS_MAX; i++)
        lockout_add_failure(&r, GUESSES + i, 2);
    assert_false(lockout_has_password(&r, 4));
    assert_true(lockout_has_password(&r, GUESSES));
}

int main(void)
{
#define TEST(f) cmocka_unit_test_setup_teardown(f, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(test_no_rate_of_guesses_locks_the_account),
        TEST(test_a_guesser_does_not_keep_the_owner_out),
        TEST(test_a_stale_device_leaves_room),
        TEST(test_a_password_that_becomes_right),
        TEST(test_the_record_starts_again_with_the_directorys),
        TEST(test_a_lost_result_counts_as_a_failure),
        TEST(test_stored_form),
        TEST(test_unanswered_guesses_count),
        TEST(test_retries_during_an_outage_leave_an_attempt),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
