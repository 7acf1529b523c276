#include "node/core/trace/trace.h"

#include "base/auto.h"
#include "base/clock.h"
#include "base/probe_account.h"
#include "base/wait.h"
#include "node/core/trace/access_log.h"
#include "node/core/trace/audit_event.h"
#include "node/core/trace/departures.h"
#include "node/core/trace/files.h"
#include "node/core/trace/search.h"
#include "node/core/settings/settings.h"

#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

enum {
    WRITE_MS = 250,
    SETTINGS_MS = 5000,
    PRUNE_MS = 10 * 60 * 1000,
    HOUR_MS = 60 * 60 * 1000,
    DAY_MS = 24 * HOUR_MS,
    MINOR_DAILY_MAX = 16 << 10, /* bytes of a source's minor audit notes that are replicated */
    WAITING_MAX = 8 << 20,      /* octets of notes that the thread has not seen yet */
    SOURCES = 4096,
    SOURCE_SHARE = 256,   /* of its stream's octets, in an hour */
    PIECE_MS = 5,         /* of a search */
    SEARCHES = 0x7472,    /* all of them together have one thread of the compute pool */
    SPARED_MAX = 4 << 20, /* octets that are written into the reserve of a full disk */
    GAP_MS = 60 * 1000,   /* losses that follow each other sooner are one */
};
/* Of 32. TRACE_LEFT holds a few bytes for each removed node. */
static const unsigned shares[TRACE_STREAMS] = {
    [TRACE_MAIL] = 16,    [TRACE_CHANGES] = 7, [TRACE_REFUSED] = 4, [TRACE_ADMIN] = 2,
    [TRACE_IMPORTED] = 2, [TRACE_GAPS] = 1,    [TRACE_LEFT] = 1,    [TRACE_ACCESS] = 32};

/* On its way to the thread. */
struct waiting {
    struct task task;
    struct trace *trace;
    int64_t time_ms;
    enum trace_stream stream;
    uint16_t n;
    uint8_t note[];
};

struct trace {
    struct services *services;
    char folder[4200];
    char running[4210]; /* a file that exists until the node stops in order */
    struct access_log *access;
    pthread_t thread;
    pthread_mutex_t lock;
    pthread_cond_t cond;
    bool noted, hurry, stop; /* under lock */
    struct task_queue queue;
    _Atomic size_t waiting;                         /* octets */
    _Atomic unsigned days, audit_days, access_days; /* 0: nothing is kept */
    _Atomic bool disk_full;
    struct counter *unseen, *unwritten, *beyond;    /* notes lost, by why */
    _Atomic uint32_t spent[TRACE_STREAMS][SOURCES]; /* octets in this hour, by a hash of who */
    _Atomic uint32_t audit_spent[SOURCES];          /* the same of TRACE_ADMIN, in this day */
    _Atomic int64_t hour_ms, day_ms;                /* when these end */
    _Atomic uint64_t audit_written;
    uint64_t source_max[TRACE_STREAMS];
    /* the thread's */
    struct files *files[TRACE_STREAMS];
    int64_t settings_ms, prune_ms;
    int64_t batch_ms; /* the time of the last batch of the access record */
    uint64_t audit_added;
    size_t spared;
    struct buf members;                /* departures_note */
    int64_t gap_first_ms, gap_last_ms; /* notes that found no room; first 0: none */
};

/* ---- noting ---- */

static enum trace_stream stream_of(enum note_kind kind)
{
    switch (kind) {
    case NOTE_ACCESS:
        return TRACE_ACCESS;
    case NOTE_REFUSED:
    case NOTE_FAILED_LOGIN:
        return TRACE_REFUSED;
    case NOTE_SAVED:
    case NOTE_CHANGED:
        return TRACE_CHANGES;
    case NOTE_ADMIN:
        return TRACE_ADMIN;
    case NOTE_IMPORTED:
        return TRACE_IMPORTED;
    default:
        return TRACE_MAIL;
    }
}

static unsigned days_of(const struct trace *t, enum trace_stream stream)
{
    unsigned days = atomic_load_explicit(&t->days, memory_order_relaxed);
    unsigned audit = atomic_load_explicit(&t->audit_days, memory_order_relaxed);
    if (stream == TRACE_ACCESS)
        return atomic_load_explicit(&t->access_days, memory_order_relaxed);
    return stream == TRACE_ADMIN || (stream == TRACE_GAPS && audit > days) ? audit : days;
}

bool trace_wants(const struct trace *t)
{
    return t && days_of(t, TRACE_MAIL) > 0;
}

void trace_disk_full(struct trace *t, bool full)
{
    atomic_store(&t->disk_full, full);
}

static size_t source_slot(uint64_t source)
{
    return source * 0x9e3779b97f4a7c15U >> 52;
}

/* NULL: there is no limit. Only streams where some could push out others have one. */
static _Atomic uint32_t *spent_of(struct trace *t, enum trace_stream stream, uint64_t source)
{
    if (source == 0 || (stream != TRACE_CHANGES && stream != TRACE_REFUSED && stream != TRACE_ADMIN))
        return NULL;
    return &t->spent[stream][source_slot(source)];
}

bool trace_has_share(struct trace *t, enum note_kind kind, uint64_t source)
{
    enum trace_stream stream = stream_of(kind);
    _Atomic uint32_t *spent = t ? spent_of(t, stream, source) : NULL;
    return !spent || atomic_load_explicit(spent, memory_order_relaxed) < t->source_max[stream];
}

int64_t trace_audit_wait_ms(struct trace *t, uint64_t source, bool daily)
{
    if (!t || source == 0)
        return 0;
    bool day_spent = daily && atomic_load(&t->audit_spent[source_slot(source)]) >= t->source_max[TRACE_ADMIN];
    if (!day_spent && trace_has_share(t, NOTE_ADMIN, source))
        return 0;
    int64_t left = atomic_load(day_spent ? &t->day_ms : &t->hour_ms) - clock_steady_ms();
    return (left > 0 ? left : 0) + SETTINGS_MS + WRITE_MS; /* the thread may sleep so long */
}

bool trace_audit_charge(struct trace *t, const struct note *n)
{
    if (!t || atomic_load(&t->audit_spent[source_slot(n->source)]) >= MINOR_DAILY_MAX)
        return false;
    atomic_fetch_add(&t->audit_spent[source_slot(n->source)], (uint32_t)n->n);
    return true;
}

/* ---- what finds no room ---- */

static bool has_room(struct trace *t, size_t octets)
{
    if (!atomic_load_explicit(&t->disk_full, memory_order_relaxed)) {
        t->spared = 0;
        return true;
    }
    t->spared += octets;
    return t->spared <= SPARED_MAX;
}

static void lose(struct trace *t, unsigned n)
{
    if (n == 0)
        return;
    counter_add(t->unwritten, n);
    t->gap_last_ms = replication_trusted_ms(t->services->replication);
    if (t->gap_first_ms == 0)
        t->gap_first_ms = t->gap_last_ms;
}

static struct slice gap_write(const struct trace *t, struct note *n)
{
    note_begin(n, NOTE_GAP);
    note_number(n, NOTE_SINCE, (uint64_t)t->gap_first_ms);
    return note_end(n, t->gap_last_ms);
}

/* Until it is over, and there is room, it is told out of memory. */
static void gap_keep(struct trace *t, bool at_once)
{
    struct note n;
    if (t->gap_first_ms == 0 ||
        (!at_once && replication_trusted_ms(t->services->replication) - t->gap_last_ms < GAP_MS))
        return;
    files_add(t->files[TRACE_GAPS], gap_write(t, &n), t->gap_last_ms);
    if (files_write(t->files[TRACE_GAPS]) == 0)
        t->gap_first_ms = 0;
}

static void files_write_all(struct trace *t)
{
    for (unsigned i = 0; i < TRACE_STREAMS; i++)
        lose(t, files_write(t->files[i]));
    atomic_store(&t->audit_written, t->audit_added);
}

/* ---- */

static void note_keep(struct trace *t, enum trace_stream stream, struct slice note, int64_t time_ms)
{
    if (days_of(t, stream) > 0 && has_room(t, note.n))
        files_add(t->files[stream], note, time_ms);
    else if (days_of(t, stream) > 0)
        lose(t, 1);
}

/* No two batches have the same time, so that a search can go on before the time at which its answer became full. */
static void batch_keep(struct trace *t, struct slice notes, int64_t time_ms)
{
    struct note n;
    t->batch_ms = time_ms > t->batch_ms ? time_ms : t->batch_ms + 1;
    for (struct note_view v; note_read(&notes, &v);) {
        n.kind = v.kind;
        n.n = v.whole.n;
        memcpy(n.b, v.whole.p, v.whole.n);
        note_keep(t, stream_of(n.kind), note_end(&n, t->batch_ms), t->batch_ms);
    }
}

static void waiting_keep(struct task *task)
{
    struct waiting *w = container_of(task, struct waiting, task);
    struct trace *t = w->trace;
    atomic_fetch_sub(&t->waiting, sizeof *w + w->n);
    t->audit_added += w->stream == TRACE_ADMIN;
    if (w->stream == TRACE_ACCESS)
        batch_keep(t, slice_make(w->note, w->n), w->time_ms);
    else
        note_keep(t, w->stream, slice_make(w->note, w->n), w->time_ms);
    mem_free(w);
}

/* False: too much is waiting. */
static bool waiting_post(struct trace *t, enum trace_stream stream, struct slice notes, int64_t now)
{
    size_t size = sizeof(struct waiting) + notes.n;
    if (atomic_fetch_add(&t->waiting, size) + size > WAITING_MAX) {
        atomic_fetch_sub(&t->waiting, size);
        counter_add(t->unseen, 1);
        return false;
    }
    struct waiting *w = mem_alloc(size);
    *w = (struct waiting){
        .task.run = waiting_keep, .trace = t, .time_ms = now, .stream = stream, .n = (uint16_t)notes.n};
    memcpy(w->note, notes.p, notes.n);
    task_post(&t->queue, &w->task);
    return true;
}

void trace_add_always(struct trace *t, struct note *n)
{
    enum trace_stream stream = stream_of(n->kind);
    if (!t || days_of(t, stream) == 0)
        return;
    int64_t now = replication_trusted_ms(t->services->replication);
    struct slice whole = note_end(n, now);
    if (!waiting_post(t, stream, whole, now))
        return;
    _Atomic uint32_t *spent = spent_of(t, stream, n->source);
    if (spent)
        atomic_fetch_add_explicit(spent, (uint32_t)whole.n, memory_order_relaxed);
    if (spent && stream == TRACE_ADMIN)
        atomic_fetch_add(&t->audit_spent[source_slot(n->source)], (uint32_t)whole.n);
}

/* An audit note that has a share may be dropped. False: it has no room to say so. */
static bool minor_mark(struct trace *t, struct note *n)
{
    if (!t || n->kind != NOTE_ADMIN || n->source == 0)
        return true;
    size_t before = n->n;
    bool local = atomic_load(&t->audit_spent[source_slot(n->source)]) >= MINOR_DAILY_MAX;
    note_number(n, NOTE_MINOR, local ? AUDIT_MINOR_LOCAL : AUDIT_MINOR);
    return n->n > before;
}

void trace_add(struct trace *t, struct note *n)
{
    if (n->source == PROBE_ACCOUNT)
        return;
    if (trace_has_share(t, n->kind, n->source) && minor_mark(t, n))
        trace_add_always(t, n);
    else
        counter_add(t->beyond, 1);
}

/* ---- the access record ---- */

bool trace_access_is_on(const struct trace *t)
{
    return t && days_of(t, TRACE_ACCESS) > 0;
}

struct access_log *trace_access_log(const struct trace *t)
{
    return t->access;
}

void trace_access_keep(struct trace *t, struct slice notes)
{
    if (notes.n > 0 && notes.n <= UINT16_MAX)
        (void)waiting_post(t, TRACE_ACCESS, notes, replication_trusted_ms(t->services->replication));
}

static struct slice mark_write(const struct trace *t, enum access_mark mark, int64_t since_ms, struct note *n)
{
    int64_t now = replication_trusted_ms(t->services->replication);
    note_begin(n, NOTE_ACCESS);
    note_number(n, NOTE_OUTCOME, mark);
    note_number(n, NOTE_SINCE, (uint64_t)since_ms);
    note_number(n, NOTE_DURATION, now > since_ms ? (uint64_t)(now - since_ms) : 0);
    if (mark == MARK_CRASH)
        note_number(n, NOTE_ACTOR, 0);
    return note_end(n, now);
}

static void crash_note(struct trace *t)
{
    struct stat st;
    struct note n;
    snprintf(t->running, sizeof t->running, "%s/running", t->folder);
    if (stat(t->running, &st) == 0)
        trace_access_keep(t, mark_write(t, MARK_CRASH, st.st_mtime * INT64_C(1000), &n));
    int fd = open(t->running, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (fd >= 0)
        close(fd);
}

/* ---- the thread ---- */

static bool settings_read(struct trace *t)
{
    struct store_view *v;
    unsigned days = atomic_load(&t->days), audit_days = atomic_load(&t->audit_days);
    if (store_view_open(t->services->store, &v))
        return false;
    atomic_store(&t->days, (unsigned)setting_number(v, SETTING_TRACE_DAYS, FILES_DAYS_MAX));
    atomic_store(&t->audit_days, (unsigned)setting_number(v, SETTING_AUDIT_DAYS, FILES_DAYS_MAX));
    unsigned access_days = (unsigned)setting_number(v, SETTING_ACCESS_DAYS, FILES_DAYS_MAX);
    store_view_close(&v);
    return atomic_exchange(&t->access_days, access_days) != access_days || days != atomic_load(&t->days) ||
           audit_days != atomic_load(&t->audit_days);
}

static void departures_keep(struct trace *t)
{
    AUTO_VIEW v = nullptr;
    if (store_view_open(t->services->store, &v))
        return;
    departures_note(&t->members, v, t->files[TRACE_LEFT], replication_trusted_ms(t->services->replication));
}

static void upkeep(struct trace *t)
{
    struct note n;
    int64_t now = clock_steady_ms();
    bool was_recording = trace_access_is_on(t);
    if (now >= t->settings_ms) {
        t->settings_ms = now + SETTINGS_MS;
        if (settings_read(t))
            t->prune_ms = now;
    }
    if (trace_access_is_on(t) && (!was_recording || now >= t->day_ms)) /* so that the files also cover a quiet day */
        trace_access_keep(t, mark_write(t, MARK_RECORDING, replication_trusted_ms(t->services->replication), &n));
    if (now >= t->hour_ms) {
        t->hour_ms = now + HOUR_MS;
        for (unsigned i = 0; i < TRACE_STREAMS; i++)
            for (unsigned k = 0; k < SOURCES; k++)
                atomic_store_explicit(&t->spent[i][k], 0, memory_order_relaxed);
    }
    if (now >= t->day_ms) {
        t->day_ms = now + DAY_MS;
        for (unsigned k = 0; k < SOURCES; k++)
            atomic_store(&t->audit_spent[k], 0);
    }
    if (now < t->prune_ms)
        return;
    t->prune_ms = now + PRUNE_MS;
    struct replication *r = t->services->replication;
    struct replication_now cluster = {0};
    if (r)
        replication_now(r, &cluster);
    for (unsigned i = 0; i < TRACE_STREAMS; i++)
        files_prune(t->files[i], days_of(t, i), cluster.clock_known ? replication_trusted_ms(r) : 0);
}

static void write_all(struct trace *t)
{
    while (task_queue_run(&t->queue)) {
    }
    files_write_all(t);
}

/* Until ms are over, or what is wanted; under the lock. */
static void rest(struct trace *t, int ms, const bool *wanted)
{
    int64_t until = clock_steady_ms() + ms;
    while (!*wanted && !t->hurry && !t->stop && wait_until(&t->cond, &t->lock, until)) {
    }
}

/* Sleeps while nothing is noted; then notes gather for a moment. */
static void *run(void *arg)
{
    struct trace *t = arg;
    bool stop = false;
    pthread_setname_np(pthread_self(), "trace");
    while (!stop) {
        pthread_mutex_lock(&t->lock);
        rest(t, SETTINGS_MS, &t->noted);
        if (t->noted)
            rest(t, WRITE_MS, &t->hurry);
        t->hurry = t->noted = false;
        stop = t->stop;
        pthread_mutex_unlock(&t->lock);
        departures_keep(t);
        write_all(t);
        gap_keep(t, false);
        upkeep(t);
    }
    return NULL;
}

static void tell(struct trace *t, bool *what)
{
    AUTO_LOCK(&t->lock);
    *what = true;
    pthread_cond_signal(&t->cond);
}

/* The first of those that gather. */
static void noted(void *arg)
{
    struct trace *t = arg;
    tell(t, &t->noted);
}

int trace_start(struct services *s, const char *data_dir, uint64_t bytes, struct metrics *m, struct trace **t_r)
{
    static const char name[] = "merlion_trace_lost_total";
    static const char help[] = "Trace and audit records that were dropped, by reason.";
    struct trace *t = mem_zalloc(sizeof *t);
    t->services = s;
    snprintf(t->folder, sizeof t->folder, "%s/trace", data_dir);
    t->unseen = metrics_counter(m, name, help, "why=\"busy\"");
    t->unwritten = metrics_counter(m, name, help, "why=\"disk\"");
    t->beyond = metrics_counter(m, name, help, "why=\"share\"");
    for (unsigned i = 0; i < TRACE_STREAMS; i++) {
        t->files[i] = files_open(t->folder, trace_stream_names[i], bytes / 32 * shares[i]);
        t->source_max[i] = bytes / 32 * shares[i] / SOURCE_SHARE;
    }
    task_queue_init(&t->queue, noted, t);
    pthread_mutex_init(&t->lock, NULL);
    wait_init(&t->cond);
    t->hour_ms = clock_steady_ms() + HOUR_MS;
    t->access = access_log_new(s, bytes);
    upkeep(t);
    crash_note(t);
    departures_keep(t);
    *t_r = t;
    return err_from_errno(pthread_create(&t->thread, NULL, run, t));
}

void trace_stop(struct trace *t)
{
    if (!t)
        return;
    access_log_flush(t->access, NULL, true);
    tell(t, &t->stop);
    pthread_join(t->thread, NULL);
}

void trace_free(struct trace **tp)
{
    struct trace *t = *tp;
    if (!t)
        return;
    access_log_free(&t->access);
    *tp = NULL;
    write_all(t);
    unlink(t->running);
    gap_keep(t, true);
    for (unsigned i = 0; i < TRACE_STREAMS; i++)
        files_close(&t->files[i]);
    buf_close(&t->members);
    pthread_cond_destroy(&t->cond);
    pthread_mutex_destroy(&t->lock);
    mem_free(t);
}

/* ---- audit notes ---- */

static void commit_write(struct task *task)
{
    struct trace_commit *c = container_of(task, struct trace_commit, write);
    struct trace *t = c->trace;
    struct files *f = t->files[TRACE_ADMIN];
    int64_t now = replication_trusted_ms(t->services->replication);
    if (days_of(t, TRACE_ADMIN) > 0) {
        lose(t, files_write(f));
        files_add(f, note_end(c->note, now), now);
        t->audit_added++;
        unsigned lost = files_write(f);
        lose(t, lost);
        c->failed = lost > 0 || !files_sync(f);
    }
    task_post(c->home, &c->task);
}

void trace_commit(struct trace *t, struct trace_commit *c)
{
    c->trace = t;
    c->failed = false;
    c->write.run = commit_write;
    task_post(&t->queue, &c->write);
    tell(t, &t->hurry);
}

bool trace_commit_offline(const char *data_dir, uint64_t bytes, struct note *n)
{
    char folder[sizeof((struct trace *)NULL)->folder];
    int64_t now = clock_wall_ms();
    snprintf(folder, sizeof folder, "%s/trace", data_dir);
    struct files *f = files_open(folder, trace_stream_names[TRACE_ADMIN], bytes / 32 * shares[TRACE_ADMIN]);
    files_add(f, note_end(n, now), now);
    bool is_durable = files_write(f) == 0 && files_sync(f);
    files_close(&f);
    return is_durable;
}

uint64_t trace_audit_written(const struct trace *t)
{
    return atomic_load(&t->audit_written);
}

struct files_reader *trace_audit_read(const struct trace *t)
{
    return files_read(t->folder, trace_stream_names[TRACE_ADMIN]);
}

struct files_reader *trace_mail_read(const struct trace *t)
{
    return files_read(t->folder, trace_stream_names[TRACE_MAIL]);
}

/* ---- searching ---- */

static void search_work(struct compute_job *job)
{
    struct trace_search *s = container_of(job, struct trace_search, job);
    int64_t until = clock_steady_ms() + PIECE_MS;
    job->more = true;
    while (job->more && clock_steady_ms() < until)
        job->more = search_step(s->search);
}

static void search_done(struct task *task)
{
    struct trace_search *s = container_of(task, struct trace_search, job.task);
    bool more;
    struct slice found = search_found(s->search, &more);
    buf_put_u8(&s->found, more);
    buf_append_slice(&s->found, found);
    buf_append_slice(&s->found, buf_slice(&s->gap));
    buf_close(&s->gap);
    search_end(&s->search);
    s->task.run(&s->task);
}

/* What was noted before the question is in the files when this runs. */
static void search_ready(struct task *task)
{
    struct trace_search *s = container_of(task, struct trace_search, written);
    struct note gap;
    files_write_all(s->trace);
    if (s->trace->gap_first_ms)
        buf_append_slice(&s->gap, gap_write(s->trace, &gap));
    if (s->reads_access)
        buf_append_slice(&s->gap,
                         mark_write(s->trace, MARK_RECORDING, files_oldest_ms(s->trace->files[TRACE_ACCESS]), &gap));
    compute_submit(s->trace->services->compute, &s->job);
}

void trace_search(struct trace *t, struct trace_search *s)
{
    struct search_query q;
    s->status = search_query_read(s->query, &q);
    if (s->status) {
        search_query_close(&q);
        task_post(s->home, &s->task);
        return;
    }
    s->trace = t;
    s->reads_access = q.streams >> TRACE_ACCESS & 1;
    if (s->reads_access)
        access_log_flush(t->access, &q.terms[0], false);
    s->search = search_open(t->folder, &q, s->octets_max);
    s->job = (struct compute_job){.task.run = search_done, .home = s->home, .work = search_work, .account = SEARCHES};
    s->written.run = search_ready;
    task_post(&t->queue, &s->written);
    tell(t, &t->hurry);
}
