#include "node/transport/outbound/queue/deliver/body.h"

#include "base/clock.h"
#include "node/core/runtime/body_source.h"
#include "node/transport/outbound/queue/deliver/conversion.h"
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
    struct line_meter meter;
    struct dkim_body *dkim;
    uint64_t looked_n; /* bytes that go out */
    /* Of a converted message. `at` and `piece` still refer to the stored one. */
    struct bytes *stored_beginning; /* until the conversion is made of it */
    size_t skip;
    bool seven_bit, scans, stays_8bit;
    struct conversion *conversion;
    struct buf out; /* converted bytes from out_at on */
    uint64_t out_at, out_wanted;
};

static struct slice piece_from(const struct body_reader *r, uint64_t at)
{
    struct slice all = bytes_slice(r->piece.octets);
    bool has = at >= r->piece.at && at - r->piece.at < all.n;
    return has ? slice_first(slice_from(all, (size_t)(at - r->piece.at)), PIECE) : (struct slice){0};
}

static struct slice out_from(const struct body_reader *r, uint64_t at)
{
    bool has = at >= r->out_at && at - r->out_at < buf_len(&r->out);
    return has ? slice_from(buf_slice(&r->out), (size_t)(at - r->out_at)) : (struct slice){0};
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
    bytes_unref(&r->stored_beginning);
    conversion_free(&r->conversion);
    buf_close(&r->out);
    mem_free(r);
}

/* ---- the first time through, on the pool ---- */

static void beginning_add(struct body_reader *r, struct slice octets)
{
    buf_append_slice(&r->beginning, octets);
    struct slice all = buf_slice(&r->beginning);
    size_t header = header_length(all);
    r->has_beginning = header < all.n || all.n >= BEGINNING_MAX;
    if (!r->has_beginning || r->at == r->size || r->use != BODY_TO_SIGN)
        return;
    r->dkim = dkim_body_new(true, UINT64_MAX);
    dkim_body_feed(r->dkim, slice_from(all, header));
}

/* False: that was the last one that matters. */
static bool look(struct body_reader *r, struct slice octets)
{
    r->looked_n += octets.n;
    smtp_lines_look(&r->lines, octets);
    line_meter_feed(&r->meter, octets);
    if (!r->has_beginning)
        beginning_add(r, octets);
    else if (r->dkim)
        dkim_body_feed(r->dkim, octets);
    return r->at < r->size && !(r->has_beginning && r->use == BODY_FOR_NOTICE);
}

/* ---- conversion, on the pool ---- */

/* False: nothing is to be converted. */
static bool scan(struct body_reader *r, struct slice octets)
{
    if (!r->conversion)
        r->conversion = conversion_new(bytes_slice(r->stored_beginning), r->skip, r->seven_bit);
    conversion_scan(r->conversion, octets);
    if (r->at < r->size)
        return true;
    r->at = 0;
    r->scans = !conversion_scan_end(r->conversion, &r->stays_8bit);
    return !r->scans;
}

/* False: the job is done. */
static bool piece_use(struct body_reader *r, struct slice octets)
{
    if (!r->looks && !r->conversion)
        return false;
    r->at += octets.n;
    if (r->scans)
        return scan(r, octets);
    if (!r->conversion)
        return look(r, octets);
    r->out_at += buf_len(&r->out);
    buf_truncate(&r->out, 0);
    conversion_feed(r->conversion, octets, &r->out);
    return r->looks ? look(r, buf_slice(&r->out)) : out_from(r, r->out_wanted).n == 0;
}

static void work(struct compute_job *job)
{
    struct body_reader *r = container_of(job, struct body_reader, job);
    CRASH_MESSAGE(.hash = r->hash);
    r->status = 0;
    if (piece_from(r, r->at).n == 0) {
        bytes_unref(&r->piece.octets);
        r->status = blob_range_read(r->all->ground->services->blobs, &r->hash, r->at, PIECE, &r->piece);
    }
    struct slice octets = piece_from(r, r->at);
    if (r->status == 0 && octets.n == 0 && r->at < r->size)
        r->status = ERR_CORRUPT;
    job->more = r->status == 0 && piece_use(r, octets);
}

/* ---- reading ---- */

static void look_end(struct body_reader *r, int status)
{
    struct queue_body *b = r->body;
    if (r->dkim)
        dkim_body_end(&r->dkim, b->dkim_hash);
    if (status == 0 && !r->scans) {
        b->bytes = bytes_copy(buf_slice(&r->beginning));
        b->rest.n = (r->conversion ? r->looked_n : r->size) - b->bytes->n;
        b->rest.lines = r->lines;
        b->may_have_long_line = r->meter.may_be_long;
    }
    if (b->stored) {
        b->stored->is_adapted = status == 0;
        b->stored->stays_8bit = r->stays_8bit;
    }
    buf_close(&r->beginning);
    bytes_unref(&r->stored_beginning);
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
    count(r, bytes_slice(b->bytes).n + bytes_slice(r->piece.octets).n + buf_len(&r->out));
    (looked ? b->done : b->more)(b->stored ? b->stored : b, status);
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
    body_source_get(g->services, &r->get, 0, PIECE);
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

static void reading_end(struct queue_body *b)
{
    if (!b->reader)
        queue_bodies_drop(b->all, &b->bytes);
    else if (b->reader->busy)
        b->reader->body = NULL;
    else
        reader_free(b->reader);
    bytes_unref(&b->bytes);
}

/* ---- adapting ---- */

static struct slice converted_rest_get(struct smtp_rest *rest, uint64_t at)
{
    struct body_reader *r = container_of(rest, struct queue_body, rest)->reader;
    if (!r->busy && out_from(r, at).n == 0) {
        if (at < r->out_at) { /* after it was measured, or for another host */
            conversion_rewind(r->conversion);
            buf_clear(&r->out);
            r->at = r->out_at = 0;
        }
        r->out_wanted = at;
        read_begin(r, r->at);
    }
    return r->busy ? (struct slice){0} : out_from(r, at);
}

static void converted_free(struct queue_body *b)
{
    if (b->converted)
        reading_end(b->converted);
    mem_free(PTR_TAKE(b->converted));
}

static bool may_have_long_line(const struct queue_body *b)
{
    struct line_meter meter = {0};
    if (b->reader)
        return b->may_have_long_line;
    line_meter_feed(&meter, bytes_slice(b->bytes));
    return meter.may_be_long;
}

enum queue_body_adapted queue_body_adapt(struct queue_body *b, const struct body_hash *hash, size_t skip,
                                         bool seven_bit, enum queue_body_use use,
                                         void (*done)(struct queue_body *b, int status))
{
    if (b->is_adapted && b->seven_bit == seven_bit)
        return BODY_SAME;
    bool was_converted = queue_body_outgoing(b) != b;
    converted_free(b);
    b->is_adapted = true;
    b->seven_bit = seven_bit;
    if (!seven_bit && !may_have_long_line(b))
        return was_converted ? BODY_CHANGED : BODY_SAME;

    struct body_reader *r = mem_alloc(sizeof *r);
    b->converted = mem_alloc(sizeof *b->converted);
    *b->converted = (struct queue_body){
        .rest.get = converted_rest_get, .stored = b, .all = b->all, .reader = r, .done = done, .more = b->more};
    *r = (struct body_reader){.all = b->all,
                              .body = b->converted,
                              .hash = *hash,
                              .size = b->bytes->n + b->rest.n,
                              .piece.octets = bytes_ref(b->bytes),
                              .use = use,
                              .looks = true,
                              .stored_beginning = bytes_ref(b->bytes),
                              .skip = skip,
                              .seven_bit = seven_bit,
                              .scans = true};
    read_begin(r, 0);
    return BODY_CONVERTING;
}

struct queue_body *queue_body_outgoing(struct queue_body *b)
{
    return b->converted && b->converted->bytes ? b->converted : b;
}

bool queue_body_is_7bit(const struct queue_body *b)
{
    return b->is_adapted && b->seven_bit && !b->stays_8bit;
}

/* ---- life ---- */

void queue_body_init(struct queue_body *b, struct queue_bodies *all, struct bytes *kept,
                     void (*more)(struct queue_body *b, int status))
{
    *b = (struct queue_body){.bytes = kept, .rest.get = rest_get, .all = all, .more = more};
}

void queue_body_close(struct queue_body *b)
{
    converted_free(b);
    reading_end(b);
}
