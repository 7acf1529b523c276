/* Octets of bodies: what was read just now, else from the own blob log (on the compute pool, unless it is small and
 * in memory), else from the cold index, else from the bucket or a peer. */
#include "node/mailbox/mailstore/mailstore.h"
#include "node/core/runtime/body_source.h"
#include "node/mailbox/search/cold/cold_index.h"
#include "node/mailbox/search/texts/attached.h"
#include "node/mailbox/search/texts/lookup.h"

enum {
    PIECE = 256 * 1024,     /* octets that are read at once, at most */
    AHEAD_FROM = 16 * 1024, /* who asks for so much from amid a body mostly goes on, so that much is read and kept */
    FRONT_MAX = 16 * 1024,  /* of a header that is kept: lists ask for the same ones again and again */
};

struct body_fetch {
    struct compute_job job;
    struct body_get get;
    struct worker_backend *worker;
    struct backend_body *op;
    struct blob_range range;
    int status;
    bool cold, has_filler;
};

static void fetch_end(struct body_fetch *f, int status)
{
    struct backend_body *op = f->op;
    op->body = status ? NULL : f->range.octets;
    op->octets = status ? slice_make(NULL, 0) : slice_from(bytes_slice(op->body), (size_t)(op->from - f->range.at));
    op->has_filler = f->has_filler;
    op->op.status = status;
    mem_free(f);
    op->op.done(&op->op);
}

static bool is_referenced(struct body_fetch *f)
{
    AUTO_VIEW v = nullptr;
    struct store_content content;
    if (store_view_open(f->worker->services->store, &v))
        return true;
    return store_content_get(v, &f->op->hash, &content) == 0;
}

static bool reads_ahead(const struct backend_body *op)
{
    return op->from > 0 && op->count >= AHEAD_FROM && op->count < PIECE;
}

static uint64_t piece_size(const struct backend_body *op)
{
    return reads_ahead(op) || op->count > PIECE ? PIECE : op->count;
}

static void index_work(struct compute_job *job)
{
    struct body_fetch *f = container_of(job, struct body_fetch, job);
    cold_index_add(f->worker->services->cold_index, &f->op->hash, bytes_slice(f->range.octets));
}

static void index_done(struct task *t)
{
    fetch_end(container_of(t, struct body_fetch, job.task), 0);
}

/* A body that the state refers to is somewhere, though neither a peer that has it nor the bucket answers now. */
static void fetch_got(struct task *t)
{
    struct body_fetch *f = container_of(t, struct body_fetch, get.task);
    struct services *s = f->worker->services;
    if (f->get.status) {
        fetch_end(f, f->get.status == ERR_NOTFOUND && !is_referenced(f) ? ERR_NOTFOUND : ERR_UNAVAILABLE);
        return;
    }
    f->range = (struct blob_range){.octets = f->get.body, .at = f->get.at};
    if (f->cold && reads_ahead(f->op))
        recent_put(s->recent, &f->op->hash, RECENT_OCTETS, f->range.at, f->range.octets);
    if (!f->cold || f->range.at > 0) {
        fetch_end(f, 0);
        return;
    }
    backend_job_init(&f->job, f->worker, &f->op->op);
    f->job.task.run = index_done;
    f->job.work = index_work;
    compute_submit(s->compute, &f->job);
}

/* On the loop, because it asks the reader. */
static void filler_check(struct body_fetch *f)
{
    if (!atomic_load(&f->op->op.client->gone) && cold_header_suffices(bytes_slice(f->range.octets), f->op->hint))
        return;
    bytes_unref(&f->range.octets);
    f->has_filler = false;
    f->status = ERR_NOTFOUND;
    f->cold = body_is_cold(f->worker->services, &f->op->hash);
}

/* Missing, lost and damaged are one case: a body was on the disks of a majority before anybody heard of it, so a peer has
 * it. */
static void fetch_read(struct task *t)
{
    struct body_fetch *f = container_of(t, struct body_fetch, job.task);
    f->op->op.client->used_us += f->job.used_us;
    if (f->has_filler)
        filler_check(f);
    if (f->job.dropped || f->status == 0) {
        fetch_end(f, f->job.dropped ? ERR_CANCELED : 0);
        return;
    }
    if (f->cold && f->op->no_bucket) {
        fetch_end(f, ERR_UNAVAILABLE);
        return;
    }
    f->get.task.run = fetch_got;
    f->get.home = home_of(f->worker);
    f->get.hash = f->op->hash;
    f->get.from = f->op->from;
    f->get.deadline_ms = backend_deadline(f->worker);
    if (f->cold && !atomic_load(&f->op->op.client->gone))
        body_source_prefetch(f->worker->services, &f->get, f->job.account, piece_size(f->op), f->op->hint);
    body_source_get(f->worker->services, &f->get, f->job.account, piece_size(f->op));
}

static bool wants_front(const struct backend_body *op)
{
    return op->from == 0 && op->count <= FRONT_MAX;
}

static void front_keep(struct body_fetch *f)
{
    if (!wants_front(f->op) || f->op->count >= f->range.size)
        return;
    AUTO_BYTES front = bytes_copy(slice_first(bytes_slice(f->range.octets), (size_t)f->op->count));
    recent_put(f->worker->services->fronts, &f->op->hash, RECENT_FRONT, 0, front);
}

/* The header of a cold body, if it has the first `end` bytes. An abridged one only with has_filler_r. */
static bool header_read(struct services *s, const struct body_hash *hash, uint64_t end, struct blob_range *range_r,
                        bool *has_filler_r)
{
    AUTO(cold_entry) e = {};
    bool covers = end <= COLD_HEADER_MAX && cold_index_get(s->cold_index, hash, &e) && e.header->n >= end;
    bool has_filler = covers && !cold_header_suffices(bytes_slice(e.header), NULL);
    *range_r = (struct blob_range){.octets = covers && (has_filler_r || !has_filler) ? bytes_ref(e.header) : NULL};
    if (has_filler_r)
        *has_filler_r = has_filler;
    return range_r->octets != NULL;
}

static void fetch_work(struct compute_job *job)
{
    struct body_fetch *f = container_of(job, struct body_fetch, job);
    const struct backend_body *op = f->op;
    struct services *s = f->worker->services;
    f->status = blob_range_read(s->blobs, &op->hash, op->from, piece_size(op), &f->range);
    if (f->status == 0 && reads_ahead(op) && op->from + op->count < f->range.size) /* nobody goes on from the end */
        recent_put(s->recent, &op->hash, RECENT_OCTETS, f->range.at, f->range.octets);
    if (f->status == 0)
        front_keep(f);
    else if (header_read(s, &op->hash, op->from + op->count, &f->range, &f->has_filler))
        f->status = 0;
    else
        f->cold = body_is_cold(s, &op->hash);
}

struct bytes *backend_body_here(struct backend *b, const struct body_hash *hash, uint64_t from, uint64_t count,
                                struct slice *octets_r)
{
    struct blob_range r;
    struct services *s = worker_of(b)->services;
    if (blob_range_read(s->blobs, hash, from, count < PIECE ? count : PIECE, &r) &&
        !header_read(s, hash, from + 1, &r, NULL))
        return NULL;
    *octets_r = slice_from(bytes_slice(r.octets), (size_t)(from - r.at));
    if (octets_r->n == 0)
        bytes_unref(&r.octets);
    return r.octets;
}

struct text_lookup *backend_text_lookup(struct backend *b, uint64_t account, const struct fts_term *terms, unsigned n)
{
    return text_lookup_new(worker_of(b)->services, account, terms, n);
}

struct bytes *backend_attached(struct backend *b, const struct body_hash *hash, struct slice *text_r)
{
    return attached_read(worker_of(b)->services->attached, hash, text_r);
}

void backend_body_get(struct backend *b, struct backend_body *op)
{
    struct body_fetch *f = mem_zalloc(sizeof *f);
    f->worker = worker_of(b);
    f->op = op;
    backend_job_init(&f->job, f->worker, &op->op);
    f->job.task.run = fetch_read;
    f->job.work = fetch_work;
    if (wants_front(op))
        f->range.octets = recent_get(f->worker->services->fronts, &op->hash, RECENT_FRONT, 0, &f->range.at);
    if (bytes_slice(f->range.octets).n < op->count)
        bytes_unref(&f->range.octets);
    if (!f->range.octets)
        f->range.octets = recent_get(f->worker->services->recent, &op->hash, RECENT_OCTETS, op->from, &f->range.at);
    if (!f->range.octets && blob_range_at_hand(f->worker->services->blobs, &op->hash, op->from, op->count, &f->range))
        front_keep(f);
    if (f->range.octets)
        task_post(f->job.home, &f->job.task); /* completion must not come before the call returns */
    else
        compute_submit(f->worker->services->compute, &f->job);
}
