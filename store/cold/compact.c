/* Compaction and scrub: both download whole packs, and write the bodies that are still in them to a new one. The old
 * pack is then empty, and reclaim.c deletes it after the delay. */
#include "store/cold/internal.h"

#include "base/log.h"
#include "base/numbers.h"

/* A pack as the bucket returned it. */
struct source {
    struct store_pack pack;
    struct pack_key key;
    struct bytes *data; /* NULL: it is missing */
    bool intact;
};

static void source_close(struct source *s)
{
    bytes_unref(&s->data);
    mem_wipe(&s->key, sizeof s->key);
}

/* A pack counts as damaged only if it is so twice: one wrong response says little. */
static int source_read(struct cold_engine *g, struct source *s)
{
    struct bucket *bucket = g->host.access.bucket;
    char name[PACK_NAME_SIZE];
    store_pack_name(&s->pack, name);
    int rc = pack_key_derive(&g->host.access, &s->pack, &s->key, g->e);
    for (int attempt = 0; rc == 0 && !s->intact && attempt < 2; attempt++) {
        bytes_unref(&s->data);
        rc = bucket->get(bucket, name, 0, BUCKET_ALL, &s->data, g->e);
        s->intact = rc == 0 && s->data->n == s->pack.bytes && pack_verify(&s->key, bytes_slice(s->data)) == 0;
        rc = rc == ERR_NOTFOUND ? 0 : rc;
    }
    if (rc == 0 && !s->intact)
        log_event(LOG_ERROR, "pack is missing or damaged", LOG_S("object", name), LOG_U("bodies", s->pack.live_bodies));
    return rc;
}

/* From the pack, or else from this node's blob log. */
static void body_copy(struct cold_engine *g, const struct source *s, const struct store_content *c)
{
    struct pack_entry entry = {c->hash, c->offset, c->length};
    struct bytes *record = NULL;
    if (s->data && (uint64_t)c->offset + c->length <= s->data->n)
        (void)pack_record_open(&s->key, &entry, slice_make(s->data->p + c->offset, c->length), &record);
    if (record || blob_record_read(g->host.blobs, &c->hash, &record) == 0)
        upload_add(g, c->email_id, bytes_slice(record));
    bytes_unref(&record);
}

static int listed_copy(struct cold_engine *g, const struct source *s, const struct pack_entry *entries, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        struct store_view *v;
        struct store_content c;
        int rc = engine_view(g, &v);
        if (rc)
            return rc;
        bool live = store_content_get(v, &entries[i].hash, &c) == 0 && c.pack == s->pack.id;
        store_view_close(&v);
        if (live)
            body_copy(g, s, &c);
    }
    return 0;
}

struct members {
    uint64_t pack, last;
    unsigned rows, n;
    struct store_content at[STORE_STEP];
};

static bool member_add(void *arg, const struct store_content *c)
{
    struct members *m = arg;
    m->last = c->email_id;
    if (c->pack == m->pack)
        m->at[m->n++] = *c;
    return ++m->rows < SCAN_ROWS && m->n < STORE_STEP;
}

/* Without the pack's directory, only a walk through all bodies tells which are in it. */
static int unlisted_copy(struct cold_engine *g, const struct source *s)
{
    struct members *m = mem_zalloc(sizeof *m);
    uint64_t found = 0;
    int rc = 0;
    m->pack = s->pack.id;
    do {
        struct store_view *v;
        rc = engine_view(g, &v);
        if (rc)
            break;
        m->rows = m->n = 0;
        store_content_each(v, m->last, member_add, m);
        store_view_close(&v);
        for (unsigned i = 0; i < m->n; i++)
            body_copy(g, s, &m->at[i]);
        found += m->n;
    } while (m->rows > 0 && found < s->pack.live_bodies);
    mem_free(m);
    return rc;
}

static int source_copy(struct cold_engine *g, const struct source *s)
{
    struct pack_entry *entries = NULL;
    size_t n = 0;
    bool listed = pack_directory_open(&s->key, bytes_slice(s->data), &entries, &n) == 0;
    int rc = listed ? listed_copy(g, s, entries, n) : unlisted_copy(g, s);
    mem_free(entries);
    g->upload.sources += s->intact;
    if (!s->intact && g->damaged_n < DAMAGED_MAX) {
        g->damaged[g->damaged_n++] = s->pack.id;
        g->damaged_ms = g->now_ms + HOUR_MS;
    }
    return rc;
}

/* ---- compaction ---- */

static bool is_damaged(const struct cold_engine *g, uint64_t id)
{
    return u64_is_among(id, g->damaged, g->damaged_n);
}

struct survey {
    struct cold_engine *g;
    unsigned rows;
    bool full;
};

/* Compacting a shared pack frees nothing, because it cannot be deleted. */
static bool pack_look(void *arg, const struct store_pack *p)
{
    struct survey *s = arg;
    struct cold_engine *g = s->g;
    bool sparse = p->live_bytes < p->bytes / 2 && p->id >= g->state.shared_below;
    if (p->live_bodies > 0 && (sparse || p->id < g->state.rewrite_below) && !is_damaged(g, p->id)) {
        s->full =
            g->source_n == SOURCES_MAX || (g->source_n > 0 && g->sources_live + p->live_bytes > g->policy->pack_max);
        if (s->full)
            return false;
        g->sources[g->source_n++] = p->id;
        g->sources_live += p->live_bytes;
        g->sources_waste += p->bytes - p->live_bytes;
    }
    g->compact_cursor = p->id;
    return ++s->rows < SCAN_ROWS;
}

static int source_compact(struct cold_engine *g, uint64_t id)
{
    struct source s = {0};
    struct store_view *v;
    int rc = engine_view(g, &v);
    if (rc)
        return rc;
    bool live = store_pack_get(v, id, &s.pack) == 0 && s.pack.live_bodies > 0;
    store_view_close(&v);
    if (live)
        rc = source_read(g, &s);
    if (live && rc == 0)
        rc = source_copy(g, &s);
    source_close(&s);
    return rc;
}

static int sources_compact(struct cold_engine *g)
{
    int rc = upload_begin(g, g->sources_live + g->sources_live / 8);
    for (unsigned i = 0; rc == 0 && i < g->source_n; i++)
        rc = source_compact(g, g->sources[i]);
    if (rc == 0)
        return upload_finish(g);
    upload_drop(g);
    return rc;
}

int compact_step(struct cold_engine *g)
{
    struct survey s = {.g = g};
    struct store_view *v;
    if (g->now_ms >= g->damaged_ms)
        g->damaged_n = 0;
    int rc = engine_view(g, &v);
    if (rc)
        return rc;
    store_pack_each(v, g->compact_cursor, pack_look, &s);
    store_view_close(&v);
    if (!s.full && s.rows == SCAN_ROWS)
        return 0;
    if (!s.full)
        g->compact_cursor = 0;
    /* A small pack is written only if that frees as much as a pack holds, or if the operator has asked for it. */
    if (g->source_n > 0 &&
        (s.full || g->sources_waste >= g->policy->pack_min || g->sources[0] < g->state.rewrite_below))
        rc = sources_compact(g);
    g->source_n = 0;
    g->sources_live = g->sources_waste = 0;
    return rc;
}

/* ---- scrub ---- */

static bool first_in_use(void *arg, const struct store_pack *p)
{
    if (p->live_bodies > 0)
        *(struct store_pack *)arg = *p;
    return p->live_bodies == 0;
}

static void source_salvage(struct cold_engine *g, const struct source *s)
{
    if (!g->state.enabled || g->upload.stage != UPLOAD_NONE || upload_begin(g, s->pack.live_bytes) != 0)
        return;
    if (source_copy(g, s) == 0)
        (void)upload_finish(g); /* or in a later round */
    else
        upload_drop(g);
}

int cold_engine_scrub(struct cold_engine *g, uint64_t *id, uint64_t *bytes_r, struct err_detail *e)
{
    struct source s = {0};
    struct store_view *v;
    g->e = e;
    *bytes_r = 0;
    int rc = engine_refresh(g);
    if (rc == 0)
        rc = engine_view(g, &v);
    if (rc)
        return rc;
    store_pack_each(v, *id, first_in_use, &s.pack);
    store_view_close(&v);
    rc = s.pack.id ? source_read(g, &s) : 0;
    if (rc == 0) {
        *id = s.pack.id;
        *bytes_r = s.pack.bytes;
    }
    if (rc == 0 && s.pack.id && !s.intact) {
        source_salvage(g, &s);
        rc = err_set(e, ERR_CORRUPT, "pack %llu is missing or damaged", (unsigned long long)s.pack.id);
    }
    source_close(&s);
    return rc;
}
