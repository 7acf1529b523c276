/* Each worker takes connections from the front of its list and puts them at the end, so a pass needs no position that could
 * be freed between its steps. A change during a pass only extends it. */
#include "node/listener/recheck.h"

#include "node/auth/auth.h"
#include "node/auth/protocols.h"
#include "node/auth/session_credential.h"
#include "node/listener/internal.h"
#include "store/domain_limits.h"

enum { STEP_CONNECTIONS = 256 };

struct recheck {
    struct task task;
    struct worker *worker;
    const struct services *services;
};

static void first_recheck(struct worker *w, const struct services *services, struct store_view *v, uint32_t now)
{
    struct conn *c = container_of(w->connections.next, struct conn, link);
    const struct session *s = c->session;
    list_remove(&c->link);
    list_append(&w->connections, &c->link);
    if (!s || !s->user[0])
        return;
    struct session_credential credential = session_credential_unpack(&s->proof);
    const char *revoked = session_credential_revoked(v, s->client.account, s->ops->protocol, &credential, now);
    if (revoked)
        conn_bar(c, revoked);
    else if (store_account_suspended(v, s->client.account))
        conn_bar(c, "the user's domain was suspended");
    else if (protocol_is_off(v, s->client.account, s->ops->protocol))
        conn_bar(c, "the protocol was turned off for the user");
    else
        logins_expiry_watch(services, credential.expires);
}

static void recheck_step(struct task *t)
{
    struct recheck *r = container_of(t, struct recheck, task);
    struct worker *w = r->worker;
    struct store_view *v;
    int rc = store_view_open(r->services->store, &v);
    if (rc == 0) {
        uint32_t now = (uint32_t)(replication_clock_ms(r->services->replication) / 1000);
        for (unsigned n = 0; n < STEP_CONNECTIONS && w->recheck_left && !list_empty(&w->connections); n++) {
            first_recheck(w, r->services, v, now);
            w->recheck_left--;
        }
        store_view_close(&v);
    }
    if ((rc && rc != ERR_BUSY) || list_empty(&w->connections) || w->stop_ms)
        w->recheck_left = 0;
    if (w->recheck_left)
        task_post(&w->loop.queue, t);
    else
        mem_free(r);
}

static void recheck_begin(struct task *t)
{
    struct recheck *r = container_of(t, struct recheck, task);
    bool running = r->worker->recheck_left > 0;
    r->worker->recheck_left = atomic_load(&r->worker->assigned) + 1; /* at least all, and never 0 during a pass */
    t->run = recheck_step;
    if (running)
        mem_free(r);
    else
        recheck_step(t);
}

void sessions_recheck(struct workers *w, const struct services *s)
{
    for (unsigned i = 0; i < workers_count(w); i++) {
        struct recheck *r = mem_zalloc(sizeof *r);
        *r = (struct recheck){.task.run = recheck_begin, .worker = workers_get(w, i), .services = s};
        task_post(&r->worker->loop.queue, &r->task);
    }
}
