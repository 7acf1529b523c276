/* What the status page says of each problem, and which command it shows. */
#include "node/core/cluster/problems.h"

#include "replication/condition.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static const struct {
    const char *code, *what;
    bool led;
    const char *title, *advice, *command; /* of the advice: how it begins; title NULL: not shown */
    bool here, grave;
} rows[] = {
    {"unreachable", "unreachable", true, "n2 is unreachable", "Start it, or check its", "systemctl start maild", false,
     false},
    {"unreachable", "unreachable", false, "n2 is unreachable", "Start it. Mail service resumes",
     "systemctl start maild", false, true},
    {"no-leader", "no-leader", false, NULL, NULL, NULL, false, false}, /* the page's first words say it */
    {"refused", "refused", true, NULL, NULL, NULL, false, false},
    {"disk-full", "disk-full", true, "n2 is out of disk space", "The node rejects new mail", "df -h /var/lib/merlion",
     false, true},
    {"clock-skew", "its clock is 75 s ahead: synchronize it with NTP", true, "n2: its clock is 75 s ahead",
     "Synchronize it with NTP", "timedatectl set-ntp true", false, false},
    /* No addresses: more people see the page than may use mailctl. */
    {"peer-port-unreachable",
     "it cannot connect to 192.0.2.7:7450, although that node connects to it: check the address", true,
     "n2 cannot connect to a node that connects to it", "Check the other node's address", "mailctl status", true,
     false},
    {"body-port-unreachable",
     "it cannot connect to the port after 192.0.2.7:7450, which transfers message bodies: check", true,
     "n2 cannot connect to the second peer port of another node", "That port transfers", "mailctl status", true, false},
    {"replicas-differ", "REPLICAS DIFFER from the majority: n3 (mailctl verify)", true,
     "n2 found mailboxes that differ between nodes", "This should never happen.", "mailctl verify", true, true},
    {"journal-undeliverable",
     "journal copies cannot be delivered, so mail is not journaled: check that the journal mailbox", true,
     "n2: journal copies cannot be delivered, so mail is not journaled", "Check that the journal mailbox",
     "mailctl settings set journal.to ADDRESS", true, true},
    {"journal-delayed", "journal copies are not reaching the archive, 7 queued: mailctl queue list shows its replies",
     true, "n2: journal copies are not reaching the archive, 7 queued", "No copy is lost",
     "mailctl queue list --sender '<>'", true, true},
    {"acme-failed", "no new certificate for mail.example.org: 192.0.2.7 does not answer", true,
     "n2: no new certificate for mail.example.org", "The certificate authority is unreachable",
     "mailctl certificate renew", true, false},
    {"cluster-disk-full", "no node accepts new mail, because too few have free disk space: free up disk space", true,
     "n2: no node accepts new mail, because too few have free disk space", "Free up disk space", "mailctl status", true,
     true},
    {"new-code", "something new", true, "n2: something new", "", "", false, false},
};

static void explained(void **state)
{
    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct problem_advice a;
        bool shown = problem_explain(
            &(struct condition){condition_code_find(slice_str(rows[i].code)), .subject = "n2", .detail = rows[i].what},
            rows[i].led, &a);
        assert_int_equal(shown, rows[i].title != NULL);
        if (!shown)
            continue;
        assert_string_equal(a.title, rows[i].title);
        assert_true(strncmp(a.advice, rows[i].advice, strlen(rows[i].advice)) == 0);
        assert_string_equal(a.fix[0] ? a.fix : a.command, rows[i].command);
        assert_int_equal(a.here, rows[i].here);
        assert_int_equal(a.grave, rows[i].grave);
        assert_null(strstr(a.title, "192.0.2.7"));
        assert_null(strstr(a.advice, "192.0.2.7"));
    }
}

/* Scripts run `command` as it is. */
static void command_looks_and_fix_acts(void **state)
{
    struct problem_advice a;
    (void)state;
    problem_explain(&(struct condition){CONDITION_DIRECTORY_SYNC_HELD, .subject = "n2", .detail = "held"}, true, &a);
    assert_string_equal(a.command, "mailctl directory status");
    assert_string_equal(a.fix, "mailctl directory sync DOMAIN --allow-removals");
}

/* tests/links checks that the pages and anchors exist. */
static void every_code_has_one_row_and_a_runbook(void **state)
{
    (void)state;
    for (const struct condition_kind *k = condition_kinds; k < condition_kinds + CONDITION_CODES; k++) {
        assert_int_equal(condition_code_find(slice_str(k->code)), k - condition_kinds);
        assert_true(k->runbook && strstr(k->runbook, ".md#"));
    }
}

static void collect(const struct replication_status *s, struct buf *out)
{
    struct conditions found = {};
    problems_find_limits(s, &found);
    CONDITIONS_EACH(c, &found) {
        assert_int_equal(c->code, CONDITION_LIMITS_DIFFER);
        buf_printf(out, "%s: %.*s\n", c->subject, (int)strcspn(c->detail, ":"), c->detail);
    }
    conditions_close(&found);
}

static void limits_that_differ(void **state)
{
    (void)state;
    const struct member_limits limits = {.known = true, .message_max_bytes = 50 << 20, .recipients_max = 1000};
    struct replication_status s = {.n = 3,
                                   .members = {{.name = "old"}, /* no answer */
                                               {.name = "n1", .limits = limits},
                                               {.name = "n2", .limits = limits}}};
    struct buf found = {0};
    collect(&s, &found);
    assert_int_equal(buf_len(&found), 0);
    s.members[2].limits = (struct member_limits){
        .known = true, .state_max_bytes = 1 << 20, .message_max_bytes = 10 << 20, .recipients_max = 100};
    collect(&s, &found);
    buf_append_byte(&found, 0);
    assert_string_equal((const char *)buf_slice(&found).p,
                        "cluster: the limit state_max_mb differs between nodes (n1 none, n2 1)\n"
                        "cluster: the limit message_size_mb differs between nodes (n1 50, n2 10)\n"
                        "cluster: the limit recipients differs between nodes (n1 1000, n2 100)\n");
    buf_close(&found);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(explained), cmocka_unit_test(limits_that_differ),
                                       cmocka_unit_test(command_looks_and_fix_acts),
                                       cmocka_unit_test(every_code_has_one_row_and_a_runbook)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
