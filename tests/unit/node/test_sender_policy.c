/* Block and allow entries, and the senders of distribution lists, against a real store. */
#include "store/safe_defaults.h"
#include "tests/unit/store/support_attributes.h"

#include "node/transport/senders/entry.h"
#include "node/transport/senders/match.h"
#include "node/transport/senders/policy.h"

enum { ANN = 1, BOB, CY, DI };

static void world_open(struct fx *f)
{
    fx_open(f);
    fx_format(f, STORE_FORMAT_SAFE_DEFAULTS - 1);
    assert_int_equal(fx_domain(f, "a.org", ""), 0);
    assert_int_equal(fx_user(f, "ann@a.org", 0), ANN);
    assert_int_equal(fx_user(f, "bob@a.org", 0), BOB);
    assert_int_equal(fx_user(f, "cy@a.org", 0), CY);
    assert_int_equal(fx_alias(f, "team@a.org", "bob@a.org", "Pat@far.example"), 0);
    assert_int_equal(fx_alias(f, "all@a.org", "ann@a.org", "team@a.org"), 0);
    assert_int_equal(fx_alias(f, "open@a.org", "cy@a.org", "all+x@a.org"), 0);
    assert_int_equal(fx_domain(f, "b.org", "all@a.org"), 0);
    assert_int_equal(fx_user(f, "di@b.org", 0), DI);
}

static void patterns_are_canonical(void **state)
{
    static const char *const cases[][2] = {
        {"Eve@Example.COM", "eve@example.com"},
        {"@example.com", "example.com"},
        {"b\xc3\xbc"
         "cher.example",
         "xn--bcher-kva.example"},
        {"192.0.2.7", "192.0.2.7/32"},
        {"::ffff:192.0.2.0/120", "192.0.2.0/24"},
        {"2001:DB8:0::/32", "2001:db8::/32"},
        {"192.0.2.7/24", NULL},
        {"192.0.2", NULL},
        {"*.example.com", NULL},
        {"two words", NULL},
        {"eve@", NULL},
        {"", NULL},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct buf out = {0};
        bool valid = sender_pattern_read(cases[i][0], &out) == NULL;
        if (valid != (cases[i][1] != NULL) || (valid && !slice_eq(buf_slice(&out), slice_str(cases[i][1]))))
            fail_msg("pattern %s", cases[i][0]);
        buf_close(&out);
    }
}

static void expect_entry(struct fx *f, struct sender_identity sender, uint64_t account, const char *expected)
{
    struct sender_matcher matcher = {.sender = &sender};
    char note[SENDER_NOTE_MAX] = "";
    assert_int_equal(store_view_open(f->s, &matcher.view), 0);
    struct sender_match match = sender_match_find(&matcher, SLICE_LITERAL("x@a.org"), account);
    sender_match_describe(&matcher, match, note, sizeof note);
    sender_matcher_close(&matcher);
    store_view_close(&matcher.view);
    assert_string_equal(note, expected);
}

#define UNAUTHENTICATED " has no effect: the sender is not authenticated by SPF or DKIM"
#define FORGED " has no effect: From fails DMARC or may be forged (for a list or forwarder, see mailctl sender trust)"

static void the_most_specific_entry_decides(void **state)
{
    static const char *const entries[][3] = {
        {"", "sender.spam.example", "block why"},  {"", "sender.ok@spam.example", "allow"},
        {"", "sender.192.0.2.0/23", "block"},      {"", "sender.192.0.2.128/25", "allow"},
        {"", "sender.2001:db8::/33", "block"},     {"", "sender.eve@far.example", "block"},
        {"b.org", "sender.spam.example", "allow"}, {"1", "sender.example", "block"},
    };
    struct fx f;
    (void)state;
    world_open(&f);
    for (size_t i = 0; i < sizeof entries / sizeof entries[0]; i++)
        assert_int_equal(fx_attribute_set(&f, entries[i][0], entries[i][1], entries[i][2]), 0);
    struct sender_identity s = {.client = "192.0.2.200", .envelope = "OK+1@Spam.Example."};
    expect_entry(&f, s, BOB,
                 "sender block spam.example for cluster; sender allow ok@spam.example for cluster" UNAUTHENTICATED);
    s.envelope_authenticated = true;
    expect_entry(&f, s, BOB, "sender allow ok@spam.example for cluster");
    expect_entry(&f, s, ANN, "sender block example for ann@a.org");
    expect_entry(&f, s, DI, "sender allow spam.example for b.org");
    s.forged = true;
    expect_entry(&f, s, DI, "sender block spam.example for cluster; sender allow spam.example for b.org" FORGED);
    s.forged = false;
    s.authors[s.author_n++] = "eve@far.example";
    expect_entry(&f, s, BOB, "sender block eve@far.example for cluster");

    s = (struct sender_identity){.client = "192.0.2.200", .envelope = "x@notspam.example"};
    expect_entry(&f, s, 0, "sender allow 192.0.2.128/25 for cluster");
    s.client = "192.0.3.1";
    expect_entry(&f, s, 0, "sender block 192.0.2.0/23 for cluster");
    s.client = "2001:db8:7fff::1";
    expect_entry(&f, s, 0, "sender block 2001:db8::/33 for cluster");
    s.client = "2001:db8:8000::1";
    expect_entry(&f, s, 0, "");
    s.envelope = "x@deep.down.spam.example";
    expect_entry(&f, s, 0, "sender block spam.example for cluster");
    fx_close(&f);
}

static void only_forwarders_pass_on_forged_mail(void **state)
{
    static const char *const entries[][3] = {
        {"1", "sender.list.example", "trust why"}, {"1", "sender.198.51.100.0/24", "trust"},
        {"2", "sender.list.example", "allow"},     {"2", "sender.192.0.2.7/32", "allow"},
        {"3", "sender.list.example", "allow"},     {"3", "sender.192.0.2.0/24", "allow"},
    };
    struct fx f;
    (void)state;
    world_open(&f);
    for (size_t i = 0; i < sizeof entries / sizeof entries[0]; i++)
        assert_int_equal(fx_attribute_set(&f, entries[i][0], entries[i][1], entries[i][2]), 0);
    struct sender_identity s = {.client = "192.0.2.7", .envelope = "dev@list.example", .forged = true};
    expect_entry(&f, s, ANN, "sender trust list.example for ann@a.org" UNAUTHENTICATED);
    expect_entry(&f, s, BOB, "sender allow list.example for bob@a.org" UNAUTHENTICATED);
    s.envelope_authenticated = true;
    expect_entry(&f, s, ANN, "sender trust list.example for ann@a.org");
    expect_entry(&f, s, BOB, "sender allow list.example for bob@a.org");
    expect_entry(&f, s, CY, "sender allow list.example for cy@a.org" FORGED);
    expect_entry(&f, s, DI, "");
    s.client = "192.0.2.8";
    expect_entry(&f, s, BOB, "sender allow list.example for bob@a.org" FORGED);
    s.envelope = "eve@other.example";
    s.authors[s.author_n++] = "dev@list.example";
    expect_entry(&f, s, ANN, "sender trust list.example for ann@a.org" UNAUTHENTICATED);
    s.client = "198.51.100.9";
    expect_entry(&f, s, ANN, "sender trust 198.51.100.0/24 for ann@a.org");
    fx_close(&f);
}

/* Spaces in `words` separate them. */
static void restrict_list(struct fx *f, const char *alias, const char *attribute, const char *words)
{
    struct arena arena = {0};
    Merlion__Command command;
    char *value = arena_str(&arena, slice_str(words));
    for (size_t i = 0; words[i]; i++)
        if (words[i] == ' ')
            value[i] = 0;
    attributes_command_add(&arena, attributes_command(&arena, &command), owner_alias(slice_str(alias)),
                           slice_str(attribute), slice_make(value, strlen(words)));
    assert_int_equal(fx_run(f, &command), 0);
    arena_close(&arena);
}

/* The number of targets that the sender reaches. */
static unsigned reached(struct fx *f, struct sender_identity sender, const char *address)
{
    static struct resolve_foreign remote;
    struct store_view *v;
    struct arena arena = {0};
    struct list_gate gate;
    uint64_t accounts[8];
    unsigned n = 0;
    assert_int_equal(store_view_open(f->s, &v), 0);
    sender_gate_init(&gate, v, &arena, &sender, GATE_LOOKUPS_LOOP);
    (void)store_resolve_gated(v, slice_str(address), &gate, accounts, 8, &n, &remote);
    store_view_close(&v);
    arena_close(&arena);
    return n + remote.count;
}

static struct sender_identity user(uint64_t account)
{
    return (struct sender_identity){.account = account};
}

static struct sender_identity author(const char *address, bool authenticated)
{
    return (struct sender_identity){.authors = {address}, .author_n = 1, .author_authenticated = authenticated};
}

static struct sender_identity relayed(const char *address)
{
    return (struct sender_identity){.relayed = true, .envelope = address};
}

/* A view remembers its answers, each for one list and one user, and no longer than it is open. */
static void memberships_are_remembered_by_a_view(void **state)
{
    struct fx f;
    struct store_view *v;
    (void)state;
    world_open(&f);
    for (int exists = 0; exists < 2; exists++) {
        assert_int_equal(store_view_open(f.s, &v), 0);
        for (int again = 0; again < 2; again++) {
            assert_true(store_list_has(v, SLICE_LITERAL("all@a.org"), ANN));
            assert_false(store_list_has(v, SLICE_LITERAL("all@a.org"), CY));
            assert_false(store_list_has(v, SLICE_LITERAL("team@a.org"), ANN));
            assert_int_equal(store_list_has(v, SLICE_LITERAL("new@a.org"), CY), exists);
        }
        store_view_close(&v);
        assert_true(exists || fx_alias(&f, "new@a.org", "cy@a.org", "bob@a.org") == 0);
    }
    fx_close(&f);
}

static void lists_admit_authenticated_senders(void **state)
{
    const struct sender_identity pending = {.unverified = true};
    struct fx f;
    (void)state;
    world_open(&f);
    assert_int_equal(reached(&f, author("x@far.example", false), "all@a.org"), 3);
    restrict_list(&f, "all@a.org", ATTRIBUTE_LIST_SENDERS, "members");
    assert_int_equal(reached(&f, user(BOB), "all@a.org"), 3);
    assert_int_equal(reached(&f, user(CY), "ALL+x@a.org"), 0);
    assert_int_equal(reached(&f, user(CY), "unknown@b.org"), 0);
    assert_int_equal(reached(&f, user(CY), "open@a.org"), 1);
    assert_int_equal(reached(&f, author("pat@far.example", true), "all@a.org"), 3);
    assert_int_equal(reached(&f, author("pat@far.example", false), "all@a.org"), 0);
    assert_int_equal(reached(&f, author("ann@a.org", true), "all@a.org"), 0);
    assert_int_equal(reached(&f, relayed("ann@a.org"), "all@a.org"), 0);
    assert_int_equal(reached(&f, pending, "all@a.org"), 3);

    restrict_list(&f, "all@a.org", ATTRIBUTE_LIST_SENDERS, "domain");
    assert_int_equal(reached(&f, user(CY), "all@a.org"), 3);
    assert_int_equal(reached(&f, user(DI), "all@a.org"), 0);
    assert_int_equal(reached(&f, pending, "all@a.org"), 0);

    restrict_list(&f, "all@a.org", ATTRIBUTE_LIST_SENDERS, "team@a.org di@b.org printer@a.org");
    assert_int_equal(reached(&f, user(BOB), "all@a.org"), 3);
    assert_int_equal(reached(&f, user(DI), "all@a.org"), 3);
    assert_int_equal(reached(&f, user(ANN), "all@a.org"), 0);
    assert_int_equal(reached(&f, relayed("printer@a.org"), "all@a.org"), 3);
    assert_int_equal(reached(&f, relayed("di@b.org"), "all@a.org"), 0);
    fx_close(&f);
}

static void refused_postmaster_mail_reaches_nobody_else(void **state)
{
    struct fx f;
    (void)state;
    world_open(&f);
    fx_setting(&f, "postmaster", "di@b.org", false);
    assert_int_equal(fx_alias(&f, "postmaster@a.org", "all@a.org", NULL), 0);
    assert_int_equal(fx_alias(&f, "twice@a.org", "all@a.org", "postmaster@a.org"), 0);
    assert_int_equal(fx_alias(&f, "other@a.org", "all@a.org", "postmaster@b.org"), 0);
    restrict_list(&f, "all@a.org", ATTRIBUTE_LIST_SENDERS, "members");
    assert_int_equal(reached(&f, user(BOB), "postmaster@a.org"), 3);
    assert_int_equal(reached(&f, user(CY), "postmaster@a.org"), 0);
    assert_int_equal(reached(&f, user(CY), "twice@a.org"), 0);
    assert_int_equal(reached(&f, user(CY), "other@a.org"), 1);
    fx_close(&f);
}

/* A bit for each account that may. */
static unsigned may_send_as(struct fx *f, const char *address)
{
    struct store_view *v;
    unsigned accounts = 0;
    assert_int_equal(store_view_open(f->s, &v), 0);
    for (unsigned id = ANN; id <= DI; id++)
        accounts |= (unsigned)store_address_belongs(v, id, slice_str(address)) << id;
    store_view_close(&v);
    return accounts;
}

static void sending_as_a_restricted_list_is_explicit(void **state)
{
    struct fx f;
    (void)state;
    world_open(&f);
    assert_int_equal(may_send_as(&f, "all@a.org"), 1 << ANN | 1 << BOB);
    restrict_list(&f, "all@a.org", ATTRIBUTE_LIST_SENDERS, "members");
    assert_int_equal(may_send_as(&f, "all+x@a.org"), 0);
    assert_int_equal(may_send_as(&f, "team@a.org"), 1 << BOB);
    restrict_list(&f, "all@a.org", ATTRIBUTE_LIST_SEND_AS, "cy@a.org");
    assert_int_equal(may_send_as(&f, "all@a.org"), 1 << CY);
    restrict_list(&f, "all@a.org", ATTRIBUTE_LIST_SEND_AS, "members di@b.org");
    assert_int_equal(may_send_as(&f, "all@a.org"), 1 << ANN | 1 << BOB | 1 << DI);
    fx_close(&f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(patterns_are_canonical),
        cmocka_unit_test(the_most_specific_entry_decides),
        cmocka_unit_test(only_forwarders_pass_on_forged_mail),
        cmocka_unit_test(memberships_are_remembered_by_a_view),
        cmocka_unit_test(lists_admit_authenticated_senders),
        cmocka_unit_test(refused_postmaster_mail_reaches_nobody_else),
        cmocka_unit_test(sending_as_a_restricted_list_is_explicit),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
