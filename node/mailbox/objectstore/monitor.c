#include "node/mailbox/objectstore/monitor.h"

#include "base/clock.h"
#include "base/log.h"
#include "node/mailbox/objectstore/storage.h"
#include "node/mailbox/objectstore/tiering.h"
#include "replication/condition.h"
#include "replication/keys.h"

enum {
    FAILING_MS = 5000, /* shorter failures are no problem */
    RECENT_MS = 30000, /* a node that makes no requests cannot know that the bucket is still down */
};

enum figure {
    ENABLED,
    HOT_BYTES,
    COLD_BYTES,
    COLD_BODIES,
    PACKS,
    PACK_BYTES,
    LIVE_BYTES,
    DAMAGED,
    SHARED,
    SCRUB_AGE,
    FAILING,
    RECALL_BLOCKED,
    GETS,
    PUTS,
    DELETES,
    GET_ERRORS,
    PUT_ERRORS,
    DELETE_ERRORS,
    REJECTED,
    SENT,
    RECEIVED,
    READS,
    READ_ERRORS,
    CACHE_HITS,
    CACHE_BYTES,
    WRITTEN,
    COMPACTED,
    DELETED,
    RECALLED,
    FIGURES
};

struct figures {
    uint64_t of[FIGURES];
    char error[256]; /* if FAILING */
    bool claim_canceled;
};

struct storage_monitor {
    struct services *services;
    struct source {
        struct storage_monitor *monitor;
        enum figure figure;
    } sources[FIGURES];
};

/* ---- the replicated state ---- */

uint64_t storage_damaged_each(struct store_view *v, void (*each)(void *arg, const struct store_pack *p), void *arg)
{
    struct slice ids;
    uint64_t n = 0;
    if (store_setting_get(v, SLICE_LITERAL(TIERING_SCRUB_DAMAGED), &ids))
        return 0;
    for (struct slice word = slice_word(&ids); word.n; word = slice_word(&ids)) {
        struct store_pack p;
        uint64_t id;
        if (slice_u64(word, UINT64_MAX, &id) || store_pack_get(v, id, &p) || p.live_bodies == 0)
            continue;
        n++;
        if (each)
            each(arg, &p);
    }
    return n;
}

int64_t storage_scrub_completed_ms(struct store_view *v)
{
    struct slice text;
    uint64_t ms;
    return store_setting_get(v, SLICE_LITERAL(TIERING_SCRUB_COMPLETED), &text) || slice_u64(text, INT64_MAX, &ms)
               ? 0
               : (int64_t)ms;
}

uint64_t storage_hot_bytes(struct store *s, const struct store_tiering *t)
{
    struct store_stats stats;
    store_stats(s, &stats);
    return stats.body_bytes > t->cold_bytes ? stats.body_bytes - t->cold_bytes : 0;
}

static bool first_take(void *arg, const struct store_pack *p)
{
    *(struct store_pack *)arg = *p;
    return false;
}

static void state_read(const struct services *s, struct store_view *v, struct figures *f)
{
    struct store_tiering t;
    struct store_pack oldest = {0};
    struct cold_claim claim;
    store_tiering_get(v, &t);
    cold_claim_get(v, &claim);
    if (t.packs)
        store_pack_each(v, 0, first_take, &oldest);
    const int64_t completed_ms = storage_scrub_completed_ms(v);
    const int64_t age_ms =
        replication_time_ms(s->replication) - (completed_ms > oldest.created_ms ? completed_ms : oldest.created_ms);
    f->of[ENABLED] = t.enabled;
    f->of[HOT_BYTES] = storage_hot_bytes(s->store, &t);
    f->of[COLD_BYTES] = t.cold_bytes;
    f->of[COLD_BODIES] = t.cold_bodies;
    f->of[PACKS] = t.packs;
    f->of[PACK_BYTES] = t.pack_bytes;
    f->of[LIVE_BYTES] = t.live_bytes;
    f->of[DAMAGED] = storage_damaged_each(v, NULL, NULL);
    f->of[SHARED] = t.packs && oldest.id < t.shared_below && claim.state != COLD_CLAIM_PENDING;
    f->claim_canceled = claim.state == COLD_CLAIM_CANCELED;
    f->of[SCRUB_AGE] = t.packs && age_ms > 0 ? (uint64_t)age_ms / 1000 : 0;
}

/* ---- this node ---- */

static void requests_read(struct storage *st, struct figures *f)
{
    const struct s3_counters *counters = storage_counters(st);
    struct s3_health health;
    for (unsigned i = 0; i < S3_METHODS; i++) {
        f->of[GETS + i] = counters->requests[i];
        f->of[GET_ERRORS + i] = counters->errors[i];
    }
    f->of[REJECTED] = counters->rejected;
    f->of[SENT] = counters->sent_bytes;
    f->of[RECEIVED] = counters->received_bytes;
    storage_health(st, &health);
    f->of[FAILING] =
        health.failed_ms - health.failing_since_ms >= FAILING_MS && clock_wall_ms() - health.failed_ms < RECENT_MS;
    memcpy(f->error, health.error, sizeof f->error);
}

static void engine_read(struct tiering *t, struct figures *f)
{
    struct tiering_status status;
    tiering_status(t, &status);
    f->of[RECALL_BLOCKED] = status.recall_blocked;
    f->of[READS] = status.reader.reads;
    f->of[READ_ERRORS] = status.read_errors;
    f->of[CACHE_HITS] = status.reader.cache_hits;
    f->of[CACHE_BYTES] = status.reader.cache_bytes;
    f->of[WRITTEN] = status.engine.packs_written;
    f->of[COMPACTED] = status.engine.packs_compacted;
    f->of[DELETED] = status.engine.packs_deleted;
    f->of[RECALLED] = status.engine.bodies_recalled;
    if (status.failing_since_ms && clock_wall_ms() - status.failing_since_ms >= FAILING_MS) {
        f->of[FAILING] = 1;
        memcpy(f->error, status.error, sizeof f->error);
    }
}

static void figures_read(const struct services *s, struct figures *f_r)
{
    struct store_view *v;
    *f_r = (struct figures){0};
    if (s->store && store_view_open(s->store, &v) == 0) {
        state_read(s, v, f_r);
        store_view_close(&v);
    }
    if (s->storage && s->replication)
        requests_read(s->storage, f_r);
    if (s->tiering)
        engine_read(s->tiering, f_r);
}

/* ---- metrics ---- */

#define REQUESTS "merlion_storage_requests_total", "Requests to the bucket for cold mail, including retries."
#define ERRORS "merlion_storage_request_errors_total", "Requests to the bucket for cold mail that failed."
#define TRANSFERRED                                                                                                    \
    "merlion_storage_transferred_bytes_total", "Bytes sent to and received from the bucket for cold mail."
#define ACTIONS                                                                                                        \
    "merlion_storage_pack_operations_total", "Packs that this node wrote, compacted or deleted as the leader."

static const struct {
    const char *name, *help, *labels;
} descriptions[FIGURES] = {
    [ENABLED] = {"merlion_storage_enabled", "1 if old mail moves to a bucket.", ""},
    [HOT_BYTES] = {"merlion_storage_hot_bytes", "Uncompressed size of the message bodies that every node stores.", ""},
    [COLD_BYTES] = {"merlion_storage_cold_bytes", "Uncompressed size of the message bodies in the bucket.", ""},
    [COLD_BODIES] = {"merlion_storage_cold_bodies", "Message bodies in the bucket.", ""},
    [PACKS] = {"merlion_storage_packs", "Packs in the bucket.", ""},
    [PACK_BYTES] = {"merlion_storage_pack_bytes", "Size of the packs in the bucket.", ""},
    [LIVE_BYTES] = {"merlion_storage_live_bytes", "The part of the packs' size that still holds mail.", ""},
    [DAMAGED] = {"merlion_storage_damaged_packs", "Packs with mail that the scrub found missing or corrupt.", ""},
    [SHARED] = {"merlion_storage_shared",
                "1 if packs are kept because another cluster may use them, and no claim is pending.", ""},
    [SCRUB_AGE] = {"merlion_storage_scrub_age_seconds",
                   "Time since the scrub last verified all packs, or since the oldest was written. 0 without packs.",
                   ""},
    [FAILING] = {"merlion_storage_failing", "1 while this node's requests to the bucket, or tiering, keep failing.",
                 ""},
    [RECALL_BLOCKED] = {"merlion_storage_recall_blocked",
                        "1 on the leader if tiering is off and a node lacks the disk space for the cold mail.", ""},
    [GETS] = {REQUESTS, "method=\"GET\""},
    [PUTS] = {REQUESTS, "method=\"PUT\""},
    [DELETES] = {REQUESTS, "method=\"DELETE\""},
    [GET_ERRORS] = {ERRORS, "method=\"GET\""},
    [PUT_ERRORS] = {ERRORS, "method=\"PUT\""},
    [DELETE_ERRORS] = {ERRORS, "method=\"DELETE\""},
    [REJECTED] = {"merlion_storage_requests_rejected_total",
                  "Requests that were not sent because the bucket's circuit breaker was open.", ""},
    [SENT] = {TRANSFERRED, "direction=\"sent\""},
    [RECEIVED] = {TRANSFERRED, "direction=\"received\""},
    [READS] = {"merlion_storage_reads_total", "Reads of cold mail.", ""},
    [READ_ERRORS] = {"merlion_storage_read_errors_total", "Reads of cold mail that failed.", ""},
    [CACHE_HITS] = {"merlion_storage_cache_hits_total", "Reads of cold mail that needed no request.", ""},
    [CACHE_BYTES] = {"merlion_storage_cache_bytes", "Memory used by the cache of cold mail.", ""},
    [WRITTEN] = {ACTIONS, "operation=\"written\""},
    [COMPACTED] = {ACTIONS, "operation=\"compacted\""},
    [DELETED] = {ACTIONS, "operation=\"deleted\""},
    [RECALLED] = {"merlion_storage_recalled_bodies_total",
                  "Message bodies that this node brought back from the bucket as the leader.", ""},
};

static double figure_value(void *arg)
{
    const struct source *source = arg;
    struct figures f;
    figures_read(source->monitor->services, &f);
    return (double)f.of[source->figure];
}

struct storage_monitor *storage_monitor_new(struct services *s, struct metrics *metrics)
{
    struct storage_monitor *m = mem_zalloc(sizeof *m);
    m->services = s;
    for (enum figure i = 0; i < FIGURES; i++) {
        m->sources[i] = (struct source){m, i};
        (strstr(descriptions[i].name, "_total") ? metrics_counter_read : metrics_gauge)(
            metrics, descriptions[i].name, descriptions[i].help, descriptions[i].labels, figure_value, &m->sources[i]);
    }
    return m;
}

void storage_monitor_free(struct storage_monitor **m)
{
    mem_free(PTR_TAKE(*m));
}

/* ---- sealing again ---- */

static bool is_reseal_due(struct replication *r, const struct store_tiering *t)
{
    return ((t->bucket.n && !replication_has_current_key(r, storage_config_sealed(t->bucket))) ||
            storage_keys_have_old_seal(t->keys, r)) &&
           replication_key_is_everywhere(r);
}

/* Nothing is replaced unless everything could be decrypted. Nodes never discard a key, so the old form stays readable. */
static int reseal_edit(void *arg, struct storage_change *change, struct err_detail *e)
{
    struct replication *r = arg;
    const struct store_tiering *t = &change->present;
    AUTO(storage_config) config = {};
    struct storage_keys keys;
    if (!is_reseal_due(r, t))
        return 0;
    int rc = storage_keys_open(t->keys, r, &keys, e);
    if (rc == 0 && t->bucket.n)
        rc = storage_config_decode(t->bucket, r, &config, e);
    buf_clear(&change->keys);
    buf_clear(&change->bucket);
    if (rc == 0 && t->keys.n)
        storage_keys_seal(&keys, t->keys, r, &change->keys);
    if (rc == 0 && t->bucket.n)
        storage_config_encode(&config, r, &change->bucket);
    storage_keys_wipe(&keys);
    return rc;
}

static int reseal_run(struct background_job *job)
{
    const struct services *s = job->services;
    struct store_view *v;
    struct store_tiering t;
    int rc = store_view_open(s->store, &v);
    if (rc)
        return rc;
    store_tiering_get(v, &t);
    const bool due = is_reseal_due(s->replication, &t);
    store_view_close(&v);
    if (due && (rc = storage_change(s->storage, reseal_edit, s->replication, &job->error)) == 0)
        log_event(LOG_INFO, "storage secrets encrypted with the renewed key");
    return rc;
}

const struct background_calls storage_reseal_job = {.run = reseal_run};

/* ---- problems ---- */

void storage_monitor_problems(struct storage_monitor *m, bool is_leader, struct conditions *problems)
{
    struct figures f;
    if (!m->services->storage)
        return;
    figures_read(m->services, &f);
    if (f.of[FAILING])
        condition_add(problems, CONDITION_STORAGE_FAILING, "object storage is failing: %s", f.error);
    if (!is_leader)
        return;
    if (f.of[DAMAGED])
        condition_add(problems, CONDITION_STORAGE_PACKS_DAMAGED, "packs in the bucket are missing or corrupt: %llu",
                      (unsigned long long)f.of[DAMAGED]);
    if (f.of[SHARED])
        condition_add(problems, CONDITION_STORAGE_PACKS_SHARED, "%s",
                      f.claim_canceled
                          ? "packs are not deleted: another cluster wrote to the bucket, which canceled the claim"
                          : "packs are not deleted, because a restored or cloned cluster may use them");
    if (f.of[RECALL_BLOCKED])
        condition_add(problems, CONDITION_STORAGE_RECALL_BLOCKED,
                      "cold mail cannot be brought back, because a node lacks the disk space");
}
