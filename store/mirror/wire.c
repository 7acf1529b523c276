/* Encodes and decodes the requests of a mirror (internal.h). Pure. */
#include "store/mirror/internal.h"

static const uint64_t MODSEQ_END = (uint64_t)1 << 60; /* leaves room for the target's own */

void mirror_head_write(struct buf *b, enum mirror_step step, uint64_t modseq)
{
    buf_put_u8(b, MIRROR_VERSION);
    buf_put_u8(b, (uint8_t)step);
    buf_put_u64(b, modseq);
}

static void compared_write(struct buf *b, const struct item *i)
{
    buf_put_bytes(b, i->it.key);
    buf_put_bytes(b, i->it.value);
    buf_put_u8(b, i->has_body);
    if (!i->has_body)
        return;
    buf_append_slice(b, key_hash(&i->it.body.hash));
    buf_put_u64(b, i->it.body.size);
}

struct sum128 mirror_items_digest(const struct items *list)
{
    AUTO_BUF b = {};
    for (size_t i = 0; i < list->n; i++)
        compared_write(&b, &list->at[i]);
    return checksum128(buf_slice(&b));
}

void mirror_range_write(struct buf *b, enum mirror_step step, const struct range *r)
{
    buf_put_bytes(b, slice_str(r->section->name));
    buf_put_u64(b, r->account);
    buf_put_u64(b, r->mailbox);
    buf_put_bytes(b, r->keys.from);
    buf_put_bytes(b, r->keys.end);
    buf_put_u32(b, (uint32_t)r->items.n);
    if (step == MIRROR_OFFER) {
        buf_put_u64(b, r->digest.lo);
        buf_put_u64(b, r->digest.hi);
        return;
    }
    for (size_t i = 0; i < r->items.n; i++) {
        compared_write(b, &r->items.at[i]);
        buf_put_bytes(b, r->items.at[i].it.extra);
        buf_put_bytes(b, r->items.at[i].summary);
    }
}

static bool item_read(struct reader *in, struct item *i)
{
    i->it.key = read_bytes(in, MIRROR_KEY_MAX);
    i->it.value = read_bytes(in, MIRROR_REQUEST_MAX);
    i->has_body = read_u8(in);
    if (i->has_body) {
        struct slice hash = read_exact(in, BODY_HASH_SIZE);
        if (hash.n)
            memcpy(i->it.body.hash.b, hash.p, hash.n);
        i->it.body.size = read_u64(in);
    }
    i->it.extra = read_bytes(in, MIRROR_REQUEST_MAX);
    i->summary = read_bytes(in, BODY_SUMMARY_MAX);
    return !in->failed && i->it.key.n > 0 && i->it.body.size <= BODY_SIZE_MAX;
}

static bool items_read(struct arena *a, struct reader *in, struct range *r)
{
    struct slice previous = {0};
    r->items.at = arena_alloc(a, (r->items.n + 1) * sizeof *r->items.at);
    for (struct item *i = r->items.at; i < r->items.at + r->items.n; previous = i++->it.key)
        if (!item_read(in, i) || slice_cmp(i->it.key, previous) <= 0 || slice_cmp(i->it.key, r->keys.from) < 0 ||
            (r->keys.end.n && slice_cmp(i->it.key, r->keys.end) >= 0))
            return false;
    return true;
}

static const struct mirror_section *section_find(bool of_account, struct slice name)
{
    for (size_t n = 0;; n++) {
        const struct mirror_section *s = mirror_section_at(of_account, n);
        if (!s || slice_eq(name, slice_str(s->name)))
            return s;
    }
}

static bool range_read(struct arena *a, enum mirror_step step, struct reader *in, size_t *items_left, struct range *r)
{
    struct slice name = read_bytes(in, MIRROR_KEY_MAX);
    r->account = read_u64(in);
    r->mailbox = read_u64(in);
    r->keys.from = read_bytes(in, MIRROR_KEY_MAX + 1);
    r->keys.end = read_bytes(in, MIRROR_KEY_MAX + 1);
    r->items.n = read_u32(in);
    r->section = section_find(r->account != 0, name);
    if (in->failed || !r->section || (r->mailbox != 0) != (r->section->scope == MIRROR_MAILBOX))
        return false;
    size_t n = step == MIRROR_OFFER && r->items.n == RANGE_SUMMARY ? 0 : r->items.n;
    if (n > MIRROR_PAGE_ITEMS || n > *items_left)
        return false;
    *items_left -= n;
    if (step == MIRROR_PAGE)
        return items_read(a, in, r);
    r->digest.lo = read_u64(in);
    r->digest.hi = read_u64(in);
    return !in->failed;
}

bool mirror_request_read(struct arena *a, enum mirror_step step, struct slice bytes, struct request *q_r)
{
    struct reader in = {.in = bytes};
    size_t max = step == MIRROR_OFFER ? OFFER_RANGES : PAGE_RANGES;
    size_t items_left = step == MIRROR_OFFER ? OFFER_ITEMS : MIRROR_PAGE_ITEMS;
    *q_r = (struct request){0};
    if (bytes.n > MIRROR_REQUEST_MAX || read_u8(&in) != MIRROR_VERSION || read_u8(&in) != step)
        return false;
    q_r->modseq = read_u64(&in);
    q_r->ranges = arena_alloc(a, (max < bytes.n ? max : bytes.n) * sizeof *q_r->ranges);
    for (; in.in.n > 0; q_r->n++)
        if (q_r->n == max || !range_read(a, step, &in, &items_left, &q_r->ranges[q_r->n]))
            return false;
    return !in.failed && q_r->modseq < MODSEQ_END;
}
