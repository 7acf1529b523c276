/* node/transport/inbound/filter/lessons: what waits to be learnt is bounded, in all and by user, and the last word counts. */
#include "node/transport/inbound/filter/lessons.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

static struct lesson lesson(uint64_t account, unsigned message, bool junk)
{
    return (struct lesson){
        .hash = body_hash_of(slice_make(&message, sizeof message)), .account = account, .junk = junk};
}

static bool add(struct lessons *l, uint64_t account, unsigned message, bool junk, int64_t now_ms)
{
    const struct lesson x = lesson(account, message, junk);
    return lessons_add(l, &x, now_ms);
}

static bool is_next(struct lessons *l, unsigned message, bool junk)
{
    struct lesson x, wanted = lesson(0, message, junk);
    return lessons_take(l, &x) && body_hash_eq(&x.hash, &wanted.hash) && x.junk == junk;
}

static void last_word(void **state)
{
    struct lessons *l = lessons_new();
    struct lesson x;
    (void)state;
    for (unsigned i = 0; i < 10000; i++) { /* back and forth */
        assert_true(add(l, 1, 1, i % 2 == 0, 1));
        assert_true(i > 0 || add(l, 1, 2, true, 1));
    }
    assert_true(is_next(l, 1, false) && is_next(l, 2, true));
    assert_false(lessons_take(l, &x));
    lessons_free(&l);
}

/* One who moves 100,000 messages is heard a little, and others as if he were not there. */
static void a_day(void **state)
{
    struct lessons *l = lessons_new();
    struct lesson x;
    unsigned kept = 0, taken = 0;
    int64_t now = 1000;
    (void)state;
    for (unsigned i = 0; i < 100000; i++)
        kept += add(l, 1, i, true, now);
    assert_int_equal(kept, LESSONS_A_DAY);
    assert_true(add(l, 2, 100001, true, now));
    while (lessons_take(l, &x))
        taken++;
    assert_int_equal(taken, LESSONS_A_DAY + 1);
    assert_false(add(l, 1, 5, false, now + 1000));
    assert_true(add(l, 1, 5, false, now + 24 * 3600 * 1000));
    lessons_free(&l);
}

/* While the filter is silent for days the newest stay. */
static void full(void **state)
{
    struct lessons *l = lessons_new();
    struct lesson x;
    (void)state;
    for (unsigned i = 0; i < 3 * LESSONS_MAX; i++)
        assert_true(add(l, i, i, i % 3 == 0, 1) == (i < LESSONS_MAX));
    for (unsigned i = 2 * LESSONS_MAX; i < 3 * LESSONS_MAX; i++)
        assert_true(is_next(l, i, i % 3 == 0));
    assert_false(lessons_take(l, &x));
    lessons_free(&l);
}

static void again(void **state)
{
    struct lessons *l = lessons_new();
    struct lesson x, y;
    (void)state;
    add(l, 1, 1, true, 1);
    add(l, 1, 2, true, 1);
    for (unsigned i = 1; i < LESSON_TRIES; i++) {
        assert_true(lessons_take(l, &x));
        assert_true(lessons_return(l, &x)); /* behind the other one */
        assert_true(is_next(l, 2, true));
        add(l, i + 2, 2, true, 1);
    }
    assert_true(lessons_take(l, &x));
    assert_false(lessons_return(l, &x));
    assert_true(lessons_take(l, &y));
    add(l, 1, 2, false, 1); /* a newer word */
    assert_true(lessons_return(l, &y));
    assert_true(is_next(l, 2, false));
    assert_false(lessons_take(l, &x));
    lessons_free(&l);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(last_word), cmocka_unit_test(a_day), cmocka_unit_test(full),
                                       cmocka_unit_test(again)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
