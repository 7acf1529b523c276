/* Every part, table and attribute either moves with its domain or is declared here as staying; and no page grants too much. */
#include "base/varint.h"
#include "store/account_parts.h"
#include "store/address_history.h"
#include "store/address_release.h"
#include "store/grants.h"
#include "store/mirror/internal.h"
#include "store/ownership.h"
#include "store/safe_defaults.h"
#include "store/tables/global_id_schema.h"
#include "store/views/address.h"
#include "tests/unit/store/support_attributes.h"
#include "tests/unit/store/support_mirror.h"
#include "tests/unit/store/support_sieve.h"

#define ANN "ann@x.org"
#define BOB "bob@x.org"
#define OK(call) assert_int_equal(call, 0)
#define DOMAIN_OWNER owner_domain(SLICE_LITERAL(MX_DOMAIN))

static const char moved_attributes[] =
    "name shared-mailbox activity protocol.* room room.before-removal room.vacated app-passwords app-password-policy "
    "totp "
    "web.history pool "
    "credentials.revoked role-change login-networks network-refusal password-refusal "
    "directory.failed-binds secured secured.findings secured.item/* directory.id directory.password-stamp "
    "directory.state "
    "directory.reason directory.lock directory.quota directory.rename expire.* preference.* jmap.vacation "
    "import-items.* sender.* renamed reinstated leaver leaver.* list.senders list.send_as old-login directory.alias "
    "old_server "
    "suspended web.generation limit.quota limit.user_quota limit.users limit.rate usage.bytes usage.sent "
    "directory.ldap directory.oidc directory.failing directory.hold branding.company branding.logo totp-required "
    "spoofing spoofing-except impostors impostors-except phishing-reports former-owner/* list.id group-share/* "
    "limit.sending usage.today deleted-folder/* sending sending.stopped";
static const char staying_attributes[] = "one-time-link web.logins directory.passwords usage.users user-changes move.* "
                                         "migration.job migration.enroll migration.user/* migration.left/* "
                                         "migration.report/* "
                                         "dormant/* dormant-stamp/* dormant-references calendar-link/*";
static const char converted_attributes[] = "role/* api-token/* domain-id import-map.*"; /* by the tests below */
static const char cluster_attributes[] =
    "domain-renamed/* uptime.* probe.passed/* migration.changed pair.* handover.scan handover.receipt/* purge/* "
    "sending-stop/*";

static const char moved_tables[] =
    "ACCOUNT USAGE ADDRESS DOMAIN MAILBOX NAME MESSAGE RUNS CONTENT SUMMARY HASH NOTE SHARE SHARED "
    "READER RIGHTS SIEVE SCRIPT SIEVE_KEY SIEVE_EXPIRY SIEVE_COUNT SIEVE_DUE QUEUE_RATE";
/* These move too, but their numbers of rows differ, or other tests fill them. */
static const char other_moved_tables[] =
    "HOLDER ATTRIBUTE SETTING CHANGE EXPUNGED MARK ORIGIN UIDL KEPT OLDEST EMAIL EMAIL_DUE "
    "GLOBAL_ID DAV SCHEDULE AUDIT AUDIT_ID QUEUE QUEUE_LEG";
static const char staying_tables[] =
    "POSITION STATE MEMBER BOOT REQUEST CHORE RECENT OWNERSHIP QUEUE_ATTEMPT QUEUE_DUE QUEUE_LEASE "
    "QUEUE_NEXT DESTINATION QUEUE_STATE TIERING PACK LOCATION LINGER";

static const struct declared {
    const char *name;
    enum table table; /* TABLE_N: an attribute */
} declared[] = {
#define TABLE(name) {#name, TABLE_##name},
#define ATTRIBUTE(pattern) {pattern, TABLE_N},
#define PART(id, leave, reinstate, secure, owns) owns
#include "store/account/cluster.def"
#include "store/account_parts.def"
    {0},
};

static struct mx x;
static struct arena arena;

static bool is_in(const char *list, const char *name)
{
    for (struct slice rest = slice_str(list); rest.n > 0;)
        if (slice_eq(slice_word(&rest), slice_str(name)))
            return true;
    return false;
}

static int stores_open(void **state)
{
    (void)state;
    mx_open(&x, 0);
    x.items = 3;
    assert_true(fx_user(x.from, ANN, 0) && fx_user(x.from, BOB, 0));
    OK(fx_alias(x.from, "all@x.org", ANN, "Far@remote.example"));
    return 0;
}

static int stores_close(void **state)
{
    (void)state;
    mx_close(&x);
    arena_close(&arena);
    return 0;
}

static struct store_view *view_of(struct fx *f)
{
    struct store_view *v;
    OK(store_view_open(f->s, &v));
    store_view_show_copies(v);
    return v;
}

static uint64_t id_of(const char *address)
{
    return mx_account(x.from, address);
}

static uint64_t inbox(void)
{
    return fx_mailbox(x.from, id_of(ANN), "INBOX");
}

static int set(struct fx *f, struct attribute_owner owner, const char *name, struct slice value)
{
    Merlion__Command c = MERLION__COMMAND__INIT;
    attributes_command_add(&arena, attributes_command(&arena, &c), owner, slice_str(name), value);
    return fx_run(f, &c);
}

static struct slice get(struct fx *f, struct attribute_owner owner, const char *name)
{
    struct slice value;
    struct store_view *v = view_of(f);
    (void)store_attribute_get(v, owner, slice_str(name), &value);
    value = arena_copy(&arena, value);
    store_view_close(&v);
    return value;
}

static struct slice kept(struct buf *b)
{
    struct slice copy = arena_copy(&arena, buf_slice(b));
    buf_close(b);
    return copy;
}

/* ---- generated ---- */

static void everything_is_declared(void **state)
{
    (void)state;
    for (const struct declared *d = declared; d->name; d++) {
        if (is_in(moved_attributes, d->name) + is_in(staying_attributes, d->name) +
                is_in(converted_attributes, d->name) + is_in(cluster_attributes, d->name) +
                is_in(moved_tables, d->name) + is_in(other_moved_tables, d->name) + is_in(staying_tables, d->name) !=
            1)
            fail_msg("does %s move with its domain? It must not contain local ids or sealed secrets then", d->name);
        const struct account_part *part = account_part_of_table(d->table);
        if (part && !part->mirror && !is_in(moved_tables, d->name))
            fail_msg("the part %s does not mirror its table %s", part->name, d->name);
    }
}

static void attributes_visit(struct slice value, bool checks)
{
    const struct attribute_owner owners[] = {owner_account(id_of(ANN)), DOMAIN_OWNER, fx_owner("all@x.org")};
    for (const struct declared *d = declared; d->name; d++) {
        bool moves = is_in(moved_attributes, d->name);
        for (size_t i = 0; i < 3 && (moves || is_in(staying_attributes, d->name)); i++)
            if (!checks)
                OK(set(x.from, owners[i], d->name, value));
            else if (!slice_eq(get(x.from, owners[i], d->name), moves ? value : SLICE_LITERAL("")))
                fail_msg("%s of owner %zu", d->name, i);
    }
}

static void attributes_move_or_stay(void **state)
{
    (void)state;
    attributes_visit(SLICE_LITERAL("7"), false);
    mx_begin(&x);
    mx_sync(&x);
    attributes_visit(SLICE_LITERAL("8"), false);
    mx_switch(&x);
    attributes_visit(SLICE_LITERAL("8"), true);
    attributes_visit(SLICE_LITERAL(""), false);
    mx_move(&x);
    attributes_visit(SLICE_LITERAL(""), true);
}

static void share(const char *owner, const char *member, uint32_t rights)
{
    Merlion__Share m = MERLION__SHARE__INIT;
    m.address = text(owner);
    m.members = &(char *){text(member)};
    m.n_members = 1;
    m.rights = rights;
    m.end = !rights;
    COMMAND(c, share, SHARE, m);
    OK(fx_run(x.from, &c));
}

static void bob_reads(const char *uids)
{
    x.from->actor = id_of(BOB);
    OK(fx_flags(x.from, inbox(), uids, MERLION__STORE_FLAGS__MODE__ADD, 1, NULL, UINT64_MAX));
    x.from->actor = 0;
}

static void sieve_fill(const char *script, uint32_t seconds)
{
    char ann[24];
    struct fx_sieve delivery;
    (void)snprintf(ann, sizeof ann, "%llu", (unsigned long long)id_of(ANN));
    OK(fx_script_put(x.from, ann, "a", slice_str(script), SCRIPT_ACTIVE));
    OK(fx_script_put(x.from, MX_DOMAIN, "b", slice_str(script), SCRIPT_BEFORE));
    OK(fx_vacation(x.from, id_of(ANN), "away", script, 0));
    OK(fx_forward(x.from, id_of(ANN), BOB));
    fx_sieve_begin(&delivery, 5);
    Merlion__SieveEffects *effects = fx_sieve_effects(&delivery, &delivery.deliver, id_of(ANN));
    fx_sieve_duplicate(&delivery, effects, 1, seconds)->seen = fx_records(x.from, TABLE_SIEVE_KEY) > 0;
    fx_sieve_send(&delivery, effects, "far@remote.example");
    OK(fx_sieve_end(x.from, &delivery));

    /* The redirect is only for the sending rate. Queued, it would need a handover. */
    Merlion__QueueControl cancel = MERLION__QUEUE_CONTROL__INIT;
    cancel.action = MERLION__QUEUE_CONTROL__ACTION__CANCEL;
    cancel.items = (uint64_t[]){1, 2};
    cancel.n_items = 2;
    COMMAND(c, queue_control, QUEUE_CONTROL, cancel);
    OK(fx_run(x.from, &c));
}

static void tables_fill(void)
{
    Merlion__SetRights rights = MERLION__SET_RIGHTS__INIT;
    Merlion__SetNotes notes = MERLION__SET_NOTES__INIT;
    Merlion__Note note = MERLION__NOTE__INIT;
    share(ANN, BOB, STORE_RIGHTS_ALL);
    rights.mailbox = notes.mailbox = inbox();
    rights.member = text(BOB);
    rights.mode = MERLION__STORE_FLAGS__MODE__REMOVE;
    rights.rights = STORE_RIGHT_ADMIN;
    COMMAND(c, set_rights, SET_RIGHTS, rights);
    OK(fx_run(x.from, &c));
    note.name = text("/shared/comment");
    notes.notes = &(Merlion__Note *){&note};
    notes.n_notes = 1;
    COMMAND(d, set_notes, SET_NOTES, notes);
    OK(fx_run(x.from, &d));
    OK(fx_append(x.from, inbox(), 5, 9, 0, NULL));
    bob_reads("2,4");
    OK(fx_create(x.from, id_of(ANN), "Next")); /* its rows follow those of Bob's \Seen, on the source only */
    OK(fx_append(x.from, fx_mailbox(x.from, id_of(ANN), "Next"), 5, 1, 0, NULL));
    sieve_fill("keep;", 100);
}

/* mx_switch fails if the later rounds miss a change. */
static void tables_move(void **state)
{
    uint64_t before[TABLE_N];
    uint32_t unseen = 0;
    (void)state;
    for (unsigned t = 0; t < TABLE_N; t++)
        before[t] = fx_records(x.to, t);
    tables_fill();
    mx_begin(&x);
    mx_sync(&x);
    bob_reads("1,7");
    sieve_fill("stop;", 200);
    mx_switch(&x);
    for (const struct declared *d = declared; d->name; d++) {
        if (!is_in(moved_tables, d->name))
            continue;
        uint64_t rows = fx_records(x.to, d->table);
        if (rows == 0 || fx_records(x.from, d->table) != before[d->table] + rows)
            fail_msg("table %s, of %u rows", d->name, (unsigned)rows);
    }
    const uint64_t bob = id_of(BOB);
    const uint64_t mailbox = inbox();
    struct store_view *v = view_of(x.from);
    store_view_as(v, bob);
    for (uint32_t from = 1; store_unseen_count(v, mailbox, &from, &unseen);)
        continue;
    store_view_close(&v);
    assert_int_equal(unseen, 5);

    OK(fx_forward(x.from, id_of(ANN), NULL));
    mx_begin(&x);
    mx_sync(&x);
    OK(fx_rename(x.from, id_of(ANN), "INBOX", "Old"));
    mx_switch(&x);
    share(ANN, BOB, 0);
    mx_move(&x);
    assert_int_equal(fx_records(x.from, TABLE_SHARE), 0);
    assert_int_equal(fx_records(x.from, TABLE_SCRIPT), 3);
}

/* ---- converted values ---- */

static struct slice map_of_inbox(void)
{
    struct buf b = {0};
    const uint64_t numbers[] = {1, id_of(ANN), 12, inbox(), 5, 6};
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++)
        buf_put_varint(&b, numbers[i]);
    return kept(&b);
}

static void import_maps_follow_their_mailbox(void **state)
{
    (void)state;
    OK(set(x.from, owner_account(id_of(ANN)), "import-map.0", map_of_inbox()));
    mx_move(&x);
    assert_true(slice_eq(get(x.from, owner_account(id_of(ANN)), "import-map.0"), map_of_inbox()));
}

static int64_t released(const char *address)
{
    struct store_view *v = view_of(x.from);
    int64_t seconds = store_address_released(v, slice_str(address));
    store_view_close(&v);
    return seconds;
}

static void alias_reuse(void)
{
    Merlion__AliasRemove m = MERLION__ALIAS_REMOVE__INIT;
    m.address = text("all@x.org");
    COMMAND(c, alias_remove, ALIAS_REMOVE, m);
    OK(fx_run(x.from, &c));
    fx_upkeep(x.from);
    OK(fx_alias(x.from, "all@x.org", BOB, NULL));
}

static void releases_are_kept(void **state)
{
    (void)state;
    for (int i = 0; i < 2; i++) {
        int64_t before = released("all@x.org");
        x.from->time_ms += 5000;
        alias_reuse();
        int64_t after = released("all@x.org");
        x.to->time_ms = x.from->time_ms + 5000;
        mx_move(&x);
        assert_true(after > before && released("all@x.org") == after && released(ANN) == 0);
        assert_true(released("unused@x.org") > after);
    }
}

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

static void address_history_is_kept(void **state)
{
    (void)state;
    OK(fx_alias(x.from, "all@x.org", ANN, NULL));
    x.from->time_ms += 60000; /* the other cluster's clock is behind */
    alias_reuse();
    uint64_t mark = mark_of(x.from);
    for (int i = 0; i < 2; i++) {
        alias_reuse();
        mx_move(&x);
        assert_true(has_passed_on(x.from, "all@x.org", 0));
        assert_false(has_passed_on(x.from, "all@x.org", mark) || has_passed_on(x.from, "unused@x.org", 0));
        uint64_t arrived = mark_of(x.from);
        OK(fx_alias(x.from, "desk@x.org", ANN, NULL));
        OK(fx_alias(x.from, "desk@x.org", BOB, NULL));
        assert_true(has_passed_on(x.from, "desk@x.org", arrived));
    }
}

/* ---- grants ---- */

static const char *role_name(const char *address)
{
    return (const char *)role_key(id_of(address), arena_alloc(&arena, ROLE_KEY_SIZE)).p;
}

static struct slice grant_of(struct fx *f, const char *role, const char *domain, const char *second)
{
    struct buf b = {0};
    buf_put_u8(&b, GRANT_VERSION);
    buf_put_bytes(&b, slice_str(role));
    buf_put_u8(&b, domain != NULL);
    buf_put_u8(&b, (uint8_t)((domain != NULL) + (second != NULL)));
    for (; domain; domain = second, second = NULL) {
        buf_append_slice(&b, get(f, fx_owner(domain), DOMAIN_ID_ATTRIBUTE));
        buf_put_bytes(&b, slice_str(domain));
    }
    return kept(&b);
}

static struct slice token_of(struct slice grant, uint64_t maker)
{
    struct buf b = {0};
    token_record_encode(&(struct token_record){.created_by = SLICE_LITERAL("root"), .grant = grant, .maker = maker},
                        &b);
    return kept(&b);
}

static void grants_only_narrow(void **state)
{
    const struct attribute_owner cluster = owner_cluster();
    (void)state;
    OK(fx_domain(x.from, "z.org", ""));
    assert_true(fx_user(x.from, "zed@z.org", 0));
    share(ANN, "zed@z.org", STORE_RIGHTS_ALL);
    share("zed@z.org", BOB, STORE_RIGHTS_ALL);
    OK(fx_attribute_set(x.from, MX_DOMAIN, DOMAIN_ID_ATTRIBUTE, "xxxxxxxx"));
    OK(fx_attribute_set(x.from, "z.org", DOMAIN_ID_ATTRIBUTE, "zzzzzzzz"));
    struct slice everywhere = grant_of(x.from, "administrator", NULL, NULL);
    struct slice both = grant_of(x.from, "helpdesk", "z.org", MX_DOMAIN);
    OK(set(x.from, cluster, role_name(ANN), everywhere));
    OK(set(x.from, cluster, role_name(BOB), both));
    OK(set(x.from, cluster, "api-token/both", token_of(both, 0)));
    OK(set(x.from, cluster, "api-token/own", token_of(grant_of(x.from, "auditor", MX_DOMAIN, NULL), id_of(BOB))));
    OK(set(x.from, owner_account(id_of(ANN)), "leaver.api-token/all", token_of(everywhere, 0)));
    for (int is_back = 0; is_back < 2; is_back++) { /* the kept copy must not bring anything back */
        mx_begin(&x);
        mx_sync(&x);
        assert_int_equal(set(x.to, cluster, "api-token/own", SLICE_LITERAL("")), ERR_UNAVAILABLE);
        mx_switch(&x);
        assert_int_equal(fx_records(x.from, TABLE_SHARE), 0);
        assert_int_equal(get(x.from, cluster, role_name(ANN)).n, 0);
        assert_int_equal(get(x.from, owner_account(id_of(ANN)), "leaver.api-token/all").n, 0);
        assert_int_equal(get(x.from, cluster, "api-token/both").n > 0, is_back);
        assert_true(slice_eq(get(x.from, cluster, role_name(BOB)), grant_of(x.from, "helpdesk", MX_DOMAIN, NULL)));
        assert_true(slice_eq(get(x.from, cluster, "api-token/own"),
                             token_of(grant_of(x.from, "auditor", MX_DOMAIN, NULL), id_of(BOB))));
    }
    struct store_view *v = view_of(x.to);
    const struct ownership_change purge = {OWNERSHIP_PURGE,
                                           .version = store_ownership(v, SLICE_LITERAL(MX_DOMAIN)).version};
    Merlion__Command c = MERLION__COMMAND__INIT;
    store_view_close(&v);
    ownership_command(&arena, &c, SLICE_LITERAL(MX_DOMAIN), &purge);
    OK(fx_run(x.to, &c));
    fx_upkeep(x.to);
    assert_int_equal(get(x.to, cluster, "api-token/own").n, 0);
}

static void a_personal_token_expires_without_its_maker(void **state)
{
    static const char *const makers[] = {"token:laptop", TOKEN_PROGRAM_MARK "token:laptop"};
    static const char *const names[] = {"api-token/personal", "api-token/program"};
    (void)state;
    Merlion__FormatRaise raise = MERLION__FORMAT_RAISE__INIT;
    raise.format = STORE_FORMAT_SAFE_DEFAULTS;
    COMMAND(c, format_raise, FORMAT_RAISE, raise);
    for (size_t i = 0; i < 2; i++) {
        fx_format(&x.stores[i], raise.format);
        OK(fx_run(&x.stores[i], &c));
    }
    OK(fx_domain(x.from, "z.org", ""));
    struct token_record t = {.created_ms = 5, .maker = fx_user(x.from, "zed@z.org", 0)};
    OK(fx_attribute_set(x.from, MX_DOMAIN, DOMAIN_ID_ATTRIBUTE, "xxxxxxxx"));
    t.grant = grant_of(x.from, "auditor", MX_DOMAIN, NULL);
    for (size_t i = 0; i < 2; i++) {
        struct buf b = {0};
        t.created_by = slice_str(makers[i]);
        token_record_encode(&t, &b);
        OK(set(x.from, owner_cluster(), names[i], kept(&b)));
    }
    mx_begin(&x);
    mx_sync(&x);
    mx_switch(&x);
    for (size_t i = 0; i < 2; i++) {
        assert_true(token_record_decode(get(x.from, owner_cluster(), names[i]), &t));
        assert_int_equal(t.expires_ms, token_has_program_mark(&t) ? 0 : 5);
        assert_int_equal(token_has_program_mark(&t), i);
    }
}

static uint64_t global_of(const char *address)
{
    uint64_t local = mx_account(x.to, address);
    struct store_view *v = view_of(x.to);
    uint64_t global = id_global(view_reader(v), ID_ACCOUNT, 0, local);
    store_view_close(&v);
    return global;
}

/* Whether the target takes this item, as the only one of its section. */
static bool is_taken(const char *section, const char *user, struct slice key, struct slice value)
{
    struct buf page = {0};
    struct item item = {.it = {.key = key, .value = value}};
    const struct range range = {&(struct mirror_section){.name = section}, user ? global_of(user) : 0, .keys.from = key,
                                .items = {.at = &item, .n = 1}};
    mirror_head_write(&page, MIRROR_PAGE, (x.from->index + 1) * ENTRY_COMMANDS_MAX);
    mirror_range_write(&page, MIRROR_PAGE, &range);
    OK(mx_page(&x, kept(&page), false));
    return x.to->result->n_uids == 0;
}

static void pages_stay_within_the_domain(void **state)
{
    struct key k;
    struct buf b = {0};
    struct slice value;
    (void)state;
    OK(fx_attribute_set(x.from, MX_DOMAIN, DOMAIN_ID_ATTRIBUTE, "yyyyyyyy"));
    OK(fx_attribute_set(x.to, "y.org", DOMAIN_ID_ATTRIBUTE, "yyyyyyyy"));
    struct slice theirs = token_of(grant_of(x.to, "helpdesk", "y.org", NULL), 0);
    OK(set(x.to, owner_cluster(), "api-token/theirs", theirs));
    mx_begin(&x);
    mx_sync(&x);
    assert_false(is_taken("role", ANN, SLICE_LITERAL("role"), SLICE_LITERAL("administrator")));
    assert_true(is_taken("role", ANN, SLICE_LITERAL("role"), SLICE_LITERAL("helpdesk")));
    assert_false(is_taken("tokens", NULL, SLICE_LITERAL("api-token/theirs"), token_of(SLICE_LITERAL("auditor"), 0)));
    assert_true(is_taken("tokens", NULL, SLICE_LITERAL("api-token/new"), token_of(SLICE_LITERAL("auditor"), 0)));
    assert_false(is_taken("attributes", ANN, SLICE_LITERAL("leaver.api-token/t"), theirs));
    assert_false(is_taken("domain.names", NULL, SLICE_LITERAL("y.org"), SLICE_LITERAL("@x.org")));
    assert_true(is_taken("domain.names", NULL, SLICE_LITERAL("z.org"), SLICE_LITERAL("@x.org")));
    assert_false(is_taken("domain.dkim", NULL, SLICE_LITERAL("dkim.y.org"), SLICE_LITERAL("key")));
    assert_false(is_taken("aliases", NULL, SLICE_LITERAL("new@y.org\0"), SLICE_LITERAL(ANN)));
    record_share_write(&b, &(struct share_record){.id = 1, .rights = STORE_RIGHTS_ALL});
    value = kept(&b);
    assert_false(is_taken("shares", ANN, key_u64(&k, global_of("other@y.org")), value));
    assert_true(is_taken("shares", ANN, key_u64(&k, global_of(BOB)), value));

    assert_int_equal(fx_records(x.to, TABLE_SHARE), 1);
    assert_int_equal(fx_records(x.to, TABLE_ADDRESS), 4);
    assert_true(slice_eq(get(x.to, owner_cluster(), "api-token/theirs"), theirs));
    assert_int_equal(get(x.to, owner_account(mx_account(x.to, ANN)), "leaver.api-token/t").n, 0);
    struct store_view *v = view_of(x.to);
    assert_int_equal(store_setting_get(v, SLICE_LITERAL("dkim.y.org"), &value), ERR_NOTFOUND);
    store_view_close(&v);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, stores_open, stores_close)
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(everything_is_declared),
        TEST(attributes_move_or_stay),
        TEST(tables_move),
        TEST(import_maps_follow_their_mailbox),
        TEST(releases_are_kept),
        TEST(address_history_is_kept),
        TEST(grants_only_narrow),
        TEST(a_personal_token_expires_without_its_maker),
        TEST(pages_stay_within_the_domain),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
