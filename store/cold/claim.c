/* Claims on shared packs: the watch for other clusters, the grace period, and the end of sharing. The engine's thread.
 *
 *   none ──cold_engine_claim──► pending ──grace period ends──► complete (shared_below is 0)
 *                                 ▲  └──sign of life──► canceled ◄──sign of life──┘
 *                                 └──cold_engine_claim─────┘
 *
 * Every running cluster rewrites its owner object each hour. A survey reads the owner objects of all other lineages, and
 * any difference from the previous survey is a sign of life. No clock but this cluster's is compared.
 *
 * A listing only supplies names. A claim writes a marker, and a listing without it does not count, so an outdated listing
 * delays a claim and never completes one. A lineage that begins after the marker changes the notice, which is read by name.
 *
 * Settings cannot be written conditionally. A claim therefore names the watch that it rests on, and every decision follows
 * a new survey: a late write of a deposed leader is corrected before anything is deleted. */
#include "store/cold/internal.h"

#include "base/log.h"
#include "store/setting_read.h"

#include <stdio.h>

/* Internal settings: the members of struct watch_record and struct claim_record, in decimal. */
#define WATCH_SETTING "storage.watch"
#define CLAIM_SETTING "storage.claim"

enum {
    SURVEY_MS = HOUR_MS,
    GAP_MS = SURVEY_MS * 3 / 2,      /* without a survey: the other cluster may have been unable to write, too */
    WATCH_RETRY_MS = 10 * MINUTE_MS, /* while there is no claim */
};

/* ---- the records ---- */

static int64_t field_take(struct slice *text)
{
    return (int64_t)slice_u64_or(slice_word(text), INT64_MAX, 0);
}

/* Without fields, it removes the setting. */
static int setting_commit(struct cold_engine *g, char *name, const int64_t *fields, size_t n)
{
    Merlion__Command c = MERLION__COMMAND__INIT;
    Merlion__Settings settings = MERLION__SETTINGS__INIT;
    Merlion__Setting setting = MERLION__SETTING__INIT;
    Merlion__Setting *list = &setting;
    AUTO_BUF text = {};
    for (size_t i = 0; i < n; i++)
        buf_printf(&text, i ? " %lld" : "%lld", (long long)fields[i]);
    setting.name = name;
    setting.value = (ProtobufCBinaryData){buf_len(&text), (uint8_t *)buf_slice(&text).p};
    settings.set = &list;
    settings.n_set = 1;
    c.op_case = MERLION__COMMAND__OP_SETTINGS;
    c.settings = &settings;
    return engine_propose(g, &c);
}

static int watch_commit(struct cold_engine *g, const struct watch_record *w)
{
    const int64_t fields[] = {w->digest, w->life_ms, w->resumed_ms, w->surveyed_ms};
    return setting_commit(g, WATCH_SETTING, fields, sizeof fields / sizeof *fields);
}

static int claim_commit(struct cold_engine *g, const struct claim_record *c)
{
    const int64_t fields[] = {c->digest, c->life_ms, c->began_ms, c->ends_ms, c->below};
    return setting_commit(g, CLAIM_SETTING, fields, sizeof fields / sizeof *fields);
}

static bool id_take(void *arg, const struct store_pack *p)
{
    *(uint64_t *)arg = p->id;
    return false;
}

void sharing_read(struct store_view *v, const struct store_tiering *t, struct sharing *s_r)
{
    struct slice watch = store_setting_text(v, WATCH_SETTING);
    struct slice claim = store_setting_text(v, CLAIM_SETTING);
    uint64_t oldest = UINT64_MAX;
    s_r->watch.digest = field_take(&watch);
    s_r->watch.life_ms = field_take(&watch);
    s_r->watch.resumed_ms = field_take(&watch);
    s_r->watch.surveyed_ms = field_take(&watch);
    s_r->claim.digest = field_take(&claim);
    s_r->claim.life_ms = field_take(&claim);
    s_r->claim.began_ms = field_take(&claim);
    s_r->claim.ends_ms = field_take(&claim);
    s_r->claim.below = field_take(&claim);
    if (t->shared_below || s_r->claim.below)
        store_pack_each(v, 0, id_take, &oldest);
    s_r->format_active = store_view_format(v) >= STORE_FORMAT_CLAIM;
    s_r->has_shared = oldest < t->shared_below;
    s_r->has_claimed = oldest < (uint64_t)s_r->claim.below;
}

static bool claim_holds(const struct sharing *s)
{
    return s->claim.below && s->claim.digest == s->watch.digest && s->claim.life_ms == s->watch.life_ms;
}

static struct cold_claim claim_of(const struct sharing *s, const struct store_tiering *t)
{
    const int64_t watched_ms = s->watch.resumed_ms + COLD_QUIET_MS;
    struct cold_claim c = {.life_ms = s->watch.life_ms};
    if (s->claim.below == 0 || t->announce || !(s->has_shared || s->has_claimed))
        return c;
    c.state = !claim_holds(s) ? COLD_CLAIM_CANCELED : t->shared_below ? COLD_CLAIM_PENDING : COLD_CLAIM_COMPLETE;
    c.began_ms = s->claim.began_ms;
    c.ends_ms = c.state == COLD_CLAIM_PENDING && watched_ms > s->claim.ends_ms ? watched_ms : s->claim.ends_ms;
    return c;
}

void cold_claim_get(struct store_view *v, struct cold_claim *c_r)
{
    struct store_tiering t;
    struct sharing s;
    store_tiering_get(v, &t);
    sharing_read(v, &t, &s);
    *c_r = claim_of(&s, &t);
}

int claim_discard(struct cold_engine *g)
{
    return g->sharing.claim.below ? setting_commit(g, CLAIM_SETTING, NULL, 0) : 0;
}

/* ---- the watch ---- */

struct survey {
    uint64_t lineage; /* this cluster's */
    int64_t digest;
    bool has_own, has_marker;
};

/* The order of a listing does not matter. */
static void digest_add(struct survey *s, uint64_t lineage, uint64_t number)
{
    uint8_t pair[2 * sizeof number];
    put_be64(pair, lineage);
    put_be64(pair + sizeof lineage, number);
    s->digest = (int64_t)(((uint64_t)s->digest + checksum64(slice_make(pair, sizeof pair))) & INT64_MAX);
}

static void owner_add(void *arg, const struct cold_owner *o)
{
    struct survey *s = arg;
    if (o->lineage == s->lineage)
        s->has_own = true;
    else
        digest_add(s, o->lineage, o->token);
}

static void marker_name(int64_t began_ms, char name_r[PACK_NAME_SIZE])
{
    (void)snprintf(name_r, PACK_NAME_SIZE, OWNER_PREFIX "claim-%lld", (long long)began_ms);
}

static int marker_write(struct cold_engine *g, int64_t began_ms)
{
    char name[PACK_NAME_SIZE];
    marker_name(began_ms, name);
    return owner_number_write(g, name, g->state.lineage);
}

static int listing_outdated(struct cold_engine *g)
{
    return err_set(g->e, ERR_UNAVAILABLE, "the bucket's listing is out of date: it lacks an object of this cluster");
}

static int survey_run(struct cold_engine *g, struct survey *s_r)
{
    struct bucket *bucket = g->host.access.bucket;
    char marker[PACK_NAME_SIZE];
    uint64_t notice = 0;
    *s_r = (struct survey){.lineage = g->state.lineage};
    marker_name(g->sharing.claim.began_ms, marker);
    int rc = owners_each(bucket, marker, &s_r->has_marker, owner_add, s_r, g->e);
    if (rc == 0)
        rc = owner_number_read(bucket, NOTICE_NAME, &notice, g->e);
    digest_add(s_r, s_r->lineage, notice);
    return rc || s_r->has_own ? rc : listing_outdated(g);
}

/* A difference cancels a claim, so it must show twice. */
static int survey_confirm(struct cold_engine *g, struct survey *s_r)
{
    int rc = survey_run(g, s_r);
    const int64_t first = s_r->digest;
    if (rc || first == g->sharing.watch.digest)
        return rc;
    rc = survey_run(g, s_r);
    if (rc == 0 && s_r->digest != first && s_r->digest != g->sharing.watch.digest)
        rc = err_set(g->e, ERR_UNAVAILABLE, "the owner objects in the bucket are changing");
    return rc;
}

static int watch_update(struct cold_engine *g)
{
    struct watch_record w = g->sharing.watch;
    struct survey s;
    const bool held = claim_holds(&g->sharing);
    int rc = survey_confirm(g, &s);
    if (rc)
        return rc;
    const int64_t now_ms = g->host.time_ms(g->host.arg); /* later than every write that the survey saw */
    const bool life = s.digest != w.digest;
    if (held && !life && !s.has_marker) { /* it may also have been deleted, or not copied to a new bucket */
        rc = marker_write(g, g->sharing.claim.began_ms);
        return rc ? rc : listing_outdated(g);
    }
    if (!life && now_ms - w.surveyed_ms < SURVEY_MS)
        return 0;
    w.digest = s.digest;
    w.life_ms = life ? now_ms : w.life_ms;
    w.resumed_ms = now_ms - w.surveyed_ms > GAP_MS ? now_ms : w.resumed_ms;
    w.surveyed_ms = now_ms;
    rc = watch_commit(g, &w);
    if (rc == 0 && held && life)
        log_event(LOG_WARN, "claim on the packs canceled", LOG_S("why", "another cluster wrote to the bucket"));
    return rc;
}

/* ---- the claim ---- */

static int sharing_end(struct cold_engine *g)
{
    Merlion__Command c = MERLION__COMMAND__INIT;
    Merlion__TieringSet set = MERLION__TIERING_SET__INIT;
    AUTO_ARENA arena = {};
    struct store_tiering t;
    struct store_view *v;
    int rc = engine_view(g, &v);
    if (rc)
        return rc;
    store_tiering_get(v, &t);
    set.version = t.version;
    set.enabled = t.enabled;
    set.bucket = (ProtobufCBinaryData){t.bucket.n, (uint8_t *)arena_copy(&arena, t.bucket).p};
    set.keys = (ProtobufCBinaryData){t.keys.n, (uint8_t *)arena_copy(&arena, t.keys).p};
    set.claim = true;
    store_view_close(&v);
    c.op_case = MERLION__COMMAND__OP_TIERING_SET;
    c.tiering_set = &set;
    /* Another version may name another bucket than the one that was surveyed. */
    rc = t.version == g->version ? engine_propose(g, &c) : 0;
    if (rc == 0 && g->state.shared_below == 0)
        log_event(LOG_INFO, "claim on the packs completed");
    return rc;
}

static bool grace_is_over(const struct cold_engine *g, int64_t now_ms)
{
    const struct cold_claim c = claim_of(&g->sharing, &g->state);
    return c.state == COLD_CLAIM_PENDING && now_ms >= c.ends_ms;
}

/* Without a claim nothing depends on the watch, so a bucket that cannot be listed is no failure of tiering. */
static void watch_try(struct cold_engine *g)
{
    if (g->host.access.bucket->list && g->now_ms >= g->watch_retry_ms && watch_update(g) != 0)
        g->watch_retry_ms = g->now_ms + WATCH_RETRY_MS;
}

int claim_step(struct cold_engine *g, bool deleting)
{
    const struct sharing *s = &g->sharing;
    const int64_t before_ms = g->now_ms; /* earlier than every write that the survey misses */
    if (!s->format_active || g->state.announce || !(s->has_shared || s->has_claimed))
        return 0;
    const bool unprotected = s->has_claimed && g->state.shared_below == 0;
    const bool due = before_ms - s->watch.surveyed_ms >= SURVEY_MS;
    if (!unprotected && !claim_holds(s)) {
        if (due)
            watch_try(g);
        return 0;
    }
    const bool ending = grace_is_over(g, before_ms);
    const int rc = due || ending || (deleting && unprotected) ? watch_update(g) : 0;
    if (rc)
        return rc;
    if (g->state.shared_below == 0)
        return claim_holds(s) && g->now_ms >= s->claim.ends_ms ? 0 : ownership_share(g);
    return ending && grace_is_over(g, before_ms) ? sharing_end(g) : 0;
}

static int claim_begin(struct cold_engine *g, int64_t grace_ms)
{
    const struct watch_record *w = &g->sharing.watch;
    const int64_t before_ms = g->now_ms;
    if (!g->sharing.format_active)
        return err_set(
            g->e, ERR_VERSION,
            "a claim requires a finalized upgrade to data format %d, because older nodes have no grace period",
            STORE_FORMAT_CLAIM);
    if (g->state.announce)
        return err_set(g->e, ERR_UNAVAILABLE, "this cluster has not reached the bucket since its restore or recovery");
    int rc = watch_update(g);
    if (rc || claim_holds(&g->sharing))
        return rc;
    if (before_ms - w->life_ms < COLD_QUIET_MS)
        return err_set(g->e, ERR_CONFLICT, "another cluster may still use the packs");
    const struct claim_record claim = {.digest = w->digest,
                                       .life_ms = w->life_ms,
                                       .began_ms = g->now_ms,
                                       .ends_ms = g->now_ms + grace_ms,
                                       .below = (int64_t)g->state.next_pack};
    rc = marker_write(g, claim.began_ms);
    if (rc == 0)
        rc = claim_commit(g, &claim);
    return rc || claim_holds(&g->sharing) ? rc : err_set(g->e, ERR_CONFLICT, "another cluster may still use the packs");
}

int cold_engine_claim(struct cold_engine *g, int64_t grace_ms, struct cold_claim *c_r, struct err_detail *e)
{
    g->e = e;
    int rc = engine_refresh(g);
    const bool shared = g->sharing.has_shared;
    if (rc == 0 && shared)
        rc = claim_begin(g, grace_ms);
    *c_r = shared ? claim_of(&g->sharing, &g->state) : (struct cold_claim){0};
    return rc;
}
