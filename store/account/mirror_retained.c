/* Mirrors an account's retained mail, newest first (mail_mirror.h). A value is the record, with the numeric EMAILID in place of the
 * content. The mailbox is the item's extra, because it may be gone. */
#include "store/account/mail_mirror.h"
#include "store/safe_defaults.h"
#include "store/tables/email_schema.h"

enum { KEY_SIZE = 12 };

static bool row_convert(const struct mirror_place *p, struct mirror_scan *scan, struct mirror_item *item)
{
    struct kept_record r;
    if (!view_whole(p->view, TABLE_KEPT, record_kept_read(item->value, &r)))
        return false;
    const struct store_message m = {.email_id = r.email_id, .numeric_id = r.numeric_id, .save_ms = r.time_ms};
    buf_put_u64(&scan->value, scan->wants_extra ? id_global(p->reader, ID_MAILBOX, p->account, r.mailbox) : 0);
    item->content = r.email_id;
    r.email_id = mirror_numeric_id(p, &m, mirror_numeric_until(p));
    r.numeric_id = r.email_id != 0;
    r.mailbox = 0;
    record_kept_write(&scan->value, &r);
    item->extra = slice_first(buf_slice(&scan->value), 8);
    item->value = slice_from(buf_slice(&scan->value), 8);
    return true;
}

static void retained_scan(const struct mirror_place *p, struct mirror_scan *scan)
{
    struct key k;
    struct account_record a;
    if (mirror_account_read(p, p->account, &a, NULL))
        mirror_rows_scan(p, scan, TABLE_KEPT, key_u64(&k, a.inbox), row_convert);
}

/* The new rows, and what has expired after the oldest one. */
static void retained_changes(const struct mirror_place *p, uint64_t since, struct mirror_changes *out)
{
    const struct slice none = {0};
    struct key k;
    struct slice oldest;
    struct slice value;
    struct account_record a = {0};
    (void)mirror_account_read(p, p->account, &a, NULL);
    table_string(p->reader, TABLE_SETTING, kept_edit_setting(&k, p->account), &value);
    bool is_edited = value.n == 8 && get_be64(value.p) > since;
    struct table_cursor *c = view_cursor(p->view, TABLE_KEPT);
    bool has_rows = cursor_before(c, key_kept(&k, a.inbox, 0, 0), &oldest, &value) && get_be64(oldest.p) == a.inbox;
    mirror_changed(out, has_rows && !is_edited ? slice_from(oldest, 8) : none, none);
    mirror_changed(out, none, slice_from(key_kept(&k, 0, since + 1, 0), 8));
    view_cursor_close(c);
}

static void retained_summary(const struct mirror_place *p, struct buf *out)
{
    struct account_record a;
    struct usage_record usage = {0};
    (void)mirror_account_read(p, p->account, &a, &usage);
    buf_put_u64(out, usage.kept_messages);
    buf_put_u64(out, usage.kept_bytes);
}

static void retained_remove(const struct mirror_place *p, struct slice key)
{
    struct key k;
    struct slice value;
    struct kept_record r;
    struct account *a = batch_account(p->store, p->account);
    struct slice row = mirror_row_key(&k, key_u64(&k, a->r.inbox), key);
    if (!batch_get(p->store, TABLE_KEPT, row, &value) || !record_kept_read(value, &r))
        return;
    kept_del(p->store, a, row, &r);
    batch_content_unref(p->store, r.email_id, 1);
}

static bool row_read(const struct mirror_place *p, const struct mirror_item *item, struct kept_record *r)
{
    struct keyword_table keywords;
    uint64_t modseq = item->key.n == KEY_SIZE ? ~get_be64(item->key.p) : 0;
    return modseq > 0 && modseq <= p->modseq && item->extra.n == 8 && item->content &&
           record_kept_read(item->value, r) && r->size == item->body.size && r->flags <= MIRROR_FLAGS &&
           (p->store->st.format >= STORE_FORMAT_SAFE_DEFAULTS || (!r->reason && !r->purge)) && r->use <= USE_LAST &&
           mirror_time_valid(r->time_ms) && r->numeric_id == (r->email_id != 0) &&
           mirror_keywords_valid(r->keywords, &keywords) &&
           mailbox_name_check(&p->store->command_arena, p->store->st.format, r->name, &r->name);
}

static void retained_put(const struct mirror_place *p, const struct mirror_item *item)
{
    struct key k;
    struct kept_record r;
    struct account *a = batch_account(p->store, p->account);
    if (!row_read(p, item, &r))
        return;
    retained_remove(p, item->key);
    if (r.numeric_id)
        id_bind(p->store, ID_CONTENT, a->id, item->content, r.email_id);
    r.email_id = item->content;
    r.mailbox = id_local(p->reader, ID_MAILBOX, a->id, get_le64(item->extra.p));
    batch_content_ref(p->store, item->content);
    kept_insert(p->store, a, mirror_row_key(&k, key_u64(&k, a->r.inbox), item->key), &r);
}

const struct mirror_section mirror_retained = {.name = "retained",
                                               .scope = MIRROR_ACCOUNT,
                                               .scan = retained_scan,
                                               .put = retained_put,
                                               .remove = retained_remove,
                                               .changes = retained_changes,
                                               .summary = retained_summary};
