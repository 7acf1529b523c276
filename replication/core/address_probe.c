/* A TLS connection to this member's own recorded address, made before the node listens: a server that has this member's
 * certificate is another process with the same identity (duplicate.c). Runs a loop of its own on the starting thread. */
#include "replication/core/core.h"

#include "base/clock.h"
#include "io/stream.h"

#include <unistd.h>

enum {
    CONNECT_MS = 1000,
    /* The kernel accepts connections for a process that is paused. The service's watchdog restarts one after this time. */
    HANDSHAKE_MS = 60000,
    /* Before a node takes a new address: long enough for an original that is only restarting to listen again. */
    MOVE_MS = 3000,
    RETRY_MS = 200,
};

struct probe {
    struct loop loop;
    uv_timer_t timer;
    struct stream *stream;
    const struct link_identity *id;
    const char *address;
    bool accepted, found, timed_out;
};

static void finish(struct probe *p)
{
    stream_close(p->stream, 0);
    uv_close((uv_handle_t *)&p->timer, NULL);
    loop_stop(&p->loop);
}

static void handshake_late(uv_timer_t *t)
{
    struct probe *p = t->data;
    p->timed_out = true;
    finish(p);
}

static void connect_late(uv_timer_t *t)
{
    struct probe *p = t->data;
    if (!p->accepted) {
        finish(p);
        return;
    }
    log_event(LOG_WARN, "waiting for a process at this member's address that does not answer",
              LOG_S("address", p->address));
    uv_timer_start(t, handshake_late, HANDSHAKE_MS, 0);
}

static void connected(void *arg)
{
    struct probe *p = arg;
    p->accepted = true;
    if (stream_tls_connect(p->stream, p->id->client, NULL) != 0)
        finish(p);
}

static void on_tls_ready(void *arg)
{
    struct probe *p = arg;
    struct identity_peer who;
    p->found = identity_peer_check(stream_ssl(p->stream), p->id, &who) == 0 && who.id == p->id->node_id;
    finish(p);
}

static size_t on_read(void *, struct slice in)
{
    return in.n;
}

static void on_closed(void *arg, int, const char *)
{
    finish(arg);
}

enum outcome { ABSENT, CLOSED, FOUND };

static enum outcome probe_once(const struct link_identity *id, const char *address)
{
    static const struct stream_events events = {.read = on_read, .tls_ready = on_tls_ready, .closed = on_closed};
    struct probe p = {.id = id, .address = address};
    if (loop_init(&p.loop, "probe") != 0)
        return ABSENT; /* the core's loop fails next, and reports it */
    loop_timer_init(&p.loop.uv, &p.timer, &p);
    uv_timer_start(&p.timer, connect_late, CONNECT_MS, 0);
    p.stream = stream_connect(&p.loop.uv, address, NULL, NULL, &events, &p, connected);
    loop_run(&p.loop);
    loop_close(&p.loop);
    return p.found ? FOUND : p.accepted && !p.timed_out ? CLOSED : ABSENT;
}

bool address_probe(const struct link_identity *id, const char *address, bool moving)
{
    int64_t until_ms = clock_steady_ms() + MOVE_MS;
    bool is_extended = false;
    for (enum outcome last; (last = probe_once(id, address)) != FOUND;) {
        /* A paused original may drop the connection when it resumes or is restarted, so the wait begins again. */
        if (last == CLOSED && !is_extended) {
            until_ms = clock_steady_ms() + MOVE_MS;
            is_extended = true;
        }
        if (!moving || clock_steady_ms() >= until_ms)
            return false;
        usleep(RETRY_MS * 1000);
    }
    return true;
}
