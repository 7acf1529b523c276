/* The table of cluster settings: defaults, validators, and agreement with the defaults of the state machine. */
#include "tests/unit/store/support_queue.h"

#include "node/admin/cluster/settings.h"

static struct store_view *view_open(struct fx *f)
{
    struct store_view *v;
    assert_int_equal(store_view_open(f->s, &v), 0);
    return v;
}

static void test_defaults_are_valid(void **state)
{
    struct fx f;
    (void)state;
    fx_open(&f);
    fx_format(&f, store_format_newest);
    struct store_view *v = view_open(&f);
    for (enum setting_id id = 0; id < SETTING_COUNT; id++) {
        const struct setting *known = setting_find(setting_name(id));
        struct err_detail e = {{0}};
        assert_ptr_equal(known, &settings[id]);
        if (setting_default(id).n && known->check(v, known->name, setting_default(id), &e))
            fail_msg("the default of %s is invalid: %s", known->name, e.text);
    }
    assert_null(setting_find("member.last"));
    store_view_close(&v);
    fx_close(&f);
}

static void test_helpdesk_bound_needs_a_unit(void **state)
{
    const struct setting *known = &settings[SETTING_QUOTA_HELPDESK_MAX];
    (void)state;
    struct fx f;
    struct err_detail e = {{0}};
    fx_open(&f);
    fx_format(&f, store_format_newest);
    struct store_view *v = view_open(&f);
    assert_int_equal(known->check(v, known->name, SLICE_LITERAL("20 GB"), &e), 0);
    assert_int_equal(known->check(v, known->name, SLICE_LITERAL("20"), &e), ERR_INVALID);
    assert_int_equal(known->check(v, known->name, SLICE_LITERAL("much"), &e), ERR_INVALID);
    store_view_close(&v);
    fx_close(&f);
}

static void test_validators(void **state)
{
    static const struct {
        const char *name, *value, *error;
    } cases[] = {
        {"queue.sender", "own", ""},
        {"queue.sender", "any", ""},
        {"queue.sender", "all", "queue.sender: expected own or any"},
        {"check.dmarc", "Obey", "check.dmarc: expected obey, junk or mark"},
        {"password.length", "8", ""},
        {"password.length", "64", ""},
        {"password.length", "7", "password.length: expected a number from 8 to 64 (characters)"},
        {"password.length", "65", "password.length: expected a number from 8 to 64 (characters)"},
        {"queue.rate", "0", ""},
        {"queue.rate", "-1",
         "queue.rate: expected a number from 0 to 1000000000 (recipients per hour; 0 means no limit)"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct err_detail e = {{0}};
        int rc = setting_find(cases[i].name)->check(NULL, cases[i].name, slice_str(cases[i].value), &e);
        assert_int_equal(rc, cases[i].error[0] ? ERR_INVALID : 0);
        assert_string_equal(e.text, cases[i].error);
    }
}

static void test_inbound_values(void **state)
{
    (void)state;
    static const struct {
        const char *name, *value;
        bool good;
    } table[] = {
        {"check.mail", "no", true},
        {"check.mail", "maybe", false},
        {"check.dmarc", "junk", true},
        {"check.dmarc", "none", false},
        {"check.trusted", "none", true},
        {"check.trusted", "private, 192.0.2.0/24 2001:db8::/32 198.51.100.7", true},
        {"check.trusted", "192.0.2.0/33", false},
        {"check.trusted", "mail.example.org", false},
        {"check.gateways", "192.0.2.7", false},
        {"check.gateways", "192.0.2.7=", false},
        {"check.gateways", "private=mx.example.org", false},
        {"check.except", "example.org .example.com", true},
        {"check.except", "ann@example.org", false},
        {"check.except", "*.example.org", false},
        {"check.lists", "zen.example.org, bl.example:junk other.example:mark", true},
        {"check.lists", "a.b c.d e.f g.h i.j k.l", true},
        {"check.lists", "a.b c.d e.f g.h i.j k.l m.n", false},
        {"check.lists", "bl.example:maybe", false},
        {"check.lists", "bl.example:", false},
        {"check.lists", "http://bl.example", false},
        {"check.lists", "local", false},
        {"check.greylist", "300", true},
        {"check.greylist", "5m", false},
        {"network.messages", "600", true},
        {"network.messages", "0", true},
        {"network.connections", "many", false},
        {"network.recipients", "10000000", false},
        {"network.except", "192.0.2.0/24 2001:db8::/32", true},
        {"network.except", "example.org", false},
        {"filter.on_failure", "defer", true},
        {"filter.on_failure", "reject", false},
    };
    for (size_t i = 0; i < sizeof table / sizeof table[0]; i++) {
        struct err_detail e = {{0}};
        int r = setting_find(table[i].name)->check(NULL, table[i].name, slice_str(table[i].value), &e);
        if ((r == 0) != table[i].good || (r && !e.text[0]))
            fail_msg("%s %s: %d", table[i].name, table[i].value, r);
    }
}

static void test_stored_value_or_default(void **state)
{
    static const struct {
        const char *stored, *value;
        uint64_t number;
    } cases[] = {{"20", "20", 20}, {"", "12", 12}, {"65", "65", 12}, {"many", "many", 12}};
    struct fx f;
    (void)state;
    fx_open(&f);
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        assert_int_equal(fx_setting(&f, "password.length", cases[i].stored, false), 0);
        struct store_view *v = view_open(&f);
        assert_true(setting_equals(v, SETTING_PASSWORD_LENGTH, cases[i].value));
        assert_int_equal(setting_number(v, SETTING_PASSWORD_LENGTH, 64), cases[i].number);
        store_view_close(&v);
    }
    fx_close(&f);
}

/* ---- With nothing set, the state machine behaves as the table says. ---- */

static void test_store_deleted_days_and_quota_messages(void **state)
{
    struct qx q;
    struct store_account account;
    (void)state;
    qx_open(&q);
    struct store_view *v = view_open(&q.f);
    assert_int_equal(store_keep_days(v), setting_default_number(SETTING_DELETED_DAYS));
    assert_int_equal(store_account_get(v, 1, &account), 0);
    assert_int_equal(account.quota_messages, setting_default_number(SETTING_QUOTA_MESSAGES));
    store_view_close(&v);
    qx_close(&q);
}

static void test_store_queue_rate(void **state)
{
    const struct qx_enqueue one_recipient = {.legs = "a.org:p", .account = 1};
    struct qx q;
    (void)state;
    qx_open(&q);
    q.f.time_ms -= q.f.time_ms % 3600000;
    for (uint64_t n = setting_default_number(SETTING_QUEUE_RATE); n > 0; n--)
        assert_int_equal(qx_enqueue(&q, &one_recipient), 0);
    assert_int_equal(qx_enqueue(&q, &one_recipient), ERR_BUSY);
    qx_close(&q);
}

static void test_store_quota_warnings(void **state)
{
    struct qx q;
    (void)state;
    qx_open(&q);
    uint64_t account = fx_user(&q.f, "small@x.org", 110);
    assert_int_equal(fx_deliver(&q.f, 0, &account, 1), 0); /* 100 bytes */
    struct store_view *v = view_open(&q.f);
    assert_int_equal(store_warning_due(v, 0) == account, setting_equals(v, SETTING_QUOTA_WARNINGS, "yes"));
    store_view_close(&v);
    qx_close(&q);
}

static void test_store_sharing_users(void **state)
{
    Merlion__SetRights grant = MERLION__SET_RIGHTS__INIT;
    struct qx q;
    (void)state;
    qx_open(&q);
    assert_int_not_equal(fx_user(&q.f, "colleague@x.org", 0), 0);
    grant.mailbox = fx_mailbox(&q.f, 1, "INBOX");
    grant.member = text("colleague@x.org");
    grant.mode = MERLION__STORE_FLAGS__MODE__REPLACE;
    grant.rights = STORE_RIGHT_LOOKUP | STORE_RIGHT_READ;
    COMMAND(c, set_rights, SET_RIGHTS, grant);
    q.f.actor = 1;
    bool allowed = slice_eq(setting_default(SETTING_SHARING_USERS), SLICE_LITERAL("yes"));
    assert_int_equal(fx_run(&q.f, &c), allowed ? 0 : ERR_DENIED);
    qx_close(&q);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_defaults_are_valid),
        cmocka_unit_test(test_helpdesk_bound_needs_a_unit),
        cmocka_unit_test(test_validators),
        cmocka_unit_test(test_inbound_values),
        cmocka_unit_test(test_stored_value_or_default),
        cmocka_unit_test(test_store_deleted_days_and_quota_messages),
        cmocka_unit_test(test_store_queue_rate),
        cmocka_unit_test(test_store_quota_warnings),
        cmocka_unit_test(test_store_sharing_users),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
