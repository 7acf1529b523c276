/* The directory sync's planner, with its commands applied to a real store. */
#include "store/safe_defaults.h"
#include "tests/unit/store/support_attributes.h"
#include "tests/unit/store/support_sieve.h"

#include "base/clock.h"
#include "node/identity/directory/address_tenure.h"
#include "node/identity/directory/sync/plan.h"
#include "store/domain_limits.h"
#include "store/domains.h"
#include "store/lists.h"

#include <stdlib.h>

enum { WORDS_MAX = 3000 };

struct rig {
    struct fx f;
    struct sync_options options;
    struct sync_snapshot snapshot;
    struct sync_plan plan;
    struct arena arena; /* of returned texts */
    size_t commands, refused;
    size_t commands_max;  /* the leader fails after so many */
    const char *accepted; /* addresses that must receive mail after every command */
};

static int setup(void **state)
{
    struct rig *r = *state = mem_zalloc(sizeof *r);
    fx_open(&r->f);
    fx_format(&r->f, STORE_FORMAT_SAFE_DEFAULTS - 1);
    assert_int_equal(fx_domain(&r->f, "a.org", ""), 0);
    assert_int_equal(fx_domain(&r->f, "b.org", ""), 0);
    r->options = (struct sync_options){.domain = "a.org", .password = "unknown"};
    r->commands_max = SIZE_MAX;
    return 0;
}

static int teardown(void **state)
{
    struct rig *r = *state;
    sync_plan_close(&r->plan);
    sync_snapshot_close(&r->snapshot);
    arena_close(&r->arena);
    fx_close(&r->f);
    mem_free(r);
    return 0;
}

/* ---- directories ---- */

static const char *buf_text(struct rig *r, struct buf *b)
{
    const char *result = arena_str(&r->arena, slice_trim(buf_slice(b)));
    buf_close(b);
    return result;
}

static struct slice affixed(struct rig *r, const char *prefix, struct slice word, const char *suffix)
{
    struct buf b = {0};
    buf_printf(&b, "%s%.*s%s", prefix, (int)word.n, word.n ? (const char *)word.p : "", suffix);
    return slice_str(buf_text(r, &b));
}

static struct slice address_of(struct rig *r, struct slice word)
{
    return affixed(r, "", word, slice_find(word, '@') < word.n ? "" : "@a.org");
}

/* "ID ADDRESS OPTION...". An ID that starts with "g" is a group's. "-": none. Options: +ALIAS, >MEMBER, =QUOTA, ~NAME, *STAMP,
 * /NAME for the DN (default: the id), "!" for disabled, "?" if that is unknown, "_" if its remapped attribute is missing, "^" if that of "enabled" is, "%" for expired, and &ADDRESS for a further value of
 * the address attribute (before any +ALIAS). */
static void line_add(struct rig *r, struct slice line)
{
    static struct slice addresses[WORDS_MAX];
    static struct slice members[WORDS_MAX];
    struct slice name = slice_word(&line);
    struct slice address = slice_word(&line);
    struct ldap_record record = {.addresses = addresses, .members.values = members};
    bool group = name.p[0] == 'g';
    record.id = name.p[0] == '-' ? slice_str("") : name;
    addresses[0] = address_of(r, address);
    record.address_n = record.primary_n = address.p[0] != '-';
    for (struct slice word = slice_word(&line); word.n; word = slice_word(&line)) {
        struct slice value = slice_from(word, 1);
        if (word.p[0] == '+' || word.p[0] == '&')
            addresses[record.address_n++] = address_of(r, value);
        record.primary_n += word.p[0] == '&';
        if (word.p[0] == '>')
            members[record.members.n++] = affixed(r, "CN=", value, ", DC=A");
        if (word.p[0] == '=')
            record.has_quota = slice_u64(value, UINT64_MAX, &record.quota) == 0;
        record.name = word.p[0] == '~' ? value : record.name;
        record.password_stamp = word.p[0] == '*' ? value : record.password_stamp;
        record.status = word.p[0] == '!' ? LDAP_DISABLED : word.p[0] == '%' ? LDAP_EXPIRED : record.status;
        record.enabled_missing |= word.p[0] == '^';
        record.control_missing |= word.p[0] == '?';
        record.disabled_missing |= word.p[0] == '_';
        name = word.p[0] == '/' ? value : name;
    }
    assert_int_equal(sync_snapshot_add(&r->snapshot, (const char *)affixed(r, "cn=", name, ",dc=a").p, group, &record),
                     0);
}

/* Entries are separated by semicolons. */
static void plan(struct rig *r, const char *directory)
{
    struct store_view *v;
    for (struct slice rest = slice_str(directory); rest.n; rest = slice_from(rest, slice_find(rest, ';') + 1))
        line_add(r, slice_first(rest, slice_find(rest, ';')));
    sync_plan_close(&r->plan);
    assert_int_equal(store_view_open(r->f.s, &v), 0);
    sync_plan_make(v, &r->snapshot, &r->options, &r->plan);
    store_view_close(&v);
    sync_snapshot_close(&r->snapshot);
}

/* The users u1 to uN, and `more`. */
static const char *many(struct rig *r, unsigned n, const char *more)
{
    struct buf b = {0};
    for (unsigned i = 1; i <= n; i++)
        buf_printf(&b, "%u u%u;", i, i);
    buf_append_str(&b, more);
    return buf_text(r, &b);
}

/* The group `head` with the members 1 to N. */
static const char *group_of(struct rig *r, const char *head, unsigned n)
{
    struct buf b = {0};
    buf_append_str(&b, head);
    for (unsigned i = 1; i <= n; i++)
        buf_printf(&b, " >%u", i);
    return buf_text(r, &b);
}

/* ---- the state ---- */

/* The ids of the accounts that get mail for an address. */
static const char *receivers(struct rig *r, const char *address)
{
    static uint64_t accounts[WORDS_MAX];
    struct buf b = {0};
    struct store_view *v;
    unsigned n = 0;
    assert_int_equal(store_view_open(r->f.s, &v), 0);
    store_resolve(v, address_of(r, slice_str(address)), accounts, WORDS_MAX, &n, NULL);
    store_view_close(&v);
    for (unsigned i = 0; i < n; i++)
        buf_printf(&b, " %llu", (unsigned long long)accounts[i]);
    return buf_text(r, &b);
}

static size_t receiver_count(struct rig *r, const char *address)
{
    size_t n = 0;
    for (struct slice rest = slice_str(receivers(r, address)); slice_word(&rest).n;)
        n++;
    return n;
}

static void address_show(struct buf *b, struct slice address)
{
    size_t at = slice_find(address, '@');
    buf_append_slice(b,
                     slice_ieq(slice_from(address, at), SLICE_LITERAL("@a.org")) ? slice_first(address, at) : address);
}

static bool user_show(void *arg, const struct store_account *a)
{
    static const char *const states[] = {"", "(locked)", "(no-login)", "(no-sending)"};
    address_show(arg, a->address);
    buf_printf(arg, "#%llu%s ", (unsigned long long)a->id, states[a->state]);
    return true;
}

static bool alias_show(void *arg, struct slice address, struct slice targets)
{
    address_show(arg, address);
    for (uint8_t separator = '>'; targets.n; separator = ',') {
        buf_append_byte(arg, separator);
        address_show(arg, slice_first(targets, slice_find(targets, 0)));
        targets = slice_from(targets, slice_find(targets, 0) + 1);
    }
    buf_append_byte(arg, ' ');
    return true;
}

/* "ann#1 bob#2(no-login) all>ann,bob" */
static const char *shown(struct rig *r)
{
    struct buf b = {0};
    struct store_view *v;
    assert_int_equal(store_view_open(r->f.s, &v), 0);
    store_account_each(v, slice_str(""), slice_str(""), user_show, &b);
    store_alias_each(v, slice_str(""), alias_show, &b);
    store_view_close(&v);
    return buf_text(r, &b);
}

static struct store_account account(struct rig *r, uint64_t id)
{
    struct store_view *v;
    struct store_account a;
    assert_int_equal(store_view_open(r->f.s, &v), 0);
    assert_int_equal(store_account_get(v, id, &a), 0);
    store_view_close(&v);
    return a;
}

static bool sends_as(struct rig *r, uint64_t id, const char *address)
{
    struct store_view *v;
    assert_int_equal(store_view_open(r->f.s, &v), 0);
    bool may = store_address_belongs(v, id, slice_str(address));
    store_view_close(&v);
    return may;
}

static void lock(struct rig *r, const char *address, enum account_state state)
{
    Merlion__UserSet op = MERLION__USER_SET__INIT;
    COMMAND(c, user_set, USER_SET, op);
    op.address = text(address);
    op.has_locked = true;
    op.locked = state != ACCOUNT_ACTIVE;
    op.keep_mail = state == ACCOUNT_NO_LOGIN;
    op.keep_login = state == ACCOUNT_NO_SENDING;
    assert_int_equal(fx_run(&r->f, &c), 0);
}

/* ---- syncs ---- */

static void accepted_check(struct rig *r)
{
    struct slice rest = slice_str(r->accepted);
    for (struct slice word = slice_word(&rest); word.n; word = slice_word(&rest))
        if (receiver_count(r, arena_str(&r->arena, word)) == 0)
            fail_msg("mail for %.*s is refused in: %s", (int)word.n, (const char *)word.p, shown(r));
}

static void change_execute(struct rig *r, const struct sync_change *change)
{
    enum sync_step kind = SYNC_STEP_NONE;
    for (size_t step = 0; kind != SYNC_STEP_DONE && r->commands < r->commands_max; step++) {
        struct store_view *v;
        Merlion__Command command;
        assert_int_equal(store_view_open(r->f.s, &v), 0);
        kind = sync_change_step(&r->plan, change, step, clock_wall_ms(), v, &r->arena, &command);
        store_view_close(&v);
        bool proposed = kind == SYNC_STEP_COMMAND || kind == SYNC_STEP_OPTIONAL;
        r->commands += proposed;
        if (kind == SYNC_STEP_STALE || (proposed && fx_run(&r->f, &command) != 0 && kind == SYNC_STEP_COMMAND)) {
            r->refused++;
            sync_change_failed(&r->plan, change);
            return;
        }
        accepted_check(r);
    }
}

static void execute(struct rig *r)
{
    r->commands = r->refused = 0;
    for (size_t phase = 0; phase < SYNC_PHASES; phase++)
        for (const struct sync_change *c = r->plan.changes[phase]; c; c = c->next)
            change_execute(r, c);
}

/* One sync must be enough: r->plan is that of a second one, which finds nothing to do. */
static const char *synced(struct rig *r, const char *directory)
{
    plan(r, directory);
    execute(r);
    plan(r, directory);
    if (r->refused || r->plan.change_n)
        fail_msg("%zu changes were refused and %zu remain: %s gives %s", r->refused, r->plan.change_n, directory,
                 shown(r));
    return shown(r);
}

static const char *skips(struct rig *r)
{
    struct buf b = {0};
    for (const struct sync_skip *s = r->plan.skips; s; s = s->next)
        buf_printf(&b, "%s: %s; ", s->dn, s->reason);
    return buf_text(r, &b);
}

static void adopt(struct rig *r, const char *name)
{
    static const char *names[1];
    names[0] = name;
    r->options.adopt = names;
    r->options.adopt_n = 1;
}

#define EXPECT(directory, result) assert_string_equal(synced(r, directory), result)

/* ---- users ---- */

static void users_are_added_and_updated(void **state)
{
    struct rig *r = *state;
    fx_attribute_set(&r->f, "a.org", DOMAIN_USER_QUOTA, "700");
    EXPECT("1 Ann@A.org ~Ann =100 *t1 +a +A +ann; 2 bob; 3 eve !", "ann#1 bob#2 eve#3(no-login) a>ann");
    assert_string_equal(fx_attributes(&r->f, "1", "", ""),
                        "directory.id=1 directory.password-stamp=t1 directory.quota=1 name=Ann");
    assert_int_equal(account(r, 1).quota_bytes, 100);
    assert_int_equal(account(r, 2).quota_bytes, 700);
    assert_true(sends_as(r, 1, "a@a.org"));

    fx_user_set(&r->f, "bob@a.org", "", -1, 900);
    unsigned notified = r->f.cluster;
    EXPECT("1 ann ~Anna *t2 +b; 2 bob; 3 eve =5", "ann#1 bob#2 eve#3 b>ann");
    assert_string_equal(fx_attributes(&r->f, "1", "", ""), "directory.id=1 directory.password-stamp=t2 name=Anna");
    assert_int_equal(r->f.cluster, notified + 1); /* sessions check their credentials again */
    assert_int_equal(account(r, 1).quota_bytes, 700);
    assert_int_equal(account(r, 2).quota_bytes, 900);
    assert_int_equal(account(r, 3).quota_bytes, 5);
}

static void leavers_are_locked_and_receive_mail(void **state)
{
    struct rig *r = *state;
    synced(r, "1 ann +a; 2 bob; 3 eve; 4 joe; g1 all >1 >2 >3");
    EXPECT("2 bob !; 3 eve; 4 joe; g1 all >1 >2 >3", "ann#1(no-login) bob#2(no-login) eve#3 joe#4 a>ann all>bob,eve");
    assert_string_equal(receivers(r, "a"), "1");
    EXPECT("1 ann +a; 2 bob; 3 eve; 4 joe", "ann#1 bob#2 eve#3 joe#4 a>ann");
    EXPECT("1 ann +a; 2 bob; 3 eve; 4 joe@c.org", "ann#1 bob#2 eve#3 joe#4(no-login) a>ann");
    assert_string_equal(fx_attributes(&r->f, "1", "", ""), "directory.id=1");
}

static void an_administrators_lock_stays(void **state)
{
    struct rig *r = *state;
    synced(r, "1 a; 2 b; 3 c; 4 d; 5 e");
    lock(r, "a@a.org", ACCOUNT_NO_LOGIN);
    lock(r, "b@a.org", ACCOUNT_NO_SENDING);
    EXPECT("1 a; 2 b; 3 c; 4 d; 5 e", "a#1(no-login) b#2(no-sending) c#3 d#4 e#5");
    EXPECT("1 a !; 2 b !; 3 c !; 4 d !; 5 e !",
           "a#1(no-login) b#2(no-login) c#3(no-login) d#4(no-login) e#5(no-login)");
    lock(r, "c@a.org", ACCOUNT_LOCKED);
    fx_attribute_set(&r->f, "4", ATTRIBUTE_DIRECTORY_LOCK, ""); /* as mailctl user lock does */
    lock(r, "e@a.org", ACCOUNT_ACTIVE);
    EXPECT("1 a; 2 b; 3 c; 4 d; 5 e !", "a#1(no-login) b#2(no-sending) c#3(locked) d#4(no-login) e#5(no-login)");
}

static void a_mistyped_attribute_unlocks_nobody(void **state)
{
    struct rig *r = *state;
    synced(r, "1 a !; 2 b !; 3 c");
    EXPECT("1 a _; 2 b _; 3 c _", "a#1(no-login) b#2(no-login) c#3");
    assert_int_equal(r->plan.skip_n, 2);
    EXPECT("1 a _; 2 b _; 3 c", "a#1 b#2 c#3");
}

static bool covers_token(struct rig *r, uint64_t id, int64_t issued)
{
    struct store_view *v;
    struct store_account a;
    assert_int_equal(store_view_open(r->f.s, &v), 0);
    assert_int_equal(store_account_get(v, id, &a), 0);
    bool covers = address_tenure_covers_token(v, &a, a.address, (double)issued);
    store_view_close(&v);
    return covers;
}

static void tokens_do_not_follow_an_address(void **state)
{
    struct rig *r = *state;
    synced(r, "1 a; 2 b; 3 c; 4 d");
    int64_t created = account(r, 4).created_ms / 1000;
    r->f.time_ms = clock_wall_ms(); /* apply dates the release of an address, and the sync dates the rename */
    int64_t before = r->f.time_ms / 1000;
    synced(r, "1 b; 2 a; 5 c; 4 d");
    assert_true(covers_token(r, 4, created - TENURE_BACKDATING_S - TENURE_CLOCK_SKEW_S));
    assert_false(covers_token(r, 4, created - TENURE_BACKDATING_S - TENURE_CLOCK_SKEW_S - 1));
    for (uint64_t id = 1; id <= 5; id++) {
        assert_int_equal(covers_token(r, id, before), id == 3 || id == 4); /* nobody else has had their addresses */
        assert_true(covers_token(r, id, UINT32_MAX));
    }
}

static void an_unknown_state_changes_no_lock(void **state)
{
    struct rig *r = *state;
    synced(r, "1 ann +a; 2 bob !; 3 eve; g1 all >1 >2");
    EXPECT("1 ann +a ?; 2 bob ?; 3 eve ?; 4 joe ?; g1 all >1 >2 ?", "ann#1 bob#2(no-login) eve#3 a>ann all>ann,bob");
    assert_int_equal(r->plan.skip_n, 4);
    assert_non_null(strstr(skips(r), "cn=4,dc=a: userAccountControl is missing"));
    assert_false(r->plan.held);
    EXPECT("1 ann +a; 2 bob; 3 eve; 4 joe; g1 all >1 >2", "ann#1 bob#2 eve#3 joe#4 a>ann all>ann,bob");
    EXPECT("1 ann ?; 2 bob ? %; 3 eve ?; 4 joe ?; g1 all >1", "ann#1 bob#2(no-login) eve#3 joe#4 a>ann all>ann");
}

static void a_missing_enabled_attribute_locks_unless_all_lack_it(void **state)
{
    struct rig *r = *state;
    EXPECT("1 ann; 2 bob; 3 eve ^", "ann#1 bob#2 eve#3(no-login)");
    EXPECT("1 ann ^; 2 bob ^; 3 eve ^", "ann#1 bob#2 eve#3(no-login)");
    assert_non_null(strstr(skips(r), "no entry has the attribute of --map enabled"));
    EXPECT("1 ann ^; 2 bob; 3 eve", "ann#1(no-login) bob#2 eve#3");
}

static void the_reason_for_a_lock_is_recorded(void **state)
{
    struct rig *r = *state;
    EXPECT("1 ann %", "ann#1(no-login)");
    assert_string_equal(fx_attributes(&r->f, "1", "directory.r", ""), "directory.reason=expired");
    EXPECT("1 ann", "ann#1");
    assert_string_equal(fx_attributes(&r->f, "1", "", ""), "directory.id=1");
}

static void the_order_of_addresses_means_nothing(void **state)
{
    struct rig *r = *state;
    fx_user(&r->f, "tan@a.org", 0);
    EXPECT("1 b &a; 2 bob@c.org &bob; 3 info &zoe; 4 info &yan; 5 al &kim.lee /KimLee; 6 t &tan",
           "a#2 bob#3 kim.lee#6 tan#1 yan#5 zoe#4 al>kim.lee b>a t>tan");
    EXPECT("1 a &b &0; 2 bob &bob@c.org &a..b; 3 zoe &info; 4 yan; 5 kim.lee &al /Al; 6 tan &t",
           "a#2 bob#3 kim.lee#6 tan#1 yan#5 zoe#4 0>a al>kim.lee b>a info>zoe t>tan");
    assert_non_null(strstr(synced(r, "1 a; 2 bob; 3 info &z; 4 yan; 5 kim.lee; 6 tan; g1 staff &all >1"), "all>a "));
    assert_non_null(strstr(synced(r, "1 a; 2 bob; 3 info; 4 yan; 5 kim.lee; 6 tan; g1 aa &all >1"), "aa>all all>a "));
}

static void a_disabled_duplicate_gives_way(void **state)
{
    struct rig *r = *state;
    EXPECT("1 ann !; 2 ann; 3 bob +sales; 4 eve", "ann#1 bob#2 eve#3 sales>bob");
    assert_string_equal(fx_attributes(&r->f, "1", "", ""), "directory.id=2");
    r->accepted = "ann bob sales";
    /* Two enabled entries do not decide between them. */
    EXPECT("2 ann !; 5 ann; 6 ann; 3 bob +sales !; 4 eve +sales", "ann#1(no-login) bob#2(no-login) eve#3 sales>eve");
    EXPECT("2 ann !; 5 ann; 3 bob !; 4 eve +sales +bob",
           "ann#4 ann.left-1#1(no-login) bob.left-2#2(no-login) eve#3 bob>eve sales>eve");
    EXPECT("2 ann; 5 ann; 3 bob; 4 eve +sales", "ann#4 ann.left-1#1 bob#2 eve#3 bob.left-2>bob sales>eve");
}

static void local_accounts_are_adopted(void **state)
{
    struct rig *r = *state;
    fx_user(&r->f, "ann@a.org", 0);
    fx_user(&r->f, "old@a.org", 0);
    fx_user(&r->f, "root@a.org", 0);
    lock(r, "old@a.org", ACCOUNT_NO_LOGIN);
    EXPECT("1 ann +root; 2 old", "ann#1 old#2(no-login) root#3");
    assert_string_equal(skips(r), "cn=2,dc=a: old@a.org belongs to a locked local account; "
                                  "cn=1,dc=a: root@a.org belongs to a local account;");
    assert_string_equal(fx_attributes(&r->f, "1", "", ""), "directory.id=1");
    assert_string_equal(fx_attributes(&r->f, "2", "", ""), "");
    adopt(r, "old@a.org");
    EXPECT("1 root; 2 old", "ann#1 old#2(no-login) root#3");
    assert_string_equal(fx_attributes(&r->f, "2", "", ""), "directory.id=2");
    assert_string_equal(fx_attributes(&r->f, "3", "", ""), "");
}

static void recreated_entries_are_adopted_on_request(void **state)
{
    struct rig *r = *state;
    synced(r, "1 ann +a; 2 bob; g1 all >1 >2");
    EXPECT("11 ann +a; 12 bob; g11 all >11 >12", "ann#1 bob#2 a>ann all>ann,bob");
    assert_true(r->plan.held);
    adopt(r, "a.org");
    EXPECT("11 ann +a; 12 bob; g11 all >11 >12", "ann#1 bob#2 a>ann all>ann,bob");
    assert_string_equal(skips(r), "");
    assert_string_equal(fx_attributes(&r->f, "2", "", ""), "directory.id=12");
}

static void local_aliases_are_not_replaced(void **state)
{
    struct rig *r = *state;
    synced(r, "1 ann; 2 bob");
    fx_alias(&r->f, "info@a.org", "bob@a.org", NULL);
    fx_alias(&r->f, "b@a.org", "bob@a.org", NULL);
    EXPECT("1 ann +info; 2 bob +b", "ann#1 bob#2 b>bob info>bob");
    assert_string_equal(skips(r), "cn=1,dc=a: info@a.org is a local alias;");
    EXPECT("1 info; 2 bob; 3 b", "ann#1 bob#2 b>bob info>bob");
    EXPECT("1 ann; 2 b; g1 info >1", "ann#1 b#2 bob>b info>b");
    fx_attribute_set(&r->f, "info@a.org", ATTRIBUTE_LIST_SENDERS, "domain");
    adopt(r, "info@a.org");
    EXPECT("1 ann; 2 b; g1 info >1", "ann#1 b#2 bob>b info>ann");
    assert_string_equal(fx_attributes(&r->f, "info@a.org", "list.", ""), "list.senders=domain");
}

static void other_domains_are_not_touched(void **state)
{
    struct rig *r = *state;
    Merlion__DomainAliasAdd op = MERLION__DOMAIN_ALIAS_ADD__INIT;
    COMMAND(c, domain_alias_add, DOMAIN_ALIAS_ADD, op);
    op.name = text("xn--bcher-kva.org");
    op.domain = text("a.org");
    assert_int_equal(fx_run(&r->f, &c), 0);
    fx_user(&r->f, "boss@b.org", 0);
    fx_attribute_set(&r->f, "1", ATTRIBUTE_DIRECTORY_ID, "1");
    fx_alias(&r->f, "x@b.org", "ann@a.org", NULL);
    EXPECT("1 boss@b.org !; 2 ann@bücher.org +y@b.org +ann; 3 new@b.org; 4 -; g1 all@b.org >2",
           "ann#2 boss@b.org#1 x@b.org>ann");
    assert_int_equal(r->plan.ignored, 3);
    EXPECT("2 anna", "anna#2 boss@b.org#1 ann>anna x@b.org>ann");
}

static void bad_entries_are_skipped(void **state)
{
    struct rig *r = *state;
    EXPECT("1 a..b; - x; 2 same; 3 same; 4 p; 4 q /5; 6 ann +<> ~a\x01z; 6 ann; 7 dirsync-1; 8 b\u200bob", "ann#1");
    assert_int_equal(r->plan.skip_n, 10);
    synced(r, "6 ann +a; 9 bob +b");
    /* A fault in the entry of an existing user changes nothing, and another entry cannot take its addresses. */
    EXPECT("6 a..b; - bob; 10 ann; 11 eve +a +b", "ann#1 bob#2 eve#3 a>ann b>bob");
    EXPECT("10 ann; 12 b; 6 ann +a; 9 bob +b; 11 eve +a +bob", "ann#1 bob#2 eve#3 a>ann b>bob");
    assert_int_equal(r->plan.skip_n, 4);
    EXPECT("6 a..b !; 9 bob +b; 11 eve", "ann#1(no-login) bob#2 eve#3 a>ann b>bob");
}

static void the_domains_user_limit_holds(void **state)
{
    struct rig *r = *state;
    fx_attribute_set(&r->f, "a.org", DOMAIN_MAX_USERS, "2");
    EXPECT("1 ann; 2 bob; 3 eve +e; g1 all >1 >3", "ann#1 bob#2 all>ann");
    assert_string_equal(skips(r),
                        "cn=3,dc=a: eve@a.org is not created: the domain has reached its maximum number of users; "
                        "cn=g1,dc=a: the member cn=3,dc=a is left out: it has no usable address;");
}

/* ---- renames ---- */

static void a_rename_keeps_the_account(void **state)
{
    struct rig *r = *state;
    synced(r, "1 ann +a; 2 bob; g1 all >1 >2");
    fx_alias(&r->f, "info@a.org", "ann+x@a.org", NULL);
    EXPECT("1 zoe +a; 2 bob; g1 all >1 >2", "bob#2 zoe#1 a>zoe all>bob,zoe ann>zoe info>zoe+x");
    EXPECT("1 a +zoe; 2 bob; g1 all >1 >2", "a#1 bob#2 all>a,bob ann>a info>a+x zoe>a");
    EXPECT("1 a; 2 bob; 3 ann; g1 all >1 >2", "a#1 ann#3 bob#2 all>a,bob info>a+x");
}

static void a_blocked_rename_blocks_those_behind_it(void **state)
{
    struct rig *r = *state;
    synced(r, "1 a; 2 b; 3 c");
    fx_user(&r->f, "local@a.org", 0);
    EXPECT("4 a; 1 b; 2 c; 3 local", "a#1 b#2 c#3 local#4");
    assert_int_equal(r->plan.skip_n, 4);
    EXPECT("4 a; 1 b; 2 c; 3 d", "a#5 b#1 c#2 d#3 local#4");
}

static void forwards_follow_a_swap(void **state)
{
    struct rig *r = *state;
    struct store_view *v;
    struct store_sieve sieve;
    struct store_forward forward;
    synced(r, "1 ann; 2 bob; 3 eve");
    assert_int_equal(fx_forward(&r->f, 3, "ann@a.org"), 0);
    EXPECT("1 bob; 2 ann; 3 eve", "ann#2 bob#1 eve#3");
    assert_int_equal(store_view_open(r->f.s, &v), 0);
    assert_int_equal(store_sieve_get(v, &(struct script_owner){.kind = SCRIPT_OWNER_ACCOUNT, .account = 3}, &sieve), 0);
    assert_int_equal(store_forward_get(v, sieve.forward, &forward), 0);
    assert_string_equal((const char *)forward.targets.p, "bob@a.org");
    store_view_close(&v);
}

static void a_leavers_address_is_reused_without_the_mail(void **state)
{
    struct rig *r = *state;
    synced(r, "1 ann +a; 2 bob; 3 eve; 4 joe");
    fx_alias(&r->f, "info@a.org", "ann@a.org", NULL);
    EXPECT("5 ann; 2 bob; 3 eve; 4 joe", "ann#5 ann.left-1#1(no-login) bob#2 eve#3 joe#4 a>ann.left-1 info>ann.left-1");
    EXPECT("5 ann +a; 3 eve +bob; 4 joe",
           "ann#5 ann.left-1#1(no-login) bob.left-2#2(no-login) eve#3 joe#4 a>ann bob>eve info>ann.left-1");
    EXPECT("5 ann; 2 bob; 3 eve; 4 joe",
           "ann#5 ann.left-1#1(no-login) bob#2 eve#3 joe#4 bob.left-2>bob info>ann.left-1");
}

/* ---- one directory for several domains ---- */

#define DIRECTORY(servers, more) "{\"base\":\"dc=a\",\"preset\":\"openldap\",\"servers\":[" servers "]" more "}"
#define SERVER "\"ldaps://one\""

static void directories_set(struct rig *r, const char *a, const char *b)
{
    fx_attribute_set(&r->f, "a.org", ATTRIBUTE_LDAP, a);
    fx_attribute_set(&r->f, "b.org", ATTRIBUTE_LDAP, b);
}

/* The domains sync in turn, from `first` on, until nothing changes. */
static const char *both_synced(struct rig *r, const char *first, const char *directory)
{
    r->options.domain = first;
    for (unsigned syncs = 0, quiet = 0; quiet < 2; syncs++) {
        plan(r, directory);
        execute(r);
        if (r->refused || syncs == 11)
            fail_msg("%zu refused in sync %u of %s: %s", r->refused, syncs, directory, shown(r));
        quiet = r->plan.change_n ? 0 : quiet + 1;
        r->options.domain = strcmp(r->options.domain, "a.org") == 0 ? "b.org" : "a.org";
    }
    return shown(r);
}

static void addresses_in_a_sibling_lead_to_the_account(void **state)
{
    struct rig *r = *state;
    directories_set(r, DIRECTORY(SERVER, ""), DIRECTORY(SERVER, ""));
    assert_string_equal(both_synced(r, "b.org", "1 ann +x@b.org; 2 bob@b.org &bob; 3 eve; g1 all +all@b.org >1"),
                        "ann#1 bob#2 eve#3 all>ann all@b.org>all bob@b.org>bob x@b.org>ann");
    assert_true(sends_as(r, 1, "x@b.org"));
    r->options.domain = "a.org";
    synced(r, "1 bob +x@b.org; 2 ann; 3 eve"); /* without a sync of b.org */
    assert_string_equal(receivers(r, "x@b.org"), "1");
    assert_string_equal(both_synced(r, "b.org", "2 ann; 3 eve; 4 bob"),
                        "ann#2 bob#4 bob.left-1#1(no-login) eve#3 x@b.org>bob.left-1");
}

/* The leader fails after each command in turn. */
static void an_account_moves_to_a_sibling(void **state)
{
    static const char after[] = "1 ann@b.org +a; 2 bob; g1 all >1 >2";
    (void)state;
    bool complete = false;
    for (size_t n = 0; !complete; n++) {
        void *fixture;
        setup(&fixture);
        struct rig *r = fixture;
        directories_set(r, DIRECTORY(SERVER, ""), DIRECTORY(SERVER, ""));
        both_synced(r, "a.org", "1 ann +a +ann@b.org; 2 bob; g1 all >1 >2");
        fx_alias(&r->f, "info@a.org", "ann@a.org", NULL);
        r->accepted = "ann ann@b.org a info all";
        r->options.domain = "a.org";
        EXPECT(after, "ann#1 bob#2 a>ann all>ann,bob info>ann ann@b.org>ann");
        assert_non_null(strstr(skips(r), "the sync of b.org does that"));
        r->options.domain = "b.org";
        r->commands_max = n;
        plan(r, after);
        execute(r);
        complete = r->commands < n;
        r->commands_max = SIZE_MAX;
        assert_string_equal(both_synced(r, "a.org", after),
                            "bob#2 ann@b.org#1 a>ann@b.org all>ann@b.org,bob ann>ann@b.org info>ann@b.org");
        assert_string_equal(fx_attributes(&r->f, "ann@a.org", "", ""), "directory.alias=former 1");
        assert_string_equal(fx_attributes(&r->f, "1", "directory.", ""), "directory.id=1");
        teardown(&fixture);
    }
}

static void a_list_moves_to_a_sibling_with_its_restrictions(void **state)
{
    struct rig *r = *state;
    directories_set(r, DIRECTORY(SERVER, ""), DIRECTORY(SERVER, ""));
    synced(r, "1 ann; g1 all >1");
    fx_attribute_set(&r->f, "all@a.org", ATTRIBUTE_LIST_SENDERS, "members");
    assert_string_equal(both_synced(r, "a.org", "1 ann; g1 all@b.org +all >1"), "ann#1 all>all@b.org all@b.org>ann");
    assert_string_equal(fx_attributes(&r->f, "all@b.org", "list.", ""), "list.send_as=none list.senders=members");
}

/* The directory of b.org claims the id of an account in a.org, and addresses there. */
static void another_directory_takes_nothing(void **state)
{
    static const struct {
        const char *a, *b, *result;
    } rows[] = {
        {DIRECTORY(SERVER, ""), DIRECTORY("\"ldaps://two\"", ""), "ann#1 ann@b.org#2"},
        {DIRECTORY(SERVER, ""), DIRECTORY("\"ldaps://two\"," SERVER, ""), "ann#1 ann@b.org>ann"},
        {DIRECTORY(SERVER, ""), "{\"base\":\"dc=b\",\"preset\":\"openldap\",\"servers\":[" SERVER "]}",
         "ann#1 ann@b.org#2"},
        {DIRECTORY(SERVER, ""), DIRECTORY(SERVER, ",\"map\":{\"id\":\"uid\"}"), "ann#1 ann@b.org#2"},
        {DIRECTORY(SERVER, ",\"map\":{\"id\":\"uid\"}"),
         DIRECTORY(SERVER, ",\"bind_dn\":\"cn=b\",\"map\":{\"id\":\"uid\"}"), "ann#1 ann@b.org#2"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        void *fixture;
        setup(&fixture);
        struct rig *r = fixture;
        directories_set(r, rows[i].a, rows[i].b);
        synced(r, "1 ann");
        r->options.domain = "b.org";
        EXPECT("1 ann@b.org +ann +sales; 2 boss", rows[i].result);
        teardown(&fixture);
    }
}

/* ---- groups ---- */

static void nested_groups_are_expanded(void **state)
{
    struct rig *r = *state;
    EXPECT("1 ann; 2 bob; 3 x@c.org; g1 one +uno >1 >g2 >9; g2 - >2 >g3; g3 three >3 >g1 >g3; g4 empty +none >g4",
           "ann#1 bob#2 one>ann,bob,x@c.org three>ann,bob,x@c.org uno>one");
    assert_string_equal(skips(r),
                        "cn=g1,dc=a: the member cn=9,dc=a is left out: no entry of that name matches the user "
                        "filter or the group filter;");
    assert_false(sends_as(r, 1, "one@a.org"));
    assert_false(sends_as(r, 1, "uno@a.org"));
    EXPECT("1 ann; 2 bob; g1 one +uno; g4 empty >2", "ann#1 bob#2 empty>bob");
}

static void members_are_found_in_any_spelling_or_reported(void **state)
{
    struct rig *r = *state;
    EXPECT("1 a /\u00c9mile; 2 b /Zoe\u0308; 3 c /\u00d6; 4 -; g1 all >\u00e9mile >ZO\u00cb >\\c3\\b6 >4; g2 - >9",
           "a#1 b#2 c#3 all>a,b,c");
    assert_string_equal(skips(r), "cn=g1,dc=a: the member cn=4,dc=a is left out: it has no usable address;");
}

static void a_list_keeps_its_restrictions(void **state)
{
    struct rig *r = *state;
    synced(r, "1 ann; g1 all >1");
    fx_attribute_set(&r->f, "all@a.org", ATTRIBUTE_LIST_SENDERS, "domain");
    synced(r, "1 ann; g1 all");
    assert_string_equal(receivers(r, "all"), "");
    EXPECT("1 ann; g1 staff >1", "ann#1 all>staff staff>ann");
    assert_string_equal(fx_attributes(&r->f, "staff@a.org", "list.", ""), "list.send_as=none list.senders=domain");
    assert_string_equal(fx_attributes(&r->f, "all@a.org", "list.", ""), "list.send_as=none");
    EXPECT("1 ann +staff", "ann#1 staff>ann");
    assert_true(sends_as(r, 1, "staff@a.org"));
}

static void a_large_group_is_split(void **state)
{
    struct rig *r = *state;
    synced(r, many(r, 1100, group_of(r, "g1 all", 1099)));
    assert_int_equal(receiver_count(r, "all"), 1099);
    plan(r, many(r, 1100, group_of(r, "g1 all", 1100)));
    assert_int_equal(r->plan.change_n, 1);
    assert_null(strstr(synced(r, many(r, 1100, group_of(r, "g1 all", 1000))), "dirsync"));
    assert_int_equal(receiver_count(r, "all"), 1000);
}

/* ---- suspicious snapshots ---- */

static void mass_departures_are_held(void **state)
{
    static const struct {
        unsigned total, present;
        bool held;
    } rows[] = {{1, 0, true},   {2, 1, true},    {3, 2, false},  {5, 3, true},    {6, 4, false},
                {20, 17, true}, {20, 18, false}, {50, 44, true}, {50, 45, false}, {50, 0, true}};
    struct rig *r = *state;
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        synced(r, many(r, rows[i].total, ""));
        plan(r, many(r, rows[i].present, ""));
        assert_int_equal(r->plan.held, rows[i].held);
        assert_int_equal(r->plan.changes[SYNC_LOCK] == NULL, rows[i].held);
    }
}

static void a_held_sync_removes_nothing(void **state)
{
    static const char half[] = "1 ann !; 2 bobby; 5 new; 6 eve; 7 other +j; g1 all >2 >5";
    struct rig *r = *state;
    synced(r, "1 ann +a; 2 bob; 3 eve; 4 joe +j; g1 all >2 >3; g2 few >4");
    EXPECT(half, "ann#1(no-login) bobby#2 eve#3 joe#4 new#5 other#6 a>ann all>bobby,eve,new bob>bobby few>joe j>joe");
    assert_true(r->plan.held); /* although only 2 of 6 users are missing by now */
    assert_int_equal(r->plan.held_absent.n, 2);
    assert_string_equal(r->plan.held_absent.addresses[0], "eve@a.org");
    assert_int_equal(sync_removals_total(&r->plan.removals), 5);
    r->options.removals_allowed = 4;
    plan(r, half);
    assert_true(r->plan.held && r->plan.change_n == 0);
    r->options.preview = true;
    plan(r, half);
    assert_true(r->plan.held && r->plan.changes[SYNC_LOCK]);
    r->options.preview = false;
    r->options.removals_allowed = 5;
    EXPECT(half, "ann#1(no-login) bobby#2 eve#7 eve.left-3#3(no-login) joe#4(no-login) new#5 other#6 "
                 "all>bobby,new bob>bobby j>other");
    assert_false(r->plan.held);
    assert_string_equal(fx_attributes(&r->f, "a.org", "", ""), "");
}

static void disabled_users_are_locked_whatever_is_missing(void **state)
{
    struct rig *r = *state;
    synced(r, "1 a; 2 b; 3 c +x; 4 d; 5 e !; 6 f; 7 h; 8 i");
    EXPECT("1 a@c.org !; 2 b; 5 e !", "a#1(no-login) b#2 c#3 d#4 e#5(no-login) f#6 h#7 i#8 x>c");
    assert_true(r->plan.held);
    r->options.incomplete = true;
    EXPECT("2 bob !; 3 c; 5 e; 9 new", "a#1(no-login) b#2(no-login) c#3 d#4 e#5(no-login) f#6 h#7 i#8 x>c");
}

static void missing_groups_are_held_but_leavers_are_locked(void **state)
{
    struct rig *r = *state;
    synced(r, many(r, 30, group_of(r, "g1 all", 30)));
    synced(r, many(r, 29, "g1 all"));
    assert_true(r->plan.held);
    assert_int_equal(receiver_count(r, "all"), 30);
    assert_int_equal(account(r, 30).state, ACCOUNT_NO_LOGIN);
    synced(r, many(r, 30, "g2 b >1; g3 c >1; g4 d >1; g5 e >1; g6 f >1"));
    synced(r, many(r, 30, ""));
    assert_true(r->plan.held);
    assert_string_equal(receivers(r, "f"), "1");
}

/* ---- interference ---- */

static void changes_after_planning_are_respected(void **state)
{
    struct rig *r = *state;
    synced(r, "1 ann; 2 bob !; 3 eve");
    plan(r, "1 ann ! +a; 2 bob; 3 root +e; 4 joe; g1 all >3");
    lock(r, "ann@a.org", ACCOUNT_NO_LOGIN);
    fx_attribute_set(&r->f, "2", ATTRIBUTE_DIRECTORY_LOCK, "");
    fx_alias(&r->f, "a@a.org", "bob@a.org", NULL);
    fx_user(&r->f, "root@a.org", 0);
    execute(r);
    assert_string_equal(shown(r), "ann#1(no-login) bob#2(no-login) eve#3 joe#5 root#4 a>bob");
    EXPECT("1 ann; 2 bob; 3 eve; 4 joe", "ann#1(no-login) bob#2(no-login) eve#3 joe#5 root#4 a>bob");
}

/* A cycle of renames, a reused address, a lock and an unlock. The leader fails after each command in turn. */
static void an_interrupted_sync_converges(void **state)
{
    static const char after[] = "1 bob +a; 2 eve; 3 ann; 7 joe; 5 kim ! =9; 6 max; g1 staff >1 >7";
    (void)state;
    bool complete = false;
    for (size_t n = 0; !complete; n++) {
        void *fixture;
        setup(&fixture);
        struct rig *r = fixture;
        synced(r, "1 ann +a; 2 bob; 3 eve; 4 joe; 5 kim; 6 lee !; g1 all >1 >4");
        fx_alias(&r->f, "info@a.org", "bob@a.org", "joe@a.org");
        r->accepted = "ann bob eve joe kim lee a all info";
        r->commands_max = n;
        plan(r, after);
        execute(r);
        complete = r->commands < n;
        r->commands_max = SIZE_MAX;
        EXPECT(after, "ann#3 bob#1 eve#2 joe#7 joe.left-4#4(no-login) kim#5(no-login) max#6 "
                      "a>bob all>staff info>eve,joe.left-4 lee>max staff>bob,joe");
        assert_string_equal(fx_attributes(&r->f, "lee@a.org", "", ""), "directory.alias=former 6");
        assert_string_equal(fx_attributes(&r->f, "6", "directory.", ""), "directory.id=6");
        teardown(&fixture);
    }
}

static unsigned draw(uint64_t *seed, unsigned n)
{
    *seed = *seed * 6364136223846793005U + 1442695040888963407U;
    return (unsigned)(*seed >> 33) % n;
}

/* Few ids and addresses, so that they collide in every way. Nothing is refused, and repeated syncs come to rest. */
static void random_directories_converge(void **state)
{
    struct rig *r = *state;
    uint64_t seed = 1;
    fx_user(&r->f, "x0@a.org", 0);
    fx_alias(&r->f, "x1@a.org", "x0@a.org", NULL);
    for (unsigned round = 0; round < 300; round++) {
        struct buf b = {0};
        for (unsigned id = 1; id <= 8; id++) {
            if (draw(&seed, 5) == 0)
                continue;
            buf_printf(&b, "%s%u x%u", id > 6 ? "g" : "", id, draw(&seed, 16));
            buf_printf(&b, " +x%u", draw(&seed, 24));
            buf_printf(&b, " >%u", 1 + draw(&seed, 6));
            buf_printf(&b, " >g7 %s;", draw(&seed, 6) ? "" : "!");
        }
        const char *directory = buf_text(r, &b);
        r->options.removals_allowed = draw(&seed, 2) ? 100 : 0;
        for (unsigned syncs = 0; plan(r, directory), r->plan.change_n; syncs++) {
            const char *before = shown(r);
            execute(r);
            if (r->refused || syncs == 3)
                fail_msg("%zu refused in sync %u of %s: %s -> %s", r->refused, syncs, directory, before, shown(r));
        }
        assert_null(strstr(shown(r), "dirsync"));
    }
}

/* The same with two domains and several values of the address attribute. No entry gets a second account. */
static void random_siblings_converge(void **state)
{
    static const char *const domains[] = {"a.org", "b.org"};
    struct rig *r = *state;
    uint64_t seed = 1;
    directories_set(r, DIRECTORY(SERVER, ""), DIRECTORY(SERVER, ""));
    r->options.removals_allowed = 100;
    for (unsigned round = 0; round < 200; round++) {
        struct buf b = {0};
        for (unsigned id = 1; id <= 6; id++) {
            if (draw(&seed, 6) == 0)
                continue;
            buf_printf(&b, "%s%u", id > 5 ? "g" : "", id);
            for (const char *kind = " &+"; *kind; kind++) {
                buf_printf(&b, " %cx%u", *kind, draw(&seed, 12));
                buf_printf(&b, "@%s", domains[draw(&seed, 2)]);
            }
            buf_printf(&b, " >1 >2 %s;", draw(&seed, 6) ? "" : "!");
        }
        const char *result = both_synced(r, domains[draw(&seed, 2)], buf_text(r, &b));
        if (strstr(result, "dirsync") || strstr(result, "#6"))
            fail_msg("round %u: %s", round, result);
    }
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(users_are_added_and_updated),
        TEST(leavers_are_locked_and_receive_mail),
        TEST(an_administrators_lock_stays),
        TEST(a_mistyped_attribute_unlocks_nobody),
        TEST(tokens_do_not_follow_an_address),
        TEST(an_unknown_state_changes_no_lock),
        TEST(a_missing_enabled_attribute_locks_unless_all_lack_it),
        TEST(the_reason_for_a_lock_is_recorded),
        TEST(the_order_of_addresses_means_nothing),
        TEST(a_disabled_duplicate_gives_way),
        TEST(local_accounts_are_adopted),
        TEST(recreated_entries_are_adopted_on_request),
        TEST(local_aliases_are_not_replaced),
        TEST(other_domains_are_not_touched),
        TEST(bad_entries_are_skipped),
        TEST(the_domains_user_limit_holds),
        TEST(a_rename_keeps_the_account),
        TEST(a_blocked_rename_blocks_those_behind_it),
        TEST(forwards_follow_a_swap),
        TEST(a_leavers_address_is_reused_without_the_mail),
        TEST(addresses_in_a_sibling_lead_to_the_account),
        cmocka_unit_test(an_account_moves_to_a_sibling),
        TEST(a_list_moves_to_a_sibling_with_its_restrictions),
        cmocka_unit_test(another_directory_takes_nothing),
        TEST(nested_groups_are_expanded),
        TEST(members_are_found_in_any_spelling_or_reported),
        TEST(a_list_keeps_its_restrictions),
        TEST(a_large_group_is_split),
        TEST(mass_departures_are_held),
        TEST(a_held_sync_removes_nothing),
        TEST(disabled_users_are_locked_whatever_is_missing),
        TEST(missing_groups_are_held_but_leavers_are_locked),
        TEST(changes_after_planning_are_respected),
        cmocka_unit_test(an_interrupted_sync_converges),
        TEST(random_directories_converge),
        TEST(random_siblings_converge),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
