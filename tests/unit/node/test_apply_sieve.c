/* Scripts, vacation replies and forwards in an accounts file, and the dates of a vacation. */
#include "tests/unit/store/support_state.h"

#include "node/admin/bulk/apply_type.h"
#include "node/admin/sieve/vacation.h"

#define USERS "{\"domain\": \"example.org\"}\n{\"user\": \"ann@example.org\"}\n{\"user\": \"bob@example.org\"}\n"

static const char hash[] =
    "$argon2id$v=19$m=19456,t=2,p=1$c29tZXNhbHRzb21lc2FsdA$c29tZXNhbHRzb21lc2FsdHNvbWVzYWx0c29tZXNhbHQ";

static const char sieve_lines[] =
    "{\"script\": \"policy\", \"owner\": \"cluster\", \"role\": \"before\", \"text\": \"keep;\\r\\n\"}\n"
    "{\"script\": \"last\", \"owner\": \"example.org\", \"role\": \"after\", \"text\": \"\"}\n"
    "{\"script\": \"latin1\", \"owner\": \"ann@example.org\", \"role\": \"none\", \"base64\": \"I/wK\"}\n"
    "{\"script\": \"main\", \"owner\": \"ann@example.org\", \"role\": \"active\", \"text\": \"stop;\"}\n"
    "{\"vacation\": \"ann@example.org\", \"from\": \"2020-01-04 08:30\", \"until\": \"2020-01-08\", \"interval\": "
    "\"12h\", "
    "\"subject\": \"Away\", \"text\": \"Back soon.\\n\"}\n"
    "{\"forward\": \"ann@example.org\", \"targets\": [\"bob@example.org\", \"X@example.com\"], \"keep\": true}\n";

static struct apply *planned(struct fx *f, const char *text, bool prune)
{
    struct apply *a = apply_new("file");
    struct store_view *v;
    a->prune = prune;
    buf_append_str(&a->text, text);
    apply_read(a);
    assert_int_equal(store_view_open(f->s, &v), 0);
    if (a->error_n == 0)
        apply_plan(a, v, NULL);
    store_view_close(&v);
    return a;
}

static void expect(const struct buf *is, const char *want)
{
    char *text = mem_strndup(buf_slice(is));
    assert_string_equal(text, want);
    mem_free(text);
}

static void change_make(struct fx *f, enum apply_step step, const struct apply_item *item)
{
    struct apply_command builtin;
    struct arena arena = {0};
    struct store_view *v;
    Merlion__Command *command = &builtin.command;

    assert_int_equal(store_view_open(f->s, &v), 0);
    if (item->change)
        command = item->change->command(item->change, v, &arena);
    else
        apply_command(step, item, hash, SLICE_LITERAL(""), &builtin);
    store_view_close(&v);
    assert_int_equal(fx_run(f, command), 0);
    arena_close(&arena);
}

/* Applies the text, after which it changes nothing. shown may be NULL. */
static void applies(struct fx *f, const char *text, bool prune, const char *shown)
{
    struct apply *a = planned(f, text, prune);
    expect(&a->errors, "");
    if (shown)
        expect(&a->shown, shown);
    for (enum apply_step step = 0; step < APPLY_STEPS; step++)
        for (size_t i = 0; i < a->changes[step].n; i++)
            change_make(f, step, a->changes[step].at[i]);
    apply_free(a);
    a = planned(f, text, prune);
    expect(&a->shown, "");
    apply_free(a);
}

static void exports(struct fx *f, const char *want)
{
    struct apply *a = apply_new("export");
    struct store_view *v;
    assert_int_equal(store_view_open(f->s, &v), 0);
    apply_types_write(a, v);
    store_view_close(&v);
    expect(&a->out, want);
    apply_free(a);
}

/* The users are created by the same file. */
static void populate(struct fx *f)
{
    char text[2000];
    fx_open(f);
    fx_format(f, store_format_newest);
    snprintf(text, sizeof text, "%s" USERS, sieve_lines);
    applies(f, text, false, NULL);
}

static void test_round_trip(void **state)
{
    struct fx f;
    (void)state;
    populate(&f);
    exports(&f, sieve_lines);
    fx_close(&f);
}

static void test_changes(void **state)
{
    struct fx f;
    (void)state;
    populate(&f);
    applies(&f,
            "{\"script\": \"latin1\", \"owner\": \"Ann@example.org\", \"role\": \"active\"}\n"
            "{\"script\": \"main\", \"owner\": \"ann@example.org\", \"role\": \"none\"}\n"
            "{\"script\": \"policy\", \"owner\": \"cluster\", \"text\": \"stop;\"}\n"
            "{\"vacation\": \"ann@example.org\", \"text\": \"\"}\n"
            "{\"forward\": \"ann@example.org\", \"targets\": [\"bob@example.org\", \"BOB@example.org\"]}\n",
            false,
            "~ script \"latin1\" of ann@example.org: role none -> active\n"
            "~ script \"main\" of ann@example.org: role active -> none\n"
            "~ script \"policy\" of cluster: new text, 5 bytes\n"
            "- vacation ann@example.org\n"
            "~ forward ann@example.org: bob@example.org (keeps a copy)\n");
    fx_close(&f);
}

static void test_set_by(void **state)
{
    struct fx f;
    (void)state;
    populate(&f);
    applies(&f,
            "{\"vacation\": \"bob@example.org\", \"text\": \"x\", \"set_by\": \"user\"}\n"
            "{\"forward\": \"bob@example.org\", \"targets\": [\"x@example.com\"], \"set_by\": \"user\"}\n",
            false,
            "+ vacation bob@example.org, set by the user\n"
            "+ forward bob@example.org: x@example.com (keeps no copy), set by the user\n");
    applies(&f,
            "{\"vacation\": \"bob@example.org\", \"text\": \"x\"}\n"
            "{\"forward\": \"bob@example.org\", \"targets\": [\"x@example.com\"], \"set_by\": \"operator\"}\n",
            false, "~ vacation bob@example.org\n~ forward bob@example.org: x@example.com (keeps no copy)\n");
    fx_close(&f);
}

static void test_prune_keeps_what_users_have(void **state)
{
    struct fx f;
    (void)state;
    populate(&f);
    applies(&f, USERS "{\"script\": \"last\", \"owner\": \"example.org\"}\n", true,
            "- script \"policy\" of cluster\n- forward ann@example.org\n");
    fx_close(&f);
}

static void test_errors(void **state)
{
    static const char *const cases[][2] = {
        {"{\"script\": \"a\", \"text\": \"\"}", "\"owner\" is missing"},
        {"{\"script\": 1}", "expected a string"},
        {"{\"script\": \"a\", \"forward\": \"b\"}", "exactly one of"},
        {"{\"script\": \"a\", \"owner\": \"cluster\", \"txt\": \"\"}", "unknown script field \"txt\""},
        {"{\"script\": \"a\", \"owner\": \"cluster\"}", "\"text\" is missing"},
        {"{\"script\": \"\", \"owner\": \"cluster\", \"text\": \"\"}", "not a valid script name"},
        {"{\"script\": \"a\", \"owner\": \"example.net\", \"text\": \"\"}", "no such domain"},
        {"{\"script\": \"a\", \"owner\": \"cluster\", \"text\": \"keep;\\n  kepp;\"}", "line 2, column 3"},
        {"{\"script\": \"a\", \"owner\": \"cluster\", \"role\": \"active\", \"text\": \"\"}", "expected \"before\""},
        {"{\"script\": \"main\", \"owner\": \"ann@example.org\", \"role\": \"active\"}\n"
         "{\"script\": \"latin1\", \"owner\": \"ann@example.org\", \"role\": \"active\"}",
         "file:2: the active script of ann@example.org is already declared on line 1"},
        {"{\"vacation\": \"eve@example.org\", \"text\": \"x\"}", "no such user"},
        {"{\"vacation\": \"ann@example.org\", \"text\": \"x\", \"subject\": \"a\\nBcc: b\"}", "one line"},
        {"{\"forward\": \"bob@example.org\", \"targets\": [\"eve@example.org\"]}", "not an existing user"},
        {"{\"forward\": \"bob@example.org\", \"targets\": [\"Bob@example.org\"]}", "its own target"},
        {"{\"forward\": \"bob@example.org\", \"targets\": [\"Eve <eve@example.com>\"]}", "not a mail address"},
        {"{\"forward\": \"bob@example.org\", \"targets\": [], \"keep\": \"yes\"}", "expected true or false"},
        {"{\"vacation\": \"bob@example.org\", \"text\": \"x\", \"set_by\": \"bob\"}", "set_by: expected"},
        {"{\"forward\": \"bob@example.org\", \"set_by\": \"user\", \"targets\": [\"a@x.com\", \"b@x.com\", "
         "\"c@x.com\", "
         "\"d@x.com\", \"e@x.com\"]}",
         "at most 4 targets"},
        {"{\"setting\": \"sieve.max_redirects\", \"value\": \"1\"}\n{\"forward\": \"bob@example.org\", \"set_by\": "
         "\"user\", \"targets\": [\"a@x.com\", \"b@x.com\"]}",
         "at most 1 targets"},
    };
    struct fx f;
    (void)state;
    populate(&f);
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct apply *a = planned(&f, cases[i][0], false);
        char *errors = mem_strndup(buf_slice(&a->errors));
        if (a->planned || !strstr(errors, cases[i][1]))
            fail_msg("%s: %s", cases[i][0], errors);
        mem_free(errors);
        apply_free(a);
    }
    fx_close(&f);
}

static void test_dates(void **state)
{
    const int64_t day = 1799366400; /* 2027-01-08 00:00 UTC */
    const struct {
        const char *field, *text;
        int64_t seconds; /* -1: refused */
    } cases[] = {
        {"from", "2027-01-08", day},
        {"until", "2027-01-08", day + 86400},
        {"until", "2027-01-08 +01:00", day + 82800},
        {"until", "2027-01-08 00:00", day},
        {"from", "2027-01-08T10:00:05Z", day + 36005},
        {"from", "2027-01-08 10:00 -0500", day + 54000},
        {"from", "2027-01-08 10:00 UTC", day + 36000},
        {"until", "none", 0},
        {"from", "2027-02-31", -1},
        {"from", "08/01/2027", -1},
        {"from", "08-01-27", -1},
        {"from", "2027-01-08 10:00 CET", -1},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        json_t *fields = json_pack("{s:s}", cases[i].field, cases[i].text), *written = json_object();
        struct store_vacation v = {0}, again = {0};
        int rc = vacation_parse(fields, &v, NULL);
        assert_int_equal(rc == 0 ? (v.from_ms + v.until_ms) / 1000 : -1, cases[i].seconds);
        if (rc == 0) {
            vacation_fields_add(&v, SLICE_LITERAL("UTC"), written);
            assert_int_equal(vacation_parse(written, &again, NULL), 0);
            assert_true(again.from_ms == v.from_ms && again.until_ms == v.until_ms);
        }
        json_decref(fields);
        json_decref(written);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_round_trip), cmocka_unit_test(test_changes),
        cmocka_unit_test(test_set_by),     cmocka_unit_test(test_prune_keeps_what_users_have),
        cmocka_unit_test(test_errors),     cmocka_unit_test(test_dates),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
