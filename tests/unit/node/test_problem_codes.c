/* Problem codes in a cluster whose nodes run different releases. */
#include "node/core/cluster/problems.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

/* Appends "code|title|command\n" to the buffer. */
static void collect(void *arg, const char *node, const char *code, struct slice what)
{
    struct problem_advice a;
    assert_true(problem_explain(node, code, what, true, &a));
    buf_printf(arg, "%s|%s|%s\n", code, a.title, a.command);
}

static void expect(const struct member_status *m, const char *expected)
{
    struct buf found = {0};
    problems_find_member(m, collect, &found);
    buf_append_byte(&found, 0);
    assert_string_equal((const char *)buf_slice(&found).p, expected);
    buf_close(&found);
}

static void state_and_problems(void **state)
{
    struct member_status m = {.name = "n2", .state = "disk-full"};
    (void)state;
    member_problems_add(&m.problems, "sending-suspended", "users who may send no mail: 2");
    expect(&m, "disk-full|n2 is out of disk space|df -h /var/lib/merlion\n"
               "sending-suspended|n2 reports users whose sending is suspended|mailctl user list\n");
}

static void code_decides_over_text(void **state)
{
    struct member_status m = {.name = "n2", .state = "ok"};
    (void)state;
    member_problems_add(&m.problems, PROBLEM_FILTER, "its clock is %s", "irrelevant");
    member_problems_add(&m.problems, "from-a-newer-release", "a milter does not answer: do this");
    expect(&m, "filter-unreachable|n2: its clock is irrelevant|systemctl restart rspamd\n"
               "from-a-newer-release|n2: a milter does not answer|\n");
}

static void lists_stay_parallel(void **state)
{
    struct member_problems p = {0};
    (void)state;
    member_problems_add(&p, "a", "one; two");
    member_problems_add(&p, "b", "%s", "");
    member_problems_add(&p, "c", "three");
    assert_string_equal(p.texts, "one, two; three");
    assert_string_equal(p.codes, "a c");
}

static void problem_that_does_not_fit_is_left_out_of_both_lists(void **state)
{
    struct member_problems p = {0};
    char long_code[sizeof p.codes];
    (void)state;
    for (int i = 0; i < 4; i++)
        member_problems_add(&p, "a", "%300d", i);
    assert_string_equal(p.codes, "a a a");
    assert_int_equal(strlen(p.texts), 3 * 300 + 2 * 2);
    snprintf(long_code, sizeof long_code, "%0250d", 0);
    member_problems_add(&p, long_code, "short");
    assert_string_equal(p.codes, "a a a");
    assert_int_equal(strlen(p.texts), 3 * 300 + 2 * 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(state_and_problems),
        cmocka_unit_test(code_decides_over_text),
        cmocka_unit_test(lists_stay_parallel),
        cmocka_unit_test(problem_that_does_not_fit_is_left_out_of_both_lists),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
