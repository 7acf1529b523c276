/* One pass over the lines of a message, in whatever portions it comes. Open parts form a chain, root to innermost;
 * multiparts in it have a boundary until their closing delimiter was seen.
 *
 *   "--b"    closes all that is open below the multipart of b, opens its next part
 *   "--b--"  closes them too; what follows is that multipart's epilogue
 *
 * Only the beginning of a line that may still turn out to be a delimiter is kept, and the header field under way.
 *
 * Lines end with CRLF. A message whose first line ends with a lone LF is taken as one with LF line ends throughout; in
 * others a lone LF is data in bodies (headers are read tolerantly in any case).
 * RFC 2046 5.1.1: a delimiter is a prefix of its line; when boundaries are prefixes of each other the longest wins, and
 * of equal ones the innermost.
 * A multipart without boundary parameter or without any delimiter is shown as text/plain: its text stays reachable. */
#include "protocol/mime/build.h"

#include "protocol/mime/line_scan.h"

enum { HEAD_MAX = 2 + MIME_BOUNDARY_MAX + 2 }; /* octets of a line that tell whether it is a delimiter: "--b--" */

struct open_part {
    uint32_t node;
    struct slice boundary; /* empty: not a multipart, or its end was seen */
};

enum delimiter { NO_DELIMITER, OPENING, CLOSING };

struct mime_summary {
    struct mime_builder b;
    struct open_part open[MIME_DEPTH_MAX + 1];
    unsigned depth; /* open parts */
    bool lf_only;

    bool in_header; /* of the node in content; else in a body */
    struct mime_content content;
    struct buf field; /* lines of the field under way, up to MIME_FIELD_MAX */

    uint64_t at;              /* where the line begins */
    uint64_t line_n;          /* octets of it so far */
    uint64_t lines;           /* line ends before it */
    unsigned eol;             /* octets of the line end just before it; 0 at the very start */
    bool in_line;             /* it is known whether it is a delimiter: */
    enum delimiter delimiter; /* of the innermost open part */
    struct buf head;          /* its beginning, while that is not known */
    uint8_t last;             /* the last octet */
};

/* ---- delimiters ---- */

/* Position in open[] of the multipart that a line with this beginning delimits, or -1. */
static int delimiter_find(const struct mime_summary *s, struct slice line, enum delimiter *kind_r)
{
    if (line.n < 2 || line.p[0] != '-' || line.p[1] != '-')
        return -1;
    line = slice_from(line, 2);
    int best = -1;
    size_t best_n = 0;
    for (int i = (int)s->depth - 1; i >= 0; i--) {
        struct slice b = s->open[i].boundary;
        if (b.n > best_n && b.n <= line.n && memcmp(b.p, line.p, b.n) == 0) {
            best = i;
            best_n = b.n;
        }
    }
    line = slice_from(line, best_n);
    *kind_r = line.n >= 2 && line.p[0] == '-' && line.p[1] == '-' ? CLOSING : OPENING;
    return best;
}

/* May octets behind this beginning of a line change what delimiter_find says? */
static bool is_undecided(const struct mime_summary *s, struct slice line)
{
    if (line.p[0] != '-' || (line.n > 1 && line.p[1] != '-') || memchr(line.p, '\n', slice_first(line, HEAD_MAX).n))
        return false;
    size_t longest = 0;
    for (unsigned i = 0; i < s->depth; i++)
        if (s->open[i].boundary.n > longest)
            longest = s->open[i].boundary.n;
    return longest > 0 && line.n < 2 + longest + 2;
}

/* ---- parts ---- */

/* Closes open parts down to `depth` ones; their bodies end before `end`, at which `lines` line ends were counted. */
static void parts_close(struct mime_summary *s, unsigned depth, uint64_t end, uint64_t lines)
{
    while (s->depth > depth) {
        struct mime_node *n = &s->b.nodes[s->open[--s->depth].node];
        n->body_n = end > n->body_at ? end - n->body_at : 0;
        n->lines = lines > n->lines ? lines - n->lines : 0;
        if (n->body_n == 0)
            n->lines = 0;
        if (n->kind == MIME_MULTIPART && n->child_n == 0)
            mime_content_reset(n, "text", "plain");
    }
}

static uint32_t node_add(struct mime_summary *s)
{
    struct mime_builder *b = &s->b;
    ARRAY_GROW(b->nodes, b->n, b->cap, 4);
    const uint32_t at = b->n++;
    struct mime_node *n = &b->nodes[at];
    *n = (struct mime_node){0};
    n->depth = s->depth + 1;
    if (s->depth > 0) {
        struct mime_node *parent = &b->nodes[s->open[s->depth - 1].node];
        if (parent->last_child)
            b->nodes[parent->last_child].next = at;
        else
            parent->first_child = at;
        parent->last_child = at;
        parent->child_n++;
    }
    n->header_at = s->at;
    return at;
}

/* The next line is the first of a part's header. */
static void part_begin(struct mime_summary *s, bool is_message)
{
    bool in_digest = false;
    if (s->depth > 0 && !is_message)
        in_digest = slice_eq(s->b.nodes[s->open[s->depth - 1].node].subtype, SLICE_LITERAL("digest"));
    mime_content_begin(&s->content, &s->b, node_add(s), is_message, in_digest);
    s->in_header = true;
}

static void field_end(struct mime_summary *s)
{
    if (buf_len(&s->field) > 0)
        mime_content_field(&s->content, buf_slice(&s->field));
    buf_clear(&s->field);
}

/* May this composite part have parts below it? */
static bool opens(const struct mime_summary *s, const struct mime_node *n)
{
    return n->depth < MIME_DEPTH_MAX && (n->kind != MIME_MESSAGE || s->b.n < MIME_PARTS_MAX);
}

/* The header ends where the next line begins: a body follows, or the header of the message that is this part. */
static void header_end(struct mime_summary *s)
{
    field_end(s);
    mime_content_end(&s->content);
    struct mime_node *n = &s->b.nodes[s->content.node];
    n->header_n = s->at - n->header_at;
    n->body_at = s->at;
    n->lines = s->lines;
    if (n->kind != MIME_LEAF && !opens(s, n))
        mime_content_reset(n, "application", "octet-stream");
    s->open[s->depth++] = (struct open_part){s->content.node, n->boundary};
    s->in_header = false;
    if (n->kind == MIME_MESSAGE)
        part_begin(s, true);
}

/* ---- lines ---- */

/* A delimiter's line is over. */
static void delimiter_end(struct mime_summary *s)
{
    if (s->delimiter == CLOSING)
        s->open[s->depth - 1].boundary = slice_make(NULL, 0);
    else if (s->b.n < MIME_PARTS_MAX)
        part_begin(s, false);
    s->delimiter = NO_DELIMITER;
}

/* head: the line's beginning, all of it when last. False: more octets are wanted. */
static bool line_begin(struct mime_summary *s, struct slice head, bool last)
{
    enum delimiter kind = NO_DELIMITER;
    int found;
    for (;;) {
        if (!last && is_undecided(s, head))
            return false;
        found = delimiter_find(s, head, &kind);
        if (found < 0 || !s->in_header)
            break;
        header_end(s); /* without its empty line; there may be a longer boundary now */
    }
    if (found >= 0) {
        parts_close(s, (unsigned)found + 1, s->at - s->eol, s->lines - (s->eol ? 1 : 0));
        s->delimiter = kind;
    } else if (s->in_header && head.p[0] != ' ' && head.p[0] != '\t') {
        field_end(s);
    }
    s->in_line = true;
    return true;
}

static void line_end(struct mime_summary *s)
{
    bool is_empty = s->line_n == s->eol;
    s->at += s->line_n;
    s->line_n = 0;
    s->in_line = false;
    if (s->delimiter != NO_DELIMITER)
        delimiter_end(s);
    else if (s->in_header && is_empty)
        header_end(s);
}

/* Octets of `in` up to the line's end, if that is in it. In a header a lone LF ends a line always. */
static size_t line_measure(struct mime_summary *s, struct slice in, bool *ended_r)
{
    for (size_t n = 0; n < in.n;) {
        const uint8_t *lf = memchr(in.p + n, '\n', in.n - n);
        if (!lf)
            break;
        n = (size_t)(lf - in.p) + 1;
        bool crlf = (n > 1 ? in.p[n - 2] : s->last) == '\r';
        if (s->lines == 0)
            s->lf_only = !crlf;
        *ended_r = crlf || s->in_header || s->lf_only;
        if (*ended_r) {
            s->eol = crlf ? 2 : 1;
            s->lines++;
            return n;
        }
    }
    return in.n;
}

/* Returns the octets taken. */
static size_t line_go_on(struct mime_summary *s, struct slice in)
{
    bool ended = false;
    size_t n = line_measure(s, in, &ended);
    if (s->in_header)
        buf_append_slice(&s->field, slice_first(slice_first(in, n), MIME_FIELD_MAX - buf_len(&s->field)));
    s->line_n += n;
    s->last = in.p[n - 1];
    if (ended)
        line_end(s);
    return n;
}

/* At the start of a line of a body: takes the whole lines before the next one that may be a delimiter. Returns their length. */
static size_t body_lines_skip(struct mime_summary *s, struct slice in)
{
    if (s->in_header || s->in_line || s->lf_only || buf_len(&s->head) > 0 || in.p[0] == '-')
        return 0;
    size_t n = line_scan_start(in, '-');
    size_t lines = line_scan_crlf_count(slice_first(in, n));
    if (lines == 0)
        return 0;
    while (in.p[n - 2] != '\r' || in.p[n - 1] != '\n')
        n--;
    s->lines += lines;
    s->at += n;
    s->eol = 2;
    s->last = '\n';
    return n;
}

/* Keeps what may still tell whether the line is a delimiter. Returns the octets taken. */
static size_t head_add(struct mime_summary *s, struct slice in)
{
    in = slice_first(in, HEAD_MAX - buf_len(&s->head));
    size_t lf = slice_find(in, '\n');
    in = slice_first(in, lf + 1);
    buf_append_slice(&s->head, in);
    return in.n;
}

static void head_done(struct mime_summary *s)
{
    line_go_on(s, buf_slice(&s->head));
    buf_clear(&s->head);
}

/* ---- a message ---- */

struct mime_summary *mime_summary_new(void)
{
    struct mime_summary *s = mem_zalloc(sizeof(*s));
    s->b.budget = MIME_BUDGET;
    s->b.addresses_left = MIME_ADDRESSES_MAX;
    part_begin(s, true);
    return s;
}

void mime_summary_feed(struct mime_summary *s, struct slice in)
{
    while (in.n > 0) {
        size_t skipped = body_lines_skip(s, in);
        if (skipped > 0) {
            in = slice_from(in, skipped);
        } else if (s->in_line) {
            in = slice_from(in, line_go_on(s, in));
        } else if (buf_len(&s->head) > 0 || !line_begin(s, in, false)) {
            in = slice_from(in, head_add(s, in));
            if (line_begin(s, buf_slice(&s->head), false))
                head_done(s);
        }
    }
}

/* What is under way ends here, without a line end. */
static void message_end(struct mime_summary *s)
{
    if (buf_len(&s->head) > 0 && line_begin(s, buf_slice(&s->head), true))
        head_done(s);
    if (s->in_line) {
        s->eol = 0;
        s->at += s->line_n;
        if (s->delimiter != NO_DELIMITER)
            delimiter_end(s);
    }
    while (s->in_header)
        header_end(s);
    parts_close(s, 0, s->at, s->lines);
}

void mime_summary_end(struct mime_summary *s, struct buf *out)
{
    message_end(s);
    mime_encode(&s->b, mime_summary_bound(s->at), out);
}

void mime_summary_free(struct mime_summary **sp)
{
    struct mime_summary *s = PTR_TAKE(*sp);
    if (!s)
        return;
    mime_content_close(&s->content);
    buf_close(&s->field);
    buf_close(&s->head);
    arena_close(&s->b.arena);
    arena_close(&s->b.scratch);
    mem_free(s->b.nodes);
    mem_free(s);
}

void mime_summary_build(struct slice message, struct buf *out)
{
    struct mime_summary *s = mime_summary_new();
    mime_summary_feed(s, message);
    mime_summary_end(s, out);
    mime_summary_free(&s);
}
