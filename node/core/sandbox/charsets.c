/*   request  u8 flags │ label │ history │ input          the label and the history each have a u32 length
 *   reply    u8 flags │ UTF-8 */
#include "node/core/sandbox/charsets.h"

#include "base/crash.h"
#include "base/mem.h"
#include "base/utf8.h"
#include "node/core/crash/blocks.h"
#include "node/core/sandbox/session.h"
#include "protocol/mime/words.h"

enum { REQUEST_BEGINS = 1, REQUEST_ENDS = 2, REQUEST_WORDS = 4, REQUEST_STRICT = 8 };
enum { REPLY_UNKNOWN = 1, REPLY_ERRORS = 2, REPLY_PENDING = 4 };

struct charset_stream {
    struct parser_session session;
    struct buf label, request, reply;
    struct buf history; /* the start of the text, from which a new process gets the shift state */
    uint64_t size;      /* of the text so far */
    uint8_t flags;      /* of the last reply */
    bool has_failed;
};

/* ---- in the parser process ---- */

void charset_job_step(void **state, struct slice request, struct buf *reply)
{
    struct reader in = {.in = request};
    uint8_t flags = read_u8(&in);
    struct slice label = read_bytes(&in, SIZE_MAX), history = read_bytes(&in, SIZE_MAX);
    struct charset *c = *state;
    bool is_unknown = false;
    if (flags & REQUEST_WORDS) {
        buf_put_u8(reply, 0);
        words_decode_local(in.in, flags & REQUEST_STRICT, reply);
        return;
    }
    if (!c) {
        c = *state = mem_alloc(sizeof *c);
        is_unknown = charset_open_local(c, label) != 0;
    }
    if (is_unknown)
        charset_open_local(c, SLICE_LITERAL("utf-8"));
    else if (flags & REQUEST_BEGINS)
        charset_end(c, reply);
    charset_feed(c, history, reply);
    buf_clear(reply);
    buf_put_u8(reply, 0);
    charset_feed(c, in.in, reply);
    if (flags & REQUEST_ENDS)
        charset_end(c, reply);
    reply->base[reply->start] = (uint8_t)((is_unknown ? REPLY_UNKNOWN : 0) | (c->had_errors ? REPLY_ERRORS : 0) |
                                          (charset_is_pending(c) ? REPLY_PENDING : 0));
}

void charset_job_end(void *state)
{
    if (state)
        charset_close(state);
    mem_free(state);
}

/* ---- in maild ---- */

bool charset_job_is_valid(const struct parser_job *, struct slice reply)
{
    return reply.n > 0 && utf8_valid(slice_from(reply, 1));
}

static int request_send(struct charset_stream *s, struct slice in, unsigned flags)
{
    bool is_new = !s->session.process && !s->session.local;
    buf_clear(&s->request);
    buf_put_u8(&s->request, (uint8_t)((s->size == 0 && !is_new ? REQUEST_BEGINS : 0) | flags));
    buf_put_bytes(&s->request, buf_slice(&s->label));
    buf_put_bytes(&s->request, slice_first(buf_slice(&s->history), is_new ? SIZE_MAX : 0));
    buf_append_slice(&s->request, in);
    return parser_session_call(&s->session, buf_slice(&s->request), &s->reply);
}

/* Blocked work has no use for the text, and must not end one process after another. */
static bool piece_convert(struct charset_stream *s, struct slice in, unsigned flags)
{
    int rc = ERR_STALE;
    s->has_failed |= crash_context_is_blocked();
    while (!s->has_failed && rc == ERR_STALE)
        rc = request_send(s, in, flags);
    if (rc && !s->has_failed)
        crash_report_context();
    s->has_failed = rc != 0;
    s->flags = rc ? REPLY_ERRORS : read_u8(&(struct reader){.in = buf_slice(&s->reply)});
    s->session.failures = 0;
    s->session.fault = 0;
    s->size += in.n;
    if (s->size <= CHARSET_JOB_PIECE)
        buf_append_slice(&s->history, in);
    else
        buf_close(&s->history);
    return rc == 0;
}

static void piece_write(struct charset_stream *s, struct slice in, unsigned flags, struct buf *out)
{
    if (piece_convert(s, in, flags))
        buf_append_slice(out, slice_from(buf_slice(&s->reply), 1));
    else
        utf8_append_replacement(out);
}

static bool stream_feed(struct charset_stream *s, struct slice in, struct buf *out)
{
    for (; in.n > 0; in = slice_from(in, CHARSET_JOB_PIECE))
        piece_write(s, slice_first(in, CHARSET_JOB_PIECE), 0, out);
    return !(s->flags & (REPLY_ERRORS | REPLY_UNKNOWN));
}

/* Most texts end without further output, and then need no request. */
static bool stream_end(struct charset_stream *s, struct buf *out)
{
    if (s->size > 0 && (s->flags & REPLY_PENDING))
        piece_write(s, slice_make(NULL, 0), REQUEST_ENDS, out);
    s->size = 0;
    buf_clear(&s->history);
    return !(s->flags & REPLY_ERRORS);
}

static void stream_close(struct charset_stream *s)
{
    parser_session_end(&s->session);
    buf_close(&s->label);
    buf_close(&s->request);
    buf_close(&s->reply);
    buf_close(&s->history);
    mem_free(s);
}

static struct charset_stream *stream_open(struct slice label, bool is_known)
{
    struct charset_stream *s = mem_zalloc(sizeof *s);
    s->session = (struct parser_session){.kind = PARSE_CHARSET, .account = crash_context.request.account};
    buf_append_slice(&s->label, label);
    if (is_known || !piece_convert(s, slice_make(NULL, 0), 0) || !(s->flags & REPLY_UNKNOWN))
        return s;
    stream_close(s);
    return NULL;
}

static void words_decode(struct slice in, bool is_strict, struct buf *out)
{
    struct charset_stream *s = stream_open(slice_make(NULL, 0), true);
    piece_write(s, in, REQUEST_WORDS | (is_strict ? REQUEST_STRICT : 0), out);
    stream_close(s);
}

const struct charset_delegate parser_charsets = {
    .open = stream_open, .feed = stream_feed, .end = stream_end, .close = stream_close, .words = words_decode};
