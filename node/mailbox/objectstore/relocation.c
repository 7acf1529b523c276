#include "node/mailbox/objectstore/relocation.h"

#include "node/mailbox/objectstore/monitor.h"

struct lookup {
    struct store_pack pack;
    bool found, damaged;
    bool held; /* it is empty, but a restore point may refer to it */
};

static bool first_take(void *arg, const struct store_pack *p)
{
    struct lookup *l = arg;
    l->pack = *p;
    l->found = true;
    return false;
}

static void damage_match(void *arg, const struct store_pack *p)
{
    struct lookup *l = arg;
    l->damaged = l->damaged || p->id == l->pack.id;
}

static bool is_held(struct store_view *v, const struct store_pack *p)
{
    struct slice text;
    uint64_t since_ms;
    return p->live_bodies == 0 && !p->deleting && p->used_ms != p->created_ms &&
           store_setting_get(v, SLICE_LITERAL(TIERING_BACKUP_HOLD), &text) == 0 &&
           slice_u64(text, INT64_MAX, &since_ms) == 0 && p->used_ms >= (int64_t)since_ms;
}

/* The first pack above `after`. No view stays open during a request. */
static int pack_after(const struct relocation *r, uint64_t after, struct lookup *l_r, struct err_detail *e)
{
    AUTO_VIEW v = nullptr;
    *l_r = (struct lookup){0};
    if (store_view_open(r->store, &v))
        return err_set(e, ERR_UNAVAILABLE, "cannot read the metadata store");
    store_pack_each(v, after, first_take, l_r);
    storage_damaged_each(v, damage_match, l_r);
    l_r->held = r->limit == UINT64_MAX && is_held(v, &l_r->pack);
    return 0;
}

static int pack_check(struct relocation *r, const struct lookup *l, struct err_detail *e)
{
    const struct store_pack *p = &l->pack;
    char name[PACK_NAME_SIZE];
    struct err_detail why;
    struct bytes *last = NULL;
    if (p->live_bodies == 0 && !p->deleting && p->used_ms == p->created_ms)
        buf_put_u64(&r->unplaced, p->id);
    r->damaged += l->damaged;
    if ((p->live_bodies == 0 && !l->held) || l->damaged)
        return 0;
    store_pack_name(p, name);
    const int rc = r->bucket->get(r->bucket, name, p->bytes - 1, 1, &last, &why);
    bytes_unref(&last);
    *r->checked += rc == 0;
    return rc ? err_set(e, rc == ERR_PROTOCOL ? ERR_NOTFOUND : rc, "cannot read %s there%s: %s", name,
                        l->held ? ", which is kept for restore points" : "", why.text)
              : 0;
}

static int pass(struct relocation *r, struct err_detail *e)
{
    struct buf again = r->unplaced;
    struct reader ids = {.in = buf_slice(&again)};
    struct lookup l = {.found = true};
    int rc = 0;
    r->unplaced = (struct buf){0};
    while (rc == 0 && ids.in.n && *r->checked < r->limit) {
        const uint64_t id = read_u64(&ids);
        rc = pack_after(r, id - 1, &l, e);
        if (rc == 0 && l.found && l.pack.id == id)
            rc = pack_check(r, &l, e);
    }
    buf_close(&again);
    while (rc == 0 && *r->checked < r->limit && (rc = pack_after(r, r->last, &l, e)) == 0 && l.found) {
        r->last = l.pack.id;
        rc = pack_check(r, &l, e);
    }
    return rc;
}

/* Tiering goes on meanwhile, so the check ends with a pass that finds nothing new. */
int relocation_check(struct relocation *r, struct err_detail *e)
{
    for (;;) {
        const uint64_t before = *r->checked;
        const int rc = pass(r, e);
        if (rc || *r->checked == before)
            return rc;
    }
}

void relocation_close(struct relocation *r)
{
    buf_close(&r->unplaced);
}
