/* The receiving side of a mirror, outside apply (store/mirror.h). Any thread. */
#include "store/mirror/internal.h"

/* 1 if it is equal, 0 if not, or an error. */
static int range_compare(struct arena *a, struct mirror_place *p, const struct range *r, struct mirror_secrets open)
{
    struct items own;
    if (!mirror_place_enter(p, r))
        return r->items.n == 0; /* the list of accounts or mailboxes differs */
    if (r->items.n == RANGE_SUMMARY)
        return sum128_eq(r->digest, mirror_summary_digest(p));
    const struct collect c = {.keys = r->keys, .items = r->items.n, .bytes = RANGE_BYTES, .open = open};
    int rc = mirror_collect(a, p, &c, &own);
    return rc ? rc : own.next.n == 0 && sum128_eq(r->digest, mirror_items_digest(&own));
}

int mirror_compare(struct store_view *v, struct slice domain, struct mirror_secrets open, struct slice offer,
                   struct buf *answer)
{
    AUTO_ARENA a = {};
    AUTO_ARENA scratch = {};
    struct request q;
    struct mirror_place p = {.domain = domain};
    mirror_place_view(&p, v);
    int rc = mirror_request_read(&a, MIRROR_OFFER, offer, &q) ? 0 : ERR_PROTOCOL;
    for (uint32_t i = 0; rc >= 0 && i < q.n; i++) {
        rc = range_compare(&scratch, &p, &q.ranges[i], open);
        buf_put_u8(answer, rc > 0);
        buf_put_u64(answer, q.ranges[i].mailbox ? p.mailbox : p.account);
        arena_reset(&scratch);
    }
    return rc < 0 ? rc : 0;
}

static int body_add(struct mirror_body *bodies, int n, const struct mirror_body *body)
{
    for (int i = 0; i < n; i++)
        if (body_hash_eq(&bodies[i].hash, &body->hash))
            return bodies[i].size == body->size ? n : ERR_PROTOCOL;
    bodies[n] = *body;
    return n + 1;
}

static int range_bodies(struct mirror_place *p, const struct range *r, struct mirror_body *bodies, int n)
{
    AUTO_ARENA a = {};
    struct items own = {0};
    const struct collect c = {.keys = r->keys, .items = r->items.n + MIRROR_PAGE_ITEMS, .bytes = RANGE_BYTES};
    if (p->view && r->items.n && mirror_place_enter(p, r) && mirror_collect(&a, p, &c, &own))
        n = ERR_CORRUPT;
    for (const struct item *i = r->items.at; n >= 0 && i < r->items.at + r->items.n; i++)
        if (i->has_body && !mirror_same_body(mirror_item_find(&own, i->it.key), i))
            n = body_add(bodies, n, &i->it.body);
    return n;
}

int mirror_page_bodies(struct store_view *v, struct slice domain, struct slice page, struct mirror_body *bodies)
{
    AUTO_ARENA a = {};
    struct request q;
    struct mirror_place p = {.domain = domain};
    if (v)
        mirror_place_view(&p, v);
    int n = mirror_request_read(&a, MIRROR_PAGE, page, &q) ? 0 : ERR_PROTOCOL;
    for (size_t i = 0; n >= 0 && i < q.n; i++)
        n = range_bodies(&p, &q.ranges[i], bodies, n);
    return n;
}

int mirror_page_seal(struct slice page, struct mirror_secrets seal, struct buf *out)
{
    AUTO_ARENA a = {};
    struct request q;
    int rc = mirror_request_read(&a, MIRROR_PAGE, page, &q) ? 0 : ERR_PROTOCOL;
    mirror_head_write(out, MIRROR_PAGE, q.modseq);
    for (struct range *r = q.ranges; rc == 0 && r < q.ranges + q.n; r++) {
        for (size_t i = 0; rc == 0 && r->section->has_secrets && i < r->items.n; i++)
            rc = mirror_secret_convert(&a, seal, &r->items.at[i].it);
        mirror_range_write(out, MIRROR_PAGE, r);
    }
    return rc;
}

void mirror_page_answer(const Merlion__Result *r, struct buf *answer)
{
    for (size_t i = 0; i < r->n_uids; i++)
        for (uint32_t number = r->uids[i]->first; number <= r->uids[i]->last; number++)
            buf_put_u32(answer, number - 1);
}
