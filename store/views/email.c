/* Emails and threads of the JMAP index (store/email.h). Any thread, in a view. */
#include "store/views/email.h"

#include "store/hidden.h"
#include "store/tables/email_keywords.h"
#include "store/views/address.h"
#include "store/views/ownership.h"
#include "base/unzeroed.h"

#include <stdlib.h>

void store_email_yield_set(struct store_view *v, bool (*yield)(void *arg), void *arg)
{
    v->yield = yield;
    v->yield_arg = arg;
    v->yield_rows = 0;
}

bool view_goes_on(struct store_view *v, unsigned rows)
{
    if (!v->yield || (v->yield_rows += rows) < EMAIL_YIELD_ROWS)
        return true;
    v->yield_rows = 0;
    return v->yield(v->yield_arg);
}

bool view_head(struct store_view *v, uint64_t account, struct head_record *r)
{
    struct key k;
    struct slice value;
    *r = (struct head_record){0};
    return view_get(v, TABLE_EMAIL, key_email(&k, account, ROW_HEAD, NULL, 0), &value) &&
           view_whole(v, TABLE_EMAIL, record_head_read(value, r));
}

int store_email_ready(struct store_view *v, uint64_t account)
{
    struct key k;
    struct slice value;
    struct head_record head;
    if (!view_get(v, TABLE_ACCOUNT, key_u64(&k, account), &value) ||
        (!view_owns(v, account) &&
         (!view_get(v, TABLE_SHARE, key_pair(&k, account, v->viewer), &value) || store_account_is_hidden(v, account))))
        return ERR_NOTFOUND;
    if (view_head(v, account, &head))
        return head.work ? ERR_BUSY : 0;
    return store_view_format(v) < STORE_FORMAT_EMAIL ? ERR_VERSION : ERR_BUSY;
}

bool store_email_due(struct store_view *v, int64_t time_ms)
{
    return view_has_due(v, TABLE_EMAIL_DUE, slice_make(NULL, 0), time_ms);
}

/* ---- one Email ---- */

static bool email_read(struct store_view *v, uint64_t account, uint64_t handle, struct email_record *r)
{
    struct key k;
    struct slice value;
    return view_get(v, TABLE_EMAIL, KEY_EMAIL(&k, account, ROW_EMAIL, handle, PART_RECORD), &value) &&
           view_whole(v, TABLE_EMAIL, record_email_read(value, r));
}

bool view_email_shown(struct store_view *v, uint64_t account, uint64_t handle)
{
    struct email_record r;
    if (!email_read(v, account, handle, &r))
        return false;
    for (size_t at = 0; at < r.mailboxes.n; at += 8)
        if (view_reads(v, account, get_be64(r.mailboxes.p + at)))
            return true;
    return false;
}

struct emailid_scope view_emailid_scope(struct store_view *v, uint64_t account)
{
    return (struct emailid_scope){view_reader(v), v->viewer, account};
}

uint64_t store_email_handle(struct store_view *v, uint64_t account, struct slice id)
{
    struct table_cursor *c = view_cursor(v, TABLE_HASH);
    uint64_t handle = email_id_parse(view_emailid_scope(v, account), c, id);
    view_cursor_close(c);
    return handle;
}

void store_email_id(struct store_view *v, uint64_t account, uint64_t handle, char id_r[EMAIL_ID_SIZE])
{
    struct email_record r;
    id_r[0] = '\0';
    if (email_read(v, account, handle, &r))
        email_id_format(view_emailid_scope(v, account), handle, r.hash.b, id_r);
}

static void keywords_merge(struct store_view *v, struct email_keywords *keywords, uint64_t mailbox,
                           const struct store_message *m)
{
    struct key k;
    struct slice value;
    struct mailbox_record box;
    box.keywords.n = 0;
    if (keyword_set_next(&m->keywords, 0) < KEYWORDS_MAX &&
        !view_whole(v, TABLE_MAILBOX,
                    view_get(v, TABLE_MAILBOX, key_u64(&k, mailbox), &value) && record_mailbox_read(value, &box)))
        return;
    email_keywords_merge(keywords, m, &box.keywords);
}

int store_email_get(struct store_view *v, struct arena *a, uint64_t account, uint64_t handle, struct store_email *e)
{
    struct email_record r;
    struct email_copies copies UNZEROED;
    struct email_keywords keywords = {.arena = a};
    struct store_message m;
    if (!email_read(v, account, handle, &r))
        return ERR_NOTFOUND;
    struct table_cursor *c = view_cursor(v, TABLE_EMAIL);
    email_copies_read(c, account, handle, &copies);
    view_cursor_close(c);
    *e = (struct store_email){.handle = handle,
                              .thread = r.thread,
                              .hash = r.hash,
                              .size = r.size,
                              .received_ms = r.received_ms,
                              .content = store_email_content(handle),
                              .copies = arena_alloc(a, (copies.n + 1) * sizeof *e->copies)};
    email_id_format(view_emailid_scope(v, account), handle, r.hash.b, e->id);
    for (const struct email_copy *copy = copies.at; copy < copies.at + copies.n; copy++) {
        if (store_message_get(v, copy->mailbox, copy->uid, &m)) /* the viewer may not read it */
            continue;
        keywords_merge(v, &keywords, copy->mailbox, &m);
        if (e->copy_n == 0 || e->copies[e->copy_n - 1].mailbox != copy->mailbox)
            e->copies[e->copy_n++] = *copy;
    }
    e->keywords = email_keywords_list(&keywords, &e->keyword_n);
    return e->copy_n ? 0 : ERR_NOTFOUND;
}

bool store_email_preview(struct store_view *v, uint64_t account, uint64_t handle, struct slice *preview_r)
{
    struct key k;
    struct slice value;
    return view_get(v, TABLE_EMAIL, KEY_EMAIL(&k, account, ROW_EMAIL, handle, PART_PREVIEW), &value) &&
           (view_owns(v, account) || view_email_shown(v, account, handle)) &&
           view_whole(v, TABLE_EMAIL, record_bytes_read(value, preview_r));
}

uint64_t store_message_thread(struct store_view *v, uint64_t mailbox, uint32_t uid)
{
    struct key k;
    struct slice value;
    struct pair_record copy;
    struct email_record r;
    bool indexed = view_parts_load(v, mailbox) &&
                   view_get(v, TABLE_EMAIL, KEY_EMAIL(&k, v->parts_account, ROW_MESSAGE, mailbox, uid), &value) &&
                   view_whole(v, TABLE_EMAIL, record_pair_read(value, &copy));
    return indexed && email_read(v, v->parts_account, copy.id, &r) ? r.thread : 0;
}

/* ---- lists ---- */

void store_email_each(struct store_view *v, uint64_t account, uint64_t mailbox, bool newest_first,
                      const struct email_entry *after, bool (*each)(void *arg, const struct email_entry *e), void *arg)
{
    struct key k, from;
    struct slice key, value, prefix = KEY_EMAIL(&k, account, ROW_ORDER, mailbox);
    if (mailbox && !view_reads(v, account, mailbox))
        return;
    struct slice start = after ? KEY_EMAIL(&from, account, ROW_ORDER, mailbox,
                                           time_ordered((uint64_t)after->received_ms), after->handle + !newest_first)
                               : KEY_EMAIL(&from, account, ROW_ORDER, mailbox + newest_first);
    struct table_cursor *c = view_cursor(v, TABLE_EMAIL);
    for (bool has = (newest_first ? cursor_before : cursor_seek)(c, start, &key, &value);
         has && key_starts(key, prefix) && view_goes_on(v, 1);
         has = (newest_first ? cursor_previous : cursor_next)(c, &key, &value)) {
        struct email_entry e = {.handle = key_email_number(key, 2),
                                .received_ms = (int64_t)time_ordered(key_email_number(key, 1))};
        if (!mailbox && !view_owns(v, account) && !view_email_shown(v, account, e.handle))
            continue;
        if (!view_whole(v, TABLE_EMAIL, record_u64_read(value, &e.thread)) || !each(arg, &e))
            break;
    }
    view_cursor_close(c);
}

int store_email_entry_order(const void *x, const void *y)
{
    const struct email_entry *a = x, *b = y;
    if (a->received_ms != b->received_ms)
        return a->received_ms < b->received_ms ? -1 : 1;
    return (a->handle > b->handle) - (a->handle < b->handle);
}

size_t store_thread_get(struct store_view *v, struct arena *a, uint64_t account, uint64_t thread,
                        struct email_entry **entries_r)
{
    struct key k;
    struct slice key, value, prefix = KEY_EMAIL(&k, account, ROW_THREAD, thread);
    struct buf found = {0};
    uint64_t received;
    struct table_cursor *c = view_cursor(v, TABLE_EMAIL);
    for (bool has = cursor_seek(c, prefix, &key, &value); has && key_starts(key, prefix) && view_goes_on(v, 1);
         has = cursor_next(c, &key, &value))
        if (view_reads(v, account, key_email_number(key, 1)) &&
            view_whole(v, TABLE_EMAIL, record_u64_read(value, &received)))
            buf_append(&found, &(struct email_entry){key_email_number(key, 3), thread, (int64_t)received},
                       sizeof **entries_r);
    view_cursor_close(c);
    size_t rows = buf_len(&found) / sizeof **entries_r, n = 0;
    struct email_entry *all = *entries_r = arena_alloc(a, (rows + 1) * sizeof *all);
    struct slice bytes = buf_slice(&found);
    if (bytes.p)
        memcpy(all, bytes.p, bytes.n);
    buf_close(&found);
    qsort(all, rows, sizeof *all, store_email_entry_order);
    for (size_t i = 0; i < rows; i++) /* an Email has a row for each of its mailboxes */
        if (n == 0 || all[i].handle != all[n - 1].handle)
            all[n++] = all[i];
    return n;
}
