/* The first pass of MIME conversion (binary.h): finds the parts of a message and the bytes that each one holds.
 *
 * Line ends are read as in build.c: CRLF, a bare LF in headers too, and everywhere if the first line ends with one. Delimiters are
 * stricter than there, because binary data may contain anything: the whole line must match (RFC 2046 5.1.1),
 *
 *   "--" boundary ["--"] *LWSP-char CRLF */
#include "protocol/mime/binary.h"

#include "base/split.h"
#include "base/trim.h"
#include "protocol/mime/build.h"
#include "protocol/mime/charset_label.h"
#include "protocol/mime/fold.h"
#include "protocol/mime/text.h"

enum { DELIMITER_MAX = 2 + MIME_BOUNDARY_MAX + 2 + MIME_BINARY_PADDING_MAX + 2 };

enum encoding {
    ENCODING_7BIT,
    ENCODING_8BIT,
    ENCODING_BINARY,
    ENCODING_BASE64,
    ENCODING_QUOTED_PRINTABLE,
    ENCODING_UNKNOWN
};

struct part {
    uint64_t header_at, header_n;
    enum mime_kind kind;
    enum encoding encoding;
    bool is_message;      /* its header is a message's */
    bool is_message_type; /* message/...: base64 is a last resort (RFC 2046 5.2) */
    bool is_report;       /* message/delivery-status and the like: blocks of header fields, which must not be encoded */
    bool is_block;        /* one block of a report: a header without a body */
    bool is_digest, is_global, is_text, is_file, is_wide;
    bool is_signed;  /* multipart/signed, or inside one */
    bool is_covered; /* inside one */
    bool has_children;
    bool fold;                /* its header has a long line, and may be changed */
    uint64_t epilogue_at;     /* after its close delimiter; 0 before that */
    struct buf boundary;      /* empty: it has none, or its close delimiter was seen */
    unsigned bytes;           /* MIME_BYTES_* of its body; of a multipart's preamble or epilogue */
    size_t edits, leaf_edits; /* the scanner's counts when it began */
};

struct mime_binary_scanner {
    struct mime_binary_plan plan;
    size_t edits_cap, leaf_edits;
    unsigned triggers;
    bool outbound;
    bool has_8bit_edits; /* outbound: a leaf is converted for its 8-bit bytes */
    enum mime_signed covered;
    struct part open[MIME_DEPTH_MAX]; /* from the message to the innermost part */
    unsigned depth;
    bool in_header;    /* of the innermost part */
    struct buf header; /* up to MIME_BINARY_HEADER_MAX */
    bool lf_only;

    uint64_t line_at, line_n;
    unsigned line_bytes; /* MIME_BYTES_* */
    struct buf dashes;   /* the line if it starts with "-", up to DELIMITER_MAX */
    unsigned eol_before; /* length of the previous line's end */
    uint8_t last;        /* byte */
};

static struct part *innermost(struct mime_binary_scanner *s)
{
    return &s->open[s->depth - 1];
}

/* ---- the plan ---- */

static void bytes_remain(struct mime_binary_scanner *s, unsigned bytes)
{
    s->plan.remaining |= bytes;
}

/* The MIME_BYTES_* that must not remain in content. */
static unsigned bytes_forbidden(const struct mime_binary_scanner *s)
{
    return s->outbound ? s->triggers & MIME_BYTES_8BIT : MIME_BYTES_NUL;
}

static bool edit_append(struct mime_binary_scanner *s, struct mime_binary_edit edit)
{
    if (s->plan.n == MIME_BINARY_EDITS_MAX)
        return false;
    ARRAY_GROW(s->plan.edits, s->plan.n, s->edits_cap, 4);
    s->plan.edits[s->plan.n++] = edit;
    return true;
}

static bool edit_add(struct mime_binary_scanner *s, const struct part *p, struct mime_binary_edit edit)
{
    edit.header_at = p->header_at;
    edit.header_n = p->header_n;
    edit.is_message = p->is_message;
    edit.fold = p->fold;
    return edit_append(s, edit);
}

/* For a part whose body is not encoded. */
static void header_edit_add(struct mime_binary_scanner *s, const struct part *p)
{
    bool is_binary = p->encoding == ENCODING_BINARY;

    if (!s->outbound && is_binary)
        edit_add(s, p, (struct mime_binary_edit){.action = MIME_BINARY_LABEL_8BIT});
    else if ((s->triggers & MIME_BYTES_8BIT) && !p->is_covered && (is_binary || p->encoding == ENCODING_8BIT))
        edit_add(s, p, (struct mime_binary_edit){.action = MIME_BINARY_LABEL_7BIT});
    else if (p->fold)
        edit_add(s, p, (struct mime_binary_edit){.action = MIME_BINARY_FOLD_ONLY});
}

static bool leaf_needs_conversion(const struct mime_binary_scanner *s, const struct part *p)
{
    if (s->outbound)
        return p->bytes & (p->is_covered ? bytes_forbidden(s) : s->triggers);
    switch (p->encoding) {
    case ENCODING_BINARY:
        return (p->bytes & MIME_BYTES_BINARY) || !(p->is_signed || p->is_message_type);
    case ENCODING_7BIT:
    case ENCODING_8BIT:
        return p->bytes & s->triggers & (s->lf_only ? MIME_BYTES_NUL : MIME_BYTES_BINARY);
    case ENCODING_BASE64: /* decoders skip all bytes outside the alphabet */
        return false;
    default:
        return p->bytes & MIME_BYTES_NUL;
    }
}

static void leaf_end(struct mime_binary_scanner *s, const struct part *p, uint64_t end, bool is_last)
{
    uint64_t body_at = p->header_at + p->header_n;
    bool quote = s->outbound && p->is_text && p->encoding != ENCODING_BASE64;
    struct mime_binary_edit edit = {.body_n = end > body_at ? end - body_at : 0,
                                    .action = quote ? MIME_BINARY_QUOTED_PRINTABLE : MIME_BINARY_BASE64,
                                    .decode = p->encoding == ENCODING_BASE64             ? TRANSFER_BASE64
                                              : p->encoding == ENCODING_QUOTED_PRINTABLE ? TRANSFER_QUOTED_PRINTABLE
                                                                                         : TRANSFER_PLAIN,
                                    .is_last = is_last};

    if (!leaf_needs_conversion(s, p)) {
        bytes_remain(s, p->bytes);
        if (!p->is_signed)
            header_edit_add(s, p);
    } else if (!edit_add(s, p, edit)) {
        bytes_remain(s, p->bytes);
        s->plan.incomplete |= (p->bytes & bytes_forbidden(s)) != 0;
    } else {
        s->leaf_edits++;
        s->has_8bit_edits |= (p->bytes & s->triggers & MIME_BYTES_8BIT) != 0;
    }
}

/* The preamble or epilogue of p is [at, end). Readers ignore it (RFC 2046 5.1.1), so it can be encoded without a label. */
static void filler_end(struct mime_binary_scanner *s, struct part *p, uint64_t at, uint64_t end, bool is_last)
{
    struct mime_binary_edit edit = {
        .header_at = at, .body_n = end - at, .action = MIME_BINARY_QUOTED_PRINTABLE, .is_last = is_last};

    if (!s->outbound || p->is_covered || !(p->bytes & s->triggers) || !edit_append(s, edit))
        bytes_remain(s, p->bytes);
    p->bytes = 0;
}

static void container_end(struct mime_binary_scanner *s, struct part *p, uint64_t end, bool is_last)
{
    s->plan.incomplete |= !p->has_children && (p->bytes & bytes_forbidden(s));
    if (p->has_children && p->epilogue_at > 0)
        filler_end(s, p, p->epilogue_at, end, is_last);
    bytes_remain(s, p->bytes);
    /* A label alone is no reason to break a signature. */
    if (!s->outbound && p->is_signed && s->leaf_edits == p->leaf_edits)
        s->plan.n = p->edits;
}

/* No leaf has 8-bit bytes to convert, so labels stay as they are, and so does what a signature covers. */
static void optional_edits_drop(struct mime_binary_scanner *s)
{
    size_t kept = 0;

    for (size_t i = 0; i < s->plan.n; i++) {
        struct mime_binary_edit edit = s->plan.edits[i];
        if (s->covered == MIME_SIGNED_ALL || (s->covered == MIME_SIGNED_BODY && edit.header_at > 0))
            break;
        if (s->covered == MIME_SIGNED_BODY || edit.action == MIME_BINARY_LABEL_7BIT) {
            edit.action = MIME_BINARY_FOLD_ONLY;
            edit.body_n = 0;
        }
        if (edit.action != MIME_BINARY_FOLD_ONLY || edit.fold)
            s->plan.edits[kept++] = edit;
    }
    s->plan.n = kept;
    if (s->covered != MIME_SIGNED_NOTHING)
        s->plan.remaining |= s->triggers | MIME_BYTES_BINARY;
}

/* ---- parts ---- */

static void part_begin(struct mime_binary_scanner *s, bool is_message)
{
    struct part *parent = s->depth > 0 ? innermost(s) : NULL;

    if (parent)
        parent->has_children = true;
    s->open[s->depth++] = (struct part){.header_at = s->line_at,
                                        .kind = MIME_LEAF,
                                        .is_message = is_message,
                                        .is_text = true,
                                        .is_signed = parent && parent->is_signed,
                                        .is_covered = parent && parent->is_signed,
                                        .edits = s->plan.n,
                                        .leaf_edits = s->leaf_edits};
    s->in_header = true;
    buf_clear(&s->header);
}

static void header_measure(struct mime_binary_scanner *s, struct part *p, uint64_t end)
{
    p->header_n = end - p->header_at;
    p->fold &= p->header_n <= MIME_BINARY_HEADER_MAX;
    if (s->depth == 1)
        s->plan.header_n = p->header_n;
}

/* Ends the open parts until `depth` are left. */
static void parts_end(struct mime_binary_scanner *s, unsigned depth, uint64_t end)
{
    if (s->in_header && innermost(s)->fold) /* a header without the empty line */
        header_measure(s, innermost(s), end);
    for (; s->depth > depth; s->depth--) {
        struct part *p = innermost(s);
        if (p->kind == MIME_LEAF)
            leaf_end(s, p, end, depth == 0);
        else
            container_end(s, p, end, depth == 0);
        buf_close(&p->boundary);
    }
    s->in_header = false;
}

/* False: the value names no type. */
static bool type_read(struct part *p, struct slice value)
{
    AUTO_ARENA arena = {};
    struct mime_value v;

    mime_value_parse(value, &arena, &v);
    size_t slash = slice_find(v.token, '/');
    bool valid = slash > 0 && slash + 1 < v.token.n;
    p->is_text = !valid || slice_istarts(v.token, SLICE_LITERAL("text/"));
    if (valid && slice_istarts(v.token, SLICE_LITERAL("multipart/"))) {
        const struct slice boundary = trim_end(mime_value_param(&v, "boundary"), " ");
        if (boundary.n > 0 && boundary.n <= MIME_BOUNDARY_MAX)
            buf_append_slice(&p->boundary, boundary);
        p->kind = MIME_MULTIPART;
        p->is_digest = slice_eq(v.token, SLICE_LITERAL("multipart/digest"));
        p->is_signed |= slice_eq(v.token, SLICE_LITERAL("multipart/signed"));
    } else if (valid && slice_istarts(v.token, SLICE_LITERAL("message/"))) {
        p->is_message_type = true;
        p->is_global = slice_eq(v.token, SLICE_LITERAL("message/global"));
        p->is_report =
            split_has(SLICE_LITERAL("message/delivery-status message/disposition-notification message/feedback-report"),
                      ' ', v.token);
        if (slice_eq(v.token, SLICE_LITERAL("message/rfc822")) || p->is_global)
            p->kind = MIME_MESSAGE;
    } else {
        p->is_file = !p->is_text;
        p->is_wide = valid && p->is_text && charset_label_is_wide(mime_value_param(&v, "charset"));
    }
    return valid;
}

/* False: the value names no encoding. */
static bool encoding_read(struct part *p, struct slice value)
{
    static const struct {
        const char *name;
        enum encoding encoding;
    } names[] = {{"7bit", ENCODING_7BIT},
                 {"8bit", ENCODING_8BIT},
                 {"binary", ENCODING_BINARY},
                 {"base64", ENCODING_BASE64},
                 {"quoted-printable", ENCODING_QUOTED_PRINTABLE}};
    struct slice token;

    if (mime_tokens_parse(value, &token, 1) == 0)
        return false;
    token = slice_first(token, slice_find(token, ';'));
    p->encoding = ENCODING_UNKNOWN;
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
        if (slice_ieq(token, slice_str(names[i].name)))
            p->encoding = names[i].encoding;
    return true;
}

/* Of repeated fields the first usable one counts, as in the summary. */
static void header_read(struct part *p, struct slice header, bool in_digest)
{
    struct header_field field;
    struct buf value = {0};
    bool has_type = false, has_encoding = false;

    for (size_t at = 0; header_next(header, &at, &field);) {
        bool is_type = !has_type && slice_ieq(field.name, SLICE_LITERAL("Content-Type"));
        if (!is_type && (has_encoding || !slice_ieq(field.name, SLICE_LITERAL("Content-Transfer-Encoding"))))
            continue;
        buf_clear(&value);
        header_unfold(field.value, &value);
        if (buf_len(&value) > 0 && is_type)
            has_type = type_read(p, buf_slice(&value));
        else if (buf_len(&value) > 0)
            has_encoding = encoding_read(p, buf_slice(&value));
    }
    buf_close(&value);
    if (!has_type && in_digest)
        p->kind = MIME_MESSAGE;
    if (p->kind == MIME_MESSAGE && (p->encoding == ENCODING_BASE64 || p->encoding == ENCODING_QUOTED_PRINTABLE))
        p->kind = MIME_LEAF;
}

static void block_begin(struct mime_binary_scanner *s)
{
    part_begin(s, false);
    innermost(s)->is_block = true;
}

/* After the empty line. */
static void header_end(struct mime_binary_scanner *s)
{
    struct part *p = innermost(s);

    s->in_header = false;
    header_measure(s, p, s->line_at);
    if (p->is_block) {
        header_edit_add(s, p);
        s->depth--;
        block_begin(s);
        return;
    }
    if (p->header_n > MIME_BINARY_HEADER_MAX) {
        p->kind = MIME_MULTIPART; /* one without parts is never converted */
        return;
    }
    header_read(p, buf_slice(&s->header), s->depth > 1 && p[-1].is_digest);
    if (p->is_global && (s->triggers & MIME_BYTES_8BIT)) /* encoded whole, with its UTF-8 header (RFC 6532 3.7) */
        p->kind = MIME_LEAF;
    /* Folded like a header, because it may have no transfer encoding (RFC 3464 2.1). */
    bool has_blocks =
        s->outbound && p->is_report && p->encoding != ENCODING_BASE64 && p->encoding != ENCODING_QUOTED_PRINTABLE;
    if (has_blocks)
        p->kind = MIME_MESSAGE;
    if (s->depth == MIME_DEPTH_MAX) {
        buf_close(&p->boundary);
        return;
    }
    if (p->kind != MIME_LEAF)
        header_edit_add(s, p);
    if (has_blocks)
        block_begin(s);
    else if (p->kind == MIME_MESSAGE)
        part_begin(s, true);
}

/* ---- lines ---- */

/* The depth of the innermost multipart that the line delimits, or 0. line: without its end. */
static unsigned delimiter_find(const struct mime_binary_scanner *s, struct slice line, bool *is_close_r)
{
    if (!line.p || !slice_istarts(line, SLICE_LITERAL("--")))
        return 0;
    line = slice_from(line, 2);
    size_t padding = 0;
    for (; line.n > 0 && (line.p[line.n - 1] == ' ' || line.p[line.n - 1] == '\t'); line.n--)
        padding++;
    for (unsigned depth = s->depth; depth > 0 && padding <= MIME_BINARY_PADDING_MAX; depth--) {
        struct slice boundary = buf_slice(&s->open[depth - 1].boundary), rest = slice_from(line, boundary.n);
        *is_close_r = slice_eq(rest, SLICE_LITERAL("--"));
        if (boundary.p && (rest.n == 0 || *is_close_r) && slice_eq(slice_first(line, boundary.n), boundary))
            return depth;
    }
    return 0;
}

/* The current line delimits the multipart at that depth. */
static void delimiter_read(struct mime_binary_scanner *s, unsigned depth, unsigned eol, bool is_close)
{
    struct part *p = &s->open[depth - 1];
    /* It owns the line end before it; where lines end with LF, a CR there is data. */
    uint64_t end = s->line_at - (s->lf_only && eol < 2 ? 1 : s->eol_before);

    parts_end(s, depth, end);
    if (is_close)
        p->epilogue_at = s->line_at + s->line_n;
    else if (!p->has_children)
        filler_end(s, p, p->header_at + p->header_n, end, false);
}

static void line_end(struct mime_binary_scanner *s, unsigned eol)
{
    bool is_close = false, is_empty = s->line_n == eol;
    struct slice line = buf_slice(&s->dashes);
    unsigned depth = line.n == s->line_n ? delimiter_find(s, slice_first(line, line.n - eol), &is_close) : 0;

    if (s->outbound && s->line_n - eol > MIME_LINE_MAX)
        s->line_bytes |= MIME_BYTES_LONG;
    if (depth > 0)
        delimiter_read(s, depth, eol, is_close);
    if (s->in_header && (s->line_bytes & MIME_BYTES_LONG) && !innermost(s)->is_covered)
        innermost(s)->fold = true;
    if (depth > 0 || s->in_header)
        bytes_remain(s, s->line_bytes);
    else
        innermost(s)->bytes |= s->line_bytes;
    s->line_at += s->line_n;
    s->line_n = 0;
    s->line_bytes = 0;
    s->eol_before = eol;
    buf_clear(&s->dashes);
    if (depth > 0 && is_close)
        buf_close(&innermost(s)->boundary);
    else if (depth > 0)
        part_begin(s, false);
    else if (s->in_header && is_empty)
        header_end(s);
}

/* piece: not empty, with no LF before its last byte. eol: 2 if that LF follows a CR, 1 if not, 0 without LF. */
static unsigned bytes_find(struct slice piece, uint8_t before, unsigned eol)
{
    size_t inner_n = piece.n > 1 && eol == 2 ? piece.n - 2 : piece.n - 1; /* a CR in these has no LF after it */
    bool bare = eol == 1 || (before == '\r' && piece.p[0] != '\n') || memchr(piece.p, '\r', inner_n);
    uint8_t bits = 0;

    for (size_t i = 0; i < piece.n; i++)
        bits |= piece.p[i];
    return (memchr(piece.p, 0, piece.n) ? MIME_BYTES_NUL : 0u) | (bare ? MIME_BYTES_BARE : 0u) |
           (bits & 0x80 ? MIME_BYTES_8BIT : 0u);
}

static void piece_read(struct mime_binary_scanner *s, struct slice piece)
{
    uint8_t last = piece.p[piece.n - 1], before_last = piece.n > 1 ? piece.p[piece.n - 2] : s->last;
    unsigned eol = last != '\n' ? 0 : before_last == '\r' ? 2 : 1;

    s->line_bytes |= bytes_find(piece, s->last, eol);
    if (s->in_header)
        buf_append_slice(&s->header, slice_first(piece, MIME_BINARY_HEADER_MAX - buf_len(&s->header)));
    if (s->line_n == 0 ? piece.p[0] == '-' : buf_len(&s->dashes) > 0)
        buf_append_slice(&s->dashes, slice_first(piece, DELIMITER_MAX - buf_len(&s->dashes)));
    s->line_n += piece.n;
    s->last = last;
    s->lf_only |= eol == 1 && s->line_at == 0;
    if (eol == 2 || (eol == 1 && (s->in_header || s->lf_only)))
        line_end(s, eol);
}

/* ---- a message ---- */

struct mime_binary_scanner *mime_binary_scanner_new(unsigned triggers)
{
    struct mime_binary_scanner *s = mem_zalloc(sizeof *s);

    s->triggers = triggers;
    part_begin(s, true);
    return s;
}

struct mime_binary_scanner *mime_binary_scanner_new_outbound(bool seven_bit, enum mime_signed covered)
{
    struct mime_binary_scanner *s = mime_binary_scanner_new(MIME_BYTES_LONG | (seven_bit ? MIME_BYTES_8BIT : 0u));

    s->outbound = true;
    s->covered = covered;
    return s;
}

void mime_binary_scanner_feed(struct mime_binary_scanner *s, struct slice in)
{
    while (in.n > 0)
        piece_read(s, slice_take(&in, slice_find(in, '\n') + 1));
}

const struct mime_binary_plan *mime_binary_scanner_end(struct mime_binary_scanner *s)
{
    if (s->last == '\r')
        s->line_bytes |= MIME_BYTES_BARE;
    if (s->line_n > 0)
        line_end(s, s->last == '\n' ? 1 : 0);
    parts_end(s, 0, s->line_at);
    if (s->outbound && !s->has_8bit_edits)
        optional_edits_drop(s);
    if (!s->outbound && s->leaf_edits == 0) /* labels alone are no reason to change a message */
        s->plan.n = 0;
    buf_close(&s->header);
    return &s->plan;
}

bool mime_binary_scanner_leaf(const struct mime_binary_scanner *s, struct mime_binary_leaf *leaf_r)
{
    const struct part *p = &s->open[s->depth - 1];

    *leaf_r = (struct mime_binary_leaf){.body_at = p->header_at + p->header_n,
                                        .is_labeled = p->encoding == ENCODING_BINARY,
                                        .is_file = p->is_file,
                                        .is_wide = p->is_wide,
                                        .has_nul = (p->bytes | s->line_bytes) & MIME_BYTES_NUL};
    return !s->in_header && p->kind == MIME_LEAF &&
           (leaf_r->is_labeled || p->encoding == ENCODING_7BIT || p->encoding == ENCODING_8BIT ||
            (p->encoding == ENCODING_UNKNOWN && leaf_r->has_nul));
}

bool mime_binary_scanner_is_delimiter(const struct mime_binary_scanner *s, struct slice line)
{
    bool is_close;

    return delimiter_find(s, line, &is_close) > 0;
}

void mime_binary_scanner_free(struct mime_binary_scanner **sp)
{
    struct mime_binary_scanner *s = PTR_TAKE(*sp);
    if (!s)
        return;
    for (unsigned i = 0; i < s->depth; i++)
        buf_close(&s->open[i].boundary);
    buf_close(&s->header);
    buf_close(&s->dashes);
    mem_free(s->plan.edits);
    mem_free(s);
}
