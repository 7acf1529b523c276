#include "node/transport/outbound/queue/deliver/route_check.h"

#include "base/clock.h"

enum { SESSION_MS = 60000 }; /* with one address */

static void host_connect(struct target *t);

static void conn_ready(struct queue_conn *conn)
{
    struct route_check *c = queue_conn_owner(conn);
    c->conn = NULL;
    c->done = c->passed = c->answered = true;
    queue_conn_quit(conn);
}

static void conn_failed(struct queue_conn *conn, enum queue_conn_trouble trouble, const struct smtp_outcome *o)
{
    struct route_check *c = queue_conn_owner(conn);
    c->conn = NULL;
    c->answered |= trouble != QUEUE_CONN_SILENT;
    if (trouble == QUEUE_CONN_TLS && c->target.tls == SMTP_TLS_MAY) {
        c->target.tls = SMTP_TLS_NONE;
        host_connect(&c->target);
        return;
    }
    target_trouble(&c->target, o);
    target_next(&c->target);
}

/* Not through the pool, which would answer from its memory of failed hosts. */
static void host_connect(struct target *t)
{
    static const struct queue_conn_events events = {.ready = conn_ready, .failed = conn_failed};
    struct route_check *c = container_of(t, struct route_check, target);
    struct ground *g = c->attempt.ground;
    c->tried_ms = clock_steady_ms();
    c->conn = queue_conn_new(&(struct queue_conn_config){.loop = &g->loop.uv,
                                                         .address = c->attempt.address,
                                                         .source = t->source,
                                                         .server_name = t->known_as,
                                                         .helo = t->ehlo ? t->ehlo : g->hostname,
                                                         .tls = t->tls,
                                                         .tlsa = t->tlsa,
                                                         .domain = t->domain,
                                                         .user = t->route.user,
                                                         .password = t->route.password,
                                                         .oauth = t->route.oauth,
                                                         .tls_any = c->pool->tls_any,
                                                         .tls_verify = c->pool->tls_verify,
                                                         .events = &events,
                                                         .owner = c});
}

static void hosts_end(struct target *t, const struct smtp_outcome *o)
{
    struct route_check *c = container_of(t, struct route_check, target);
    c->done = true;
    if (o)
        c->failure = *o;
}

struct route_check *route_check_new(struct deliveries *all, const char *destination, const char *pool,
                                    const char *sender_route)
{
    static const struct target_events events = {host_connect, hosts_end};
    struct route_check *c = mem_zalloc(sizeof *c);
    struct attempt *a = &c->attempt;
    struct store_view *v;
    c->pool = &all->pool;
    attempt_init(a, all->ground, 0, 0, 0);
    a->is_direct = true; /* so that draining does not end it */
    a->destination = arena_copy(&a->arena, slice_str(destination));
    a->sender_route = arena_copy(&a->arena, slice_str(sender_route));
    if (store_view_open(all->ground->services->store, &v) == 0) {
        attempt_old_server_load(a, v);
        attempt_pool_set(a, v, slice_str(attempt_is_for_old_server(a) ? "" : pool));
        store_view_close(&v);
    }
    if (attempt_lacks_source(a)) /* the pool has changed, and the test sends no mail */
        a->pool.n = 0;
    const struct route *route = route_find(all->ground->plan.settings.routes, a->destination);
    if (!attempt_route(a)->host)
        a->i.flags = QUEUE_REPORT; /* keeps the test out of TLS reports */
    target_init(&c->target, a, all->dns, &all->policies, &all->tally, &all->tokens, &events);
    if (route->hold)
        c->done = true;
    else
        target_start(&c->target);
    return c;
}

bool route_check_poll(struct route_check *c)
{
    if (c->conn && clock_steady_ms() - c->tried_ms >= SESSION_MS)
        queue_conn_cut(c->conn, ERR_TIMEOUT, "timed out");
    return c->done;
}

void route_check_free(struct route_check **c)
{
    if (!*c)
        return;
    if ((*c)->conn)
        queue_conn_quit((*c)->conn);
    target_cancel(&(*c)->target);
    attempt_close(&(*c)->attempt);
    mem_free(PTR_TAKE(*c));
}
