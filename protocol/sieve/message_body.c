/* The transforms of the body test (RFC 5173 5). Each string is a range of the message, which the summary gives, and a way to decode
 * it. One thread at a time. */
#include "protocol/sieve/message_internal.h"

#include "base/err.h"
#include "base/trim.h"
#include "protocol/mime/readable.h"

enum { DELIMITER_LINE_MAX = 2048 }; /* bytes held back at the end of a preamble */

enum decoding {
    DECODE_NONE,
    DECODE_TRANSFER, /* Content-Transfer-Encoding only */
    DECODE_CHARSET,  /* and the charset */
    DECODE_TEXT,     /* and HTML or format=flowed */
    DECODE_PREAMBLE, /* the range ends with a delimiter line, which is not part of the string */
    DECODE_EPILOGUE, /* the range starts with one */
};

struct segment {
    uint64_t at, n;
    enum decoding decoding;
    uint32_t part;
};

struct sieve_body {
    struct sieve_view *view;
    struct buf segments; /* those that are not open yet, in message order */
    bool is_open, is_raw;
    struct segment current; /* the range shrinks as it is read */
    struct readable readable;
    struct transfer transfer;
    struct buf out;
    size_t given; /* preamble: bytes of `out` in the last piece */
    enum { BEFORE_DELIMITER, IN_DELIMITER, AFTER_DELIMITER } epilogue;
};

/* ---- which strings there are ---- */

static void segment_add(struct sieve_body *b, uint32_t part, uint64_t at, uint64_t end, enum decoding decoding)
{
    struct segment s = {at, end > at ? end - at : 0, decoding, part};
    buf_append(&b->segments, &s, sizeof(s));
}

static bool is_text(const struct mime_record *r)
{
    return slice_eq(r->type, SLICE_LITERAL("text"));
}

static bool is_xhtml(const struct mime_record *r)
{
    return slice_eq(r->type, SLICE_LITERAL("application")) && slice_eq(r->subtype, SLICE_LITERAL("xhtml+xml"));
}

/* "" matches every part, "type" all its subtypes, and "type/subtype" that one (RFC 5173 5.2). */
static bool type_matches(const struct mime_record *r, const struct slice *types, size_t n)
{
    for (size_t i = 0; i < n && i < SIEVE_BODY_TYPES_MAX; i++) {
        struct slice t = types[i];
        if (t.n == 0 || slice_ieq(t, r->type))
            return true;
        if (t.n > r->type.n && t.p[r->type.n] == '/' && slice_istarts(t, r->type) &&
            slice_ieq(slice_from(t, r->type.n + 1), r->subtype))
            return true;
    }
    return false;
}

/* A multipart contributes its preamble and epilogue, and a message part the header of the message in it. */
static void content_add(struct sieve_body *b, uint32_t part, const struct slice *types, size_t type_n)
{
    const struct sieve_part *parts = b->view->message->parts;
    const struct mime_record *r = &parts[part].record, *child = r->child_n ? &parts[part + 1].record : NULL;
    bool wanted = type_matches(r, types, type_n);
    uint64_t end = r->body_at + r->body_n;

    if (!child) {
        if (wanted)
            segment_add(b, part, r->body_at, end, is_text(r) || r->charset.n ? DECODE_CHARSET : DECODE_TRANSFER);
        return;
    }
    if (wanted && r->kind == MIME_MULTIPART)
        segment_add(b, part, r->body_at, child->header_at, DECODE_PREAMBLE);
    else if (wanted)
        segment_add(b, part, child->header_at, child->body_at - (child->header_n < 2 ? 0 : 2), DECODE_NONE);
    for (uint32_t i = part + 1; i < parts[part].end; i = parts[i].end) {
        content_add(b, i, types, type_n);
        child = &parts[i].record;
    }
    if (wanted && r->kind == MIME_MULTIPART && child->body_at + child->body_n < end)
        segment_add(b, part, child->body_at + child->body_n, end, DECODE_EPILOGUE);
}

static void text_add(struct sieve_body *b, uint32_t part)
{
    const struct mime_record *r = &b->view->message->parts[part].record;

    if (r->kind == MIME_LEAF && (is_text(r) || is_xhtml(r)))
        segment_add(b, part, r->body_at, r->body_at + r->body_n, DECODE_TEXT);
}

static struct sieve_body *body_new(struct sieve_view *v)
{
    struct sieve_body *b = mem_zalloc(sizeof(*b));
    b->view = v;
    return b;
}

struct sieve_body *sieve_body_new(struct sieve_view *v, enum sieve_transform transform, const struct slice *types,
                                  size_t type_n)
{
    const struct sieve_message *m = v->message;
    struct sieve_body *b = body_new(v);

    b->is_raw = transform == SIEVE_BODY_RAW;
    if (!m->has_body)
        return b;
    if (transform == SIEVE_BODY_CONTENT)
        content_add(b, 0, types, type_n);
    else if (transform == SIEVE_BODY_RAW && m->parts[0].record.body_at < m->size)
        segment_add(b, 0, m->parts[0].record.body_at, m->size, DECODE_NONE);
    for (uint32_t part = 0; transform == SIEVE_BODY_TEXT && part < m->part_n; part++)
        text_add(b, part);
    return b;
}

struct sieve_body *sieve_body_new_part(struct sieve_view *v, uint32_t part)
{
    struct sieve_body *b = body_new(v);

    ENSURE(part < v->message->part_n);
    text_add(b, part);
    return b;
}

bool sieve_body_is_raw(const struct sieve_body *b)
{
    return b->is_raw;
}

/* ---- decoding ---- */

/* The summary drops parameters once long fields have used up its budget. The part's header still has the charset. */
static int charset_restore(struct sieve_body *b, struct mime_record *r)
{
    const struct sieve_header *h;
    if (r->charset.n > 0 || (b->current.decoding != DECODE_CHARSET && b->current.decoding != DECODE_TEXT))
        return 0;
    int status = sieve_part_header(b->view, b->current.part, &h);
    if (status)
        return status;
    struct sieve_fields types = sieve_header_fields(h, SLICE_LITERAL("content-type"));
    for (size_t i = 0; i < types.n && r->charset.n == 0; i++)
        r->charset = mime_value_param(sieve_field_mime(types.v[i]), "charset");
    return 0;
}

static int segment_open(struct sieve_body *b)
{
    struct slice segments = buf_slice(&b->segments);
    ENSURE(segments.n >= sizeof(b->current));
    memcpy(&b->current, segments.p, sizeof(b->current));
    struct mime_record r = b->view->message->parts[b->current.part].record;
    int status = charset_restore(b, &r);
    if (status)
        return status;
    buf_consume(&b->segments, sizeof(b->current));
    b->is_open = true;
    b->given = 0;
    b->epilogue = BEFORE_DELIMITER;
    buf_clear(&b->out);

    if (b->current.decoding == DECODE_TRANSFER)
        transfer_open(&b->transfer, r.encoding);
    if (b->current.decoding == DECODE_CHARSET) {
        r.subtype = SLICE_LITERAL("plain");
        r.param_n = 0;
        r.params.n = 0;
    } else if (is_xhtml(&r)) {
        r.subtype = SLICE_LITERAL("html");
    }
    if (b->current.decoding == DECODE_CHARSET || b->current.decoding == DECODE_TEXT)
        readable_init(&b->readable, &r);
    return 0;
}

static struct slice line_end_trim(struct slice s)
{
    s.n -= s.n > 0 && s.p[s.n - 1] == '\n';
    s.n -= s.n > 0 && s.p[s.n - 1] == '\r';
    return s;
}

/* The line end before a delimiter belongs to the delimiter (RFC 2046 5.1.1). */
static struct slice preamble_decode(struct sieve_body *b, struct slice in, bool last)
{
    buf_consume(&b->out, b->given);
    buf_append_slice(&b->out, in);
    struct slice held = buf_slice(&b->out);
    if (!last) {
        b->given = held.n > DELIMITER_LINE_MAX ? held.n - DELIMITER_LINE_MAX : 0;
        return slice_first(held, b->given);
    }
    held = line_end_trim(held);
    return line_end_trim(slice_first(held, last_part_start(held, '\n')));
}

static struct slice epilogue_decode(struct sieve_body *b, struct slice in)
{
    for (; in.n > 0 && b->epilogue != AFTER_DELIMITER; in = slice_from(in, 1)) {
        if (in.p[0] == '-')
            b->epilogue = IN_DELIMITER;
        else if (in.p[0] == '\n' && b->epilogue == IN_DELIMITER)
            b->epilogue = AFTER_DELIMITER;
    }
    return in;
}

static struct slice decode(struct sieve_body *b, struct slice in, bool last)
{
    switch (b->current.decoding) {
    case DECODE_TRANSFER:
        buf_clear(&b->out);
        transfer_feed(&b->transfer, in, &b->out);
        if (last)
            transfer_end(&b->transfer, &b->out);
        return buf_slice(&b->out);
    case DECODE_CHARSET:
    case DECODE_TEXT:
        return readable_feed(&b->readable, in, last ? READABLE_LAST : READABLE_MORE);
    case DECODE_PREAMBLE:
        return preamble_decode(b, in, last);
    case DECODE_EPILOGUE:
        return epilogue_decode(b, in);
    case DECODE_NONE:
        break;
    }
    return in;
}

static void decoders_close(struct sieve_body *b)
{
    readable_close(&b->readable);
    transfer_close(&b->transfer);
}

int sieve_body_next(struct sieve_body *b, struct sieve_piece *piece_r)
{
    struct segment *s = &b->current;
    struct slice in = SLICE_LITERAL("");

    *piece_r = (struct sieve_piece){.done = !b->is_open && buf_len(&b->segments) == 0};
    if (piece_r->done)
        return 0;
    int status = 0;
    if (!b->is_open) {
        decoders_close(b); /* only now, because the last piece pointed into them */
        status = segment_open(b);
    }
    if (status == 0 && s->n > 0)
        status = sieve_view_read(b->view, s->at, s->n < SIEVE_BODY_PIECE ? s->n : SIEVE_BODY_PIECE, &in);
    if (status)
        return status;
    s->at += in.n;
    s->n -= in.n;
    b->is_open = s->n > 0;
    piece_r->last = !b->is_open;
    piece_r->read = in.n;
    piece_r->text = decode(b, in, piece_r->last);
    return 0;
}

void sieve_body_skip(struct sieve_body *b)
{
    b->is_open = false;
}

void sieve_body_free(struct sieve_body **bp)
{
    struct sieve_body *b = PTR_TAKE(*bp);
    if (!b)
        return;
    decoders_close(b);
    buf_close(&b->segments);
    buf_close(&b->out);
    mem_free(b);
}
