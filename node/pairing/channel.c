/* Length-prefixed frames over a stream, for jobs. A channel buffers one frame at most. Main loop. */
#include "node/pairing/internal.h"

enum { LENGTH_BYTES = 4, HEAD_MAX = 1024 };

static size_t wanted(const struct channel *c)
{
    return LENGTH_BYTES + (size_t)read_u32(&(struct reader){.in = buf_slice(&c->in)});
}

static void on_closed(void *arg, int, const char *)
{
    struct channel *c = arg;
    c->is_closed = true;
    if (c->reader)
        frame_wake(c->reader);
}

/* Requests and replies alternate, so bytes after a frame are an error. */
static size_t on_read(void *arg, struct slice in)
{
    struct channel *c = arg;
    buf_append_slice(&c->in, in);
    if (buf_len(&c->in) > wanted(c) || wanted(c) > c->payload_max + HEAD_MAX) {
        buf_close(&c->in);
        stream_fail(c->stream, ERR_PROTOCOL, "malformed frame");
    } else if (buf_len(&c->in) == wanted(c) && c->reader) {
        frame_wake(c->reader);
    }
    return in.n;
}

struct channel *pair_channel_new(struct stream *s)
{
    static const struct stream_events events = {.read = on_read, .closed = on_closed};
    struct channel *c = mem_alloc(sizeof *c);
    *c = (struct channel){.stream = s, .payload_max = PAIR_PAYLOAD_MAX};
    list_init(&c->link);
    stream_events_set(s, &events, c);
    return c;
}

void pair_channel_free(struct channel *c)
{
    list_remove(&c->link);
    stream_close(c->stream, 0);
    buf_close(&c->in);
    mem_free(c);
}

void pair_channel_send(struct channel *c, struct slice head, struct slice payload)
{
    uint8_t length[LENGTH_BYTES];
    put_le32(length, (uint32_t)(head.n + payload.n));
    stream_write(c->stream, slice_make(length, sizeof length));
    stream_write(c->stream, head);
    stream_write(c->stream, payload);
}

int pair_channel_receive(struct channel *c, struct frame *job, int64_t deadline_ms, struct buf *frame_r)
{
    int rc = 0;
    c->reader = job;
    while (rc == 0 && buf_len(&c->in) < wanted(c))
        rc = c->is_closed ? ERR_CLOSED : frame_wait_until(job, deadline_ms);
    c->reader = NULL;
    if (rc)
        return rc;
    buf_consume(&c->in, LENGTH_BYTES);
    *frame_r = c->in;
    c->in = (struct buf){0};
    return 0;
}
