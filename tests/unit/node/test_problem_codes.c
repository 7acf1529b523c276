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

static void expect_code(void *arg, const char *node, const char *code, struct slice what)
{
    const char **expected = arg;
    struct problem_advice a;
    assert_non_null(*expected);
    assert_string_equal(code, *expected);
    assert_true(problem_explain(node, code, what, true, &a));
    assert_true(a.advice[0] && a.command[0]);
    assert_null(strstr(a.title, "192.0.2.7"));
    assert_null(strstr(a.advice, "192.0.2.7"));
    *expected = NULL;
}

/* The texts and the codes are spelled out, because neither may change. */
static void old_texts_get_codes_and_advice(void **state)
{
    static const struct {
        const char *text, *code;
    } rows[] = {
        {"the others do not let it in, as they went over to a newer format: install the version", "version-too-old"},
        {"the others do not let it in: it was removed, or has an old copy of its disk", "not-a-member"},
        {"there is only one copy of the mail after the recovery or restore: add nodes", "single-copy"},
        {"its clock is 75 s ahead: set it, and keep it right with NTP", "clock-skew"},
        {"it cannot connect to the port after 192.0.2.7:7450, where bodies go: is it blocked?",
         "body-port-unreachable"},
        {"it cannot connect to 192.0.2.7:7450, which connects to it: is that address right", "peer-port-unreachable"},
        {"REPLICAS DIFFER, others than most: n3 (mailctl verify)", "replicas-differ"},
        {"the certificate that clients see is the node's own, which no mail program trusts", "certificate-self-signed"},
        {"the certificate that clients see for a.test ends on 2030-01-01", "certificate-validity"},
        {"no new certificate for a.test: 192.0.2.7 does not answer", "acme-failed"},
        {"the spam filter does not answer", "filter-unreachable"},
        {"a milter does not answer", "milter-unreachable"},
        {"the spam filter's controller does not answer", "filter-controller-unreachable"},
        {"a block list does not answer this node's resolver as it should", "blocklist-unavailable"},
        {"mail waits, as no more may go out: see queue.warmup, and rate= in queue.routes", "outbound-rate-limited"},
        {"users who may send no mail: 2", "sending-suspended"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct member_status m = {.name = "n2", .state = "ok"};
        const char *expected = rows[i].code;
        snprintf(m.problems.texts, sizeof m.problems.texts, "%s", rows[i].text);
        problems_find_member(&m, expect_code, &expected);
        assert_null(expected);
    }
}

static void old_node_with_several_problems(void **state)
{
    const struct member_status m = {
        .name = "n2", .state = "disk-full", .problems.texts = "something else; users who may send no mail: 2"};
    (void)state;
    expect(&m, "disk-full|n2 is out of disk space|df -h /var/lib/merlion\n"
               "unknown|n2: something else|\n"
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

/* An old node reads only the texts, and splits them at "; ". */
static void texts_keep_the_old_format(void **state)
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
        cmocka_unit_test(old_texts_get_codes_and_advice),
        cmocka_unit_test(old_node_with_several_problems),
        cmocka_unit_test(code_decides_over_text),
        cmocka_unit_test(texts_keep_the_old_format),
        cmocka_unit_test(problem_that_does_not_fit_is_left_out_of_both_lists),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
