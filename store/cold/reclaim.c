/* Deletes empty packs, and forgets bodies that have lingered long enough. The engine only suggests: the state machine
 * decides, and an object is removed only after that decision is committed. */
#include "store/cold/internal.h"

#include "base/log.h"

enum { DELETIONS_MAX = 16 }; /* in a round */

struct expired {
    struct cold_engine *g;
    int64_t before_ms; /* packs that were last used earlier may go */
    unsigned rows, n;
    struct store_pack packs[DELETIONS_MAX];
};

static bool expired_add(void *arg, const struct store_pack *p)
{
    struct expired *x = arg;
    const struct store_tiering *t = &x->g->state;
    bool unused = p->live_bodies == 0 && p->used_ms < x->before_ms;
    if (p->deleting || (unused && (p->id >= t->shared_below || !t->enabled)))
        x->packs[x->n++] = *p;
    x->g->reclaim_cursor = p->id;
    return ++x->rows < SCAN_ROWS && x->n < DELETIONS_MAX;
}

static int expired_find(struct expired *x)
{
    struct cold_engine *g = x->g;
    struct store_view *v;
    struct slice text;
    uint64_t hold_ms = 0;
    int rc = engine_view(g, &v);
    if (rc)
        return rc;
    x->before_ms = g->now_ms - (g->policy->delete_ms > TIERING_LINGER_MS ? g->policy->delete_ms : TIERING_LINGER_MS);
    if (store_setting_get(v, SLICE_LITERAL(TIERING_BACKUP_HOLD), &text) == 0 &&
        (slice_u64(text, INT64_MAX, &hold_ms) != 0 || (int64_t)hold_ms < x->before_ms))
        x->before_ms = (int64_t)hold_ms;
    store_pack_each(v, g->reclaim_cursor, expired_add, x);
    store_view_close(&v);
    if (x->rows < SCAN_ROWS && x->n < DELETIONS_MAX)
        g->reclaim_cursor = 0;
    return 0;
}

static int delete_commit(struct cold_engine *g, uint64_t id, bool forget)
{
    Merlion__Command c = MERLION__COMMAND__INIT;
    Merlion__PackDelete d = MERLION__PACK_DELETE__INIT;
    d.pack = id;
    d.delay_ms = g->policy->delete_ms;
    d.forget = forget;
    c.op_case = MERLION__COMMAND__OP_PACK_DELETE;
    c.pack_delete = &d;
    return engine_propose(g, &c);
}

static int pack_delete(struct cold_engine *g, const struct store_pack *p)
{
    struct bucket *bucket = g->host.access.bucket;
    char name[PACK_NAME_SIZE];
    if (!p->deleting && p->id < g->state.shared_below)
        return delete_commit(g, p->id, true);
    store_pack_name(p, name);
    int rc = p->deleting ? 0 : delete_commit(g, p->id, false);
    if (rc == 0)
        rc = bucket->remove(bucket, name, g->e);
    if (rc == 0)
        rc = delete_commit(g, p->id, true);
    if (rc)
        return rc;
    log_event(LOG_INFO, "pack deleted", LOG_U("pack", p->id), LOG_U("bytes", p->bytes));
    g->stats.packs_deleted++;
    return 0;
}

static int packs_reclaim(struct cold_engine *g)
{
    struct expired x = {.g = g};
    int rc = expired_find(&x);
    if (rc == 0 && x.n > 0)
        rc = ownership_check(g);
    if (rc == 0)
        rc = claim_step(g, x.n > 0);
    for (unsigned i = 0; rc == 0 && i < x.n; i++) {
        rc = pack_delete(g, &x.packs[i]);
        g->more = g->more || (rc == 0 && x.n == DELETIONS_MAX);
        if (rc == ERR_BUSY || rc == ERR_NOTFOUND) /* refused: the state has changed since */
            rc = 0;
    }
    return rc;
}

struct lingering {
    struct cold_engine *g;
    unsigned rows, n;
    struct body_hash hashes[STORE_STEP];
    ProtobufCBinaryData list[STORE_STEP];
};

static bool lingering_add(void *arg, const struct body_hash *hash, int64_t since_ms)
{
    struct lingering *l = arg;
    if (l->g->now_ms - since_ms >= TIERING_LINGER_MS) {
        l->hashes[l->n] = *hash;
        l->list[l->n] = (ProtobufCBinaryData){BODY_HASH_SIZE, l->hashes[l->n].b};
        l->n++;
    }
    l->g->linger_cursor = *hash;
    return ++l->rows < SCAN_ROWS && l->n < STORE_STEP;
}

static int lingering_reclaim(struct cold_engine *g)
{
    struct lingering l = {.g = g};
    struct body_hash after = g->linger_cursor;
    struct store_view *v;
    Merlion__Command c = MERLION__COMMAND__INIT;
    Merlion__PackUpkeep upkeep = MERLION__PACK_UPKEEP__INIT;
    int rc = engine_view(g, &v);
    if (rc)
        return rc;
    store_lingering_each(v, &after, lingering_add, &l);
    store_view_close(&v);
    if (l.rows < SCAN_ROWS && l.n < STORE_STEP)
        g->linger_cursor = (struct body_hash){{0}};
    g->more = g->more || l.n == STORE_STEP;
    upkeep.n_lingering = l.n;
    upkeep.lingering = l.list;
    c.op_case = MERLION__COMMAND__OP_PACK_UPKEEP;
    c.pack_upkeep = &upkeep;
    return l.n > 0 ? engine_propose(g, &c) : 0;
}

int reclaim_step(struct cold_engine *g)
{
    int rc = lingering_reclaim(g);
    return rc ? rc : packs_reclaim(g);
}
