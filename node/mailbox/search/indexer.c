/* Decides which account has a turn (index_update.h). An account costs a record in memory, and no file is open between turns. */
#include "node/mailbox/search/indexer.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/number_map.h"
#include "node/core/runtime/disk_space.h"
#include "node/core/sandbox/parsers.h"
#include "node/mailbox/search/index_update.h"
#include "node/mailbox/search/texts/texts.h"
#include "store/tiering.h"

enum {
    SURVEY_MS = 15000,
    SURVEY_SHARE = 500, /* the rest after a survey, as a multiple of its CPU time */
    RETRY_MS = 2000,
    RETRY_DOUBLINGS = 9,
    BUCKET_ROUND_MS = 3000, /* then local mail has its turn again */
    BUCKET_REST_MS = 10000, /* after a failure */
    HOUR_MS = 3600 * 1000,
    PURGE_MS = 7 * 24 * HOUR_MS, /* a purge inverts thousands of documents to erase the words of one */
    LOGGED_MIN = 10000,          /* messages */
};

struct indexed_account {
    uint64_t id, bytes;
    struct index_status status;
    int64_t retry_ms, sweep_ms, purge_ms; /* not before */
    enum index_next next;
    unsigned retries;
    bool is_changed;  /* its totals may be out of date */
    bool is_forced;   /* see struct index_turn */
    bool has_added;   /* in its last round */
    bool is_in_burst; /* mail went on arriving after a batch, so the rest is indexed when it stops */
    bool is_failing;
};

struct indexer {
    struct index_context context;
    struct services *services;
    struct background_job *job; /* NULL in tests */
    struct behind behind;
    uint64_t reserve;
    struct counter *corrupt;
    atomic_bool is_ready, needs_survey;
    _Atomic uint64_t backlog, failing;
    struct indexed_account *accounts;
    struct number_map places; /* in `accounts`, by id */
    uint64_t preferred;       /* an account whose user is waiting; it gets every second turn */
    int64_t offset_ms, survey_ms, bucket_retry_ms;
    bool is_tiering;
    bool is_paused;  /* nothing is added */
    bool is_blocked; /* nor removed, which needs space for a journal */
};

static int64_t time_ms(const struct indexer *i)
{
    return clock_steady_ms() + i->offset_ms;
}

static bool is_running(const struct indexer *i)
{
    return atomic_load(&i->is_ready) && !(i->job && background_is_stopping(i->job));
}

/* ---- records ---- */

/* Until its next turn, any of its bodies may be needed. */
static void record_reset(struct indexed_account *a)
{
    a->next = INDEX_MORE;
    a->status.oldest = 1;
    a->status.cursor = 0;
    a->status.has_copied = false;
}

/* Valid until another one is added. */
static struct indexed_account *record_of(struct indexer *i, uint64_t account)
{
    uint64_t at = i->places.n;
    if (number_map_get(&i->places, account, &at))
        return &i->accounts[at];
    if (at % 256 == 0)
        i->accounts = mem_realloc(i->accounts, (at + 256) * sizeof *i->accounts);
    number_map_add(&i->places, account, at);
    i->accounts[at] = (struct indexed_account){.id = account, .is_changed = true};
    record_reset(&i->accounts[at]);
    return &i->accounts[at];
}

static void size_update(struct indexer *i, struct indexed_account *a)
{
    uint64_t before = a->bytes;
    a->bytes = texts_size(i->services->texts, a->id);
    atomic_fetch_add(&i->services->texts_bytes, a->bytes - before);
}

static void file_drop(struct indexer *i, struct indexed_account *a)
{
    texts_drop(i->services->texts, a->id);
    size_update(i, a);
    record_reset(a);
}

static void corruption_handle(struct indexer *i, struct indexed_account *a)
{
    log_event(LOG_WARN, "an index of texts is not what was written: it is made anew", LOG_U("account", a->id),
              LOG_U("mailbox", 0));
    counter_add(i->corrupt, 1);
    a->status.shunned |= a->status.source; /* the copy may have come that way */
    a->is_failing = true;
    file_drop(i, a);
}

static void event_handle(void *arg, uint64_t account, enum texts_event event)
{
    struct indexed_account *a = record_of(arg, account);
    a->is_changed = true;
    if (event == TEXTS_CORRUPT)
        corruption_handle(arg, a);
    a->is_forced |= event == TEXTS_WANTED && a->next == INDEX_IDLE;
}

/* Returns whether mail has arrived. */
static bool totals_update(struct indexer *i, struct indexed_account *a)
{
    struct store_view *v;
    struct index_status *s = &a->status;
    uint64_t before = s->totals.arrivals;
    if (store_view_open(i->services->store, &v))
        return false;
    int rc = account_totals_get(v, a->id, &s->totals);
    store_view_close(&v);
    a->is_changed = false;
    if (rc == ERR_NOTFOUND) {
        file_drop(i, a);
        *a = (struct indexed_account){.id = a->id, .bytes = a->bytes};
    }
    if (rc || s->totals.arrivals == before)
        return false;
    uint64_t unmapped = s->totals.arrivals > before ? s->unmapped + s->totals.arrivals - before : UINT32_MAX;
    s->unmapped = unmapped < UINT32_MAX ? (uint32_t)unmapped : UINT32_MAX;
    s->oldest = s->oldest ? s->oldest : 1;
    return true;
}

static void changes_read(struct indexer *i, struct indexed_account *a)
{
    bool has_arrivals = a->is_changed && totals_update(i, a);
    a->is_forced |= a->is_in_burst && !has_arrivals && a->status.unmapped > 0;
    a->is_in_burst = has_arrivals && (a->has_added || a->is_in_burst);
    a->has_added = false;
}

static void survey_file(void *arg, uint64_t account)
{
    struct indexed_account *a = record_of(arg, account);
    if (a->bytes == 0)
        size_update(arg, a);
}

/* Finds what causes no event: expired mail, removed accounts, a store that was copied from another node, deleted files. */
static void survey(struct indexer *i)
{
    struct store_view *v;
    if (store_view_open(i->services->store, &v)) {
        atomic_store(&i->needs_survey, true);
        return;
    }
    for (uint64_t account = 0; (account = store_account_next(v, account)) != 0;)
        record_of(i, account)->is_changed = true;
    store_view_close(&v);
    texts_each(i->services->texts, survey_file, i);
    for (size_t n = 0; n < i->places.n; n++) {
        struct indexed_account *a = &i->accounts[n];
        a->is_changed |= a->bytes > 0 || a->status.totals.arrivals > 0;
        if (a->bytes > 0 && texts_size(i->services->texts, a->id) == 0)
            file_drop(i, a);
    }
    atomic_store(&i->services->texts_counted, true);
}

static void records_update(struct indexer *i)
{
    int64_t begun_us = clock_thread_us();
    bool surveys = atomic_exchange(&i->needs_survey, false) || time_ms(i) >= i->survey_ms;
    texts_events_take(i->services->texts, event_handle, i);
    if (surveys)
        survey(i);
    for (size_t n = 0; n < i->places.n && is_running(i); n++)
        changes_read(i, &i->accounts[n]);
    if (surveys)
        i->survey_ms = time_ms(i) + SURVEY_MS + SURVEY_SHARE * (clock_thread_us() - begun_us) / 1000;
}

/* ---- disk space ---- */

/* Hot mail that can move to the bucket counts as free, so that an outage of the bucket does not cost the index of cold mail. */
static uint64_t space_usable(const struct indexer *i, uint64_t *free_r)
{
    const char *data = i->services->texts->data;
    uint64_t for_tiering = disk_free_minimum(i->reserve) - 2 * i->reserve;
    uint64_t attainable = i->is_tiering ? disk_space_attainable(data, i->services->blobs).free : 0;
    struct disk_space now = disk_space_without_bodies(data, 0);
    *free_r = now.size ? now.free : 2 * i->reserve; /* a failed measurement deletes nothing */
    return attainable > *free_r + for_tiering ? attainable - for_tiering : *free_r;
}

/* Nothing is added below twice the reserve. */
static void space_check(struct indexer *i)
{
    uint64_t free_bytes;
    uint64_t usable = space_usable(i, &free_bytes);
    i->is_blocked = free_bytes < i->reserve / 2;
    i->is_paused = usable < 2 * i->reserve || i->is_blocked;
    i->context.spare_bytes = free_bytes > 2 * i->reserve ? free_bytes - 2 * i->reserve : 0;
}

/* Indexes are deleted shortly before mail would be refused. */
static void space_release(struct indexer *i)
{
    uint64_t free_bytes;
    uint64_t before = atomic_load(&i->services->texts_bytes);
    for (size_t n = 0; n < i->places.n; n++) {
        if (i->accounts[n].bytes == 0)
            continue;
        if (space_usable(i, &free_bytes) >= i->reserve + i->reserve / 4)
            break;
        file_drop(i, &i->accounts[n]);
    }
    if (atomic_load(&i->services->texts_bytes) < before)
        log_event(LOG_WARN, "the disk is nearly full: the index of texts gives way", LOG_U("free", free_bytes),
                  LOG_U("bytes", before - atomic_load(&i->services->texts_bytes)));
}

/* ---- turns ---- */

static bool is_removal_due(const struct indexed_account *a, int64_t now_ms)
{
    const struct index_status *s = &a->status;
    return a->bytes > 0 &&
           ((s->swept != s->totals.departures && now_ms >= a->sweep_ms) || (s->needs_purge && now_ms >= a->purge_ms));
}

static bool is_due(const struct indexer *i, const struct indexed_account *a, int64_t now_ms)
{
    const struct index_status *s = &a->status;
    if (i->is_paused) /* the index of deleted mail may be what fills the disk */
        return !i->is_blocked && now_ms >= a->retry_ms && is_removal_due(a, now_ms);
    if (a->next == INDEX_MORE)
        return now_ms >= a->retry_ms;
    return a->is_forced || (a->next == INDEX_BUCKET && i->context.may_read_bucket) ||
           (a->next == INDEX_RETRY && now_ms >= a->retry_ms) ||
           s->unmapped >= s->shared + index_batch_size(s->totals.messages) ||
           (s->oldest && s->oldest <= i->context.horizon) || is_removal_due(a, now_ms);
}

/* When work of this cost is due again, so that all accounts together spend a hundredth of a CPU on it. */
static int64_t repeat_ms(const struct indexer *i, int64_t cpu_us)
{
    int64_t rest_ms = (cpu_us + 1000) * (int64_t)(i->places.n > 50 ? i->places.n : 50) / 10;
    return time_ms(i) + (rest_ms < HOUR_MS ? rest_ms : HOUR_MS);
}

static void failure_handle(struct indexer *i, struct indexed_account *a, int rc)
{
    a->next = INDEX_MORE;
    a->is_changed = true;
    if (rc == ERR_CORRUPT) {
        corruption_handle(i, a);
    } else if (rc == ERR_VERSION) {
        a->status.shunned |= a->status.source;
        file_drop(i, a);
    } else if (rc != ERR_CANCELED && rc != PARSER_DOWN && rc != ERR_BUSY) {
        log_event(LOG_WARN, "index of texts not written", LOG_U("account", a->id), LOG_U("mailbox", 0),
                  LOG_E("code", rc));
        a->is_failing |= rc != ERR_NOSPACE; /* a full disk is a problem of its own */
    }
}

static void turn_end(struct indexer *i, struct indexed_account *a, const struct index_turn *t, int rc)
{
    bool waits = rc || t->next == INDEX_RETRY;
    if (rc == 0 && (t->has_added || t->next == INDEX_IDLE))
        a->retries = 0;
    a->retry_ms = waits ? time_ms(i) + ((int64_t)RETRY_MS << a->retries) : 0;
    a->retries += waits && a->retries < RETRY_DOUBLINGS;
    if (rc) {
        failure_handle(i, a, rc);
        return;
    }
    a->next = t->next;
    a->has_added = t->has_added && !t->is_forced;
    a->is_forced = false;
    a->is_failing &= t->next == INDEX_MORE || a->status.in_bucket > 0;
    if (t->sweep_us)
        a->sweep_ms = repeat_ms(i, t->sweep_us);
    if (t->purges && !a->status.needs_purge)
        a->purge_ms = time_ms(i) + PURGE_MS;
}

/* False: it had nothing to do, or must wait. */
static bool turn_run(struct indexer *i, struct indexed_account *a, int64_t now_ms)
{
    if (!is_due(i, a, now_ms) || !is_running(i) || parsers_are_down(i->services->parsers, NULL) ||
        !texts_write_begin(i->services->texts, a->id))
        return false;
    struct index_turn t = {.account = a->id,
                           .is_forced = a->is_forced,
                           .is_urgent = a->id == i->preferred,
                           .sweeps = now_ms >= a->sweep_ms,
                           .purges = now_ms >= a->purge_ms || i->is_paused,
                           .only_removes = i->is_paused};
    int rc = index_turn_run(&i->context, &a->status, &t);
    texts_write_end(i->services->texts);
    size_update(i, a);
    turn_end(i, a, &t, rc);
    if (a->bytes > 0)
        space_check(i);
    return true;
}

static void preferred_run(struct indexer *i)
{
    if (!i->preferred)
        i->preferred = atomic_exchange(&i->services->texts->searched, 0);
    if (!i->preferred)
        return;
    struct indexed_account *a = record_of(i, i->preferred);
    turn_run(i, a, time_ms(i));
    if (a->retry_ms || a->next == INDEX_IDLE)
        i->preferred = 0;
}

/* ---- rounds ---- */

/* The horizon is read before the events, so that they include all mail up to it. */
static bool horizon_read(struct indexer *i)
{
    AUTO_VIEW v = nullptr;
    struct store_tiering t;
    uint64_t awaited = atomic_load(&i->services->texts->awaited);
    if (store_view_open(i->services->store, &v))
        return false;
    store_tiering_get(v, &t);
    i->is_tiering = t.enabled;
    i->context.horizon = t.horizon > awaited ? t.horizon : awaited;
    return true;
}

static void progress_publish(struct indexer *i)
{
    uint64_t indexed = i->context.horizon;
    uint64_t backlog = 0;
    uint64_t failing = 0;
    if (!is_running(i) || atomic_load(&i->needs_survey))
        return;
    for (size_t n = 0; n < i->places.n; n++) {
        const struct indexed_account *a = &i->accounts[n];
        if (a->status.oldest && a->status.oldest <= indexed)
            indexed = a->status.oldest - 1;
        backlog += a->next == INDEX_MORE && a->bytes == 0 ? a->status.totals.messages : a->status.backlog;
        failing += a->is_failing;
    }
    atomic_store(&i->services->texts->indexed, indexed);
    atomic_store(&i->backlog, backlog);
    atomic_store(&i->failing, failing);
}

/* True: another round has work at once. */
static bool turns_run(struct indexer *i)
{
    bool has_more = false;
    int64_t now_ms = time_ms(i);
    int64_t published_ms = now_ms;
    bool may_read_bucket = i->context.may_read_bucket = now_ms >= i->bucket_retry_ms;
    i->context.is_bucket_failing &= !may_read_bucket;
    i->context.bucket_ms = BUCKET_ROUND_MS;
    preferred_run(i);
    for (size_t n = 0; n < i->places.n; n++) {
        if (!turn_run(i, &i->accounts[n], now_ms))
            continue;
        const struct indexed_account *a = &i->accounts[n];
        has_more |= a->next == INDEX_MORE && a->retry_ms == 0;
        preferred_run(i);
        now_ms = time_ms(i);
        if (now_ms > published_ms + 1000) {
            progress_publish(i);
            published_ms = now_ms;
        }
    }
    if (may_read_bucket && i->context.is_bucket_failing)
        i->bucket_retry_ms = time_ms(i) + BUCKET_REST_MS;
    return !i->is_paused && (has_more || i->context.bucket_ms <= 0);
}

static bool round_run(struct indexer *i)
{
    if (!is_running(i) || !horizon_read(i))
        return false;
    records_update(i);
    space_check(i);
    if (i->is_paused)
        space_release(i);
    bool has_more = turns_run(i);
    progress_publish(i);
    return has_more;
}

void indexer_run(struct indexer *i, int64_t now_ms)
{
    uint64_t before = atomic_load(&i->context.indexed->value);
    i->offset_ms = now_ms - clock_steady_ms();
    if (i->survey_ms == 0) {
        texts_remove_ngrams(i->services->texts->data);
        texts_drop(i->services->texts, TEXTS_INCOMING);
    }
    for (bool has_more = true; has_more;) {
        has_more = round_run(i);
        index_peers_set_able(i->context.peers, is_running(i) && !i->is_paused && !i->context.is_bucket_failing &&
                                                   atomic_load(&i->failing) == 0 &&
                                                   !parsers_are_down(i->services->parsers, NULL));
    }
    uint64_t added = atomic_load(&i->context.indexed->value) - before;
    if (added >= LOGGED_MIN)
        log_event(LOG_INFO, "texts indexed", LOG_U("messages", added), LOG_I("ms", time_ms(i) - now_ms));
}

struct indexer *indexer_new(struct services *s, uint64_t reserve, struct metrics *m)
{
    struct indexer *i = mem_zalloc(sizeof *i);
    struct index_context *c = &i->context;
    i->services = c->services = s;
    i->reserve = reserve;
    i->needs_survey = true;
    atomic_store(&s->texts_bytes, 0);
    c->indexed =
        metrics_counter(m, "merlion_texts_indexed_total", "Messages added to the full-text search index", NULL);
    c->fetched = metrics_counter(m, "merlion_texts_bucket_reads_total",
                                 "Messages read from object storage for the full-text search index", NULL);
    c->copied = metrics_counter(m, "merlion_texts_copied_total",
                                "Full-text search indexes of accounts that were copied from another node", NULL);
    i->corrupt = metrics_counter(m, "merlion_texts_corrupt_total",
                                 "Full-text search indexes of accounts that were found corrupt and deleted", NULL);
    metrics_gauge(m, "merlion_texts_bytes", "Disk space used by the full-text search index", NULL,
                  metrics_read_atomic_u64, &s->texts_bytes);
    metrics_gauge(m, "merlion_texts_backlog",
                  "Messages that the full-text search index lacks, without new ones that wait for a batch", NULL,
                  metrics_read_atomic_u64, &i->backlog);
    return i;
}

void indexer_free(struct indexer **i)
{
    document_cache_close(&(*i)->context.cache);
    number_map_close(&(*i)->places);
    mem_free((*i)->accounts);
    mem_free(PTR_TAKE(*i));
}

struct indexer *indexer_open(struct services *s, struct index_peers *peers, uint64_t reserve, struct metrics *m)
{
    if (!s->texts)
        return NULL;
    struct indexer *i = indexer_new(s, reserve, m);
    i->context.peers = peers;
    i->context.behind = &i->behind;
    return i;
}

static int job_run(struct background_job *job)
{
    struct indexer *i = job->state;
    i->job = job;
    indexer_run(i, clock_steady_ms());
    return indexer_failing(i) ? err_set(&job->error, ERR_IO, "some indexes are corrupt or cannot be written") : 0;
}

static void job_stop(struct background_job *job)
{
    struct indexer *i = job->state;
    atomic_store(&i->context.is_stopped, true);
}

static void job_close(struct background_job *job)
{
    struct indexer *i = job->state;
    indexer_free(&i);
}

const struct background_calls indexer_job = {.run = job_run, .stop = job_stop, .close = job_close};

void indexer_set_ready(struct indexer *i, bool is_ready)
{
    if (!i)
        return;
    if (!is_ready)
        atomic_store(&i->needs_survey, true);
    atomic_store(&i->is_ready, is_ready);
}

uint64_t indexer_failing(const struct indexer *i)
{
    return i ? atomic_load(&i->failing) : 0;
}
