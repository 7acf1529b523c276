#include "node/outbound/queue/deliver/body.h"

#include "base/clock.h"
#include "protocol/mime/text.h"

enum {
    PIECE = 2 * BLOB_BLOCK,
    BEGINNING_MAX = 2 << 20, /* a header that goes on beyond it is none that was submitted */
    KEEP_MAX = 256 << 10,    /* of one that is kept for its turn */
    KEPT_MAX = 32 << 20,     /* of them all */
};

/* ---- of all ---- */

void queue_bodies_init(struct queue_bodies *all, struct ground *g)
{
    *all = (struct queue_bodies){.ground = g};
}

uint64_t queue_bodies_size(const struct queue_bodies *all)
{
    return atomic_load(&all->read) + atomic_load(&all->kept);
}

/* Counted once for each reference. */
struct bytes *queue_bodies_keep(struct queue_bodies *all, struct bytes *body)
{
    if (!body || body->n > KEEP_MAX)
        return NULL;
    if (atomic_fetch_add(&all->kept, body->n) + body->n <= KEPT_MAX)
        return bytes_ref(body);
    atomic_fetch_sub(&all->kept, body->n);
    return NULL;
}

void queue_bodies_drop(struct queue_bodies *all, struct bytes **body)
{
    if (*body)
        atomic_fetch_sub(&all->kept, (*body)->n);
    bytes_unref(body);
}

/* ---- a piece ---- */

/* By itself, as a delivery may end while a piece is on its way. */
struct body_reader {
    struct compute_job job;
    struct body_get get;
    struct queue_bodies *all;
    struct queue_body *body; /* NULL: it was closed */
    struct body_hash hash;
    uint64_t size, counted; /* counted: in all->read */
    bool busy;              /* then all below is the job's */
    uint64_t at;            /* which octet is wanted */
    struct blob_range piece;
    int status;
    /* The first time through: */
    enum queue_body_use use;
    bool looks, has_beginning;
    struct buf beginning;
    struct smtp_lines lines;
    struct dkim_body *dkim;
};

static struct slice piece_from(const struct body_reader *r, uint64_t at)
{
    struct slice all = bytes_slice(r->piece.octets);
    bool has = at >= r->piece.at && at - r->piece.at < all.n;
    return has ? slice_first(slice_from(all, (size_t)(at - r->piece.at)), PIECE) : (struct slice){0};
}

static void count(struct body_reader *r, uint64_t octets)
{
    atomic_fetch_add(&r->all->read, octets - r->counted);
    r->counted = octets;
}

static void reader_free(struct body_reader *r)
{
    count(r, 0);
    bytes_unref(&r->piece.octets);
    mem_free(r);
}

/* ---- the first time through, on the pool ---- */

static void beginning_add(struct body_reader *r, struct slice octets)
{
    buf_append_slice(&r->beginning, octets);
    struct slice all = buf_slice(&r->beginning);
    size_t header = header_length(all);
    r->has_beginning = header < all.n || all.n >= BEGINNING_MAX;
    if (!r->has_beginning || all.n == r->size || r->use != BODY_TO_SIGN)
        return;
    r->dkim = dkim_body_new(true, UINT64_MAX);
    dkim_body_feed(r->dkim, slice_from(all, header));
}

/* False: that was the last one that matters. */
static bool look(struct body_reader *r, struct slice octets)
{
    smtp_lines_look(&r->lines, octets);
    if (!r->has_beginning)
        beginning_add(r, octets);
    else if (r->dkim)
        dkim_body_feed(r->dkim, octets);
    r->at += octets.n;
    return r->at < r->size && !(r->has_beginning && r->use == BODY_FOR_NOTICE);
}

static void work(struct compute_job *job)
{
    struct body_reader *r = container_of(job, struct body_reader, job);
    r->status = 0;
    if (piece_from(r, r->at).n == 0) {
        bytes_unref(&r->piece.octets);
        r->status = blob_range_read(r->all->ground->services->blobs, &r->hash, r->at, PIECE, &r->piece);
    }
    struct slice octets = piece_from(r, r->at);
    if (r->status == 0 && octets.n == 0 && r->at < r->size)
        r->status = ERR_CORRUPT;
    job->more = r->status == 0 && r->looks && look(r, octets);
}

/* ---- reading ---- */

static void look_end(struct body_reader *r, int status)
{
    struct queue_body *b = r->body;
    if (r->dkim)
        dkim_body_end(&r->dkim, b->dkim_hash);
    if (status == 0) {
        b->bytes = bytes_copy(buf_slice(&r->beginning));
        b->rest.n = r->size - b->bytes->n;
        b->rest.lines = r->lines;
    }
    buf_close(&r->beginning);
    bytes_unref(&r->piece.octets);
}

static void read_end(struct body_reader *r, int status)
{
    struct queue_body *b = r->body;
    bool looked = r->looks;
    ground_job_end(r->all->ground);
    r->busy = r->looks = false;
    if (!b) {
        reader_free(r);
        return;
    }
    if (looked)
        look_end(r, status);
    count(r, bytes_slice(b->bytes).n + bytes_slice(r->piece.octets).n);
    (looked ? b->done : b->more)(b, status);
}

static void got(struct task *t)
{
    struct body_reader *r = container_of(t, struct body_reader, get.task);
    bytes_unref(&r->piece.octets);
    if (r->get.status == 0)
        r->piece = (struct blob_range){.octets = r->get.body, .at = r->get.at};
    if (piece_from(r, r->at).n > 0)
        compute_submit(r->all->ground->services->compute, &r->job);
    else
        read_end(r, r->get.status ? r->get.status : ERR_CORRUPT);
}

static void was_read(struct task *t)
{
    struct body_reader *r = container_of(t, struct body_reader, job.task);
    struct ground *g = r->all->ground;
    if (r->status == 0 || !r->body) {
        read_end(r, 0);
        return;
    }
    r->get = (struct body_get){.task.run = got,
                               .home = ground_home(g),
                               .hash = r->hash,
                               .from = r->at,
                               .deadline_ms = clock_steady_ms() + g->services->write_wait_ms};
    replication_body_get(g->services->replication, &r->get);
}

static void read_begin(struct body_reader *r, uint64_t at)
{
    struct ground *g = r->all->ground;
    r->busy = true;
    r->at = at;
    r->job = (struct compute_job){.task.run = was_read, .home = ground_home(g), .work = work};
    ground_job_begin(g);
    compute_submit(g->services->compute, &r->job);
}

void queue_body_read(struct queue_body *b, const struct body_hash *hash, uint64_t size, enum queue_body_use use,
                     void (*done)(struct queue_body *b, int status))
{
    if (!b->reader) /* else it has failed before, and holds nothing */
        b->reader = mem_alloc(sizeof *b->reader);
    *b->reader = (struct body_reader){.all = b->all, .body = b, .hash = *hash, .size = size, .use = use, .looks = true};
    b->done = done;
    read_begin(b->reader, 0);
}

static struct slice rest_get(struct smtp_rest *rest, uint64_t at)
{
    struct body_reader *r = container_of(rest, struct queue_body, rest)->reader;
    if (!r->busy && piece_from(r, at).n == 0)
        read_begin(r, at);
    return r->busy ? (struct slice){0} : piece_from(r, at);
}

/* ---- life ---- */

void queue_body_init(struct queue_body *b, struct queue_bodies *all, struct bytes *kept,
                     void (*more)(struct queue_body *b, int status))
{
    *b = (struct queue_body){.bytes = kept, .rest.get = rest_get, .all = all, .more = more};
}

void queue_body_close(struct queue_body *b)
{
    if (!b->reader)
        queue_bodies_drop(b->all, &b->bytes);
    else if (b->reader->busy)
        b->reader->body = NULL;
    else
        reader_free(b->reader);
    bytes_unref(&b->bytes);
}
