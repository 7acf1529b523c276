/* Mirrors the JMAP index. The target derives its own from the mail, so only what depends on the order of events is compared: each
 * message's thread, receivedAt and snooze. Any thread; changes on the applier's. */
#include "store/account/jmap_mirror.h"

#include "store/apply/ownership_state.h"
#include "store/tables/fields.h"
#include "store/views/email.h"

#define ONLY_KEY SLICE_LITERAL("-")

void jmap_log_report(const struct mirror_place *p, uint64_t since, struct mirror_changes *c,
                     bool (*report)(const struct mirror_place *p, const struct log_record *r, struct mirror_changes *c))
{
    struct key k, from;
    struct slice key, value, prefix = key_email(&k, p->account, ROW_LOG, NULL, 0);
    struct head_record head;
    struct log_record r;
    if (!view_head(p->view, p->account, &head))
        return;
    if (!head.built || head.built > since || head.floor_any > since) {
        mirror_changed(c, SLICE_LITERAL(""), SLICE_LITERAL(""));
        return;
    }
    struct table_cursor *rows = view_cursor(p->view, TABLE_EMAIL);
    bool has = cursor_seek(rows, KEY_EMAIL(&from, p->account, ROW_LOG, since + 1), &key, &value);
    while (has && key_starts(key, prefix) && view_whole(p->view, TABLE_EMAIL, record_log_read(value, &r)) &&
           report(p, &r, c))
        has = cursor_next(rows, &key, &value);
    view_cursor_close(rows);
}

/* ---- whether the account has an index. A copy differs until Upkeep has built its own ---- */

static void index_scan(const struct mirror_place *p, struct mirror_scan *scan)
{
    struct head_record head;
    if (view_head(p->view, p->account, &head))
        mirror_emit(scan, &(struct mirror_item){.key = ONLY_KEY, .value = slice_str(head.work ? "behind" : "ready")});
}

static void index_put(const struct mirror_place *p, const struct mirror_item *item)
{
    if (slice_eq(item->key, ONLY_KEY))
        email_work_step(p->store, email_index_open(p->store, p->account, true));
}

/* The source has been restored. The next round sends the account again. */
static void index_remove(const struct mirror_place *p, struct slice)
{
    account_erase(p->store, batch_account(p->store, p->account));
}

const struct mirror_section jmap_index_section = {
    .name = "jmap.index",
    .scope = MIRROR_ACCOUNT,
    .scan = index_scan,
    .put = index_put,
    .remove = index_remove,
};

/* ---- a mailbox's sortOrder ---- */

static void order_scan(const struct mirror_place *p, struct mirror_scan *scan)
{
    uint8_t order[4];
    put_le32(order, view_counts(p->view, p->account, p->mailbox).sort_order);
    if (get_le32(order))
        mirror_emit(scan, &(struct mirror_item){.key = ONLY_KEY, .value = slice_make(order, sizeof order)});
}

static void order_put(const struct mirror_place *p, const struct mirror_item *item)
{
    if (slice_eq(item->key, ONLY_KEY) && item->value.n == 4)
        email_order_set(p->store, p->account, p->mailbox, get_le32(item->value.p));
}

static void order_remove(const struct mirror_place *p, struct slice)
{
    email_order_set(p->store, p->account, p->mailbox, 0);
}

const struct mirror_section jmap_order_section = {
    .name = "jmap.order",
    .scope = MIRROR_MAILBOX,
    .scan = order_scan,
    .put = order_put,
    .remove = order_remove,
};

/* ---- the Email of each message, by UID (u64). An item goes with its message ---- */

struct email_item {
    uint64_t thread;
    int64_t received_ms;
    struct snooze_record snooze; /* with a global id */
};
#define T struct email_item
static const struct field email_fields[] = {
    U64(T, thread),         U64(T, received_ms),          U64(T, snooze.until_ms),
    U64(T, snooze.mailbox), BOOL(T, snooze.has_returned), FIELDS_END};

static bool email_convert(const struct mirror_place *p, struct mirror_scan *scan, struct mirror_item *item)
{
    struct key k;
    struct slice value;
    struct pair_record copy;
    struct email_record e = {0};
    if (!view_whole(
            p->view, TABLE_EMAIL,
            record_pair_read(item->value, &copy) &&
                view_get(p->view, TABLE_EMAIL, KEY_EMAIL(&k, p->account, ROW_EMAIL, copy.id, PART_RECORD), &value) &&
                record_email_read(value, &e)))
        return false;
    struct email_item out = {.thread = e.thread, .received_ms = e.mailboxes.n ? e.received_ms : 0};
    if (store_snooze_get(p->view, p->account, copy.id, &out.snooze))
        out.snooze.mailbox = id_global(p->reader, ID_MAILBOX, p->account, out.snooze.mailbox);
    fields_write(&scan->value, email_fields, &out);
    item->value = buf_slice(&scan->value);
    return true;
}

static void email_scan(const struct mirror_place *p, struct mirror_scan *scan)
{
    struct key k;
    mirror_rows_scan(p, scan, TABLE_EMAIL, KEY_EMAIL(&k, p->account, ROW_MESSAGE, p->mailbox), email_convert);
}

/* Indexes the message if the build has not reached it. 0: there is no such message. */
static uint64_t handle_find(const struct mirror_place *p, uint32_t uid)
{
    struct key k;
    struct slice value;
    struct message_list list = {0};
    struct pair_record copy = {0};
    struct mailbox *m = batch_mailbox(p->store, p->mailbox);
    batch_messages(p->store, m, &(struct uid_set){.ranges = &(struct uid_range){uid, uid}, .n = 1}, false, &list);
    if (list.n)
        email_copy_set(p->store, m, list.at, COPY_FOUND);
    if (list.n && batch_get(p->store, TABLE_EMAIL, KEY_EMAIL(&k, p->account, ROW_MESSAGE, m->id, uid), &value))
        email_whole(p->store, record_pair_read(value, &copy));
    message_list_close(&list);
    return copy.id;
}

static void email_put(const struct mirror_place *p, const struct mirror_item *item)
{
    struct email_item in;
    struct email_index *x = email_index_of(p->store, p->account);
    uint64_t uid = item->key.n == 8 ? get_be64(item->key.p) : 0;
    if (!x || uid == 0 || uid >= UINT32_MAX || !fields_read_all(item->value, email_fields, &in) || !in.thread ||
        in.snooze.until_ms < 0)
        return;
    uint64_t handle = handle_find(p, (uint32_t)uid);
    if (!handle)
        return;
    email_place_set(p->store, x, handle, in.thread, in.received_ms);
    in.snooze.mailbox = mirror_mailbox_local(p, p->account, in.snooze.mailbox);
    snooze_set(p->store, x, handle, in.snooze);
}

static bool uid_report(struct mirror_changes *c, uint64_t uid)
{
    struct key k;
    struct slice key = key_u64(&k, uid);
    return mirror_changed(c, key, key);
}

static bool message_report(void *c, const struct store_message *m)
{
    return uid_report(c, m->uid);
}

/* One copy is enough, because its item sets the whole Email. */
static bool copy_report(const struct mirror_place *p, const struct log_record *r, struct mirror_changes *c)
{
    struct key k;
    struct slice key, value, prefix = KEY_EMAIL(&k, p->account, ROW_EMAIL, r->id, PART_COPY, p->mailbox);
    if (r->type != EMAIL_TYPE_EMAIL || !mailboxes_have(r->is, p->mailbox))
        return true;
    struct table_cursor *copies = view_cursor(p->view, TABLE_EMAIL);
    bool goes_on = !cursor_seek(copies, prefix, &key, &value) || !key_starts(key, prefix) ||
                   uid_report(c, key_email_number(key, 3));
    view_cursor_close(copies);
    return goes_on;
}

/* The log lacks messages with \Deleted, and the mailbox's changes lack snoozes. */
static void email_changes(const struct mirror_place *p, uint64_t since, struct mirror_changes *c)
{
    if (!view_head(p->view, p->account, &(struct head_record){0}))
        return;
    jmap_log_report(p, since, c, copy_report);
    (void)store_changes(p->view, p->mailbox, since, message_report, c, NULL);
}

const struct mirror_section jmap_email_section = {
    .name = "jmap.email",
    .scope = MIRROR_MAILBOX,
    .scan = email_scan,
    .put = email_put,
    .changes = email_changes,
};
