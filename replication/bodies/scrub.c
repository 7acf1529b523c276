/* The scrub thread and its position file. DIR/local/scrub, little-endian:
 *
 *    0  u32  magic "MLSC"          24  u64  bodies in this pass; 0: no pass is under way
 *    4  u32  version, 1            32  u64  bodies skipped because of an error
 *    8  u64  last email id checked 40  i64  end of the last complete pass, ms; 0: none
 *   16  u64  bodies checked        48  i64  when the file was first made, ms
 *                                  56  u64  XXH3 of bytes 0 to 55
 *
 * It is overwritten in place and never synced: losing it only repeats work. */
#include "replication/bodies/scrub.h"

#include "base/clock.h"
#include "base/file.h"
#include "base/log.h"
#include "base/wait.h"
#include "store/bodies.h"
#include "store/store.h"

#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

enum {
    FILE_MAGIC = 0x43534c4d,
    FILE_VERSION = 1,
    FILE_SIZE = 64,
    BATCH = 128,               /* references read in one view */
    BODY_COST_MIN = 32 * 1024, /* bytes that a small body counts as, which limits reads per second */
    BURST_US = 1000 * 1000,    /* unused rate that carries over */
    PAUSE_MIN_US = 100 * 1000,
    RETRY_MS = 200,
};

struct scrub {
    struct scrub_config c;
    char path[4200];
    pthread_t thread;
    pthread_mutex_t lock; /* stop */
    pthread_cond_t wake;
    bool stop;
    /* The thread's own. */
    struct scrub_status status;
    uint64_t after, skipped;
    int64_t paid_us; /* steady time at which the rate limit covers all reads so far */
};

/* ---- position ---- */

static void position_load(struct scrub *s)
{
    uint8_t raw[FILE_SIZE];
    bool valid = file_read_start(AT_FDCWD, s->path, raw, sizeof raw) == FILE_SIZE && get_le32(raw) == FILE_MAGIC &&
                 get_le32(raw + 4) == FILE_VERSION && get_le64(raw + 56) == checksum64(slice_make(raw, 56));
    s->status.first_ms = clock_wall_ms();
    if (!valid)
        return;
    s->after = get_le64(raw + 8);
    s->status.checked = get_le64(raw + 16);
    s->status.total = get_le64(raw + 24);
    s->skipped = get_le64(raw + 32);
    s->status.completed_ms = (int64_t)get_le64(raw + 40);
    s->status.first_ms = (int64_t)get_le64(raw + 48);
}

static void position_save(const struct scrub *s)
{
    uint8_t raw[FILE_SIZE];
    put_le32(raw, FILE_MAGIC);
    put_le32(raw + 4, FILE_VERSION);
    put_le64(raw + 8, s->after);
    put_le64(raw + 16, s->status.checked);
    put_le64(raw + 24, s->status.total);
    put_le64(raw + 32, s->skipped);
    put_le64(raw + 40, (uint64_t)s->status.completed_ms);
    put_le64(raw + 48, (uint64_t)s->status.first_ms);
    put_le64(raw + 56, checksum64(slice_make(raw, 56)));
    int fd = open(s->path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    if (fd < 0 || pwrite(fd, raw, sizeof raw, 0) != FILE_SIZE)
        log_event(LOG_DEBUG, "scrub position not saved");
    if (fd >= 0)
        close(fd);
    s->c.report(s->c.arg, &s->status);
}

/* ---- pacing ---- */

/* False when the thread must stop. */
static bool sleep_ms(struct scrub *s, int64_t ms)
{
    int64_t until = clock_steady_ms() + ms;
    pthread_mutex_lock(&s->lock);
    while (ms > 0 && !s->stop && wait_until(&s->wake, &s->lock, until))
        continue;
    bool stop = s->stop;
    pthread_mutex_unlock(&s->lock);
    return !stop;
}

static bool throttle(struct scrub *s, uint64_t bytes)
{
    int64_t now = clock_steady_us();
    if (s->paid_us < now - BURST_US)
        s->paid_us = now - BURST_US;
    s->paid_us += (int64_t)((bytes > BODY_COST_MIN ? bytes : BODY_COST_MIN) * 1000000 / s->c.bytes_per_s);
    if (s->paid_us - now < PAUSE_MIN_US)
        return sleep_ms(s, 0);
    position_save(s);
    return sleep_ms(s, (s->paid_us - now) / 1000);
}

/* ---- one pass ---- */

struct batch {
    struct store_content at[BATCH];
    unsigned n;
};

static bool batch_add(void *arg, const struct store_content *c)
{
    struct batch *b = arg;
    b->at[b->n++] = *c;
    return b->n < BATCH;
}

static bool batch_read(struct scrub *s, struct batch *b)
{
    AUTO_VIEW v = nullptr;
    b->n = 0;
    if (!s->c.ready(s->c.arg) || store_view_open(s->c.store, &v) != 0)
        return false;
    store_content_each(v, s->after, batch_add, b);
    return true;
}

/* The message may have been deleted, and its body collected, since the batch was read. */
static int missing_mark(struct scrub *s, const struct body_hash *hash)
{
    AUTO_VIEW v = nullptr;
    struct store_content content;
    int err = store_view_open(s->c.store, &v);
    if (err)
        return err;
    if (store_content_get(v, hash, &content) == 0 && !content.pack && !blob_waits(s->c.blobs, hash))
        blob_missing_add(s->c.blobs, hash);
    return 0;
}

static void body_check(struct scrub *s, const struct store_content *c)
{
    int err = c->pack ? 0 : blob_verify(s->c.blobs, &c->hash); /* the leader scrubs packs */
    if (err == ERR_NOTFOUND)
        err = missing_mark(s, &c->hash);
    if (err && err != ERR_CORRUPT && s->skipped++ == 0)
        log_event(LOG_WARN, "scrub cannot check a body", LOG_U("email_id", c->email_id), LOG_E("why", err));
    s->after = c->email_id;
    s->status.checked++;
}

static void pass_begin(struct scrub *s)
{
    struct store_stats st;
    store_stats(s->c.store, &st);
    s->after = s->skipped = s->status.checked = 0;
    s->status.total = st.bodies;
    position_save(s);
}

static void pass_end(struct scrub *s)
{
    log_event(s->skipped ? LOG_WARN : LOG_INFO, "scrub pass ended", LOG_U("bodies", s->status.checked),
              LOG_U("skipped", s->skipped), LOG_U("missing", blob_missing_count(s->c.blobs)));
    if (!s->skipped)
        s->status.completed_ms = clock_wall_ms();
    s->status.checked = s->status.total = 0;
    position_save(s);
}

/* New bodies sort last, so checking as many as there were at the start covers all of those, and the pass ends even when
 * mail arrives faster than the rate limit. False when the thread must stop. */
static bool pass_run(struct scrub *s)
{
    struct batch b;
    while (!s->c.ready(s->c.arg))
        if (!sleep_ms(s, RETRY_MS))
            return false;
    if (s->status.total == 0)
        pass_begin(s);
    while (s->status.checked < s->status.total) {
        if (!batch_read(s, &b)) {
            if (!sleep_ms(s, RETRY_MS))
                return false;
            continue;
        }
        if (b.n == 0)
            break;
        for (unsigned i = 0; i < b.n && s->status.checked < s->status.total; i++) {
            body_check(s, &b.at[i]);
            if (!throttle(s, blob_length(s->c.blobs, &b.at[i].hash)))
                return false;
        }
        position_save(s);
    }
    pass_end(s);
    return true;
}

static void *run(void *arg)
{
    struct scrub *s = arg;
    pthread_setname_np(pthread_self(), "scrub");
    while (pass_run(s) && sleep_ms(s, (int64_t)s->c.interval_s * 1000))
        continue;
    position_save(s);
    return NULL;
}

struct scrub *scrub_start(const struct scrub_config *c)
{
    struct scrub *s = mem_zalloc(sizeof *s);
    s->c = *c;
    snprintf(s->path, sizeof s->path, "%s/local/scrub", c->data_dir);
    position_load(s);
    s->status.enabled = c->interval_s > 0;
    c->report(c->arg, &s->status);
    if (!s->status.enabled) {
        mem_free(s);
        return NULL;
    }
    ENSURE(c->bytes_per_s > 0);
    pthread_mutex_init(&s->lock, NULL);
    wait_init(&s->wake);
    ENSURE(pthread_create(&s->thread, NULL, run, s) == 0);
    return s;
}

void scrub_stop(struct scrub **sp)
{
    struct scrub *s = *sp;
    if (!s)
        return;
    pthread_mutex_lock(&s->lock);
    s->stop = true;
    pthread_cond_signal(&s->wake);
    pthread_mutex_unlock(&s->lock);
    pthread_join(s->thread, NULL);
    pthread_mutex_destroy(&s->lock);
    pthread_cond_destroy(&s->wake);
    mem_free(s);
    *sp = NULL;
}
