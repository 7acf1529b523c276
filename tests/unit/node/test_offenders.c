/* node/transport/inbound/checks: how many different messages of a user were refused. */
#include "node/transport/inbound/checks/offenders.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { ENOUGH = 10, HOUR_MS = 3600 * 1000 };

static void once_each(void **state)
{
    struct offender all[OFFENDERS_MAX] = {{0}};
    struct offence o = {.account = 7, .now_ms = HOUR_MS};
    (void)state;
    for (unsigned i = 1; i < ENOUGH; i++)
        for (unsigned tries = 0; tries < 3 * ENOUGH; tries++) {
            o.message = i - tries % 2 * (i > 1); /* two that wait in turns */
            assert_int_equal(offenders_note(all, &o, ENOUGH), 0);
        }
    struct offence other = {.account = 8, .message = ENOUGH, .now_ms = HOUR_MS};
    assert_int_equal(offenders_note(all, &other, ENOUGH), 0);
    o.message = ENOUGH;
    assert_int_equal(offenders_note(all, &o, ENOUGH), ENOUGH);
    assert_int_equal(offenders_note(all, &o, ENOUGH), 0);
}

static void by_the_hour(void **state)
{
    struct offender all[OFFENDERS_MAX] = {{0}};
    (void)state;
    for (unsigned i = 1; i <= 3 * ENOUGH; i++) {
        struct offence o = {.account = 7, .message = i, .now_ms = HOUR_MS + i * (HOUR_MS / (ENOUGH - 1))};
        assert_int_equal(offenders_note(all, &o, ENOUGH), 0);
        assert_int_equal(offenders_note(all, &(struct offence){9, i, o.now_ms}, 0), 0); /* never */
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(once_each), cmocka_unit_test(by_the_hour)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
