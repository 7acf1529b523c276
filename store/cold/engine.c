/* The rounds of the tiering engine (store/cold.h). */
#include "store/cold/internal.h"

struct cold_engine *cold_engine_new(const struct cold_host *h)
{
    struct cold_engine *g = mem_zalloc(sizeof *g);
    g->host = *h;
    return g;
}

void cold_engine_free(struct cold_engine **g)
{
    if (*g) {
        upload_drop(*g);
        cold_reader_free(&(*g)->reader);
        buf_close(&(*g)->spare);
    }
    mem_free(PTR_TAKE(*g));
}

void cold_engine_stats(const struct cold_engine *g, struct cold_engine_stats *st_r)
{
    *st_r = g->stats;
}

int engine_view(struct cold_engine *g, struct store_view **v_r)
{
    int rc = store_view_open(g->host.store, v_r);
    return rc ? err_set(g->e, rc, "cannot read the metadata store: %s", err_text(rc)) : 0;
}

int engine_refresh(struct cold_engine *g)
{
    struct store_view *v;
    int rc = engine_view(g, &v);
    if (rc)
        return rc;
    store_tiering_get(v, &g->state);
    sharing_read(v, &g->state, &g->sharing);
    store_view_close(&v);
    g->state.bucket.p = g->state.keys.p = NULL;
    g->now_ms = g->host.time_ms(g->host.arg);
    return 0;
}

int engine_propose(struct cold_engine *g, const Merlion__Command *c)
{
    Merlion__Result *result = NULL;
    int rc = g->host.propose(g->host.arg, c, &result, g->e);
    if (result)
        merlion__result__free_unpacked(result, NULL);
    return rc ? rc : engine_refresh(g);
}

/* The configuration has changed, or the engine is new. An earlier one may have skipped bodies before the horizon. */
static void cursors_reset(struct cold_engine *g)
{
    upload_drop(g);
    cold_reader_free(&g->reader);
    g->version = g->state.version;
    g->cursor = g->state.horizon;
    g->skipped = 0;
    g->skipped_ms = g->rest_ms = 0;
    g->compact_cursor = g->recall_cursor = 0;
    g->source_n = g->damaged_n = 0;
    g->sources_live = g->sources_waste = 0;
}

static int bodies_move(struct cold_engine *g)
{
    if (!g->state.enabled)
        return recall_step(g);
    if (g->upload.stage != UPLOAD_NONE)
        return upload_finish(g);
    uint64_t written = g->stats.packs_written;
    int rc = select_step(g);
    /* Free disk space comes before free space in the bucket. */
    return rc || g->stats.packs_written != written ? rc : compact_step(g);
}

int cold_engine_step(struct cold_engine *g, const struct cold_policy *p, bool *more_r, struct err_detail *e)
{
    g->policy = p;
    g->e = e;
    g->more = *more_r = false;
    int rc = engine_refresh(g);
    if (g->now_ms - g->spare_ms > SPARE_MS)
        buf_close(&g->spare);
    if (rc || g->state.bucket.n == 0)
        return rc;
    if (g->version != g->state.version)
        cursors_reset(g);
    if (ownership_due(g))
        rc = ownership_check(g);
    if (rc && g->state.enabled) /* mail can also be brought back from a bucket that takes no writes */
        return rc;
    /* A bucket that is full refuses uploads, and must still get its deletions. */
    struct err_detail reclaim_error = {""};
    g->e = &reclaim_error;
    int reclaimed = reclaim_step(g);
    g->e = e;
    rc = bodies_move(g);
    *more_r = g->more;
    return rc || !reclaimed ? rc : err_set(e, reclaimed, "%s", reclaim_error.text);
}
