/* Decides whether a run may add a delta to the chain of the last restore point (chain.h), and writes its rows. In any doubt the run
 * makes a full pass instead, which also repairs damage and frees space. */
#include "store/backup/run.h"

enum {
    WASTE_SHARE = 4, /* a full pass is due when it would free a quarter */
    TRACKED_SHARE = 8,
    TRACKED_MIN = 4 << 20,
    TRACKED_MAX = 64 << 20,
};

void run_track(const struct run *r)
{
    struct store_stats stats;
    store_stats(r->s->store, &stats);
    const uint64_t bytes = TRACKED_MIN + stats.used / TRACKED_SHARE;
    store_delta_track(r->s->store, bytes < TRACKED_MAX ? bytes : TRACKED_MAX);
}

static bool has_sparse_packs(const struct run *r, const struct manifest *m)
{
    uint64_t total = 0;
    uint64_t unused = 0;
    for (size_t i = 0; i < m->pack_n; i++) {
        const uint64_t size = packs_size(&r->packs, m->packs[i].number);
        total += size;
        unused += m->packs[i].bytes < size ? size - m->packs[i].bytes : 0;
    }
    return unused > total / WASTE_SHARE;
}

/* With one more delta, would all kept points of a directory depend on the same base? */
static bool needs_second_base(const struct run *r, const struct manifest *m)
{
    const unsigned keep = r->s->retention.keep;
    return !r->s->chunked && keep > 1 && m->delta_n + 2 >= keep;
}

bool run_may_extend(struct run *r)
{
    if (r->s->verify_all || !r->last || strcmp(r->last->point.name, r->newest) != 0)
        return false;
    const struct manifest *m = &r->last->manifest;
    if (!m->chain || m->lost || m->refers != r->s->refer_to_cold || m->delta_n == MANIFEST_DELTAS_MAX)
        return false;
    if (inventory_affects(&r->inventory, r->newest, m) || needs_second_base(r, m))
        return false;
    return run_may_share(r) && !has_sparse_packs(r, m) && chunks_load(&r->last->chain.stream, NULL) == 0;
}

/* A delta does not look up where its removed bodies are, so their packs stay until the next full pass. */
static bool fits(const struct manifest *m, struct delta_size size)
{
    const struct manifest_delta sum = manifest_deltas_sum(m, m->delta_n);
    const uint64_t removed = (m->entries + sum.entries - m->bodies) / 2; /* each entry adds or removes one */
    return sum.bytes + size.bytes <= m->state / 2 && sum.entries + size.bodies <= MANIFEST_DELTA_ENTRIES_MAX &&
           removed + size.removed_bodies <= (m->bodies + m->cold) / WASTE_SHARE;
}

static void chain_inherit(struct run *r)
{
    const struct manifest *last = &r->last->manifest;
    struct manifest *m = &r->manifest;
    m->state = last->state;
    m->entries = last->entries;
    m->chunks = last->chunks;
    m->bodies = last->bodies;
    m->cold = last->cold;
    m->last_email = last->last_email;
    memcpy(m->deltas, last->deltas, last->delta_n * sizeof *m->deltas);
    m->delta_n = last->delta_n + 1;
    for (size_t i = 0; i < last->pack_n; i++)
        manifest_pack_add(m, last->packs[i].number, last->packs[i].bytes);
    for (size_t i = 0; i < last->chain; i++)
        chunk_index_add(&r->chain, &r->last->chain.stream.entries[i]);
}

struct comparison {
    struct run *run;
    int status;
};

static bool step(void *arg)
{
    struct comparison *c = arg;
    c->status = run_rest(c->run, "copying accounts and mailboxes");
    return c->status == 0;
}

int run_delta_open(struct run *r, struct store_view *v, const struct store_position *p, struct store_delta **d_r)
{
    struct comparison c = {.run = r};
    *d_r = NULL;
    if (!r->may_extend || r->last->manifest.format != p->format)
        return 0;
    const struct delta_order order = {r->s->store, v, r->last->point.position, *p, step, .arg = &c};
    if (store_delta_open(&order, d_r) == 0 && fits(&r->last->manifest, store_delta_size(*d_r)))
        chain_inherit(r);
    else
        store_delta_close(d_r);
    return c.status;
}

int run_delta_write(struct run *r, struct snapshot *snapshot)
{
    struct buf chunk = {0};
    const uint64_t start = r->chain.end;
    int rc = 0;
    while (rc == 0 && (rc = snapshot_next(snapshot, &chunk)) == 0 && buf_len(&chunk))
        if ((rc = chunk_write(&r->chain, buf_slice(&chunk), r->e)) == 0)
            rc = run_step(r, "copying accounts and mailboxes");
    buf_close(&chunk);
    r->manifest.deltas[r->manifest.delta_n - 1] = (struct manifest_delta){r->chain.end - start, r->list.n};
    return rc;
}
