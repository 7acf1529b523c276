#include "node/frontend/listener/login_proxy.h"

#include "base/log.h"
#include "node/identity/auth/auth.h"
#include "node/frontend/listener/internal.h"
#include "node/frontend/listener/owner_search.h"

struct attempt {
    struct conn *conn;
    struct backend_auth *op;
    struct backend_auth local;
    bool needs_app_password; /* a result of `local` */
    struct owner_search search;
    struct task refusal;
    char user[ADDRESS_TEXT_MAX];
    struct buf secret;
};

static void attempt_free(struct attempt *a)
{
    buf_wipe(&a->secret);
    mem_free(a);
}

static void finish(struct attempt *a, int status)
{
    struct backend_op *op = &a->op->op;
    attempt_free(a);
    op->status = status;
    op->done(op);
}

static void retry(struct attempt *a)
{
    if (!owner_search_retry(&a->search))
        finish(a, ERR_UNAVAILABLE);
}

/* ---- in this cluster ---- */

static enum tunnel_end end_of(const struct attempt *a)
{
    switch (a->local.op.status) {
    case ERR_DENIED:
        if (a->needs_app_password)
            return TUNNEL_NEEDS_APP_PASSWORD;
        return a->local.protocol_off ? TUNNEL_PROTOCOL_OFF : TUNNEL_DENIED;
    case ERR_BUSY:
        return TUNNEL_THROTTLED;
    case ERR_STALE:
        return TUNNEL_MOVED;
    default:
        return TUNNEL_LOST;
    }
}

/* After UNAUTHENTICATE the proxy no longer follows the session, so a user of another cluster has to reconnect. */
static void guest_refuse(struct conn *c, enum tunnel_end why)
{
    if (!c->guest.has_logged_in) {
        guest_signal(c, TUNNEL_REFUSED, why);
        conn_cut(c, "login failed");
    } else if (why == TUNNEL_MOVED) {
        conn_bar(c, "the user is in another cluster");
    }
}

static void checked(struct backend_op *op)
{
    struct attempt *a = op->owner;
    struct conn *c = a->conn;
    struct backend_op outer = a->op->op;
    *a->op = a->local;
    a->op->op = outer;
    if (op->status != 0 && c->guest.is_tunneled && c->state == CONN_SESSION)
        guest_refuse(c, end_of(a));
    if (op->status == ERR_STALE)
        retry(a);
    else
        finish(a, op->status);
}

static void check(struct attempt *a)
{
    a->local.user = slice_str(a->user);
    a->local.password = buf_len(&a->secret) ? buf_slice(&a->secret) : SLICE_LITERAL("");
    backend_auth(a->conn->session->backend, &a->local, &a->needs_app_password);
    a->local.user = a->local.password = (struct slice){0};
}

static void refusal_due(struct task *t)
{
    checked(&container_of(t, struct attempt, refusal)->local.op);
}

/* An operation never completes inside the call that starts it. */
static void refuse(struct attempt *a, int status)
{
    a->local.op.status = status;
    a->refusal.run = refusal_due;
    task_post(&a->conn->worker->loop.queue, &a->refusal);
}

/* ---- in another cluster ---- */

static void on_ended(void *arg, enum tunnel_end why)
{
    static const int statuses[TUNNEL_ENDS] = {
        [TUNNEL_LOST] = ERR_UNAVAILABLE, [TUNNEL_DENIED] = ERR_DENIED, [TUNNEL_PROTOCOL_OFF] = ERR_DENIED,
        [TUNNEL_THROTTLED] = ERR_BUSY,   [TUNNEL_MOVED] = ERR_STALE,   [TUNNEL_NEEDS_APP_PASSWORD] = ERR_DENIED};
    struct attempt *a = arg;
    tunnel_close(&a->conn->tunnel);
    if (why == TUNNEL_DENIED || why == TUNNEL_THROTTLED) /* for fail2ban, which must run where the client connects */
        log_event(LOG_INFO, "login failed", LOG_S("account", a->user), LOG_S("client", a->conn->address),
                  LOG_S("reason", "refused by the paired cluster"), LOG_S("session", a->conn->session->peer.id));
    a->local.protocol_off = why == TUNNEL_PROTOCOL_OFF;
    refuse(a, statuses[why]);
}

/* The owner refuses the connection itself, as at one of its limits. */
static void on_data(void *arg, struct slice)
{
    on_ended(arg, TUNNEL_LOST);
}

static void on_logged_in(void *arg)
{
    struct attempt *a = arg;
    struct conn *c = a->conn;
    if (c->session->pending > 1) { /* it cannot be freed yet */
        conn_cut(c, "an earlier operation has not ended");
        return;
    }
    log_event(LOG_INFO, "login proxied", LOG_S("session", c->session->peer.id), LOG_S("client", c->address),
              LOG_S("user", a->user));
    attempt_free(a);
    c->session->pending--;
    relay_session_start(c);
}

static void found(struct owner_search *o, uint64_t cluster)
{
    static const struct tunnel_events events = {.data = on_data, .logged_in = on_logged_in, .ended = on_ended};
    struct attempt *a = container_of(o, struct attempt, search);
    const struct tunnel_protocol *protocol = &tunnel_protocols[a->conn->listener->config.protocol];
    struct handover login = {.user = slice_str(a->user), .secret = buf_slice(&a->secret), .bearer = a->local.bearer};
    if (protocol->save)
        protocol->save(o->session, &login);
    if (o->session->closed || (cluster && !tunnel_open(o->session, cluster, &login, &events, a)))
        refuse(a, ERR_UNAVAILABLE);
    else if (!cluster)
        check(a);
}

void login_proxy_auth(struct backend *b, struct backend_auth *op)
{
    const struct session *s = op->op.client->session;
    if (!s || !session_may_tunnel(s) || (!session_is_tunneled(s) && slice_eq(op->user, SLICE_LITERAL(PROBE_ADDRESS)))) {
        backend_auth(b, op, NULL);
        return;
    }
    struct conn *c = conn_of(s);
    struct attempt *a = mem_alloc(sizeof *a);
    *a = (struct attempt){.conn = c, .op = op, .local = *op, .search = {.session = c->session, .found = found}};
    a->local.op = (struct backend_op){.done = checked, .owner = a, .client = op->op.client};
    buf_append_slice(&a->secret, op->password);
    if (op->bearer && op->user.n == 0)
        owner_search_token(&a->search, op->password);
    else
        owner_search_login(&a->search, op->user, a->user);
    if (!c->guest.is_tunneled)
        owner_search_start(&a->search);
    else if (owner_search_route(&a->search).place == PAIR_REMOTE)
        refuse(a, ERR_STALE);
    else
        check(a);
}
