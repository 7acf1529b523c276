/* How much an account may have, and when its user is told that there is little room left. */
#include "tests/unit/store/support_state.h"

enum { DELETED = 8 };

struct box {
    struct fx f;
    uint64_t a, inbox, sent;
};

static void start(struct box *b, uint64_t quota)
{
    fx_open(&b->f);
    fx_domain(&b->f, "x.org", NULL);
    b->a = fx_user(&b->f, "a@x.org", quota);
    b->inbox = fx_mailbox(&b->f, b->a, "INBOX");
    b->sent = fx_mailbox(&b->f, b->a, "Sent");
}

/* n < 0: as all have it. */
static void messages_set(struct box *b, int64_t n)
{
    Merlion__UserSet m = MERLION__USER_SET__INIT;
    m.address = text("a@x.org");
    m.has_quota_messages = true;
    m.quota_messages_as_all = n < 0;
    m.quota_messages = n < 0 ? 0 : (uint64_t)n;
    COMMAND(c, user_set, USER_SET, m);
    assert_int_equal(fx_run(&b->f, &c), 0);
}

static struct store_account account(struct box *b)
{
    struct store_view *v;
    struct store_account a;
    assert_int_equal(store_view_open(b->f.s, &v), 0);
    assert_int_equal(store_account_get(v, b->a, &a), 0);
    store_view_close(&v);
    return a; /* without its texts */
}

static enum resolve resolved(struct box *b)
{
    struct store_view *v;
    uint64_t to;
    unsigned n;
    assert_int_equal(store_view_open(b->f.s, &v), 0);
    enum resolve r = store_resolve(v, SLICE_LITERAL("a@x.org"), &to, 1, &n, NULL);
    store_view_close(&v);
    return r;
}

static void test_messages(void **state)
{
    struct box b;
    (void)state;
    start(&b, 0);
    messages_set(&b, 4);
    assert_int_equal(account(&b).quota_messages, 4);
    assert_int_equal(fx_append(&b.f, b.inbox, 1, 5, 0, NULL), ERR_MESSAGES); /* all or none */
    assert_int_equal(fx_append(&b.f, b.inbox, 1, 3, 0, NULL), 0);
    assert_int_equal(fx_copy(&b.f, b.inbox, "1:2", b.sent, false), ERR_MESSAGES);
    assert_int_equal(fx_copy(&b.f, b.inbox, "1:2", b.sent, true), 0); /* no more than before */
    assert_int_equal(resolved(&b), RESOLVE_LOCAL);
    assert_int_equal(fx_copy(&b.f, b.inbox, "3", b.sent, false), 0);
    assert_int_equal(resolved(&b), RESOLVE_OVERQUOTA);
    assert_int_equal(fx_deliver(&b.f, 9, &b.a, 1), 0); /* RCPT took it */
    assert_int_equal(account(&b).messages, 5);
    fx_flags(&b.f, b.sent, "1:2", 1, DELETED, NULL, UINT64_MAX);
    assert_int_equal(fx_info(&b.f, b.sent).deleted_bytes, 101 + 102);
    assert_int_equal(fx_expunge(&b.f, b.sent, NULL, false), 0);
    assert_int_equal(fx_info(&b.f, b.sent).deleted_bytes, 0);
    assert_int_equal(account(&b).messages, 3);
    assert_int_equal(fx_undelete(&b.f, b.a, "1:2", NULL), ERR_MESSAGES);
    assert_int_equal(fx_undelete(&b.f, b.a, "1", NULL), 0);
    fx_close(&b.f);
}

static void test_as_all(void **state)
{
    struct box b;
    (void)state;
    start(&b, 0);
    assert_int_equal(account(&b).quota_messages, 0);
    fx_setting(&b.f, "quota.messages", "2", false);
    assert_int_equal(account(&b).quota_messages, 2);
    assert_int_equal(fx_append(&b.f, b.inbox, 1, 3, 0, NULL), ERR_MESSAGES);
    messages_set(&b, 3);
    assert_int_equal(fx_append(&b.f, b.inbox, 1, 3, 0, NULL), 0);
    messages_set(&b, 0);
    assert_int_equal(fx_append(&b.f, b.inbox, 1, 3, 0, NULL), 0);
    assert_int_equal(account(&b).quota_messages, 0);
    messages_set(&b, -1);
    assert_int_equal(account(&b).quota_messages, 2);
    fx_setting(&b.f, "quota.messages", "", false);
    fx_user_set(&b.f, "a@x.org", "", -1, 200 * 1024 * 1024);
    assert_int_equal(account(&b).quota_messages, 200 * 1024); /* who has a quota has no more than it has KiB */
    fx_close(&b.f);
}

/* ---- warnings ---- */

static bool is_due(struct box *b)
{
    struct store_view *v;
    assert_int_equal(store_view_open(b->f.s, &v), 0);
    uint64_t due = store_warning_due(v, 0);
    assert_int_equal(due ? store_warning_due(v, due) : 0, 0);
    store_view_close(&v);
    assert_true(due == 0 || due == b->a);
    return due != 0;
}

static int tell(struct box *b)
{
    struct fx_body body;
    fx_body(&body, 40);
    Merlion__Deliver m = MERLION__DELIVER__INIT;
    m.body = &body.body;
    m.accounts = &b->a;
    m.n_accounts = 1;
    m.warns = b->a;
    COMMAND(c, deliver, DELIVER, m);
    return fx_run(&b->f, &c);
}

static void test_warnings(void **state)
{
    struct box b;
    (void)state;
    start(&b, 0);
    fx_keep_days(&b.f, 0);
    messages_set(&b, 100);
    fx_append(&b.f, b.inbox, 1, 79, 0, NULL);
    assert_false(is_due(&b));
    assert_int_equal(fx_copy(&b.f, b.inbox, "1:9", b.sent, true), 0); /* more in between, not afterwards */
    assert_false(is_due(&b));
    fx_append(&b.f, b.inbox, 80, 1, 0, NULL);
    assert_true(is_due(&b));
    assert_int_equal(fx_upkeep(&b.f), 0); /* it is not upkeep's to do */
    assert_int_equal(tell(&b), 0);        /* the letter is the 81st */
    assert_int_equal(account(&b).messages, 81);
    assert_false(is_due(&b));
    assert_int_equal(tell(&b), ERR_STALE); /* another leader, who did not know */
    assert_int_equal(account(&b).messages, 81);
    fx_append(&b.f, b.inbox, 1, 1, 0, NULL);
    assert_false(is_due(&b)); /* not at each message */
    fx_expunge(&b.f, b.inbox, "10:20", true);
    fx_append(&b.f, b.inbox, 1, 15, 0, NULL); /* 71, 86 */
    assert_false(is_due(&b));                 /* nor when it swings */
    fx_append(&b.f, b.inbox, 1, 10, 0, NULL);
    assert_true(is_due(&b)); /* 96 */
    fx_expunge(&b.f, b.inbox, "21:50", true);
    assert_false(is_due(&b)); /* 66: nobody has told yet, and it is not so any more */
    assert_int_equal(tell(&b), ERR_STALE);
    fx_append(&b.f, b.inbox, 1, 34, 0, NULL);
    assert_true(is_due(&b)); /* both marks at once, one letter */
    assert_int_equal(tell(&b), 0);
    assert_false(is_due(&b));
    messages_set(&b, 1000);
    assert_false(is_due(&b));
    fx_user_set(&b.f, "a@x.org", "", -1, 10000); /* of octets, too */
    assert_true(is_due(&b));
    Merlion__UserRemove m = MERLION__USER_REMOVE__INIT;
    m.address = text("a@x.org");
    COMMAND(c, user_remove, USER_REMOVE, m);
    assert_int_equal(fx_run(&b.f, &c), 0);
    fx_upkeep(&b.f);
    assert_false(is_due(&b));
    fx_close(&b.f);
}

static void test_no_warnings(void **state)
{
    struct box b;
    (void)state;
    start(&b, 1000);
    fx_setting(&b.f, "quota.warnings", "no", false);
    fx_append(&b.f, b.inbox, 1, 8, 0, NULL);
    assert_false(is_due(&b));
    fx_setting(&b.f, "quota.warnings", "", false);
    fx_append(&b.f, b.sent, 1, 1, 0, NULL);
    assert_false(is_due(&b)); /* that mark is behind it */
    fx_append(&b.f, b.sent, 1, 1, 0, NULL);
    assert_int_equal(b.f.result->status, ERR_QUOTA);
    fx_close(&b.f);
}

static int restore(struct box *b)
{
    struct fx_body body;
    Merlion__AppendMessage message = MERLION__APPEND_MESSAGE__INIT;
    Merlion__AppendMessage *messages[] = {&message};
    Merlion__Append m = MERLION__APPEND__INIT;
    fx_body(&body, 1);
    message.body = &body.body;
    m.mailbox = b->inbox;
    m.messages = messages;
    m.n_messages = 1;
    m.ignores_quota = true;
    COMMAND(c, append, APPEND, m);
    return fx_run(&b->f, &c);
}

static void test_restore_ignores_quota_from_format_4(void **state)
{
    (void)state;
    for (uint32_t format = 3; format <= 4; format++) {
        struct box b;
        fx_open(&b.f);
        fx_format(&b.f, format);
        fx_domain(&b.f, "x.org", NULL);
        b.a = fx_user(&b.f, "a@x.org", 10);
        b.inbox = fx_mailbox(&b.f, b.a, "INBOX");
        assert_int_equal(restore(&b), format == 4 ? 0 : ERR_QUOTA);
        assert_int_equal(account(&b).quota_bytes, 10);
        assert_int_equal(fx_append(&b.f, b.inbox, 2, 1, 0, NULL), ERR_QUOTA);
        fx_close(&b.f);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_messages),
        cmocka_unit_test(test_as_all),
        cmocka_unit_test(test_warnings),
        cmocka_unit_test(test_no_warnings),
        cmocka_unit_test(test_restore_ignores_quota_from_format_4),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
