/* Renaming users and domains, and domain aliases. fx_close also scrubs the store. */
#include "store/address_places.h"
#include "store/address_history.h"
#include "store/address_release.h"
#include "store/attributes.h"
#include "store/domains.h"
#include "store/lists.h"
#include "store/old_server.h"
#include "store/reference.h"
#include "store/safe_defaults.h"
#include "store/sieve.h"
#include "store/tables/schema.h"
#include "store/tables/script_dates.h"
#include "tests/unit/store/support_attributes.h"

enum { ANN = 1, BOB, EVE };

/* Steps of one address each. */
static void setup(struct fx *f)
{
    fx_open_steps(f, 1);
    fx_format(f, STORE_FORMAT_RENAME);
    fx_domain(f, "x.org", NULL);
    fx_domain(f, "y.org", NULL);
    assert_int_equal(fx_user(f, "ann@x.org", 0), ANN);
    assert_int_equal(fx_user(f, "bob@x.org", 0), BOB);
    assert_int_equal(fx_user(f, "eve@y.org", 0), EVE);
}

/* ---- commands ---- */

static int user_rename(struct fx *f, const char *from, const char *to, bool no_alias)
{
    char *aliases[] = {"team@x.org", "both@y.org", "ann@x.org", "gone@x.org"};
    char *catch_alls[] = {"y.org", "gone.org"};
    Merlion__UserRename m = MERLION__USER_RENAME__INIT;
    COMMAND(c, user_rename, USER_RENAME, m);
    m.from = text(from);
    m.to = text(to);
    m.no_alias = no_alias;
    m.aliases = aliases;
    m.n_aliases = sizeof aliases / sizeof *aliases;
    m.catch_alls = catch_alls;
    m.n_catch_alls = sizeof catch_alls / sizeof *catch_alls;
    return fx_run(f, &c);
}

static int domain_alias(struct fx *f, const char *name, const char *domain)
{
    Merlion__DomainAliasAdd m = MERLION__DOMAIN_ALIAS_ADD__INIT;
    COMMAND(c, domain_alias_add, DOMAIN_ALIAS_ADD, m);
    m.name = text(name);
    m.domain = text(domain);
    return fx_run(f, &c);
}

static int domain_alias_remove(struct fx *f, const char *name)
{
    Merlion__DomainAliasRemove m = MERLION__DOMAIN_ALIAS_REMOVE__INIT;
    COMMAND(c, domain_alias_remove, DOMAIN_ALIAS_REMOVE, m);
    m.name = text(name);
    return fx_run(f, &c);
}

static int domain_remove(struct fx *f, const char *name)
{
    Merlion__DomainRemove m = MERLION__DOMAIN_REMOVE__INIT;
    COMMAND(c, domain_remove, DOMAIN_REMOVE, m);
    m.name = text(name);
    return fx_run(f, &c);
}

static int domain_rename(struct fx *f, const char *from, const char *to, bool no_alias)
{
    Merlion__DomainRename m = MERLION__DOMAIN_RENAME__INIT;
    COMMAND(c, domain_rename, DOMAIN_RENAME, m);
    m.from = text(from);
    m.to = text(to);
    m.no_alias = no_alias;
    m.dkim_keys = (ProtobufCBinaryData){strlen("copied"), (uint8_t *)text("copied")};
    return fx_run(f, &c);
}

/* True: this step completed the rename. */
static bool step(struct fx *f)
{
    Merlion__Upkeep m = MERLION__UPKEEP__INIT;
    COMMAND(c, upkeep, UPKEEP, m);
    assert_int_equal(fx_run(f, &c), 0);
    assert_true(f->result->id);
    return f->result->renamed;
}

static void forward_set(struct fx *f, uint64_t account, const char *target)
{
    char *targets[] = {"Far@away.org", text(target)};
    Merlion__ForwardSet m = MERLION__FORWARD_SET__INIT;
    COMMAND(c, forward_set, FORWARD_SET, m);
    m.account = account;
    m.targets = targets;
    m.n_targets = 2;
    assert_int_equal(fx_run(f, &c), 0);
}

static int domain_script_put(struct fx *f, const char *domain)
{
    Merlion__ScriptOwner owner = MERLION__SCRIPT_OWNER__INIT;
    Merlion__ScriptPut m = MERLION__SCRIPT_PUT__INIT;
    COMMAND(c, script_put, SCRIPT_PUT, m);
    owner.domain = text(domain);
    m.owner = &owner;
    m.name = "policy";
    m.text = (ProtobufCBinaryData){strlen("keep;"), (uint8_t *)text("keep;")};
    m.role = MERLION__SCRIPT_ROLE__SCRIPT_BEFORE;
    return fx_run(f, &c);
}

static int attribute_set(struct fx *f, struct attribute_owner owner)
{
    struct arena a = {0};
    Merlion__Command c = MERLION__COMMAND__INIT;
    attributes_command_add(&a, attributes_command(&a, &c), owner, slice_str("color"), slice_str("red"));
    int rc = fx_run(f, &c);
    arena_close(&a);
    return rc;
}

/* ---- reads ---- */

static struct store_view *view(struct fx *f)
{
    struct store_view *v;
    assert_int_equal(store_view_open(f->s, &v), 0);
    return v;
}

/* Closes the view. NUL bytes become spaces. */
static const char *shown(struct fx *f, struct store_view **v, struct slice s)
{
    assert_true(s.n < sizeof f->text);
    for (size_t i = 0; i < s.n; i++)
        f->text[i] = (char)(s.p[i] ? s.p[i] : ' ');
    f->text[s.n] = 0;
    store_view_close(v);
    return f->text;
}

static const char *address_of(struct fx *f, uint64_t id)
{
    struct store_view *v = view(f);
    struct store_account a;
    assert_int_equal(store_account_get(v, id, &a), 0);
    return shown(f, &v, a.address);
}

static const char *targets_of(struct fx *f, const char *alias)
{
    struct store_view *v = view(f);
    struct slice targets;
    (void)store_alias_find(v, slice_str(alias), &targets);
    return shown(f, &v, targets);
}

static const char *catch_all_of(struct fx *f, const char *domain)
{
    struct store_view *v = view(f);
    struct store_domain d;
    assert_int_equal(store_domain_find(v, slice_str(domain), &d), 0);
    return shown(f, &v, d.catch_all);
}

static const char *forward_of(struct fx *f, uint64_t account)
{
    struct store_view *v = view(f);
    struct store_sieve sieve;
    struct store_forward forward;
    assert_int_equal(
        store_sieve_get(v, &(struct script_owner){.kind = SCRIPT_OWNER_ACCOUNT, .account = account}, &sieve), 0);
    assert_int_equal(store_forward_get(v, sieve.forward, &forward), 0);
    return shown(f, &v, forward.targets);
}

static const char *setting(struct fx *f, const char *name)
{
    struct store_view *v = view(f);
    struct slice value = {0};
    (void)store_setting_get(v, slice_str(name), &value);
    return shown(f, &v, value);
}

/* The one account that gets the mail; 0: none, or several. */
static uint64_t recipient(struct fx *f, const char *address)
{
    struct store_view *v = view(f);
    uint64_t account = 0;
    unsigned n;
    (void)store_resolve(v, slice_str(address), &account, 1, &n, NULL);
    store_view_close(&v);
    return account;
}

static uint64_t login(struct fx *f, const char *address)
{
    struct store_view *v = view(f);
    struct store_account a = {0};
    (void)store_account_find(v, slice_str(address), &a);
    store_view_close(&v);
    return a.id;
}

static bool sends_as(struct fx *f, uint64_t account, const char *address)
{
    struct store_view *v = view(f);
    bool yes = store_address_belongs(v, account, slice_str(address));
    store_view_close(&v);
    return yes;
}

static bool is_journaled(struct fx *f, uint64_t account)
{
    struct store_view *v = view(f);
    bool yes = store_journal_has(v, account, slice_str(""));
    store_view_close(&v);
    return yes;
}

static bool has_attribute(struct fx *f, struct attribute_owner owner)
{
    struct store_view *v = view(f);
    struct slice value;
    bool yes = store_attribute_get(v, owner, slice_str("color"), &value) == 0;
    store_view_close(&v);
    return yes;
}

static bool sieve_applies(struct fx *f, uint64_t account)
{
    struct store_view *v = view(f);
    bool yes = store_sieve_applies(v, account);
    store_view_close(&v);
    return yes;
}

/* ---- users ---- */

static void test_user_keeps_mail_and_can_be_renamed_back(void **state)
{
    struct fx f;
    (void)state;
    setup(&f);
    assert_int_equal(fx_deliver(&f, 1, (uint64_t[]){ANN}, 1), 0);
    uint64_t inbox = fx_mailbox(&f, ANN, "INBOX");
    uint32_t uidvalidity = fx_info(&f, inbox).uidvalidity;
    assert_int_equal(user_rename(&f, "Ann@x.org", "Lee@y.org", false), 0);
    assert_string_equal(address_of(&f, ANN), "lee@y.org");
    assert_int_equal(f.barred, 1);
    assert_int_equal(fx_info(&f, inbox).uidvalidity, uidvalidity);
    assert_string_equal(fx_uids(&f, inbox), "1");
    assert_int_equal(recipient(&f, "ann+tag@x.org"), ANN);
    assert_int_equal(login(&f, "ann@x.org"), 0);
    assert_true(sends_as(&f, ANN, "ann@x.org"));

    assert_int_equal(user_rename(&f, "lee@y.org", "kim@y.org", false), 0);
    assert_string_equal(targets_of(&f, "ann@x.org"), "kim@y.org");
    assert_int_equal(attribute_set(&f, owner_alias(slice_str("ann@x.org"))), 0);
    assert_int_equal(user_rename(&f, "kim@y.org", "ann@x.org", true), 0);
    assert_int_equal(login(&f, "ann@x.org"), ANN);
    assert_int_equal(recipient(&f, "kim@y.org"), 0);
    assert_false(has_attribute(&f, owner_alias(slice_str("ann@x.org"))));
    fx_close(&f);
}

static void test_references_follow_a_user(void **state)
{
    struct fx f;
    Merlion__ForwardRetarget m = MERLION__FORWARD_RETARGET__INIT;
    COMMAND(c, forward_retarget, FORWARD_RETARGET, m);
    (void)state;
    setup(&f);
    domain_alias(&f, "x.net", "x.org");
    fx_alias(&f, "team@x.org", "bob@x.org", "ann+team@x.net");
    fx_alias(&f, "both@y.org", "ann@x.org", "lee@y.org");
    fx_domain(&f, "y.org", "ann@x.org");
    forward_set(&f, EVE, "ANN@x.org");
    fx_setting(&f, "postmaster", "Ann@x.org", false);
    fx_setting(&f, "journal.to", "ann@x.org", false);
    fx_setting(&f, "queue.sources", "@x.org 192.0.2.1\nann@x.org 192.0.2.2", false);
    assert_int_equal(user_rename(&f, "ann@x.org", "lee@y.org", true), 0);
    assert_string_equal(targets_of(&f, "team@x.org"), "bob@x.org lee+team@y.org");
    assert_string_equal(targets_of(&f, "both@y.org"), "lee@y.org");
    assert_string_equal(catch_all_of(&f, "y.org"), "lee@y.org");
    assert_string_equal(setting(&f, "postmaster"), "lee@y.org");
    assert_string_equal(setting(&f, "journal.to"), "lee@y.org");
    assert_string_equal(setting(&f, "queue.sources"), "@x.org 192.0.2.1\nann@x.org 192.0.2.2\nlee@y.org 192.0.2.2");
    m.account = EVE;
    m.from = "ann@x.org";
    m.to = "lee@y.org";
    assert_int_equal(fx_run(&f, &c), 0);
    assert_string_equal(forward_of(&f, EVE), "Far@away.org lee@y.org ");
    assert_int_equal(fx_run(&f, &c), ERR_NOTFOUND);
    fx_close(&f);
}

static void test_user_stays_journaled(void **state)
{
    static const char *const rows[][3] = {
        /* journal.of, the new address, journal.of afterwards */
        {"bob@x.org ann@x.org", "lee@y.org", "bob@x.org lee@y.org"},
        {"x.org", "lee@y.org", "x.org lee@y.org"},
        {"x.org", "lee@x.org", "x.org"},
        {"y.org x.org", "lee@y.org", "y.org x.org"},
        {"", "lee@y.org", ""},
    };
    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        struct fx f;
        setup(&f);
        fx_setting(&f, "journal.to", "archive@away.org", false);
        fx_setting(&f, "journal.of", rows[i][0], false);
        assert_int_equal(user_rename(&f, "ann@x.org", rows[i][1], true), 0);
        assert_string_equal(setting(&f, "journal.of"), rows[i][2]);
        assert_true(is_journaled(&f, ANN));
        fx_close(&f);
    }
}

static void test_refusals(void **state)
{
    struct fx f;
    (void)state;
    setup(&f);
    domain_alias(&f, "x.net", "x.org");
    fx_alias(&f, "team@x.org", "ann@x.org", "bob@x.org");
    fx_alias(&f, "robert@x.org", "bob@x.org", NULL);
    assert_int_equal(user_rename(&f, "ann@x.org", "ann", false), ERR_INVALID);
    assert_int_equal(user_rename(&f, "ann@x.org", "ANN@x.org", false), ERR_INVALID);
    assert_int_equal(user_rename(&f, "robert@x.org", "rob@x.org", false), ERR_NOTFOUND);
    assert_int_equal(user_rename(&f, "ann@x.org", "ann@away.org", false), ERR_NOTFOUND);
    assert_int_equal(user_rename(&f, "ann@x.org", "lee@x.net", false), ERR_CONFLICT);
    assert_int_equal(user_rename(&f, "ann@x.org", "bob@x.org", false), ERR_EXISTS);
    assert_int_equal(user_rename(&f, "ann@x.org", "team@x.org", false), ERR_EXISTS);
    assert_int_equal(user_rename(&f, "ann@x.org", "robert@x.org", false), ERR_EXISTS);
    assert_int_equal(domain_alias(&f, "x.com", "x.net"), ERR_CONFLICT);
    assert_int_equal(domain_alias(&f, "y.org", "x.org"), ERR_EXISTS);
    assert_int_equal(domain_alias(&f, "x.com", "away.org"), ERR_NOTFOUND);
    assert_int_equal(domain_alias(&f, "x.org", "x.org"), ERR_INVALID);
    assert_int_equal(domain_alias_remove(&f, "x.org"), ERR_NOTFOUND);
    assert_int_equal(domain_rename(&f, "x.net", "z.org", false), ERR_CONFLICT);
    assert_int_equal(domain_rename(&f, "x.org", "y.org", false), ERR_EXISTS);
    assert_int_equal(domain_rename(&f, "y.org", "x.net", false), ERR_EXISTS);
    assert_int_equal(domain_rename(&f, "x.org", "z_org", false), ERR_INVALID);
    assert_string_equal(address_of(&f, ANN), "ann@x.org");
    fx_close(&f);
}

static void test_needs_format(void **state)
{
    struct fx f;
    (void)state;
    fx_open(&f);
    fx_domain(&f, "x.org", NULL);
    fx_user(&f, "ann@x.org", 0);
    assert_int_equal(user_rename(&f, "ann@x.org", "lee@x.org", false), ERR_VERSION);
    assert_int_equal(domain_alias(&f, "x.net", "x.org"), ERR_VERSION);
    assert_int_equal(domain_rename(&f, "x.org", "z.org", false), ERR_VERSION);
    fx_close(&f);
}

/* ---- domain aliases ---- */

static void test_domain_alias(void **state)
{
    struct fx f;
    (void)state;
    setup(&f);
    fx_alias(&f, "robert@x.org", "bob@x.org", NULL);
    assert_int_equal(domain_alias(&f, "X.net", "x.org"), 0);
    assert_int_equal(recipient(&f, "Bob+tag@X.NET"), BOB);
    assert_int_equal(recipient(&f, "robert@x.net"), BOB);
    assert_int_equal(recipient(&f, "postmaster@x.net"), ANN);
    assert_int_equal(recipient(&f, "nobody@x.net"), 0);
    assert_int_equal(fx_domain(&f, "x.org", "eve@y.org"), 0);
    assert_int_equal(recipient(&f, "nobody@x.net"), EVE);
    assert_string_equal(catch_all_of(&f, "x.net"), "");
    assert_int_equal(login(&f, "bob@x.net"), BOB);
    assert_true(sends_as(&f, BOB, "robert+tag@x.net"));
    assert_false(sends_as(&f, ANN, "bob@x.net"));

    assert_int_equal(fx_user(&f, "new@x.net", 0), 0);
    assert_int_equal(fx_alias(&f, "new@x.net", "bob@x.org", NULL), ERR_CONFLICT);
    assert_int_equal(fx_domain(&f, "x.net", "bob@x.org"), ERR_CONFLICT);
    assert_int_equal(domain_script_put(&f, "x.net"), ERR_CONFLICT);
    assert_int_equal(attribute_set(&f, owner_domain(slice_str("x.net"))), ERR_NOTFOUND);
    struct store_view *v = view(&f);
    assert_true(store_alias_loops(v, slice_str("loop@x.org"), slice_str("loop@x.net")));
    store_view_close(&v);

    fx_setting(&f, "dkim.x.net", "keys", false);
    assert_int_equal(domain_alias_remove(&f, "x.net"), 0);
    assert_int_equal(login(&f, "bob@x.net"), 0);
    assert_string_equal(setting(&f, "dkim.x.net"), "");
    fx_close(&f);
}

static void test_aliases_are_limited_and_keep_their_domain(void **state)
{
    struct fx f;
    char name[32];
    (void)state;
    setup(&f);
    fx_domain(&f, "empty.org", NULL);
    for (unsigned i = 0; i <= DOMAIN_ALIASES_MAX; i++) {
        snprintf(name, sizeof name, "a%u.org", i);
        assert_int_equal(domain_alias(&f, name, "empty.org"), i < DOMAIN_ALIASES_MAX ? 0 : ERR_QUOTA);
    }
    for (unsigned i = 0; i < DOMAIN_ALIASES_MAX; i++) {
        snprintf(name, sizeof name, "a%u.org", i);
        assert_int_equal(domain_remove(&f, "empty.org"), ERR_CONFLICT);
        assert_int_equal(domain_remove(&f, name), 0);
    }
    assert_int_equal(domain_remove(&f, "empty.org"), 0);
    fx_close(&f);
}

/* ---- domains ---- */

static void spelling_works(struct fx *f, const char *domain)
{
    char address[64];
    snprintf(address, sizeof address, "bob@%s", domain);
    assert_int_equal(login(f, address), BOB);
    assert_int_equal(recipient(f, address), BOB);
    snprintf(address, sizeof address, "postmaster@%s", domain);
    assert_int_equal(recipient(f, address), ANN);
    snprintf(address, sizeof address, "nobody@%s", domain);
    assert_int_equal(recipient(f, address), ANN);
    snprintf(address, sizeof address, "team@%s", domain);
    assert_int_equal(recipient(f, address), BOB);
    assert_true(sends_as(f, BOB, address));
    assert_true(has_attribute(f, owner_alias(slice_str(address))));
    assert_true(has_attribute(f, owner_domain(slice_str(domain))));
}

static void test_domain_rename_is_invisible_at_each_step(void **state)
{
    struct fx f;
    unsigned steps = 0;
    (void)state;
    setup(&f);
    domain_alias(&f, "x.net", "x.org");
    fx_alias(&f, "team@x.org", "bob@x.org", NULL);
    fx_alias(&f, "out@y.org", "bob+out@x.org", "far@sub.x.org");
    fx_domain(&f, "x.org", "ann@x.org");
    fx_domain(&f, "y.org", "bob@x.org");
    forward_set(&f, ANN, "bob@X.org");
    forward_set(&f, EVE, "ann@x.org");
    domain_script_put(&f, "x.org");
    attribute_set(&f, owner_domain(slice_str("x.org")));
    attribute_set(&f, owner_alias(slice_str("team@x.org")));
    fx_setting(&f, "journal.to", "archive@away.org", false);
    fx_setting(&f, "journal.of", "x.org", false);
    fx_setting(&f, "logins.domain", "x.org", false);
    fx_setting(&f, "queue.srs", "x.org secret=s", false);
    fx_setting(&f, "queue.sources", "@x.org 192.0.2.1", false);
    fx_setting(&f, "dkim.x.org", "keys", false);
    assert_int_equal(domain_rename(&f, "x.org", "z.org", true), 0);
    do {
        spelling_works(&f, "x.org");
        spelling_works(&f, "z.org");
        spelling_works(&f, "x.net");
        assert_true(is_journaled(&f, BOB) && !is_journaled(&f, EVE) && sieve_applies(&f, BOB));
        fx_scrub(&f);
        assert_true(++steps < 100);
    } while (!step(&f));
    assert_true(steps > 6);
    spelling_works(&f, "z.org");
    spelling_works(&f, "x.net");
    assert_int_equal(login(&f, "bob@x.org"), 0);
    assert_int_equal(f.barred, 0);
    assert_string_equal(address_of(&f, BOB), "bob@z.org");
    assert_string_equal(targets_of(&f, "out@y.org"), "bob+out@z.org far@sub.x.org");
    assert_string_equal(catch_all_of(&f, "y.org"), "bob@z.org");
    assert_string_equal(forward_of(&f, ANN), "Far@away.org bob@z.org ");
    assert_string_equal(forward_of(&f, EVE), "Far@away.org ann@z.org ");
    assert_string_equal(setting(&f, "journal.of"), "z.org");
    assert_string_equal(setting(&f, "logins.domain"), "z.org");
    assert_string_equal(setting(&f, "queue.srs"), "z.org secret=s");
    assert_string_equal(setting(&f, "queue.sources"), "@x.org 192.0.2.1\n@z.org 192.0.2.1");
    assert_string_equal(setting(&f, "dkim.z.org"), "copied");
    assert_string_equal(setting(&f, "dkim.x.org"), "");
    fx_close(&f);
}

static void test_relay_senders_follow_a_freed_domain(void **state)
{
    struct fx f;
    (void)state;
    fx_open(&f);
    fx_format(&f, STORE_FORMAT_RELAY_RENAME);
    fx_domain(&f, "x.org", NULL);
    fx_setting(&f, "relay.senders", "Scan@X.org sub.x.org", false);
    fx_setting(&f, "relay.networks", "192.0.2.0/24 senders=x.org,a@y.org,b@x.org rate=9, 192.0.2.9", false);
    assert_int_equal(domain_rename(&f, "x.org", "z.org", true), 0);
    fx_upkeep(&f);
    assert_string_equal(setting(&f, "relay.senders"), "Scan@z.org sub.x.org");
    assert_string_equal(setting(&f, "relay.networks"), "192.0.2.0/24 senders=z.org,a@y.org,b@z.org rate=9, 192.0.2.9");
    fx_close(&f);
}

static void test_administration_during_a_domain_rename(void **state)
{
    struct fx f;
    (void)state;
    setup(&f);
    fx_alias(&f, "team@x.org", "bob@x.org", NULL);
    domain_alias(&f, "z.org", "x.org");
    fx_setting(&f, "dkim.z.org", "own", false);
    assert_int_equal(domain_rename(&f, "x.org", "z.org", false), 0);
    assert_int_equal(fx_user(&f, "bob@z.org", 0), 0);
    assert_int_equal(fx_user(&f, "new@x.org", 0), 0);
    assert_int_not_equal(fx_user(&f, "new@z.org", 0), 0);
    assert_int_equal(fx_user_set(&f, "bob@z.org", "hash", -1, -1), 0);
    assert_int_equal(fx_alias(&f, "bob@z.org", "ann@z.org", NULL), ERR_EXISTS);
    assert_int_equal(fx_alias(&f, "team@z.org", "ann@x.org", NULL), 0);
    assert_int_equal(attribute_set(&f, owner_alias(slice_str("team@z.org"))), 0);
    assert_string_equal(targets_of(&f, "team@x.org"), "ann@z.org");
    assert_int_equal(user_rename(&f, "bob@z.org", "rob@y.org", false), ERR_CONFLICT);
    assert_int_equal(user_rename(&f, "eve@y.org", "eve@z.org", false), ERR_CONFLICT);
    assert_int_equal(domain_rename(&f, "y.org", "w.org", false), ERR_CONFLICT);
    assert_int_equal(domain_alias_remove(&f, "x.org"), ERR_CONFLICT);
    assert_int_equal(domain_remove(&f, "x.org"), ERR_CONFLICT);
    assert_int_equal(domain_remove(&f, "z.org"), ERR_CONFLICT);
    fx_reopen(&f);
    assert_true(fx_upkeep(&f) > 0);
    assert_string_equal(address_of(&f, BOB), "bob@z.org");
    assert_string_equal(setting(&f, "dkim.z.org"), "own");
    assert_true(has_attribute(&f, owner_alias(slice_str("team@z.org"))));
    assert_int_equal(domain_rename(&f, "z.org", "x.org", false), 0);
    fx_upkeep(&f);
    assert_string_equal(address_of(&f, BOB), "bob@x.org");
    assert_int_equal(login(&f, "bob@z.org"), BOB);
    fx_close(&f);
}

static void test_old_server_and_rename_exclude_each_other(void **state)
{
    struct fx f;
    (void)state;
    setup(&f);
    assert_int_equal(domain_alias(&f, "x.net", "x.org"), 0);
    assert_int_equal(fx_attribute_set(&f, "x.org", ATTRIBUTE_OLD_SERVER, "old.test"), 0);
    assert_int_equal(domain_rename(&f, "x.org", "z.org", false), ERR_CONFLICT);
    assert_int_equal(domain_rename(&f, "x.org", "x.net", true), ERR_CONFLICT);
    assert_int_equal(fx_attribute_set(&f, "x.org", ATTRIBUTE_OLD_SERVER, ""), 0);
    assert_int_equal(domain_rename(&f, "x.org", "z.org", false), 0);
    assert_int_equal(fx_attribute_set(&f, "z.org", ATTRIBUTE_OLD_SERVER, "old.test"), ERR_CONFLICT);
    assert_int_equal(fx_attribute_set(&f, "y.org", ATTRIBUTE_OLD_SERVER, "old.test"), 0);
    fx_upkeep(&f);
    assert_int_equal(fx_attribute_set(&f, "z.org", ATTRIBUTE_OLD_SERVER, "old.test"), 0);
    fx_close(&f);
}

static void test_list_senders_follow(void **state)
{
    struct fx f;
    (void)state;
    setup(&f);
    fx_alias(&f, "team@x.org", "eve@y.org", NULL);
    fx_alias(&f, "both@y.org", "eve@y.org", NULL);
    assert_int_equal(fx_attribute_set(&f, "team@x.org", ATTRIBUTE_LIST_SENDERS, "ann@x.org"), 0);
    assert_int_equal(fx_attribute_set(&f, "team@x.org", ATTRIBUTE_LIST_SEND_AS, "members"), 0);
    assert_int_equal(user_rename(&f, "ann@x.org", "lee@x.org", true), 0);
    assert_string_equal(fx_attributes(&f, "team@x.org", "", ""), "list.send_as=members list.senders=lee@x.org");
    assert_int_equal(domain_rename(&f, "x.org", "z.org", true), 0);
    do /* also after the steps have passed this alias */
        assert_int_equal(fx_attribute_set(&f, "both@y.org", ATTRIBUTE_LIST_SEND_AS, "bob@x.org"), 0);
    while (!step(&f));
    assert_string_equal(fx_attributes(&f, "team@z.org", "", ""), "list.send_as=members list.senders=lee@z.org");
    assert_string_equal(fx_attributes(&f, "both@y.org", "", ""), "list.send_as=bob@z.org");
    fx_close(&f);
}

static void test_scrub_finds_a_wrong_alias_list(void **state)
{
    struct fx f;
    struct sum128 digest;
    (void)state;
    setup(&f);
    domain_alias(&f, "x.net", "x.org");
    fx_setting(&f, "aliases.x.org", "", false);
    assert_int_equal(store_scrub(f.s, &digest), ERR_CORRUPT);
    fx_discard(&f);
}

/* ---- released addresses ---- */

static int64_t released(struct fx *f, const char *address)
{
    struct store_view *v;
    assert_int_equal(store_view_open(f->s, &v), 0);
    int64_t time = store_address_released(v, slice_str(address));
    store_view_close(&v);
    return time;
}

/* Lets an hour pass, and returns the new time in seconds. */
static int64_t later(struct fx *f)
{
    f->time_ms += (int64_t)3600 * 1000;
    return f->time_ms / 1000;
}

static void format_raise(struct fx *f, uint32_t format)
{
    Merlion__FormatRaise m = MERLION__FORMAT_RAISE__INIT;
    COMMAND(c, format_raise, FORMAT_RAISE, m);
    m.format = format;
    fx_format(f, format);
    assert_int_equal(fx_run(f, &c), 0);
}

/* Where an address leads that was written in that second. Empty: nowhere. */
static const char *followed(struct fx *f, int64_t written_s, const char *written)
{
    struct arena a = {0};
    struct store_view *v = view(f);
    struct slice address = slice_str(written);
    const bool leads = store_reference_follow(v, &a, (written_s + 1) * 1000, &address);
    const char *result = shown(f, &v, leads ? address : SLICE_LITERAL(""));
    arena_close(&a);
    return result;
}

static void test_references_to_removed_domains(void **state)
{
    struct fx f;
    (void)state;
    setup(&f);
    format_raise(&f, STORE_FORMAT_SAFE_DEFAULTS - 1);
    assert_int_equal(domain_alias(&f, "x.com", "x.org"), 0);
    assert_int_equal(domain_alias(&f, "x.net", "x.org"), 0);
    assert_int_equal(fx_alias(&f, "before@y.org", "ann@x.com", NULL), 0);
    const int64_t first = later(&f);
    (void)later(&f);
    assert_int_equal(domain_alias_remove(&f, "x.com"), 0);
    assert_string_equal(targets_of(&f, "before@y.org"), "ann@x.com");
    assert_string_equal(followed(&f, first, "ann@x.com"), "");

    /* Each forward takes a step of its own, so the sweep outlasts the command. */
    format_raise(&f, STORE_FORMAT_SAFE_DEFAULTS);
    fx_domain(&f, "z.org", "eve@y.org");
    forward_set(&f, ANN, "bob@x.net");
    forward_set(&f, BOB, "ann+tag@X.net");
    forward_set(&f, EVE, "any@z.org");
    assert_int_equal(fx_alias(&f, "team@y.org", "any@z.org", NULL), 0);
    assert_int_equal(domain_alias_remove(&f, "x.net"), 0);
    assert_int_equal(domain_alias(&f, "x.net", "y.org"), ERR_BUSY);
    assert_int_equal(domain_remove(&f, "z.org"), 0);
    assert_string_equal(targets_of(&f, "team@y.org"), "any@z.org");
    struct resolve_foreign remote;
    struct store_view *v = view(&f);
    assert_int_equal(store_resolve(v, slice_str("team@y.org"), &(uint64_t){0}, 1, &(unsigned){0}, &remote),
                     RESOLVE_UNKNOWN);
    store_view_close(&v);
    fx_upkeep(&f);
    assert_string_equal(targets_of(&f, "team@y.org"), "");
    assert_string_equal(forward_of(&f, ANN), "Far@away.org bob@x.org ");
    assert_string_equal(forward_of(&f, BOB), "Far@away.org ann+tag@x.org ");
    assert_string_equal(forward_of(&f, EVE), "Far@away.org ");

    assert_int_equal(domain_alias(&f, "x.net", "y.org"), 0);
    const int64_t second = later(&f);
    (void)later(&f);
    assert_int_equal(domain_rename(&f, "x.org", "w.org", true), 0);
    fx_upkeep(&f);
    assert_string_equal(followed(&f, first, "Ann@x.net"), "ann@w.org");
    assert_string_equal(followed(&f, first, "any@z.org"), "");
    assert_string_equal(followed(&f, second, "any@z.org"), "any@z.org");
    assert_int_equal(domain_alias_remove(&f, "x.net"), 0);
    assert_string_equal(followed(&f, first, "ann@x.net"), "");
    assert_string_equal(followed(&f, second, "eve@x.net"), "eve@y.org");
    fx_close(&f);
}

static void test_addresses_in_a_script_keep_their_dates(void **state)
{
    static const char *const texts[] = {"redirect \"a@x.org\";", "notify \"mailto:b@x.org?cc=A@x.org\"; # c@x.org",
                                        "# b@x.org a@x.org", "# b@x.org a@x.org c@x.org", "# b@x.org a@x.org c@x.org"};
    struct buf dates[5] = {0};
    struct dated_script script = {.text = slice_str(texts[0]), .modified_ms = 10};
    (void)state;
    for (int64_t i = 1; i < 5; i++) {
        assert_int_equal(script_confirmed_ms(&script), 0);
        script_dates_write(&script, slice_str(texts[i]), 10 + i, &dates[i]);
        script = (struct dated_script){slice_str(texts[i]), buf_slice(&dates[i]), 10 + i};
    }
    assert_int_equal(script_date_find(&script, slice_str("a@X.org")), 10);
    assert_int_equal(script_date_find(&script, slice_str("b@x.org")), 11);
    assert_int_equal(script_date_find(&script, slice_str("c@x.org")), 13);
    assert_int_equal(script_date_find(&script, slice_str("computed@x.org")), 10);
    assert_int_equal(script_confirmed_ms(&script), 14);
    for (size_t i = 0; i < 5; i++)
        buf_close(&dates[i]);
}

static void test_releases_are_recorded(void **state)
{
    struct fx f;
    (void)state;
    fx_open(&f);
    fx_format(&f, STORE_FORMAT_ADDRESS_RELEASE);
    fx_domain(&f, "x.org", NULL);
    fx_user(&f, "ann@x.org", 0);
    int64_t now = later(&f);
    assert_int_equal(user_rename(&f, "ann@x.org", "bea@x.org", true), 0);
    assert_true(released(&f, "ann@x.org") >= now);
    assert_int_equal(released(&f, "bea@x.org"), 0);
    now = later(&f);
    assert_int_equal(domain_alias(&f, "x.net", "x.org"), 0);
    assert_true(released(&f, "any@x.net") >= now);
    now = later(&f);
    assert_int_equal(domain_alias_remove(&f, "x.net"), 0);
    assert_true(released(&f, "any@x.net") >= now);
    assert_int_equal(released(&f, "any@x.org"), 0);
    now = later(&f);
    assert_int_equal(domain_rename(&f, "x.org", "z.org", false), 0);
    assert_true(released(&f, "any@x.org") >= now && released(&f, "ann@z.org") >= now);
    assert_int_equal(released(&f, "any@y.org"), 0);
    fx_upkeep(&f);
    now = later(&f);
    assert_int_equal(store_renew(f.s, now, 1), 0);
    assert_true(released(&f, "any@y.org") >= now);
    fx_close(&f);
}

static void test_releases_before_the_format_are_unknown(void **state)
{
    struct fx f;
    Merlion__MemberSet member = MERLION__MEMBER_SET__INIT;
    Merlion__FormatRaise raise = MERLION__FORMAT_RAISE__INIT;
    COMMAND(upgrade, member_set, MEMBER_SET, member);
    COMMAND(finalize, format_raise, FORMAT_RAISE, raise);
    (void)state;
    setup(&f);
    uint64_t settings = fx_records(&f, TABLE_SETTING);
    assert_int_equal(user_rename(&f, "ann@x.org", "bea@x.org", true), 0);
    assert_int_equal(fx_records(&f, TABLE_SETTING), settings);
    assert_int_equal(released(&f, "any@x.org"), INT64_MAX);
    member.id = 1;
    member.format_max = raise.format = STORE_FORMAT_ADDRESS_RELEASE;
    assert_int_equal(fx_run(&f, &upgrade), 0);
    int64_t now = later(&f);
    assert_int_equal(fx_run(&f, &finalize), 0);
    assert_in_range(released(&f, "any@x.org"), now, now + 60);
    fx_close(&f);
}

/* ---- the history of addresses ---- */

static uint64_t mark_of(struct fx *f)
{
    struct store_view *v;
    assert_int_equal(store_view_open(f->s, &v), 0);
    uint64_t mark = store_address_mark(v, SLICE_LITERAL("any@x.org"));
    store_view_close(&v);
    return mark;
}

static bool has_passed_on(struct fx *f, const char *address, uint64_t mark)
{
    struct store_view *v;
    assert_int_equal(store_view_open(f->s, &v), 0);
    bool has = store_address_has_passed_on(v, slice_str(address), mark);
    store_view_close(&v);
    return has;
}

static void history_setup(struct fx *f)
{
    fx_open(f);
    fx_format(f, STORE_FORMAT_ADDRESS_HISTORY);
    fx_domain(f, "x.org", NULL);
    fx_user(f, "ann@x.org", 0);
    fx_user(f, "bob@x.org", 0);
}

static void test_history_of_users(void **state)
{
    struct fx f;
    (void)state;
    history_setup(&f);
    assert_int_equal(user_rename(&f, "ann@x.org", "a@x.org", false), 0);
    assert_false(has_passed_on(&f, "ann@x.org", 0));
    assert_int_equal(user_rename(&f, "a@x.org", "ann@x.org", true), 0);
    assert_false(has_passed_on(&f, "ann@x.org", 0));
    assert_int_equal(user_rename(&f, "ann@x.org", "a@x.org", true), 0);
    assert_true(has_passed_on(&f, "ann@x.org", 0));
    uint64_t vacant = mark_of(&f);
    assert_int_equal(user_rename(&f, "bob@x.org", "ann@x.org", true), 0);
    for (int i = 0; i < 3; i++) { /* the second holder gives it up and regains it */
        assert_true(has_passed_on(&f, "ann@x.org", 0) && has_passed_on(&f, "ann+detail@x.org", 0));
        assert_false(has_passed_on(&f, "ann@x.org", vacant));
        assert_int_equal(user_rename(&f, "ann@x.org", "bob@x.org", true), 0);
        assert_int_equal(user_rename(&f, i < 2 ? "bob@x.org" : "a@x.org", "ann@x.org", true), 0);
    }
    assert_true(has_passed_on(&f, "ann@x.org", vacant));
    assert_int_equal(domain_rename(&f, "x.org", "z.org", false), 0);
    fx_upkeep(&f);
    assert_true(has_passed_on(&f, "ann@x.org", vacant) && has_passed_on(&f, "ann@z.org", vacant));
    assert_false(has_passed_on(&f, "bob@x.org", 0));
    fx_close(&f);
}

static void test_history_of_aliases(void **state)
{
    struct fx f;
    Merlion__UserRemove m = MERLION__USER_REMOVE__INIT;
    COMMAND(removal, user_remove, USER_REMOVE, m);
    (void)state;
    history_setup(&f);
    assert_int_equal(fx_alias(&f, "outer@x.org", "desk@x.org", NULL), 0);
    assert_int_equal(fx_alias(&f, "desk@x.org", "ann@x.org", NULL), 0);
    assert_int_equal(fx_alias(&f, "desk@x.org", "ann@x.org", "bob@x.org"), 0);
    assert_false(has_passed_on(&f, "desk@x.org", 0));
    assert_int_equal(fx_alias(&f, "desk@x.org", "bob@x.org", NULL), 0);
    assert_true(has_passed_on(&f, "desk@x.org", 0) && has_passed_on(&f, "outer@x.org", 0));
    uint64_t mark = mark_of(&f);
    assert_int_equal(fx_alias(&f, "desk@x.org", "ann@x.org", NULL), 0);
    assert_true(has_passed_on(&f, "desk@x.org", mark));
    mark = mark_of(&f);
    m.address = text("ann@x.org");
    assert_int_equal(fx_run(&f, &removal), 0);
    fx_upkeep(&f);
    assert_int_equal(fx_alias(&f, "desk@x.org", "bob@x.org", NULL), 0);
    assert_true(has_passed_on(&f, "desk@x.org", mark) && has_passed_on(&f, "ann@x.org", mark));
    fx_close(&f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_user_keeps_mail_and_can_be_renamed_back),
        cmocka_unit_test(test_references_follow_a_user),
        cmocka_unit_test(test_user_stays_journaled),
        cmocka_unit_test(test_refusals),
        cmocka_unit_test(test_needs_format),
        cmocka_unit_test(test_domain_alias),
        cmocka_unit_test(test_aliases_are_limited_and_keep_their_domain),
        cmocka_unit_test(test_domain_rename_is_invisible_at_each_step),
        cmocka_unit_test(test_relay_senders_follow_a_freed_domain),
        cmocka_unit_test(test_administration_during_a_domain_rename),
        cmocka_unit_test(test_old_server_and_rename_exclude_each_other),
        cmocka_unit_test(test_list_senders_follow),
        cmocka_unit_test(test_references_to_removed_domains),
        cmocka_unit_test(test_addresses_in_a_script_keep_their_dates),
        cmocka_unit_test(test_releases_are_recorded),
        cmocka_unit_test(test_history_of_users),
        cmocka_unit_test(test_history_of_aliases),
        cmocka_unit_test(test_releases_before_the_format_are_unknown),
        cmocka_unit_test(test_scrub_finds_a_wrong_alias_list),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
