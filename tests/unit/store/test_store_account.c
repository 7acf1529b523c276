#include "store/safe_defaults.h"
#include "tests/unit/store/support_attributes.h"
#include "tests/unit/store/support_state.h"

#include "store/domain_place.h"

static void start(struct fx *f)
{
    fx_open(f);
    assert_int_equal(fx_domain(f, "x.org", NULL), 0);
}

static struct store_view *view(struct fx *f)
{
    struct store_view *v;
    assert_int_equal(store_view_open(f->s, &v), 0);
    return v;
}

static int user_remove(struct fx *f, const char *address)
{
    Merlion__UserRemove m = MERLION__USER_REMOVE__INIT;
    m.address = (char *)(uintptr_t)address;
    COMMAND(c, user_remove, USER_REMOVE, m);
    return fx_run(f, &c);
}

static int domain_remove(struct fx *f, const char *name)
{
    Merlion__DomainRemove m = MERLION__DOMAIN_REMOVE__INIT;
    m.name = (char *)(uintptr_t)name;
    COMMAND(c, domain_remove, DOMAIN_REMOVE, m);
    return fx_run(f, &c);
}

static int alias_remove(struct fx *f, const char *address)
{
    Merlion__AliasRemove m = MERLION__ALIAS_REMOVE__INIT;
    m.address = (char *)(uintptr_t)address;
    COMMAND(c, alias_remove, ALIAS_REMOVE, m);
    return fx_run(f, &c);
}

static void test_users(void **state)
{
    struct fx f;
    struct store_account a;
    (void)state;
    start(&f);
    uint64_t id = fx_user(&f, "Anna@X.org", 1000);
    assert_true(id);
    assert_int_equal(fx_user(&f, "anna@x.ORG", 0), 0);
    assert_int_equal(f.result->status, ERR_EXISTS);
    assert_int_equal(fx_user(&f, "b@other.org", 0), 0);
    assert_int_equal(f.result->status, ERR_NOTFOUND);
    struct store_view *v = view(&f);
    assert_int_equal(store_account_find(v, slice_str("anna@x.org"), &a), 0);
    assert_true(a.id == id && a.quota_bytes == 1000 && a.created_ms == f.time_ms && a.state == ACCOUNT_ACTIVE);
    assert_true(slice_eq(a.address, slice_str("anna@x.org")) && slice_eq(a.password, slice_str("{hash}")));
    assert_int_equal(store_account_find(v, slice_str("anna"), &a), ERR_NOTFOUND);
    store_view_close(&v);
    assert_int_equal(fx_user_set(&f, "ANNA@x.org", "{new}", 1, -1), 0);
    v = view(&f);
    assert_int_equal(store_account_get(v, id, &a), 0);
    assert_true(a.state == ACCOUNT_LOCKED && a.quota_bytes == 1000 && slice_eq(a.password, slice_str("{new}")));
    store_view_close(&v);
    assert_int_equal(fx_user_set(&f, "anna@x.org", "", 0, 0), 0);
    v = view(&f);
    assert_int_equal(store_account_get(v, id, &a), 0);
    assert_true(a.state == ACCOUNT_ACTIVE && a.quota_bytes == 0 && slice_eq(a.password, slice_str("{new}")));
    store_view_close(&v);
    assert_int_equal(fx_user_set(&f, "none@x.org", "p", -1, -1), ERR_NOTFOUND);
    assert_int_equal(fx_user_set(&f, "none", "p", -1, -1), ERR_INVALID);
    fx_close(&f);
}

static int user_set(struct fx *f, Merlion__UserSet m)
{
    m.address = text("anna@x.org");
    COMMAND(c, user_set, USER_SET, m);
    return fx_run(f, &c);
}

static int submit(struct fx *f, uint64_t from, uint64_t to)
{
    struct fx_body b;
    Merlion__Deliver m = MERLION__DELIVER__INIT;
    fx_body(&b, 1);
    m.body = &b.body;
    m.n_accounts = 1;
    m.accounts = &to;
    m.submitter = from;
    COMMAND(c, deliver, DELIVER, m);
    return fx_run(f, &c);
}

static uint64_t stopped(struct fx *f)
{
    struct store_view *v = view(f);
    uint64_t n = store_stopped_users(v);
    store_view_close(&v);
    return n;
}

/* Logged in, and sends nothing. */
static void test_no_sending(void **state)
{
    struct fx f;
    struct store_account a;
    (void)state;
    start(&f);
    uint64_t anna = fx_user(&f, "anna@x.org", 0), bob = fx_user(&f, "bob@x.org", 0);
    Merlion__UserSet stop = MERLION__USER_SET__INIT;
    stop.has_locked = stop.locked = stop.keep_login = stop.if_active = true;
    assert_int_equal(user_set(&f, stop), 0);
    assert_int_equal(user_set(&f, stop), ERR_CONFLICT);
    assert_true(f.barred == 0 && stopped(&f) == 1);
    assert_int_equal(submit(&f, anna, bob), ERR_DENIED);
    assert_int_equal(submit(&f, bob, anna), 0);
    assert_int_equal(f.result->account_status[0], 0);
    assert_int_equal(fx_user_set(&f, "anna@x.org", "", 1, -1), 0);
    assert_int_equal(user_set(&f, stop), ERR_CONFLICT); /* it never weakens a lock */
    struct store_view *v = view(&f);
    assert_int_equal(store_account_get(v, anna, &a), 0);
    assert_true(a.state == ACCOUNT_LOCKED);
    store_view_close(&v);
    assert_true(f.barred == 1 && stopped(&f) == 0);
    assert_int_equal(fx_user_set(&f, "anna@x.org", "", 0, -1), 0);
    assert_int_equal(user_set(&f, stop), 0);
    assert_int_equal(stopped(&f), 1);
    assert_int_equal(user_remove(&f, "anna@x.org"), 0);
    assert_int_equal(stopped(&f), 0);
    fx_close(&f);
}

/* Who was logged in is told to be out by a lock, another password and removal; not by what leaves the login as it was. */
static void test_barred(void **state)
{
    struct fx f;
    (void)state;
    start(&f);
    uint64_t anna = fx_user(&f, "anna@x.org", 0), bob = fx_user(&f, "bob@x.org", 0);
    Merlion__UserSet same = MERLION__USER_SET__INIT, keep = same;
    same.password = text("{anew}");
    same.password_was = text("{hash}");
    assert_int_equal(fx_user_set(&f, "anna@x.org", "", -1, 7), 0);
    assert_int_equal(user_set(&f, same), 0);
    assert_int_equal(f.barred, 0);
    assert_int_equal(user_set(&f, same), ERR_CONFLICT); /* it is another one by now */
    assert_int_equal(fx_user_set(&f, "anna@x.org", "{new}", -1, -1), 0);
    assert_int_equal(f.barred, 1);
    assert_int_equal(submit(&f, anna, bob), 0);
    keep.has_locked = keep.locked = keep.keep_mail = true;
    assert_int_equal(user_set(&f, keep), 0);
    assert_int_equal(f.barred, 2);
    assert_int_equal(submit(&f, anna, bob), ERR_DENIED); /* what was on its way when it was locked */
    assert_int_equal(submit(&f, bob, anna), 0);
    assert_int_equal(fx_user_set(&f, "anna@x.org", "", 0, -1), 0);
    assert_int_equal(f.barred, 2);
    assert_int_equal(submit(&f, anna, bob), 0);
    assert_int_equal(user_remove(&f, "anna@x.org"), 0);
    assert_int_equal(f.barred, 3);
    assert_int_equal(submit(&f, anna, bob), ERR_DENIED);
    fx_close(&f);
}

static void test_addresses(void **state)
{
    static const char *const bad[] = {"",
                                      "a",
                                      "@x.org",
                                      "a@",
                                      "a b@x.org",
                                      "a..b@x.org",
                                      ".a@x.org",
                                      "a.@x.org",
                                      "a@b@x.org",
                                      "a\"@x.org",
                                      "a\x01@x.org",
                                      "\xff@x.org",
                                      "a@-x.org",
                                      "a@x..org",
                                      "a@x.org.",
                                      "0123456789012345678901234567890123456789012345678901234567890123x@x.org"};
    static const char *const good[] = {"a+b@x.org", "\xc3\xbc@x.org", "o'neil@x.org", "a.b@x.org",
                                       "0123456789012345678901234567890123456789012345678901234567890123@x.org"};
    struct fx f;
    (void)state;
    start(&f);
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++) {
        assert_int_equal(fx_user(&f, bad[i], 0), 0);
        assert_int_equal(f.result->status, ERR_INVALID);
    }
    for (size_t i = 0; i < sizeof good / sizeof *good; i++)
        assert_true(fx_user(&f, good[i], 0));
    fx_close(&f);
}

static void test_user_remove(void **state)
{
    struct fx f;
    struct store_stats before, after;
    (void)state;
    start(&f);
    uint64_t keep = fx_user(&f, "keep@x.org", 0);
    store_stats(f.s, &before);
    uint64_t a = fx_user(&f, "a@x.org", 0);
    uint64_t both[] = {a, keep};
    fx_deliver(&f, 1, both, 2);
    fx_append(&f, fx_mailbox(&f, a, "Sent"), 2, 5, 0, "kw");
    fx_create(&f, a, "p/q");
    fx_delete(&f, a, "p");
    fx_subscribe(&f, a, "ghost", true);
    fx_expunge(&f, fx_mailbox(&f, a, "Sent"), "2", true);
    assert_int_equal(user_remove(&f, "a@x.org"), 0);
    fx_upkeep(&f);
    assert_int_equal(f.freed, 5); /* one is held by the other account */
    store_stats(f.s, &after);
    assert_true(after.accounts == before.accounts && after.mailboxes == before.mailboxes);
    assert_true(after.messages == 1 && after.bodies == 1);
    assert_string_equal(fx_mailboxes(&f, a), "");
    assert_int_equal(user_remove(&f, "a@x.org"), ERR_NOTFOUND);
    assert_int_equal(fx_deliver(&f, 1, &a, 1), 0);
    assert_int_equal(f.result->account_status[0], ERR_NOTFOUND);
    uint64_t again = fx_user(&f, "a@x.org", 0);
    assert_true(again > a);
    fx_close(&f);
}

/* Made, used and removed within one batch: its records were never written. */
static void test_user_in_batch(void **state)
{
    struct fx f;
    struct buf entry = {0};
    (void)state;
    start(&f);
    char address[] = "t@x.org", password[] = "p";
    Merlion__UserAdd add = MERLION__USER_ADD__INIT;
    Merlion__UserRemove del = MERLION__USER_REMOVE__INIT;
    add.address = del.address = address;
    add.password = password;
    Merlion__Command c = MERLION__COMMAND__INIT;
    store_batch_begin(f.s);
    for (int i = 0; i < 2; i++) {
        c.op_case = MERLION__COMMAND__OP_USER_ADD;
        c.user_add = &add;
        fx_entry(&f, &c, &entry);
        assert_int_equal(store_apply(f.s, ++f.index, 1, buf_slice(&entry)), 0);
        assert_int_equal(f.result->status, 0);
        c.op_case = MERLION__COMMAND__OP_USER_REMOVE;
        c.user_remove = &del;
        fx_entry(&f, &c, &entry);
        assert_int_equal(store_apply(f.s, ++f.index, 1, buf_slice(&entry)), 0);
        assert_int_equal(f.result->status, 0);
    }
    assert_int_equal(store_batch_commit(f.s), 0);
    buf_close(&entry);
    fx_close(&f);
}

static bool count(void *arg, const struct store_account *a)
{
    (void)a;
    ++*(int *)arg;
    return true;
}

static bool count_domain(void *arg, const struct store_domain *d)
{
    (void)d;
    ++*(int *)arg;
    return true;
}

static void test_domains(void **state)
{
    struct fx f;
    int n = 0;
    (void)state;
    start(&f);
    unsigned cluster = f.cluster;
    assert_int_equal(fx_domain(&f, "X.ORG", NULL), ERR_EXISTS);
    assert_int_equal(f.cluster, cluster);
    assert_int_equal(fx_domain(&f, "x.org", "all@x.org"), 0); /* changes the catch-all */
    assert_int_equal(f.cluster, cluster + 1);
    assert_int_equal(fx_domain(&f, "y.org", "all@z.org"), ERR_DENIED);
    assert_int_equal(fx_domain(&f, "y.org", "all"), ERR_INVALID);
    assert_int_equal(fx_domain(&f, "y_org", NULL), ERR_INVALID);
    assert_int_equal(fx_domain(&f, "x.or", NULL), 0);
    fx_user(&f, "a@x.org", 0);
    assert_int_equal(domain_remove(&f, "x.org"), ERR_CONFLICT);
    assert_int_equal(domain_remove(&f, "x.or"), 0); /* a prefix of another's name */
    assert_int_equal(domain_remove(&f, "x.or"), ERR_NOTFOUND);
    assert_int_equal(domain_remove(&f, "-"), ERR_INVALID);
    fx_user(&f, "b@x.org", 0);
    assert_int_equal(fx_domain(&f, "a.org", NULL), 0);
    fx_user(&f, "c@a.org", 0);
    struct store_view *v = view(&f);
    store_account_each(v, slice_str("x.org"), slice_make(NULL, 0), count, &n);
    assert_int_equal(n, 2);
    store_account_each(v, slice_make(NULL, 0), slice_make(NULL, 0), count, &n);
    assert_int_equal(n, 5);
    n = 0;
    store_domain_each(v, slice_make(NULL, 0), count_domain, &n);
    assert_int_equal(n, 2);
    assert_true(store_domain_place(v, slice_str("A.org")) == DOMAIN_HERE &&
                store_domain_place(v, slice_str("b.org")) != DOMAIN_HERE);
    store_view_close(&v);
    fx_close(&f);
}

static void test_alias(void **state)
{
    struct fx f;
    (void)state;
    start(&f);
    fx_user(&f, "a@x.org", 0);
    assert_int_equal(fx_alias(&f, "team@x.org", "a@x.org", "b@x.org"), 0);
    assert_int_equal(fx_alias(&f, "team@x.org", "team@X.org", NULL), ERR_INVALID);
    assert_int_equal(fx_alias(&f, "team@x.org", "no", NULL), ERR_INVALID);
    assert_int_equal(fx_alias(&f, "team@x.org", NULL, NULL), ERR_INVALID);
    assert_int_equal(fx_alias(&f, "a@x.org", "b@x.org", NULL), ERR_EXISTS); /* no shadow either way */
    assert_int_equal(fx_user(&f, "team@x.org", 0), 0);
    assert_int_equal(f.result->status, ERR_EXISTS);
    assert_int_equal(fx_alias(&f, "t@other.org", "a@x.org", NULL), ERR_NOTFOUND);
    assert_int_equal(alias_remove(&f, "team@x.org"), 0);
    assert_int_equal(alias_remove(&f, "team@x.org"), ERR_NOTFOUND);
    assert_int_equal(alias_remove(&f, "a@x.org"), ERR_NOTFOUND);
    fx_close(&f);
}

static bool note_alias(void *arg, struct slice address, struct slice targets)
{
    char *text = arg;
    snprintf(text + strlen(text), 200 - strlen(text), "%.*s=", (int)address.n, (const char *)address.p);
    for (size_t i = 0; i < targets.n; i++)
        snprintf(text + strlen(text), 200 - strlen(text), "%c", targets.p[i] ? targets.p[i] : ',');
    return true;
}

/* One target more or less; the others stay as whoever else left them. */
static void alias_expect(struct fx *f, const char *alias, const char *want)
{
    struct store_view *v = view(f);
    struct slice targets;
    char text[200] = "";
    if (store_alias_find(v, slice_str(alias), &targets) == 0)
        note_alias(text, slice_str(""), targets);
    store_view_close(&v);
    assert_string_equal(text, want);
}

static int alias_more(struct fx *f, const char *address, const char *target1, const char *target2)
{
    Merlion__AliasAdd m = MERLION__ALIAS_ADD__INIT;
    char *targets[] = {(char *)(uintptr_t)target1, (char *)(uintptr_t)target2};
    m.address = (char *)(uintptr_t)address;
    m.targets = targets;
    m.n_targets = target2 ? 2 : 1;
    m.keep = true;
    COMMAND(c, alias_add, ALIAS_ADD, m);
    return fx_run(f, &c);
}

static int alias_less(struct fx *f, const char *address, const char *target1, const char *target2)
{
    Merlion__AliasRemove m = MERLION__ALIAS_REMOVE__INIT;
    char *targets[] = {(char *)(uintptr_t)target1, (char *)(uintptr_t)target2};
    m.address = (char *)(uintptr_t)address;
    m.targets = targets;
    m.n_targets = target2 ? 2 : 1;
    COMMAND(c, alias_remove, ALIAS_REMOVE, m);
    return fx_run(f, &c);
}

static void test_alias_targets(void **state)
{
    struct fx f;
    (void)state;
    start(&f);
    assert_int_equal(alias_more(&f, "t@x.org", "a@x.org", "A@x.org"), 0); /* made; nobody stands in it twice */
    alias_expect(&f, "t@x.org", "=a@x.org");
    assert_int_equal(alias_more(&f, "T@x.org", "a@x.org", "Bob@else.org"), 0);
    assert_int_equal(alias_more(&f, "t@x.org", "c@x.org", NULL), 0);
    alias_expect(&f, "t@x.org", "=a@x.org,Bob@else.org,c@x.org");
    assert_int_equal(alias_more(&f, "t@x.org", "bob@else.org", "c@x.org"), ERR_EXISTS);
    assert_int_equal(alias_less(&f, "t@x.org", "a@x.org", "d@x.org"), ERR_NOTFOUND); /* all or nothing */
    assert_int_equal(alias_less(&f, "t@x.org", "a@x.org", "no"), ERR_INVALID);
    assert_int_equal(alias_less(&f, "u@x.org", "a@x.org", NULL), ERR_NOTFOUND);
    alias_expect(&f, "t@x.org", "=a@x.org,Bob@else.org,c@x.org");
    assert_int_equal(alias_less(&f, "t@x.org", "a@X.org", "bob@else.org"), 0);
    alias_expect(&f, "t@x.org", "=c@x.org");
    assert_int_equal(alias_less(&f, "t@x.org", "c@x.org", NULL), ERR_CONFLICT); /* that is another wish */
    alias_expect(&f, "t@x.org", "=c@x.org");
    fx_close(&f);
}

/* Full is full, also when they come one by one. */
static void test_alias_full(void **state)
{
    struct fx f;
    char name[40];
    (void)state;
    start(&f);
    for (unsigned i = 0; i < 1000; i++) {
        snprintf(name, sizeof name, "u%u@x.org", i);
        assert_int_equal(alias_more(&f, "t@x.org", name, NULL), 0);
    }
    assert_int_equal(alias_more(&f, "t@x.org", "last@x.org", NULL), ERR_TOOBIG);
    assert_int_equal(alias_less(&f, "t@x.org", "u500@x.org", NULL), 0);
    assert_int_equal(alias_more(&f, "t@x.org", "last@x.org", NULL), 0);
    fx_close(&f);
}

static void test_alias_each(void **state)
{
    struct fx f;
    char text[200] = "";
    (void)state;
    start(&f);
    fx_user(&f, "a@x.org", 0);
    fx_alias(&f, "T@x.org", "b@x.org", NULL);
    fx_alias(&f, "T@x.org", "A@x.org", "b@x.org"); /* replaces */
    struct store_view *v = view(&f);
    store_alias_each(v, slice_make(NULL, 0), note_alias, text);
    store_view_close(&v);
    assert_string_equal(text, "t@x.org=a@x.org,b@x.org");
    fx_close(&f);
}

static bool name_note(void *arg, struct slice name, struct slice value)
{
    char *out = arg;
    sprintf(out + strlen(out), "%.*s=%.*s ", (int)name.n, (const char *)name.p, (int)value.n, (const char *)value.p);
    return name.p[name.n - 1] != '3';
}

static void test_settings_each(void **state)
{
    struct fx f;
    char text[200] = "";
    static const char *const names[] = {"row", "row.2", "row.1", "rox", "row.4", "row.3", "a"};
    (void)state;
    start(&f);
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
        assert_int_equal(fx_setting(&f, names[i], "x", false), 0);
    struct store_view *v = view(&f);
    store_setting_each(v, slice_str("row."), name_note, text);
    assert_string_equal(text, "row.1=x row.2=x row.3=x ");
    text[0] = 0;
    store_setting_each(v, slice_str("rox"), name_note, text);
    store_setting_each(v, slice_str("z"), name_note, text);
    assert_string_equal(text, "rox=x ");
    store_view_close(&v);
    fx_close(&f);
}

static void test_settings(void **state)
{
    struct fx f;
    struct slice value;
    (void)state;
    start(&f);
    assert_int_equal(fx_setting(&f, "b", "1", true), 0);
    assert_int_equal(fx_setting(&f, "b", "2", true), ERR_EXISTS);
    assert_int_equal(fx_setting(&f, "a", "3", false), 0);
    assert_int_equal(fx_setting(&f, "b", "4", false), 0);
    assert_int_equal(fx_setting(&f, "no space", "4", false), ERR_INVALID);
    assert_int_equal(fx_setting(&f, "", "4", false), ERR_INVALID);
    struct store_view *v = view(&f);
    assert_int_equal(store_setting_get(v, slice_str("b"), &value), 0);
    assert_true(slice_eq(value, slice_str("4")));
    assert_int_equal(store_setting_get(v, slice_str("a"), &value), 0);
    store_view_close(&v);
    assert_int_equal(fx_setting(&f, "a", "", false), 0);
    assert_int_equal(fx_setting(&f, "never", "", false), 0);
    v = view(&f);
    assert_int_equal(store_setting_get(v, slice_str("a"), &value), ERR_NOTFOUND);
    store_view_close(&v);
    fx_close(&f);
}

static int member(struct fx *f, uint64_t id, const char *name, uint32_t format, int64_t invited, uint64_t instance)
{
    Merlion__MemberSet m = MERLION__MEMBER_SET__INIT;
    m.id = id;
    m.name = (char *)(uintptr_t)name;
    m.format_max = format;
    m.invited_until_ms = invited;
    m.instance = instance;
    COMMAND(c, member_set, MEMBER_SET, m);
    return fx_run(f, &c);
}

static int member_admit(struct fx *f, uint64_t id, const char *pins, const char *invitation, int64_t until)
{
    Merlion__MemberSet m = MERLION__MEMBER_SET__INIT;
    m.id = id;
    m.invited_until_ms = until;
    m.pins = (ProtobufCBinaryData){strlen(pins), (uint8_t *)(uintptr_t)pins};
    m.invitation = (ProtobufCBinaryData){strlen(invitation), (uint8_t *)(uintptr_t)invitation};
    COMMAND(c, member_set, MEMBER_SET, m);
    return fx_run(f, &c);
}

static void member_has(struct fx *f, uint64_t id, const char *pins, const char *invitation)
{
    struct store_view *v = view(f);
    struct store_member m;
    assert_int_equal(store_member_get(v, id, &m), 0);
    assert_true(slice_eq(m.pins, slice_str(pins)) && slice_eq(m.invitation, slice_str(invitation)));
    store_view_close(&v);
}

/* One invitation, one certificate. */
static void test_member_admission(void **state)
{
    static const char first[] = "11111111111111111111111111111111", second[] = "22222222222222222222222222222222";
    struct fx f;
    (void)state;
    start(&f);
    int64_t until = f.time_ms + 1000;
    assert_int_equal(member_admit(&f, 2, "short", "", 0), ERR_INVALID);
    assert_int_equal(member_admit(&f, 2, "", "sealed", until), 0);
    member_has(&f, 2, "", "sealed");
    assert_int_equal(member_admit(&f, 2, first, "", until), 0);
    member_has(&f, 2, first, "");                                 /* the token is used up */
    assert_int_equal(member_admit(&f, 2, "", "again", until), 0); /* it never came: its answer was lost */
    member_has(&f, 2, "", "again");
    f.time_ms += 1001;
    assert_int_equal(member_admit(&f, 2, second, "", until), ERR_DENIED);
    assert_int_equal(member_admit(&f, 2, "", "later", f.time_ms + 1000), 0);
    assert_int_equal(member_admit(&f, 2, second, "", until), 0);
    assert_int_equal(member(&f, 2, "", 1, 0, 5), 0);
    member_has(&f, 2, second, "");
    assert_int_equal(member_admit(&f, 2, "", "more", until), ERR_EXISTS); /* it came: nobody else does under its id */
    fx_close(&f);
}

static int member_remove(struct fx *f, uint64_t id)
{
    Merlion__MemberRemove m = MERLION__MEMBER_REMOVE__INIT;
    m.id = id;
    COMMAND(c, member_remove, MEMBER_REMOVE, m);
    return fx_run(f, &c);
}

static int format_raise(struct fx *f, uint32_t format)
{
    Merlion__FormatRaise m = MERLION__FORMAT_RAISE__INIT;
    m.format = format;
    COMMAND(c, format_raise, FORMAT_RAISE, m);
    return fx_run(f, &c);
}

static bool count_member(void *arg, const struct store_member *m)
{
    (void)m;
    ++*(int *)arg;
    return true;
}

static void test_members(void **state)
{
    struct fx f;
    struct store_member m;
    int n = 0;
    (void)state;
    start(&f);
    assert_int_equal(member(&f, 0, "n", 1, 0, 0), ERR_INVALID);
    assert_int_equal(member(&f, 1, "n1", 1, f.time_ms + 1000, 0), 0);
    assert_int_equal(member(&f, 1, "", 0, 0, 77), 0); /* joins: what is not said stays */
    struct store_view *v = view(&f);
    assert_int_equal(store_member_get(v, 1, &m), 0);
    assert_true(slice_eq(m.name, slice_str("n1")) && m.format_max == 1 && m.instance == 77 && m.invited_until_ms == 0);
    assert_int_equal(store_member_get(v, 2, &m), ERR_NOTFOUND);
    store_member_each(v, count_member, &n);
    assert_int_equal(n, 1);
    store_view_close(&v);
    assert_int_equal(member(&f, 1, "", 0, 0, 78), ERR_CONFLICT); /* a token used twice */
    assert_int_equal(member(&f, 2, "n2", 0, f.time_ms + 1000, 0), 0);
    assert_int_equal(format_raise(&f, 1), 0);
    assert_int_equal(format_raise(&f, 0), ERR_INVALID);
    assert_int_equal(format_raise(&f, 2), ERR_CONFLICT); /* member 1 supports 1 */
    unsigned cluster = f.cluster;
    assert_int_equal(member_remove(&f, 2), 0);
    assert_int_equal(f.cluster, cluster + 1);
    assert_int_equal(member_remove(&f, 2), ERR_NOTFOUND);
    fx_close(&f);
}

/* Without has_locked, a lock replaces only a weaker one, and only from format 8 on. */
static void test_added_lock(void **)
{
    struct fx f;
    Merlion__UserSet add = MERLION__USER_SET__INIT;
    fx_open(&f);
    assert_int_equal(fx_domain(&f, "x.org", nullptr), 0);
    assert_int_equal(fx_user(&f, "u@x.org", 0), 1);
    add.address = text("u@x.org");
    add.locked = add.keep_mail = true;
    COMMAND(c, user_set, USER_SET, add);
    for (int step = 0; step < 3; step++) {
        struct store_view *v;
        struct store_account a;
        if (step == 1)
            fx_format(&f, STORE_FORMAT_SAFE_DEFAULTS);
        add.keep_login = step == 2;
        assert_int_equal(fx_run(&f, &c), 0);
        assert_int_equal(store_view_open(f.s, &v), 0);
        assert_int_equal(store_account_get(v, 1, &a), 0);
        assert_int_equal(a.state, step == 0 ? ACCOUNT_ACTIVE : ACCOUNT_NO_LOGIN);
        store_view_close(&v);
    }
    fx_close(&f);
}

/* An administrator's lock removes or changes the mark of the directory sync, or makes the state stricter. */
static void test_directory_unlock(void **)
{
    static const struct {
        const char *mark;
        bool keep_mail;
        int status;
    } rows[] = {{"", true, ERR_CONFLICT},
                {"no-sending", true, ERR_CONFLICT},
                {"active", false, ERR_CONFLICT},
                {"active", true, 0}};
    struct fx f;
    fx_open(&f);
    fx_format(&f, STORE_FORMAT_SAFE_DEFAULTS);
    assert_int_equal(fx_domain(&f, "x.org", nullptr), 0);
    assert_int_equal(fx_user(&f, "u@x.org", 0), 1);
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        Merlion__UserSet op = MERLION__USER_SET__INIT;
        COMMAND(c, user_set, USER_SET, op);
        op.address = text("u@x.org");
        op.has_locked = op.locked = true;
        op.keep_mail = rows[i].keep_mail;
        assert_int_equal(fx_run(&f, &c), 0);
        assert_int_equal(fx_attribute_set(&f, "1", "directory.lock", rows[i].mark), 0);
        op.locked = false;
        op.if_directory_lock = text("active");
        assert_int_equal(fx_run(&f, &c), rows[i].status);
    }
    fx_close(&f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_directory_unlock),
        cmocka_unit_test(test_added_lock),
        cmocka_unit_test(test_users),
        cmocka_unit_test(test_barred),
        cmocka_unit_test(test_no_sending),
        cmocka_unit_test(test_addresses),
        cmocka_unit_test(test_user_remove),
        cmocka_unit_test(test_user_in_batch),
        cmocka_unit_test(test_domains),
        cmocka_unit_test(test_alias),
        cmocka_unit_test(test_alias_each),
        cmocka_unit_test(test_alias_targets),
        cmocka_unit_test(test_alias_full),
        cmocka_unit_test(test_settings),
        cmocka_unit_test(test_members),
        cmocka_unit_test(test_member_admission),
        cmocka_unit_test(test_settings_each),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
