#include "store/tables/env.h"
#include "store/tables/parts.h"
#include "store/views/names.h"
#include "store/views/shared.h"

/* Reads of mailboxes and messages. What a read meets of damage ends the process (store_options.damaged); until then it
 * is left out. */

static const struct slice inbox = {(const uint8_t *)"INBOX", 5};

static bool children_exist(struct store_view *v, uint64_t account, struct slice name)
{
    struct key k;
    struct slice key, value;
    struct name_record r;
    struct slice prefix = key_name_children(&k, account, name);
    bool found = false;
    struct table_cursor *c = view_cursor(v, TABLE_NAME);
    for (bool has = cursor_seek(c, prefix, &key, &value); has && !found && key_starts(key, prefix) && view_row_take(v);
         has = cursor_next(c, &key, &value))
        found = view_whole(v, TABLE_NAME, record_name_read(value, &r)) && r.mailbox;
    view_cursor_close(c);
    return found;
}

/* The lowest UID without \Seen. */
static uint32_t unseen_first(struct store_view *v, const struct mailbox_record *r)
{
    struct key k;
    struct slice key, value;
    uint32_t uid = 0;
    struct table_cursor *c = view_cursor(v, TABLE_MARK);
    for (unsigned i = 0; i < r->part_n && uid == 0; i++) {
        const struct mailbox_part *p = &r->part[i];
        if (cursor_seek(c, key_mark(&k, p->id, MARK_UNSEEN, 0), &key, &value) && get_be64(key.p) == p->id &&
            key.p[8] == MARK_UNSEEN)
            uid = get_be32(key.p + 9) + p->shift;
    }
    view_cursor_close(c);
    return uid;
}

bool view_parts_load(struct store_view *v, uint64_t mailbox)
{
    struct key k;
    struct slice value;
    struct mailbox_record r;
    if (mailbox && v->parts_mailbox == mailbox)
        return v->access.rights & STORE_RIGHT_READ;
    if (!view_get(v, TABLE_MAILBOX, key_u64(&k, mailbox), &value) ||
        !view_whole(v, TABLE_MAILBOX, record_mailbox_read(value, &r)))
        return false;
    v->parts_mailbox = mailbox;
    v->parts_account = r.account;
    v->part_n = r.part_n;
    memcpy(v->part, r.part, r.part_n * sizeof *r.part);
    view_access_read(v, r.account, mailbox, &v->access);
    return v->access.rights & STORE_RIGHT_READ;
}

int store_mailbox_get(struct store_view *v, uint64_t id, struct store_mailbox *m_r)
{
    struct key k;
    struct slice value;
    struct mailbox_record r;
    struct name_record name;
    if (!view_get(v, TABLE_MAILBOX, key_u64(&k, id), &value))
        return ERR_NOTFOUND;
    if (!view_whole(v, TABLE_MAILBOX, record_mailbox_read(value, &r)))
        return ERR_CORRUPT;
    bool named = view_get(v, TABLE_NAME, key_name(&k, r.account, r.name), &value) &&
                 view_whole(v, TABLE_NAME, record_name_read(value, &name));
    *m_r = (struct store_mailbox){
        .id = id,
        .account = r.account,
        .name = r.name,
        .uidvalidity = r.uidvalidity,
        .uidnext = r.uidnext,
        .highest_modseq = r.highest_modseq,
        .exists = r.exists,
        .unseen = r.unseen,
        .deleted = r.deleted,
        .deleted_bytes = r.deleted_bytes,
        .first_unseen_uid = r.unseen ? unseen_first(v, &r) : 0,
        .bytes = r.bytes,
        .use = r.use,
        .subscribed = named && name.subscribed,
        .has_children = children_exist(v, r.account, r.name),
        .selectable = r.selectable,
        .keywords = r.keywords,
    };
    return 0;
}

int store_origin_get(struct store_view *v, uint64_t mailbox, struct store_origin *o_r)
{
    struct key k;
    struct slice value;
    if (!view_get(v, TABLE_ORIGIN, key_u64(&k, mailbox), &value))
        return ERR_NOTFOUND;
    return view_whole(v, TABLE_ORIGIN, record_origin_read(value, o_r)) ? 0 : ERR_CORRUPT;
}

void store_uidl_each(struct store_view *v, uint64_t mailbox, uint32_t first, uint32_t last,
                     bool (*each)(void *arg, uint32_t uid, struct slice uidl), void *arg)
{
    struct key k;
    struct slice key, value, uidl;
    struct table_cursor *c = view_cursor(v, TABLE_UIDL);
    for (bool has = cursor_seek(c, key_uid(&k, mailbox, first), &key, &value);
         has && get_be64(key.p) == mailbox && get_be32(key.p + 8) <= last; has = cursor_next(c, &key, &value))
        if (view_whole(v, TABLE_UIDL, record_bytes_read(value, &uidl)) && !each(arg, get_be32(key.p + 8), uidl))
            break;
    view_cursor_close(c);
}

int store_mailbox_find(struct store_view *v, uint64_t account, struct slice name, struct store_mailbox *m_r)
{
    struct key k;
    struct slice value;
    struct name_record r;
    struct slice key = key_name(&k, account, name);
    if (slice_istarts(name, inbox) && (name.n == inbox.n || name.p[inbox.n] == '/'))
        memcpy(k.b + 8, inbox.p, inbox.n);
    if (!view_get(v, TABLE_NAME, key, &value) || !view_whole(v, TABLE_NAME, record_name_read(value, &r)) || !r.mailbox)
        return ERR_NOTFOUND;
    return store_mailbox_get(v, r.mailbox, m_r);
}

/* What a name record stands for: a mailbox, or only a subscription. */
static bool name_resolve(struct store_view *v, uint64_t account, const struct name_record *r, struct store_mailbox *m_r)
{
    if (r->mailbox)
        return store_mailbox_get(v, r->mailbox, m_r) == 0;
    *m_r = (struct store_mailbox){.account = account, .name = r->name, .subscribed = r->subscribed};
    m_r->has_children = children_exist(v, account, r->name);
    return true;
}

void view_names_each(struct store_view *v, uint64_t account, struct name_range range,
                     bool (*each)(void *arg, const struct store_mailbox *m), void *arg)
{
    struct store_mailbox m;
    struct name_record r;
    struct name_walk w;
    bool more = true;
    if (name_range_has(range, inbox) && store_mailbox_find(v, account, inbox, &m) == 0)
        more = each(arg, &m);
    name_walk_begin(&w, v, account, range);
    while (more && name_walk_next(&w, &r))
        if (!slice_eq(r.name, inbox) && name_resolve(v, account, &r, &m))
            more = each(arg, &m);
    name_walk_end(&w);
}

void store_mailbox_each(struct store_view *v, uint64_t account, bool (*each)(void *arg, const struct store_mailbox *m),
                        void *arg)
{
    view_names_each(v, account, (struct name_range){0}, each, arg);
}

static bool message_read(struct store_view *v, const struct mailbox_part *p, uint32_t number, struct slice value,
                         struct store_message *m_r)
{
    if (!view_whole(v, TABLE_MESSAGE, record_message_read(value, m_r)))
        return false;
    m_r->uid = number + p->shift;
    if (m_r->modseq < p->modseq)
        m_r->modseq = p->modseq;
    m_r->aside = false;
    view_seen_set(v, p, m_r);
    return true;
}

/* A function for messages, as callers give it; false: it wants no more. */
struct each_message {
    bool (*call)(void *arg, const struct store_message *m);
    void *arg;
};

static bool piece_each(struct store_view *v, struct table_cursor *c, const struct part_piece *p,
                       const struct each_message *each)
{
    struct key k;
    struct slice key, value;
    struct store_message m;
    for (bool has = cursor_seek(c, key_uid(&k, p->part->id, p->first), &key, &value);
         has && get_be64(key.p) == p->part->id && get_be32(key.p + 8) <= p->last; has = cursor_next(c, &key, &value))
        if (message_read(v, p->part, get_be32(key.p + 8), value, &m) && !each->call(each->arg, &m))
            return false;
    return true;
}

void store_message_each(struct store_view *v, uint64_t mailbox, uint32_t first, uint32_t last,
                        bool (*each)(void *arg, const struct store_message *m), void *arg)
{
    const struct each_message e = {each, arg};
    struct part_piece p = {0};
    if (!view_parts_load(v, mailbox))
        return;
    struct table_cursor *c = view_cursor(v, TABLE_MESSAGE);
    while (parts_next(v->part, v->part_n, first, last, &p) && piece_each(v, c, &p, &e))
        ;
    view_cursor_close(c);
}

int store_message_get(struct store_view *v, uint64_t mailbox, uint32_t uid, struct store_message *m_r)
{
    struct key k;
    struct slice value;
    const struct mailbox_part *p = view_parts_load(v, mailbox) ? parts_find(v->part, v->part_n, uid) : NULL;
    if (!p || !view_get(v, TABLE_MESSAGE, key_uid(&k, p->id, uid - p->shift), &value))
        return ERR_NOTFOUND;
    return message_read(v, p, uid - p->shift, value, m_r) ? 0 : ERR_CORRUPT;
}

static void runs_collect(struct store_view *v, uint64_t id, uint32_t shift, struct uid_set *set)
{
    struct key k;
    struct slice key, value;
    struct uid_range ranges[RUNS_MAX];
    size_t n;
    struct table_cursor *c = view_cursor(v, TABLE_RUNS);
    for (bool has = cursor_seek(c, key_uid(&k, id, 0), &key, &value); has && get_be64(key.p) == id;
         has = cursor_next(c, &key, &value)) {
        if (!view_whole(v, TABLE_RUNS, record_runs_read(value, ranges, &n)))
            continue;
        for (size_t i = 0; i < n; i++)
            uid_set_add(set, ranges[i].first + shift, ranges[i].last + shift);
    }
    view_cursor_close(c);
}

void store_uids(struct store_view *v, uint64_t mailbox, struct uid_set *set)
{
    if (!view_parts_load(v, mailbox))
        return;
    for (unsigned i = 0; i < v->part_n; i++)
        runs_collect(v, v->part[i].id, v->part[i].shift, set);
}

void store_uids_deleted(struct store_view *v, uint64_t mailbox, struct uid_set *set)
{
    struct key k;
    struct slice key, value;
    if (!view_parts_load(v, mailbox))
        return;
    struct table_cursor *c = view_cursor(v, TABLE_MARK);
    for (const struct mailbox_part *p = v->part; p < v->part + v->part_n; p++)
        for (bool has = cursor_seek(c, key_mark(&k, p->id, MARK_DELETED, 0), &key, &value);
             has && get_be64(key.p) == p->id && key.p[8] == MARK_DELETED; has = cursor_next(c, &key, &value)) {
            uint32_t uid = get_be32(key.p + 9) + p->shift;
            uid_set_add(set, uid, uid);
        }
    view_cursor_close(c);
}

/* ---- changes ---- */

/* What a search for new messages asks of a number: did the first one from there on, if there is any before `end`, come after
 * `since`? */
static bool is_new(struct table_cursor *c, uint64_t part, uint32_t number, uint32_t end, uint64_t since)
{
    struct key k;
    struct slice key, value;
    struct store_message m;
    return !cursor_seek(c, key_uid(&k, part, number), &key, &value) || get_be64(key.p) != part ||
           get_be32(key.p + 8) >= end || (record_message_read(value, &m) && m.added > since);
}

/* The number from which on all came after `since`. Mostly those are few, so the search begins at the end, in steps that
 * double. */
static uint32_t new_from(struct table_cursor *c, uint64_t part, uint64_t since)
{
    struct key k;
    struct slice key, value;
    uint32_t low = 1, high = 1, step = 1;
    if (cursor_before(c, key_uid(&k, part, UINT32_MAX), &key, &value) && get_be64(key.p) == part)
        high = get_be32(key.p + 8) + 1;
    while (low < high) {
        uint32_t middle = high - low > 2 * (uint64_t)step ? high - step : low + (high - low) / 2;
        bool all_new = is_new(c, part, middle, high, since);
        if (all_new)
            high = middle;
        else
            low = middle + 1;
        step = all_new && step < 1u << 30 ? 2 * step : step;
    }
    return high;
}

uint32_t part_new_from(struct store_view *v, uint64_t part, uint64_t since)
{
    struct table_cursor *c = view_cursor(v, TABLE_MESSAGE);
    uint32_t from = new_from(c, part, since);
    view_cursor_close(c);
    return from;
}

/* Did only others' own \Seen change? Nobody but them is to hear of it, and a message is not read for that. */
static bool is_aside(const struct store_view *v, struct slice change, uint64_t since)
{
    uint64_t common;
    return v->viewer && v->access.turned <= since && record_u64_read(change, &common) && common <= since;
}

/* Those of a part that changed since then and are not new. */
static bool old_changed(struct store_view *v, const struct mailbox_part *p, uint64_t since, uint32_t end,
                        const struct each_message *each)
{
    struct key k;
    struct slice key, value;
    struct store_message m;
    bool more = true;
    struct table_cursor *c = view_cursor(v, TABLE_CHANGE);
    for (bool has = cursor_seek(c, key_modseq(&k, p->id, since + 1, 0), &key, &value);
         has && more && get_be64(key.p) == p->id; has = cursor_next(c, &key, &value)) {
        uint32_t number = get_be32(key.p + 16);
        if (number < end && is_aside(v, value, since))
            more = each->call(each->arg, &(struct store_message){
                                             .uid = number + p->shift, .modseq = get_be64(key.p + 8), .aside = true});
        else if (number < end && view_get(v, TABLE_MESSAGE, key_uid(&k, p->id, number), &value) &&
                 message_read(v, p, number, value, &m))
            more = each->call(each->arg, &m);
    }
    view_cursor_close(c);
    return more;
}

/* All of a part that was shown since then. */
static bool part_changed(struct store_view *v, const struct mailbox_part *p, uint64_t since,
                         const struct each_message *each)
{
    struct table_cursor *c = view_cursor(v, TABLE_MESSAGE);
    uint32_t first = p->modseq > since ? 1 : new_from(c, p->id, since);
    bool more = (first == 1 || old_changed(v, p, since, first, each)) &&
                piece_each(v, c, &(struct part_piece){.part = p, .first = first, .last = UINT32_MAX}, each);
    view_cursor_close(c);
    return more;
}

static void changed_each(struct store_view *v, uint64_t mailbox, uint64_t since,
                         bool (*changed)(void *arg, const struct store_message *m), void *arg)
{
    const struct each_message e = {changed, arg};
    bool more = view_parts_load(v, mailbox);
    for (unsigned i = 0; more && i < v->part_n; i++)
        more = part_changed(v, &v->part[i], since, &e);
}

/* In the order of time, which may be any order of UIDs. */
static void expunged_collect(struct store_view *v, uint64_t home, uint64_t mailbox, uint64_t since,
                             struct uid_set *expunged)
{
    struct key k;
    struct slice key, value;
    AUTO_BUF ranges = {};
    struct uid_range r;
    struct table_cursor *c = view_cursor(v, TABLE_EXPUNGED);
    for (bool has = cursor_seek(c, key_expunged(&k, home, since + 1, 0, 0), &key, &value);
         has && get_be64(key.p) == home; has = cursor_next(c, &key, &value))
        if (get_be64(key.p + 16) == mailbox &&
            view_whole(v, TABLE_EXPUNGED,
                       record_valid(TABLE_EXPUNGED, key, value) && record_u32_read(value, &r.last))) {
            r.first = get_be32(key.p + 24);
            buf_append(&ranges, &r, sizeof r);
        }
    view_cursor_close(c);
    uid_set_add_many(expunged, (struct uid_range *)(void *)ranges.base, buf_len(&ranges) / sizeof r);
}

/* 0, or ERR_STALE: the account has forgotten some. */
static int expunged_since(struct store_view *v, uint64_t mailbox, const struct mailbox_record *m, uint64_t since,
                          struct uid_set *expunged)
{
    struct key k;
    struct slice value;
    struct account_record a;
    struct usage_record usage;
    if (since >= m->expunged)
        return 0;
    if (!view_get(v, TABLE_ACCOUNT, key_u64(&k, m->account), &value))
        return ERR_STALE; /* it is gone */
    if (!view_whole(v, TABLE_ACCOUNT, record_account_read(value, &a)) ||
        !view_whole(v, TABLE_USAGE,
                    view_get(v, TABLE_USAGE, key_u64(&k, a.inbox), &value) && record_usage_read(value, &usage)))
        return ERR_CORRUPT;
    expunged_collect(v, a.inbox, mailbox, since, expunged);
    return since < usage.expunge_floor ? ERR_STALE : 0;
}

int store_changes(struct store_view *v, uint64_t mailbox, uint64_t since,
                  bool (*changed)(void *arg, const struct store_message *m), void *arg, struct uid_set *expunged)
{
    struct key k;
    struct slice value;
    struct mailbox_record r;
    if (!view_parts_load(v, mailbox) || !view_get(v, TABLE_MAILBOX, key_u64(&k, mailbox), &value))
        return ERR_NOTFOUND;
    if (!view_whole(v, TABLE_MAILBOX, record_mailbox_read(value, &r)))
        return ERR_CORRUPT;
    if (since < r.highest_modseq && changed)
        changed_each(v, mailbox, since, changed, arg);
    return expunged ? expunged_since(v, mailbox, &r, since, expunged) : 0;
}

/* ---- contents ---- */

int store_summary(struct store_view *v, uint64_t email_id, struct slice *summary_r)
{
    struct key k;
    struct slice value;
    if (!view_get(v, TABLE_SUMMARY, key_u64(&k, email_id), &value))
        return ERR_NOTFOUND;
    return view_whole(v, TABLE_SUMMARY, record_opaque_read(value, summary_r)) ? 0 : ERR_CORRUPT;
}

int store_content_get(struct store_view *v, const struct body_hash *hash, struct store_content *c_r)
{
    struct key k;
    struct slice value;
    uint64_t id;
    if (!view_get(v, TABLE_HASH, key_hash(hash), &value))
        return ERR_NOTFOUND;
    if (!view_whole(v, TABLE_HASH, record_u64_read(value, &id)))
        return ERR_CORRUPT;
    if (!view_get(v, TABLE_CONTENT, key_u64(&k, id), &value)) /* its hash is not swept up yet */
        return ERR_NOTFOUND;
    if (!view_whole(v, TABLE_CONTENT, record_content_read(value, c_r)))
        return ERR_CORRUPT;
    c_r->email_id = id;
    view_content_locate(v, c_r);
    return 0;
}

void store_content_each(struct store_view *v, uint64_t after, bool (*each)(void *arg, const struct store_content *c),
                        void *arg)
{
    struct key k;
    struct slice key, value;
    struct store_content content;
    struct table_cursor *c = view_cursor(v, TABLE_CONTENT);
    while (cursor_seek(c, key_u64(&k, after + 1), &key, &value)) {
        after = get_be64(key.p);
        if (!view_whole(v, TABLE_CONTENT, record_content_read(value, &content)))
            continue;
        content.email_id = after;
        view_content_locate(v, &content);
        if (!each(arg, &content))
            break;
    }
    view_cursor_close(c);
}
