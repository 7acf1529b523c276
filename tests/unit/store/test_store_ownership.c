/* The fence, the hiding and the purge of domains that move (store/ownership.h). tests/ownership checks the protocol. */
#include "store/attributes.h"
#include "store/domain_place.h"
#include "store/ownership_review.h"
#include "store/pair_route.h"
#include "store/tables/schema.h"
#include "tests/unit/store/support_email.h"

#define DOMAIN SLICE_LITERAL("x.org")
#define OK(status) assert_int_equal(status, 0)

enum { PEER = 7, MOVE = 9 };

static struct fx f;
static uint64_t ann, bob, inbox; /* ann and her inbox move; bob stays */

static int setup(void **state)
{
    (void)state;
    Merlion__DomainAliasAdd alias = MERLION__DOMAIN_ALIAS_ADD__INIT;
    COMMAND(c, domain_alias_add, DOMAIN_ALIAS_ADD, alias);
    alias.name = text("alias.org");
    alias.domain = text("x.org");
    fx_open_steps(&f, 4);
    fx_format(&f, STORE_FORMAT_OWNERSHIP);
    OK(fx_domain(&f, "x.org", "") || fx_domain(&f, "y.org", "") || fx_run(&f, &c));
    ann = fx_user(&f, "ann@x.org", 0);
    bob = fx_user(&f, "bob@y.org", 0);
    inbox = fx_mailbox(&f, ann, "INBOX");
    OK(fx_alias(&f, "all@x.org", "ann@x.org", "bob@y.org") || fx_alias(&f, "all@y.org", "ann@x.org", NULL));
    return fx_deliver(&f, 1, (uint64_t[]){ann, bob}, 2);
}

static int teardown(void **state)
{
    (void)state;
    fx_close(&f);
    return 0;
}

static struct ownership record(void)
{
    struct store_view *v;
    OK(store_view_open(f.s, &v));
    const struct ownership o = store_ownership(v, DOMAIN);
    store_view_close(&v);
    return o;
}

static int change_from(uint64_t peer, enum ownership_action action)
{
    struct arena a = {0};
    Merlion__Command c = MERLION__COMMAND__INIT;
    const uint64_t epoch = record().epoch + (action == OWNERSHIP_RECEIVE);
    const uint64_t version = action == OWNERSHIP_RECEIVE ? MOVE : record().version;
    ownership_command(&a, &c, DOMAIN, &(struct ownership_change){action, version, epoch, peer, MOVE, 0});
    int rc = fx_run(&f, &c);
    arena_close(&a);
    return rc;
}

static int change(enum ownership_action action)
{
    return change_from(PEER, action);
}

static void give_away(void)
{
    OK(change(OWNERSHIP_OFFER) || change(OWNERSHIP_FREEZE) || change(OWNERSHIP_SWITCH) || change(OWNERSHIP_SETTLE));
}

static bool is_among(const char *name, const char *words)
{
    for (struct slice rest = slice_str(words); rest.n > 0;)
        if (slice_eq(slice_word(&rest), slice_str(name)))
            return true;
    return false;
}

/* A message of any type that names ann, her inbox or her domain wherever it can. */
static void *message_make(struct arena *a, const ProtobufCMessageDescriptor *type)
{
    char *m = arena_alloc(a, type->sizeof_message);
    protobuf_c_message_init(type, m);
    for (unsigned i = 0; i < type->n_fields; i++) {
        const ProtobufCFieldDescriptor *d = &type->fields[i];
        void *at = m + d->offset;
        if (!is_among(d->name, "account accounts mailbox source address name from owner changes set"))
            continue;
        if (d->label == PROTOBUF_C_LABEL_REPEATED) {
            *(size_t *)(void *)(m + d->quantifier_offset) = 1;
            void **array = at;
            at = *array = arena_alloc(a, sizeof(uint64_t));
        }
        const char *domain = type == &merlion__setting__descriptor ? "dkim.alias.org" : "X.org";
        if (d->type == PROTOBUF_C_TYPE_UINT64)
            *(uint64_t *)at = strstr(d->name, "account") ? ann : inbox;
        else if (d->type == PROTOBUF_C_TYPE_MESSAGE)
            *(void **)at = message_make(a, d->descriptor);
        else if (d->type == PROTOBUF_C_TYPE_STRING)
            *(const char **)at =
                strstr(type->name, "Domain") || strstr(type->name, "Setting") ? domain : "Ann@alias.org";
    }
    return m;
}

static void every_command_is_fenced(void)
{
    const ProtobufCMessageDescriptor *type = &merlion__command__descriptor;
    struct arena a = {0};
    for (const ProtobufCFieldDescriptor *d = type->fields; d < type->fields + type->n_fields; d++) {
        if (!(d->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) || strstr(d->name, "pack_") || strstr(d->name, "queue_") ||
            is_among(d->name, "member_set member_remove format_raise upkeep told_only audit_append tiering_set "
                              "body_recall ownership_change mirror_page") ||
            is_among(d->name, "user_reinstate")) /* of a later format */
            continue;
        Merlion__Command c = MERLION__COMMAND__INIT;
        c.op_case = d->id;
        c.settings = message_make(&a, d->descriptor); /* any member of the union */
        if (is_among(d->name, "object_only submission_delay"))
            c.object = message_make(&a, &merlion__object_set__descriptor);
        if (fx_run(&f, &c) != ERR_UNAVAILABLE || !f.result->fenced)
            fail_msg("%s passes the fence in state %s", d->name, ownership_state_name(record().state));
    }
    arena_close(&a);
    assert_int_equal(fx_deliver(&f, 2, (uint64_t[]){bob, ann}, 2), ERR_UNAVAILABLE);
}

static void test_fence(void **state)
{
    (void)state;
    const enum ownership_action way[] = {OWNERSHIP_FREEZE, OWNERSHIP_SWITCH, OWNERSHIP_SETTLE, OWNERSHIP_RECEIVE,
                                         OWNERSHIP_DISCARD};
    OK(change(OWNERSHIP_OFFER) || fx_deliver(&f, 3, &ann, 1));
    for (unsigned i = 0; i < sizeof way / sizeof *way; i++) {
        OK(change(way[i]));
        every_command_is_fenced();
        OK(fx_deliver(&f, 4 + i, &bob, 1));
    }
}

static bool alias_add(void *list, struct slice address, struct slice targets)
{
    buf_printf(list, "%.*s %zu;", (int)address.n, (const char *)address.p, targets.n);
    return true;
}

/* aliases: each with the length of its targets. */
static void visible_expect(bool is_visible, const char *aliases)
{
    struct store_view *v;
    struct store_account a;
    struct buf list = {0};
    OK(store_view_open(f.s, &v));
    assert_int_equal(store_account_get(v, ann, &a) == 0, is_visible);
    assert_int_equal(store_account_find(v, SLICE_LITERAL("ann@alias.org"), &a) == 0, is_visible);
    assert_int_equal(store_domain_place(v, SLICE_LITERAL("Alias.org")) == DOMAIN_HERE, is_visible);
    store_alias_each(v, SLICE_LITERAL(""), alias_add, &list);
    buf_append_byte(&list, 0);
    assert_string_equal((const char *)buf_slice(&list).p, aliases);
    buf_close(&list);
    store_view_close(&v);
}

static void test_purge_leaves_references_and_defers_late_mail(void **state)
{
    (void)state;
    give_away();
    visible_expect(false, "all@y.org 9;");
    fx_scrub(&f);
    assert_int_equal(change_from(PEER + 1, OWNERSHIP_RECEIVE), ERR_CONFLICT);
    OK(change(OWNERSHIP_PURGE));
    fx_upkeep(&f);
    assert_int_equal(record().state, OWNERSHIP_AWAY);
    assert_int_equal(fx_records(&f, TABLE_ACCOUNT), 1);
    assert_int_equal(fx_records(&f, TABLE_MESSAGE), 1);
    assert_int_equal(fx_records(&f, TABLE_DOMAIN), 1);
    visible_expect(false, "all@y.org 9;");
    assert_int_equal(fx_deliver(&f, 2, &ann, 1), ERR_UNAVAILABLE);
    assert_int_equal(fx_domain(&f, "x.org", ""), ERR_UNAVAILABLE);
}

static void test_claim_renews_identifiers(void **state)
{
    (void)state;
    const uint32_t before = fx_info(&f, inbox).uidvalidity;
    give_away();
    OK(change(OWNERSHIP_CLAIM));
    every_command_is_fenced();
    fx_upkeep(&f);
    visible_expect(true, "all@x.org 19;all@y.org 9;");
    assert_true(fx_info(&f, inbox).uidvalidity > before);
    OK(fx_deliver(&f, 2, &ann, 1));
}

static void test_epoch_outlasts_a_rename(void **state)
{
    (void)state;
    Merlion__DomainRename rename = MERLION__DOMAIN_RENAME__INIT;
    COMMAND(c, domain_rename, DOMAIN_RENAME, rename);
    rename.from = text("x.org");
    rename.to = text("z.org");
    OK(change(OWNERSHIP_OFFER));
    assert_int_equal(fx_run(&f, &c), ERR_UNAVAILABLE);
    c.id = NULL;
    OK(change(OWNERSHIP_CANCEL) || fx_run(&f, &c));
    assert_int_equal(record().epoch, 1);
}

static void test_timed_work_waits_only_in_that_domain(void **state)
{
    (void)state;
    const uint64_t users[] = {ann, bob};
    fx_keep_days(&f, 1);
    for (unsigned i = 0; i < 2; i++) {
        const struct fx_change snooze = {
            .replace = true, .add = {fx_mailbox(&f, users[i], "Archive")}, .snooze_ms = f.time_ms + 60000};
        fx_email_build(&f, users[i]);
        OK(fx_deliver(&f, 2, &users[i], 1) || fx_expunge(&f, fx_mailbox(&f, users[i], "INBOX"), "2", true));
        OK(fx_email(&f, users[i], 1, snooze));
    }
    OK(change(OWNERSHIP_OFFER) || change(OWNERSHIP_FREEZE));
    f.time_ms += days_ms(2);
    fx_keep_days(&f, 1);
    fx_upkeep(&f);
    assert_string_equal(fx_kept(&f, ann), "INBOX 2");
    assert_string_equal(fx_kept(&f, bob), "");
    assert_int_equal(fx_info(&f, inbox).exists, 0);
    assert_int_equal(fx_info(&f, fx_mailbox(&f, bob, "INBOX")).exists, 1);
    OK(change(OWNERSHIP_THAW));
    fx_upkeep(&f);
    assert_string_equal(fx_kept(&f, ann), "");
    assert_int_equal(fx_info(&f, inbox).exists, 1);
}

static void test_work_in_steps_and_the_freeze_wait_for_each_other(void **state)
{
    (void)state;
    Merlion__UserRemove removal = MERLION__USER_REMOVE__INIT;
    COMMAND(c, user_remove, USER_REMOVE, removal);
    removal.address = text("bob@y.org");
    fx_keep_days(&f, 1);
    OK(fx_append(&f, fx_mailbox(&f, ann, "Sent"), 2, 1, 0, NULL) || fx_delete(&f, ann, "Sent") ||
       change(OWNERSHIP_OFFER));
    assert_int_equal(change(OWNERSHIP_FREEZE), ERR_BUSY);
    fx_upkeep(&f);
    OK(change(OWNERSHIP_FREEZE) || fx_run(&f, &c));
    visible_expect(true, "all@x.org 19;all@y.org 9;");
    OK(change(OWNERSHIP_CANCEL));
    fx_upkeep(&f);
    visible_expect(true, "all@x.org 9;all@y.org 9;");
}

static void test_restore_fences_only_a_paired_cluster(void **state)
{
    (void)state;
    struct arena a = {0};
    struct store_position position;
    Merlion__Command pair = MERLION__COMMAND__INIT;
    attributes_command_add(&a, attributes_command(&a, &pair), owner_cluster(), SLICE_LITERAL(PAIR_PEER_PREFIX "7"),
                           DOMAIN);
    for (unsigned is_paired = 0; is_paired < 2; is_paired++) {
        OK(change(OWNERSHIP_OFFER) || change(OWNERSHIP_FREEZE) || store_renew(f.s, f.time_ms / 1000 + 1, 1));
        store_position(f.s, &position);
        f.index = position.index;
        assert_int_equal(record().state, OWNERSHIP_HERE);
        assert_int_equal(fx_deliver(&f, 2, &bob, 1), is_paired ? ERR_UNAVAILABLE : 0);
        OK(is_paired ? 0 : fx_run(&f, &pair));
    }
    every_command_is_fenced();
    arena_close(&a);
}

static void test_restore_ends_the_lineage_of_a_removed_domain(void **state)
{
    (void)state;
    give_away();
    OK(change(OWNERSHIP_PURGE));
    fx_upkeep(&f);
    OK(change(OWNERSHIP_RECEIVE) || change(OWNERSHIP_ACTIVATE)); /* without data, as after domain remove */
    assert_int_equal(record().lineage, MOVE);
    OK(store_renew(f.s, f.time_ms / 1000 + 1, 1));
    assert_int_equal(record().lineage, 0);
}

/* The route after the owner has reported that it lacks the domain, at that epoch. */
static uint64_t route_after_denial(uint64_t epoch)
{
    struct arena a = {0};
    struct store_view *v;
    Merlion__Command c = MERLION__COMMAND__INIT;
    Merlion__AttributesSet *set = attributes_command(&a, &c);
    attributes_command_add(&a, set, owner_cluster(), SLICE_LITERAL(PAIR_PEER_PREFIX "0000000000000007"), DOMAIN);
    OK(store_view_open(f.s, &v));
    pair_route_put(&a, set, v, DOMAIN, (struct pair_route){.epoch = epoch});
    store_view_close(&v);
    OK(fx_run(&f, &c) || store_view_open(f.s, &v));
    const uint64_t cluster = pair_route_find(v, DOMAIN).cluster;
    assert_int_equal(pair_route_find(v, SLICE_LITERAL("alias.org")).cluster, cluster);
    store_view_close(&v);
    arena_close(&a);
    return cluster;
}

static void test_lost_domain_keeps_its_route_after_the_purge(void **state)
{
    (void)state;
    give_away();
    OK(change(OWNERSHIP_PURGE));
    fx_upkeep(&f);
    assert_int_equal(route_after_denial(0), PEER);
    assert_int_equal(route_after_denial(record().epoch), 0);
}

/* Makes the changes that the review of an expired copy asks for, and returns its last verdict. */
static enum ownership_verdict expired_review(struct ownership *copy, struct ownership owner)
{
    const struct ownership_answer answer = {PEER, true, owner};
    for (unsigned changes = 0;; changes++) {
        struct ownership_change c;
        const struct ownership_review r = {PEER + 1, *copy, &answer, 1, .is_expired = true};
        const enum ownership_verdict verdict = ownership_review(&r, &c);
        if (verdict != OWNERSHIP_CHANGE)
            return verdict;
        assert_int_equal(changes, 0);
        OK(ownership_transition(copy, &c));
    }
}

/* The outdated owner offers the domain before the copy has been reviewed. */
static void next_move_check(struct ownership copy, struct ownership owner)
{
    struct ownership_change c;
    struct ownership_move m = {MOVE + 1, PEER, PEER + 1, owner, .target = &copy};
    m.source.state = OWNERSHIP_HERE;
    assert_int_equal(ownership_move_next(&m, &c), OWNERSHIP_STEP_SOURCE);
    OK(ownership_transition(&m.source, &c));
    assert_int_equal(ownership_move_next(&m, &c), OWNERSHIP_STEP_WAIT);
    assert_int_equal(expired_review(&copy, m.source), OWNERSHIP_KEPT);
}

static void test_only_a_copy_that_the_owner_has_expires(void **state)
{
    (void)state;
    const struct ownership moved = {
        .state = OWNERSHIP_RETAINED, .epoch = 6, .peer = PEER, .move = MOVE, .lineage = MOVE};
    const struct ownership owner = {
        .state = OWNERSHIP_HERE, .epoch = 6, .peer = PEER + 1, .move = MOVE, .lineage = MOVE};
    struct ownership copy = moved, released = {.state = OWNERSHIP_HERE}, outdated[] = {owner, owner, moved};
    assert_int_equal(expired_review(&copy, owner), OWNERSHIP_AGREED);
    assert_int_equal(copy.state, OWNERSHIP_PURGING);
    OK(ownership_transition(&released, &(struct ownership_change){OWNERSHIP_YIELD, .peer = PEER}));
    assert_int_equal(expired_review(&released, owner), OWNERSHIP_KEPT);

    outdated[0].epoch = outdated[1].epoch = outdated[2].epoch = 2;
    OK(ownership_transition(&outdated[1], &(struct ownership_change){OWNERSHIP_ADOPT, .epoch = 6}));
    OK(ownership_transition(&outdated[2], &(struct ownership_change){OWNERSHIP_CLAIM, .epoch = 6}));
    for (unsigned i = 0; i < sizeof outdated / sizeof *outdated; i++) {
        copy = moved;
        assert_int_equal(expired_review(&copy, outdated[i]), OWNERSHIP_KEPT);
        assert_int_equal(expired_review(&copy, owner), OWNERSHIP_KEPT);
        next_move_check(moved, outdated[i]);
    }
}

static void test_confirmation_without_a_peer_ends_the_lineage(void **state)
{
    (void)state;
    struct ownership_change c;
    struct ownership_review r = {.local = {OWNERSHIP_HERE, .is_unconfirmed = true, .epoch = 2, .lineage = MOVE}};
    r.answers = &(struct ownership_answer){0}; /* none, but not NULL */
    assert_int_equal(ownership_review(&r, &c), OWNERSHIP_AGREED);
    r.is_partial = true;
    assert_int_equal(ownership_review(&r, &c), OWNERSHIP_CHANGE);
    OK(ownership_transition(&r.local, &c));
    assert_int_equal(r.local.lineage, 0);
    assert_int_equal(ownership_review(&r, &c), OWNERSHIP_AGREED);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_fence),
        TEST(test_purge_leaves_references_and_defers_late_mail),
        TEST(test_claim_renews_identifiers),
        TEST(test_epoch_outlasts_a_rename),
        TEST(test_timed_work_waits_only_in_that_domain),
        TEST(test_work_in_steps_and_the_freeze_wait_for_each_other),
        TEST(test_restore_fences_only_a_paired_cluster),
        TEST(test_restore_ends_the_lineage_of_a_removed_domain),
        TEST(test_lost_domain_keeps_its_route_after_the_purge),
        cmocka_unit_test(test_only_a_copy_that_the_owner_has_expires),
        cmocka_unit_test(test_confirmation_without_a_peer_ends_the_lineage),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
