/* The first stage of message repair (repair.h): line ends and NUL. Well-formed input passes in one piece; the scanner is consulted
 * only where a byte is out of place. */
#include "protocol/mime/repair.h"

#include "base/trim.h"
#include "protocol/mime/build.h"
#include "protocol/mime/line_scan.h"

/* LF "--" boundary "--" padding CR LF */
enum { DELIMITER_MAX = 1 + 2 + MIME_BOUNDARY_MAX + 2 + MIME_BINARY_PADDING_MAX + 2 };

/* ---- output ---- */

/* `out` has grown from `before` bytes. */
static void output_note(struct mime_repair *r, const struct buf *out, size_t before)
{
    struct slice added = slice_from(buf_slice(out), before);

    r->size += added.n;
    if (r->scanner)
        mime_binary_scanner_feed(r->scanner, added);
}

static void put(struct mime_repair *r, struct slice bytes, struct buf *out)
{
    size_t before = buf_len(out);

    if (!bytes.p || bytes.n == 0)
        return;
    r->last = bytes.p[bytes.n - 1];
    header_repair_feed(&r->header, bytes, out);
    output_note(r, out, before);
}

/* ---- binary parts ---- */

static bool leaf_get(const struct mime_repair *r, struct mime_binary_leaf *leaf_r)
{
    return r->scanner && header_repair_is_done(&r->header) && mime_binary_scanner_leaf(r->scanner, leaf_r);
}

/* Is the next byte in a binary part? If the part's header has LF line ends, its type alone does not make it one. */
static bool is_binary(const struct mime_repair *r)
{
    struct mime_binary_leaf leaf;
    bool is_declared = r->flags & MIME_REPAIR_BINARYMIME;

    if (!leaf_get(r, &leaf))
        return false;
    if (leaf.is_labeled || leaf.is_wide)
        return true;
    if (leaf.body_at == r->lf_body_at)
        return leaf.is_file && (is_declared || (r->flags & MIME_REPAIR_LITERAL8) || leaf.has_nul);
    return is_declared || leaf.is_file || leaf.has_nul;
}

static void line_end_repair(struct mime_repair *r, struct buf *out)
{
    struct mime_binary_leaf leaf;

    put(r, SLICE_LITERAL("\r\n"), out);
    if (leaf_get(r, &leaf) && leaf.body_at == r->size) {
        r->lf_body_at = leaf.body_at;
        r->in_lf_binary = r->at_line_start = is_binary(r);
    }
}

static void held_line_put(struct mime_repair *r, struct slice bytes, struct buf *out)
{
    put(r, bytes, out);
    buf_clear(&r->line);
    r->at_line_start = false;
}

/* Writes the held line, which is complete. True: it is a delimiter, and the line end before it has been repaired. */
static bool held_line_end(struct mime_repair *r, struct buf *out)
{
    struct slice held = r->line.base ? buf_slice(&r->line) : SLICE_LITERAL("");
    bool has_lf = held.n > 0 && held.p[0] == '\n';
    struct slice line = trim_end(slice_from(held, has_lf ? 1 : 0), "\r");
    if (line.n == 0 || !mime_binary_scanner_is_delimiter(r->scanner, line)) {
        held_line_put(r, held, out);
        return false;
    }
    bool is_crlf = r->last == '\r' && held.p[held.n - 1] == '\r'; /* otherwise a CR before the LF is data */
    if (has_lf)
        put(r, is_crlf ? SLICE_LITERAL("\n") : SLICE_LITERAL("\r\n"), out);
    held_line_put(r, line, out);
    r->in_lf_binary = false;
    return true;
}

/* A binary part whose delimiter has LF line ends, which the scanner would miss. Returns the bytes consumed. */
static size_t lf_binary_feed(struct mime_repair *r, struct slice in, struct buf *out)
{
    if (!r->at_line_start) {
        size_t n = slice_find(in, '\n');
        put(r, slice_first(in, n), out);
        if (n == in.n)
            return n;
        buf_append_byte(&r->line, '\n');
        r->at_line_start = true;
        return n + 1;
    }
    struct slice piece = slice_first(in, DELIMITER_MAX - buf_len(&r->line));
    size_t n = slice_find(piece, '\n');
    buf_append(&r->line, piece.p, n);
    if (buf_len(&r->line) == DELIMITER_MAX) {
        held_line_put(r, buf_slice(&r->line), out);
    } else if (n < piece.n && held_line_end(r, out)) {
        put(r, SLICE_LITERAL("\r\n"), out);
        return n + 1;
    }
    return n;
}

/* ---- lines ---- */

static void bare_cr_put(struct mime_repair *r, struct buf *out)
{
    put(r, SLICE_LITERAL(" "), out);
    r->pending_crs--;
}

/* An LF, with the CRs before it. */
static void lf_put(struct mime_repair *r, struct buf *out)
{
    if (r->pending_crs == 1)
        put(r, SLICE_LITERAL("\r\n"), out);
    else
        line_end_repair(r, out);
    r->pending_crs = 0;
}

/* `in` starts with NUL. Returns the bytes consumed. */
static size_t nuls_put(struct mime_repair *r, struct slice in, struct buf *out)
{
    struct mime_binary_leaf leaf;
    bool is_first = r->last == '\n' || r->only_nuls;
    size_t n = 1;

    if (!header_repair_is_done(&r->header)) {
        put(r, SLICE_LITERAL(" "), out);
        return n;
    }
    while (n < in.n && in.p[n] == 0)
        n++;
    put(r, slice_first(in, n), out);
    bool is_in_leaf = leaf_get(r, &leaf);
    r->in_lf_binary = is_in_leaf && leaf.body_at == r->lf_body_at && is_binary(r);
    /* An unencoded leaf with NUL is converted to base64, which hides its lines. */
    r->only_nuls = is_first && (r->flags & MIME_REPAIR_TRANSIT) && !is_in_leaf;
    return n;
}

/* Returns the bytes consumed. That may be none, after a change of state. */
static size_t lines_feed(struct mime_repair *r, struct slice in, struct buf *out)
{
    uint8_t c = in.p[0];
    size_t n = 1;

    if (r->only_nuls && c != 0) {
        if (c == '.') /* a server that strips NULs could take the line for the end of DATA */
            put(r, SLICE_LITERAL(" "), out);
        r->only_nuls = false;
    }
    if (r->pending_crs == 0 && c <= '\r' && is_binary(r)) { /* the part cannot end before the next LF */
        n = slice_first(in, slice_find(in, '\n') + 1).n;
        put(r, slice_first(in, n), out);
    } else if (c == '\n') {
        lf_put(r, out);
    } else if (c == '\r' && r->pending_crs < 2) {
        r->pending_crs++;
    } else if (r->pending_crs > 0) {
        bare_cr_put(r, out);
        n = 0;
    } else if (c == 0) {
        n = nuls_put(r, in, out);
    } else {
        n = line_scan_clean(in);
        put(r, slice_first(in, n), out);
    }
    return n;
}

/* ---- byte order mark ---- */

#define BOM SLICE_LITERAL("\xef\xbb\xbf")

/* The held bytes are not a byte order mark. */
static void bom_release(struct mime_repair *r, struct buf *out)
{
    r->at_start = false;
    put(r, slice_first(BOM, r->bom_n), out);
}

/* A byte order mark would make the first field a stray line, and the whole header text. Returns the rest of `in`. */
static struct slice bom_skip(struct mime_repair *r, struct slice in, struct buf *out)
{
    while (r->at_start && in.p && in.n > 0) {
        if (in.p[0] == BOM.p[r->bom_n]) {
            r->at_start = ++r->bom_n < BOM.n;
            in = slice_from(in, 1);
        } else {
            bom_release(r, out);
        }
    }
    return in;
}

/* ---- a message ---- */

void mime_repair_init(struct mime_repair *r, unsigned flags, struct mime_binary_scanner *scanner)
{
    *r = (struct mime_repair){
        .flags = flags, .scanner = scanner, .at_start = (flags & MIME_REPAIR_TRANSIT) != 0, .last = '\n'};
    header_repair_init(&r->header, (flags & MIME_REPAIR_TRANSIT) == 0);
}

void mime_repair_feed(struct mime_repair *r, struct slice in, struct buf *out)
{
    in = bom_skip(r, in, out);
    for (size_t at = 0; in.p && at < in.n;) {
        struct slice rest = slice_make(in.p + at, in.n - at);
        at += r->in_lf_binary ? lf_binary_feed(r, rest, out) : lines_feed(r, rest, out);
    }
}

void mime_repair_end(struct mime_repair *r, struct buf *out)
{
    if (r->at_start)
        bom_release(r, out);
    if (r->at_line_start)
        (void)held_line_end(r, out);
    while (r->pending_crs > 0)
        bare_cr_put(r, out);
    if ((r->flags & MIME_REPAIR_TRANSIT) && r->last != '\n' && !is_binary(r))
        put(r, SLICE_LITERAL("\r\n"), out);
    size_t before = buf_len(out);
    header_repair_end(&r->header, out);
    output_note(r, out, before);
}

void mime_repair_close(struct mime_repair *r)
{
    header_repair_close(&r->header);
    buf_close(&r->line);
}
