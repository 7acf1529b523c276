/* The cold index is another blob log, which provides checksums, crash recovery and garbage collection. */
#include "node/mailbox/search/cold/cold_index.h"

#include "base/crash.h"
#include "base/log.h"
#include "base/tree.h"
#include "node/core/runtime/disk_space.h"
#include "node/core/sandbox/parsers.h"
#include "protocol/mime/summary.h"
#include "store/index_rewrite.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

enum {
    SEGMENT_BYTES = 4 << 20,
    QUEUED_THROTTLE = 4 << 20, /* bytes that are not written yet */
    QUEUED_MAX = 16 << 20,
    HOT_SEGMENTS_MIN = 2, /* tiering cannot free the segment that is being written, nor one that is half hot */
    PIECE = 256 * 1024,
    SYNCED_SIZE = 16, /* u64 SYNCED_VERSION, u64 email id */
    SYNCED_VERSION = 7,
};

/* SMALL_ENTRY has version 2, and is lost if store_summary ever returns other bytes for a stored message. A message that is purged
 * and stored again can have another summary, which does not decode its SMALL_ENTRY, and then gets an ENTRY. Records with other
 * keys are garbage. */
enum record_kind { SMALL_ENTRY, ENTRY, KINDS };

struct cold_index {
    struct services *services;
    char data[PATH_MAX - 32], dir[PATH_MAX - 16], log_dir[PATH_MAX];
    uint64_t reserve;
    struct counter *evicted;
    pthread_mutex_t open_lock; /* opening the log */
    atomic_bool open_failed;
    _Atomic int failure;
    _Atomic(struct blob_log *) log; /* NULL until something is written */
    struct task_queue written;      /* run by whoever posts to it */
    pthread_mutex_t lock;           /* queued, and running `written` */
    pthread_cond_t drained;
    size_t queued;
};

struct pending {
    struct blob_append append;
    struct cold_index *index;
};

/* ---- the log ---- */

static int directory_make(const char *path, struct err_detail *e)
{
    if (mkdir(path, 0700) != 0 && errno != EEXIST)
        return err_set(e, err_from_errno(errno), "cannot create %s: %s", path, strerror(errno));
    return 0;
}

/* It may use half of the reserve: a node with a full disk adds its entries just before it drops the much larger bodies. */
static int log_open(struct cold_index *x, struct err_detail *e)
{
    const struct blob_options o = {.segment_bytes = SEGMENT_BYTES, .reserve_bytes = x->reserve / 2};
    struct blob_log *log = NULL;
    int rc = directory_make(x->dir, e);
    if (rc == 0)
        rc = directory_make(x->log_dir, e);
    if (rc == 0)
        rc = blob_open(x->log_dir, &o, &log, e);
    if (rc == 0)
        atomic_store(&x->log, log);
    return rc;
}

static struct blob_log *log_of(struct cold_index *x)
{
    return x ? atomic_load(&x->log) : NULL;
}

static struct blob_log *log_for_writing(struct cold_index *x)
{
    struct err_detail e = {{0}};
    pthread_mutex_lock(&x->open_lock);
    if (!log_of(x) && !x->open_failed && log_open(x, &e)) {
        (void)tree_remove(x->log_dir);
        int rc = log_open(x, &e);
        x->failure = rc;
        x->open_failed = rc && rc != ERR_NOSPACE;
        if (x->open_failed)
            log_event(LOG_WARN, "cannot open the cold index", LOG_S("why", e.text));
    }
    pthread_mutex_unlock(&x->open_lock);
    return log_of(x);
}

/* Its own inverse. */
static struct body_hash key_of(const struct body_hash *hash, enum record_kind kind)
{
    static const uint64_t masks[KINDS] = {[SMALL_ENTRY] = 2, [ENTRY] = 1};
    struct body_hash key = *hash;
    put_le64(key.b, get_le64(key.b) ^ masks[kind]);
    return key;
}

static bool record_exists(struct cold_index *x, const struct body_hash *hash, enum record_kind kind)
{
    struct body_hash key = key_of(hash, kind);
    return log_of(x) && (blob_waits(log_of(x), &key) || blob_has(log_of(x), &key));
}

static struct bytes *record_read(struct cold_index *x, const struct body_hash *hash, enum record_kind kind)
{
    struct body_hash key = key_of(hash, kind);
    struct bytes *value;
    return log_of(x) && blob_read(log_of(x), &key, &value) == 0 ? value : NULL;
}

/* NULL: the state has no such message. */
static struct bytes *summary_read(struct cold_index *x, const struct body_hash *hash, struct store_content *content_r)
{
    AUTO_VIEW v = nullptr;
    struct slice summary;
    if (store_view_open(x->services->store, &v))
        return NULL;
    bool found = store_content_get(v, hash, content_r) == 0 && store_summary(v, content_r->email_id, &summary) == 0;
    return found ? bytes_copy(summary) : NULL;
}

/* e_r may be NULL. */
static bool entry_read(struct cold_index *x, const struct body_hash *hash, enum record_kind kind,
                       struct cold_entry *e_r)
{
    AUTO_BYTES value = record_read(x, hash, kind);
    AUTO_BYTES summary = value && kind == SMALL_ENTRY ? summary_read(x, hash, &(struct store_content){0}) : NULL;
    return cold_entry_decode(bytes_slice(value), bytes_slice(summary), e_r);
}

bool cold_index_get(struct cold_index *x, const struct body_hash *hash, struct cold_entry *e_r)
{
    return entry_read(x, hash, SMALL_ENTRY, e_r) || entry_read(x, hash, ENTRY, e_r);
}

bool cold_index_has(struct cold_index *x, const struct body_hash *hash)
{
    return !x || entry_read(x, hash, SMALL_ENTRY, NULL) || record_exists(x, hash, ENTRY);
}

/* ---- writing ---- */

static void pending_done(struct task *t)
{
    struct pending *p = container_of(t, struct pending, append.task);
    if (p->append.status)
        p->index->failure = p->append.status;
    blob_append_drop(log_of(p->index), &p->append);
    p->index->queued -= p->append.record->n;
    bytes_unref(&p->append.record);
    mem_free(p);
}

static void written_run(void *arg)
{
    struct cold_index *x = arg;
    AUTO_LOCK(&x->lock);
    task_queue_run(&x->written);
    pthread_cond_broadcast(&x->drained);
}

static bool queue_reserve(struct cold_index *x, size_t n)
{
    AUTO_LOCK(&x->lock);
    bool has_room = x->queued < QUEUED_MAX;
    x->queued += has_room ? n : 0;
    return has_room;
}

static void record_write(struct cold_index *x, const struct body_hash *hash, enum record_kind kind, struct slice value)
{
    if (value.n == 0 || !log_for_writing(x))
        return;
    struct body_hash key = key_of(hash, kind);
    struct bytes *record = blob_encode(&key, value);
    if (!queue_reserve(x, record->n)) {
        bytes_unref(&record);
        return;
    }
    struct pending *p = mem_alloc(sizeof *p);
    *p = (struct pending){
        .append = {.task.run = pending_done, .home = &x->written, .record = record, .unhurried = true}, .index = x};
    blob_append(log_of(x), &p->append);
}

void cold_index_put(struct cold_index *x, const struct body_hash *hash, struct slice header, struct slice preview)
{
    if (header.n == 0 || header.n > COLD_HEADER_MAX || preview.n > COLD_PREVIEW_MAX || cold_index_has(x, hash))
        return;
    AUTO_BUF entry = {};
    bool is_small = !record_exists(x, hash, SMALL_ENTRY);
    AUTO_BYTES summary = is_small ? summary_read(x, hash, &(struct store_content){0}) : NULL;
    cold_entry_encode(header, preview, bytes_slice(summary), &entry);
    record_write(x, hash, bytes_slice(summary).n > 0 ? SMALL_ENTRY : ENTRY, buf_slice(&entry));
}

static void queue_wait(struct cold_index *x, size_t queued_max)
{
    AUTO_LOCK(&x->lock);
    while (x->queued > queued_max)
        pthread_cond_wait(&x->drained, &x->lock);
}

void cold_index_throttle(struct cold_index *x)
{
    if (x)
        queue_wait(x, QUEUED_THROTTLE);
}

int cold_index_failure_take(struct cold_index *x)
{
    return !x ? 0 : x->open_failed ? ERR_IO : atomic_exchange(&x->failure, 0);
}

/* ---- the entry of a message ---- */

struct message {
    struct cold_index *index;
    struct store_content content;
    struct bytes *summary;
    struct slice front;
    struct blob_range piece;
};

/* Bytes from `at` on, valid until the next call. Empty: this node does not have them. */
static struct slice message_read(struct message *m, uint64_t at, uint64_t end)
{
    if (at < m->front.n)
        return slice_from(m->front, (size_t)at);
    if (at >= m->piece.at && at - m->piece.at < bytes_slice(m->piece.octets).n)
        return slice_from(bytes_slice(m->piece.octets), (size_t)(at - m->piece.at));
    bytes_unref(&m->piece.octets);
    if (blob_range_read(m->index->services->blobs, &m->content.hash, at, end - at < PIECE ? end - at : PIECE,
                        &m->piece))
        return slice_make(NULL, 0);
    return slice_from(bytes_slice(m->piece.octets), (size_t)(at - m->piece.at));
}

static struct bytes *header_read(struct message *m)
{
    struct mime_part top;
    CRASH_MESSAGE(.content = m->content.email_id, .hash = m->content.hash);
    if (crash_is_blocked(CRASH_STRUCTURE) || mime_part_find(bytes_slice(m->summary), NULL, 0, &top))
        return NULL;
    size_t n = top.header_n < COLD_HEADER_MAX ? (size_t)top.header_n : COLD_HEADER_MAX;
    struct slice header = slice_first(message_read(m, 0, n), n);
    return n > 0 && header.n == n ? bytes_copy(header) : NULL;
}

static int job_read(void *arg, uint64_t at, uint64_t count, struct slice *bytes_r)
{
    *bytes_r = message_read(arg, at, at + count);
    return bytes_r->n > 0 ? 0 : ERR_NOTFOUND;
}

/* NULL after a failure, so that readers use the body. */
static struct bytes *preview_compute(struct message *m)
{
    AUTO_BUF value = {};
    struct parser_job job = {.kind = PARSE_PREVIEW,
                             .arguments = bytes_slice(m->summary),
                             .hash = m->content.hash,
                             .size = m->content.size,
                             .read = job_read,
                             .arg = m};
    return parsers_run(m->index->services->parsers, &job, &value) ? NULL : bytes_copy(buf_slice(&value));
}

void cold_index_add(struct cold_index *x, const struct body_hash *hash, struct slice front)
{
    struct message m = {.index = x, .front = front};
    AUTO(cold_entry) e = {};
    if (cold_index_has(x, hash) || !(m.summary = summary_read(x, hash, &m.content)))
        return;
    if (m.content.pack) {
        e.header = header_read(&m);
        e.preview = e.header ? preview_compute(&m) : NULL;
    }
    cold_index_put(x, hash, bytes_slice(e.header), bytes_slice(e.preview));
    bytes_unref(&m.piece.octets);
    bytes_unref(&m.summary);
}

/* ---- upkeep ---- */

/* A record that is still queued could be lost in a crash, and so replaces nothing. */
static bool is_replaced(struct cold_index *x, const struct body_hash *hash, enum record_kind kind)
{
    const struct body_hash small = key_of(hash, SMALL_ENTRY);
    return kind == ENTRY && blob_has(log_of(x), &small) && entry_read(x, hash, SMALL_ENTRY, NULL);
}

static bool is_live(void *arg, const struct body_hash *key)
{
    struct cold_index *x = arg;
    AUTO_VIEW v = nullptr;
    struct store_content c;
    bool live = false;
    if (store_view_open(x->services->store, &v))
        return true;
    for (enum record_kind kind = 0; kind < KINDS && !live; kind++) {
        struct body_hash hash = key_of(key, kind);
        live = store_content_get(v, &hash, &c) == 0 && c.pack && !is_replaced(x, &hash, kind);
    }
    return live;
}

uint64_t cold_index_collect(struct cold_index *x)
{
    return log_of(x) ? blob_collect(log_of(x), 1, is_live, x) : 0; /* 1: later than the records' until_ms, which is 0 */
}

/* The disk as it would be without the hot mail and the full-text index, which make room by themselves. A burst of mail or
 * an outage of the bucket therefore evicts nothing. */
static struct disk_space space_attainable(const struct cold_index *x)
{
    struct blob_stats hot;
    blob_stats(x->services->blobs, &hot);
    uint64_t staying = HOT_SEGMENTS_MIN * disk_segment_bytes(x->data);
    struct disk_space space = disk_space_without_bodies(x->data, hot.bytes > staying ? hot.bytes - staying : 0);
    space.free += atomic_load(&x->services->texts_bytes);
    return space;
}

uint64_t cold_index_trim(struct cold_index *x)
{
    if (!log_of(x))
        return 0;
    if (x->services->texts && !atomic_load(&x->services->texts_counted)) /* its space would look unavailable */
        return 0;
    struct disk_space space = space_attainable(x);
    bool critical = space.size > 0 && space.free < disk_free_minimum(x->reserve);
    uint64_t freed = critical ? blob_evict_oldest(log_of(x)) : 0;
    counter_add(x->evicted, freed);
    if (freed)
        log_event(LOG_WARN, "cold index entries evicted for lack of disk space", LOG_S("kind", "headers"),
                  LOG_U("bytes", freed));
    return freed;
}

/* ---- shrinking ---- */

bool cold_index_shrink_is_due(struct cold_index *x)
{
    return log_of(x) && blob_index_rewrite_is_due(log_of(x));
}

int cold_index_shrink(struct cold_index *x, const struct store_watch *watch, struct err_detail *e)
{
    return cold_index_shrink_is_due(x) ? blob_index_rewrite(log_of(x), watch, e) : 0;
}

/* ---- progress of cold_index_sync.c ---- */

static int synced_open(const struct cold_index *x, int flags)
{
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/synced", x->dir);
    return open(path, flags | O_CLOEXEC, 0600);
}

uint64_t cold_index_synced(struct cold_index *x)
{
    uint8_t b[SYNCED_SIZE];
    int fd = x ? synced_open(x, O_RDONLY) : -1;
    bool valid = fd >= 0 && read(fd, b, sizeof b) == sizeof b && get_le64(b) == SYNCED_VERSION;
    if (fd >= 0)
        close(fd);
    return valid ? get_le64(b + 8) : 0;
}

/* If this fails, some messages are looked at again after a restart. */
void cold_index_synced_set(struct cold_index *x, uint64_t email_id)
{
    uint8_t b[SYNCED_SIZE];
    int fd = x ? synced_open(x, O_WRONLY | O_CREAT) : -1;
    if (fd < 0)
        return;
    put_le64(b, SYNCED_VERSION);
    put_le64(b + 8, email_id);
    (void)!write(fd, b, sizeof b);
    close(fd);
}

static double bytes_read(void *arg)
{
    struct blob_stats st = {0};
    if (log_of(arg))
        blob_stats(log_of(arg), &st);
    return (double)st.bytes;
}

struct cold_index *cold_index_open(struct services *s, const char *data, uint64_t reserve, struct metrics *m)
{
    struct cold_index *x = mem_zalloc(sizeof *x);
    x->services = s;
    x->reserve = reserve;
    snprintf(x->data, sizeof x->data, "%s", data);
    snprintf(x->dir, sizeof x->dir, "%s/cold-index", data);
    snprintf(x->log_dir, sizeof x->log_dir, "%s/cold-index/headers", data);
    pthread_mutex_init(&x->open_lock, NULL);
    pthread_mutex_init(&x->lock, NULL);
    pthread_cond_init(&x->drained, NULL);
    task_queue_init(&x->written, written_run, x);
    if (access(x->log_dir, F_OK) == 0)
        log_for_writing(x);
    x->evicted = metrics_counter(m, "merlion_cold_index_evicted_bytes_total",
                                 "Bytes of the cold index that were dropped for lack of disk space", NULL);
    metrics_gauge(m, "merlion_cold_index_bytes",
                  "Disk space used by the headers and previews of messages in object storage", NULL, bytes_read, x);
    return x;
}

void cold_index_close(struct cold_index **xp)
{
    struct cold_index *x = PTR_TAKE(*xp);
    if (!x)
        return;
    queue_wait(x, 0);
    struct blob_log *log = log_of(x);
    blob_close(&log);
    pthread_mutex_destroy(&x->open_lock);
    pthread_mutex_destroy(&x->lock);
    pthread_cond_destroy(&x->drained);
    mem_free(x);
}
