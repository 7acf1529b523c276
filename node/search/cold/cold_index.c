/* The cold index is two more blob logs, which provide compression, checksums, crash recovery and garbage collection. Each kind of item
 * has its own, so that search index entries can be evicted before headers. A header is stored under the body's hash, a search index
 * entry under that hash XOR grams_mark(), so that entries of another build become garbage. A preview lies with the
 * headers, under preview_key. */
#include "node/search/cold/cold_index.h"

#include "base/crash.h"
#include "base/log.h"
#include "node/runtime/disk_space.h"
#include "node/sandbox/parsers.h"
#include "protocol/mime/grams.h"
#include "protocol/mime/summary.h"
#include "store/tiering.h"

#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <limits.h>
#include <pthread.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

enum {
    SEGMENT_BYTES = 16 << 20,
    QUEUED_THROTTLE = 4 << 20, /* bytes that are not written yet */
    QUEUED_MAX = 16 << 20,
    HOT_SEGMENTS_MIN = 2, /* tiering cannot free the segment that is being written, nor one that is half hot */
    PIECE = 256 * 1024,
    SYNCED_SIZE = 16, /* u64 grams_mark(), u64 email id */
};

static const char *const item_names[COLD_ITEMS] = {"headers", "search"};

struct item_log {
    struct cold_index *index;
    enum cold_item item;
    char dir[PATH_MAX];
    bool open_failed;
    _Atomic(struct blob_log *) log; /* NULL until something is written */
};

struct cold_index {
    struct services *services;
    char data[PATH_MAX - 32], dir[PATH_MAX - 16];
    uint64_t reserve, mark;
    struct counter *evicted;
    pthread_mutex_t open_lock; /* open_failed, and opening a log */
    struct item_log logs[COLD_ITEMS];
    struct task_queue written; /* run by whoever posts to it */
    pthread_mutex_t lock;      /* queued, and running `written` */
    pthread_cond_t drained;
    size_t queued;
};

struct pending {
    struct blob_append append;
    struct cold_index *index;
    struct blob_log *log;
};

/* ---- the log ---- */

static int file_remove(const char *path, const struct stat *st, int type, struct FTW *at)
{
    (void)st;
    (void)type;
    (void)at;
    (void)remove(path);
    return 0;
}

static int directory_make(const char *path, struct err_detail *e)
{
    if (mkdir(path, 0700) != 0 && errno != EEXIST)
        return err_set(e, err_from_errno(errno), "cannot create %s: %s", path, strerror(errno));
    return 0;
}

/* It may use half of the reserve: a node with a full disk adds its items just before it drops the much larger bodies. */
static int log_open(struct item_log *l, struct err_detail *e)
{
    const struct blob_options o = {.segment_bytes = SEGMENT_BYTES, .reserve_bytes = l->index->reserve / 2};
    struct blob_log *log = NULL;
    int rc = directory_make(l->index->dir, e);
    if (rc == 0)
        rc = directory_make(l->dir, e);
    if (rc == 0)
        rc = blob_open(l->dir, &o, &log, e);
    if (rc == 0)
        atomic_store(&l->log, log);
    return rc;
}

static struct blob_log *log_for_writing(struct cold_index *x, enum cold_item item)
{
    struct item_log *l = &x->logs[item];
    struct err_detail e = {{0}};
    pthread_mutex_lock(&x->open_lock);
    if (!atomic_load(&l->log) && !l->open_failed && log_open(l, &e)) {
        nftw(l->dir, file_remove, 8, FTW_DEPTH | FTW_PHYS);
        int rc = log_open(l, &e);
        l->open_failed = rc && rc != ERR_NOSPACE;
        if (l->open_failed)
            log_event(LOG_WARN, "cannot open the cold index", LOG_S("why", e.text));
    }
    pthread_mutex_unlock(&x->open_lock);
    return atomic_load(&l->log);
}

static struct blob_log *log_of(struct cold_index *x, enum cold_item item)
{
    return x ? atomic_load(&x->logs[item].log) : NULL;
}

/* Its own inverse. */
static struct body_hash key_of(const struct cold_index *x, const struct body_hash *hash, enum cold_item item)
{
    struct body_hash key = *hash;
    if (item == COLD_GRAMS)
        put_le64(key.b, get_le64(key.b) ^ x->mark);
    return key;
}

/* Its own inverse. */
static struct body_hash preview_key(const struct body_hash *hash)
{
    struct body_hash key = *hash;
    put_le64(key.b, ~get_le64(key.b));
    return key;
}

static bool has(struct cold_index *x, const struct body_hash *hash, enum cold_item item)
{
    struct body_hash key = key_of(x, hash, item);
    struct blob_log *log = log_of(x, item);
    return log && (blob_waits(log, &key) || blob_has(log, &key));
}

struct bytes *cold_index_get(struct cold_index *x, const struct body_hash *hash, enum cold_item item)
{
    struct blob_log *log = log_of(x, item);
    struct bytes *value;
    if (!log)
        return NULL;
    struct body_hash key = key_of(x, hash, item);
    return blob_read(log, &key, &value) ? NULL : value;
}

struct bytes *cold_index_preview(struct cold_index *x, const struct body_hash *hash)
{
    struct body_hash key = preview_key(hash);
    return cold_index_get(x, &key, COLD_HEADER);
}

bool cold_index_is_complete(struct cold_index *x, const struct body_hash *hash)
{
    return !x || (has(x, hash, COLD_HEADER) && (!x->services->texts || has(x, hash, COLD_GRAMS)));
}

/* ---- writing ---- */

static void pending_done(struct task *t)
{
    struct pending *p = container_of(t, struct pending, append.task);
    blob_append_drop(p->log, &p->append);
    p->index->queued -= p->append.record->n;
    bytes_unref(&p->append.record);
    mem_free(p);
}

static void written_run(void *arg)
{
    struct cold_index *x = arg;
    pthread_mutex_lock(&x->lock);
    task_queue_run(&x->written);
    pthread_cond_broadcast(&x->drained);
    pthread_mutex_unlock(&x->lock);
}

static bool queue_reserve(struct cold_index *x, size_t n)
{
    pthread_mutex_lock(&x->lock);
    bool has_room = x->queued < QUEUED_MAX;
    x->queued += has_room ? n : 0;
    pthread_mutex_unlock(&x->lock);
    return has_room;
}

void cold_index_put(struct cold_index *x, const struct body_hash *hash, enum cold_item item, struct slice value)
{
    struct blob_log *log = x && !has(x, hash, item) ? log_for_writing(x, item) : NULL;
    if (!log)
        return;
    struct body_hash key = key_of(x, hash, item);
    struct bytes *record = blob_encode(&key, value);
    if (!queue_reserve(x, record->n)) {
        bytes_unref(&record);
        return;
    }
    struct pending *p = mem_alloc(sizeof *p);
    *p =
        (struct pending){.append = {.task.run = pending_done, .home = &x->written, .record = record, .unhurried = true},
                         .index = x,
                         .log = log};
    blob_append(log, &p->append);
}

void cold_index_throttle(struct cold_index *x)
{
    if (!x)
        return;
    pthread_mutex_lock(&x->lock);
    while (x->queued > QUEUED_THROTTLE)
        pthread_cond_wait(&x->drained, &x->lock);
    pthread_mutex_unlock(&x->lock);
}

/* ---- the items of a message ---- */

struct message {
    struct cold_index *index;
    struct store_content content;
    struct bytes *summary;
    struct slice front;
    struct blob_range piece;
};

static bool message_find(struct message *m, const struct body_hash *hash)
{
    struct store_view *v;
    struct slice summary;
    if (store_view_open(m->index->services->store, &v))
        return false;
    if (store_content_get(v, hash, &m->content) == 0 && m->content.pack && !cold_index_is_complete(m->index, hash) &&
        store_summary(v, m->content.email_id, &summary) == 0)
        m->summary = bytes_copy(summary);
    store_view_close(&v);
    return m->summary != NULL;
}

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

static void header_add(struct message *m)
{
    struct mime_part top;
    CRASH_MESSAGE(.content = m->content.email_id, .hash = m->content.hash);
    if (crash_is_blocked(CRASH_STRUCTURE) || mime_part_find(bytes_slice(m->summary), NULL, 0, &top))
        return;
    size_t n = top.header_n < COLD_HEADER_MAX ? (size_t)top.header_n : COLD_HEADER_MAX;
    struct slice header = slice_first(message_read(m, 0, n), n);
    if (n > 0 && header.n == n)
        cold_index_put(m->index, &m->content.hash, COLD_HEADER, header);
}

static int job_read(void *arg, uint64_t at, uint64_t count, struct slice *bytes_r)
{
    *bytes_r = message_read(arg, at, at + count);
    return bytes_r->n > 0 ? 0 : ERR_NOTFOUND;
}

/* After a failure the item is missing, so readers use the body. */
static void parsed_add(struct message *m, enum parser_kind kind, struct body_hash key, enum cold_item item)
{
    struct buf value = {0};
    struct parser_job job = {.kind = kind,
                             .arguments = bytes_slice(m->summary),
                             .hash = m->content.hash,
                             .size = m->content.size,
                             .read = job_read,
                             .arg = m};
    if (parsers_run(m->index->services->parsers, &job, &value) == 0 && buf_len(&value) > 0)
        cold_index_put(m->index, &key, item, buf_slice(&value));
    buf_close(&value);
}

void cold_index_add(struct cold_index *x, const struct body_hash *hash, struct slice front)
{
    struct message m = {.index = x, .front = front};
    if (!x || !message_find(&m, hash))
        return;
    if (!has(x, hash, COLD_HEADER))
        header_add(&m);
    parsed_add(&m, PARSE_PREVIEW, preview_key(hash), COLD_HEADER);
    if (x->services->texts && !has(x, hash, COLD_GRAMS))
        parsed_add(&m, PARSE_INDEX, *hash, COLD_GRAMS);
    bytes_unref(&m.piece.octets);
    bytes_unref(&m.summary);
}

/* ---- upkeep ---- */

static bool is_live(void *arg, const struct body_hash *key)
{
    const struct item_log *l = arg;
    struct store_view *v;
    struct store_content c;
    struct body_hash hash = key_of(l->index, key, l->item);
    if (store_view_open(l->index->services->store, &v))
        return true;
    struct body_hash previewed = preview_key(key);
    struct store_tiering t = {0};
    bool exists =
        store_content_get(v, &hash, &c) == 0 || (l->item == COLD_HEADER && store_content_get(v, &previewed, &c) == 0);
    if (exists && !c.pack && l->item == COLD_GRAMS) /* the indexer's entry for a body that will move */
        store_tiering_get(v, &t);
    bool live = exists && (c.pack || t.enabled);
    store_view_close(&v);
    return live;
}

uint64_t cold_index_collect(struct cold_index *x)
{
    uint64_t freed = 0;
    for (enum cold_item item = 0; item < COLD_ITEMS; item++)
        if (log_of(x, item)) /* 1: later than the records' until_ms, which is 0 */
            freed += blob_collect(log_of(x, item), 1, is_live, &x->logs[item]);
    return freed;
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

static uint64_t evict(struct cold_index *x, enum cold_item item)
{
    uint64_t freed = log_of(x, item) ? blob_evict_oldest(log_of(x, item)) : 0;
    counter_add(x->evicted, freed);
    if (freed)
        log_event(LOG_WARN, "cold index entries evicted for lack of disk space", LOG_S("kind", item_names[item]),
                  LOG_U("bytes", freed));
    return freed;
}

uint64_t cold_index_trim(struct cold_index *x)
{
    if (!log_of(x, COLD_HEADER) && !log_of(x, COLD_GRAMS))
        return 0;
    if (x->services->texts && !atomic_load(&x->services->texts_counted)) /* its space would look unavailable */
        return 0;
    struct disk_space space = space_attainable(x);
    bool critical = space.size > 0 && space.free < disk_free_minimum(x->reserve);
    uint64_t freed = critical || space.free < space.size / DISK_FREE_SHARE ? evict(x, COLD_GRAMS) : 0;
    return freed == 0 && critical ? evict(x, COLD_HEADER) : freed;
}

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
    bool valid = fd >= 0 && read(fd, b, sizeof b) == sizeof b && get_le64(b) == x->mark;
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
    put_le64(b, x->mark);
    put_le64(b + 8, email_id);
    (void)!write(fd, b, sizeof b);
    close(fd);
}

static double bytes_read(void *arg)
{
    uint64_t bytes = 0;
    for (enum cold_item item = 0; item < COLD_ITEMS; item++) {
        struct blob_stats st = {0};
        if (log_of(arg, item))
            blob_stats(log_of(arg, item), &st);
        bytes += st.bytes;
    }
    return (double)bytes;
}

struct cold_index *cold_index_open(struct services *s, const char *data, uint64_t reserve, struct metrics *m)
{
    struct cold_index *x = mem_zalloc(sizeof *x);
    x->services = s;
    x->reserve = reserve;
    x->mark = grams_mark() | 1;
    snprintf(x->data, sizeof x->data, "%s", data);
    snprintf(x->dir, sizeof x->dir, "%s/cold-index", data);
    pthread_mutex_init(&x->open_lock, NULL);
    pthread_mutex_init(&x->lock, NULL);
    pthread_cond_init(&x->drained, NULL);
    task_queue_init(&x->written, written_run, x);
    for (enum cold_item item = 0; item < COLD_ITEMS; item++) {
        struct item_log *l = &x->logs[item];
        l->index = x;
        l->item = item;
        snprintf(l->dir, sizeof l->dir, "%s/cold-index/%s", data, item_names[item]);
        if (access(l->dir, F_OK) == 0)
            log_for_writing(x, item);
    }
    x->evicted = metrics_counter(m, "merlion_cold_index_evicted_bytes_total",
                                 "Bytes of the cold index that were dropped for lack of disk space", NULL);
    metrics_gauge(
        m, "merlion_cold_index_bytes",
        "Disk space used by the headers and search index entries of messages that are or will be in object storage",
        NULL, bytes_read, x);
    return x;
}

void cold_index_close(struct cold_index **xp)
{
    struct cold_index *x = *xp;
    *xp = NULL;
    if (!x)
        return;
    pthread_mutex_lock(&x->lock);
    while (x->queued > 0)
        pthread_cond_wait(&x->drained, &x->lock);
    pthread_mutex_unlock(&x->lock);
    for (enum cold_item item = 0; item < COLD_ITEMS; item++) {
        struct blob_log *log = log_of(x, item);
        blob_close(&log);
    }
    pthread_mutex_destroy(&x->open_lock);
    pthread_mutex_destroy(&x->lock);
    pthread_cond_destroy(&x->drained);
    mem_free(x);
}
