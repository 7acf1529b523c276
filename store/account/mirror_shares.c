/* Mirrors the shares within the domain, the rights in single mailboxes, and the members' own \Seen. Each key begins with the member's
 * global id. Shares with other domains do not move. */
#include "store/account/sections.h"
#include "store/tables/global_id_schema.h"

#include <stdlib.h>

uint64_t colleague_global(const struct mirror_place *p, uint64_t account)
{
    uint64_t global = id_global(p->reader, ID_ACCOUNT, 0, account);
    return account && mirror_account_local(p, global) == account ? global : 0;
}

struct member {
    uint64_t global, id;
    struct share_record share;
    struct reader_record reader; /* in the place's mailbox */
};

static bool member_load(const struct mirror_place *p, struct member *m)
{
    struct key k;
    struct slice value;
    if (!view_get(p->view, TABLE_SHARE, key_pair(&k, p->account, m->id), &value) ||
        !record_share_read(value, &m->share))
        return false;
    if (view_get(p->view, TABLE_READER, key_pair(&k, m->share.id, p->mailbox), &value))
        view_whole(p->view, TABLE_READER, record_reader_read(value, &m->reader));
    return true;
}

/* m_r->id is also set for a colleague who is no member. */
static bool member_find(const struct mirror_place *p, struct slice key, struct member *m_r)
{
    *m_r = (struct member){.id = key.n >= 8 ? mirror_account_local(p, get_be64(key.p)) : 0};
    return m_r->id && member_load(p, m_r);
}

/* The other sides of the account's rows in table share or shared. */
static size_t partners_list(const struct mirror_place *p, enum table t, uint64_t account,
                            uint64_t ids[STORE_SHARES_MAX])
{
    struct key k;
    struct slice key;
    struct slice value;
    size_t n = 0;
    struct table_cursor *c = view_cursor(p->view, t);
    for (bool has = cursor_seek(c, key_u64(&k, account), &key, &value);
         has && get_be64(key.p) == account && n < STORE_SHARES_MAX; has = cursor_next(c, &key, &value))
        ids[n++] = get_be64(key.p + 8);
    view_cursor_close(c);
    return n;
}

static int by_global(const void *a, const void *b)
{
    const struct member *x = a;
    const struct member *y = b;
    return (x->global > y->global) - (x->global < y->global);
}

static void member_each(const struct mirror_place *p,
                        bool (*each)(const struct mirror_place *p, const struct member *m, void *arg), void *arg)
{
    uint64_t ids[STORE_SHARES_MAX];
    size_t n = partners_list(p, TABLE_SHARE, p->account, ids);
    if (n == 0)
        return;
    struct member *all = mem_alloc(n * sizeof *all);
    for (size_t i = 0; i < n; i++)
        all[i] = (struct member){.global = colleague_global(p, ids[i]), .id = ids[i]};
    qsort(all, n, sizeof *all, by_global);
    for (size_t i = 0; i < n; i++)
        if (all[i].global && member_load(p, &all[i]) && !each(p, &all[i], arg))
            break;
    mem_free(all);
}

/* ---- shares ---- */

static bool share_emit(const struct mirror_place *, const struct member *m, void *arg)
{
    struct key k;
    struct mirror_scan *scan = arg;
    struct share_record share = m->share;
    share.id = 1;
    record_share_write(&scan->value, &share);
    return value_emit(scan, key_u64(&k, m->global));
}

static void shares_scan(const struct mirror_place *p, struct mirror_scan *scan)
{
    member_each(p, share_emit, scan);
}

static void shares_put(const struct mirror_place *p, const struct mirror_item *item)
{
    uint64_t ids[STORE_SHARES_MAX];
    struct member m;
    struct share_record share;
    bool exists = member_find(p, item->key, &m);
    if (!m.id || m.id == p->account || !record_share_read(item->value, &share) || share.rights > STORE_RIGHTS_ALL)
        return;
    if (!exists && (partners_list(p, TABLE_SHARE, p->account, ids) == STORE_SHARES_MAX ||
                    partners_list(p, TABLE_SHARED, m.id, ids) == STORE_SHARES_MAX))
        return;
    share.id = exists ? m.share.id : p->store->st.next_mailbox++;
    share_put(p->store, p->account, m.id, &share);
}

static void shares_remove(const struct mirror_place *p, struct slice key)
{
    struct member m;
    if (member_find(p, key, &m))
        share_end(p->store, p->account, m.id);
}

const struct mirror_section mirror_shares = {
    .name = "shares", .scope = MIRROR_ACCOUNT, .scan = shares_scan, .put = shares_put, .remove = shares_remove};

/* ---- shares with other domains, in a kept copy: nobody could revoke them meanwhile, so they must not return ---- */

static void foreign_scan(const struct mirror_place *p, struct mirror_scan *scan)
{
    struct key k;
    uint64_t ids[STORE_SHARES_MAX];
    for (enum table t = TABLE_SHARE; t <= TABLE_SHARED; t++)
        for (size_t i = 0, n = partners_list(p, t, p->account, ids); i < n; i++)
            if (!colleague_global(p, ids[i]) && place_is_target(p) && !value_emit(scan, key_pair(&k, t, ids[i])))
                return;
}

static void foreign_put(const struct mirror_place *, const struct mirror_item *)
{
}

static void foreign_remove(const struct mirror_place *p, struct slice key)
{
    share_end(p->store, p->account, get_be64(key.p + 8));
    share_end(p->store, get_be64(key.p + 8), p->account);
}

const struct mirror_section mirror_foreign_shares = {.name = "shares.foreign",
                                                     .scope = MIRROR_ACCOUNT,
                                                     .scan = foreign_scan,
                                                     .put = foreign_put,
                                                     .remove = foreign_remove};

/* ---- a member in one mailbox ---- */

enum { HAS_RIGHTS = 1, HAS_SEEN = 2, IS_HIDDEN = 4 };

static bool member_emit(const struct mirror_place *p, const struct member *m, void *arg)
{
    struct key k;
    struct slice value;
    struct mailbox_right right;
    struct mirror_scan *scan = arg;
    bool has_rights = view_get(p->view, TABLE_RIGHTS, key_pair(&k, p->account, p->mailbox), &value) &&
                      record_right_find(value, m->id, m->share.id, &right);
    int flags = (has_rights ? HAS_RIGHTS : 0) | (m->reader.seen ? HAS_SEEN : 0) | (m->reader.hidden ? IS_HIDDEN : 0);
    if (!flags)
        return true;
    buf_put_u8(&scan->value, (uint8_t)flags);
    buf_put_u32(&scan->value, has_rights ? right.rights : 0);
    buf_put_u64(&scan->value, has_rights ? right.since : 0);
    buf_put_u64(&scan->value, m->reader.turned);
    return value_emit(scan, key_u64(&k, m->global));
}

static void members_scan(const struct mirror_place *p, struct mirror_scan *scan)
{
    member_each(p, member_emit, scan);
}

static void members_put(const struct mirror_place *p, const struct mirror_item *item)
{
    struct store *s = p->store;
    struct member m;
    struct reader in = {.in = item->value};
    uint8_t flags = read_u8(&in);
    uint32_t rights = read_u32(&in);
    uint64_t since = read_u64(&in);
    struct reader_record reader = {.turned = read_u64(&in), .hidden = flags & IS_HIDDEN};
    if (!member_find(p, item->key, &m) || rights > STORE_RIGHTS_ALL || reader.turned > p->modseq)
        return;
    const struct mailbox_right right = {m.id, m.share.id, since, rights};
    bool has_rights = flags & HAS_RIGHTS && extra_fits(p);
    right_put(s, batch_mailbox(s, p->mailbox), m.id, has_rights ? &right : NULL);
    if (flags & HAS_SEEN)
        reader.seen = m.reader.seen ? m.reader.seen : s->st.next_mailbox++;
    else
        reader_clear(s, m.share.id, p->mailbox);
    if (reader.seen || reader.hidden || reader.turned)
        reader_put(s, m.share.id, p->mailbox, &reader);
}

static void members_remove(const struct mirror_place *p, struct slice key)
{
    members_put(p, &(struct mirror_item){.key = key});
}

const struct mirror_section mirror_members = {.name = "shares.members",
                                              .scope = MIRROR_MAILBOX,
                                              .scan = members_scan,
                                              .put = members_put,
                                              .remove = members_remove};

/* ---- a member's own \Seen: rows of table runs ---- */

enum { SEEN_KEY_SIZE = 12 };

static bool seen_emit(const struct mirror_place *p, const struct member *m, void *arg)
{
    struct key k;
    struct slice key;
    struct mirror_item item = {0};
    struct mirror_scan *scan = arg;
    bool goes_on = true;
    int order = slice_cmp(key_u64(&k, m->global), slice_first(scan->from, 8));
    if (!m->reader.seen || order < 0)
        return true;
    uint32_t first = order == 0 && scan->from.n >= SEEN_KEY_SIZE ? get_be32(scan->from.p + 8) : 0;
    struct table_cursor *c = view_cursor(p->view, TABLE_RUNS);
    for (bool has = cursor_seek(c, key_uid(&k, m->reader.seen, first), &key, &item.value);
         has && goes_on && get_be64(key.p) == m->reader.seen; has = cursor_next(c, &key, &item.value)) {
        item.key = key_uid(&k, m->global, get_be32(key.p + 8));
        goes_on = mirror_emit(scan, &item);
    }
    view_cursor_close(c);
    return goes_on;
}

static void seen_scan(const struct mirror_place *p, struct mirror_scan *scan)
{
    member_each(p, seen_emit, scan);
}

/* Empty: there can be no such row. */
static struct slice seen_row(const struct mirror_place *p, struct slice key, struct key *k)
{
    struct member m;
    bool is_valid = key.n == SEEN_KEY_SIZE && member_find(p, key, &m) && m.reader.seen;
    return is_valid ? key_uid(k, m.reader.seen, get_be32(key.p + 8)) : SLICE_LITERAL("");
}

static void seen_put(const struct mirror_place *p, const struct mirror_item *item)
{
    struct key k;
    struct slice row = seen_row(p, item->key, &k);
    if (record_valid(TABLE_RUNS, row, item->value))
        batch_put(p->store, TABLE_RUNS, row, item->value);
}

static void seen_remove(const struct mirror_place *p, struct slice key)
{
    struct key k;
    batch_del(p->store, TABLE_RUNS, seen_row(p, key, &k));
}

struct seen_query {
    uint64_t since;
    struct mirror_changes *changes;
};

static bool seen_report(const struct mirror_place *, const struct member *m, void *arg)
{
    struct key first;
    struct key last;
    const struct seen_query *q = arg;
    return m->reader.turned <= q->since ||
           mirror_changed(q->changes, key_uid(&first, m->global, 0), key_uid(&last, m->global, UINT32_MAX));
}

static void seen_changes(const struct mirror_place *p, uint64_t since, struct mirror_changes *c)
{
    member_each(p, seen_report, &(struct seen_query){since, c});
}

/* By the last row. A rename of INBOX moves all rows without a new MODSEQ. */
static bool seen_sum(const struct mirror_place *p, const struct member *m, void *arg)
{
    struct key k;
    struct slice key;
    struct slice value;
    struct table_cursor *c = view_cursor(p->view, TABLE_RUNS);
    if (cursor_before(c, key_uid(&k, m->reader.seen, UINT32_MAX), &key, &value) && get_be64(key.p) == m->reader.seen)
        *(uint64_t *)arg += checksum64(value) ^ m->global;
    view_cursor_close(c);
    return true;
}

static void seen_summary(const struct mirror_place *p, struct buf *out)
{
    uint64_t sum = 0;
    member_each(p, seen_sum, &sum);
    buf_put_u64(out, sum);
}

const struct mirror_section mirror_seen = {.name = "shares.seen",
                                           .scope = MIRROR_MAILBOX,
                                           .scan = seen_scan,
                                           .put = seen_put,
                                           .remove = seen_remove,
                                           .changes = seen_changes,
                                           .summary = seen_summary};
