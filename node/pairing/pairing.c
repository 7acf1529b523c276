/* The life cycle of the pairing service, and its methods and services by name. Main thread. */
#include "node/pairing/internal.h"
#include "replication/condition.h"
#include "replication/divert.h"

static void inbox_run(struct task *t)
{
    task_queue_run(&container_of(t, struct pairing, inbox_task)->inbox);
}

static void inbox_wake(void *arg)
{
    struct pairing *p = arg;
    task_post(&p->loop->queue, &p->inbox_task);
}

bool pairing_post(struct pairing *p, struct task *t)
{
    AUTO_LOCK(&p->lock);
    if (!p->stopping)
        task_post(&p->inbox, t);
    return !p->stopping;
}

static void reload_run(struct task *t)
{
    struct pairing *p = container_of(t, struct pairing, reload_task);
    p->is_reload_posted = false;
    p->generation++;
    pair_peers_reload(p);
}

void pairing_changed(struct pairing *p)
{
    if (!atomic_exchange(&p->is_reload_posted, true))
        pairing_post(p, &p->reload_task);
}

static void registration_add(struct pairing *p, struct registration r)
{
    ENSURE(p->registered_n < REGISTRATIONS_MAX && strlen(r.name) <= PAIR_METHOD_MAX);
    p->registered[p->registered_n++] = r;
}

void pair_method_add(struct services *s, const char *method, pair_handler *handler, void *arg)
{
    registration_add(s->pairing, (struct registration){.name = method, .method = handler, .arg = arg});
}

void pair_service_add(struct services *s, const char *service, pair_stream_handler *handler, void *arg)
{
    registration_add(s->pairing, (struct registration){.name = service, .service = handler, .arg = arg});
}

const struct registration *pairing_registered(const struct pairing *p, struct slice name, bool is_method)
{
    for (const struct registration *r = p->registered; r < p->registered + p->registered_n; r++)
        if ((r->method != NULL) == is_method && slice_eq(name, slice_str(r->name)))
            return r;
    return NULL;
}

bool pair_any(const struct services *s)
{
    return s->pairing && s->pairing->any;
}

bool pair_any_accepts_tokens(const struct services *s)
{
    return s->pairing && s->pairing->any_accepts_tokens;
}

void pair_routes_refresh(struct services *s)
{
    s->pairing->is_refresh_wanted = true;
}

static void reachable_write(void *arg, const char *name, struct buf *out)
{
    struct pairing *p = arg;
    LIST_EACH_OF(const struct peer, peer, &p->peers, link)
        if (peer->id.cluster)
            metrics_sample_write(out, name, "peer", peer->id.name, peer->poll_status == 0);
}

static void metrics_register(struct pairing *p, struct metrics *m)
{
    metrics_gauge_family(m, "merlion_pair_reachable", "1 if the paired cluster answers this node", reachable_write, p);
    p->calls = metrics_counter(m, "merlion_pair_calls_total", "Requests to paired clusters", NULL);
    p->calls_unanswered = metrics_counter(m, "merlion_pair_calls_unanswered_total",
                                          "Requests that a paired cluster did not answer", NULL);
    p->streams = metrics_counter(m, "merlion_pair_connections_total", "Connections from paired clusters", NULL);
    p->refusals = metrics_counter(m, "merlion_pair_handshake_failures_total",
                                  "Connections that failed to prove a pairing or a pairing token", NULL);
}

struct pairing *pairing_new(struct services *s, struct loop *loop, struct metrics *m,
                            struct health_report *const *health)
{
    static const struct registration own[] = {
        {.name = METHOD_STATUS, .method = pair_status_serve}, {.name = METHOD_DOMAINS, .method = pair_domains_serve},
        {.name = METHOD_JOIN, .method = pair_join_serve},     {.name = METHOD_ROUTE, .method = pair_route_serve},
        {.name = METHOD_HEALTH, .method = pair_health_serve},
    };
    struct pairing *p = mem_alloc(sizeof *p);
    *p = (struct pairing){
        .services = s, .loop = loop, .health = health, .inbox_task.run = inbox_run, .reload_task.run = reload_run};
    pthread_mutex_init(&p->lock, NULL);
    list_init(&p->peers);
    list_init(&p->sleepers);
    task_queue_init(&p->inbox, inbox_wake, p);
    random_bytes(&p->generation, sizeof p->generation);
    pair_tls_init(p);
    metrics_register(p, m);
    for (size_t i = 0; i < sizeof own / sizeof own[0]; i++)
        registration_add(p, own[i]);
    return p;
}

void pairing_start(struct pairing *p)
{
    struct replication_now now;
    replication_now(p->services->replication, &now);
    p->cluster = now.cluster_id;
    pair_peers_reload(p);
    replication_divert(p->services->replication, (struct divert){pair_tls_take, p});
}

void pairing_tick(struct pairing *p, struct pairing_node node, struct conditions *problems,
                  struct err_detail *poll_error_r)
{
    bool is_refresh_wanted = atomic_exchange(&p->is_refresh_wanted, false), any_accepts_tokens = false;
    p->serving = node.is_serving;
    p->is_leader = node.is_leader;
    p->accepts_tokens = node.accepts_tokens;
    if (p->is_stale)
        pair_peers_reload(p);
    if (p->keyless[0])
        condition_add(problems, CONDITION_PAIR_UNREACHABLE,
                      "cannot decrypt the key of the paired cluster %s: pair again", p->keyless);
    pair_stranger_report(p, problems);
    pair_tls_sweep(p, false);
    LIST_EACH_OF(struct peer, peer, &p->peers, link) {
        any_accepts_tokens = any_accepts_tokens || peer->accepts_tokens;
        if (is_refresh_wanted)
            peer->poll_due_ms = 0;
        if (peer->id.cluster)
            pair_poll_tick(p, peer, problems);
        if (peer->id.cluster && peer->poll_status && peer->why.text[0])
            err_set(poll_error_r, 0, "the last poll of %s failed: %s", peer->id.name, peer->why.text);
    }
    p->any_accepts_tokens = any_accepts_tokens;
}

void pairing_stop(struct pairing *p)
{
    pthread_mutex_lock(&p->lock);
    p->stopping = true;
    pthread_mutex_unlock(&p->lock);
    task_queue_run(&p->inbox);
    frame_sleepers_wake(&p->sleepers);
    pair_peers_reload(p);
}

void pairing_free(struct pairing **p)
{
    if (!*p)
        return;
    SSL_CTX_free((*p)->client);
    SSL_CTX_free((*p)->server);
    pthread_mutex_destroy(&(*p)->lock);
    mem_free(PTR_TAKE(*p));
}
