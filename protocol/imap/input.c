#include "protocol/imap/input.h"

#include "base/err.h"

const char imap_input_too_long[] = "BAD Command line is too long";

static void tail_add(struct imap_input *in, struct slice s)
{
    if (s.n >= IMAP_TAIL_MAX) {
        memcpy(in->tail, s.p + s.n - IMAP_TAIL_MAX, IMAP_TAIL_MAX);
        in->tail_n = IMAP_TAIL_MAX;
        return;
    }
    size_t keep = in->tail_n < IMAP_TAIL_MAX - s.n ? in->tail_n : IMAP_TAIL_MAX - s.n;
    memmove(in->tail, in->tail + in->tail_n - keep, keep);
    memcpy(in->tail + keep, s.p, s.n);
    in->tail_n = keep + s.n;
}

/* As buf_append_slice, but growing leaves no copy behind: an access token may arrive in several reads. */
static void append_wiping(struct buf *line, struct slice s)
{
    if (buf_len(line) > 0 && s.n > line->cap - line->end) {
        struct buf larger = {0};
        buf_reserve(&larger, buf_len(line) + s.n);
        buf_append_slice(&larger, buf_slice(line));
        buf_wipe(line);
        *line = larger;
    }
    buf_append_slice(line, s);
}

/* Counts the bytes against the limits. Returns how many of them fit. */
static size_t text_count(struct imap_input *in, struct slice s)
{
    for (size_t i = 0; i < s.n; i++) {
        uint8_t c = s.p[i];
        in->in_set = c == ',' || (in->in_set && (c == ':' || (c >= '0' && c <= '9')));
        if (in->in_set && in->sets_n < in->sets_max && in->text_n <= in->text_max)
            in->sets_n++;
        else if (++in->text_n > in->text_max)
            return i;
    }
    return s.n;
}

static void text_add(struct imap_input *in, struct slice s)
{
    tail_add(in, s);
    size_t room = text_count(in, s);
    if (in->refused == NULL && memchr(s.p, 0, slice_first(s, room).n) != NULL)
        in->refused = "BAD NUL is not allowed";
    if (s.n > room && in->refused == NULL)
        in->refused = imap_input_too_long;
    append_wiping(&in->line, slice_first(s, room)); /* of a refused one the tag is wanted */
}

/* literal = "{" number64 ["+"] "}" CRLF; literal8 = "~{" … at the end of the line. */
static bool literal_find(struct imap_input *in)
{
    size_t n = in->tail_n;
    const uint8_t *t = in->tail;
    if (n > 0 && t[n - 1] == '\n')
        n--;
    if (n > 0 && t[n - 1] == '\r')
        n--;
    if (n == 0 || t[n - 1] != '}')
        return false;
    size_t end = n - 1;
    in->literal_sync = !(end > 0 && (t[end - 1] == '+' || t[end - 1] == '-'));
    if (!in->literal_sync)
        end--;
    size_t start = end;
    while (start > 0 && t[start - 1] >= '0' && t[start - 1] <= '9')
        start--;
    if (start == end || start == 0 || t[start - 1] != '{')
        return false;
    in->literal_binary = start > 1 && t[start - 2] == '~';
    if (slice_u64(slice_make(t + start, end - start), INT64_MAX, &in->literal_size) != 0) {
        in->refused = "BAD Literal size is out of range";
        in->literal_size = INT64_MAX;
    }
    return true;
}

static void literal_start(struct imap_input *in, enum imap_input_state state)
{
    in->left = in->literal_size;
    in->tail_n = 0;
    in->state = in->left > 0 ? state : IMAP_IN_LINE;
}

static enum imap_event line_end(struct imap_input *in)
{
    if (in->raw || !literal_find(in)) {
        in->state = IMAP_IN_READY;
        return IMAP_COMMAND;
    }
    if (in->refused == NULL) {
        in->state = IMAP_IN_DECIDE;
        return IMAP_LITERAL;
    }
    return imap_input_literal_refuse(in, in->refused) ? IMAP_COMMAND : IMAP_NEED_MORE;
}

static void literal_add(struct imap_input *in, struct slice s)
{
    if (in->state == IMAP_IN_INLINE && !in->literal_binary && memchr(s.p, 0, s.n) != NULL) {
        in->refused = "BAD NUL is not allowed in a literal";
        in->state = IMAP_IN_DISCARD;
    }
    if (in->state == IMAP_IN_INLINE) {
        buf_append_slice(&in->line, s);
        in->inline_n += s.n;
    } else if (in->state == IMAP_IN_BODY) {
        in->body_octets(in, s);
    }
    in->left -= s.n;
    if (in->left == 0)
        in->state = IMAP_IN_LINE;
}

size_t imap_input_feed(struct imap_input *in, struct slice bytes, enum imap_event *event_r)
{
    size_t used = 0;
    *event_r = IMAP_NEED_MORE;
    while (used < bytes.n && *event_r == IMAP_NEED_MORE) {
        struct slice rest = slice_from(bytes, used);
        if (in->state == IMAP_IN_DECIDE || in->state == IMAP_IN_READY)
            break;
        if (in->state == IMAP_IN_LINE) {
            size_t lf = slice_find(rest, '\n');
            rest = slice_first(rest, lf < rest.n ? lf + 1 : rest.n);
            bool ended = lf < rest.n;
            text_add(in, rest);
            if (ended)
                *event_r = line_end(in);
        } else {
            rest = slice_first(rest, in->left < rest.n ? (size_t)in->left : rest.n);
            literal_add(in, rest);
        }
        used += rest.n;
    }
    return used;
}

struct slice imap_input_text(const struct imap_input *in)
{
    struct slice s = buf_slice(&in->line);
    if (s.n > 0 && s.p[s.n - 1] == '\n')
        s.n--;
    if (s.n > 0 && s.p[s.n - 1] == '\r')
        s.n--;
    return s;
}

void imap_input_literal_inline(struct imap_input *in)
{
    in->inline_count++;
    literal_start(in, IMAP_IN_INLINE);
}

void imap_input_literal_body(struct imap_input *in)
{
    enum { MESSAGE_TEXT = 256 }; /* free for the flags and the date of each further message */
    ENSURE(in->body_n < IMAP_BODIES_MAX);
    in->text_n -= in->text_n < MESSAGE_TEXT ? in->text_n : MESSAGE_TEXT;
    if (in->bodies == NULL)
        in->bodies = mem_alloc(IMAP_BODIES_MAX * sizeof *in->bodies);
    in->bodies[in->body_n++] = (struct imap_body){buf_len(&in->line), in->literal_size};
    literal_start(in, IMAP_IN_BODY);
}

bool imap_input_literal_refuse(struct imap_input *in, const char *why)
{
    in->refused = why;
    if (in->literal_sync) {
        in->state = IMAP_IN_READY;
        return true;
    }
    literal_start(in, IMAP_IN_DISCARD);
    return false;
}

static void bodies_free(struct imap_input *in)
{
    mem_free(PTR_TAKE(in->bodies));
    in->body_n = 0;
}

void imap_input_reset(struct imap_input *in)
{
    bodies_free(in);
    if (in->line.cap > 4096)
        buf_close(&in->line);
    buf_clear(&in->line);
    in->state = IMAP_IN_LINE;
    in->text_n = in->sets_n = in->inline_n = in->inline_count = in->tail_n = 0;
    in->in_set = false;
    in->refused = NULL;
}

void imap_input_close(struct imap_input *in)
{
    bodies_free(in);
    buf_close(&in->line);
}
