/* In the spool, a part follows its u64 length and u64 checksum. */
#include "store/backup/snapshot.h"

#include "base/log.h"
#include "base/spool.h"
#include "store/backup/run.h"
#include "store/copy/stream.h"

#include <sys/stat.h>

enum { PART_HEAD = 16, PART_BYTES = 256 << 10, STATE_PART_BYTES = 1 << 20 };
enum { GROWTH_LOOK_PARTS = 16, GROWTH_MIN = 16 << 20 };

struct body_batch {
    struct buf *part;
    uint64_t *after;
};

static bool body_add(void *arg, const struct store_content *c)
{
    struct body_batch *batch = arg;
    const struct delta_body body = {DELTA_ABSENT, c->pack ? DELTA_COLD : DELTA_HOT, *c};
    buf_append(batch->part, &body, sizeof body);
    *batch->after = c->email_id;
    return buf_len(batch->part) < PART_BYTES;
}

static void bodies_read(struct snapshot *s, struct buf *part)
{
    struct delta_body body;
    if (!s->delta)
        store_content_each(store_export_view(s->export), s->after, body_add, &(struct body_batch){part, &s->after});
    while (s->delta && buf_len(part) < PART_BYTES && store_delta_next_body(s->delta, &body))
        buf_append(part, &body, sizeof body);
    s->has_read_bodies = buf_len(part) == 0;
}

static void view_release(struct snapshot *s)
{
    store_delta_close(&s->delta);
    store_export_end(&s->export);
}

static int records_read(struct snapshot *s, struct buf *part)
{
    struct delta_row row;
    bool done;
    int rc = 0;
    if (!s->delta)
        rc = s->run->s->chunked ? store_export_chunk(s->export, part, &done)
                                : store_export_next(s->export, STATE_PART_BYTES, part, &done);
    while (s->delta && buf_len(part) < PART_BYTES && store_delta_next(s->delta, &row))
        delta_row_write(part, &row);
    if (buf_len(part) == 0)
        view_release(s);
    return rc ? err_set(s->run->e, rc, "cannot read the metadata store: %s", err_text(rc)) : 0;
}

static int part_read(struct snapshot *s, struct buf *part)
{
    buf_truncate(part, 0);
    if (s->has_read_bodies)
        return records_read(s, part);
    bodies_read(s, part);
    return 0;
}

static bool is_on_scratch_disk(const struct run *r)
{
    struct stat backup, scratch;
    return r->folder.local.local && fstat(r->folder.local.fd, &backup) == 0 && stat(r->s->scratch, &scratch) == 0 &&
           backup.st_dev == scratch.st_dev;
}

static void spool_open(struct snapshot *s, uint64_t state_bytes)
{
    const struct backup_source *source = s->run->s;
    struct store_stats stats;
    store_stats(source->store, &stats);
    const struct delta_size size =
        s->delta ? store_delta_size(s->delta) : (struct delta_size){.bytes = state_bytes, .bodies = stats.bodies};
    const uint64_t bytes = size.bytes + size.bodies * sizeof(struct delta_body);
    (void)mkdir(source->scratch, 0700); /* without it, nothing fits */
    if (is_on_scratch_disk(s->run))
        return;
    s->spool = spool_new_large(source->scratch, source->reserve_bytes, bytes);
    if (!s->spool)
        log_event(LOG_WARN, "no space for the backup's copy of the metadata", LOG_U("bytes", bytes));
    s->allocated = stats.allocated;
}

int snapshot_spool(struct snapshot *s, uint64_t state_bytes)
{
    AUTO_BUF part = {};
    int rc = 0;
    if (s->run->s->scratch)
        spool_open(s, state_bytes);
    while (s->spool && s->export && !spool_is_full(s->spool) && rc == 0 && (rc = part_read(s, &part)) == 0) {
        uint8_t head[PART_HEAD];
        put_le64(head, buf_len(&part));
        put_le64(head + 8, checksum64(buf_slice(&part)));
        spool_write(s->spool, slice_make(head, sizeof head));
        spool_write(s->spool, buf_slice(&part));
        rc = run_rest(s->run, "copying accounts and mailboxes");
    }
    return rc;
}

static int part_unspool(struct snapshot *s, struct buf *part)
{
    buf_truncate(part, 0);
    int rc = spool_read(s->spool, PART_HEAD, part);
    struct reader head = {.in = buf_slice(part)};
    const uint64_t length = read_u64(&head), checksum = read_u64(&head);
    buf_truncate(part, 0);
    if (rc == 0 && (head.failed || length > (uint64_t)2 * STREAM_BLOCK_MAX))
        rc = ERR_IO;
    if (rc == 0 && (rc = spool_read(s->spool, length, part)) == 0 && checksum64(buf_slice(part)) != checksum)
        rc = ERR_IO;
    return rc ? err_set(s->run->e, rc, "cannot read back the copy of the metadata: check this node's disk") : 0;
}

/* The store's file never shrinks. The backup gives way before the growth has taken half of the free space, or the node's reserve. */
static bool has_grown_too_much(struct snapshot *s)
{
    const struct backup_source *source = s->run->s;
    struct store_stats stats;
    if (!s->allocated || s->parts++ % GROWTH_LOOK_PARTS != 0)
        return false;
    store_stats(source->store, &stats);
    return stats.allocated > s->allocated + GROWTH_MIN &&
           !spool_fits(source->scratch, source->reserve_bytes / 2, stats.allocated - s->allocated);
}

int snapshot_next(struct snapshot *s, struct buf *part)
{
    if (s->export && has_grown_too_much(s))
        return err_set(
            s->run->e, ERR_NOSPACE,
            "the backup is too slow for this node's free disk space: free up twice the size of the metadata");
    return s->spool && spool_unread(s->spool) ? part_unspool(s, part) : part_read(s, part);
}

void snapshot_close(struct snapshot *s)
{
    view_release(s);
    spool_free(&s->spool);
}
