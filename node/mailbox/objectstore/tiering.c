/* tiering.h: the job of the engine, its policy, and its way to replication. */
#include "node/mailbox/objectstore/tiering.h"

#include "base/clock.h"
#include "base/log.h"
#include "node/core/cluster/writes.h"
#include "node/mailbox/objectstore/cold_reads.h"
#include "node/mailbox/objectstore/storage.h"
#include "node/mailbox/objectstore/tiering_scrub.h"
#include "node/core/runtime/disk_space.h"
#include "node/core/settings/settings.h"
#include "replication/condition.h"
#include "replication/health.h"

#include <stdio.h>

enum {
    PACK_MIN = 16 << 20,
    PACK_MAX = 64 << 20,
    DAY_MS = 24 * 3600 * 1000,
    DAYS_MAX = 36500,
    GRACE_DAYS_MIN = 1,
    WRITE_WAIT_MS = 5000,
    RETRY_MS = 3000,
    SUSPECT_EVERY_MS = 10000, /* each costs the leader the download of a pack */
    DISKS_EVERY_MS = 2000,
    DISKS_WAIT_MS = 500,
    RECALL_SHARE = 8, /* mail comes back only while this share of each disk is free */
};

/* What an engine needs of its thread. */
struct engine_host {
    struct services *services;
    struct waiter *waiter;
};

struct tiering {
    struct services *services;
    struct cold_reads *reads;
    uint64_t free_min; /* bytes to keep free on a disk of any size */

    /* the job's own */
    struct waiter waiter;
    struct engine_host host;
    struct cold_engine *engine;       /* NULL unless this node is the leader */
    struct cold_engine_stats earlier; /* of the engines before it */
    struct tiering_scrub scrub;
    struct replication_status members;
    int64_t disks_ms;         /* steady */
    uint64_t disks_hot_bytes; /* what may stay hot, going by the disks */
    bool disks_have_room;

    pthread_mutex_t lock;
    struct tiering_status status; /* lock */
};

/* ---- the engine's host ---- */

static int host_propose(void *arg, const Merlion__Command *c, Merlion__Result **r_r, struct err_detail *e)
{
    const struct engine_host *h = arg;
    return write_command(h->services, h->waiter, c, r_r, NULL, e);
}

static int host_recall(void *arg, struct bytes *const *records, size_t n, int64_t until_ms, const Merlion__Command *c,
                       struct err_detail *e)
{
    const struct engine_host *h = arg;
    AUTO_FREE struct write_body *bodies = mem_zalloc(n * sizeof *bodies);
    for (size_t i = 0; i < n; i++)
        bodies[i] = (struct write_body){.record = records[i], .put.until_ms = until_ms};
    return write_bodies_then_command(h->services, h->waiter, bodies, n, c, e);
}

static int64_t host_time(void *arg)
{
    return replication_time_ms(((struct engine_host *)arg)->services->replication);
}

static void host_random(void *, void *out, size_t n)
{
    random_bytes(out, n);
}

static struct cold_engine *engine_new(struct engine_host *h)
{
    struct services *s = h->services;
    const struct cold_host host = {.store = s->store,
                                   .blobs = s->blobs,
                                   .access = *storage_access(s->storage),
                                   .arg = h,
                                   .propose = host_propose,
                                   .recall = host_recall,
                                   .time_ms = host_time,
                                   .random = host_random};
    return cold_engine_new(&host);
}

/* ---- policy ---- */

static uint64_t free_wanted(const struct tiering *t, const struct member_status *m, unsigned share)
{
    return m->load.disk_size / share > t->free_min ? m->load.disk_size / share : t->free_min;
}

/* The limit is fixed until the next look, so that space which the nodes have not freed yet is not asked for twice. */
static void disks_look(struct tiering *t, uint64_t hot)
{
    uint64_t lacking = 0;
    status_wait(t->services, &t->waiter, DISKS_WAIT_MS, &t->members);
    t->disks_ms = clock_steady_ms();
    t->disks_have_room = t->members.status == 0;
    for (unsigned i = 0; t->members.status == 0 && i < t->members.n; i++) {
        const struct member_status *m = &t->members.members[i];
        uint64_t wanted = free_wanted(t, m, DISK_FREE_SHARE);
        if (!m->reachable || m->load.disk_size == 0)
            continue;
        if (m->load.disk_free < wanted && wanted - m->load.disk_free > lacking)
            lacking = wanted - m->load.disk_free;
        if (m->load.disk_free < free_wanted(t, m, RECALL_SHARE) || condition_set_has(&m->has, CONDITION_DISK_FULL))
            t->disks_have_room = false;
    }
    t->disks_hot_bytes = lacking == 0 ? UINT64_MAX : hot > lacking ? hot - lacking : 0;
}

/* False without a bucket. *recalling_r: tiering is off, and mail is still cold. */
static bool policy_read(struct tiering *t, struct cold_policy *p, bool *recalling_r)
{
    struct store_view *v;
    struct store_tiering state;
    struct store_stats st;
    if (store_view_open(t->services->store, &v) != 0)
        return false;
    store_tiering_get(v, &state);
    uint64_t local_mb = setting_number(v, SETTING_STORAGE_LOCAL_MB, UINT32_MAX);
    struct replication_health health; /* a zone that lags still refers to packs that are unused here */
    replication_health(t->services->replication, &health);
    *p = (struct cold_policy){
        .after_ms = (int64_t)setting_number(v, SETTING_STORAGE_AFTER_DAYS, DAYS_MAX) * DAY_MS,
        .hot_bytes = local_mb ? local_mb << 20 : UINT64_MAX,
        .delete_ms =
            (int64_t)setting_number(v, SETTING_STORAGE_DELETE_AFTER_DAYS, DAYS_MAX) * DAY_MS + health.zone_lag_ms,
        .pack_min = PACK_MIN,
        .pack_max = PACK_MAX,
    };
    store_view_close(&v);
    if (state.bucket.n == 0)
        return false;
    *recalling_r = !state.enabled && state.cold_bodies > 0;
    if ((state.enabled || *recalling_r) && clock_steady_ms() - t->disks_ms >= (*recalling_r ? 0 : DISKS_EVERY_MS)) {
        store_stats(t->services->store, &st);
        disks_look(t, st.body_bytes > state.cold_bytes ? st.body_bytes - state.cold_bytes : 0);
    }
    p->hot_bytes = t->disks_hot_bytes < p->hot_bytes ? t->disks_hot_bytes : p->hot_bytes;
    p->room_for_recall = t->disks_have_room;
    return true;
}

/* ---- rounds ---- */

static struct cold_engine_stats stats_total(const struct tiering *t)
{
    struct cold_engine_stats st = {0};
    if (t->engine)
        cold_engine_stats(t->engine, &st);
    st.packs_written += t->earlier.packs_written;
    st.packs_compacted += t->earlier.packs_compacted;
    st.packs_deleted += t->earlier.packs_deleted;
    st.bodies_recalled += t->earlier.bodies_recalled;
    return st;
}

/* why NULL: all is well. */
static void outcome_note(struct tiering *t, const char *why, bool recall_blocked)
{
    pthread_mutex_lock(&t->lock);
    bool was_failing = t->status.failing_since_ms != 0;
    t->status.engine = stats_total(t);
    t->status.recall_blocked = recall_blocked;
    if (!why || !was_failing)
        t->status.failing_since_ms = why ? clock_wall_ms() : 0;
    (void)snprintf(t->status.error, sizeof t->status.error, "%.255s", why ? why : "");
    pthread_mutex_unlock(&t->lock);
    if (why && !was_failing)
        log_event(LOG_WARN, "tiering is failing", LOG_S("why", why));
    else if (!why && was_failing && t->engine)
        log_event(LOG_INFO, "tiering works again");
}

static void engine_end(struct tiering *t)
{
    t->earlier = stats_total(t);
    cold_engine_free(&t->engine);
    outcome_note(t, NULL, false);
}

static void tiering_pause(struct background_job *job)
{
    struct tiering *t = job->services->tiering;
    if (t->engine)
        engine_end(t);
}

/* *more_r: there is more to do at once. */
static int round_run(struct background_job *job, bool *more_r)
{
    struct tiering *t = job->services->tiering;
    struct cold_policy policy;
    struct err_detail *e = &job->error;
    bool recalling = false;
    *more_r = false;
    e->text[0] = 0;
    if (!policy_read(t, &policy, &recalling)) {
        tiering_pause(job);
        job->waits_for = "a bucket";
        return 0;
    }
    if (replication_zone_refuses(t->services->replication)) { /* which is no fault of the bucket */
        job->waits_for = "a second zone";
        return 0;
    }
    if (!t->engine)
        t->engine = engine_new(&t->host);
    int rc = cold_engine_step(t->engine, &policy, more_r, e);
    if (rc == 0 && !*more_r)
        rc = tiering_scrub_step(&t->scrub, t->services, &t->waiter, t->engine, e);
    if (rc != ERR_CANCELED)
        outcome_note(t, !rc ? NULL : e->text[0] ? e->text : err_text(rc), recalling && !policy.room_for_recall);
    return rc;
}

static int tiering_run(struct background_job *job)
{
    int rc = 0;
    for (bool more = true; more && rc != ERR_CANCELED && background_may_continue(job);)
        rc = round_run(job, &more);
    if (rc && rc != ERR_CANCELED)
        job->rest_ms = RETRY_MS;
    return rc;
}

const struct background_calls tiering_job = {.run = tiering_run, .pause = tiering_pause};

static int suspect_report(struct background_job *job)
{
    struct waiter waiter;
    uint64_t pack = cold_reads_suspect_take(job->services->tiering->reads);
    if (pack == 0)
        return 0;
    job->rest_ms = SUSPECT_EVERY_MS;
    waiter_init(&waiter);
    waiter.wait_ms = WRITE_WAIT_MS;
    const int rc = tiering_scrub_request(job->services, &waiter, pack);
    waiter_close(&waiter);
    return rc;
}

const struct background_calls suspect_packs_job = {.run = suspect_report};

void tiering_start(struct services *s, size_t cache_bytes, uint64_t disk_reserve)
{
    struct tiering *t = mem_zalloc(sizeof *t);
    s->storage = storage_new(s);
    t->services = s;
    t->reads = cold_reads_new(s, storage_access(s->storage), cache_bytes);
    t->free_min = disk_free_minimum(disk_reserve);
    t->disks_hot_bytes = UINT64_MAX;
    t->host = (struct engine_host){s, &t->waiter};
    waiter_init(&t->waiter);
    t->waiter.wait_ms = WRITE_WAIT_MS;
    pthread_mutex_init(&t->lock, NULL);
    s->cold = cold_reads_source(t->reads);
    s->tiering = t;
}

void tiering_stop(struct services *s)
{
    if (!s->tiering)
        return;
    storage_cancel(s->storage);
    cold_reads_stop(s->tiering->reads);
}

void tiering_free(struct services *s)
{
    struct tiering *t = PTR_TAKE(s->tiering);
    if (!t)
        return;
    s->cold = NULL;
    cold_engine_free(&t->engine);
    cold_reads_free(&t->reads);
    storage_free(&s->storage);
    waiter_close(&t->waiter);
    pthread_mutex_destroy(&t->lock);
    mem_free(t);
}

void tiering_status(struct tiering *t, struct tiering_status *st_r)
{
    pthread_mutex_lock(&t->lock);
    *st_r = t->status;
    pthread_mutex_unlock(&t->lock);
    cold_reads_stats(t->reads, &st_r->reader, &st_r->read_errors);
}

int tiering_claim(struct services *s, struct cold_claim *claim_r, struct err_detail *e)
{
    struct store_view *v;
    struct waiter waiter;
    struct engine_host host = {s, &waiter};
    *claim_r = (struct cold_claim){0};
    int rc = store_view_open(s->store, &v);
    if (rc)
        return err_set(e, rc, "cannot read the metadata store: %s", err_text(rc));
    const uint64_t days = setting_number(v, SETTING_STORAGE_DELETE_AFTER_DAYS, DAYS_MAX);
    store_view_close(&v);
    waiter_init(&waiter);
    struct cold_engine *engine = engine_new(&host);
    rc = cold_engine_claim(engine, (int64_t)(days > GRACE_DAYS_MIN ? days : GRACE_DAYS_MIN) * DAY_MS, claim_r, e);
    cold_engine_free(&engine);
    waiter_close(&waiter);
    return rc;
}
