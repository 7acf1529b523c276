/* The body of a new Email. On the request's coroutine. */
#include "node/frontend/jmap/incoming.h"

#include "base/trim.h"
#include "protocol/jmap/message.h"
#include "protocol/mime/date.h"
#include "protocol/mime/text.h"
#include "protocol/session.h"

enum {
    PIECE_BYTES = 64 << 10, /* that are repaired between two yields */
    HEADER_BYTES = 64 << 10 /* that a survey looks at */
};

/* ---- writing ---- */

/* IMAP can return a bare CR or LF, so those alone are no reason to convert a part. */
static struct mime_binary_scanner *repair_begin(struct mime_repair *repair, unsigned flags)
{
    struct mime_binary_scanner *scanner = mime_binary_scanner_new(MIME_BYTES_NUL);
    mime_repair_init(repair, flags, scanner);
    return scanner;
}

int jmap_incoming_begin(struct jmap_call *c, unsigned flags, struct jmap_incoming *m_r)
{
    *m_r = (struct jmap_incoming){0};
    m_r->scanner = repair_begin(&m_r->repair, flags);
    return jmap_body_begin(c, 0, &m_r->body);
}

static bool repaired_feed(struct jmap_incoming *m)
{
    bool fits = jmap_body_feed(&m->body, buf_slice(&m->repaired));
    buf_truncate(&m->repaired, 0);
    return fits;
}

bool jmap_incoming_feed(void *message, struct slice bytes)
{
    struct jmap_incoming *m = message;
    for (; bytes.n > 0; bytes = slice_from(bytes, PIECE_BYTES)) {
        mime_repair_feed(&m->repair, slice_first(bytes, PIECE_BYTES), &m->repaired);
        if (!repaired_feed(m) || !jmap_yield(m->body.call))
            return false;
    }
    return true;
}

int jmap_incoming_end(struct jmap_incoming *m, bool converts)
{
    mime_repair_end(&m->repair, &m->repaired);
    if (!repaired_feed(m))
        return ERR_TOOBIG;
    const struct mime_binary_plan *plan = mime_binary_scanner_end(m->scanner);
    if (converts && plan->incomplete)
        return ERR_INVALID;
    if (converts && plan->n > 0)
        jmap_backend(m->body.call)->ops->body_convert(m->body.in, mime_binary_encoder_new(plan, 0, plan->header_n));
    return 0;
}

void jmap_incoming_close(struct jmap_incoming *m)
{
    jmap_body_close(&m->body);
    mime_repair_close(&m->repair);
    mime_binary_scanner_free(&m->scanner);
    buf_close(&m->repaired);
}

/* ---- the survey ---- */

struct surveyor {
    struct jmap_call *call;
    struct jmap_survey *survey;
    struct mime_repair repair;
    struct buf pending; /* input that the repair has not put out yet */
    struct buf repaired, header;
};

static void repaired_compare(struct surveyor *s)
{
    struct slice out = buf_slice(&s->repaired);
    buf_append_slice(&s->header, slice_first(out, HEADER_BYTES - buf_len(&s->header)));
    s->survey->needs_repair |= !slice_eq(out, slice_first(buf_slice(&s->pending), out.n));
    buf_consume(&s->pending, s->survey->needs_repair ? buf_len(&s->pending) : out.n);
    buf_truncate(&s->repaired, 0);
}

static bool piece_survey(void *arg, struct slice bytes)
{
    struct surveyor *s = arg;
    for (; bytes.n > 0 && jmap_yield(s->call); bytes = slice_from(bytes, PIECE_BYTES)) {
        struct slice piece = slice_first(bytes, PIECE_BYTES);
        s->survey->has_nul |= slice_find(piece, 0) < piece.n;
        buf_append_slice(&s->pending, piece);
        mime_repair_feed(&s->repair, piece, &s->repaired);
        repaired_compare(s);
    }
    return bytes.n == 0;
}

/* The date follows the last semicolon (RFC 5322 section 3.6.7). */
static bool received_parse(struct slice value, int64_t *ms_r)
{
    struct mime_date date = {0};
    const size_t at = last_part_start(value, ';');
    bool has_date = at > 0 && mime_date_parse(slice_from(value, at), &date);
    *ms_r = date.ms;
    return has_date;
}

static void header_survey(struct slice header, struct jmap_survey *survey)
{
    struct header_field field;
    struct slice bom = SLICE_LITERAL("\xef\xbb\xbf");
    survey->is_message = jmap_is_message(slice_from(header, slice_istarts(header, bom) ? bom.n : 0));
    for (size_t at = 0; header_next(header, &at, &field);) {
        if (slice_ieq(field.name, SLICE_LITERAL("Received"))) {
            survey->has_received = received_parse(field.value, &survey->received_ms);
            return;
        }
    }
}

int jmap_blob_survey(struct jmap_call *c, const struct jmap_blob *blob, struct jmap_survey *survey_r)
{
    struct surveyor s = {.call = c, .survey = survey_r};
    struct mime_binary_scanner *scanner = repair_begin(&s.repair, 0);
    *survey_r = (struct jmap_survey){0};
    int rc = jmap_blob_read(c, blob, piece_survey, &s);
    mime_repair_end(&s.repair, &s.repaired);
    repaired_compare(&s);
    survey_r->needs_repair |= buf_len(&s.pending) > 0;
    header_survey(buf_slice(&s.header), survey_r);
    mime_repair_close(&s.repair);
    mime_binary_scanner_free(&scanner);
    buf_close(&s.pending);
    buf_close(&s.repaired);
    buf_close(&s.header);
    return rc;
}
