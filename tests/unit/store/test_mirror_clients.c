/* What clients see of a domain that moves: ids, threads, JMAP objects, calendars and scheduling jobs. */
#include "store/dav_kept.h"
#include "store/global_id.h"
#include "store/schedule.h"
#include "store/snooze.h"
#include "store/tables/schema.h"
#include "tests/unit/store/support_dav.h"
#include "tests/unit/store/support_email.h"
#include "tests/unit/store/support_mirror.h"

#include <inttypes.h>

#define OK(call) assert_int_equal(call, 0)
#define ANN mx_account(x.from, "ann@x.org")
#define BOB mx_account(x.from, "bob@x.org")
#define BOX(name) fx_mailbox(x.from, ANN, name)

enum { STEP = 16, DELETED = 8, MAIN = DAV_ID_CALENDAR, HOUR_MS = 3600 * 1000 };
enum { PAGE_HEAD = 16 }; /* has the MODSEQ, which would fence off later pages */

static struct mx x;
static struct store_view *v;
static uint64_t viewer;
static struct arena arena;
static struct buf seen;

static int begin(void **state)
{
    (void)state;
    mx_open(&x, STEP);
    x.from->time_ms++; /* an identity is an id and a time */
    fx_user(x.from, "ann@x.org", 0);
    fx_user(x.from, "bob@x.org", 0);
    fx_email_build(x.from, ANN);
    return store_view_open(x.from->s, &v);
}

static int end(void **state)
{
    (void)state;
    store_view_close(&v);
    arena_close(&arena);
    buf_close(&seen);
    mx_close(&x);
    return 0;
}

/* ---- all that ann sees at the owner, as a text ---- */

static struct store_view *look(void)
{
    viewer = ANN;
    store_view_close(&v);
    OK(store_view_open(x.from->s, &v));
    store_view_as(v, viewer);
    return v;
}

static uint64_t public_of(enum id_kind kind, uint64_t id)
{
    uint64_t shown = store_id_public(v, kind, viewer, id);
    assert_int_equal(store_id_local(v, kind, viewer, shown), id);
    return shown;
}

static bool email_note(void *arg, const struct email_entry *e)
{
    char id[EMAIL_ID_SIZE];
    struct snooze_record snooze = {0};
    store_email_id(v, viewer, e->handle, id);
    assert_int_equal(store_email_handle(v, viewer, slice_str(id)), e->handle);
    store_snooze_get(v, viewer, e->handle, &snooze);
    buf_printf(arg, " %s T%" PRIx64 " %" PRId64 " %" PRId64 "@%" PRIx64 "\n", id, e->thread, e->received_ms,
               snooze.until_ms, public_of(ID_MAILBOX, snooze.mailbox));
    return true;
}

static bool mailbox_note(void *arg, const struct email_mailbox *m)
{
    buf_append_slice(arg, m->path);
    buf_printf(arg, " M%" PRIx64 " %u %u\n", public_of(ID_MAILBOX, m->id), m->sort_order, m->counts.threads);
    store_email_each(v, viewer, m->id, false, NULL, email_note, arg);
    return true;
}

static bool object_note(void *arg, const struct store_object *o)
{
    buf_printf(arg, "\nobject %" PRIx64 " %" PRId64 " ", o->value.n ? o->id : 0, o->expires_ms);
    buf_append_slice(arg, o->value);
    return true;
}

static bool item_note(void *arg, const struct dav_item *item)
{
    buf_append_slice(arg, item->name);
    buf_append_slice(arg, item->etag);
    OK(store_dav_item_read(v, item, arg));
    return true;
}

static bool kept_note(void *arg, const struct dav_kept *k)
{
    buf_append_slice(arg, k->from.name);
    return k->item.name.n == 0 || item_note(arg, &k->item);
}

static bool grant_note(void *arg, const struct dav_grant *g)
{
    buf_printf(arg, " %" PRIx64 ">%" PRIx64 ":%u", public_of(ID_ACCOUNT, g->account), public_of(ID_ACCOUNT, g->grantee),
               g->level);
    return true;
}

static bool collection_note(void *arg, const struct dav_collection *c)
{
    char token[DAV_TOKEN_SIZE];
    buf_printf(arg, "\n%s %" PRIx64 " ", store_dav_token(v, c, token), checksum64(store_dav_properties(v, c)));
    buf_append_slice(arg, c->name);
    store_dav_item_each(v, c, SLICE_LITERAL(""), item_note, arg);
    store_dav_grant_each(v, viewer, c->id, grant_note, arg);
    return true;
}

static const char *picture(void)
{
    char id[DAV_ACCOUNT_ID_SIZE];
    struct store_account a;
    OK(store_account_get(look(), ANN, &a));
    OK(store_dav_account_find(v, store_dav_account_id(v, &a, id), &a));
    OK(store_email_ready(v, viewer));
    buf_clear(&seen);
    buf_printf(&seen, "A%" PRIx64 " %s %" PRIu64 "\n", public_of(ID_ACCOUNT, a.id), id, a.used_bytes);
    store_email_mailbox_each(v, viewer, mailbox_note, &seen);
    for (unsigned type = EMAIL_TYPE_IDENTITY; type < EMAIL_TYPES; type++)
        store_object_each(v, viewer, type, 0, object_note, &seen);
    store_dav_collection_each(v, viewer, collection_note, &seen);
    store_dav_received_each(v, viewer, grant_note, &seen);
    store_dav_kept_each(v, viewer, NULL, kept_note, &seen);
    return arena_str(&arena, buf_slice(&seen));
}

static void copy(void)
{
    mx_begin(&x);
    mx_round(&x);
    fx_upkeep(x.to);
    mx_sync(&x);
}

static void switch_unnoticed(void)
{
    fx_upkeep(x.from);
    const char *before = picture();
    mx_switch(&x);
    assert_string_equal(picture(), before);
}

static void move_unnoticed(void)
{
    copy();
    switch_unnoticed();
}

/* ---- ids and JMAP ---- */

static void ids_stay_there_back_and_onward(void **state)
{
    (void)state;
    move_unnoticed();
    assert_int_equal(public_of(ID_ACCOUNT, ANN), mx_account(x.from, "other@y.org"));
    assert_int_not_equal(public_of(ID_ACCOUNT, mx_account(x.from, "other@y.org")), public_of(ID_ACCOUNT, ANN));
    OK(fx_create(x.from, ANN, "Second"));
    move_unnoticed();
    OK(fx_create(x.from, ANN, "First"));
    move_unnoticed();

    fx_close(x.to); /* a third cluster takes the place of the first */
    fx_open_steps(x.to, STEP);
    fx_format(x.to, STORE_FORMAT_MIRROR);
    OK(fx_setting(x.to, ID_ORIGIN_SETTING, "4354685564936845355", true));
    move_unnoticed();
    OK(fx_create(x.from, ANN, "Third"));
    move_unnoticed();
}

/* The origins differ only in their low bits, so ann and bob arrive with the global ids of the target's fourth and seventh account. */
static void similar_origins_move(void **state)
{
    (void)state;
    fx_close(x.to);
    fx_open_steps(x.to, STEP);
    fx_format(x.to, 7);
    OK(fx_setting(x.to, ID_ORIGIN_SETTING, "13787848793156543932", true));
    OK(fx_domain(x.to, "y.org", ""));
    move_unnoticed();
    for (unsigned i = 0; i < 8; i++) {
        char address[16];
        (void)snprintf(address, sizeof address, "u%u@y.org", i);
        const uint64_t id = fx_user(x.from, address, 0);
        const uint64_t shown = store_id_public(look(), ID_ACCOUNT, 0, id);
        assert_int_not_equal(shown, public_of(ID_ACCOUNT, ANN));
        assert_int_not_equal(shown, public_of(ID_ACCOUNT, BOB));
    }
}

static void numeric_until_set(struct fx *f, int64_t after_ms)
{
    char until[24];
    (void)snprintf(until, sizeof until, "%" PRId64, f->time_ms + after_ms);
    OK(fx_setting(f, EMAILID_NUMERIC_UNTIL, until, false));
}

static void each_emailid_keeps_its_kind(void **state)
{
    (void)state;
    numeric_until_set(x.from, 1000);
    numeric_until_set(x.to, HOUR_MS);
    fx_mail(x.from, BOX("INBOX"), 7, 0, "7");
    x.from->time_ms += 2000;
    fx_mail(x.from, BOX("INBOX"), 8, 0, "8");
    move_unnoticed();
    OK(fx_copy(x.from, BOX("INBOX"), "1:2", BOX("Sent"), true));
    assert_non_null(strstr(picture(), " E1 "));
    for (uint32_t uid = 1; uid <= 2; uid++) {
        const struct store_message m = fx_message(x.from, BOX("Sent"), uid);
        assert_int_equal(store_numeric_emailid(v, BOX("Sent"), &m), uid == 1);
    }
}

static void threads_stay_although_their_origin_is_gone(void **state)
{
    (void)state;
    fx_mail(x.from, BOX("INBOX"), 2, 0, "2 1");
    for (unsigned i = 0; i < 2 * STEP; i++)
        fx_mail(x.from, BOX("INBOX"), 10 + i, 0, "3 2");
    OK(fx_expunge(x.from, BOX("INBOX"), "1", true));
    copy();
    fx_mail(x.from, BOX("Junk"), 3, 0, "31 30");
    fx_mail(x.from, BOX("Junk"), 4, DELETED, "32 31");
    OK(fx_expunge(x.from, BOX("Junk"), "1", true));
    switch_unnoticed();
    fx_mail(x.from, BOX("Sent"), 5, 0, "5 2 3");
    assert_int_equal(store_message_thread(look(), BOX("Sent"), 1), 1);
    assert_int_equal(store_message_thread(v, BOX("Junk"), 2), 30);
}

static uint64_t object_set(enum email_type type, uint64_t id, const char *value)
{
    Merlion__ObjectSet o = MERLION__OBJECT_SET__INIT;
    o.account = ANN;
    o.type = type;
    o.id = id;
    o.destroy = !value;
    o.value = (ProtobufCBinaryData){strlen(text(value)), (uint8_t *)text(value)};
    OK(fx_object(x.from, &o));
    return x.from->result->object;
}

static void objects_and_snoozes_follow(void **state)
{
    struct email_state old;
    struct email_changes changes;
    (void)state;
    uint64_t identity = object_set(EMAIL_TYPE_IDENTITY, 0, "old");
    uint64_t push = object_set(EMAIL_TYPE_PUSH, 0, "old");
    fx_mail(x.from, BOX("Junk"), 2, 0, "2");
    OK(fx_upload(x.from, ANN, 5, 200));
    copy();
    object_set(EMAIL_TYPE_IDENTITY, identity, "new");
    object_set(EMAIL_TYPE_PUSH, push, "new");
    uint64_t last = object_set(EMAIL_TYPE_IDENTITY, object_set(EMAIL_TYPE_IDENTITY, 0, "brief"), NULL);
    OK(fx_upload(x.from, ANN, 6, 200));
    OK(fx_email(x.from, ANN, 2, (struct fx_change){.add = {BOX("Junk")}, .snooze_ms = x.from->time_ms + HOUR_MS / 2}));
    store_email_state(look(), ANN, EMAIL_TYPE_EMAIL, &old);
    switch_unnoticed();
    assert_int_equal(store_email_changes(v, &arena, ANN, EMAIL_TYPE_EMAIL, slice_str(old.text), 0, &changes),
                     ERR_STALE);
    x.from->time_ms += HOUR_MS;
    assert_true(object_set(EMAIL_TYPE_IDENTITY, 0, "later") > last);
    object_set(EMAIL_TYPE_PUSH, push, NULL);
    fx_upkeep(x.from);
    assert_string_equal(fx_uids(x.from, BOX("INBOX")), "1");
    move_unnoticed();
    assert_int_equal(store_email_changes(v, &arena, ANN, EMAIL_TYPE_EMAIL, slice_str(old.text), 0, &changes),
                     ERR_STALE);
}

/* ---- DAV ---- */

static void item_set(uint64_t collection, unsigned number, const char *content)
{
    char name[16];
    (void)snprintf(name, sizeof name, "%u", number);
    if (content)
        fx_dav_put(ANN, collection, name, name, content);
    else
        fx_dav(DAV_ACTION(DELETE), ANN, collection, name);
    OK(fx_dav_run(x.from));
}

static void collection_change(Merlion__DavChange__Action action, uint64_t id, const char *name)
{
    fx_dav(action, ANN, id, name);
    OK(fx_dav_run(x.from));
}

static bool change_note(void *arg, struct slice name, const struct dav_item *item)
{
    buf_printf(arg, "%c%c", item ? '+' : '-', name.p[0]);
    return true;
}

static const char *sync_from(char *token)
{
    struct dav_collection c;
    OK(store_dav_collection_get(look(), ANN, MAIN, &c));
    buf_clear(&seen);
    return store_dav_changes(v, &c, slice_str(token), change_note, &seen, token) ? "refused"
                                                                                 : arena_str(&arena, buf_slice(&seen));
}

static void calendars_and_their_tokens_stay(void **state)
{
    char token[DAV_TOKEN_SIZE] = "";
    (void)state;
    fx_dav_fill(x.from, ANN, BOB);
    uint64_t a = fx_calendar(x.from, ANN, "a"), b = fx_calendar(x.from, ANN, "b"), c = fx_calendar(x.from, ANN, "c");
    for (unsigned i = 1; i <= 4; i++)
        item_set(i < 4 ? MAIN : c, i, "old");
    assert_string_equal(sync_from(token), "+1+2+3");
    copy();
    collection_change(DAV_ACTION(REMOVE), c, "");
    collection_change(DAV_ACTION(UPDATE), a, "c");
    collection_change(DAV_ACTION(UPDATE), b, "a");
    collection_change(DAV_ACTION(UPDATE), a, "b");
    item_set(MAIN, 1, "new");
    fx_dav_grant(BOB, DAV_ID_HOME, ANN, DAV_LEVEL_NONE);
    item_set(MAIN, 2, NULL);
    switch_unnoticed();
    assert_string_equal(sync_from(token), "+1-2");
    assert_true(fx_calendar(x.from, ANN, "d") > c);
    item_set(MAIN, 2, "again");
    move_unnoticed();
    assert_string_equal(sync_from(token), "+2");
    OK(store_renew(x.from->s, x.from->time_ms / 1000, 1));
    assert_string_equal(sync_from(token), "refused");
}

/* Of a round after one change of each kind. */
static uint64_t compared_after_growth(unsigned first, unsigned end)
{
    for (unsigned i = first; i < end; i++) {
        item_set(MAIN, i, "old");
        fx_mail(x.from, BOX("INBOX"), i, 0, "");
        object_set(EMAIL_TYPE_IDENTITY, 0, "old");
    }
    mx_sync(&x);
    item_set(MAIN, first, "new");
    fx_mail(x.from, BOX("INBOX"), 1000 + first, 0, "");
    object_set(EMAIL_TYPE_IDENTITY, 0, "new");
    return mx_round(&x).compared;
}

static void a_later_round_costs_only_its_changes(void **state)
{
    (void)state;
    copy();
    uint64_t small = compared_after_growth(2, 5);
    assert_int_equal(compared_after_growth(5, 100), small);
}

static void job_add(struct schedule_job job)
{
    struct slice packed = schedule_job_pack(&arena, &job);
    fx_dav_schedule()->add = (ProtobufCBinaryData){packed.n, (uint8_t *)packed.p};
    OK(fx_dav_run(x.from));
}

static void jobs_move_without_other_domains(void **state)
{
    struct store_schedule_job stored;
    struct schedule_job job;
    uint8_t accounts[16];
    (void)state;
    OK(fx_setting(x.to, RENEWED_TIME, "5", false));
    OK(fx_domain(x.from, "z.org", NULL));
    put_le64(accounts, fx_user(x.from, "stranger@z.org", 0));
    put_le64(accounts + 8, BOB | ACCOUNT_FORCED);
    job_add((struct schedule_job){.kind = SCHEDULE_INCOMING, .accounts = {accounts, 8}});
    job_add(
        (struct schedule_job){.owner = ANN, .epoch = store_schedule_epoch(look(), ANN, 0), .accounts = {accounts, 16}});
    move_unnoticed();
    OK(store_schedule_job_next(v, 0, &stored));
    assert_true(schedule_job_unpack(stored.value, &job) && !store_schedule_job_is_withdrawn(v, &job));
    assert_true(job.owner == ANN && job_account(&job, 0) == 0 && job_account(&job, 1) == (BOB | ACCOUNT_FORCED));
    Merlion__ScheduleStep *step = fx_dav_schedule();
    step->job = stored.id;
    step->finish = true;
    OK(fx_dav_run(x.from));
    assert_int_equal(fx_records(x.from, TABLE_SCHEDULE), 0);
    move_unnoticed();
    assert_int_equal(fx_records(x.from, TABLE_SCHEDULE), 2); /* the stranger's */
}

static void damaged_pages_leave_the_store_whole(void **state)
{
    (void)state;
    fx_mail(x.from, BOX("Junk"), 2, 0, "2");
    x.items = 1;
    copy();
    fx_dav_fill(x.from, ANN, BOB);
    object_set(EMAIL_TYPE_IDENTITY, 0, "value");
    OK(fx_email(x.from, ANN, 2, (struct fx_change){.add = {BOX("Junk")}, .snooze_ms = x.from->time_ms + HOUR_MS}));
    job_add((struct schedule_job){.owner = ANN});
    for (enum mirror_step step = mx_step(&x); step != MIRROR_ROUND_END; step = mx_step(&x)) {
        if (memmem(x.request.base, buf_len(&x.request), "dav.head", 8)) /* its damage discards the account */
            continue;
        for (size_t at = PAGE_HEAD; step == MIRROR_PAGE && at < buf_len(&x.request); at++) {
            x.request.base[at] ^= 1;
            assert_int_not_equal(mx_page(&x, buf_slice(&x.request), true), ERR_CONFLICT);
            x.request.base[at] ^= 1;
            fx_scrub(x.to);
        }
    }
    assert_true(mx_account(x.to, "ann@x.org") && fx_records(x.to, TABLE_SCHEDULE));
}

static void a_page_in_the_name_of_a_user_is_refused(void **state)
{
    unsigned pages = 0;
    (void)state;
    mx_begin(&x);
    for (enum mirror_step step = mx_step(&x); step != MIRROR_ROUND_END; step = mx_step(&x)) {
        if (step != MIRROR_PAGE)
            continue;
        x.to->actor = mx_account(x.to, "other@y.org");
        assert_int_equal(mx_page(&x, buf_slice(&x.request), true), ERR_PROTOCOL);
        x.to->actor = 0;
        pages++;
    }
    assert_true(pages > 0);
    mx_sync(&x);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)
    const struct CMUnitTest tests[] = {
        TEST(ids_stay_there_back_and_onward),       TEST(similar_origins_move),
        TEST(each_emailid_keeps_its_kind),          TEST(threads_stay_although_their_origin_is_gone),
        TEST(objects_and_snoozes_follow),           TEST(calendars_and_their_tokens_stay),
        TEST(a_later_round_costs_only_its_changes), TEST(jobs_move_without_other_domains),
        TEST(damaged_pages_leave_the_store_whole),  TEST(a_page_in_the_name_of_a_user_is_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
