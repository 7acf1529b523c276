#include "node/transport/delivery/sieve/blob.h"

#include "protocol/mime/idn.h"
#include "protocol/mime/text.h"

enum { SPOOL_FROM = 2 << 20 }; /* packed bytes from which a new message is written to a spool file */

/* ---- reading ---- */

static int piece_load(struct sieve_blob *b, uint64_t at)
{
    struct bytes *packed;
    uint64_t next;
    bytes_unref(&b->piece);
    b->piece_at = at - at % BLOB_BLOCK;
    if (b->record)
        return blob_decode_block(bytes_slice(b->record), at, &b->piece);
    int rc = blob_draft_read(b->draft, b->piece_at, &packed, &next);
    if (rc)
        return rc;
    rc = blob_piece_unpack(bytes_slice(packed), &b->piece);
    bytes_unref(&packed);
    return rc;
}

static int read_at(void *arg, uint64_t at, struct slice *bytes_r)
{
    struct sieve_blob *b = arg;
    bool loaded = b->piece && at >= b->piece_at && at - b->piece_at < b->piece->n;
    int rc = loaded ? 0 : piece_load(b, at);
    if (rc)
        return rc;
    *bytes_r = slice_from(bytes_slice(b->piece), (size_t)(at - b->piece_at));
    return bytes_r->n ? 0 : ERR_CORRUPT;
}

struct sieve_reader sieve_blob_reader(struct sieve_blob *b)
{
    return (struct sieve_reader){read_at, b};
}

void sieve_blob_range_read(struct bytes *record, struct blob_draft *draft, uint64_t at, uint64_t n, struct buf *out)
{
    struct sieve_blob blob = {.record = record, .draft = draft};
    struct slice bytes;
    while (buf_len(out) < n && read_at(&blob, at + buf_len(out), &bytes) == 0)
        buf_append_slice(out, slice_first(bytes, n - buf_len(out)));
    bytes_unref(&blob.piece);
    if (buf_len(out) < n)
        buf_clear(out);
}

/* The header is searched from its start each time, so the amount read doubles between searches. */
static int header_load(struct sieve_blob *b)
{
    for (size_t want = 4096;; want *= 2) {
        while (buf_len(&b->header) < want && buf_len(&b->header) < b->size) {
            struct slice bytes;
            int rc = read_at(b, buf_len(&b->header), &bytes);
            if (rc)
                return rc;
            buf_append_slice(&b->header, slice_first(bytes, want - buf_len(&b->header)));
        }
        size_t n = buf_len(&b->header);
        if (n == b->size || n >= SIEVE_HEADER_MAX || header_length(buf_slice(&b->header)) < n)
            return 0;
    }
}

int sieve_blob_parse(struct sieve_blob *b)
{
    if (b->message)
        return 0;
    int rc = header_load(b);
    if (rc == 0)
        b->message = sieve_message_new(buf_slice(&b->header), b->size, b->summary);
    return rc;
}

/* ---- building ---- */

static void build_begin(struct sieve_blob *b)
{
    b->stage = stage_new(0, NULL);
    b->size = buf_len(&b->front) + (b->source ? b->source->size - b->source_at : 0);
}

void sieve_blob_init_generated(struct sieve_blob *b, struct buf *text, unsigned skip)
{
    *b = (struct sieve_blob){.front = *text, .skip = skip, .eight = !idn_is_ascii(buf_slice(text))};
    *text = (struct buf){0};
    build_begin(b);
}

static void field_move(struct slice line, struct buf *from, struct buf *to)
{
    const struct slice header = buf_slice(from);
    struct header_field f;
    for (size_t at = 0; header_next(header, &at, &f);) {
        if (!slice_eq(f.line, line))
            continue;
        struct buf rest = {0};
        size_t start = (size_t)(f.line.p - header.p);
        buf_append_slice(to, line);
        buf_append_slice(&rest, slice_first(header, start));
        buf_append_slice(&rest, slice_from(header, start + line.n));
        buf_close(from);
        *from = rest;
        return;
    }
}

/* addheader inserts above our fields, which must stay first to be left out of outbound mail. */
static void own_fields_raise(struct sieve_blob *b, struct buf *header)
{
    struct slice ours = slice_first(buf_slice(&b->source->header), b->source->skip);
    struct header_field f;
    for (size_t at = 0; header_next(ours, &at, &f);)
        field_move(f.line, header, &b->front);
    b->skip = (unsigned)buf_len(&b->front);
    buf_append_slice(&b->front, buf_slice(header));
}

void sieve_blob_init_edited(struct sieve_blob *b, struct sieve_blob *source, struct buf *header)
{
    *b = (struct sieve_blob){.source = source,
                             .source_at = sieve_message_header(source->message).n,
                             .utf8 = source->utf8,
                             .eight = source->eight,
                             .binary = source->binary};
    own_fields_raise(b, header);
    buf_close(header);
    b->verdict = verdict_of_summary(source->summary);
    verdict_header_edited(&b->verdict, sieve_message_header(source->message), buf_slice(&b->front));
    build_begin(b);
}

static bool source_has_more(const struct sieve_blob *b)
{
    return b->source && b->source_at < b->source->size;
}

static int front_fill(struct sieve_blob *b)
{
    while (buf_len(&b->front) < BLOB_BLOCK && source_has_more(b)) {
        struct slice bytes;
        int rc = read_at(b->source, b->source_at, &bytes);
        if (rc)
            return rc;
        bytes = slice_first(bytes, BLOB_BLOCK - buf_len(&b->front));
        buf_append_slice(&b->front, bytes);
        b->source_at += bytes.n;
    }
    return 0;
}

static int spool(struct sieve_blob *b, struct blob_log *log)
{
    struct blob_encoder blocks;
    if (!b->draft && stage_held(b->stage) < SPOOL_FROM)
        return 0;
    if (!b->draft)
        b->draft = blob_draft_new(log);
    stage_blocks_take(b->stage, &blocks);
    return blob_draft_write(b->draft, &blocks);
}

static void build_end(struct sieve_blob *b)
{
    stage_end(b->stage, &b->built);
    stage_free(&b->stage);
    buf_close(&b->front);
    verdict_summary_set(&b->built.summary, &b->verdict);
    b->record = b->built.record;
    b->summary = buf_slice(&b->built.summary);
    if (b->draft)
        blob_draft_end(b->draft, &b->built.name);
}

int sieve_blob_build(struct sieve_blob *b, struct blob_log *log)
{
    int rc = b->size > BLOB_BODY_MAX ? ERR_TOOBIG : front_fill(b);
    if (rc)
        return rc;
    struct slice block = slice_first(buf_slice(&b->front), BLOB_BLOCK);
    if (block.n > 0)
        stage_feed(b->stage, block);
    buf_consume(&b->front, block.n);
    rc = spool(b, log);
    if (rc == 0 && buf_len(&b->front) == 0 && !source_has_more(b))
        build_end(b);
    return rc;
}

void sieve_blob_close(struct sieve_blob *b)
{
    blob_draft_unref(&b->draft);
    sieve_message_free(&b->message);
    buf_close(&b->header);
    bytes_unref(&b->piece);
    buf_close(&b->front);
    stage_free(&b->stage);
    stage_result_close(&b->built);
    *b = (struct sieve_blob){0};
}
