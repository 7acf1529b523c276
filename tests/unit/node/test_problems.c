/* How conditions are shown by status and on the status page, and those that follow from the members' reports. */
#include "node/core/cluster/problems.h"

#include "base/json_string.h"
#include "node/core/cluster/health_report.h"
#include "node/core/cluster/notices.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

static struct conditions found;
static struct replication_status status;

/* Three voters that answer, led by the first. */
static int setup(void **)
{
    status = (struct replication_status){.n = 3, .leader = 1, .conditions = &found};
    for (unsigned i = 0; i < status.n; i++) {
        status.members[i] = (struct member_status){.id = i + 1, .role = 1, .reachable = true};
        (void)snprintf(status.members[i].name, sizeof status.members[i].name, "n%u", i + 1);
    }
    return 0;
}

static int teardown(void **)
{
    conditions_close(&found);
    return 0;
}

/* Compares one field of each element, with a line for each, and releases the array. */
static void assert_column(json_t *rows, const char *field, const char *expected)
{
    struct buf text = {};
    for (size_t i = 0; i < json_array_size(rows); i++)
        buf_printf(&text, "%s\n", json_get_text(json_array_get(rows, i), field));
    buf_append_byte(&text, 0);
    assert_string_equal((const char *)buf_slice(&text).p, expected);
    buf_close(&text);
    json_decref(rows);
}

static const struct {
    const char *code, *detail;
    const char *title, *advice, *command; /* of the advice: how it begins; title NULL: not shown */
    bool led, anywhere, grave;
} rows[] = {
    {"unreachable", "unreachable", "n2 is unreachable", "Start it, or check its", "systemctl start maild", .led = true},
    {"unreachable", "unreachable", "n2 is unreachable", "Start it. Mail service resumes", "systemctl start maild",
     .grave = true},
    {"no-leader", "no-leader", .led = false}, /* the page's first words say it */
    {"refused", "refused", .led = true},
    {"alias-leads-nowhere", "aliases that lead nowhere", .led = true},
    {"disk-full", "disk-full", "n2 is out of disk space", "The node rejects new mail", "df -h /var/lib/merlion",
     .led = true, .grave = true},
    {"clock-skew", "its clock is 75 s ahead", "n2: its clock is 75 s ahead", "Synchronize it with NTP",
     "timedatectl set-ntp true", .led = true},
    /* No addresses: more people see the page than may use mailctl. */
    {"peer-port-unreachable", "it cannot connect to 192.0.2.7:7450, although that node connects to it",
     "n2 cannot connect to a node that connects to it", "Check the other node's address", "mailctl status", .led = true,
     .anywhere = true},
    {"acme-failed", "no new certificate for mail.example.org: 192.0.2.7 does not answer",
     "n2 cannot obtain a certificate", "The certificate authority is unreachable", "mailctl certificate renew",
     .led = true, .anywhere = true},
    {"new-code", "something new about 192.0.2.7", "n2 has a problem that this release does not know", "The node runs",
     "", .led = true},
};

static void the_page_explains_each_problem(void **)
{
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        condition_add_received(&found, slice_str(rows[i].code), SLICE_LITERAL("n2"), slice_str(rows[i].detail), 0);
        status.leader = rows[i].led;
        json_t *problems = health_report_problems(&status), *p = json_array_get(problems, 0);
        char *text = json_dumps(problems, 0);
        assert_null(strstr(text, "192.0.2.7"));
        assert_int_equal(json_array_size(problems), rows[i].title != NULL);
        if (p) {
            assert_string_equal(json_get_text(p, "code"), rows[i].code);
            assert_string_equal(json_get_text(p, "title"), rows[i].title);
            assert_memory_equal(json_get_text(p, "advice"), rows[i].advice, strlen(rows[i].advice));
            assert_string_equal(json_get_text(p, json_member_is(p, "fix", "") ? "command" : "fix"), rows[i].command);
            assert_int_equal(json_get_bool(p, "anywhere"), rows[i].anywhere);
            assert_int_equal(json_get_bool(p, "grave"), rows[i].grave);
        }
        free(text);
        json_decref(problems);
        conditions_close(&found);
    }
}

static void a_condition_has_the_fields_of_its_row(void **)
{
    condition_add_received(&found, SLICE_LITERAL("disk-full"), SLICE_LITERAL("n2"), SLICE_LITERAL("full: very"), 5000);
    json_t *shown = problem_json(found.list, true), *takes = json_pack("[s, s]", "write", "replica");
    assert_string_equal(json_get_text(shown, "severity"), "critical");
    assert_string_equal(json_get_text(shown, "detail"), "full: very");
    assert_string_equal(json_get_text(shown, "runbook"), "runbooks/disk-full.md#free-disk-space");
    assert_int_equal(json_get_int(shown, "since_ms"), 5000);
    assert_true(json_equal(json_object_get(shown, "takes"), takes));
    json_decref(takes);
    json_decref(shown);
}

/* tests/links checks that the pages and anchors exist. */
static void every_code_has_one_row_a_title_and_a_runbook(void **)
{
    for (const struct condition_kind *k = condition_kinds; k < condition_kinds + CONDITION_CODES; k++) {
        assert_int_equal(condition_code_find(slice_str(k->code)), k - condition_kinds);
        assert_true(k->runbook && strstr(k->runbook, ".md#"));
        assert_non_null(k->says);
        assert_true(k->advice ||
                    !problem_is_shown(&(struct condition){.code = condition_code_find(slice_str(k->code))}));
    }
}

static void what_all_nodes_share_is_listed_once(void **)
{
    for (unsigned i = 0; i < 3; i++) {
        condition_add_for(&found, CONDITION_FILTER_UNREACHABLE, status.members[i].name, "no filter");
        condition_add_for(&found, CONDITION_CLOCK_SKEW, status.members[i].name, "%s", i < 2 ? "late" : "early");
    }
    json_t *problems = health_report_problems(&status);
    assert_int_equal(json_array_size(json_object_get(json_array_get(problems, 0), "nodes")), 3);
    assert_int_equal(json_array_size(json_object_get(json_array_get(problems, 1), "nodes")), 1);
    assert_column(problems, "title", "Every node: no filter\nn1: late\nn2: late\nn3: early\n");
}

static void half_of_the_nodes_are_not_every_node(void **)
{
    status.members[status.n++] = (struct member_status){.name = "n4"};
    status.members[2].reachable = false;
    condition_add_for(&found, CONDITION_UNREACHABLE, "n3", "unreachable");
    condition_add_for(&found, CONDITION_UNREACHABLE, "n4", "unreachable");
    assert_column(health_report_problems(&status), "title", "n3 is unreachable\nn4 is unreachable\n");
}

static void equal_notices_are_merged(void **)
{
    condition_add_for(&found, CONDITION_CONFIG_VARIES, "n1", "old");
    condition_add_for(&found, CONDITION_CONFIG_VARIES, "n2", "older");
    condition_add_for(&found, CONDITION_CONFIG_VARIES, "n3", "old");
    condition_add_for(&found, CONDITION_CONFIG_VARIES, "cluster", "all");
    condition_add_for(&found, CONDITION_CLOCK_SKEW, "n1", "a problem");
    condition_add_for(&found, CONDITION_POSTMASTER_MISSING, "a@example.org", "missing");
    condition_add_for(&found, CONDITION_POSTMASTER_MISSING, "b@example.org", "missing");
    json_t *notices = notices_json(&found);
    static const size_t node_counts[] = {2, 1, 0, 0};
    for (size_t i = 0; i < 4; i++)
        assert_int_equal(json_array_size(json_object_get(json_array_get(notices, i), "nodes")), node_counts[i]);
    assert_int_equal(json_array_size(json_object_get(json_array_get(notices, 3), "aliases")), 2);
    assert_column(notices, "text",
                  "n1, n3: old\nn2: older\nall\nmissing: a@example.org, b@example.org. Their mail is deferred until "
                  "you run `mailctl settings set postmaster ADDRESS`.\n");
}

/* Each has a long detail that is not UTF-8, and crosses the wire. */
static void none_of_hundreds_vanishes(void **)
{
    constexpr unsigned EACH = 5;
    struct conditions sent = {};
    struct buf wire = {};
    size_t problem_n = 0, notice_n = 0;
    for (unsigned code = 0; code < CONDITION_CODES; code++) {
        for (unsigned i = 0; i < EACH; i++)
            condition_add_for(&sent, (enum condition_code)code, "n2", "%u \xff%900s\xc3", i, "");
        problem_n += EACH * problem_is_shown(&sent.list[sent.n - 1]);
        notice_n += EACH * (condition_kinds[code].severity == SEVERITY_NOTICE);
    }
    conditions_write(&sent, &wire);
    struct reader in = {.in = buf_slice(&wire)};
    conditions_read(&in, &found);
    assert_int_equal(found.n, sent.n);
    CONDITIONS_EACH(c, &found) {
        json_t *shown = problem_json(c, true);
        assert_true(json_string_length(json_object_get(shown, "detail")) > 900);
        json_decref(shown);
    }
    json_t *problems = health_report_problems(&status), *notices = notices_json(&found);
    assert_true(problem_n > 500);
    assert_int_equal(json_array_size(problems), problem_n);
    assert_int_equal(json_array_size(notices), notice_n);
    json_decref(problems);
    json_decref(notices);
    buf_close(&wire);
    conditions_close(&sent);
}

static json_t *judged(void)
{
    json_t *shown = json_array();
    problems_find_unserved(&status, 0);
    problems_judge(&status, &found);
    CONDITIONS_EACH(c, &found)
        json_array_append_new(shown, problem_json(c, true));
    conditions_close(&found);
    return shown;
}

static void limits_that_differ(void **)
{
    status.members[1].limits = status.members[2].limits = /* the first does not answer */
        (struct member_limits){.known = true, .message_max_bytes = 50 << 20, .recipients_max = 1000};
    assert_column(judged(), "title", "");
    status.members[2].limits = (struct member_limits){
        .known = true, .state_max_bytes = 1 << 20, .message_max_bytes = 10 << 20, .recipients_max = 100};
    assert_column(judged(), "title",
                  "cluster: the limit state_max_mb differs between nodes (n2 none, n3 1)\n"
                  "cluster: the limit message_size_mb differs between nodes (n2 50, n3 10)\n"
                  "cluster: the limit recipients differs between nodes (n2 1000, n3 100)\n");
}

static void duties_that_no_node_has(void **)
{
    status.members[0].limits.no_deliveries = status.members[1].limits.no_deliveries = true;
    assert_column(judged(), "code", "");
    condition_set_add(&status.members[2].has, CONDITION_DRAINING);
    assert_column(judged(), "code", "no-node-sends\n");
    status.members[0].limits.no_clients = status.members[1].limits.no_clients = true;
    assert_column(judged(), "code", "no-node-serves\n");
    status.members[2].reachable = false;
    assert_column(judged(), "code", "no-node-serves\nno-node-sends\n");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {TEST(the_page_explains_each_problem),
                                       TEST(a_condition_has_the_fields_of_its_row),
                                       TEST(every_code_has_one_row_a_title_and_a_runbook),
                                       TEST(what_all_nodes_share_is_listed_once),
                                       TEST(half_of_the_nodes_are_not_every_node),
                                       TEST(equal_notices_are_merged),
                                       TEST(none_of_hundreds_vanishes),
                                       TEST(limits_that_differ),
                                       TEST(duties_that_no_node_has)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
