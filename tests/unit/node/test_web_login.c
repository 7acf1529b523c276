/* Web logins: their stored form, their limits, and what ends them in a real store. */
#include "store/safe_defaults.h"
#include "tests/unit/store/support_attributes.h"

#include "node/identity/auth/second_factor.h"
#include "node/identity/auth/session_credential.h"
#include "node/identity/auth/web_login_write.h"
#include "node/identity/directory/credential.h"
#include "store/domain_limits.h"

#define NOW_MS INT64_C(1800000000000)
#define ANN "ann@a.org"

enum { STAMP = 7, MINUTE_MS = 60 * 1000 };

static struct web_login login_at(int64_t now_ms)
{
    struct web_cookie cookie = web_cookie_generate(1);
    return web_login_make(&cookie, SLICE_LITERAL("192.0.2.7"), SLICE_LITERAL("Browser"), now_ms);
}

static int apply(struct web_logins *list, enum web_login_action action, const struct web_login *login, int64_t now_ms)
{
    struct web_login_write write = {.action = action, .login = *login};
    return web_login_write_apply(&write, list, STAMP, now_ms);
}

static void a_cookie_names_one_login(void **state)
{
    struct web_cookie cookie = web_cookie_generate(0x1234);
    struct web_cookie parsed;
    struct web_logins list = {2, {login_at(NOW_MS), web_login_make(&cookie, slice_str(""), slice_str(""), NOW_MS)}};
    char value[WEB_COOKIE_TEXT_SIZE];
    (void)state;
    web_cookie_format(&cookie, value);
    assert_true(web_cookie_parse(slice_str(value), &parsed));
    assert_ptr_equal(web_logins_find_cookie(&list, &parsed), &list.all[1]);
    for (size_t i = 0; value[i]; i++) {
        char was = value[i];
        assert_false(web_cookie_parse(slice_make(value, i), &parsed));
        value[i] = 'g';
        assert_false(web_cookie_parse(slice_str(value), &parsed));
        value[i] = was == 'f' ? 'e' : 'f';
        assert_true(web_cookie_parse(slice_str(value), &parsed));
        assert_null(web_logins_find_cookie(&list, &parsed));
        value[i] = was;
    }
}

static void the_stored_form_is_fixed(void **state)
{
    static const char golden[] = "01"
                                 "0100000000000000"
                                 "0200000000000000000000000000000000000000000000000000000000000000"
                                 "03000000000000000000000000000000"
                                 "0400000000000000050000000000000006000000000000000700000000000000"
                                 "03"
                                 "030000003a3a31"
                                 "0100000042";
    struct web_logins list = {1, {{1, {{2}}, {3}, 4, 5, 6, 7, true, true, false, "::1", "B"}}};
    uint8_t bytes[sizeof golden / 2];
    struct slice stored = slice_make(bytes, sizeof bytes);
    struct buf out = {0};
    (void)state;
    assert_int_equal(hex_decode(slice_str(golden), bytes, sizeof bytes), 0);
    for (unsigned pass = 0; pass < 2; pass++) {
        web_logins_encode(&list, &out);
        assert_true(slice_eq(buf_slice(&out), stored));
        buf_close(&out);
        web_logins_decode(stored, &list);
    }
    for (size_t n = 0; n < sizeof bytes; n++) {
        web_logins_decode(slice_first(stored, n), &list);
        assert_int_equal(list.n, 0);
    }
    bytes[0]++;
    web_logins_decode(stored, &list);
    assert_int_equal(list.n, 0);
}

static void the_agent_is_short_and_printable(void **state)
{
    struct web_cookie cookie = web_cookie_generate(1);
    char agent[1000] = "a\r\n\xff\x1b";
    (void)state;
    memset(agent + 5, 'x', sizeof agent - 5);
    struct web_login login = web_login_make(&cookie, slice_str(""), slice_make(agent, sizeof agent), NOW_MS);
    assert_memory_equal(login.agent, "a????x", 6);
    assert_int_equal(strlen(login.agent), WEB_AGENT_SIZE - 1);
}

static void logins_expire(void **state)
{
    static const struct {
        bool privileged;
        int64_t idle_ms, lifetime_ms;
    } kinds[] = {{false, WEB_IDLE_MS, WEB_LIFETIME_MS}, {true, WEB_PRIVILEGED_IDLE_MS, WEB_PRIVILEGED_LIFETIME_MS}};
    (void)state;
    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++) {
        struct web_logins list = {0};
        struct web_login login = login_at(NOW_MS);
        login.privileged = kinds[i].privileged;
        assert_int_equal(apply(&list, WEB_LOGIN_ADD, &login, NOW_MS), 0);
        assert_int_equal(apply(&list, WEB_LOGIN_TOUCH, &login, NOW_MS + kinds[i].idle_ms), ERR_NOTFOUND);
        assert_int_equal(apply(&list, WEB_LOGIN_ADD, &login, NOW_MS), 0);
        for (int64_t age = 0; age < kinds[i].lifetime_ms; age += kinds[i].idle_ms - 1)
            assert_int_equal(apply(&list, WEB_LOGIN_REAUTHENTICATE, &login, NOW_MS + age), 0);
        assert_int_equal(apply(&list, WEB_LOGIN_TOUCH, &login, NOW_MS + kinds[i].lifetime_ms), ERR_NOTFOUND);
    }
}

static void use_is_written_rarely_and_does_not_refresh(void **state)
{
    struct web_logins list = {0};
    struct web_login login = login_at(NOW_MS);
    (void)state;
    assert_int_equal(apply(&list, WEB_LOGIN_ADD, &login, NOW_MS), 0);
    assert_int_equal(apply(&list, WEB_LOGIN_TOUCH, &login, NOW_MS + WEB_SEEN_INTERVAL_MS - 1), 0);
    assert_int_equal(list.all[0].seen_ms, NOW_MS);
    assert_int_equal(apply(&list, WEB_LOGIN_TOUCH, &login, NOW_MS + WEB_SEEN_INTERVAL_MS), 0);
    assert_int_equal(list.all[0].seen_ms, NOW_MS + WEB_SEEN_INTERVAL_MS);
    assert_true(web_login_is_fresh(list.all, NOW_MS + WEB_FRESH_MS - 1));
    assert_false(web_login_is_fresh(list.all, NOW_MS + WEB_FRESH_MS));
    assert_int_equal(apply(&list, WEB_LOGIN_REAUTHENTICATE, &login, NOW_MS + WEB_FRESH_MS), 0);
    assert_true(web_login_is_fresh(list.all, NOW_MS + WEB_FRESH_MS));
}

static void the_idlest_login_makes_room(void **state)
{
    struct web_logins list = {0};
    struct web_login all[WEB_LOGINS_MAX + 1];
    int64_t now_ms = NOW_MS;
    (void)state;
    for (unsigned i = 0; i <= WEB_LOGINS_MAX; i++, now_ms += MINUTE_MS) {
        all[i] = login_at(now_ms);
        assert_int_equal(apply(&list, WEB_LOGIN_ADD, &all[i], now_ms), 0);
        assert_int_equal(apply(&list, WEB_LOGIN_TOUCH, &all[0], now_ms), 0);
    }
    for (unsigned i = 0; i <= WEB_LOGINS_MAX; i++)
        assert_int_equal(web_logins_find(&list, all[i].id) != NULL, i != 1);
}

static void only_one_login_outlives_a_new_password(void **state)
{
    struct web_logins list = {0};
    struct web_login mine = login_at(NOW_MS);
    struct web_login other = login_at(NOW_MS);
    struct web_cookie cookie = web_cookie_generate(1);
    struct web_login_write write = {.action = WEB_LOGIN_CARRY_OVER,
                                    .login = {.id = mine.id, .cookie_hash = web_cookie_hash(&cookie)}};
    (void)state;
    assert_int_equal(apply(&list, WEB_LOGIN_ADD, &other, NOW_MS), 0);
    assert_int_equal(web_login_write_apply(&write, &list, STAMP + 2, NOW_MS), ERR_NOTFOUND);
    assert_int_equal(apply(&list, WEB_LOGIN_ADD, &mine, NOW_MS), 0);
    assert_int_equal(web_login_write_apply(&write, &list, 0, NOW_MS), ERR_DENIED);
    assert_int_equal(web_login_write_apply(&write, &list, STAMP + 2, NOW_MS), 0);
    web_logins_prune(&list, STAMP + 2, NOW_MS);
    assert_int_equal(list.n, 1);
    assert_non_null(web_logins_find_cookie(&list, &cookie));
    assert_memory_equal(list.all[0].csrf, mine.csrf, sizeof mine.csrf);
}

static void a_login_ends_the_one_that_it_replaces(void **state)
{
    struct web_logins list = {0};
    struct web_login previous = login_at(NOW_MS);
    struct web_login other = login_at(NOW_MS);
    struct web_login_write write = {.action = WEB_LOGIN_ADD, .login = login_at(NOW_MS), .replaces = previous.id};
    (void)state;
    assert_int_equal(apply(&list, WEB_LOGIN_ADD, &previous, NOW_MS), 0);
    assert_int_equal(apply(&list, WEB_LOGIN_ADD, &other, NOW_MS), 0);
    assert_int_equal(web_login_write_apply(&write, &list, STAMP, NOW_MS), 0);
    assert_null(web_logins_find(&list, previous.id));
    assert_non_null(web_logins_find(&list, other.id));
    assert_non_null(web_logins_find(&list, write.login.id));
}

static void the_history_keeps_the_newest(void **state)
{
    struct buf value = {0};
    struct activity_login logins[WEB_HISTORY_MAX];
    char client[ACTIVITY_ADDRESS_TEXT];
    (void)state;
    for (int64_t s = 1; s <= WEB_HISTORY_MAX + 2; s++) {
        struct web_login login = login_at(s * 1000);
        struct buf next = {0};
        web_history_add(buf_slice(&value), &login, &next);
        buf_close(&value);
        value = next;
    }
    assert_memory_equal(buf_slice(&value).p, "\1\14\0\0\0\0\0\0\0\0\0\0\0\0\0\xff\xff\xc0\0\2\7", 21);
    assert_int_equal(web_history_decode(buf_slice(&value), logins), WEB_HISTORY_MAX);
    assert_int_equal(logins[WEB_HISTORY_MAX - 1].time, 3);
    assert_string_equal(activity_login_address(logins, client), "192.0.2.7");
    buf_close(&value);
}

static uint64_t stamp_of(struct fx *f)
{
    struct store_view *v = NULL;
    struct store_account a;
    assert_int_equal(store_view_open(f->s, &v), 0);
    assert_int_equal(store_account_find(v, SLICE_LITERAL(ANN), &a), 0);
    uint64_t stamp = web_login_stamp(v, &a);
    store_view_close(&v);
    return stamp;
}

static void assert_new_stamp(struct fx *f, uint64_t *stamp)
{
    assert_int_not_equal(stamp_of(f), *stamp);
    *stamp = stamp_of(f);
    assert_int_not_equal(*stamp, 0);
}

static void the_stamp_follows_what_a_login_depends_on(void **state)
{
    struct fx f;
    (void)state;
    fx_open(&f);
    fx_format(&f, STORE_FORMAT_SAFE_DEFAULTS - 1);
    assert_int_equal(fx_domain(&f, "a.org", ""), 0);
    assert_int_equal(fx_user(&f, ANN, 0), 1);
    uint64_t stamp = stamp_of(&f);
    assert_int_equal(fx_user_set(&f, ANN, "", -1, 1000), 0);
    assert_int_equal(stamp_of(&f), stamp);
    assert_int_equal(fx_user_set(&f, ANN, "another hash", -1, -1), 0);
    assert_new_stamp(&f, &stamp);
    assert_int_equal(fx_attribute_set(&f, "a.org", WEB_GENERATION_ATTRIBUTE, "x"), 0);
    assert_new_stamp(&f, &stamp);
    assert_int_equal(fx_attribute_set(&f, "a.org", ATTRIBUTE_LDAP, "{}"), 0);
    assert_int_equal(fx_attribute_set(&f, "1", ATTRIBUTE_DIRECTORY_ID, "id"), 0);
    assert_new_stamp(&f, &stamp);
    assert_int_equal(fx_attribute_set(&f, "1", ATTRIBUTE_DIRECTORY_PASSWORD_STAMP, "2"), 0);
    assert_new_stamp(&f, &stamp);
    assert_int_equal(fx_attribute_set(&f, "a.org", DOMAIN_SUSPENDED, SUSPENDED_DEFER), 0);
    assert_int_equal(stamp_of(&f), 0);
    assert_int_equal(fx_attribute_set(&f, "a.org", DOMAIN_SUSPENDED, ""), 0);
    assert_int_equal(fx_user_set(&f, ANN, "", 1, -1), 0);
    assert_int_equal(stamp_of(&f), 0);
    assert_int_equal(fx_user_set(&f, ANN, "", 0, -1), 0);
    assert_int_equal(store_renew(f.s, NOW_MS / 1000, 1), 0);
    assert_new_stamp(&f, &stamp);
    fx_close(&f);
}

static void open_with_ann(struct fx *f)
{
    fx_open(f);
    fx_format(f, STORE_FORMAT_SAFE_DEFAULTS - 1);
    assert_int_equal(fx_domain(f, "a.org", ""), 0);
    assert_int_equal(fx_user(f, ANN, 0), 1);
}

static enum admission admit(struct fx *f, struct credential c)
{
    struct store_view *v = NULL;
    assert_int_equal(store_view_open(f->s, &v), 0);
    enum admission admission =
        c.login ? credential_admit(v, &c, NULL, NOW_MS) : session_credential_admit(v, &c, NULL, NOW_MS);
    store_view_close(&v);
    return admission;
}

static void a_password_counts_only_while_its_source_is_in_charge(void **state)
{
    const struct credential local = {.kind = CREDENTIAL_LOCAL_PASSWORD, .account = 1};
    const struct credential directory = {.kind = CREDENTIAL_DIRECTORY_PASSWORD, .account = 1};
    struct fx f;
    (void)state;
    open_with_ann(&f);
    assert_int_equal(admit(&f, local), ADMITTED);
    assert_int_equal(admit(&f, directory), DENIED_SUPERSEDED);
    assert_int_equal(fx_attribute_set(&f, "a.org", ATTRIBUTE_LDAP, "{}"), 0);
    assert_int_equal(fx_attribute_set(&f, "1", ATTRIBUTE_DIRECTORY_ID, "id"), 0);
    assert_int_equal(admit(&f, local), DENIED_SUPERSEDED);
    assert_int_equal(admit(&f, directory), ADMITTED);
    assert_int_equal(admit(&f, (struct credential){.kind = CREDENTIAL_LOCAL_PASSWORD}), DENIED_NO_USER);
    fx_close(&f);
}

static void a_login_through_a_provider_ends_with_the_provider(void **state)
{
    const struct web_login login = {.oidc = true};
    const struct credential c = {.kind = CREDENTIAL_WEB_LOGIN, .account = 1, .login = &login};
    struct fx f;
    (void)state;
    open_with_ann(&f);
    assert_int_equal(fx_attribute_set(&f, "a.org", ATTRIBUTE_OIDC, "{}"), 0);
    assert_int_equal(admit(&f, c), ADMITTED);
    assert_int_equal(fx_attribute_set(&f, "a.org", ATTRIBUTE_OIDC, ""), 0);
    assert_int_equal(admit(&f, c), DENIED_SUPERSEDED);
    fx_close(&f);
}

static void a_login_that_must_enroll_opens_no_mail(void **state)
{
    struct web_logins list = {1, {login_at(NOW_MS)}};
    const struct credential session = {.kind = CREDENTIAL_WEB_LOGIN, .account = 1, .version = list.all[0].id};
    const struct credential request = {.kind = CREDENTIAL_WEB_LOGIN, .account = 1, .login = list.all};
    struct store_view *v = NULL;
    struct buf stored = {0};
    struct arena arena = {0};
    Merlion__Command command;
    struct fx f;
    (void)state;
    open_with_ann(&f);
    list.all[0].stamp = stamp_of(&f);
    web_logins_encode(&list, &stored);
    attributes_command_add(&arena, attributes_command(&arena, &command), owner_account(1),
                           SLICE_LITERAL(WEB_LOGINS_ATTRIBUTE), buf_slice(&stored));
    assert_int_equal(fx_run(&f, &command), 0);
    assert_int_equal(admit(&f, session), ADMITTED);
    assert_int_equal(fx_attribute_set(&f, "a.org", SECOND_FACTOR_ATTRIBUTE, "all"), 0);
    assert_int_equal(admit(&f, session), DENIED_SECOND_FACTOR);
    assert_int_equal(admit(&f, request), ADMITTED); /* to enroll */
    assert_int_equal(store_view_open(f.s, &v), 0);
    assert_int_equal(second_factor_of_login(v, 2, list.all), SECOND_FACTOR_UNPROVEN); /* no such account */
    store_view_close(&v);
    arena_close(&arena);
    buf_close(&stored);
    fx_close(&f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_cookie_names_one_login),
        cmocka_unit_test(the_stored_form_is_fixed),
        cmocka_unit_test(the_agent_is_short_and_printable),
        cmocka_unit_test(logins_expire),
        cmocka_unit_test(use_is_written_rarely_and_does_not_refresh),
        cmocka_unit_test(the_idlest_login_makes_room),
        cmocka_unit_test(only_one_login_outlives_a_new_password),
        cmocka_unit_test(a_login_ends_the_one_that_it_replaces),
        cmocka_unit_test(the_history_keeps_the_newest),
        cmocka_unit_test(the_stamp_follows_what_a_login_depends_on),
        cmocka_unit_test(a_password_counts_only_while_its_source_is_in_charge),
        cmocka_unit_test(a_login_through_a_provider_ends_with_the_provider),
        cmocka_unit_test(a_login_that_must_enroll_opens_no_mail),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
