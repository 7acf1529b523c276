/* Detects another cluster with the same history on the same bucket, without listing or conditional writes. Such a cluster
 * uses packs that this one may think empty, so both stop deleting the packs that exist at that time (shared_below).
 *
 * Two small objects serve this, each holding a random number:
 *   owner-LINEAGE  The token. Every hour the leader commits a new one and then writes it. A value that this cluster has not
 *                  committed was written by a clone.
 *   shared         The notice. A cluster that was restored or recovered, or that has found a clone, writes a new value and
 *                  starts a new lineage. Every other cluster sees that the value has changed.
 *
 * Both are read before every deletion. A pack is deleted no sooner than three hours after it became empty, so a clone that
 * runs is noticed in time. A false alarm only keeps packs until the operator claims them (claim.c). */
#include "store/cold/internal.h"

#include "base/log.h"

#include <stdio.h>

enum { ROTATE_MS = HOUR_MS, NUMBER_TEXT = 17 };

static uint64_t number_new(struct cold_engine *g)
{
    uint64_t n;
    g->host.random(g->host.arg, &n, sizeof n);
    return n | 1;
}

int owner_number_read(struct bucket *bucket, const char *name, uint64_t *n_r, struct err_detail *e)
{
    struct bytes *data = NULL;
    uint8_t number[sizeof *n_r];
    int rc = bucket->get(bucket, name, 0, BUCKET_ALL, &data, e);
    *n_r = 0;
    if (rc)
        return rc == ERR_NOTFOUND ? 0 : rc;
    bool valid = data->n == NUMBER_TEXT && hex_decode(slice_make(data->p, NUMBER_TEXT - 1), number, sizeof number) == 0;
    *n_r = valid ? get_be64(number) : checksum64(bytes_slice(data)) | 1;
    bytes_unref(&data);
    return 0;
}

/* A difference has lasting consequences, so it must show twice. */
static int number_expect(struct cold_engine *g, const char *name, uint64_t expected, uint64_t *n_r)
{
    uint64_t again;
    int rc = owner_number_read(g->host.access.bucket, name, n_r, g->e);
    if (rc || *n_r == expected)
        return rc;
    rc = owner_number_read(g->host.access.bucket, name, &again, g->e);
    if (rc == 0 && again != *n_r)
        rc = err_set(g->e, ERR_UNAVAILABLE, "the bucket returns changing contents for %s", name);
    return rc;
}

int owner_number_write(struct cold_engine *g, const char *name, uint64_t n)
{
    struct bucket *bucket = g->host.access.bucket;
    char text[NUMBER_TEXT + 1];
    uint64_t back;
    (void)snprintf(text, sizeof text, "%016llx\n", (unsigned long long)n);
    int rc = bucket->put(bucket, name, slice_make(text, NUMBER_TEXT), g->e);
    if (rc == 0)
        rc = owner_number_read(bucket, name, &back, g->e);
    if (rc == 0 && back != n)
        rc = err_set(g->e, ERR_CORRUPT, "the bucket accepted %s, but does not return what was written", name);
    return rc;
}

static int token_write(struct cold_engine *g)
{
    char name[PACK_NAME_SIZE];
    owner_name(g->state.lineage, name);
    return owner_number_write(g, name, g->state.token);
}

static int owner_commit(struct cold_engine *g, uint64_t lineage, uint64_t token, uint64_t notice, bool shared)
{
    Merlion__Command c = MERLION__COMMAND__INIT;
    Merlion__PackOwner o = MERLION__PACK_OWNER__INIT;
    o.token_was = g->state.token;
    o.lineage = lineage;
    o.token = token;
    o.notice = notice;
    o.shared = shared;
    c.op_case = MERLION__COMMAND__OP_PACK_OWNER;
    c.pack_owner = &o;
    return engine_propose(g, &c);
}

static int lineage_begin(struct cold_engine *g, uint64_t notice, bool shared)
{
    uint64_t lineage = number_new(g);
    int rc = owner_commit(g, lineage, number_new(g), notice, shared);
    g->rotated_ms = rc ? 0 : g->now_ms;
    return rc ? rc : token_write(g);
}

static int others_tell(struct cold_engine *g, bool shared)
{
    uint64_t notice = number_new(g);
    int rc = owner_number_write(g, NOTICE_NAME, notice);
    return rc ? rc : lineage_begin(g, notice, shared);
}

static int token_check(struct cold_engine *g)
{
    const struct store_tiering *t = &g->state;
    char name[PACK_NAME_SIZE];
    uint64_t found;
    owner_name(g->state.lineage, name);
    int rc = number_expect(g, name, t->token, &found);
    bool current = found == t->token;
    if (rc || (current && g->now_ms - g->rotated_ms < ROTATE_MS))
        return rc;
    /* Also without a new token: this fails if the state that was read is out of date. */
    rc = owner_commit(g, t->lineage, current ? number_new(g) : t->token, t->notice, false);
    if (rc)
        return rc;
    if (found == 0 || found == t->token_before) {
        g->rotated_ms = current ? g->now_ms : 0;
        return token_write(g);
    }
    log_event(LOG_WARN, "a clone of this cluster uses the bucket");
    return others_tell(g, true);
}

int ownership_check(struct cold_engine *g)
{
    const struct store_tiering *t = &g->state;
    uint64_t notice;
    if (t->announce) {
        int discarded = claim_discard(g);
        return discarded ? discarded : others_tell(g, false);
    }
    int rc = number_expect(g, NOTICE_NAME, t->notice, &notice);
    if (rc || t->lineage == 0)
        return rc ? rc : lineage_begin(g, notice, false);
    if (notice != 0 && notice != t->notice) {
        log_event(LOG_WARN, "a restored or cloned cluster uses the bucket");
        rc = owner_commit(g, t->lineage, t->token, notice, true);
    }
    return rc ? rc : token_check(g);
}

int ownership_share(struct cold_engine *g)
{
    return owner_commit(g, g->state.lineage, g->state.token, g->state.notice, true);
}

bool ownership_due(const struct cold_engine *g)
{
    return g->state.announce || g->state.lineage == 0 || g->now_ms - g->rotated_ms >= ROTATE_MS;
}
