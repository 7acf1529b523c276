/* The references to a removed user, dead alias targets, and the target that stands for everyone. fx_close also scrubs the store. */
#include "store/account_names.h"
#include "store/dead_targets.h"
#include "store/dormant.h"
#include "store/everyone.h"
#include "store/lists.h"
#include "store/removal.h"
#include "store/safe_defaults.h"
#include "store/sieve.h"
#include "tests/unit/store/support_attributes.h"

enum { ANN = 1, BOB, EVE };

static void setup(struct fx *f, uint32_t format)
{
    fx_open(f);
    fx_format(f, format);
    fx_domain(f, "x.org", NULL);
    fx_domain(f, "y.org", NULL);
    assert_int_equal(fx_user(f, "ann@x.org", 0), ANN);
    assert_int_equal(fx_user(f, "bob@x.org", 0), BOB);
    assert_int_equal(fx_user(f, "eve@y.org", 0), EVE);
}

static int user_remove(struct fx *f, const char *address)
{
    Merlion__UserRemove m = MERLION__USER_REMOVE__INIT;
    COMMAND(c, user_remove, USER_REMOVE, m);
    m.address = text(address);
    return fx_run(f, &c);
}

static int alias_remove(struct fx *f, const char *address, bool keep_references)
{
    Merlion__AliasRemove m = MERLION__ALIAS_REMOVE__INIT;
    COMMAND(c, alias_remove, ALIAS_REMOVE, m);
    m.address = text(address);
    m.keep_references = keep_references;
    return fx_run(f, &c);
}

static int user_rename(struct fx *f, const char *from, const char *to)
{
    Merlion__UserRename m = MERLION__USER_RENAME__INIT;
    COMMAND(c, user_rename, USER_RENAME, m);
    m.from = text(from);
    m.to = text(to);
    return fx_run(f, &c);
}

static int domain_rename(struct fx *f, const char *from, const char *to)
{
    Merlion__DomainRename m = MERLION__DOMAIN_RENAME__INIT;
    COMMAND(c, domain_rename, DOMAIN_RENAME, m);
    m.from = text(from);
    m.to = text(to);
    return fx_run(f, &c);
}

static int forward_set(struct fx *f, uint64_t account, const char *target, const char *other, uint64_t if_version)
{
    Merlion__ForwardSet m = MERLION__FORWARD_SET__INIT;
    COMMAND(c, forward_set, FORWARD_SET, m);
    m.account = account;
    m.targets = (char *[]){text(target), text(other)};
    m.n_targets = other ? 2 : 1;
    m.if_version = if_version;
    return fx_run(f, &c);
}

/* More targets than one step of the sweep reads, between the aliases a@ and z@. */
static void directory_enlarge(struct fx *f)
{
    static char names[1000][24];
    char *targets[1000];
    char alias[24];
    for (unsigned i = 0; i < 1000; i++)
        (void)snprintf(targets[i] = names[i], sizeof names[i], "r%u@away.org", i);
    for (unsigned i = 0; i < 12; i++) {
        Merlion__AliasAdd m = MERLION__ALIAS_ADD__INIT;
        COMMAND(c, alias_add, ALIAS_ADD, m);
        (void)snprintf(m.address = alias, sizeof alias, "m%u@x.org", i);
        m.targets = targets;
        m.n_targets = 1000;
        assert_int_equal(fx_run(f, &c), 0);
    }
}

static struct store_view *view(struct fx *f)
{
    struct store_view *v;
    assert_int_equal(store_view_open(f->s, &v), 0);
    return v;
}

/* Closes the view. NUL bytes become commas. */
static const char *shown(struct fx *f, struct store_view *v, struct slice value)
{
    for (size_t i = 0; i < value.n; i++)
        f->text[i] = (char)(value.p[i] ? value.p[i] : ',');
    f->text[value.n] = 0;
    store_view_close(&v);
    return f->text;
}

static const char *targets(struct fx *f, const char *alias)
{
    struct store_view *v = view(f);
    struct slice value;
    assert_int_equal(store_alias_find(v, slice_str(alias), &value), 0);
    return shown(f, v, value);
}

static const char *setting(struct fx *f, const char *name)
{
    struct store_view *v = view(f);
    struct slice value;
    return shown(f, v, store_setting_get(v, slice_str(name), &value) == 0 ? value : SLICE_LITERAL("(unset)"));
}

static const char *forward(struct fx *f, uint64_t account)
{
    struct store_view *v = view(f);
    struct store_sieve s;
    struct store_forward found = {0};
    if (store_sieve_get(v, &(struct script_owner){.kind = SCRIPT_OWNER_ACCOUNT, .account = account}, &s) == 0 &&
        s.forward)
        assert_int_equal(store_forward_get(v, s.forward, &found), 0);
    return shown(f, v, found.targets);
}

/* The number of accounts that a message from this user (0: anonymous) reaches. */
static unsigned reached(struct fx *f, const char *address, uint64_t sender)
{
    struct store_view *v = view(f);
    struct list_gate gate = {
        .sender = sender ? LIST_SENDER_USER : LIST_SENDER_PENDING, .account = sender, .lookups = 100};
    struct store_list *l = store_list_begin(v, slice_str(address), 100000, NULL);
    uint64_t *accounts;
    unsigned n;
    store_list_gate_set(l, &gate);
    while (store_list_go_on(l, v))
        continue;
    (void)store_list_end(&l, &accounts, &n);
    mem_free(accounts);
    store_view_close(&v);
    return n;
}

static void references_make(struct fx *f)
{
    fx_alias(f, "team@x.org", "ann+team@x.org", "bob@x.org");
    fx_alias(f, "own@y.org", "ann@x.org", NULL);
    fx_alias(f, "ann+own@x.org", "bob@x.org", NULL);
    fx_alias(f, "other@x.org", "ann+own@x.org", "anna@x.org");
    fx_attribute_set(f, "team@x.org", ATTRIBUTE_LIST_SENDERS, "ann@x.org");
    fx_attribute_set(f, "team@x.org", ATTRIBUTE_LIST_SEND_AS, "ann@x.org");
    fx_attribute_set(f, "2", "sender.ann@x.org", "allow");
    fx_attribute_set(f, "", "sender.ann@x.org", "trust list");
    fx_attribute_set(f, "y.org", "sender.ann@x.org", "block");
    fx_domain(f, "y.org", "ann@x.org");
    forward_set(f, BOB, "Ann@X.org", "far@away.org", 0);
    forward_set(f, EVE, "ann@x.org", NULL, 0);
    fx_setting(f, "postmaster", "ann@x.org", false);
    fx_setting(f, "journal.to", "ann@x.org", false);
    fx_setting(f, "journal.of", "ann@x.org", false);
    fx_setting(f, "relay.senders", "Ann@x.org", false);
    fx_setting(f, "relay.networks", "10.0.0.1 senders=ann@x.org rate=5\n10.0.0.2 senders=<>,ann+a@x.org,x.org", false);
    fx_setting(f, "queue.sources", "ann@x.org 192.0.2.1; @x.org 192.0.2.2\nbob@x.org 192.0.2.3", false);
}

static void references_go(uint32_t format, bool is_alias)
{
    struct fx f;
    setup(&f, format);
    if (is_alias)
        assert_int_equal(user_rename(&f, "ann@x.org", "lee@x.org"), 0);
    references_make(&f);
    fx_attribute_set(&f, "x.org", "spoofing-except", "away.org ann@x.org");
    assert_int_equal(is_alias ? alias_remove(&f, "ann@x.org", false) : user_remove(&f, "ann@x.org"), 0);
    assert_int_equal(fx_alias(&f, "ann@x.org", "eve@y.org", NULL), ERR_BUSY);
    fx_upkeep(&f);
    assert_true(fx_user(&f, "ann@x.org", 0));
    assert_string_equal(targets(&f, "team@x.org"), "bob@x.org");
    assert_string_equal(targets(&f, "own@y.org"), "");
    assert_string_equal(targets(&f, "other@x.org"), "ann+own@x.org,anna@x.org");
    assert_string_equal(fx_attributes(&f, "team@x.org", "", ""), "list.send_as=none list.senders=none");
    assert_string_equal(fx_attributes(&f, "2", "", ""), "");
    assert_string_equal(fx_attributes(&f, "", "", ""), "");
    assert_string_equal(fx_attributes(&f, "y.org", "", ""), "sender.ann@x.org=block");
    assert_string_equal(fx_attributes(&f, "x.org", "", ""), format < STORE_FORMAT_ALIAS_REMOVAL
                                                                ? "spoofing-except=away.org ann@x.org"
                                                                : "spoofing-except=away.org");
    assert_string_equal(forward(&f, BOB), "far@away.org,");
    assert_string_equal(forward(&f, EVE), "");
    assert_string_equal(setting(&f, "postmaster"), "(unset)");
    assert_string_equal(setting(&f, "journal.to"), "none");
    assert_string_equal(setting(&f, "journal.of"), "none");
    assert_string_equal(setting(&f, "relay.senders"), "none");
    assert_string_equal(setting(&f, "relay.networks"), "10.0.0.1 senders=none rate=5\n10.0.0.2 senders=<>,x.org");
    assert_string_equal(setting(&f, "queue.sources"), "@x.org 192.0.2.2\nbob@x.org 192.0.2.3");
    assert_int_equal(reached(&f, "unknown@y.org", 0) + reached(&f, "team@x.org", 0) + reached(&f, "team@x.org", BOB),
                     0);
    fx_close(&f);
}

static void test_references_go(void **state)
{
    (void)state;
    references_go(STORE_FORMAT_REMOVAL, false);
    references_go(STORE_FORMAT_ALIAS_REMOVAL, false);
    references_go(STORE_FORMAT_ALIAS_REMOVAL, true);
}

static void test_references_to_an_alias_stay(void **state)
{
    static const struct {
        uint32_t format;
        const char *alias;
        bool keep;
    } cases[] = {{STORE_FORMAT_ALIAS_REMOVAL - 1, "old@x.org", false},
                 {STORE_FORMAT_ALIAS_REMOVAL, "old@x.org", true},
                 {STORE_FORMAT_ALIAS_REMOVAL, "postmaster@x.org", false}};
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct fx f;
        setup(&f, cases[i].format);
        fx_alias(&f, cases[i].alias, "ann@x.org", NULL);
        fx_alias(&f, "team@x.org", cases[i].alias, NULL);
        assert_int_equal(alias_remove(&f, cases[i].alias, cases[i].keep), 0);
        fx_upkeep(&f);
        assert_string_equal(targets(&f, "team@x.org"), cases[i].alias);
        fx_close(&f);
    }
}

/* ---- dormant references ---- */

/* ann@x.org is an alias of lee@x.org, with every kind of reference, and is removed. */
static void dormant_setup(struct fx *f, uint32_t format)
{
    setup(f, format);
    assert_int_equal(user_rename(f, "ann@x.org", "lee@x.org"), 0);
    references_make(f);
    fx_alias(f, "outer@x.org", "own@y.org", "bob@x.org");
    fx_attribute_set(f, "x.org", "spoofing-except", "away.org ann@x.org");
    assert_int_equal(alias_remove(f, "ann@x.org", false), 0);
    fx_upkeep(f);
    assert_string_equal(setting(f, "journal.to"), "none");
    assert_string_equal(targets(f, "outer@x.org"), "bob@x.org");
}

static bool alias_inherits(struct fx *f, const char *alias, const char *target)
{
    assert_int_equal(fx_alias(f, alias, target, NULL), 0);
    fx_upkeep(f);
    return strcmp(setting(f, "journal.of"), alias) == 0;
}

static const char *attribute(struct fx *f, struct attribute_owner owner, const char *name)
{
    struct store_view *v = view(f);
    struct slice value;
    (void)store_attribute_get(v, owner, slice_str(name), &value);
    return shown(f, v, value);
}

static void test_dormant_references_return(void **state)
{
    struct fx f;
    (void)state;
    dormant_setup(&f, STORE_FORMAT_DORMANT);
    assert_true(alias_inherits(&f, "ann@x.org", "lee@x.org"));
    assert_string_equal(targets(&f, "team@x.org"), "bob@x.org,ann+team@x.org");
    assert_string_equal(targets(&f, "own@y.org"), "ann@x.org");
    assert_string_equal(targets(&f, "outer@x.org"), "bob@x.org,own@y.org");
    assert_string_equal(attribute(&f, owner_alias(slice_str("team@x.org")), ATTRIBUTE_LIST_SENDERS), "ann@x.org");
    assert_string_equal(attribute(&f, owner_alias(slice_str("team@x.org")), ATTRIBUTE_LIST_SEND_AS), "ann@x.org");
    assert_string_equal(attribute(&f, owner_account(BOB), "sender.ann@x.org"), "allow");
    assert_string_equal(attribute(&f, owner_cluster(), "sender.ann@x.org"), "trust list");
    assert_string_equal(attribute(&f, owner_domain(slice_str("x.org")), "spoofing-except"), "away.org ann@x.org");
    assert_string_equal(forward(&f, BOB), "far@away.org,Ann@x.org,");
    assert_string_equal(forward(&f, EVE), "ann@x.org,");
    assert_string_equal(setting(&f, "postmaster"), "ann@x.org");
    assert_string_equal(setting(&f, "journal.to"), "ann@x.org");
    assert_string_equal(setting(&f, "relay.senders"), "Ann@x.org");
    assert_string_equal(setting(&f, "relay.networks"),
                        "10.0.0.1 senders=ann@x.org rate=5\n10.0.0.2 senders=<>,x.org,ann+a@x.org");
    assert_string_equal(setting(&f, "queue.sources"), "@x.org 192.0.2.2\nbob@x.org 192.0.2.3\nann@x.org 192.0.2.1");
    assert_int_equal(reached(&f, "unknown@y.org", 0), 1);
    assert_string_equal(fx_attributes(&f, "x.org", DORMANT_ATTRIBUTE, ""), "");
    assert_string_equal(fx_attributes(&f, "y.org", DORMANT_ATTRIBUTE, ""), "");
    fx_close(&f);
}

static void test_only_a_former_target_inherits(void **state)
{
    struct fx f;
    (void)state;
    dormant_setup(&f, STORE_FORMAT_DORMANT - 1);
    assert_false(alias_inherits(&f, "ann@x.org", "lee@x.org"));
    fx_close(&f);

    /* The account counts, not its address. */
    dormant_setup(&f, STORE_FORMAT_DORMANT);
    assert_int_equal(user_rename(&f, "lee@x.org", "kim@x.org"), 0);
    assert_int_equal(alias_remove(&f, "lee@x.org", false), 0);
    assert_true(fx_user(&f, "lee@x.org", 0));
    assert_false(alias_inherits(&f, "ann@x.org", "lee@x.org"));
    assert_string_equal(targets(&f, "own@y.org"), "");
    assert_true(alias_inherits(&f, "ann@x.org", "kim@x.org"));
    fx_close(&f);

    /* What referred to a user in between does not become the alias's. */
    dormant_setup(&f, STORE_FORMAT_DORMANT);
    assert_true(fx_user(&f, "ann@x.org", 0));
    fx_alias(&f, "later@x.org", "ann@x.org", "bob@x.org");
    assert_int_equal(user_remove(&f, "ann@x.org"), 0);
    assert_true(alias_inherits(&f, "ann@x.org", "lee@x.org"));
    assert_string_equal(targets(&f, "later@x.org"), "bob@x.org");
    fx_close(&f);

    dormant_setup(&f, STORE_FORMAT_DORMANT);
    assert_int_equal(domain_rename(&f, "x.org", "x.net"), 0);
    fx_upkeep(&f);
    assert_true(alias_inherits(&f, "ann@x.net", "lee@x.net"));
    assert_string_equal(targets(&f, "team@x.net"), "bob@x.net,ann+team@x.net");
    fx_close(&f);
}

static void test_replaced_places_stay_as_they_are(void **state)
{
    struct fx f;
    (void)state;
    dormant_setup(&f, STORE_FORMAT_DORMANT);
    fx_setting(&f, "journal.to", "bob@x.org", false);
    fx_setting(&f, "relay.senders", "none", false);
    fx_alias(&f, "team@x.org", "eve@y.org", NULL);
    fx_attribute_set(&f, "team@x.org", ATTRIBUTE_LIST_SEND_AS, "bob@x.org");
    fx_attribute_set(&f, "", "sender.ann@x.org", "block");
    fx_attribute_set(&f, "3", "secured", "1");
    fx_domain(&f, "y.org", "eve@y.org");
    forward_set(&f, BOB, "other@away.org", NULL, 0);
    assert_true(alias_inherits(&f, "ann@x.org", "lee@x.org"));
    assert_string_equal(setting(&f, "journal.to"), "bob@x.org");
    assert_string_equal(setting(&f, "relay.senders"), "none");
    assert_string_equal(targets(&f, "team@x.org"), "eve@y.org");
    assert_string_equal(attribute(&f, owner_alias(slice_str("team@x.org")), ATTRIBUTE_LIST_SEND_AS), "bob@x.org");
    assert_string_equal(attribute(&f, owner_cluster(), "sender.ann@x.org"), "block");
    assert_string_equal(forward(&f, BOB), "other@away.org,");
    assert_string_equal(forward(&f, EVE), "");
    fx_close(&f);
}

/* A script removes all its aliases and adds them again, in any order. */
static void test_several_aliases_return(void **state)
{
    static const char *const names[] = {"a@x.org", "z@x.org"};
    (void)state;
    for (size_t first = 0; first < 2; first++) {
        struct fx f;
        setup(&f, STORE_FORMAT_DORMANT);
        directory_enlarge(&f);
        fx_alias(&f, names[0], "ann@x.org", NULL);
        fx_alias(&f, names[1], "far@away.org", NULL);
        fx_alias(&f, "both@x.org", names[0], names[1]);
        fx_setting(&f, "journal.to", "both@x.org", false);
        forward_set(&f, BOB, names[0], names[1], 0);
        assert_int_equal(alias_remove(&f, names[0], false) | alias_remove(&f, names[1], false), 0);
        fx_upkeep(&f);
        assert_string_equal(setting(&f, "journal.to"), "none");
        for (size_t i = 0; i < 2; i++)
            assert_int_equal(fx_alias(&f, names[i ^ first], i ^ first ? "Far@away.org" : "ann@x.org", NULL), 0);
        fx_upkeep(&f);
        for (size_t i = 0; i < 2; i++) {
            assert_non_null(strstr(targets(&f, "both@x.org"), names[i]));
            assert_non_null(strstr(forward(&f, BOB), names[i]));
        }
        assert_string_equal(setting(&f, "journal.to"), "both@x.org");
        fx_close(&f);
    }
}

/* An alias without references leaves no record, and the removal of one prunes those that have expired. */
static void test_dormant_references_expire(void **state)
{
    struct fx f;
    (void)state;
    dormant_setup(&f, STORE_FORMAT_DORMANT);
    f.time_ms += (int64_t)(DORMANT_DAYS + 1) * 24 * 3600 * 1000;
    fx_upkeep(&f);
    assert_false(alias_inherits(&f, "ann@x.org", "lee@x.org"));
    assert_string_not_equal(fx_attributes(&f, "x.org", DORMANT_ATTRIBUTE, ""), "");
    assert_int_equal(alias_remove(&f, "other@x.org", false), 0);
    assert_string_equal(fx_attributes(&f, "x.org", DORMANT_ATTRIBUTE, ""), "");
    fx_close(&f);
}

/* Each condition alone refuses the removal, but only from format 4. */
static void test_conditional_removal(void **state)
{
    static const struct {
        uint64_t account;
        const char *record;
        uint64_t messages, bytes;
        bool holds;
    } cases[] = {{BOB, "left", 0, 0, false}, {ANN, "leaving", 0, 0, false}, {ANN, "", 0, 0, false},
                 {ANN, "left", 1, 0, false}, {ANN, "left", 0, 1, false},    {ANN, "left", 0, 0, true}};
    (void)state;
    for (uint32_t format = STORE_FORMAT_REMOVAL - 1; format <= STORE_FORMAT_REMOVAL; format++)
        for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
            struct fx f;
            Merlion__Attribute record = MERLION__ATTRIBUTE__INIT;
            Merlion__UserRemove m = MERLION__USER_REMOVE__INIT;
            COMMAND(c, user_remove, USER_REMOVE, m);
            setup(&f, format);
            fx_attribute_set(&f, "1", "leaver", "left");
            record.name = (ProtobufCBinaryData){strlen("leaver"), (uint8_t *)text("leaver")};
            record.value = (ProtobufCBinaryData){strlen(cases[i].record), (uint8_t *)text(cases[i].record)};
            m.address = text("ann@x.org");
            m.if_account = cases[i].account;
            m.if_attribute = &record;
            m.has_if_usage = true;
            m.if_messages = cases[i].messages;
            m.if_bytes = cases[i].bytes;
            bool removes = cases[i].holds || format < STORE_FORMAT_REMOVAL;
            assert_int_equal(fx_run(&f, &c), removes ? 0 : ERR_CONFLICT);
            assert_int_equal(user_remove(&f, "ann@x.org"), removes ? ERR_NOTFOUND : 0);
            fx_close(&f);
        }
}

static void test_older_format_is_unchanged(void **state)
{
    struct fx f;
    (void)state;
    setup(&f, STORE_FORMAT_REMOVAL - 1);
    references_make(&f);
    fx_alias(&f, "all@x.org", "*@x.org", NULL);
    assert_int_equal(user_remove(&f, "ann@x.org"), 0);
    fx_upkeep(&f);
    assert_string_equal(targets(&f, "own@y.org"), "ann@x.org");
    assert_string_equal(setting(&f, "journal.of"), "ann@x.org");
    assert_int_equal(reached(&f, "all@x.org", 0), 0);
    assert_int_equal(forward_set(&f, BOB, "eve@y.org", NULL, 1), 0);
    fx_close(&f);
}

static void test_address_waits_for_the_sweep(void **state)
{
    struct fx f;
    (void)state;
    setup(&f, STORE_FORMAT_REMOVAL);
    directory_enlarge(&f);
    fx_alias(&f, "a@x.org", "ann@x.org", "bob@x.org");
    fx_alias(&f, "z@x.org", "ann@x.org", "eve@y.org");
    assert_int_equal(user_remove(&f, "ann@x.org"), 0);
    assert_string_equal(targets(&f, "z@x.org"), "ann@x.org,eve@y.org");
    assert_int_equal(user_remove(&f, "bob@x.org"), 0); /* the sweep has passed a@ */
    fx_reopen(&f);
    assert_int_equal(fx_user(&f, "ann@x.org", 0), 0);
    assert_int_equal(fx_alias(&f, "bob@x.org", "eve@y.org", NULL), ERR_BUSY);
    assert_int_equal(user_rename(&f, "eve@y.org", "ann@x.org"), ERR_BUSY);
    assert_int_equal(domain_rename(&f, "x.org", "z.org"), ERR_BUSY);
    assert_true(fx_user(&f, "new@x.org", 0));
    fx_upkeep(&f);
    assert_string_equal(targets(&f, "a@x.org"), "");
    assert_string_equal(targets(&f, "z@x.org"), "eve@y.org");
    assert_true(fx_user(&f, "ann@x.org", 0) && fx_user(&f, "bob@x.org", 0));
    fx_close(&f);
}

/* The lists sort before the aliases that they name, so that one pass is not enough. */
static void other_addresses_go(bool is_large)
{
    struct fx f;
    struct store_account ann;
    setup(&f, STORE_FORMAT_REMOVAL);
    if (is_large)
        directory_enlarge(&f);
    fx_alias(&f, "z@x.org", "ann@x.org", NULL);
    fx_alias(&f, "c@x.org", "z+c@x.org", "ann@x.org");
    fx_alias(&f, "b@x.org", "c@x.org", "bob@x.org");
    fx_alias(&f, "a@x.org", "b@x.org", NULL);
    fx_alias(&f, "loop@x.org", "pool@x.org", "ann@x.org");
    fx_alias(&f, "pool@x.org", "loop@x.org", NULL);
    fx_attribute_set(&f, "b@x.org", ATTRIBUTE_LIST_SENDERS, "z@x.org");
    fx_attribute_set(&f, "b@x.org", ATTRIBUTE_LIST_SEND_AS, "c@x.org");
    fx_setting(&f, "journal.to", "c@x.org", false);
    forward_set(&f, BOB, "z@x.org", "far@away.org", 0);
    forward_set(&f, EVE, "c@x.org", "away@far.org", 0);
    struct store_view *v = view(&f);
    assert_int_equal(store_account_get(v, ANN, &ann), 0);
    assert_true(store_text_leads_only_to(v, SLICE_LITERAL("C+x@x.org"), &ann));
    assert_false(store_text_leads_only_to(v, SLICE_LITERAL("a@x.org"), &ann));
    assert_false(store_text_leads_only_to(v, SLICE_LITERAL("loop@x.org"), &ann));
    store_view_close(&v);

    assert_int_equal(user_remove(&f, "ann@x.org"), 0);
    while (targets(&f, "z@x.org")[0]) {
        Merlion__Upkeep m = MERLION__UPKEEP__INIT;
        COMMAND(c, upkeep, UPKEEP, m);
        assert_int_equal(fx_run(&f, &c), 0);
    }
    fx_reopen(&f);
    assert_int_equal(fx_alias(&f, "z@x.org", "eve@y.org", NULL), ERR_BUSY);
    fx_upkeep(&f);
    assert_int_equal(fx_alias(&f, "z@x.org", "eve@y.org", NULL), 0);
    assert_string_equal(targets(&f, "c@x.org"), "");
    assert_string_equal(targets(&f, "b@x.org"), "bob@x.org");
    assert_string_equal(targets(&f, "a@x.org"), "b@x.org");
    assert_string_equal(fx_attributes(&f, "b@x.org", "", ""), "list.send_as=none list.senders=none");
    assert_string_equal(setting(&f, "journal.to"), "none");
    assert_string_equal(forward(&f, BOB), "far@away.org,");
    assert_string_equal(forward(&f, EVE), "away@far.org,");
    fx_close(&f);
}

static void test_other_addresses_go(void **state)
{
    (void)state;
    other_addresses_go(false);
    other_addresses_go(true);
}

static void test_new_target_ends_old_login(void **state)
{
    (void)state;
    for (uint32_t format = STORE_FORMAT_OLD_LOGIN - 1; format <= STORE_FORMAT_OLD_LOGIN; format++) {
        struct fx f;
        setup(&f, format);
        fx_alias(&f, "old@x.org", "ann@x.org", NULL);
        fx_attribute_set(&f, "old@x.org", OLD_LOGIN_ATTRIBUTE, "1");
        assert_int_equal(fx_alias(&f, "old@x.org", "Ann@x.org", NULL), 0);
        assert_string_equal(fx_attributes(&f, "old@x.org", "", ""), "old-login=1");
        assert_int_equal(fx_alias(&f, "old@x.org", "bob@x.org", NULL), 0);
        assert_string_equal(fx_attributes(&f, "old@x.org", "", ""),
                            format < STORE_FORMAT_OLD_LOGIN ? "old-login=1" : "");
        fx_close(&f);
    }
}

static void test_removal_during_a_domain_rename(void **state)
{
    struct fx f;
    (void)state;
    setup(&f, STORE_FORMAT_REMOVAL);
    directory_enlarge(&f);
    fx_alias(&f, "z@x.org", "ann@x.org", "bob@x.org");
    assert_int_equal(domain_rename(&f, "x.org", "a.org"), 0);
    assert_int_equal(user_remove(&f, "ann@a.org"), 0);
    fx_upkeep(&f);
    assert_string_equal(targets(&f, "z@a.org"), "bob@a.org");
    assert_true(fx_user(&f, "ann@a.org", 0));
    fx_close(&f);
}

static void test_freed_domain_name(void **state)
{
    (void)state;
    for (unsigned i = 0; i < 4; i++) {
        struct fx f;
        Merlion__DomainRename m = MERLION__DOMAIN_RENAME__INIT;
        COMMAND(c, domain_rename, DOMAIN_RENAME, m);
        uint32_t format = STORE_FORMAT_ALIAS_REMOVAL - i / 2;
        setup(&f, format);
        directory_enlarge(&f);
        references_make(&f);
        fx_attribute_set(&f, "x.org", "spoofing-except", "sub.x.org X.org");
        m.from = text("x.org");
        m.to = text("a.org");
        m.no_alias = i % 2 == 0;
        assert_int_equal(fx_run(&f, &c), 0);
        fx_upkeep(&f);
        bool ended = m.no_alias && format == STORE_FORMAT_ALIAS_REMOVAL;
        assert_string_equal(fx_attributes(&f, "2", "", ""), ended ? "" : "sender.ann@x.org=allow");
        assert_string_equal(fx_attributes(&f, "a.org", "", ""),
                            ended ? "spoofing-except=sub.x.org" : "spoofing-except=sub.x.org X.org");
        assert_string_equal(setting(&f, "relay.senders"), ended ? "none" : "Ann@x.org");
        assert_int_equal(strstr(setting(&f, "relay.networks"), "x.org") == NULL, ended);
        assert_string_equal(fx_attributes(&f, "y.org", "", ""), "sender.ann@x.org=block");
        assert_string_equal(targets(&f, "own@y.org"), "ann@a.org");
        assert_string_equal(forward(&f, EVE), "ann@a.org,");
        if (m.no_alias) {
            fx_domain(&f, "x.org", NULL);
            assert_true(fx_user(&f, "ann@x.org", 0));
        }
        fx_close(&f);
    }
}

static void test_alert_recipients(void **state)
{
    static const char before[] = "Ann+pager@x.org eve@y.org bob@x.org";
    (void)state;
    for (uint32_t format = STORE_FORMAT_ALIAS_REMOVAL - 1; format <= STORE_FORMAT_ALIAS_REMOVAL; format++) {
        struct fx f;
        bool is_place = format == STORE_FORMAT_ALIAS_REMOVAL;
        setup(&f, format);
        fx_setting(&f, "alert.to", before, false);
        assert_int_equal(user_rename(&f, "ann@x.org", "lee@x.org"), 0);
        assert_int_equal(user_remove(&f, "bob@x.org"), 0);
        assert_int_equal(domain_rename(&f, "y.org", "z.org"), 0);
        fx_upkeep(&f);
        assert_string_equal(setting(&f, "alert.to"), is_place ? "lee+pager@x.org eve@z.org" : before);
        assert_int_equal(user_remove(&f, "lee@x.org") | user_remove(&f, "eve@z.org"), 0);
        assert_string_equal(setting(&f, "alert.to"), is_place ? "(unset)" : before);
        fx_close(&f);
    }
}

static void test_conditions(void **state)
{
    struct fx f;
    Merlion__Setting one = MERLION__SETTING__INIT;
    Merlion__Settings m = MERLION__SETTINGS__INIT;
    COMMAND(c, settings, SETTINGS, m);
    (void)state;
    setup(&f, STORE_FORMAT_REMOVAL);
    one.name = "check.except";
    one.value = (ProtobufCBinaryData){1, (uint8_t *)text("a")};
    one.has_expected = true;
    m.set = (Merlion__Setting *[]){&one};
    m.n_set = 1;
    assert_int_equal(fx_run(&f, &c), 0);
    assert_int_equal(fx_run(&f, &c), ERR_CONFLICT);
    one.expected = one.value;
    assert_int_equal(fx_run(&f, &c), 0);
    assert_int_equal(forward_set(&f, BOB, "eve@y.org", NULL, 0), 0);
    uint64_t version = f.result->id;
    assert_int_equal(forward_set(&f, BOB, "ann@x.org", NULL, version), 0);
    assert_int_equal(forward_set(&f, BOB, "far@away.org", NULL, version), ERR_CONFLICT);
    fx_close(&f);
}

static void test_everyone(void **state)
{
    enum { MORE = 2500 }; /* more than one call of store_list_go_on takes */
    struct fx f;
    char address[24];
    (void)state;
    setup(&f, STORE_FORMAT_EVERYONE);
    fx_alias(&f, "all@x.org", "*@x.org", NULL);
    fx_alias(&f, "spy@y.org", "*@x.org", NULL);
    assert_int_equal(reached(&f, "all@x.org", 0), 2);
    assert_int_equal(reached(&f, "spy@y.org", 0) + reached(&f, "*@x.org", 0), 0);
    for (unsigned i = 0; i < MORE; i++) {
        (void)snprintf(address, sizeof address, "u%u@x.org", i);
        fx_user(&f, address, 0);
    }
    fx_attribute_set(&f, "all@x.org", ATTRIBUTE_LIST_SENDERS, "members");
    fx_attribute_set(&f, "2", "leaver", "{}");
    fx_attribute_set(&f, "4", "shared-mailbox", "1");
    assert_int_equal(reached(&f, "all@x.org", ANN), MORE);
    assert_int_equal(reached(&f, "all@x.org", BOB) + reached(&f, "all@x.org", EVE) + reached(&f, "all@x.org", 0), 0);
    assert_int_equal(domain_rename(&f, "x.org", "a.org"), 0);
    for (unsigned i = 0; i < 3; i++) { /* some users have the new name */
        Merlion__Upkeep m = MERLION__UPKEEP__INIT;
        COMMAND(c, upkeep, UPKEEP, m);
        assert_int_equal(fx_run(&f, &c), 0);
        assert_int_equal(reached(&f, "all@a.org", ANN), MORE);
    }
    fx_upkeep(&f);
    assert_string_equal(targets(&f, "all@a.org"), "*@a.org");
    assert_int_equal(reached(&f, "all@x.org", ANN), MORE);
    fx_close(&f);
}

static bool dead_note(void *arg, struct slice alias, unsigned live, unsigned dead)
{
    if (dead > 0)
        buf_printf(arg, "%.*s %u/%u ", (int)alias.n, (const char *)alias.p, live, dead);
    return dead > 0;
}

static const char *dead_found(struct fx *f, struct store_forward_search *search, unsigned steps)
{
    struct store_view *v = view(f);
    struct buf found = {0};
    store_dead_targets_search(v, search, steps, dead_note, &found);
    shown(f, v, buf_slice(&found));
    buf_close(&found);
    return f->text;
}

static void test_dead_targets(void **state)
{
    struct fx f;
    struct store_forward_search search = {0};
    (void)state;
    setup(&f, STORE_FORMAT_EVERYONE);
    directory_enlarge(&f);
    fx_domain(&f, "y.org", "eve@y.org");
    fx_alias(&f, "fine@x.org", "*@x.org", "caught@y.org");
    fx_alias(&f, "z@x.org", "gone@x.org", "ann+a@x.org");
    assert_string_equal(dead_found(&f, &search, 8000), "");
    assert_string_equal(dead_found(&f, &search, 8000), "z@x.org 1/1 ");
    fx_alias(&f, "a@x.org", "gone@x.org", NULL);
    assert_string_equal(dead_found(&f, &search, 20000), "z@x.org 1/1 a@x.org 0/1 ");
    fx_close(&f);
}

static int user_reinstate(struct fx *f, uint64_t account, const char *address)
{
    Merlion__UserReinstate m = MERLION__USER_REINSTATE__INIT;
    COMMAND(c, user_reinstate, USER_REINSTATE, m);
    m.account = account;
    m.address = text(address);
    return fx_run(f, &c);
}

/* In a large directory, where the sweep and the return take several steps. */
static void test_removed_user_returns(void **state)
{
    struct fx f;
    (void)state;
    setup(&f, STORE_FORMAT_SAFE_DEFAULTS);
    directory_enlarge(&f);
    fx_alias(&f, "a@x.org", "ann@x.org", NULL);
    fx_alias(&f, "z@x.org", "a@x.org", "bob@x.org");
    assert_int_equal(forward_set(&f, EVE, "Ann@x.org", NULL, 0), 0);
    assert_int_equal(forward_set(&f, ANN, "bob@x.org", "far@away.org", 0), 0);
    assert_int_equal(user_remove(&f, "ann@x.org"), 0);
    (void)fx_deliver(&f, 1, (uint64_t[]){ANN}, 1);
    assert_string_equal(fx_uids(&f, fx_mailbox(&f, ANN, "INBOX")), "");
    assert_int_equal(user_reinstate(&f, ANN, "new@x.org"), ERR_BUSY);
    fx_upkeep(&f);
    assert_string_equal(targets(&f, "z@x.org"), "bob@x.org");
    fx_scrub(&f);

    assert_true(fx_user(&f, "ann@x.org", 0));
    assert_int_equal(domain_rename(&f, "x.org", "x.net"), 0);
    fx_upkeep(&f);
    assert_int_equal(user_reinstate(&f, ANN, "ann@x.net"), ERR_EXISTS);
    assert_int_equal(user_reinstate(&f, ANN, "new@x.net"), 0);
    fx_upkeep(&f);
    assert_string_equal(targets(&f, "a@x.net"), "new@x.net");
    assert_string_equal(targets(&f, "z@x.net"), "bob@x.net,a@x.net");
    assert_string_equal(forward(&f, EVE), "new@x.net,");
    assert_string_equal(forward(&f, ANN), "bob@x.net,far@away.org,");
    fx_close(&f);
}

static void test_removed_user_expires(void **state)
{
    struct fx f;
    (void)state;
    setup(&f, STORE_FORMAT_SAFE_DEFAULTS);
    assert_int_equal(fx_deliver(&f, 1, (uint64_t[]){ANN, BOB}, 2), 0);
    assert_int_equal(user_remove(&f, "ann@x.org"), 0);
    f.time_ms += INT64_C(2) * 24 * 3600 * 1000;
    assert_int_equal(user_remove(&f, "bob@x.org"), 0);
    f.time_ms += INT64_C(13) * 24 * 3600 * 1000;
    fx_domain(&f, "z.org", NULL);
    fx_upkeep(&f);
    assert_int_equal(user_reinstate(&f, ANN, "ann@x.org"), ERR_NOTFOUND);
    assert_int_equal(user_reinstate(&f, BOB, "bob@x.org"), 0);
    assert_string_equal(fx_uids(&f, fx_mailbox(&f, BOB, "INBOX")), "1");
    fx_close(&f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_references_go),
        cmocka_unit_test(test_dormant_references_return),
        cmocka_unit_test(test_only_a_former_target_inherits),
        cmocka_unit_test(test_replaced_places_stay_as_they_are),
        cmocka_unit_test(test_several_aliases_return),
        cmocka_unit_test(test_dormant_references_expire),
        cmocka_unit_test(test_references_to_an_alias_stay),
        cmocka_unit_test(test_older_format_is_unchanged),
        cmocka_unit_test(test_address_waits_for_the_sweep),
        cmocka_unit_test(test_other_addresses_go),
        cmocka_unit_test(test_new_target_ends_old_login),
        cmocka_unit_test(test_removal_during_a_domain_rename),
        cmocka_unit_test(test_freed_domain_name),
        cmocka_unit_test(test_alert_recipients),
        cmocka_unit_test(test_conditions),
        cmocka_unit_test(test_conditional_removal),
        cmocka_unit_test(test_removed_user_returns),
        cmocka_unit_test(test_removed_user_expires),
        cmocka_unit_test(test_everyone),
        cmocka_unit_test(test_dead_targets),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
