#include "tests/unit/store/support_queue.h"

/* Who gets mail for an address: each rule a row. Who may send as one is test_store_sender.c's. */

enum { ROOM = 4 }; /* for accounts */

static const char *const verdicts[] = {[RESOLVE_UNKNOWN] = "unknown",
                                       [RESOLVE_FOREIGN] = "elsewhere",
                                       [RESOLVE_LOCKED] = "locked",
                                       [RESOLVE_OVERQUOTA] = "not now",
                                       [RESOLVE_MANY] = "too many"};

/* "a@x.org b@x.org > c@other.org": accounts, then addresses elsewhere; or why nobody gets it. */
static const char *who(struct fx *f, const char *address, struct resolve_foreign *foreign)
{
    static char text[16384];
    struct store_view *v;
    struct store_account a;
    uint64_t accounts[ROOM];
    unsigned n;
    text[0] = 0;
    assert_int_equal(store_view_open(f->s, &v), 0);
    enum resolve r = store_resolve(v, slice_str(address), accounts, ROOM, &n, foreign);
    for (unsigned i = 0; i < n; i++) {
        assert_int_equal(store_account_get(v, accounts[i], &a), 0);
        snprintf(text + strlen(text), 300, "%s%.*s", i ? " " : "", (int)a.address.n, (const char *)a.address.p);
    }
    store_view_close(&v);
    for (size_t i = 0; foreign && i < foreign->n; i += strlen(foreign->text + i) + 1)
        snprintf(text + strlen(text), 300, "%s%s", i ? " " : " > ", foreign->text + i);
    assert_true(r == RESOLVE_LOCAL || text[0] == 0);
    return r == RESOLVE_LOCAL ? text : verdicts[r];
}

static void check(struct fx *f, const char *address, const char *expected)
{
    struct resolve_foreign foreign;
    const char *found = who(f, address, &foreign);
    if (strcmp(found, expected))
        fail_msg("%s: %s, not %s", address, found, expected);
}

static void fill(struct fx *f, const char *address)
{
    uint64_t account = fx_user(f, address, 100);
    fx_deliver(f, 60, &account, 1); /* a body of 110 octets */
}

static void test_rules(void **state)
{
    static const struct {
        const char *address, *expected;
    } rows[] = {
        {"a@x.org", "a@x.org"},
        {"A@X.ORG", "a@x.org"},
        {"a+list@x.org", "a@x.org"},    /* without its detail */
        {"a+own@x.org", "a+own@x.org"}, /* whose name that is goes first */
        {"nobody@x.org", "unknown"},
        {"+@x.org", "unknown"},
        {"a b@x.org", "unknown"},
        {"a", "unknown"},
        {"", "unknown"},
        {"a@other.org", "elsewhere"},
        {"locked@x.org", "locked"},
        {"full@x.org", "not now"},
        /* Aliases. */
        {"team@x.org", "a@x.org b@x.org"},
        {"team+list@x.org", "a@x.org b@x.org"},
        {"all@x.org", "a@x.org b@x.org"},        /* of an alias; nobody twice */
        {"some@x.org", "a@x.org"},               /* the locked one is left out */
        {"most@x.org", "a@x.org full@x.org"},    /* one of them has room */
        {"away@x.org", " > Jo.Smith@other.org"}, /* the local part as it was given */
        {"both@x.org", "a@x.org > Jo.Smith@other.org"},
        {"loop@x.org", "unknown"},
        {"moved@x.org", "jo@late.org"}, /* a domain that was elsewhere when the alias was made */
        /* A catch-all gets what nobody else does. */
        {"any.one@y.org", "b@x.org"},
        {"c@y.org", "c@y.org"},
        {"any@circle.org", "unknown"},
    };
    struct qx q;
    struct fx *f = &q.f;
    (void)state;
    qx_open(&q);
    fx_user(f, "a@x.org", 0);
    fx_user(f, "b@x.org", 0);
    fx_user(f, "a+own@x.org", 0);
    fx_user(f, "locked@x.org", 0);
    fx_user_set(f, "locked@x.org", "", 1, -1);
    fill(f, "full@x.org");
    fx_alias(f, "team@x.org", "a@x.org", "b@x.org");
    fx_alias(f, "all@x.org", "team@x.org", "a@x.org");
    fx_alias(f, "some@x.org", "a@x.org", "locked@x.org");
    fx_alias(f, "most@x.org", "a@x.org", "full@x.org");
    fx_alias(f, "away@x.org", "Jo.Smith@Other.ORG", NULL);
    fx_alias(f, "both@x.org", "away@x.org", "more@x.org");
    fx_alias(f, "more@x.org", "a@x.org", "Jo.Smith@other.org");
    fx_alias(f, "loop@x.org", "pool@x.org", "pool@x.org"); /* branches at each turn */
    fx_alias(f, "pool@x.org", "loop@x.org", "loop@x.org");
    fx_alias(f, "moved@x.org", "Jo@late.org", NULL);
    fx_domain(f, "late.org", NULL);
    fx_user(f, "jo@late.org", 0);
    fx_domain(f, "y.org", "b@x.org");
    fx_user(f, "c@y.org", 0);
    fx_domain(f, "circle.org", "none@circle.org");
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++)
        check(f, rows[i].address, rows[i].expected);
    assert_string_equal(who(f, "both@x.org", NULL),
                        "too many"); /* no room for those elsewhere: nobody's copy is lost */
    qx_close(&q);
}

/* RFC 5321 4.5.1: before format 8, somebody gets postmaster's mail whatever state the accounts are in. Each row
 * changes something first. The scenario queue-tenants has the administrators. */
static void test_postmaster(void **state)
{
    enum change { NOTHING, LOCK, UNLOCK, USER, ALIAS, SETTING };
    static const struct {
        enum change change;
        const char *what, *address, *expected;
    } rows[] = {
        {NOTHING, "", "postmaster", "a@x.org"},
        {NOTHING, "", "Postmaster@x.org", "a@x.org"}, /* the domain's first account */
        {NOTHING, "", "postmaster+report@x.org", "a@x.org"},
        {NOTHING, "", "postmaster@y.org", "c@y.org"},
        {NOTHING, "", "postmaster@other.org", "elsewhere"},
        {LOCK, "a@x.org", "postmaster@x.org", "full@x.org"}, /* taken over quota */
        {LOCK, "full@x.org", "postmaster@x.org", "a@x.org"}, /* a locked account, and not another domain's */
        {NOTHING, "", "postmaster", "c@y.org"},
        {SETTING, "a@x.org", "postmaster@y.org", "c@y.org"}, /* who is named for it is locked: the next one */
        {UNLOCK, "a@x.org", "postmaster@y.org", "a@x.org"},
        {SETTING, "a+pm@x.org", "postmaster@y.org", "a@x.org"},
        {USER, "postmaster@x.org", "postmaster+report@x.org", "postmaster@x.org"}, /* its own account */
        {LOCK, "postmaster@x.org", "postmaster@x.org", "a@x.org"},
        {ALIAS, "postmaster@y.org", "postmaster@y.org", " > admin@other.org"},
    };
    struct qx q;
    struct fx *f = &q.f;
    (void)state;
    qx_open(&q);
    fx_user_set(f, "u@x.org", "", 1, -1);
    fx_user(f, "a@x.org", 0);
    fill(f, "full@x.org");
    fx_domain(f, "y.org", "");
    fx_user(f, "c@y.org", 0);
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        const char *what = rows[i].what;
        if (rows[i].change == LOCK || rows[i].change == UNLOCK)
            assert_int_equal(fx_user_set(f, what, "", rows[i].change == LOCK, -1), 0);
        if (rows[i].change == USER)
            assert_true(fx_user(f, what, 0));
        if (rows[i].change == ALIAS)
            assert_int_equal(fx_alias(f, what, "admin@other.org", NULL), 0);
        if (rows[i].change == SETTING)
            assert_int_equal(fx_setting(f, "postmaster", what, false), 0);
        check(f, rows[i].address, rows[i].expected);
    }
    qx_close(&q);
}

/* Circles are seen before they are made. */
static void test_loops(void **state)
{
    struct fx f;
    (void)state;
    fx_open(&f);
    fx_domain(&f, "x.org", NULL);
    fx_user(&f, "a@x.org", 0);
    fx_alias(&f, "one@x.org", "two@x.org", "a@x.org");
    fx_alias(&f, "two@x.org", "three@x.org", NULL);
    struct store_view *v;
    assert_int_equal(store_view_open(f.s, &v), 0);
    assert_true(store_alias_loops(v, SLICE_LITERAL("Three@x.org"), SLICE_LITERAL("one@x.org")));
    assert_true(store_alias_loops(v, SLICE_LITERAL("two@x.org"), SLICE_LITERAL("one@x.org")));
    assert_false(store_alias_loops(v, SLICE_LITERAL("four@x.org"), SLICE_LITERAL("one@x.org")));
    assert_false(store_alias_loops(v, SLICE_LITERAL("three@x.org"), SLICE_LITERAL("a@x.org")));
    store_view_close(&v);
    fx_close(&f);
}

/* An alias with two targets here and one elsewhere whose address is long. */
static void alias_branch(struct fx *f, unsigned i)
{
    char alias[40], target[3][300], *targets[] = {target[0], target[1], target[2]}, label[61];
    Merlion__AliasAdd m = MERLION__ALIAS_ADD__INIT;
    memset(label, 'b', 60);
    label[60] = 0;
    snprintf(alias, sizeof alias, "m%u@x.org", i);
    snprintf(target[0], sizeof target[0], "m%u@x.org", 2 * i + 1);
    snprintf(target[1], sizeof target[1], "m%u@x.org", 2 * i + 2);
    snprintf(target[2], sizeof target[2], "v%02u@%s.%s.%s.%.50s.org", i, label, label, label, label);
    m.address = alias;
    m.targets = targets;
    m.n_targets = 3;
    COMMAND(c, alias_add, ALIAS_ADD, m);
    assert_int_equal(fx_run(f, &c), 0);
}

/* Nested aliases are followed to their ends; more than there is room for is refused: nobody is left out silently. */
static void test_limits(void **state)
{
    struct qx q;
    struct fx *f = &q.f;
    struct resolve_foreign foreign;
    char alias[40], next[40], target[40];
    (void)state;
    qx_open(&q);
    for (int i = 0; i < 20; i++) {
        snprintf(alias, sizeof alias, "l%d@x.org", i);
        snprintf(next, sizeof next, i == 11 ? "u@x.org" : "l%d@x.org", i + 1);
        snprintf(target, sizeof target, "t%d@other.org", i);
        assert_int_equal(fx_alias(f, alias, target, next), 0);
    }
    assert_memory_equal(who(f, "l0@x.org", &foreign), "u@x.org", 7);
    assert_int_equal(foreign.count, 12);
    assert_string_equal(who(f, "l1@x.org", NULL), "too many");
    assert_memory_equal(who(f, "l2@x.org", &foreign), "u@x.org", 7);
    fx_alias(f, "l5@x.org", "t@other.org", "l0@x.org"); /* in a circle each is met once */
    who(f, "l0@x.org", &foreign);
    assert_int_equal(foreign.count, 6);
    for (unsigned i = 0; i < 600; i++)
        alias_branch(f, i);
    assert_string_equal(who(f, "m0@x.org", &foreign), "too many");
    assert_true(foreign.count == 0 && foreign.n == 0);
    for (int i = 1; i <= ROOM; i++) {
        snprintf(target, sizeof target, "p%d@x.org", i);
        fx_user(f, target, 0);
    }
    fx_alias(f, "half@x.org", "p1@x.org", "p2@x.org");
    fx_alias(f, "rest@x.org", "p3@x.org", "p4@x.org");
    fx_alias(f, "room@x.org", "half@x.org", "rest@x.org");
    fx_alias(f, "more@x.org", "room@x.org", "u@x.org");
    check(f, "room@x.org", "p1@x.org p2@x.org p3@x.org p4@x.org");
    check(f, "more@x.org", "too many");
    qx_close(&q);
}

static bool is_copied(struct fx *f, const char *address)
{
    struct resolve_foreign foreign;
    struct store_view *v;
    uint64_t *accounts;
    unsigned n;
    assert_int_equal(store_view_open(f->s, &v), 0);
    struct store_list *l = store_list_begin(v, slice_str(address), ROOM, &foreign);
    while (store_list_go_on(l, v))
        ;
    bool copied = store_list_journaled(l);
    store_list_end(&l, &accounts, &n);
    mem_free(accounts);
    store_view_close(&v);
    return copied;
}

/* Whose mail is copied for the journal: users', by whatever address it comes to them, and what comes to an address there, whoever
 * gets it. */
static void test_journal(void **state)
{
    static const struct {
        const char *to, *of,
            *copied; /* of u@x.org, v@y.org, list@y.org (to u) and away@y.org (elsewhere): their letters */
    } rows[] = {
        {"", "", ""},
        {"", "x.org", ""},
        {"j@other.org", "", "uvla"},
        {"j@other.org", "x.org", "ul"},
        {"j@x.org", "y.org", "vla"},
        {"j@x.org", "U@x.org", "ul"},
        {"j@x.org", " v@y.org  x.org ", "uvl"},
        {"j@x.org", "org", ""},
    };
    static const char *const addresses[] = {"u@x.org", "v@y.org", "list@y.org", "away@y.org"};
    struct qx q;
    (void)state;
    qx_open(&q);
    fx_domain(&q.f, "y.org", NULL);
    uint64_t v = fx_user(&q.f, "v@y.org", 0);
    fx_alias(&q.f, "list@y.org", "u@x.org", NULL);
    fx_alias(&q.f, "away@y.org", "t@other.org", NULL);
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        char copied[5] = "";
        fx_setting(&q.f, "journal.to", rows[i].to, false);
        fx_setting(&q.f, "journal.of", rows[i].of, false);
        for (size_t k = 0; k < sizeof addresses / sizeof addresses[0]; k++)
            if (is_copied(&q.f, addresses[k]))
                copied[strlen(copied)] = addresses[k][0];
        assert_string_equal(copied, rows[i].copied);
        struct store_view *view;
        assert_int_equal(store_view_open(q.f.s, &view), 0);
        bool own = strchr(rows[i].copied, 'v') != NULL;
        assert_int_equal(store_journal_has(view, v, slice_make(NULL, 0)), own);
        assert_int_equal(store_journal_has(view, v, slice_str("u@x.org")), own || strchr(rows[i].copied, 'u') != NULL);
        store_view_close(&view);
    }
    qx_close(&q);
}

/* A mailbox has room for so many messages, whatever the quota. */
static void test_full(void **state)
{
    struct qx q;
    (void)state;
    qx_open(&q);
    uint64_t a = fx_user(&q.f, "a@x.org", 0);
    check(&q.f, "a@x.org", "a@x.org");
    fx_uidnext(&q.f, fx_mailbox(&q.f, a, "INBOX"), UINT32_MAX - 1);
    check(&q.f, "a@x.org", "not now");
    qx_close(&q);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_loops),      cmocka_unit_test(test_rules),
                                       cmocka_unit_test(test_postmaster), cmocka_unit_test(test_limits),
                                       cmocka_unit_test(test_journal),    cmocka_unit_test(test_full)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
