#include "node/mailbox/search/texts/message_map.h"

#include "base/varint.h"
#include "store/address.h"
#include "store/hidden.h"
#include "store/ownership.h"

#include <stdlib.h>

enum {
    VERSION = 1,
    ROW_SIZE = 20,
    AT_UIDVALIDITY = 8,
    AT_COUNT = 12,
    AT_OFFSET = 16,
    FLAG_BITS = 3,
    ENTRY_SIZE_MAX = 15
};

struct map_mailbox {
    uint64_t id;
    uint32_t uidvalidity, uidnext; /* uidnext is not stored */
    size_t first, n;               /* its entries */
};

void message_map_close(struct message_map *m)
{
    mem_free(m->mailboxes);
    mem_free(m->entries);
    *m = (struct message_map){0};
}

static void entry_append(struct message_map *m, struct map_entry e)
{
    ARRAY_GROW(m->entries, m->n, m->capacity, 64);
    m->entries[m->n++] = e;
}

static void mailbox_add(struct message_map *m, struct map_mailbox box)
{
    if (m->mailbox_n % 64 == 0)
        m->mailboxes = mem_realloc(m->mailboxes, (m->mailbox_n + 64) * sizeof *m->mailboxes);
    m->mailboxes[m->mailbox_n++] = box;
}

static int entry_locate(const void *key, const void *element)
{
    const size_t *at = key;
    const struct map_mailbox *box = element;
    return *at < box->first ? -1 : *at >= box->first + box->n;
}

uint64_t message_map_mailbox(const struct message_map *m, const struct map_entry *e)
{
    size_t at = (size_t)(e - m->entries);
    const struct map_mailbox *box = bsearch(&at, m->mailboxes, m->mailbox_n, sizeof *box, entry_locate);
    return box ? box->id : 0;
}

/* ---- the encoded form ---- */

static void entries_encode(const struct message_map *m, const struct map_mailbox *box, struct buf *out)
{
    struct map_entry last = {0};
    uint8_t *start = buf_reserve(out, box->n * ENTRY_SIZE_MAX);
    uint8_t *p = start;
    for (size_t i = 0; i < box->n; i++) {
        struct map_entry e = m->entries[box->first + i];
        p += varint_put(p, (uint64_t)(e.uid - last.uid) << FLAG_BITS | e.flags);
        p += varint_put(p, zigzag_encode(e.content - last.content));
        last = e;
    }
    buf_commit(out, (size_t)(p - start));
}

/* *e is the previous entry, and becomes the next. */
static bool entry_take(struct slice *in, struct map_entry *e)
{
    uint64_t uid;
    uint64_t step;
    if (!varint_take(in, &uid) || !varint_take(in, &step))
        return false;
    e->uid += (uint32_t)(uid >> FLAG_BITS);
    e->flags = uid & ((1U << FLAG_BITS) - 1);
    e->content += zigzag_decode(step);
    return true;
}

void message_map_encode(const struct message_map *m, struct buf *out)
{
    AUTO_BUF entries = {};
    buf_put_u8(out, VERSION);
    buf_put_u64(out, (uint64_t)m->head.created_ms);
    buf_put_u64(out, m->head.converter);
    buf_put_u64(out, m->head.swept);
    buf_put_u8(out, m->head.is_building);
    buf_put_u32(out, (uint32_t)m->mailbox_n);
    for (size_t i = 0; i < m->mailbox_n; i++) {
        buf_put_u64(out, m->mailboxes[i].id);
        buf_put_u32(out, m->mailboxes[i].uidvalidity);
        buf_put_u32(out, (uint32_t)m->mailboxes[i].n);
        buf_put_u32(out, (uint32_t)buf_len(&entries));
        entries_encode(m, &m->mailboxes[i], &entries);
    }
    buf_append_slice(out, buf_slice(&entries));
}

/* Leaves the entries in *in. */
static int head_take(struct slice *in, struct map_head *head_r, struct slice *rows_r)
{
    struct reader r = {.in = *in};
    uint8_t version = read_u8(&r);
    head_r->created_ms = (int64_t)read_u64(&r);
    head_r->converter = read_u64(&r);
    head_r->swept = read_u64(&r);
    head_r->is_building = read_u8(&r);
    *rows_r = read_exact(&r, (size_t)read_u32(&r) * ROW_SIZE);
    *in = r.in;
    if (version != VERSION)
        return ERR_VERSION;
    return r.failed ? ERR_CORRUPT : 0;
}

int message_map_head(struct slice in, struct map_head *head_r)
{
    struct slice rows;
    return head_take(&in, head_r, &rows);
}

int message_map_decode(struct slice in, struct message_map *map_r)
{
    struct slice rows;
    *map_r = (struct message_map){0};
    int rc = head_take(&in, &map_r->head, &rows);
    for (; rc == 0 && rows.n > 0; rows = slice_from(rows, ROW_SIZE)) {
        struct map_entry e = {0};
        const struct map_mailbox box = {.id = get_le64(rows.p),
                                        .uidvalidity = get_le32(rows.p + AT_UIDVALIDITY),
                                        .first = map_r->n,
                                        .n = get_le32(rows.p + AT_COUNT)};
        mailbox_add(map_r, box);
        for (size_t i = 0; i < box.n; i++) {
            if (!entry_take(&in, &e))
                return ERR_CORRUPT;
            entry_append(map_r, e);
        }
    }
    return rc;
}

static int row_compare(const void *key, const void *row)
{
    const uint64_t *id = key;
    return *id < get_le64(row) ? -1 : *id > get_le64(row);
}

struct map_cursor message_map_enter(struct slice in, uint64_t mailbox, uint32_t uidvalidity)
{
    struct map_head head;
    struct slice rows;
    if (head_take(&in, &head, &rows) || rows.n == 0)
        return (struct map_cursor){0};
    const uint8_t *row = bsearch(&mailbox, rows.p, rows.n / ROW_SIZE, ROW_SIZE, row_compare);
    if (!row || get_le32(row + AT_UIDVALIDITY) != uidvalidity)
        return (struct map_cursor){0};
    return (struct map_cursor){.in = slice_from(in, get_le32(row + AT_OFFSET)), .left = get_le32(row + AT_COUNT)};
}

bool message_map_next(struct map_cursor *c)
{
    if (c->left == 0)
        return false;
    c->left--;
    return entry_take(&c->in, &c->entry);
}

/* ---- following the store ---- */

struct refresh {
    struct store_view *view;
    const struct message_map *old;
    struct message_map map;
    uint32_t flags;
    size_t added;
};

static int mailbox_compare(const void *a, const void *b)
{
    const struct map_mailbox *x = a;
    const struct map_mailbox *y = b;
    return x->id < y->id ? -1 : x->id > y->id;
}

static bool mailbox_list(void *arg, const struct store_mailbox *m)
{
    if (m->id && m->exists)
        mailbox_add(arg, (struct map_mailbox){m->id, m->uidvalidity, m->uidnext, .n = m->exists});
    return true;
}

static bool message_list(void *arg, const struct store_message *m)
{
    struct refresh *r = arg;
    entry_append(&r->map, (struct map_entry){m->email_id, m->uid, r->flags});
    r->added++;
    return true;
}

/* Of the mailbox whose entries are the last so far. */
static void expunged_remove(struct refresh *r, const struct map_mailbox *box)
{
    struct uid_set uids = {0};
    size_t n = box->first;
    store_uids(r->view, box->id, &uids);
    for (size_t i = box->first; i < r->map.n; i++)
        if (uid_set_has(&uids, r->map.entries[i].uid))
            r->map.entries[n++] = r->map.entries[i];
    r->map.n = n;
    uid_set_close(&uids);
}

static void mailbox_refresh(struct refresh *r, struct map_mailbox *box)
{
    const struct map_mailbox *known =
        r->old->mailbox_n ? bsearch(box, r->old->mailboxes, r->old->mailbox_n, sizeof *box, mailbox_compare) : NULL;
    uint32_t last = 0;
    box->first = r->map.n;
    for (size_t i = 0; known && known->uidvalidity == box->uidvalidity && i < known->n; i++) {
        entry_append(&r->map, r->old->entries[known->first + i]);
        last = r->old->entries[known->first + i].uid;
    }
    if (last < box->uidnext - 1)
        store_message_each(r->view, box->id, last + 1, UINT32_MAX, message_list, r);
    if (r->map.n - box->first != box->n)
        expunged_remove(r, box);
    box->n = r->map.n - box->first;
}

bool message_map_is_provisional(struct store_view *v, uint64_t account)
{
    struct store_account a;
    return store_account_get_any(v, account, &a) == 0 &&
           store_ownership(v, address_domain(a.address)).state == OWNERSHIP_INCOMING;
}

size_t message_map_refresh(struct message_map *m, struct store_view *v, uint64_t account, uint32_t flags)
{
    struct refresh r = {.view = v, .old = m, .map.head = m->head, .flags = flags};
    store_mailbox_each(v, account, mailbox_list, &r.map);
    if (r.map.mailbox_n > 0)
        qsort(r.map.mailboxes, r.map.mailbox_n, sizeof *r.map.mailboxes, mailbox_compare);
    bool is_provisional = message_map_is_provisional(v, account);
    for (size_t i = 0; i < r.map.mailbox_n; i++) {
        if (is_provisional)
            r.map.mailboxes[i].uidvalidity = 0;
        mailbox_refresh(&r, &r.map.mailboxes[i]);
    }
    message_map_close(m);
    *m = r.map;
    return r.added;
}
