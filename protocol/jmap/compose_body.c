/* The second step of composing a message (compose.h): chooses the transfer encoding of each part, and streams its body. Pure. */
#include "protocol/jmap/compose.h"

#include "base/base64.h"
#include "protocol/mime/fold.h"
#include "protocol/mime/quoted_printable.h"

enum {
    PIECE_BYTES = 32 << 10, /* of input that is encoded at once */
    LINE_BYTES = 57,        /* 76 characters of base64 (RFC 2045 section 6.8) */
};

enum encoding { SEVEN_BIT, EIGHT_BIT, QUOTED_PRINTABLE, BASE64 };

struct encoder {
    const struct jmap_draft_io *io;
    enum encoding encoding;
    struct qp_encoder quoted;
    struct buf held; /* base64: less than a line */
    struct buf out;
};

static bool flush(struct encoder *e)
{
    bool goes_on = buf_len(&e->out) == 0 || e->io->write(e->io->arg, buf_slice(&e->out));
    buf_truncate(&e->out, 0);
    return goes_on;
}

/* Writes the held lines that have at least `min` bytes. */
static void base64_lines_write(struct encoder *e, size_t min)
{
    while (buf_len(&e->held) >= min) {
        struct slice line = slice_first(buf_slice(&e->held), LINE_BYTES);
        base64_encode(line, &e->out);
        buf_append_str(&e->out, "\r\n");
        buf_consume(&e->held, line.n);
    }
}

static bool encode(void *encoder, struct slice in)
{
    struct encoder *e = encoder;
    for (; in.n > 0; in = slice_from(in, PIECE_BYTES)) {
        struct slice piece = slice_first(in, PIECE_BYTES);
        if (e->encoding == QUOTED_PRINTABLE)
            qp_encoder_feed(&e->quoted, piece, &e->out);
        else
            buf_append_slice(e->encoding == BASE64 ? &e->held : &e->out, piece);
        base64_lines_write(e, LINE_BYTES);
        if (!flush(e))
            return false;
    }
    return true;
}

/* With CRLF for each line end (RFC 2046 section 4.1.1). */
static bool text_encode(struct encoder *e, struct slice text)
{
    AUTO_BUF lines = {};
    bool goes_on = true;
    for (size_t i = 0; i < text.n && goes_on; i++) {
        if (text.p[i] == '\n' && (i == 0 || text.p[i - 1] != '\r'))
            buf_append_byte(&lines, '\r');
        buf_append_byte(&lines, text.p[i]);
        if (buf_len(&lines) >= PIECE_BYTES || i + 1 == text.n) {
            goes_on = encode(e, buf_slice(&lines));
            buf_truncate(&lines, 0);
        }
    }
    return goes_on;
}

/* A message must end with a line break. If its text does not, a soft one keeps the text as it is. */
static enum encoding text_encoding(struct slice text, bool ends_message)
{
    size_t escaped = 0, column = 0;
    bool is_long = false;
    for (size_t i = 0; i < text.n; i++) {
        uint8_t c = text.p[i];
        bool is_break = c == '\n' || (c == '\r' && i + 1 < text.n && text.p[i + 1] == '\n');
        escaped += c > '~' || (c < ' ' && c != '\t' && !is_break);
        column = is_break ? 0 : column + 1;
        is_long |= column > MIME_LINE_MAX;
    }
    if (escaped > text.n / 6) /* each takes two more bytes, and base64 a third more in all */
        return BASE64;
    return escaped || is_long || (ends_message && column > 0) ? QUOTED_PRINTABLE : SEVEN_BIT;
}

static bool leaf_write(struct encoder *e, const struct jmap_draft_leaf *leaf, bool ends_message)
{
    static const char *const names[] = {"7bit", "8bit", "quoted-printable", "base64"};
    bool is_text = leaf->kind == JMAP_LEAF_TEXT && !leaf->blob.n;
    e->encoding = is_text                           ? text_encoding(leaf->value, ends_message)
                  : leaf->kind == JMAP_LEAF_MESSAGE ? EIGHT_BIT
                                                    : BASE64;
    buf_printf(&e->out, "Content-Transfer-Encoding: %s\r\n\r\n", names[e->encoding]);
    bool goes_on = leaf->blob.n                    ? e->io->read(e->io->arg, leaf->blob, encode, e)
                   : leaf->kind == JMAP_LEAF_OTHER ? encode(e, leaf->value)
                                                   : text_encode(e, leaf->value);
    base64_lines_write(e, 1);
    qp_encoder_end(&e->quoted, ends_message, &e->out);
    return goes_on;
}

bool jmap_draft_write(const struct jmap_draft *d, const struct jmap_draft_io *io)
{
    struct encoder e = {.io = io};
    struct slice frame = buf_slice(&d->frame);
    size_t at = 0;
    bool goes_on = true;
    for (size_t i = 0; i < d->leaf_n && goes_on; i++) {
        buf_append(&e.out, frame.p + at, d->leaves[i].at - at);
        at = d->leaves[i].at;
        goes_on = leaf_write(&e, &d->leaves[i], at == frame.n);
    }
    buf_append_slice(&e.out, slice_from(frame, at));
    goes_on = goes_on && flush(&e);
    buf_close(&e.held);
    buf_close(&e.out);
    return goes_on;
}
