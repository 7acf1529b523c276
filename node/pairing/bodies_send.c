/* The sender of message bodies (bodies.h). Main loop; bodies are read on the threads of pair_job_work.
 *
 *   batch: domain, then blob records        piece: domain, hash, size, offset, bytes */
#include "base/clock.h"
#include "node/pairing/bodies.h"
#include "node/core/runtime/body_source.h"

enum { CALL_MS = 35000, SLOW_BYTES_PER_MS = 64, FETCH_MS = 20000, PAUSE_STEP_MS = 250, READERS = 8 };

/* Waits until the bytes of the earlier calls are within the rate, which `poll` may change. */
static int pace(struct pair_sender *s)
{
    for (;;) {
        int rc = s->poll ? s->poll(s) : 0;
        const int64_t now_us = clock_steady_us();
        const int64_t left_us = s->rate ? s->paced_us + (int64_t)(s->unpaced_bytes * 1000000 / s->rate) - now_us : 0;
        if (rc || left_us < 1000) {
            s->paced_us = now_us + (left_us > 0 && !rc ? left_us : 0);
            s->unpaced_bytes = 0;
            return rc;
        }
        if (frame_sleep(s->job, left_us / 1000 < PAUSE_STEP_MS ? (unsigned)(left_us / 1000) : PAUSE_STEP_MS))
            return ERR_CANCELED;
        s->slept_us += clock_steady_us() - now_us;
    }
}

int pair_sender_call(struct pair_sender *sender, const char *method, struct slice request, struct buf *reply,
                     struct err_detail *e)
{
    AUTO(pair_call) call = {.cluster = sender->cluster, .method = method, .request = request, .to_leader = true};
    int rc = pace(sender);
    const int64_t left_ms = sender->deadline_ms ? sender->deadline_ms - clock_steady_ms()
                                                : CALL_MS + (int64_t)(request.n / SLOW_BYTES_PER_MS);
    if (rc || left_ms <= 0)
        return rc ? rc : ERR_TIMEOUT;
    call.timeout_ms = (unsigned)left_ms;
    rc = pair_job_call(sender->job, &call);
    if (call.answered) {
        sender->sent_bytes += request.n;
        sender->unpaced_bytes = request.n;
    }
    if (rc == 0)
        buf_append_slice(reply, buf_slice(&call.reply));
    if (rc == ERR_CANCELED && call.answered) /* the peer's node is stopping, not this one */
        rc = ERR_UNAVAILABLE;
    return rc ? err_set(e, rc, "%s%s", call.answered ? "the other cluster reports: " : "",
                        call.why.text[0] ? call.why.text : err_text(rc))
              : 0;
}

/* ---- reading ---- */

static int range_append(struct services *s, const struct body_hash *hash, uint64_t from, uint64_t end, struct buf *out)
{
    while (from < end) {
        struct blob_range range = {0};
        struct body_get get = {.hash = *hash, .from = from, .deadline_ms = clock_steady_ms() + FETCH_MS};
        int rc = blob_range_read(s->blobs, hash, from, end - from, &range);
        if (rc)
            rc = body_source_wait(s, &get, end - from, &range);
        if (rc)
            return rc;
        const uint64_t last = range.at + range.octets->n < end ? range.at + range.octets->n : end;
        const bool has_start = range.at <= from && from < last;
        if (has_start)
            buf_append(out, range.octets->p + (from - range.at), last - from);
        bytes_unref(&range.octets);
        if (!has_start)
            return ERR_CORRUPT;
        from = last;
    }
    return 0;
}

static int record_read(struct services *s, const struct mirror_body *body, struct bytes **record_r)
{
    struct err_detail logged;
    AUTO_BUF text = {};
    if (blob_record_read(s->blobs, &body->hash, record_r) == 0)
        return 0;
    int rc = s->cold ? s->cold->record(s->cold, &body->hash, false, record_r, &logged) : ERR_NOTFOUND;
    if (rc != ERR_NOTFOUND)
        return rc;
    rc = range_append(s, &body->hash, 0, body->size, &text);
    if (rc == 0)
        *record_r = blob_encode(&body->hash, buf_slice(&text));
    return rc;
}

static int read_failure(struct services *s, const struct mirror_body *body, int status, struct err_detail *e)
{
    char name[2 * BODY_HASH_SIZE + 1];
    struct store_view *v;
    struct store_content content;
    if (store_view_open(s->store, &v))
        return ERR_UNAVAILABLE;
    const int rc = store_content_get(v, &body->hash, &content);
    store_view_close(&v);
    hex_encode(slice_make(body->hash.b, BODY_HASH_SIZE), name);
    if (rc)
        return err_set(e, ERR_STALE, "a message was deleted while it was being sent");
    if (status == ERR_NOTFOUND || status == ERR_CORRUPT)
        return err_set(e, ERR_CORRUPT, "the message body %s is missing or corrupt %s; restore it from a backup", name,
                       content.pack ? "in the bucket" : "on all nodes");
    return err_set(e, ERR_UNAVAILABLE, "cannot read the message body %s from %s: %s", name,
                   content.pack ? "the bucket" : "another node", err_text(status));
}

/* ---- large bodies ---- */

struct piece {
    struct services *services;
    const struct mirror_body *body;
    uint64_t from, end;
    struct buf request;
    int status;
};

static void piece_read(void *arg)
{
    struct piece *p = arg;
    p->status = range_append(p->services, &p->body->hash, p->from, p->end, &p->request);
    if (p->status != ERR_UNAVAILABLE || !body_is_cold(p->services, &p->body->hash))
        return;
    struct bytes *record = NULL; /* the read of a range does not tell a lost pack from an outage */
    if (record_read(p->services, p->body, &record) == ERR_CORRUPT)
        p->status = ERR_CORRUPT;
    bytes_unref(&record);
}

/* About a second's worth, in whole blocks. */
static uint64_t call_bytes(const struct pair_sender *s)
{
    return s->rate && s->rate < PAIR_BATCH_BYTES ? (s->rate + BLOB_BLOCK - 1) / BLOB_BLOCK * BLOB_BLOCK
                                                 : PAIR_BATCH_BYTES;
}

static int pieces_send(struct pair_sender *s, const struct mirror_body *body, struct buf *receipts,
                       struct err_detail *e)
{
    struct piece p = {.services = s->job->services, .body = body};
    int rc = 0;
    for (; rc == 0 && p.from < body->size; p.from = p.end) {
        p.end = body->size - p.from > call_bytes(s) ? p.from + call_bytes(s) : body->size;
        buf_clear(&p.request);
        buf_put_bytes(&p.request, s->domain);
        buf_append(&p.request, body->hash.b, BODY_HASH_SIZE);
        buf_put_u64(&p.request, body->size);
        buf_put_u64(&p.request, p.from);
        rc = pair_job_work(s->job, 1, piece_read, &p);
        if (rc == 0)
            rc = p.status ? read_failure(p.services, body, p.status, e)
                          : pair_sender_call(s, PAIR_METHOD_PIECE, buf_slice(&p.request), receipts, e);
    }
    buf_close(&p.request);
    return rc;
}

/* ---- batches ---- */

struct batch {
    struct services *services;
    size_t count;
    uint64_t bytes;
    _Atomic size_t next;
    struct {
        const struct mirror_body *body;
        struct bytes *record;
        int status;
    } items[MIRROR_PAGE_ITEMS];
};

/* On several threads, because each cold body is a request to the bucket. */
static void batch_read(void *arg)
{
    struct batch *b = arg;
    for (size_t i = b->next++; i < b->count; i = b->next++) {
        b->items[i].status = record_read(b->services, b->items[i].body, &b->items[i].record);
        if (b->items[i].status)
            b->next = b->count;
    }
}

static int batch_send(struct pair_sender *s, struct batch *b, struct buf *receipts, struct err_detail *e)
{
    AUTO_BUF request = {};
    int rc = pair_job_work(s->job, b->count < READERS ? (unsigned)b->count : READERS, batch_read, b);
    buf_put_bytes(&request, s->domain);
    for (size_t i = 0; i < b->count; i++) {
        if (rc == 0 && b->items[i].status)
            rc = read_failure(b->services, b->items[i].body, b->items[i].status, e);
        buf_put_bytes(&request, bytes_slice(b->items[i].record));
        bytes_unref(&b->items[i].record);
    }
    if (rc == 0)
        rc = pair_sender_call(s, PAIR_METHOD_BODIES, buf_slice(&request), receipts, e);
    b->next = b->count = b->bytes = 0;
    return rc;
}

int pair_bodies_send(struct pair_sender *sender, const struct mirror_body *bodies, size_t count, struct buf *receipts,
                     struct err_detail *e)
{
    struct batch b = {.services = sender->job->services};
    int rc = 0;
    ENSURE(count <= MIRROR_PAGE_ITEMS);
    /* A page ends with its largest body. That goes first, or the other receipts could expire while it travels. */
    for (size_t i = count; i-- > 0 && rc == 0;)
        if (bodies[i].size > PAIR_BATCH_BYTES)
            rc = pieces_send(sender, &bodies[i], receipts, e);
    for (size_t i = 0; i < count && rc == 0; i++) {
        if (bodies[i].size <= PAIR_BATCH_BYTES) {
            b.items[b.count++].body = &bodies[i];
            b.bytes += bodies[i].size;
        }
        if (b.count && (b.bytes >= call_bytes(sender) || i + 1 == count))
            rc = batch_send(sender, &b, receipts, e);
    }
    return rc;
}
