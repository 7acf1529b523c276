/* The mirror of a domain: its cost, its MODSEQs, and pages that are late or damaged. MIRROR_MESSAGES: per user, in the test of cost.
 * MIRROR_EVERY_BYTE: damage each byte of a page, not a sample. */
#include "store/account/jmap_mirror.h"
#include "store/account/mail_mirror.h"
#include "store/apply/tracker.h"
#include "store/arrival.h"
#include "store/mirror/internal.h"
#include "store/modseq.h"
#include "store/ownership.h"
#include "store/pair_route.h"
#include "store/views/address.h"
#include "store/tables/global_id_schema.h"
#include "tests/unit/store/support_attributes.h"
#include "tests/unit/store/support_dav.h"
#include "tests/unit/store/support_email.h"
#include "tests/unit/store/support_mirror.h"

#include <stdlib.h>
#include <time.h>

#define ANN "ann@x.org"
enum { FLAGGED = 4, REPLACE = MERLION__STORE_FLAGS__MODE__REPLACE };

static struct mx x;

static uint64_t inbox_of(struct fx *f, const char *address)
{
    return fx_mailbox(f, mx_account(f, address), "INBOX");
}

static int setup(void **state)
{
    (void)state;
    mx_open(&x, 0);
    fx_user(x.from, ANN, 0);
    return fx_append(x.from, inbox_of(x.from, ANN), 1, 5, 0, "work");
}

static int teardown(void **state)
{
    (void)state;
    mx_close(&x);
    return 0;
}

static void flag(const char *uids, uint32_t flags, const char *keyword)
{
    assert_int_equal(fx_flags(x.from, inbox_of(x.from, ANN), uids, REPLACE, flags, keyword, UINT64_MAX), 0);
}

/* The next request, which is not sent. */
static struct slice request_take(enum mirror_step expected)
{
    struct store_view *v;
    assert_int_equal(store_view_open(x.from->s, &v), 0);
    assert_int_equal(mirror_source_next(x.source, v, &x.request), expected);
    store_view_close(&v);
    return buf_slice(&x.request);
}

static void offer_send(void)
{
    assert_int_equal(mx_step(&x), MIRROR_PAGE);
    assert_int_equal(mx_step(&x), MIRROR_OFFER);
}

static struct mirror_progress round_measure(const char *what)
{
    clock_t start = clock();
    x.requests = x.bodies = 0;
    struct mirror_progress p = mx_round(&x);
    print_message("%s: %u requests, %u compared, %u sent, %ld ms of CPU\n", what, (unsigned)x.requests,
                  (unsigned)p.compared, (unsigned)p.sent, (clock() - start) / (CLOCKS_PER_SEC / 1000));
    return p;
}

static void later_rounds_do_not_read_old_mail(void **state)
{
    const char *size = getenv("MIRROR_MESSAGES");
    const unsigned users = size ? 300 : 6;
    const unsigned messages = size ? (unsigned)strtoul(size, NULL, 10) : 600;
    uint64_t inboxes[300];
    char address[32];
    (void)state;
    for (unsigned u = 0; u < users; u++) {
        (void)snprintf(address, sizeof address, "u%u@x.org", u);
        inboxes[u] = fx_mailbox(x.from, fx_user(x.from, address, 0), "INBOX");
        for (unsigned n = 0; n < messages; n += 100)
            assert_int_equal(fx_append(x.from, inboxes[u], 10 + u * messages + n, 100, 0, NULL), 0);
        assert_int_equal(fx_expunge(x.from, inboxes[u], "1:90", true), 0);
    }
    mx_begin(&x);
    assert_int_equal(round_measure("copy").messages, users * messages + 5);
    mx_restart(&x);
    assert_in_range(round_measure("resume").sent, 0, 10);
    assert_int_equal(x.bodies, 0);
    for (unsigned u = 0; u < users; u++) {
        assert_int_equal(fx_flags(x.from, inboxes[u], "95", REPLACE, FLAGGED, NULL, UINT64_MAX), 0);
        assert_int_equal(fx_expunge(x.from, inboxes[u], "97", true), 0);
        assert_int_equal(fx_append(x.from, inboxes[u], 1, 1, 0, NULL), 0);
    }
    assert_in_range(round_measure("catch up").compared, 1, 25 * users);
    assert_in_range(x.requests, 1, 3 + users / 10);
    assert_int_equal(round_measure("compare").differences, 0);
}

enum { BYSTANDERS = 40 };

static void begin_among_bystanders(void)
{
    char address[32];
    for (unsigned u = 0; u < BYSTANDERS; u++) {
        (void)snprintf(address, sizeof address, "u%u@x.org", u);
        fx_user(x.from, address, 0);
    }
    mx_begin(&x);
    mx_sync(&x);
}

static void a_round_compares_only_changed_accounts(void **state)
{
    (void)state;
    assert_int_equal(fx_domain(x.from, "z.org", ""), 0);
    begin_among_bystanders();
    flag("1", FLAGGED, NULL);
    const uint64_t neighbor = fx_user(x.from, "neighbor@z.org", 0);
    assert_int_equal(fx_deliver(x.from, 50, &neighbor, 1), 0);
    struct mirror_progress p = mx_round(&x);
    assert_true(p.accounts == 1 && p.differences > 0 && p.compared < BYSTANDERS);
    p = mx_round(&x);
    assert_true(p.accounts == 1 && p.differences == 0);
    assert_int_equal(mx_round(&x).accounts, 0);
    mirror_source_review(x.source);
    assert_int_equal(mx_round(&x).accounts, BYSTANDERS + 1);
    assert_int_equal(mx_round(&x).accounts, 0);
    fx_user(x.from, "new@x.org", 0);
    assert_int_equal(mx_round(&x).accounts, BYSTANDERS + 2);
    mx_switch(&x);
}

static void changes_that_the_tracker_missed_are_found(void **state)
{
    (void)state;
    begin_among_bystanders();
    tracker_release(x.from->s->tracker);
    flag("1", FLAGGED, NULL);
    tracker_hold(x.from->s->tracker);
    assert_true(mx_round(&x).differences > 0);
    mx_switch(&x);
}

static void name_set(const char *name)
{
    char ann[24];
    (void)snprintf(ann, sizeof ann, "%u", (unsigned)mx_account(x.from, ANN));
    assert_int_equal(fx_attribute_set(x.from, ann, "name", name), 0);
}

/* At the start of each round the name is the same, and each comparison sees the other one. */
static void a_change_that_is_undone_is_found(void **state)
{
    (void)state;
    name_set("Ann");
    begin_among_bystanders();
    name_set("Anne");
    for (unsigned round = 0; round < 4; round++) {
        assert_int_equal(mx_step(&x), MIRROR_PAGE);
        name_set("Ann");
        mx_round(&x);
        name_set("Anne");
    }
    mx_switch(&x);
}

/* A page can make the target discard an account, which ends the shares that other accounts have given it. */
static void a_discarded_account_regains_its_shares(void **state)
{
    struct store_view *v;
    struct buf page = {0};
    Merlion__Share share = MERLION__SHARE__INIT;
    (void)state;
    share.address = text("owner@x.org");
    share.members = (char *[]){text(ANN)};
    share.n_members = 1;
    share.rights = STORE_RIGHT_LOOKUP | STORE_RIGHT_READ;
    fx_user(x.from, share.address, 0);
    COMMAND(c, share, SHARE, share);
    assert_int_equal(fx_run(x.from, &c), 0);
    fx_email_build(x.from, mx_account(x.from, ANN));
    begin_among_bystanders();
    flag("1", FLAGGED, NULL);
    offer_send();
    assert_int_equal(store_view_open(x.from->s, &v), 0);
    const struct range no_index = {.section = &jmap_index_section,
                                   .account = id_global(view_reader(v), ID_ACCOUNT, 0, mx_account(x.from, ANN))};
    mirror_head_write(&page, MIRROR_PAGE, store_modseq_at(v, x.from->index));
    store_view_close(&v);
    mirror_range_write(&page, MIRROR_PAGE, &no_index);
    assert_int_equal(mx_page(&x, buf_slice(&page), true), 0);
    buf_close(&page);
    assert_int_equal(mx_account(x.to, ANN), 0);
    fx_upkeep(x.to);
    mx_switch(&x);
}

static void keywords_make_pages_shorter(void **state)
{
    (void)state;
    assert_int_equal(fx_append(x.from, inbox_of(x.from, ANN), 10, 25, 0, NULL), 0);
    for (unsigned uid = 1; uid <= 20; uid++) {
        char uids[12];
        (void)snprintf(uids, sizeof uids, "%u", uid);
        assert_int_equal(fx_keywords(x.from, inbox_of(x.from, ANN), uids, 600), 0);
    }
    mx_begin(&x);
    offer_send();
    mx_step(&x);
    assert_in_range(x.bodies, 1, 19);
    mx_switch(&x);
}

static void renames_and_the_way_back_send_no_bodies(void **state)
{
    Merlion__UserRename m = MERLION__USER_RENAME__INIT;
    (void)state;
    assert_int_equal(fx_rename(x.from, mx_account(x.from, ANN), "INBOX", "Old"), 0);
    mx_move(&x);
    assert_int_equal(fx_rename(x.from, mx_account(x.from, ANN), "Old", "Older"), 0);
    m.from = text(ANN);
    m.to = text("zoe@x.org");
    COMMAND(c, user_rename, USER_RENAME, m);
    assert_int_equal(fx_run(x.from, &c), 0);
    x.items = 1;
    mx_move(&x);
    assert_int_equal(x.bodies, 5);
    assert_string_equal(fx_uids(x.from, fx_mailbox(x.from, mx_account(x.from, m.to), "Older")), "1:5");
}

static void modseqs_grow_and_old_expunges_are_stale(void **state)
{
    struct store_view *v;
    struct uid_set gone = {0};
    (void)state;
    x.from->index += (uint64_t)1 << 36;
    assert_int_equal(fx_expunge(x.from, inbox_of(x.from, ANN), "2", true), 0);
    uint64_t modseq = x.from->result->modseq;
    uint64_t earlier = x.to->index;
    mx_move(&x);
    uint64_t inbox = inbox_of(x.from, ANN);
    assert_int_equal(fx_expunge(x.from, inbox, "4", true), 0);
    assert_int_equal(store_view_open(x.from->s, &v), 0);
    assert_int_equal(store_changes(v, inbox, modseq, NULL, NULL, &gone), 0);
    assert_true(gone.n == 1 && gone.ranges[0].first == 4);
    assert_int_equal(store_changes(v, inbox, modseq - 1, NULL, NULL, &gone), ERR_STALE);
    assert_int_equal(store_modseq_at(v, x.from->index - 1) + 1, x.from->result->modseq);
    assert_int_equal(store_modseq_at(v, earlier) / ENTRY_COMMANDS_MAX, earlier);
    store_view_close(&v);
    uid_set_close(&gone);
}

static void a_restore_keeps_the_offset(void **state)
{
    (void)state;
    x.from->index += (uint64_t)1 << 38;
    flag("1", FLAGGED, NULL);
    uint64_t modseq = x.from->result->modseq;
    mx_move(&x);
    assert_int_equal(store_renew(x.from->s, x.from->time_ms / 1000 + 60, 1), 0);
    assert_true(fx_info(x.from, inbox_of(x.from, ANN)).highest_modseq > modseq);
}

static int64_t hosted_ms(void)
{
    struct store_view *v;
    assert_int_equal(store_view_open(x.from->s, &v), 0);
    int64_t time_ms = store_domain_hosted_ms(v, SLICE_LITERAL(MX_DOMAIN));
    store_view_close(&v);
    return time_ms;
}

static void only_the_same_owner_regains_old_records(void **state)
{
    (void)state;
    assert_int_equal(fx_setting(x.from, SINCE_PREFIX MX_DOMAIN, "", false), 0); /* as if added in format 3 */
    int64_t before_ms = x.to->time_ms;
    mx_move(&x);
    assert_true(hosted_ms() >= before_ms);
    mx_move(&x);
    assert_int_equal(hosted_ms(), 0);
    assert_int_equal(fx_setting(x.from, SINCE_PREFIX MX_DOMAIN, "5", false), 0);
    before_ms = x.to->time_ms += 1000;
    mx_move(&x);
    assert_true(hosted_ms() >= before_ms);
}

static void a_late_page_is_refused(void **state)
{
    (void)state;
    mx_begin(&x);
    mx_sync(&x);
    flag("1", FLAGGED, NULL);
    offer_send();
    struct bytes *late = bytes_copy(request_take(MIRROR_PAGE));
    x.move++;
    assert_int_equal(mx_page(&x, bytes_slice(late), true), ERR_CONFLICT);
    x.move--;
    flag("1", 0, NULL);
    mx_restart(&x);
    mx_step(&x);
    assert_int_equal(mx_page(&x, bytes_slice(late), true), ERR_CONFLICT);
    bytes_unref(&late);
    mx_switch(&x);
}

/* \Flagged changes no counter. */
static void an_item_that_cannot_be_stored_yet_is_sent_again(void **state)
{
    (void)state;
    mx_begin(&x);
    mx_sync(&x);
    flag("1", FLAGGED, NULL);
    offer_send();
    request_take(MIRROR_PAGE);
    assert_int_equal(mirror_source_answer(x.source, slice_make("\0\0\0\0\1\0\0\0", 8)), 0);
    mx_switch(&x);
}

/* The copy loses the mailbox, as it can when a rename overtakes a round. The Email's receivedAt is that of a message that is gone. */
static void a_recreated_mailbox_is_compared_in_full(void **state)
{
    struct store_view *v;
    struct buf page = {0};
    (void)state;
    uint64_t ann = mx_account(x.from, ANN);
    uint64_t sent = fx_mailbox(x.from, ann, "Sent");
    fx_email_build(x.from, ann);
    assert_int_equal(fx_append(x.from, sent, 20, 2, 0, NULL), 0);
    assert_int_equal(fx_append(x.from, sent, 21, 1, 0, NULL), 0);
    assert_int_equal(fx_expunge(x.from, sent, "1:2", true), 0);
    mx_begin(&x);
    mx_sync(&x);
    assert_int_equal(store_view_open(x.from->s, &v), 0);
    struct range all = {.section = &mirror_mailboxes, .account = id_global(view_reader(v), ID_ACCOUNT, 0, ann)};
    mirror_head_write(&page, MIRROR_PAGE, store_modseq_at(v, x.from->index));
    struct arena a = {0};
    struct range again = all;
    struct mirror_place p = {.section = all.section, .account = ann};
    mirror_place_view(&p, v);
    assert_int_equal(mirror_collect(&a, &p, &(struct collect){.items = 10, .bytes = RANGE_BYTES}, &again.items), 0);
    store_view_close(&v);
    mirror_range_write(&page, MIRROR_PAGE, &all);
    all.section = &mirror_parked_mailboxes;
    mirror_range_write(&page, MIRROR_PAGE, &all);
    mirror_range_write(&page, MIRROR_PAGE, &again);
    arena_close(&a);
    assert_int_equal(mx_page(&x, buf_slice(&page), true), 0);
    buf_close(&page);
    mirror_source_review(x.source); /* it has not sent that page itself */
    mx_switch(&x);
}

static void edits_among_retained_mail_are_found(void **state)
{
    (void)state;
    uint64_t ann = mx_account(x.from, ANN);
    assert_int_equal(fx_expunge(x.from, inbox_of(x.from, ANN), "1", true), 0);
    assert_int_equal(fx_copy(x.from, inbox_of(x.from, ANN), "2", fx_mailbox(x.from, ann, "Sent"), false), 0);
    assert_int_equal(fx_delete(x.from, ann, "Sent"), 0);
    assert_int_equal(fx_expunge(x.from, inbox_of(x.from, ANN), "2", true), 0);
    mx_begin(&x);
    mx_sync(&x);
    assert_int_equal(fx_undelete(x.from, ann, "2", NULL), 0);
    mx_switch(&x); /* its upkeep restores the counters */
    assert_string_equal(fx_kept(x.from, mx_account(x.from, ANN)), "INBOX 1, Sent 1");
}

static void a_restored_copy_is_replaced(void **state)
{
    struct store_position position;
    (void)state;
    struct store_mailbox before = fx_info(x.from, inbox_of(x.from, ANN));
    mx_move(&x);
    assert_int_equal(store_renew(x.to->s, x.to->time_ms / 1000 + 60, 1), 0);
    store_position(x.to->s, &position);
    x.to->index = position.index;
    mx_move(&x);
    struct store_mailbox after = fx_info(x.from, inbox_of(x.from, ANN));
    assert_true(after.uidvalidity == before.uidvalidity && after.uidnext == 6 && after.exists == 5);
}

/* other@y.org has body 1. */
static void a_hash_alone_gives_no_body(void **state)
{
    (void)state;
    mx_begin(&x);
    offer_send();
    struct slice page = request_take(MIRROR_PAGE);
    assert_int_equal(mx_page(&x, page, false), 0);
    assert_int_equal(fx_records(x.to, TABLE_MESSAGE), 1);
    assert_int_equal(mx_page(&x, page, true), 0);
    assert_int_equal(x.bodies, 5);
    assert_int_equal(fx_records(x.to, TABLE_MESSAGE), 6);
}

static void a_page_reaches_no_other_domain(void **state)
{
    struct store_view *v;
    struct buf page = {0};
    const char *const owners[] = {"other@y.org", ANN};
    (void)state;
    mx_begin(&x);
    mx_sync(&x);
    uint64_t inbox = inbox_of(x.to, owners[0]);
    mirror_head_write(&page, MIRROR_PAGE, 1 << 30);
    assert_int_equal(store_view_open(x.to->s, &v), 0);
    for (size_t i = 0; i < 2; i++)
        mirror_range_write(
            &page, MIRROR_PAGE,
            &(struct range){.section = &mirror_messages,
                            .account = id_global(view_reader(v), ID_ACCOUNT, 0, mx_account(x.to, owners[i])),
                            .mailbox = id_global(view_reader(v), ID_MAILBOX, 0, inbox)});
    store_view_close(&v);
    assert_int_equal(mx_page(&x, buf_slice(&page), true), 0);
    assert_string_equal(fx_uids(x.to, inbox), "1");
    buf_close(&page);
}

static void damaged_pages_leave_the_store_intact(void **state)
{
    enum { HEAD = 10 };
    (void)state;
    uint64_t ann = mx_account(x.from, ANN);
    fx_dav_fill(x.from, ann, fx_user(x.from, "bob@x.org", 0));
    fx_email_build(x.from, ann);
    assert_int_equal(fx_attribute_set(x.from, "1", "name", "Ann"), 0);
    assert_int_equal(fx_expunge(x.from, inbox_of(x.from, ANN), "2", true), 0);
    mx_begin(&x);
    offer_send();
    struct bytes *page = bytes_copy(request_take(MIRROR_PAGE));
    assert_int_equal(mx_page(&x, slice_first(bytes_slice(page), page->n - 1), true), ERR_PROTOCOL);
    for (size_t at = HEAD; at < page->n; at += getenv("MIRROR_EVERY_BYTE") ? 1 : 37) {
        uint8_t bit = (uint8_t)(1 << at % 8);
        page->p[at] ^= bit;
        int rc = mx_page(&x, bytes_slice(page), true);
        page->p[at] ^= bit;
        assert_true(rc == 0 || rc == ERR_PROTOCOL);
        if (rc)
            continue;
        assert_int_equal(store_scrub(x.to->s, &(struct sum128){0}), 0);
        mx_restart(&x);
        mx_round(&x);
        fx_upkeep(x.to);
    }
    bytes_unref(&page);
    mx_switch(&x);
}

static void a_third_clusters_domain_cannot_arrive_as_an_alias(void **state)
{
    Merlion__DomainAliasAdd alias = MERLION__DOMAIN_ALIAS_ADD__INIT;
    Merlion__Command route = MERLION__COMMAND__INIT;
    struct arena arena = {0};
    struct store_view *v;
    (void)state;
    alias.name = text("z.org");
    alias.domain = text(MX_DOMAIN);
    COMMAND(c, domain_alias_add, DOMAIN_ALIAS_ADD, alias);
    assert_int_equal(fx_run(x.from, &c), 0);
    assert_int_equal(fx_attribute_set(x.to, "", PAIR_PEER_PREFIX "0000000000000099", "record"), 0);
    assert_int_equal(store_view_open(x.to->s, &v), 0);
    pair_route_put(&arena, attributes_command(&arena, &route), v, slice_str(alias.name),
                   (struct pair_route){PAIR_REMOTE, 0x99, 0});
    store_view_close(&v);
    assert_int_equal(fx_run(x.to, &route), 0);
    arena_close(&arena);

    mx_begin(&x);
    mx_round(&x);
    assert_int_equal(store_view_open(x.to->s, &v), 0);
    assert_int_equal(pair_route_find(v, slice_str(alias.name)).cluster, 0x99);
    store_view_close(&v);
    assert_int_equal(fx_attribute_set(x.to, "", PAIR_PEER_PREFIX "0000000000000099", ""), 0);
    mx_sync(&x);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(later_rounds_do_not_read_old_mail),
        TEST(a_round_compares_only_changed_accounts),
        TEST(changes_that_the_tracker_missed_are_found),
        TEST(a_change_that_is_undone_is_found),
        TEST(a_discarded_account_regains_its_shares),
        TEST(keywords_make_pages_shorter),
        TEST(renames_and_the_way_back_send_no_bodies),
        TEST(modseqs_grow_and_old_expunges_are_stale),
        TEST(a_restore_keeps_the_offset),
        TEST(only_the_same_owner_regains_old_records),
        TEST(a_late_page_is_refused),
        TEST(an_item_that_cannot_be_stored_yet_is_sent_again),
        TEST(a_recreated_mailbox_is_compared_in_full),
        TEST(edits_among_retained_mail_are_found),
        TEST(a_restored_copy_is_replaced),
        TEST(a_hash_alone_gives_no_body),
        TEST(a_page_reaches_no_other_domain),
        TEST(a_third_clusters_domain_cannot_arrive_as_an_alias),
        TEST(damaged_pages_leave_the_store_intact),
    };
    fx_map_size = (size_t)4 << 30;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
