/* Accepting and handing over, limits of the whole, draining. */
#include "node/frontend/listener/internal.h"

#include "base/clock.h"
#include "base/hash.h"
#include "base/log.h"
#include "base/task.h"
#include "node/frontend/listener/proxy_watch.h"
#include "node/frontend/listener/socket.h"
#include "node/frontend/listener/transfer.h"

#include <errno.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

enum { ACCEPT_BATCH = 64, BACKLOG_MAX = 4096, RETRY_MS = 100, DRAIN_POLL_MS = 20, DRAIN_GRACE_MS = 5000 };
enum { DRAIN_CUT_MS = 500 }; /* after the deadline, how often the workers look for transfers that have stalled */

/* The listening socket and its handles, freed when both are closed. */
struct acceptor {
    struct listener *listener;
    int fd;
    uv_poll_t poll;
    uv_timer_t retry; /* after running out of file descriptors */
    unsigned handles;
};

struct drain {
    uv_timer_t timer;
    struct listeners *all;
    int64_t deadline_ms, cut_ms; /* steady clock; cut_ms: of the next cut */
    int64_t transfers_ms;        /* until then, cuts spare transfers */
    bool leaves_transfers;
    void (*done)(void *arg);
    void *arg;
};

enum order { ORDER_SHUT_DOWN, ORDER_CUT_STALLED, ORDER_CUT_ALL };

/* A word to a worker: an accepted socket, or about all its connections. */
struct errand {
    struct task task;
    struct worker *worker;
    struct listener *listener;
    int fd;
    enum order order;
};

static double gauge_read(void *arg)
{
    return atomic_load((_Atomic unsigned *)arg);
}

static double not_after_read(void *arg)
{
    return (double)tls_not_after(arg);
}

static double ends_soon_read(void *arg)
{
    return tls_ends_soon(arg, clock_wall_ms() / 1000);
}

static void refusal_register(struct listeners *l, struct metrics *m, enum listener_protocol p, enum session_event e)
{
    static const char *const reasons[SESSION_EVENTS] = {
        [SESSION_NO_RECIPIENT] = "recipient", [SESSION_MAILBOX_FULL] = "quota",
        [SESSION_NO_STORAGE] = "storage",     [SESSION_BUSY] = "busy",
        [SESSION_TOO_BIG] = "size",           [SESSION_NO_LOGIN] = "login",
        [SESSION_AGAINST_POLICY] = "policy",  [SESSION_MALFORMED] = "malformed",
        [SESSION_OVER_LIMIT] = "limit"};
    char label[96];
    snprintf(label, sizeof label, "protocol=\"%s\",reason=\"%s\"", listener_protocol_name(p), reasons[e]);
    l->events[p][e] =
        metrics_counter(m, "merlion_refusals_total",
                        "Temporary and permanent rejections of a message, sender, recipient or command.", label);
}

/* Of the protocols by which mail comes. */
static void events_register(struct listeners *l, struct metrics *m, enum listener_protocol p)
{
    char label[96];
    snprintf(label, sizeof label, "protocol=\"%s\"", listener_protocol_name(p));
    l->events[p][SESSION_TAKEN] =
        metrics_counter(m, "merlion_messages_taken_total", "Messages accepted from clients.", label);
    for (unsigned i = SESSION_TAKEN + 1; i <= SESSION_MALFORMED; i++)
        refusal_register(l, m, p, (enum session_event)i);
}

static void metrics_register(struct listeners *l, struct metrics *m)
{
    for (unsigned i = 0; i < LISTENER_PROTOCOLS; i++) {
        char label[64];
        snprintf(label, sizeof label, "protocol=\"%s\"", listener_protocol_name(i));
        l->total[i] = metrics_counter(m, "merlion_connections_total", "Client connections accepted.", label);
        l->bytes_in[i] = metrics_counter(m, "merlion_received_bytes_total", "Bytes from clients, TLS included.", label);
        l->bytes_out[i] = metrics_counter(m, "merlion_sent_bytes_total", "Bytes to clients, TLS included.", label);
        metrics_gauge(m, "merlion_connections", "Open client connections.", label, gauge_read, &l->open_by[i]);
    }
    for (unsigned i = LISTENER_RELAY; i <= LISTENER_LMTP; i++)
        events_register(l, m, (enum listener_protocol)i);
    refusal_register(l, m, LISTENER_IMAP, SESSION_OVER_LIMIT);
    static const char refused[] = "merlion_connections_refused_total", help[] = "Client connections refused.";
    l->refused_total = metrics_counter(m, refused, help, "reason=\"total\"");
    l->refused_address = metrics_counter(m, refused, help, "reason=\"address\"");
    l->refused_user = metrics_counter(m, refused, help, "reason=\"user\"");
    l->refused_proxy = metrics_counter(m, refused, help, "reason=\"proxy\"");
    l->tls_failed = metrics_counter(m, "merlion_tls_handshake_failures_total", "TLS handshakes that failed.", NULL);
    l->timeouts =
        metrics_counter(m, "merlion_session_timeouts_total", "Sessions closed by an idle or login timeout.", NULL);
    metrics_gauge(m, "merlion_proxied_connections", "Open client connections that are proxied to a paired cluster.",
                  NULL, gauge_read, &l->tunnels);
    l->tunnels_failed = metrics_counter(m, "merlion_proxy_failures_total",
                                        "Proxied connections whose paired cluster was unreachable or was lost.", NULL);
    if (!l->options.tls)
        return;
    metrics_gauge(m, "merlion_tls_certificate_not_after_seconds",
                  "Expiry time of the certificate that expires first (Unix time).", NULL, not_after_read,
                  l->options.tls);
    metrics_gauge(m, "merlion_tls_certificate_ends_soon",
                  "1 if a TLS certificate expires soon and is overdue for renewal.", NULL, ends_soon_read,
                  l->options.tls);
}

struct listeners *listeners_new(struct loop *loop, struct workers *workers, const struct listeners_options *o)
{
    struct listeners *l = mem_zalloc(sizeof *l);
    l->loop = loop;
    l->workers = workers;
    l->options = *o;
    l->limits = o->limits;
    l->proxy_watch = proxy_watch_new();
    l->host_name = mem_strdup(o->host_name);
    random_bytes(&l->boot, sizeof l->boot);
    list_init(&l->all);
    l->addresses = conn_counts_new();
    l->unanswered = conn_counts_new();
    l->users = conn_counts_new();
    if (!o->metrics)
        l->own_metrics = metrics_new();
    metrics_register(l, o->metrics ? o->metrics : l->own_metrics);
    return l;
}

unsigned listeners_connections(const struct listeners *l)
{
    return atomic_load(&l->open);
}

struct proxy_watch *listeners_proxy_watch(struct listeners *l)
{
    return l->proxy_watch;
}

static void take_over(struct task *t)
{
    struct errand *e = container_of(t, struct errand, task);
    conn_open(e->worker, e->listener, e->fd);
    mem_free(e);
}

static void hand_over(struct listener *l, int fd)
{
    struct listeners *all = l->all;
    if (all->options.connections_max && atomic_load(&all->open) >= all->options.connections_max) {
        counter_add(all->refused_total, 1);
        if (l->config.tls != LISTENER_TLS_IMPLICIT && !l->config.proxy) {
            struct slice text = refusal_text(l->config.protocol);
            if (send(fd, text.p, text.n, MSG_DONTWAIT | MSG_NOSIGNAL) < 0)
                log_event(LOG_DEBUG, "refusal not sent");
        }
        close(fd);
        return;
    }
    atomic_fetch_add(&all->open, 1);
    struct errand *e = mem_zalloc(sizeof *e);
    *e = (struct errand){.task.run = take_over, .worker = workers_assign(all->workers), .listener = l, .fd = fd};
    task_post(&e->worker->loop.queue, &e->task);
}

static void acceptable(uv_poll_t *poll, int status, int events);

static void retry(uv_timer_t *t)
{
    struct acceptor *a = t->data;
    uv_poll_start(&a->poll, UV_READABLE, acceptable);
}

static void acceptable(uv_poll_t *poll, int status, int events)
{
    struct acceptor *a = poll->data;
    (void)status;
    (void)events;
    for (int i = 0; i < ACCEPT_BATCH; i++) {
        int fd = accept4(a->fd, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);
        if (fd >= 0) {
            hand_over(a->listener, fd);
            continue;
        }
        if (errno == EAGAIN || errno == EWOULDBLOCK)
            return;
        if (errno == EINTR || errno == ECONNABORTED)
            continue;
        /* Out of descriptors or memory: asking again at once would only burn the processor. */
        log_event(LOG_WARN, "cannot accept", LOG_S("why", strerror(errno)));
        uv_poll_stop(&a->poll);
        uv_timer_start(&a->retry, retry, RETRY_MS, 0);
        return;
    }
}

static void acceptor_closed(uv_handle_t *h)
{
    struct acceptor *a = h->data;
    if (--a->handles > 0)
        return;
    mem_free(a);
}

static void acceptor_stop(struct listener *l)
{
    struct acceptor *a = PTR_TAKE(l->acceptor);
    if (!a)
        return;
    uv_poll_stop(&a->poll);
    uv_close((uv_handle_t *)&a->poll, acceptor_closed);
    uv_close((uv_handle_t *)&a->retry, acceptor_closed);
    close(a->fd);
}

/* To their clients they are connected: closing the socket would break them. */
static void backlog_take(struct listener *l)
{
    for (int fd, i = 0; l->acceptor && i < BACKLOG_MAX; i++) {
        if ((fd = accept4(l->acceptor->fd, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC)) < 0)
            return;
        hand_over(l, fd);
    }
}

int listener_open(struct listeners *l, const struct listener_config *c, uint16_t *port_r, struct err_detail *e)
{
    int fd;
    uint16_t port;
    if (c->tls != LISTENER_TLS_NONE && !l->options.tls)
        return err_set(e, ERR_INVALID, "a listener with TLS needs a certificate");
    int rc = socket_listen(c->address, c->port, &fd, &port, e);
    if (rc < 0)
        return rc;
    struct acceptor *a = mem_zalloc(sizeof *a);
    a->fd = fd;
    rc = uv_poll_init(&l->loop->uv, &a->poll, fd);
    if (rc < 0) {
        close(fd);
        mem_free(a);
        return err_set(e, err_from_errno(-rc), "poll: %s", uv_strerror(rc));
    }
    uv_timer_init(&l->loop->uv, &a->retry);
    a->poll.data = a->retry.data = a;
    a->handles = 2;
    struct listener *n = mem_zalloc(sizeof *n);
    *n = (struct listener){.all = l, .config = *c, .acceptor = a};
    n->config.port = port;
    a->listener = n;
    list_append(&l->all, &n->link);
    if (!atomic_load(&l->by_protocol[c->protocol]) || c->self_service)
        atomic_store(&l->by_protocol[c->protocol], n);
    if (!l->drain)
        atomic_store(&l->draining, false);
    uv_poll_start(&a->poll, UV_READABLE, acceptable);
    log_event(LOG_INFO, "listening", LOG_S("protocol", listener_protocol_name(c->protocol)),
              LOG_S("address", c->address), LOG_U("port", port), LOG_S("tls", listener_tls_name(c->tls)),
              LOG_S("proxy", c->proxy ? "yes" : "no"));
    if (port_r)
        *port_r = port;
    return 0;
}

static void end_all(struct task *t)
{
    struct errand *e = container_of(t, struct errand, task);
    unsigned cut = 0;
    LIST_EACH_OF(struct conn, c, &e->worker->connections, link) {
        if (e->order == ORDER_SHUT_DOWN) {
            conn_shutdown(c, atomic_load(&c->all->drain_quiet_ms));
        } else if (e->order == ORDER_CUT_STALLED && transfer_is_active(c)) {
            atomic_store(&c->all->spared_ms, clock_steady_ms());
        } else if (c->state != CONN_CLOSED) {
            conn_cut(c, "shut down");
            cut++;
        }
    }
    if (cut > 0)
        log_event(LOG_WARN, "cutting connections that did not end", LOG_U("left", cut));
    mem_free(e);
}

static void tell_workers(struct listeners *l, enum order order)
{
    for (unsigned i = 0; i < workers_count(l->workers); i++) {
        struct errand *e = mem_zalloc(sizeof *e);
        *e = (struct errand){.task.run = end_all, .worker = workers_get(l->workers, i), .order = order};
        task_post(&e->worker->loop.queue, &e->task);
    }
}

static void drain_closed(uv_handle_t *h)
{
    struct drain *d = h->data;
    void (*done)(void *) = d->done;
    void *arg = d->arg;
    d->all->drain = NULL;
    mem_free(d);
    done(arg);
}

static void drain_poll(uv_timer_t *t)
{
    struct drain *d = t->data;
    int64_t now = clock_steady_ms();
    unsigned left = listeners_connections(d->all);
    int64_t spared_ms = atomic_load(&d->all->spared_ms);
    bool is_late = now >= (spared_ms > d->deadline_ms ? spared_ms : d->deadline_ms) + DRAIN_GRACE_MS;
    bool has_cut = d->cut_ms > d->deadline_ms;
    if (left == 0 || (has_cut && (is_late || d->leaves_transfers))) {
        log_event(LOG_INFO, "listeners drained", LOG_U("left", left));
        uv_close((uv_handle_t *)t, drain_closed);
    } else if (now >= d->cut_ms) {
        d->cut_ms = now + DRAIN_CUT_MS;
        tell_workers(d->all, now < d->transfers_ms ? ORDER_CUT_STALLED : ORDER_CUT_ALL);
    }
}

void listeners_drain(struct listeners *l, unsigned quiet_ms, unsigned deadline_ms, void (*done)(void *arg), void *arg)
{
    ENSURE(!l->drain);
    LIST_EACH(it, tmp, &l->all) {
        backlog_take(container_of(it, struct listener, link));
        acceptor_stop(container_of(it, struct listener, link));
    }
    atomic_store(&l->drain_quiet_ms, quiet_ms);
    atomic_store(&l->draining, true);
    tell_workers(l, ORDER_SHUT_DOWN);
    struct drain *d = mem_zalloc(sizeof *d);
    *d = (struct drain){.all = l, .deadline_ms = clock_steady_ms() + deadline_ms, .done = done, .arg = arg};
    d->cut_ms = d->deadline_ms;
    l->drain = d;
    loop_timer_init(&l->loop->uv, &d->timer, d);
    uv_timer_start(&d->timer, drain_poll, DRAIN_POLL_MS, DRAIN_POLL_MS);
}

void listeners_drain_await_transfers(struct listeners *l, unsigned limit_ms)
{
    if (!l->drain)
        return;
    l->drain->transfers_ms = clock_steady_ms() + limit_ms;
    l->drain->leaves_transfers = false;
}

void listeners_drain_leave_transfers(struct listeners *l)
{
    if (l->drain)
        l->drain->leaves_transfers = true;
}

void listeners_free(struct listeners **l)
{
    if (!*l)
        return;
    ENSURE(!(*l)->drain);
    LIST_EACH(it, tmp, &(*l)->all) {
        acceptor_stop(container_of(it, struct listener, link));
        mem_free(container_of(it, struct listener, link));
    }
    proxy_watch_free(&(*l)->proxy_watch);
    conn_counts_free(&(*l)->addresses);
    conn_counts_free(&(*l)->users);
    conn_counts_free(&(*l)->unanswered);
    metrics_free(&(*l)->own_metrics);
    mem_free((*l)->host_name);
    mem_free(PTR_TAKE(*l));
}
