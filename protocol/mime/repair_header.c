/* Finds the end of a header as it streams by (repair_header.h). A field is what header_next (text.h) takes for one:
 *
 *   1*ftext *WSP ":"      RFC 5322 3.6.8, 4.5 */
#include "protocol/mime/repair_header.h"

#include "base/text.h"

static void body_begin(struct header_repair *h, bool needs_empty_line, struct buf *out)
{
    if (needs_empty_line)
        buf_append_str(out, "\r\n");
    buf_append_slice(out, buf_slice(&h->held));
    buf_append_slice(out, buf_slice(&h->name));
    header_repair_close(h);
    h->state = HEADER_BODY;
}

static void line_keep(struct header_repair *h, struct buf *out)
{
    buf_append_slice(h->has_stray ? &h->held : out, buf_slice(&h->name));
    buf_clear(&h->name);
    h->state = HEADER_LINE_REST;
}

/* "From " or ">From ", as Postfix accepts it. */
static bool is_mbox_separator(struct slice line)
{
    return slice_starts(slice_from(line, slice_span(line, ">")), SLICE_LITERAL("From "));
}

static bool is_bcc(struct slice line)
{
    size_t colon = slice_find(line, ':');
    struct slice name = slice_trim(slice_first(line, colon));

    return colon < line.n && !ascii_is_blank(line.p[0]) &&
           (slice_ieq(name, SLICE_LITERAL("Bcc")) || slice_ieq(name, SLICE_LITERAL("Resent-Bcc")));
}

static void moved_scan(struct header_repair *h, struct slice in)
{
    while (h->in_moved && in.n > 0) {
        struct slice piece = slice_first(in, slice_find(in, '\n') + 1);
        struct slice kept = slice_first(piece, sizeof h->moved_start - h->moved_n);
        memcpy(h->moved_start + h->moved_n, kept.p, kept.n);
        h->moved_n += kept.n;
        struct slice start = slice_make(h->moved_start, h->moved_n);
        h->has_moved_bcc |= is_bcc(start);
        h->in_moved = !slice_eq(start, SLICE_LITERAL("\r\n"));
        if (piece.p[piece.n - 1] == '\n')
            h->moved_n = 0;
        in = slice_from(in, piece.n);
    }
}

static void stray_found(struct header_repair *h, struct buf *out)
{
    if (!h->has_lines && is_mbox_separator(buf_slice(&h->name))) {
        buf_append_str(out, "X-Mailbox-Line: ");
    } else if (h->keeps_strays) {
        h->has_stray = true;
    } else {
        h->in_moved = true;
        moved_scan(h, buf_slice(&h->name));
        body_begin(h, true, out);
        return;
    }
    line_keep(h, out);
}

static void line_begin(struct header_repair *h, uint8_t first, struct buf *out)
{
    if (first == '\r')
        body_begin(h, h->has_stray && !h->is_intact, out);
    else if (!ascii_is_blank(first))
        h->state = HEADER_NAME;
    else if (h->has_lines)
        h->state = HEADER_LINE_REST;
    else /* it would continue a field that the server prepends */
        stray_found(h, out);
}

/* Returns the bytes consumed. */
static size_t name_feed(struct header_repair *h, struct slice in, struct buf *out)
{
    struct slice name = buf_slice(&h->name), room = slice_first(in, MIME_REPAIR_NAME_MAX - name.n);
    bool after_blank = name.p && name.n > 0 && ascii_is_blank(name.p[name.n - 1]);
    size_t n = 0;

    while (!after_blank && n < room.n && room.p[n] > ' ' && room.p[n] <= '~' && room.p[n] != ':')
        n++;
    while (n < room.n && ascii_is_blank(room.p[n]))
        n++;
    buf_append(&h->name, in.p, n);
    if (n == in.n)
        return n;
    name = buf_slice(&h->name);
    if (in.p[n] != ':' || name.n == 0) {
        stray_found(h, out);
        return n;
    }
    if (h->has_stray || (h->keeps_strays && slice_ieq(name, SLICE_LITERAL("Content-Transfer-Encoding"))))
        h->is_intact = true;
    line_keep(h, out);
    return n;
}

/* Returns the bytes consumed. */
static size_t rest_feed(struct header_repair *h, struct slice in, struct buf *out)
{
    struct slice piece = slice_first(in, slice_find(in, '\n') + 1);

    buf_append_slice(h->has_stray ? &h->held : out, piece);
    if (buf_len(&h->held) > MIME_REPAIR_HELD_MAX) {
        body_begin(h, true, out);
    } else if (piece.p[piece.n - 1] == '\n') {
        h->state = HEADER_LINE_START;
        h->has_lines = true;
    }
    return piece.n;
}

void header_repair_init(struct header_repair *h, bool keeps_strays)
{
    *h = (struct header_repair){.keeps_strays = keeps_strays};
}

void header_repair_feed(struct header_repair *h, struct slice in, struct buf *out)
{
    while (in.n > 0 && h->state != HEADER_BODY) {
        if (h->state == HEADER_LINE_START)
            line_begin(h, in.p[0], out);
        else
            in = slice_from(in, h->state == HEADER_NAME ? name_feed(h, in, out) : rest_feed(h, in, out));
    }
    moved_scan(h, in);
    buf_append_slice(out, in);
}

void header_repair_end(struct header_repair *h, struct buf *out)
{
    if (h->state != HEADER_BODY)
        body_begin(h, h->has_stray || h->state == HEADER_NAME, out);
}

void header_repair_close(struct header_repair *h)
{
    buf_close(&h->name);
    buf_close(&h->held);
}
