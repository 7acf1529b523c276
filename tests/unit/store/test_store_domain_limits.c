/* Limits, suspension and usage of domains. qx_open makes the domain x.org and its user u@x.org. */
#include "store/domain_limits.h"
#include "store/safe_defaults.h"
#include "store/sending_limit.h"
#include "tests/unit/store/support_attributes.h"
#include "tests/unit/store/support_queue.h"

enum { U = 1, ANN, EVE, HOUR_MS = 3600 * 1000 };

static struct qx q;
static struct fx *const f = &q.f;

static int setup_in(uint32_t format)
{
    qx_open(&q);
    fx_format(f, format);
    fx_domain(f, "y.org", NULL);
    assert_int_equal(fx_user(f, "ann@x.org", 0), ANN);
    assert_int_equal(fx_user(f, "eve@y.org", 0), EVE);
    assert_int_equal(fx_alias(f, "info@x.org", "ann@x.org", NULL), 0);
    return 0;
}

static int setup(void **)
{
    return setup_in(STORE_FORMAT_ATTRIBUTES);
}

static int setup_with_shares(void **)
{
    return setup_in(STORE_FORMAT_SAFE_DEFAULTS);
}

static int teardown(void **state)
{
    (void)state;
    qx_close(&q);
    return 0;
}

static void set(const char *domain, const char *name, const char *value)
{
    assert_int_equal(fx_attribute_set(f, domain, name, value), 0);
}

static int user_add(const char *address)
{
    (void)fx_user(f, address, 0);
    return f->result->status;
}

static int user_remove(const char *address)
{
    Merlion__UserRemove m = MERLION__USER_REMOVE__INIT;
    COMMAND(c, user_remove, USER_REMOVE, m);
    m.address = text(address);
    return fx_run(f, &c);
}

static int user_rename(const char *from, const char *to)
{
    Merlion__UserRename m = MERLION__USER_RENAME__INIT;
    COMMAND(c, user_rename, USER_RENAME, m);
    m.from = text(from);
    m.to = text(to);
    return fx_run(f, &c);
}

/* The addresses stay under the old name until fx_upkeep. */
static void domain_rename(const char *from, const char *to)
{
    Merlion__DomainRename m = MERLION__DOMAIN_RENAME__INIT;
    COMMAND(c, domain_rename, DOMAIN_RENAME, m);
    m.from = text(from);
    m.to = text(to);
    assert_int_equal(fx_run(f, &c), 0);
}

static int submit(uint64_t account, const char *sender, const char *legs)
{
    struct arena a = {0};
    Merlion__Deliver m;
    qx_deliver_make(&q, &a, &(struct qx_enqueue){.legs = legs, .account = account, .sender = sender}, &m);
    COMMAND(c, deliver, DELIVER, m);
    m.submitter = account;
    int rc = fx_run(f, &c);
    arena_close(&a);
    return rc;
}

static enum resolve resolve(const char *address)
{
    struct store_view *v;
    uint64_t accounts[4];
    unsigned n;
    assert_int_equal(store_view_open(f->s, &v), 0);
    enum resolve found = store_resolve(v, slice_str(address), accounts, 4, &n, NULL);
    store_view_close(&v);
    return found;
}

static struct store_domain_usage usage_of(const char *domain, unsigned step)
{
    struct store_domain_usage u = {0};
    for (bool more = true; more;) {
        struct store_view *v;
        assert_int_equal(store_view_open(f->s, &v), 0);
        more = store_domain_usage_step(v, slice_str(domain), &u, step);
        store_view_close(&v);
    }
    return u;
}

static void full_domain_only_deletes(void **state)
{
    (void)state;
    uint64_t inbox = fx_mailbox(f, ANN, "INBOX");
    uint64_t trash = fx_mailbox(f, ANN, "Trash");
    set("x.org", DOMAIN_QUOTA, "200");
    assert_int_equal(fx_append(f, inbox, 1, 2, 0, NULL), 0);
    set("x.org", DOMAIN_MEASURED, "200");
    assert_int_equal(resolve("u@x.org"), RESOLVE_OVERQUOTA);
    assert_int_equal(resolve("info@x.org"), RESOLVE_OVERQUOTA);
    assert_int_equal(resolve("postmaster@x.org"), RESOLVE_LOCAL);
    assert_int_equal(resolve("eve@y.org"), RESOLVE_LOCAL);
    assert_int_equal(fx_append(f, inbox, 3, 1, 0, NULL), ERR_QUOTA);
    assert_int_equal(fx_copy(f, inbox, "1", trash, false), ERR_QUOTA);
    assert_int_equal(fx_copy(f, inbox, "1", trash, true), 0);
    assert_int_equal(fx_expunge(f, trash, "1", true), 0);
    assert_int_equal(fx_deliver(f, 4, (uint64_t[]){ANN}, 1), 0); /* RCPT had accepted it */
    assert_int_equal(fx_info(f, inbox).exists, 2);
    set("x.org", DOMAIN_QUOTA, "201"); /* takes effect before the next measurement */
    assert_int_equal(resolve("u@x.org"), RESOLVE_LOCAL);
    assert_int_equal(fx_append(f, inbox, 3, 1, 0, NULL), 0);
}

static void users_are_limited(void **state)
{
    (void)state;
    set("x.org", DOMAIN_MAX_USERS, "3");
    assert_int_equal(user_add("bob@x.org"), 0);
    assert_int_equal(user_add("cy@x.org"), ERR_QUOTA);
    assert_int_equal(user_rename("eve@y.org", "eve@x.org"), ERR_QUOTA);
    assert_int_equal(user_rename("bob@x.org", "rob@x.org"), 0);
    assert_int_equal(user_rename("rob@x.org", "rob@y.org"), 0);
    assert_int_equal(user_rename("eve@y.org", "eve@x.org"), 0);
    assert_int_equal(user_add("cy@x.org"), ERR_QUOTA);
    set("x.org", DOMAIN_MAX_USERS, "");
    assert_int_equal(user_add("cy@x.org"), 0);
    set("x.org", DOMAIN_MAX_USERS, "3");
    assert_int_equal(user_remove("cy@x.org"), 0);
    assert_int_equal(user_add("cy@x.org"), ERR_QUOTA);
    assert_int_equal(user_remove("eve@x.org"), 0);
    assert_int_equal(user_add("cy@x.org"), 0);
}

static void sending_is_limited(void **state)
{
    (void)state;
    f->time_ms += HOUR_MS - f->time_ms % HOUR_MS;
    set("x.org", DOMAIN_RATE, "3");
    assert_int_equal(submit(U, "u@x.org", "a.org:1,2"), 0);
    assert_int_equal(submit(ANN, "ann@x.org", "a.org:1 b.org:2"), ERR_BUSY);
    assert_int_equal(submit(ANN, "ann@x.org", "a.org:1"), 0);
    assert_int_equal(submit(U, "u@x.org", "a.org:1"), ERR_BUSY);
    assert_int_equal(submit(EVE, "eve@y.org", "a.org:1,2,3,4"), 0);
    f->time_ms += HOUR_MS;
    assert_int_equal(submit(U, "u@x.org", "a.org:1,2,3"), 0);
}

static void a_user_gets_half_of_the_domain(void **)
{
    f->time_ms += HOUR_MS - f->time_ms % HOUR_MS;
    assert_int_equal(fx_setting(f, "queue.rate", "0", false), 0);
    set("x.org", DOMAIN_RATE, "4");
    set("y.org", DOMAIN_RATE, "4");
    assert_int_equal(submit(U, "", "a.org:1,2"), 0);
    assert_int_equal(submit(U, "", "a.org:1"), ERR_BUSY);
    assert_int_equal(submit(ANN, "", "a.org:1,2"), 0);
    assert_int_equal(fx_alias(f, "info@y.org", "eve@y.org", NULL), 0);
    assert_int_equal(submit(EVE, "", "a.org:1,2,3,4"), 0); /* the only user */
    assert_int_equal(submit(EVE, "", "a.org:1"), ERR_BUSY);
}

static void own_limits_count_by_hour_and_day(void **)
{
    const int64_t day_ms = INT64_C(24) * HOUR_MS;
    f->time_ms += day_ms - f->time_ms % day_ms;
    assert_int_equal(fx_setting(f, "queue.rate", "1", false), 0);
    set("x.org", DOMAIN_RATE, "2");
    set("2", USER_SENDING_LIMIT, "4 6 0");
    assert_int_equal(submit(ANN, "", "a.org:1,2,3,4"), 0);
    assert_int_equal(submit(ANN, "", "a.org:1"), ERR_BUSY);
    assert_int_equal(submit(U, "", "a.org:1"), 0);
    f->time_ms += INT64_C(23) * HOUR_MS;
    assert_int_equal(submit(ANN, "", "a.org:1,2,3"), ERR_BUSY);
    assert_string_equal(f->result->text, "too many recipients in a day");
    assert_int_equal(submit(ANN, "", "a.org:1,2"), 0);
    f->time_ms += HOUR_MS;
    assert_int_equal(submit(ANN, "", "a.org:1,2,3,4"), 0);
}

static void hourly_limits_combine(void **)
{
    static const struct {
        const char *own;
        uint64_t queue_rate, domain_rate, alone, with_colleagues;
        bool is_extra;
    } rows[] = {
        {"", 2000, 0, 2000, 2000, false},
        {"", 0, 0, 0, 0, false},
        {"", 2000, 500, 500, 250, false},
        {"", 100, 500, 100, 100, false},
        {"", 0, 1, 1, 1, false},
        {"0 50 0", 2000, 500, 500, 250, false},
        {"450 0 0", 100, 500, 450, 450, false},
        {"3000 0 0", 2000, 500, 3000, 3000, true},
        {"3000 0 0", 2000, 0, 3000, 3000, false},
        {"3000 0 1", 2000, 500, 500, 450, false},
        {"3000 0 1", 2000, 5000, 3000, 3000, false},
        {"3000 0 1", 2000, 0, 2000, 2000, false},
    };
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        const struct hourly_limit limit =
            sending_limit_hourly(sending_limit_parse(slice_str(rows[i].own)), rows[i].queue_rate, rows[i].domain_rate);
        assert_int_equal(limit.alone, rows[i].alone);
        assert_int_equal(limit.with_colleagues, rows[i].with_colleagues);
        assert_int_equal(limit.is_extra, rows[i].is_extra);
    }
}

static void suspension_stops_sending(void **state)
{
    (void)state;
    set("x.org", DOMAIN_SUSPENDED, SUSPENDED_ACCEPT);
    assert_int_equal(submit(ANN, "", "a.org:1"), ERR_DENIED);
    assert_int_equal(submit(EVE, "Ann@X.org", "a.org:1"), ERR_DENIED); /* with a right to send as ann */
    assert_int_equal(submit(EVE, "eve@y.org", "a.org:1"), 0);
    struct qx_enqueue printer = {.legs = "a.org:1", .sender = "printer@x.org", .flags = QUEUE_RELAYED};
    assert_int_equal(qx_enqueue(&q, &printer), ERR_DENIED);
    assert_int_equal(resolve("ann@x.org"), RESOLVE_LOCAL);
    set("x.org", DOMAIN_SUSPENDED, "");
    assert_int_equal(submit(ANN, "", "a.org:1"), 0);
}

static void usage_is_the_same_in_any_steps(void **state)
{
    (void)state;
    fx_keep_days(f, 1);
    fx_deliver(f, 1, (uint64_t[]){U, ANN, EVE}, 3);
    fx_deliver(f, 2, (uint64_t[]){ANN}, 1);
    fx_expunge(f, fx_mailbox(f, ANN, "INBOX"), "1", true);
    for (unsigned step = 1; step <= 4; step++) {
        struct store_domain_usage u = usage_of("x.org", step);
        assert_true(u.users == 2 && u.aliases == 1 && u.messages == 2 && u.kept_messages == 1 && !u.renaming);
        assert_int_equal(u.bytes, fx_used(f, U) + fx_used(f, ANN));
        assert_int_equal(u.kept_bytes, fx_used(f, EVE));
    }
}

static void limits_follow_a_domain_rename(void **state)
{
    (void)state;
    set("x.org", DOMAIN_MAX_USERS, "3");
    set("x.org", DOMAIN_RATE, "1");
    set("x.org", DOMAIN_QUOTA, "1");
    set("x.org", DOMAIN_MEASURED, "1");
    domain_rename("x.org", "z.org");
    assert_int_equal(user_add("bob@z.org"), 0);
    assert_int_equal(submit(ANN, "", "a.org:1"), 0);
    for (int moved = 0; moved < 2; moved++) {
        struct store_domain_usage u = usage_of("z.org", 1);
        assert_true(u.users == 3 && u.aliases == 1 && u.renaming == !moved);
        assert_int_equal(user_add("cy@z.org"), ERR_QUOTA);
        assert_int_equal(submit(U, "", "a.org:1"), ERR_BUSY);
        assert_int_equal(resolve("ann@x.org"), RESOLVE_OVERQUOTA);
        assert_int_equal(fx_append(f, fx_mailbox(f, ANN, "INBOX"), 1, 1, 0, NULL), ERR_QUOTA);
        fx_upkeep(f);
    }
    assert_int_equal(user_remove("ann@z.org"), 0);
    assert_int_equal(user_add("cy@z.org"), 0);
}

static void no_limit_writes_nothing(void **state)
{
    (void)state;
    assert_int_equal(submit(ANN, "", "a.org:1"), 0);
    assert_int_equal(user_rename("eve@y.org", "eve@x.org"), 0);
    assert_int_equal(user_remove("eve@x.org"), 0);
    assert_string_equal(fx_attributes(f, "x.org", "", ""), "");
    assert_string_equal(fx_attributes(f, "y.org", "", ""), "");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(full_domain_only_deletes, setup, teardown),
        cmocka_unit_test_setup_teardown(users_are_limited, setup, teardown),
        cmocka_unit_test_setup_teardown(sending_is_limited, setup, teardown),
        cmocka_unit_test_setup_teardown(a_user_gets_half_of_the_domain, setup_with_shares, teardown),
        cmocka_unit_test_setup_teardown(own_limits_count_by_hour_and_day, setup_with_shares, teardown),
        cmocka_unit_test(hourly_limits_combine),
        cmocka_unit_test_setup_teardown(suspension_stops_sending, setup, teardown),
        cmocka_unit_test_setup_teardown(usage_is_the_same_in_any_steps, setup, teardown),
        cmocka_unit_test_setup_teardown(limits_follow_a_domain_rename, setup, teardown),
        cmocka_unit_test_setup_teardown(no_limit_writes_nothing, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
