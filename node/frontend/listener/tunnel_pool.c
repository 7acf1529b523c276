#include "node/frontend/listener/tunnel_pool.h"

#include "io/loop.h"
#include "node/frontend/listener/tunnel_frame.h"

enum {
    SPARES_MAX = 32,
    IDLE_MS = 10000,
    AGE_MAX_MS = 120000, /* so that a node that has restarted gets its share again */
};

struct spare {
    struct tunnel_link link;
    unsigned slot;
    uv_timer_t timer;
};

static _Thread_local struct spare *spares[SPARES_MAX];

static void spare_free(struct spare *s)
{
    spares[s->slot] = NULL;
    uv_close((uv_handle_t *)&s->timer, loop_free_data);
}

static void on_closed(void *arg, int, const char *)
{
    struct spare *s = arg;
    stream_close(s->link.stream, 0);
    spare_free(s);
}

static void expired(uv_timer_t *timer)
{
    on_closed(timer->data, ERR_TIMEOUT, "");
}

/* Discards what was meant for the last client. */
static size_t on_read(void *arg, struct slice in)
{
    struct tunnel_link *link = &((struct spare *)arg)->link;
    struct reader r = {.in = in};
    for (;;) {
        link->data_left -= (uint32_t)read_exact(&r, slice_first(r.in, link->data_left).n).n;
        if (r.in.n < TUNNEL_HEADER_SIZE)
            return in.n - r.in.n;
        uint8_t type = read_u8(&r);
        uint32_t value = read_u32(&r);
        link->data_left = type == TUNNEL_DATA ? value : 0;
        link->has_ended = type == TUNNEL_END;
    }
}

void tunnel_pool_put(uv_loop_t *loop, const struct tunnel_link *link)
{
    static const struct stream_events events = {.read = on_read, .closed = on_closed};
    unsigned slot = 0;
    while (slot < SPARES_MAX && spares[slot])
        slot++;
    if (slot == SPARES_MAX || uv_now(loop) - link->dialed_ms > AGE_MAX_MS) {
        stream_close(link->stream, 0);
        return;
    }
    struct spare *s = spares[slot] = mem_alloc(sizeof *s);
    *s = (struct spare){.link = *link, .slot = slot};
    loop_timer_init(loop, &s->timer, s);
    uv_timer_start(&s->timer, expired, IDLE_MS, 0);
    stream_events_set(link->stream, &events, s);
    stream_resume(link->stream);
}

bool tunnel_pool_take(struct tunnel_link *link)
{
    for (unsigned i = 0; i < SPARES_MAX; i++) {
        struct spare *s = spares[i];
        if (s && s->link.has_ended && s->link.cluster == link->cluster && s->link.service == link->service) {
            link->stream = s->link.stream;
            link->dialed_ms = s->link.dialed_ms;
            spare_free(s);
            return true;
        }
    }
    return false;
}
