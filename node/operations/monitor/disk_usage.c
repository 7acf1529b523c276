#include "node/operations/monitor/disk_usage.h"

#include "base/clock.h"
#include "base/numbers.h"
#include "node/mailbox/objectstore/monitor.h"
#include "node/core/runtime/compute.h"
#include "node/core/runtime/disk_space.h"
#include "node/core/runtime/metrics.h"
#include "replication/condition.h"
#include "store/body_sample.h"

#include <dirent.h>
#include <fcntl.h>
#include <jansson.h>
#include <math.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

enum { STEP_ACCOUNTS = 1000, TOP_ACCOUNTS = 10, SAMPLE_ROWS = 1 << 16, SAMPLE_MS = 1000 };
enum { HOUR_MS = 3600 * 1000, SAMPLES_MIN = 6, DAYS_AHEAD = 3 };
constexpr double HORIZON_MS = 100LL * 365 * 24 * HOUR_MS;

struct sizes {
    struct account_size {
        uint64_t id, bytes; /* with retained mail */
    } * list;               /* by id */
    size_t n, capacity;
    int64_t time_ms; /* steady; 0: not taken yet */
};

struct disk_usage {
    struct services *services;
    struct questions *questions;
    const char *data_dir;
    const struct disk_watch *watch;
    struct background_job *run;
    struct sizes older, newer; /* for the jobs, which never run side by side */
};

struct survey {
    struct compute_job job;
    struct disk_usage *usage;
    struct asked *asked; /* NULL: it only notes the sizes, for usage->run */
    int status;
    json_t *answer;
    struct sizes now;
    uint64_t account, mail_bytes, retained_bytes;
    int64_t sample_until_ms; /* 0: the accounts are still being read */
    struct body_sample sample;
};

/* ---- early warnings ---- */

static void trend_add(struct disk_trend *t, int64_t now_ms, uint64_t free)
{
    t->free = free;
    if (now_ms >= t->due_ms) {
        t->hourly[t->samples++ % DISK_WATCH_HOURS] = free;
        t->due_ms = now_ms + HOUR_MS;
    }
}

/* Since the oldest sample. A whole day evens out office hours and nightly backups. */
static uint64_t trend_loss(const struct disk_trend *t)
{
    const uint64_t oldest = t->hourly[t->samples < DISK_WATCH_HOURS ? 0 : t->samples % DISK_WATCH_HOURS];
    return oldest > t->free ? oldest - t->free : 0;
}

/* Without any space, the problem is disk-full. */
static bool trend_is_steep(const struct disk_trend *t)
{
    return t->samples >= SAMPLES_MIN && t->free > 0 && trend_loss(t) > t->free / DAYS_AHEAD;
}

static int64_t trend_left_ms(const struct disk_trend *t, int64_t now_ms)
{
    if (t->samples < 2 || trend_loss(t) == 0)
        return INT64_MAX;
    const int64_t hours = t->samples < DISK_WATCH_HOURS ? t->samples : DISK_WATCH_HOURS;
    const double left_ms = (double)(now_ms - t->due_ms + hours * HOUR_MS) * (double)t->free / (double)trend_loss(t);
    return left_ms < HORIZON_MS ? (int64_t)left_ms : INT64_MAX;
}

void disk_watch_tick(struct disk_watch *w, int64_t now_ms, uint64_t corrupt, uint64_t free_bytes,
                     struct conditions *out)
{
    if (corrupt > w->corrupt)
        w->corrupt_until_ms = now_ms + HOUR_MS;
    w->corrupt = corrupt;
    if (now_ms < w->corrupt_until_ms)
        condition_add(out, CONDITION_DISK_CORRUPT,
                      "it has read corrupt data from its disk in the last hour: check the disk");

    trend_add(&w->bytes, now_ms, free_bytes);
    if (trend_is_steep(&w->bytes))
        condition_add(out, CONDITION_DISK_FILLING,
                      "its disk will be full within %d days: free up space, or enlarge the disk", DAYS_AHEAD);
    else if (trend_is_steep(&w->inodes))
        condition_add(out, CONDITION_DISK_FILLING,
                      "its disk will be out of inodes within %d days: remove unrelated files, or enlarge the disk",
                      DAYS_AHEAD);
}

void disk_watch_inodes(struct disk_watch *w, int64_t now_ms, uint64_t free_inodes)
{
    if (free_inodes != UINT64_MAX)
        trend_add(&w->inodes, now_ms, free_inodes);
}

int64_t disk_watch_full_in_ms(const struct disk_watch *w, int64_t now_ms)
{
    return i64_min(trend_left_ms(&w->bytes, now_ms), trend_left_ms(&w->inodes, now_ms));
}

/* ---- accounts ---- */

/* False: they were the last. */
static bool accounts_step(struct survey *s, struct store_view *v)
{
    struct store_account a;
    for (unsigned i = 0; i < STEP_ACCOUNTS && (s->account = store_account_next(v, s->account)) != 0; i++) {
        if (store_account_get(v, s->account, &a) != 0)
            continue;
        ARRAY_GROW(s->now.list, s->now.n, s->now.capacity, STEP_ACCOUNTS);
        s->now.list[s->now.n++] = (struct account_size){a.id, a.used_bytes + a.kept_bytes};
        s->mail_bytes += a.used_bytes + a.kept_bytes;
        s->retained_bytes += a.kept_bytes;
    }
    return s->account != 0;
}

static json_t *fastest_accounts(const struct sizes *before, const struct sizes *now, struct store_view *v)
{
    struct account_size top[TOP_ACCOUNTS + 1] = {}; /* their growth, the largest first */
    for (size_t i = 0, k = 0; before->time_ms && i < now->n; i++) {
        const struct account_size size = now->list[i];
        while (k < before->n && before->list[k].id < size.id)
            k++;
        const uint64_t was = k < before->n && before->list[k].id == size.id ? before->list[k].bytes : 0;
        const uint64_t growth = size.bytes > was ? size.bytes - was : 0;
        unsigned rank = TOP_ACCOUNTS;
        for (; rank > 0 && top[rank - 1].bytes < growth; rank--)
            top[rank] = top[rank - 1];
        top[rank] = (struct account_size){size.id, growth};
    }
    json_t *rows = json_array();
    struct store_account a;
    for (unsigned i = 0; i < TOP_ACCOUNTS && top[i].bytes; i++)
        if (store_account_get(v, top[i].id, &a) == 0)
            json_array_append_new(rows,
                                  json_pack("{s:s%, s:I, s:I, s:I}", "address", a.address.p, a.address.n,
                                            "growth_bytes", (json_int_t)top[i].bytes, "used_bytes",
                                            (json_int_t)a.used_bytes, "retained_bytes", (json_int_t)a.kept_bytes));
    return rows;
}

/* ---- files ---- */

/* Of the files in a directory and below it, as du counts. */
static uint64_t directory_bytes(int parent, const char *name) // NOLINT(misc-no-recursion)
{
    struct stat st;
    uint64_t bytes = 0;
    const int fd = openat(parent, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    DIR *directory = fd < 0 ? NULL : fdopendir(fd);
    if (!directory)
        return 0;
    for (const struct dirent *e = readdir(directory); e; e = readdir(directory))
        if (e->d_name[0] != '.' && fstatat(fd, e->d_name, &st, AT_SYMLINK_NOFOLLOW) == 0)
            bytes += S_ISDIR(st.st_mode) ? directory_bytes(fd, e->d_name) : (uint64_t)st.st_blocks * S_BLKSIZE;
    closedir(directory);
    return bytes;
}

static uint64_t share_of(uint64_t bytes, uint64_t part, uint64_t whole)
{
    return whole ? (uint64_t)((double)bytes * ((double)part / (double)whole)) : 0;
}

static void bytes_set(struct survey *s, const char *name, uint64_t bytes)
{
    json_object_set_new(s->answer, name, json_integer((json_int_t)bytes));
}

/* Returns the size of the body files. A body may belong to live and to retained mail, so the two share by their messages' sizes. */
static uint64_t bodies_describe(struct survey *s, struct store_view *v)
{
    const struct services *services = s->usage->services;
    struct store_tiering tiering;
    struct blob_stats files;
    store_tiering_get(v, &tiering);
    blob_stats(services->blobs, &files);
    const uint64_t hot = storage_hot_bytes(services->store, &tiering);
    const uint64_t estimate = s->sample.size ? share_of(hot, s->sample.stored, s->sample.size) : hot;
    const uint64_t referenced = estimate < files.bytes ? estimate : files.bytes;
    const uint64_t retained = share_of(referenced, s->retained_bytes, s->mail_bytes);
    bytes_set(s, "live_bytes", referenced - retained);
    bytes_set(s, "retained_bytes", retained);
    bytes_set(s, "reclaimable_bytes", files.bytes - referenced);
    return files.bytes;
}

static void disk_describe(struct survey *s, uint64_t body_bytes)
{
    const char *data_dir = s->usage->data_dir;
    const int fd = open(data_dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    const uint64_t metadata = directory_bytes(fd, "state");
    const uint64_t indexes = atomic_load(&s->usage->services->texts_bytes) + directory_bytes(fd, "local") +
                             directory_bytes(fd, "cold-index");
    const uint64_t logs = directory_bytes(fd, "raft") + directory_bytes(fd, "held") + directory_bytes(fd, "trace");
    const struct disk_space fullest = disk_space_fullest(data_dir);
    const struct disk_space data = disk_space_without_bodies(data_dir, body_bytes);
    const uint64_t explained = data.free + metadata + indexes + logs, inodes = disk_inodes_free(data_dir);
    if (fd >= 0)
        close(fd);
    bytes_set(s, "size_bytes", fullest.size);
    bytes_set(s, "free_bytes", fullest.free);
    bytes_set(s, "metadata_bytes", metadata);
    bytes_set(s, "index_bytes", indexes);
    bytes_set(s, "log_bytes", logs);
    bytes_set(s, "other_bytes", data.size > explained ? data.size - explained : 0);
    json_object_set_new(s->answer, "free_inodes", inodes > INT64_MAX ? json_null() : json_integer((json_int_t)inodes));
}

/* ---- the job ---- */

static void survey_end(struct survey *s, struct store_view *v)
{
    struct disk_usage *u = s->usage;
    const struct sizes *before = u->older.time_ms ? &u->older : &u->newer;
    if (s->asked) {
        disk_describe(s, bodies_describe(s, v));
        json_object_set_new(s->answer, "accounts", fastest_accounts(before, &s->now, v));
        json_object_set_new(s->answer, "growth_ms",
                            json_integer(before->time_ms ? s->now.time_ms - before->time_ms : 0));
        return;
    }
    const struct sizes oldest = u->older;
    u->older = u->newer;
    u->newer = s->now;
    s->now = oldest;
}

static void survey_work(struct compute_job *job)
{
    struct survey *s = container_of(job, struct survey, job);
    const struct services *services = s->usage->services;
    AUTO_VIEW v = nullptr;
    job->more = false;
    s->status = store_view_open(services->store, &v);
    if (s->status)
        return;
    if (!s->sample_until_ms && !(job->more = accounts_step(s, v)))
        s->sample_until_ms = clock_steady_ms() + SAMPLE_MS;
    if (s->sample_until_ms && s->asked)
        job->more = body_sample_step(&s->sample, services->blobs, v) && s->sample.rows < SAMPLE_ROWS &&
                    clock_steady_ms() < s->sample_until_ms;
    if (!job->more)
        survey_end(s, v);
}

static void survey_done(struct task *t)
{
    struct survey *s = container_of(t, struct survey, job.task);
    char *text = json_object_get(s->answer, "accounts") ? json_dumps(s->answer, JSON_COMPACT) : NULL;
    if (s->asked)
        asked_answer(&s->asked, slice_str(text ? text : ""));
    else
        background_finish(s->usage->run, s->status);
    free(text);
    json_decref(s->answer);
    mem_free(s->now.list);
    mem_free(s);
}

static void survey_start(void *usage, struct asked *asked)
{
    struct disk_usage *u = usage;
    struct survey *s = mem_alloc(sizeof *s);
    const int64_t now_ms = clock_steady_ms(), full_ms = disk_watch_full_in_ms(u->watch, now_ms);
    /* All surveys share one account, and so one thread of the pool. */
    *s = (struct survey){
        .job = {.task.run = survey_done,
                .home = questions_home(u->questions),
                .work = survey_work,
                .account = UINT64_MAX},
        .usage = u,
        .asked = asked,
        .answer = json_pack("{s:o}", "full_in_ms", full_ms == INT64_MAX ? json_null() : json_integer(full_ms)),
        .now.time_ms = now_ms};
    compute_submit(u->services->compute, &s->job);
}

static int note_run(struct background_job *job)
{
    struct disk_usage *u = job->state;
    u->run = job;
    survey_start(u, NULL);
    return BACKGROUND_PENDING;
}

const struct background_calls disk_usage_job = {.run = note_run};

static double inodes_read(void *usage)
{
    const struct disk_trend *inodes = &((struct disk_usage *)usage)->watch->inodes;
    return inodes->samples ? (double)inodes->free : INFINITY;
}

struct disk_usage *disk_usage_new(struct services *s, struct questions *q, struct metrics *m, const char *data_dir,
                                  const struct disk_watch *watch)
{
    struct disk_usage *u = mem_alloc(sizeof *u);
    *u = (struct disk_usage){.services = s, .questions = q, .data_dir = data_dir, .watch = watch};
    questions_answerer_set(q, QUESTION_DISK_USAGE, survey_start, u);
    metrics_gauge(m, "merlion_disk_free_inodes",
                  "Free inodes on the file system of the data directory; +Inf if it has no count", NULL, inodes_read,
                  u);
    return u;
}

void disk_usage_free(struct disk_usage **u)
{
    if (*u) {
        mem_free((*u)->older.list);
        mem_free((*u)->newer.list);
    }
    mem_free(PTR_TAKE(*u));
}
