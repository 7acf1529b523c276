/* Mail from before format 3 keeps its numeric EMAILID when it is copied, moved or undeleted (RFC 8474 5.1). */
#include "tests/unit/store/support_state.h"

enum { SEEN = 1, REPLACE = 0, MINUTE_MS = 60 * 1000 };

struct user {
    struct fx f;
    uint64_t id, inbox, sent;
};

/* Format 2 with three messages in INBOX, after the first of the two commands of `mailctl upgrade finalize`. */
static void start(struct user *u)
{
    char until[24];
    fx_open(&u->f);
    fx_format(&u->f, STORE_FORMAT_DURABLE - 1);
    fx_domain(&u->f, "x.org", NULL);
    u->id = fx_user(&u->f, "a@x.org", 0);
    u->inbox = fx_mailbox(&u->f, u->id, "INBOX");
    u->sent = fx_mailbox(&u->f, u->id, "Sent");
    assert_int_equal(fx_append(&u->f, u->inbox, 1, 3, 0, NULL), 0);
    snprintf(until, sizeof until, "%lld", (long long)u->f.time_ms + MINUTE_MS);
    assert_int_equal(fx_setting(&u->f, EMAILID_NUMERIC_UNTIL, until, false), 0);
}

/* Activates format 3, and lets the recorded time pass. */
static void finalize(struct user *u)
{
    Merlion__FormatRaise m = MERLION__FORMAT_RAISE__INIT;
    m.format = STORE_FORMAT_DURABLE;
    COMMAND(c, format_raise, FORMAT_RAISE, m);
    fx_format(&u->f, STORE_FORMAT_DURABLE);
    assert_int_equal(fx_run(&u->f, &c), 0);
    u->f.time_ms += MINUTE_MS + MINUTE_MS;
}

static bool inherited(struct user *u, uint64_t mailbox, uint32_t uid)
{
    return fx_message(&u->f, mailbox, uid).numeric_id;
}

static void copies_inherit_it(void **state)
{
    struct user u;
    (void)state;
    start(&u);
    assert_int_equal(fx_copy(&u.f, u.inbox, "1", u.sent, false), 0);
    assert_false(inherited(&u, u.sent, 1)); /* format 2 is written as earlier releases write it */
    finalize(&u);
    assert_int_equal(fx_append(&u.f, u.inbox, 1, 1, 0, NULL), 0); /* the same content, but new */
    assert_int_equal(fx_copy(&u.f, u.inbox, "1,4", u.sent, true), 0);
    assert_true(inherited(&u, u.sent, 2));
    assert_false(inherited(&u, u.sent, 3));
    assert_int_equal(fx_flags(&u.f, u.sent, "2", REPLACE, SEEN, NULL, UINT64_MAX), 0);
    assert_int_equal(fx_copy(&u.f, u.sent, "1:3", u.inbox, false), 0);
    assert_true(inherited(&u, u.inbox, 5) && inherited(&u, u.inbox, 6));
    assert_false(inherited(&u, u.inbox, 7));
    assert_int_equal(fx_message(&u.f, u.inbox, 6).flags, SEEN);
    fx_close(&u.f);
}

static void undeleted_messages_inherit_it(void **state)
{
    struct user u;
    (void)state;
    start(&u);
    assert_int_equal(fx_expunge(&u.f, u.inbox, "1", true), 0);
    finalize(&u);
    assert_int_equal(fx_expunge(&u.f, u.inbox, "2", true), 0);
    assert_int_equal(fx_copy(&u.f, u.inbox, "3", u.sent, true), 0);
    assert_int_equal(fx_delete(&u.f, u.id, "Sent"), 0);
    fx_upkeep(&u.f);
    assert_int_equal(fx_undelete(&u.f, u.id, "1:3", "INBOX"), 0);
    for (uint32_t uid = 4; uid <= 6; uid++) {
        assert_true(inherited(&u, u.inbox, uid));
        assert_int_equal(fx_message(&u.f, u.inbox, uid).flags, 0);
    }
    assert_int_equal(fx_append(&u.f, u.inbox, 1, 1, 0, NULL), 0);
    assert_int_equal(fx_expunge(&u.f, u.inbox, "7", true), 0);
    assert_int_equal(fx_undelete(&u.f, u.id, "1", NULL), 0);
    assert_false(inherited(&u, u.inbox, 8));
    fx_close(&u.f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(copies_inherit_it),
                                       cmocka_unit_test(undeleted_messages_inherit_it)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
