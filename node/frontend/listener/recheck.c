/* Each worker takes connections from the front of its list and puts them at the end, so a pass needs no position that could
 * be freed between its steps. A change during a pass only extends it. */
#include "node/frontend/listener/recheck.h"

#include "node/identity/auth/auth.h"
#include "node/identity/auth/session_credential.h"
#include "node/frontend/listener/internal.h"
#include "store/hidden.h"
#include "store/removed_users.h"

enum { STEP_CONNECTIONS = 256 };

struct recheck {
    struct task task;
    struct worker *worker;
    const struct services *services;
};

/* For the log. */
static const char *verdict_text(enum admission verdict, enum credential_kind kind)
{
    switch (verdict) {
    case DENIED_SUPERSEDED:
        return kind == CREDENTIAL_OAUTH_TOKEN ? "the user's tokens were revoked, or the OIDC provider was changed"
                                              : "the password was changed in the directory";
    case DENIED_REVOKED:
    case DENIED_OTHER_PROTOCOL:
        return kind == CREDENTIAL_WEB_LOGIN ? "the web login has ended" : "the app password was revoked";
    case DENIED_EXPIRED:
        return "the app password has expired";
    case DENIED_APP_PASSWORD_REQUIRED:
        return "the user must log in with an app password or a token";
    case DENIED_SECOND_FACTOR:
        return "the web login lacks a second factor";
    case DENIED_NETWORK:
        return "the client's network is no longer allowed";
    case DENIED_SUSPENDED:
        return "the user's domain was suspended";
    case DENIED_PROTOCOL_OFF:
        return "the protocol was turned off for the user";
    default:
        return "the account was locked or removed, or its password changed";
    }
}

static void first_recheck(struct worker *w, const struct services *services, struct store_view *v, int64_t now_ms)
{
    struct conn *c = container_of(w->connections.next, struct conn, link);
    const struct session *s = c->session;
    list_remove(&c->link);
    list_append(&w->connections, &c->link);
    if (!s || !s->user[0] || s->client.account == PROBE_ACCOUNT)
        return;
    struct credential credential = session_credential_unpack(&s->proof, s->client.account);
    credential.client = slice_str(s->peer.address);
    enum admission verdict = session_credential_admit(v, &credential, s->ops->protocol, now_ms);
    if (verdict == ADMITTED)
        logins_expiry_watch(services, (uint32_t)(credential.expires_ms / 1000));
    else
        conn_bar(c, store_account_is_hidden(v, s->client.account) && !store_account_is_removed(v, s->client.account)
                        ? "the user's domain has moved to another cluster"
                        : verdict_text(verdict, credential.kind));
}

static void recheck_step(struct task *t)
{
    struct recheck *r = container_of(t, struct recheck, task);
    struct worker *w = r->worker;
    struct store_view *v;
    int rc = store_view_open(r->services->store, &v);
    if (rc == 0) {
        int64_t now_ms = replication_clock_ms(r->services->replication);
        for (unsigned n = 0; n < STEP_CONNECTIONS && w->recheck_left && !list_empty(&w->connections); n++) {
            first_recheck(w, r->services, v, now_ms);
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
