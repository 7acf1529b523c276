/* Chooses the hot bodies of the next pack. Email ids ascend with arrival, so a cursor walks from the oldest to the newest,
 * and local segments empty in the order in which they were filled. A body's age is that of this node's copy.
 *
 * The cursor skips a body that this node lacks, or that was stored or referenced again recently. It returns to the first
 * such body later; the longer the way back, the later. */
#include "store/cold/internal.h"

enum {
    YOUNG_MAX = 256,        /* so many young bodies in a row end the search */
    ROWS_MAX = 1024 * 1024, /* of one search */
    RETURN_MS_PER_ROW = 10,
    RETURN_MAX_MS = 24 * HOUR_MS,
    ENTRY_OVERHEAD = 64, /* bytes: more than the directory needs for a body */
};

struct candidate {
    uint64_t email_id;
    struct body_hash hash;
};

struct search {
    struct cold_engine *g;
    uint64_t excess;  /* bytes that must go, whatever their age */
    struct buf found; /* struct candidate */
    uint64_t bytes;   /* of their entries */
    uint64_t size;    /* of their bodies */
    uint64_t last;    /* the last email id that was looked at */
    uint64_t horizon; /* the cursor after this pack */
    uint64_t skipped; /* the cursor that leads to the first body that stays behind; UINT64_MAX: none */
    uint64_t leading; /* the cursor behind the bodies before the first candidate that need no pack now */
    unsigned young, rows;
    bool done;
};

static bool is_due(const struct search *s, int64_t until_ms)
{
    const struct cold_policy *p = s->g->policy;
    if (s->excess > 0 && (s->size < s->excess || s->bytes < p->pack_min))
        return true;
    return p->after_ms == 0 || until_ms < s->g->now_ms - p->after_ms;
}

static void candidate_add(struct search *s, const struct store_content *c, uint64_t length)
{
    const struct cold_policy *p = s->g->policy;
    size_t n = buf_len(&s->found) / sizeof(struct candidate);
    s->done = n > 0 && s->bytes + length + (n + 2) * ENTRY_OVERHEAD > p->pack_max;
    if (s->done && s->bytes >= p->pack_min)
        return;
    s->horizon = c->email_id;
    if (s->done && length >= p->pack_min) { /* it gets a pack of its own, and the others are found again */
        buf_clear(&s->found);
        s->bytes = s->horizon = 0;
    }
    buf_append(&s->found, &(struct candidate){c->email_id, c->hash}, sizeof(struct candidate));
    s->bytes += length;
    s->size += c->size;
}

static bool content_look(void *arg, const struct store_content *c)
{
    struct search *s = arg;
    int64_t until_ms = 0;
    uint64_t length = c->pack ? 0 : blob_length_until(s->g->host.blobs, &c->hash, &until_ms);
    bool due = length > 0 && is_due(s, until_ms);
    if (!c->pack && !due && s->skipped == UINT64_MAX)
        s->skipped = c->email_id - 1;
    if (due) {
        s->young = 0;
        candidate_add(s, c, pack_entry_length(length));
    } else if (length > 0) {
        s->done = ++s->young == YOUNG_MAX;
    } else if (buf_len(&s->found) == 0 && s->young == 0) {
        s->leading = c->email_id;
    }
    s->last = c->email_id;
    return ++s->rows % SCAN_ROWS != 0 && !s->done;
}

static int search_run(struct search *s)
{
    for (unsigned before = ~0U; !s->done && s->rows != before && s->rows < ROWS_MAX;) {
        struct store_view *v;
        int rc = engine_view(s->g, &v);
        if (rc)
            return rc;
        before = s->rows;
        store_content_each(v, s->last, content_look, s);
        store_view_close(&v);
    }
    return 0;
}

static void skipped_note(struct cold_engine *g, uint64_t cursor, uint64_t horizon)
{
    if (cursor < horizon && cursor < g->skipped)
        g->skipped = cursor;
}

static void skipped_return(struct cold_engine *g)
{
    if (g->skipped >= g->cursor)
        return;
    uint64_t rows = g->cursor - g->skipped;
    if (g->skipped_ms == 0)
        g->skipped_ms = g->now_ms + MINUTE_MS +
                        (rows < RETURN_MAX_MS / RETURN_MS_PER_ROW ? (int64_t)rows * RETURN_MS_PER_ROW : RETURN_MAX_MS);
    if (g->now_ms < g->skipped_ms)
        return;
    g->cursor = g->skipped;
    g->skipped = UINT64_MAX;
    g->skipped_ms = 0;
}

static int pack_fill(struct cold_engine *g, const struct search *s)
{
    struct slice found = buf_slice(&s->found);
    int rc = upload_begin(g, s->bytes + (found.n / sizeof(struct candidate) + 1) * ENTRY_OVERHEAD);
    if (rc)
        return rc;
    for (size_t at = 0; at < found.n; at += sizeof(struct candidate)) {
        struct candidate c;
        struct bytes *record = NULL;
        memcpy(&c, found.p + at, sizeof c);
        if (blob_record_read(g->host.blobs, &c.hash, &record) == 0)
            upload_add(g, c.email_id, bytes_slice(record));
        else
            skipped_note(g, c.email_id - 1, s->horizon);
        bytes_unref(&record);
    }
    g->upload.horizon = s->horizon;
    skipped_note(g, s->skipped, s->horizon);
    return upload_finish(g);
}

int select_step(struct cold_engine *g)
{
    const struct cold_policy *p = g->policy;
    struct store_stats st;
    store_stats(g->host.store, &st);
    uint64_t hot = st.body_bytes > g->state.cold_bytes ? st.body_bytes - g->state.cold_bytes : 0;
    if (hot < p->pack_min || g->now_ms < g->rest_ms)
        return 0;
    skipped_return(g);
    struct search s = {.g = g,
                       .excess = hot > p->hot_bytes ? hot - p->hot_bytes : 0,
                       .last = g->cursor,
                       .leading = g->cursor,
                       .skipped = UINT64_MAX};
    int rc = search_run(&s);
    skipped_note(g, s.skipped, s.leading);
    g->cursor = s.leading;
    if (rc == 0 && s.bytes >= p->pack_min)
        rc = pack_fill(g, &s);
    else if (s.rows >= ROWS_MAX && s.leading == s.last)
        g->more = true;
    else /* a search that finds too little takes a small share of the time */
        g->rest_ms = g->now_ms + (s.rows / 4 < MINUTE_MS ? s.rows / 4 : MINUTE_MS);
    buf_close(&s.found);
    return rc;
}
