/* What the status page says of each problem, and which command it shows. */
#include "node/cluster/problems.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static const struct {
    const char *what;
    bool led;
    const char *title, *advice, *command; /* of the advice: how it begins; title NULL: not shown */
    bool here, grave;
} rows[] = {
    {"unreachable", true, "n2 does not answer", "The others go on", "systemctl start maild", false, false},
    {"unreachable", false, "n2 does not answer", "Start it, and mail goes on", "systemctl start maild", false, true},
    {"no-leader", false, NULL, NULL, NULL, false, false}, /* the page's first words say it */
    {"refused", true, NULL, NULL, NULL, false, false},
    {"disk-full", true, "n2 has no room left on its disk", "It takes no new mail", "df -h /var/lib/merlion", false,
     true},
    {"its clock is 75 s ahead: set it, and keep it right with NTP", true, "n2: its clock is 75 s ahead",
     "Set it, and keep it right with NTP", "timedatectl set-ntp true", false, false},
    /* No addresses: more people see the page than may use mailctl. */
    {"it cannot connect to 192.0.2.7:7450, which connects to it: is that address right, and open?", true,
     "n2 is reached by another node, and cannot reach it", "Is its address right", "mailctl status", true, false},
    {"it cannot connect to the port after 192.0.2.7:7450, where bodies go: is it blocked?", true,
     "n2 reaches another node, but not its second port", "Texts of messages", "mailctl status", true, false},
    {"REPLICAS DIFFER, others than most: n3 (mailctl verify)", true, "n2 finds mailboxes that differ between nodes",
     "This must not be.", "mailctl verify", true, true},
    {"nobody can take copies of mail, so there are none: is its mailbox full, or gone?", true,
     "n2: nobody can take copies of mail, so there are none", "Is its mailbox full", "mailctl settings get journal.to",
     true, true},
    {"copies of mail do not reach their archive, 7 wait: mailctl queue list shows what it answers", true,
     "n2: copies of mail do not reach their archive, 7 wait", "None is lost", "mailctl queue list --sender '<>'", true,
     true},
    {"no new certificate for mail.example.org: 192.0.2.7 does not answer", true,
     "n2: no new certificate for mail.example.org", "The authority does not answer", "mailctl certificate list", true,
     false},
    {"no node takes new mail, as too few have room on their disks: make room", true,
     "n2: no node takes new mail, as too few have room on their disks", "Make room", "mailctl status", true, true},
    {"something new", true, "n2: something new", "", "", false, false},
};

static void explained(void **state)
{
    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct problem_advice a;
        bool shown = problem_explain("n2", slice_str(rows[i].what), rows[i].led, &a);
        assert_int_equal(shown, rows[i].title != NULL);
        if (!shown)
            continue;
        assert_string_equal(a.title, rows[i].title);
        assert_true(strncmp(a.advice, rows[i].advice, strlen(rows[i].advice)) == 0);
        assert_string_equal(a.command, rows[i].command);
        assert_int_equal(a.here, rows[i].here);
        assert_int_equal(a.grave, rows[i].grave);
        assert_null(strstr(a.title, "192.0.2.7"));
        assert_null(strstr(a.advice, "192.0.2.7"));
    }
}

static void collect(void *arg, const char *node, struct slice what)
{
    buf_printf(arg, "%s: %.*s\n", node, (int)slice_find(what, ':'), (const char *)what.p);
}

static void limits_that_differ(void **state)
{
    (void)state;
    struct replication_status s = {.n = 3,
                                   .members = {{.name = "old"}, /* an earlier release, or no answer */
                                               {.name = "n1", .limits = {true, 0, 50 << 20, 1000}},
                                               {.name = "n2", .limits = {true, 0, 50 << 20, 1000}}}};
    struct buf found = {0};
    problems_find_limits(&s, collect, &found);
    assert_int_equal(buf_len(&found), 0);
    s.members[2].limits = (struct member_limits){true, 1 << 20, 10 << 20, 100};
    problems_find_limits(&s, collect, &found);
    buf_append_byte(&found, 0);
    assert_string_equal((const char *)buf_slice(&found).p,
                        "cluster: the limit state_max_mb differs between nodes (n1 none, n2 1)\n"
                        "cluster: the limit message_size_mb differs between nodes (n1 50, n2 10)\n"
                        "cluster: the limit recipients differs between nodes (n1 1000, n2 100)\n");
    buf_close(&found);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(explained), cmocka_unit_test(limits_that_differ)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
