#include "tests/unit/store/support_queue.h"

/* Who may send as an address: each rule a row. Who gets its mail is test_store_resolve.c's, and gives no right here. */

static bool belongs(struct fx *f, uint64_t account, const char *address)
{
    struct store_view *v;
    assert_int_equal(store_view_open(f->s, &v), 0);
    bool yes = store_address_belongs(v, account, slice_str(address));
    store_view_close(&v);
    return yes;
}

static void test_rules(void **state)
{
    struct qx q;
    struct fx *f = &q.f;
    (void)state;
    qx_open(&q);
    uint64_t u = 1, w = fx_user(f, "w@x.org", 0), plus = fx_user(f, "w+own@x.org", 0);
    fx_domain(f, "y.org", "u@x.org");
    fx_alias(f, "team@x.org", "away@a.org", "u@x.org");
    fx_alias(f, "all@y.org", "team@x.org", NULL);
    fx_alias(f, "list@x.org", "w+list@x.org", NULL);
    fx_alias(f, "moved@x.org", "Jo@late.org", NULL);
    fx_domain(f, "late.org", NULL);
    uint64_t jo = fx_user(f, "jo@late.org", 0);
    fx_alias(f, "loop@x.org", "pool@x.org", "pool@x.org"); /* branches at each turn */
    fx_alias(f, "pool@x.org", "loop@x.org", "loop@x.org");
    fx_setting(f, "postmaster", "u@x.org", false);
    const struct {
        uint64_t account;
        const char *address;
        bool yes;
    } rows[] = {
        {u, "u@x.org", true},
        {u, "U@X.org", true},
        {u, "w@x.org", false},
        {0, "u@x.org", false}, /* nobody's account */
        {99, "u@x.org", false},
        /* With a detail, unless somebody else has that very name. */
        {u, "u+list@x.org", true},
        {w, "w+x@x.org", true},
        {w, "w+own@x.org", false},
        {plus, "w+own@x.org", true},
        /* An alias that leads to the account, and an alias of that one. */
        {u, "team@x.org", true},
        {w, "team@x.org", false},
        {u, "all@y.org", true},
        {u, "all+d@y.org", true},
        {w, "list@x.org", true},
        {jo, "moved@x.org", true}, /* a domain that was elsewhere when the alias was made */
        {u, "loop@x.org", false},
        /* Getting mail for an address gives no right to it. */
        {u, "any@y.org", false}, /* a catch-all's */
        {u, "postmaster@x.org", false},
        {u, "postmaster", false},
        /* Not ours, or no address. */
        {u, "away@a.org", false},
        {u, "u@a.org", false},
        {u, "", false},
        {u, "u", false},
        {u, "u@x.org@x.org", false},
    };
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++)
        if (belongs(f, rows[i].account, rows[i].address) != rows[i].yes)
            fail_msg("%s: %d", rows[i].address, !rows[i].yes);
    qx_close(&q);
}

/* Followed ten deep, as mail is. */
static void test_depth(void **state)
{
    struct qx q;
    char alias[40], next[40];
    (void)state;
    qx_open(&q);
    for (int i = 0; i < 11; i++) {
        snprintf(alias, sizeof alias, "n%d@x.org", i);
        snprintf(next, sizeof next, i == 10 ? "u@x.org" : "n%d@x.org", i + 1);
        assert_int_equal(fx_alias(&q.f, alias, next, NULL), 0);
    }
    assert_true(belongs(&q.f, 1, "n1@x.org"));
    assert_false(belongs(&q.f, 1, "n0@x.org"));
    qx_close(&q);
}

/* 1000 targets: `first`, addresses elsewhere, `last`. */
static void large_alias(struct fx *f, const char *address, const char *first, const char *last)
{
    static char names[1000][20];
    char *targets[1000];
    Merlion__AliasAdd add = MERLION__ALIAS_ADD__INIT;
    for (int i = 0; i < 1000; i++) {
        snprintf(names[i], sizeof names[i], "m%d@a.org", i);
        targets[i] = i == 0 ? text(first) : i == 999 ? text(last) : names[i];
    }
    add.address = text(address);
    add.targets = targets;
    add.n_targets = 1000;
    COMMAND(c, alias_add, ALIAS_ADD, add);
    assert_int_equal(fx_run(f, &c), 0);
}

/* The position in an alias never matters: a level that exceeds the limit is left out as a whole. */
static void test_large_aliases(void **state)
{
    struct qx q;
    struct fx *f = &q.f;
    (void)state;
    qx_open(&q);
    uint64_t first = fx_user(f, "first@x.org", 0), last = fx_user(f, "last@x.org", 0);
    large_alias(f, "flat@x.org", "first@x.org", "last@x.org");
    large_alias(f, "front@x.org", "first@x.org", "x@a.org");
    large_alias(f, "back@x.org", "x@a.org", "last@x.org");
    large_alias(f, "nested@x.org", "front@x.org", "back@x.org");
    large_alias(f, "four-thousand@x.org", "x@a.org", "nested@x.org");
    large_alias(f, "huge@x.org", "four-thousand@x.org", "u@x.org");
    static const char *const allowed[] = {"flat@x.org", "nested@x.org", "four-thousand@x.org"};
    for (size_t i = 0; i < sizeof allowed / sizeof *allowed; i++)
        assert_true(belongs(f, first, allowed[i]) && belongs(f, last, allowed[i]) && !belongs(f, 1, allowed[i]));
    assert_false(belongs(f, first, "huge@x.org") || belongs(f, last, "huge@x.org"));
    assert_true(belongs(f, 1, "huge@x.org"));
    qx_close(&q);
}

static uint64_t lent(struct fx *f, uint64_t account, const char *address)
{
    struct store_view *v;
    assert_int_equal(store_view_open(f->s, &v), 0);
    uint64_t owner = store_address_lent(v, account, slice_str(address));
    store_view_close(&v);
    return owner;
}

/* A member of a shared mailbox sends as its address, and those that lead there, when he may. */
static void test_lent(void **state)
{
    struct qx q;
    (void)state;
    qx_open(&q);
    uint64_t info = fx_user(&q.f, "info@x.org", 0), ann = fx_user(&q.f, "ann@x.org", 0);
    fx_alias(&q.f, "sales@x.org", "info@x.org", NULL);
    Merlion__Share m = MERLION__SHARE__INIT;
    char *members[] = {text("ann@x.org")};
    m.address = text("info@x.org");
    m.members = members;
    m.n_members = 1;
    m.rights = STORE_RIGHTS_ALL;
    COMMAND(c, share, SHARE, m);
    assert_int_equal(fx_run(&q.f, &c), 0);
    assert_false(belongs(&q.f, ann, "info@x.org"));
    m.send_as = true;
    assert_int_equal(fx_run(&q.f, &c), 0);
    assert_true(belongs(&q.f, ann, "info@x.org") && belongs(&q.f, ann, "sales@x.org"));
    assert_false(belongs(&q.f, info, "ann@x.org"));
    assert_int_equal(lent(&q.f, ann, "Sales@x.org"), info);
    assert_int_equal(lent(&q.f, ann, "ann@x.org"), 0);
    assert_int_equal(lent(&q.f, info, "info@x.org"), 0);
    fx_alias(&q.f, "one@x.org", "info@x.org", "ann@x.org");
    fx_alias(&q.f, "two@x.org", "ann@x.org", "info@x.org");
    assert_true(lent(&q.f, ann, "one@x.org") == 0 && lent(&q.f, ann, "two@x.org") == 0);
    qx_close(&q);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_rules), cmocka_unit_test(test_depth),
                                       cmocka_unit_test(test_large_aliases), cmocka_unit_test(test_lent)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
