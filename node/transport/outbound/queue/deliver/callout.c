#include "node/transport/outbound/queue/deliver/callout.h"

#include "base/clock.h"
#include "base/inside.h"
#include "base/log.h"
#include "node/transport/outbound/queue/deliver/outages.h"
#include "protocol/smtp/old_server.h"

#include <stdio.h>

enum { TICK_MS = 250, LOG_EVERY_MS = 10000, ADDRESS_MAX = 64 /* with brackets and port */ };

enum probe_state { PROBE_RESOLVING, PROBE_WAITING, PROBE_RUNNING };

struct probe {
    struct callouts *all;
    struct callout *request;
    struct list link;
    enum probe_state state;
    int64_t deadline_ms;              /* steady */
    struct body_hash server_key, key; /* of the server alone, and with the recipient */
    struct dns_lookup lookup;
    char addresses[DNS_ADDRESSES_MAX][ADDRESS_MAX];
    unsigned address_n, address;
    bool is_plaintext; /* the second try, after opportunistic TLS failed */
    struct queue_conn *conn;
    char sender[SMTP_PROBE_SENDER_MAX];
    struct smtp_client_recipient recipient;
    struct smtp_client_mail mail;
};

/* ---- results ---- */

static void request_end(struct callouts *all, struct callout *c, enum callout_result result)
{
    counter_add(all->results[result], 1);
    c->result = result;
    task_post(c->home, &c->task);
}

static void probe_end(struct probe *p, enum callout_result result)
{
    if (p->conn)
        queue_conn_quit(p->conn);
    dns_cancel(&p->lookup);
    bytes_unref(&p->mail.body);
    list_remove(&p->link);
    p->all->probe_n--;
    request_end(p->all, p->request, result);
    mem_free(p);
}

static void failure_log(struct callouts *all, const struct callout *c, const char *why)
{
    if (clock_steady_ms() < all->quiet_until_ms)
        return;
    all->quiet_until_ms = clock_steady_ms() + LOG_EVERY_MS;
    log_event(LOG_WARN, "recipient verification failed", LOG_S("host", c->server.host), LOG_S("to", c->recipient),
              LOG_S("why", why));
}

static void tick(uv_timer_t *t);

/* Waiting probes go on from the loop, so that no list changes under a caller. */
static void schedule_soon(struct callouts *all)
{
    uv_timer_start(&all->timer, tick, 0, TICK_MS);
}

/* key: what the result holds for, the recipient or the whole server. */
static void probe_settle(struct probe *p, const struct body_hash *key, enum callout_result result, const char *why)
{
    if (result == CALLOUT_DEFERRED)
        failure_log(p->all, p->request, why);
    if (p->recipient.address.n == 0) /* no session became ready */
        outages_callout_failed(p->all->outages, &p->request->server, p->request->recipient);
    callout_cache_put(&p->all->cache, key, result, clock_steady_ms());
    schedule_soon(p->all);
    probe_end(p, result);
}

/* ---- the SMTP session ---- */

static void probe_connect(struct probe *p);

static void conn_ready(struct queue_conn *conn)
{
    struct probe *p = queue_conn_owner(conn);
    struct replication_now now;
    replication_now(p->all->ground->services->replication, &now);
    smtp_probe_sender_write(now.cluster_id, p->all->ground->hostname, p->sender);
    p->recipient = (struct smtp_client_recipient){.address = slice_str(p->request->recipient)};
    p->mail = (struct smtp_client_mail){.sender = slice_str(p->sender),
                                        .body = bytes_copy(SLICE_LITERAL("\r\n")),
                                        .recipients = &p->recipient,
                                        .n = 1,
                                        .verify_only = true};
    queue_conn_send(conn, &p->mail);
}

static void conn_done(struct queue_conn *conn, bool again)
{
    struct probe *p = queue_conn_owner(conn);
    if (!again)
        p->conn = NULL;
    probe_settle(p, &p->key, callout_result_of(&p->recipient), p->recipient.outcome.text);
}

static void conn_failed(struct queue_conn *conn, enum queue_conn_trouble trouble, const struct smtp_outcome *o)
{
    struct probe *p = queue_conn_owner(conn);
    p->conn = NULL;
    bytes_unref(&p->mail.body);
    p->is_plaintext = trouble == QUEUE_CONN_TLS && p->request->server.tls == SMTP_TLS_MAY && !p->is_plaintext;
    if (p->is_plaintext || ++p->address < p->address_n)
        probe_connect(p);
    else
        probe_settle(p, &p->server_key, CALLOUT_DEFERRED, o->text);
}

static void probe_connect(struct probe *p)
{
    static const struct queue_conn_events events = {.ready = conn_ready, .done = conn_done, .failed = conn_failed};
    const struct old_server *server = &p->request->server;
    struct callouts *all = p->all;
    counter_add(all->connections, 1);
    p->state = PROBE_RUNNING;
    p->conn = queue_conn_new(&(struct queue_conn_config){.loop = &all->ground->loop.uv,
                                                         .address = p->addresses[p->address],
                                                         .server_name = server->host,
                                                         .helo = all->ground->hostname,
                                                         .tls = p->is_plaintext ? SMTP_TLS_NONE : server->tls,
                                                         .tls_any = all->pool->tls_any,
                                                         .tls_verify = all->pool->tls_verify,
                                                         .connect_ms = CALLOUT_CONNECT_MS,
                                                         .events = &events,
                                                         .owner = p});
}

/* ---- turns ---- */

struct running {
    const struct probe *probes[CALLOUT_PROBES_MAX];
    unsigned n;
};

static bool has_turn(const struct running *running, const struct probe *p)
{
    unsigned same_server = 0;
    for (unsigned i = 0; i < running->n; i++) {
        if (body_hash_eq(&running->probes[i]->key, &p->key))
            return false;
        same_server += body_hash_eq(&running->probes[i]->server_key, &p->server_key);
    }
    return running->n < CALLOUT_PROBES_MAX && same_server < CALLOUT_SERVER_PROBES_MAX;
}

/* True: the probe has ended. */
static bool cache_answers(struct probe *p)
{
    enum callout_result result;
    int64_t now = clock_steady_ms();
    if (!callout_cache_get(&p->all->cache, &p->key, now, &result) &&
        !callout_cache_get(&p->all->cache, &p->server_key, now, &result))
        return false;
    probe_end(p, result);
    return true;
}

static void tick(uv_timer_t *t)
{
    struct callouts *all = t->data;
    struct running running = {.n = 0};
    LIST_EACH_OF(struct probe, p, &all->probes, link) {
        if (clock_steady_ms() >= p->deadline_ms)
            probe_settle(p, &p->key, CALLOUT_DEFERRED, "timed out");
        else if (p->state == PROBE_RUNNING)
            running.probes[running.n++] = p;
    }
    LIST_EACH_OF(struct probe, p, &all->probes, link) {
        if (p->state == PROBE_WAITING && !cache_answers(p) && has_turn(&running, p)) {
            running.probes[running.n++] = p;
            probe_connect(p);
        }
    }
    if (list_empty(&all->probes))
        uv_timer_stop(t);
}

/* ---- the host's addresses ---- */

/* address: as route_address writes it. */
static bool is_client(const char *address, const char *client)
{
    struct inside_address a, b;
    char host[ADDRESS_MAX];
    int brackets = address[0] == '[';
    snprintf(host, sizeof host, "%.*s", (int)(strrchr(address, ':') - address) - 2 * brackets, address + brackets);
    return inside_parse(host, &a) && inside_parse(client, &b) && memcmp(&a, &b, sizeof a) == 0;
}

/* A client that only claims the name gains nothing but a rejection. */
static bool is_returned(const struct probe *p)
{
    const struct callout *c = p->request;
    for (unsigned i = 0; c->client && i < p->address_n; i++)
        if (is_client(p->addresses[i], c->client))
            return true;
    return c->helo && slice_ieq(slice_str(c->helo), slice_str(c->server.host));
}

static void address_add(struct probe *p, const char *text)
{
    if (p->address_n < DNS_ADDRESSES_MAX &&
        route_address(slice_str(text), p->request->server.port, p->addresses[p->address_n], ADDRESS_MAX) == 0)
        p->address_n++;
}

static void probe_resolved(struct probe *p)
{
    if (is_returned(p)) {
        probe_end(p, CALLOUT_RETURNED);
    } else if (cache_answers(p)) {
        return;
    } else if (p->address_n == 0) {
        probe_settle(p, &p->server_key, CALLOUT_DEFERRED, "cannot find the address of the host");
    } else {
        p->state = PROBE_WAITING;
    }
}

static void addresses_got(struct dns_lookup *l, const struct dns_answer *a)
{
    struct probe *p = container_of(l, struct probe, lookup);
    for (unsigned i = 0; a->result == DNS_FOUND && i < a->n; i++)
        address_add(p, a->addresses[i]);
    schedule_soon(p->all);
    probe_resolved(p);
}

static void probe_resolve(struct probe *p)
{
    const char *host = p->request->server.host, *const * listed;
    unsigned n = route_host(p->all->ground->plan.settings.routes, slice_str(host), &listed);
    if (n == 0 && !route_is_address(slice_str(host))) {
        p->lookup.done = addresses_got;
        dns_ask(p->all->dns, DNS_ADDRESSES, host, &p->lookup);
        return;
    }
    for (unsigned i = 0; i < n; i++)
        address_add(p, listed[i]);
    if (n == 0)
        address_add(p, host);
    probe_resolved(p);
}

/* ---- requests ---- */

static struct body_hash key_of(const struct old_server *server, const char *recipient)
{
    AUTO_BUF text = {};
    buf_printf(&text, "%s %u %d %s", server->host, server->port, (int)server->tls, recipient);
    return body_hash_of(buf_slice(&text));
}

static bool is_full(struct callouts *all, const struct body_hash *server_key)
{
    unsigned same_server = 0;
    LIST_EACH(it, next, &all->probes)
        same_server += body_hash_eq(&container_of(it, struct probe, link)->server_key, server_key);
    return all->probe_n >= CALLOUT_REQUESTS_MAX || same_server >= CALLOUT_SERVER_REQUESTS_MAX;
}

static void request_begin(struct callouts *all, struct callout *c)
{
    struct body_hash server_key = key_of(&c->server, ""), key = key_of(&c->server, c->recipient);
    if (is_full(all, &server_key)) {
        enum callout_result result = CALLOUT_DEFERRED;
        if (!callout_cache_get(&all->cache, &key, clock_steady_ms(), &result))
            failure_log(all, c, "too many recipients are waiting for verification");
        request_end(all, c, result);
        return;
    }
    struct probe *p = mem_alloc(sizeof *p);
    *p = (struct probe){
        .all = all, .request = c, .deadline_ms = clock_steady_ms() + CALLOUT_MS, .server_key = server_key, .key = key};
    list_append(&all->probes, &p->link);
    all->probe_n++;
    probe_resolve(p);
}

static struct callout *submitted_take(struct callouts *all)
{
    struct callout *c = NULL;
    pthread_mutex_lock(&all->lock);
    if (list_empty(&all->submitted)) {
        all->wake_posted = false;
    } else {
        c = container_of(all->submitted.next, struct callout, link);
        list_remove(&c->link);
    }
    pthread_mutex_unlock(&all->lock);
    return c;
}

static void woken(struct task *t)
{
    struct callouts *all = container_of(t, struct callouts, wake);
    for (struct callout *c; (c = submitted_take(all));) {
        request_begin(all, c);
        schedule_soon(all);
    }
}

/* Requests are not tasks of their own: those that are posted after the loop has stopped would run when their home is gone. */
void callouts_submit(struct callouts *all, struct callout *c)
{
    pthread_mutex_lock(&all->lock);
    bool closed = all->closed, wakes = !closed && !all->wake_posted;
    if (!closed) {
        list_append(&all->submitted, &c->link);
        all->wake_posted = true;
    }
    pthread_mutex_unlock(&all->lock);
    if (closed)
        request_end(all, c, CALLOUT_DEFERRED);
    else if (wakes)
        task_post(ground_home(all->ground), &all->wake);
}

void callouts_open(struct callouts *all, struct ground *g, struct dns *dns, const struct pool *pool,
                   struct outages *outages, struct metrics *m)
{
    static const char *const labels[CALLOUT_RESULTS] = {"result=\"exists\"", "result=\"unknown\"",
                                                        "result=\"deferred\"", "result=\"returned\""};
    *all = (struct callouts){.ground = g, .dns = dns, .pool = pool, .outages = outages, .wake.run = woken};
    list_init(&all->probes);
    list_init(&all->submitted);
    pthread_mutex_init(&all->lock, NULL);
    loop_timer_init(&g->loop.uv, &all->timer, all);
    for (unsigned i = 0; i < CALLOUT_RESULTS; i++)
        all->results[i] = metrics_counter(m, "merlion_old_server_verifications_total",
                                          "Recipients verified for a domain's old server, by result", labels[i]);
    all->connections = metrics_counter(m, "merlion_old_server_probes_total",
                                       "Connections to old servers for recipient verification", NULL);
}

void callouts_close(struct callouts *all)
{
    pthread_mutex_lock(&all->lock);
    all->closed = true;
    pthread_mutex_unlock(&all->lock);
    for (struct callout *c; (c = submitted_take(all));)
        request_end(all, c, CALLOUT_DEFERRED);
    LIST_EACH(it, next, &all->probes)
        probe_end(container_of(it, struct probe, link), CALLOUT_DEFERRED);
    uv_close((uv_handle_t *)&all->timer, NULL);
}

void callouts_free(struct callouts *all)
{
    callout_cache_clear(&all->cache);
    pthread_mutex_destroy(&all->lock);
}
