/* The sort orders and filters of `user list`, against the store's own lookups. */
#include "tests/unit/store/support_state.h"

#include "node/admin/accounts/user_ranking.h"
#include "node/identity/auth/account_kind.h"
#include "node/identity/auth/activity.h"

#include <stdio.h>

enum { USERS = 600 }; /* their ids have two digits in the radix sort */

static struct fx f;
static uint64_t ids[USERS];
static const struct user_filter any;

static void attribute_put(uint64_t account, const char *name, struct slice value)
{
    struct arena arena = {0};
    Merlion__Command command;
    attributes_command_add(&arena, attributes_command(&arena, &command), owner_account(account), slice_str(name),
                           value);
    assert_int_equal(fx_run(&f, &command), 0);
    arena_close(&arena);
}

static void login_put(uint64_t account, uint32_t time)
{
    struct buf value = {0};
    activity_encode(&(struct activity){.logins = {{.time = time}}}, &value);
    attribute_put(account, ACTIVITY_ATTRIBUTE, buf_slice(&value));
    buf_close(&value);
}

static int setup(void **state)
{
    (void)state;
    fx_open(&f);
    fx_format(&f, store_format_newest);
    assert_int_equal(fx_domain(&f, "x.org", ""), 0);
    for (unsigned n = 0; n < USERS; n++) {
        char address[32];
        unsigned i = n * 7 % USERS;
        snprintf(address, sizeof address, "u%03u@x.org", i);
        ids[i] = fx_user(&f, address, 0);
    }
    for (unsigned i = 0; i < USERS; i += 9)
        assert_int_equal(fx_deliver(&f, i, &ids[i], 1), 0);
    for (unsigned i = 0; i < USERS; i += 11)
        login_put(ids[i], 1000 + i * 37 % 20);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    fx_close(&f);
    return 0;
}

/* Each piece has a view of its own. */
static struct user_ranking *rank(const char *order, bool reverse, size_t limit, const struct user_filter *filter)
{
    struct user_ranking *r = user_ranking_new(order, reverse, limit, filter);
    for (size_t i = 0; i < USERS; i++)
        assert_true(user_ranking_add(r, ids[i]));
    for (bool more = true; more;) {
        struct store_view *v;
        assert_int_equal(store_view_open(f.s, &v), 0);
        struct store_user_cursor *c = store_user_cursor_new(v);
        more = user_ranking_read(r, c, 250);
        store_user_cursor_free(&c);
        store_view_close(&v);
    }
    return r;
}

static void keys_look_up(bool by_size, uint64_t keys[USERS])
{
    struct store_view *v;
    assert_int_equal(store_view_open(f.s, &v), 0);
    for (size_t i = 0; i < USERS; i++) {
        struct store_account a;
        struct activity activity;
        assert_int_equal(store_account_get(v, ids[i], &a), 0);
        activity_get(v, ids[i], &activity);
        keys[i] = by_size ? a.used_bytes : activity_last_login(&activity);
    }
    store_view_close(&v);
}

static void order_check(bool by_size, bool reverse, size_t limit)
{
    uint64_t keys[USERS];
    keys_look_up(by_size, keys);
    struct user_ranking *r = rank(by_size ? "size" : "last-login", reverse, limit, &any);
    for (size_t i = 0; i < USERS; i++) {
        size_t ahead = 0;
        for (size_t k = 0; k < USERS; k++)
            ahead += keys[k] == keys[i] ? k < i : (keys[k] > keys[i]) != reverse;
        assert_int_equal(user_ranking_get(r, ahead), ahead < limit ? ids[i] : 0);
    }
    assert_int_equal(user_ranking_total(r), USERS);
    user_ranking_free(&r);
}

static void test_orders(void **state)
{
    static const size_t limits[] = {1, 80, 1000};
    (void)state;
    for (size_t i = 0; i < 4 * sizeof limits / sizeof *limits; i++)
        order_check(i & 1, i & 2, limits[i / 4]);
}

/* The order of addresses reads nothing from the store. */
static void test_several_batches(void **state)
{
    (void)state;
    for (int reverse = 0; reverse <= 1; reverse++) {
        struct user_ranking *r = user_ranking_new("address", reverse, 2, &any);
        uint64_t account = UINT64_MAX;
        while (user_ranking_add(r, account))
            account--;
        assert_false(user_ranking_read(r, NULL, SIZE_MAX));
        assert_true(user_ranking_add(r, 5));
        assert_false(user_ranking_read(r, NULL, 1));
        assert_int_equal(user_ranking_total(r), UINT64_MAX - account + 2);
        assert_int_equal(user_ranking_get(r, 0), reverse ? 5 : UINT64_MAX);
        assert_int_equal(user_ranking_get(r, 1), reverse ? account : UINT64_MAX - 1);
        user_ranking_free(&r);
    }
}

static void filter_check(struct user_filter filter, uint64_t total, uint64_t first)
{
    struct user_ranking *r = rank("address", false, 1, &filter);
    assert_int_equal(user_ranking_total(r), total);
    assert_int_equal(user_ranking_get(r, 0), first);
    user_ranking_free(&r);
}

static void test_filters(void **state)
{
    (void)state;
    assert_int_equal(fx_user_set(&f, "u009@x.org", "", -1, (int64_t)(2 * fx_used(&f, ids[9]))), 0);
    filter_check((struct user_filter){.full_percent = 50}, 1, ids[9]);
    filter_check((struct user_filter){.full_percent = 51}, 0, 0);

    assert_int_equal(fx_user_set(&f, "u004@x.org", "", 1, -1), 0);
    filter_check((struct user_filter){.state = "locked"}, 1, ids[4]);
    filter_check((struct user_filter){.state = "locked", .full_percent = 1}, 0, 0);

    attribute_put(ids[5], SHARED_MAILBOX_ATTRIBUTE, SLICE_LITERAL("1"));
    attribute_put(ids[11], LEAVER_ATTRIBUTE, SLICE_LITERAL("{}"));
    filter_check((struct user_filter){.kind = "shared"}, 1, ids[5]);
    filter_check((struct user_filter){.kind = "leaver"}, 1, ids[11]);
    filter_check((struct user_filter){.kind = "user"}, USERS - 2, ids[0]);

    login_put(ids[0], UINT32_MAX);
    filter_check((struct user_filter){.idle_since_ms = (int64_t)UINT32_MAX * 1000 - 1}, USERS - 1, ids[1]);
    filter_check((struct user_filter){.idle_since_ms = 1}, 0, 0); /* all were created later */
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_orders),
        cmocka_unit_test(test_several_batches),
        cmocka_unit_test(test_filters),
    };
    return cmocka_run_group_tests(tests, setup, teardown);
}
