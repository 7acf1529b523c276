/* The second pass of MIME conversion (binary.h): applies the edits of a plan at their offsets. */
#include "protocol/mime/binary.h"

#include "base/base64.h"
#include "base/err.h"
#include "base/mem.h"
#include "protocol/mime/fold.h"
#include "protocol/mime/quoted_printable.h"
#include "protocol/mime/text.h"

enum { LINE_BYTES = 57 }; /* 76 characters of base64 (RFC 2045 6.8) */

struct mime_binary_encoder {
    uint64_t at;     /* input bytes so far */
    struct buf held; /* an incomplete header, or up to LINE_BYTES of a body */
    bool has_lines;  /* of that body */
    struct transfer decoder;
    struct qp_encoder quoted;
    size_t next, n;
    struct mime_binary_edit edits[];
};

/* The label replaces the first Content-Transfer-Encoding field, or is added as the last field. */
static void header_write(const struct mime_binary_edit *edit, struct slice header, struct buf *out)
{
    static const char *const labels[] = {
        [MIME_BINARY_BASE64] = "Content-Transfer-Encoding: base64\r\n",
        [MIME_BINARY_QUOTED_PRINTABLE] = "Content-Transfer-Encoding: quoted-printable\r\n",
        [MIME_BINARY_LABEL_8BIT] = "Content-Transfer-Encoding: 8bit\r\n",
        [MIME_BINARY_LABEL_7BIT] = "Content-Transfer-Encoding: 7bit\r\n",
    };
    const char *label = labels[edit->action];
    struct header_field field;
    size_t at = 0, done = 0;
    bool lacks_version = edit->is_message;

    while (header_next(header, &at, &field)) {
        size_t from = (size_t)(field.line.p - header.p);
        if (slice_ieq(field.name, SLICE_LITERAL("MIME-Version")))
            lacks_version = false;
        if (!slice_ieq(field.name, SLICE_LITERAL("Content-Transfer-Encoding")))
            continue;
        buf_append(out, header.p + done, from - done);
        buf_append_str(out, label);
        label = "";
        done = at;
    }
    buf_append(out, header.p + done, at - done);
    if (lacks_version)
        buf_append_str(out, "MIME-Version: 1.0\r\n");
    buf_append_str(out, label);
    buf_append_slice(out, slice_from(header, at));
}

static void header_feed(struct mime_binary_encoder *e, struct slice in, bool ends, struct buf *out)
{
    const struct mime_binary_edit *edit = &e->edits[e->next];

    buf_append_slice(&e->held, in);
    if (!ends)
        return;
    if (edit->fold) {
        struct buf folded = {0};
        header_fold(buf_slice(&e->held), &folded);
        buf_close(&e->held);
        e->held = folded;
    }
    if (edit->action == MIME_BINARY_FOLD_ONLY)
        buf_append_slice(out, buf_slice(&e->held));
    else
        header_write(edit, buf_slice(&e->held), out);
    buf_clear(&e->held);
}

/* Encodes what is held. The last line's end is left to the delimiter that follows. */
static void line_write(struct mime_binary_encoder *e, struct buf *out)
{
    if (e->has_lines)
        buf_append_str(out, "\r\n");
    e->has_lines = true;
    base64_encode(buf_slice(&e->held), out);
    buf_clear(&e->held);
}

static void base64_feed(struct mime_binary_encoder *e, struct slice in, bool ends, struct buf *out)
{
    while (in.n > 0) {
        if (buf_len(&e->held) == LINE_BYTES)
            line_write(e, out);
        buf_append_slice(&e->held, slice_take(&in, LINE_BYTES - buf_len(&e->held)));
    }
    if (!ends)
        return;
    line_write(e, out);
    e->has_lines = false;
    if (e->edits[e->next].is_last)
        buf_append_str(out, "\r\n");
}

static void body_feed(struct mime_binary_encoder *e, struct slice in, bool ends, struct buf *out)
{
    const struct mime_binary_edit *edit = &e->edits[e->next];

    if (edit->action == MIME_BINARY_BASE64) {
        base64_feed(e, in, ends, out);
        return;
    }
    qp_encoder_feed(&e->quoted, in, out);
    if (ends)
        qp_encoder_end(&e->quoted, edit->is_last, out);
}

/* Escaping only the offending bytes would be shorter, but "=00" can complete a delimiter that no filter has seen. */
static void encoded_body_feed(struct mime_binary_encoder *e, struct slice in, bool ends, struct buf *out)
{
    AUTO_BUF decoded = {};

    e->decoder.kind = e->edits[e->next].decode;
    transfer_feed(&e->decoder, in, &decoded);
    if (ends) {
        transfer_end(&e->decoder, &decoded);
        transfer_close(&e->decoder);
        e->decoder = (struct transfer){0};
    }
    body_feed(e, buf_slice(&decoded), ends, out);
}

/* Takes bytes up to the start of the next edit, the end of its header or the end of its body. Returns how many. */
static size_t edit_feed(struct mime_binary_encoder *e, struct slice in, struct buf *out)
{
    const struct mime_binary_edit *edit = &e->edits[e->next];
    uint64_t body_at = edit->header_at + edit->header_n, end = body_at + edit->body_n;
    uint64_t until = e->at < edit->header_at ? edit->header_at : e->at < body_at ? body_at : end;
    bool ends = in.n >= until - e->at;

    if (ends)
        in.n = (size_t)(until - e->at);
    if (e->at < edit->header_at)
        buf_append_slice(out, in);
    else if (e->at < body_at)
        header_feed(e, in, ends, out);
    else if (edit->decode == TRANSFER_PLAIN)
        body_feed(e, in, ends, out);
    else
        encoded_body_feed(e, in, ends, out);
    e->at += in.n;
    e->next += e->at == end;
    return in.n;
}

struct mime_binary_encoder *mime_binary_encoder_new(const struct mime_binary_plan *plan, uint64_t header_at,
                                                    uint64_t header_n)
{
    struct mime_binary_encoder *e = mem_zalloc(sizeof *e + plan->n * sizeof *e->edits);

    ENSURE(plan->n > 0);
    e->n = plan->n;
    for (size_t i = 0; i < plan->n; i++) {
        struct mime_binary_edit *edit = &e->edits[i];
        *edit = plan->edits[i];
        if (edit->header_at == 0) {
            edit->header_at = header_at;
            edit->header_n = header_n;
        } else {
            edit->header_at = edit->header_at - plan->header_n + header_at + header_n;
        }
    }
    return e;
}

void mime_binary_encoder_feed(struct mime_binary_encoder *e, struct slice in, struct buf *out)
{
    while (in.n > 0 && e->next < e->n)
        in = slice_from(in, edit_feed(e, in, out));
    buf_append_slice(out, in);
}

void mime_binary_encoder_free(struct mime_binary_encoder **ep)
{
    struct mime_binary_encoder *e = PTR_TAKE(*ep);
    if (!e)
        return;
    buf_close(&e->held);
    transfer_close(&e->decoder);
    mem_free(e);
}
