/* API tokens, grants and one-time links against a store: their stored form, expiry, and secrets that are almost right. */
#include "base/hash.h"
#include "node/identity/access/credentials.h"
#include "node/identity/access/link_record.h"
#include "node/identity/access/role_grant.h"
#include "node/identity/access/token_record.h"
#include "node/identity/directory/address_tenure.h"
#include "store/safe_defaults.h"
#include "tests/unit/store/support_state.h"

#define GRANT_BYTES "\1\10\0\0\0helpdesk\1\1\7\0\0\0\0\0\0\0\11\0\0\0a.example"
#define CLIENT SLICE_LITERAL("192.0.2.1")
enum { EXPIRES_MS = 5000 };

static struct fx f;
static struct store_view *v;
static uint64_t ann;

static void view_renew(void)
{
    if (v)
        store_view_close(&v);
    assert_int_equal(store_view_open(f.s, &v), 0);
}

static void attribute_put(struct attribute_owner owner, struct slice name, struct slice value)
{
    struct arena arena = {0};
    Merlion__Command command;
    attributes_command_add(&arena, attributes_command(&arena, &command), owner, name, value);
    assert_int_equal(fx_run(&f, &command), 0);
    arena_close(&arena);
    view_renew();
}

static int setup(void **)
{
    fx_open(&f);
    fx_format(&f, STORE_FORMAT_SAFE_DEFAULTS - 1);
    assert_int_equal(fx_domain(&f, "a.example", ""), 0);
    ann = fx_user(&f, "ann@a.example", 0);
    attribute_put(owner_domain(SLICE_LITERAL("a.example")), SLICE_LITERAL(DOMAIN_ID_ATTRIBUTE),
                  SLICE_LITERAL("\7\0\0\0\0\0\0\0"));
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    store_view_close(&v);
    fx_close(&f);
    return 0;
}

static void a_grant_has_these_bytes_and_no_part_of_them_is_one(void **state)
{
    struct grant g;
    struct err_detail e;
    struct buf stored = {0};
    (void)state;
    assert_int_equal(grant_init(&g, "helpdesk", 2, &e), 0);
    grant_add_domain(&g, v, SLICE_LITERAL("a.example"));
    grant_add_domain(&g, v, SLICE_LITERAL("a.example"));
    grant_encode(&g, &stored);
    assert_true(slice_eq(buf_slice(&stored), SLICE_LITERAL(GRANT_BYTES)));
    for (size_t n = 0; n <= buf_len(&stored); n++)
        assert_int_equal(grant_decode(v, slice_first(buf_slice(&stored), n), &g), n == buf_len(&stored));
    buf_close(&stored);
}

static void only_the_exact_token_works_until_it_expires(void **state)
{
    char text[TOKEN_TEXT_SIZE];
    char key[TOKEN_KEY_SIZE];
    struct principal p;
    struct buf stored = {0};
    (void)state;
    token_generate(SLICE_LITERAL("ci"), text);
    struct slice token = slice_str(text);
    token_record_encode(&(struct token_record){body_hash_of(token), 1, EXPIRES_MS, SLICE_LITERAL("root"),
                                               SLICE_LITERAL(GRANT_BYTES), 0},
                        &stored);
    assert_true(slice_eq(slice_from(buf_slice(&stored), 1 + BODY_HASH_SIZE),
                         SLICE_LITERAL("\1\0\0\0\0\0\0\0\x88\x13\0\0\0\0\0\0\4\0\0\0root" GRANT_BYTES)));
    attribute_put(owner_cluster(), token_key(SLICE_LITERAL("ci"), key), buf_slice(&stored));
    assert_int_equal(principal_of_token(v, token, CLIENT, EXPIRES_MS - 1, &p), 0);
    assert_string_equal(p.name, "token:ci");
    assert_true(p.role == ROLE_HELPDESK && p.confined && p.domain_n == 1 && !p.local && p.account == 0);
    assert_int_equal(principal_of_token(v, token, CLIENT, EXPIRES_MS, &p), ERR_DENIED);
    for (size_t i = 0; i < token.n; i++) {
        assert_int_equal(principal_of_token(v, slice_first(token, i), CLIENT, 0, &p), ERR_DENIED);
        text[i] ^= 1;
        assert_int_equal(principal_of_token(v, token, CLIENT, 0, &p), ERR_DENIED);
        assert_int_equal(p.role, ROLE_NONE);
        text[i] ^= 1;
    }
    buf_close(&stored);
}

static void only_the_exact_link_works_until_it_expires(void **state)
{
    char text[LINK_SECRET_SIZE];
    struct store_account account;
    struct link link;
    struct buf made = {0}, stored = {0};
    (void)state;
    assert_int_equal(store_account_get(v, ann, &account), 0);
    link_generate(v, &(struct link_request){LINK_RESET, &account, 0, {0}, 1, EXPIRES_MS}, text, &made);
    /* The record of version 1, which releases before 0.5.0 stored, ends with the hash. */
    buf_append_slice(&stored, SLICE_LITERAL("\1\2\x88\x13\0\0\0\0\0\0"));
    buf_append_slice(&stored, slice_first(slice_from(buf_slice(&made), buf_len(&stored)), BODY_HASH_SIZE));
    buf_close(&made);
    attribute_put(link_owner(ann), SLICE_LITERAL(LINK_ATTRIBUTE), buf_slice(&stored));
    struct slice secret = slice_str(text);
    assert_int_equal(link_find(v, secret, CLIENT, EXPIRES_MS - 1, &link), 0);
    assert_true(link.kind == LINK_RESET && link.account.id == ann);
    assert_int_equal(link_find(v, secret, CLIENT, EXPIRES_MS, &link), ERR_NOTFOUND);
    for (size_t i = 0; i < secret.n; i++) {
        assert_int_equal(link_find(v, slice_first(secret, i), CLIENT, 0, &link), ERR_NOTFOUND);
        text[i] ^= 1;
        assert_int_equal(link_find(v, secret, CLIENT, 0, &link), ERR_NOTFOUND);
        text[i] ^= 1;
    }
    buf_close(&stored);
}

static void a_token_names_its_maker(void **state)
{
    struct token_record t = {.created_ms = INT64_MAX, .created_by = SLICE_LITERAL("ann@a.example")};
    struct buf stored = {0};
    (void)state;
    assert_int_equal(token_maker(v, &t), ann);
    t.created_ms = 1; /* by an earlier owner of the address */
    assert_int_equal(token_maker(v, &t), 0);
    t.created_ms = 4000000000000; /* the same, and ann got it by a rename */
    attribute_put(owner_account(ann), SLICE_LITERAL(RENAMED_ATTRIBUTE), SLICE_LITERAL("4000000001"));
    assert_int_equal(token_maker(v, &t), 0);
    t.created_ms = 1;
    t.maker = 9;
    token_record_encode(&t, &stored);
    assert_memory_equal(buf_slice(&stored).p, "\2\11\0\0\0\0\0\0\0", 9);
    assert_true(token_record_decode(buf_slice(&stored), &t));
    assert_true(token_maker(v, &t) == 9 && t.created_ms == 1);
    buf_close(&stored);
}

static void a_link_ends_with_a_restore(void **state)
{
    char text[LINK_SECRET_SIZE];
    struct link link;
    struct buf stored = {0};
    (void)state;
    link_generate(v, &(struct link_request){LINK_ADMINISTRATOR, NULL, ann, {0}, 1, EXPIRES_MS}, text, &stored);
    assert_memory_equal(buf_slice(&stored).p, "\2\3\x88\x13\0\0\0\0\0\0", 10);
    assert_true(slice_eq(slice_from(buf_slice(&stored), 10 + BODY_HASH_SIZE + 8),
                         SLICE_LITERAL("\1\0\0\0\0\0\0\0\1\0\0\0\0\0\0\0")));
    attribute_put(link_owner(0), SLICE_LITERAL(LINK_ATTRIBUTE), buf_slice(&stored));
    assert_int_equal(link_find(v, slice_str(text), CLIENT, 2, &link), 0);
    store_view_close(&v);
    assert_int_equal(store_renew(f.s, 1800000000, 1), 0);
    view_renew();
    assert_int_equal(link_find(v, slice_str(text), CLIENT, 2, &link), ERR_NOTFOUND);
    buf_close(&stored);
}

static void a_grant_without_domains_left_stays_confined(void **state)
{
    char key[ROLE_KEY_SIZE];
    struct principal p;
    (void)state;
    attribute_put(owner_cluster(), role_key(ann, key), SLICE_LITERAL(GRANT_BYTES));
    attribute_put(owner_domain(SLICE_LITERAL("a.example")), SLICE_LITERAL(DOMAIN_ID_ATTRIBUTE), SLICE_LITERAL(""));
    assert_int_equal(principal_of_account(v, ann, &p), 0);
    assert_true(p.role == ROLE_HELPDESK && p.confined && p.domain_n == 0 && !p.fresh && p.account == ann);
    assert_int_equal(principal_of_account(v, ann + 1, &p), ERR_NOTFOUND);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_grant_has_these_bytes_and_no_part_of_them_is_one, setup, teardown),
        cmocka_unit_test_setup_teardown(only_the_exact_token_works_until_it_expires, setup, teardown),
        cmocka_unit_test_setup_teardown(only_the_exact_link_works_until_it_expires, setup, teardown),
        cmocka_unit_test_setup_teardown(a_token_names_its_maker, setup, teardown),
        cmocka_unit_test_setup_teardown(a_link_ends_with_a_restore, setup, teardown),
        cmocka_unit_test_setup_teardown(a_grant_without_domains_left_stays_confined, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
