/* When a node without a quorum serves (node/operations/readiness/read_only.h). */
#include "node/operations/readiness/read_only.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void test_hindrances(void **state)
{
    (void)state;
    static const struct {
        struct read_only_facts facts;
        const char *why; /* a part of it */
    } rows[] = {
        {{READ_ONLY_ALL, 60000, 61000, 1000, 6000, 0, true, false}, NULL},
        {{READ_ONLY_WEBMAIL, 60000, 9000, 1000, 2000, 6500, true, false}, NULL},
        {{READ_ONLY_OFF, 60000, 9000, 1000, 2000, 0, true, false}, "setting"},
        {{READ_ONLY_ALL, 60000, 9000, 1000, 2000, 0, true, true}, "operator"},
        {{READ_ONLY_ALL, 60000, 9000, 1000, 2000, 0, false, false}, "no clients"},
        {{READ_ONLY_ALL, 60000, 9000, 0, 0, 0, true, false}, "not up to date"},
        {{READ_ONLY_ALL, 60000, 9000, 1000, 6001, 0, true, false}, "not up to date"},
        {{READ_ONLY_ALL, 60000, 61001, 1000, 2000, 0, true, false}, "read_s"},
        {{READ_ONLY_ALL, 60000, 9000, 1000, 2000, 6501, true, false}, "another"},
    };
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        const char *why = read_only_hindrance(&rows[i].facts);
        assert_true(rows[i].why ? why && strstr(why, rows[i].why) : !why);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_hindrances)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
