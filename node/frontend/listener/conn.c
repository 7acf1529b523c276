/* A connection on its worker: what comes before the session, the timers, the end. */
#include "node/core/runtime/services.h"
#include "node/frontend/listener/internal.h"

#include "base/log.h"
#include "node/frontend/listener/compress.h"
#include "node/frontend/listener/probe_sockets.h"
#include "node/core/runtime/proxy_trust.h"
#include "node/frontend/listener/proxy_watch.h"
#include "node/core/runtime/client.h"
#include "protocol/backend_auth.h"
#include "protocol/http/session.h"
#include "protocol/imap/keepalive.h"

#include <stdio.h>
#include <unistd.h>

enum { HEADER_LATE_MS = 2000 }; /* a load balancer sends its PROXY header at once */

static int64_t now(const struct conn *c)
{
    return (int64_t)uv_now(&c->worker->loop.uv);
}

void conn_limit(struct conn *c, int64_t ms)
{
    c->limit_ms = now(c) + ms;
}

struct slice refusal_text(enum listener_protocol p)
{
    switch (p) {
    case LISTENER_IMAP:
        return SLICE_LITERAL("* BYE [UNAVAILABLE] Too many connections, try again later (limits.connections)\r\n");
    case LISTENER_POP3:
        return SLICE_LITERAL("-ERR [SYS/TEMP] Too many connections, try again later\r\n");
    case LISTENER_SIEVE:
        return SLICE_LITERAL("BYE (TRYLATER) \"Too many connections, try again later\"\r\n");
    case LISTENER_WEB:
        return SLICE_LITERAL("HTTP/1.1 503 Service Unavailable\r\nContent-Length: 0\r\nConnection: close\r\n\r\n");
    default:
        return SLICE_LITERAL("421 4.3.2 Too many connections, try again later\r\n");
    }
}

void conn_watch(struct conn *c, bool is_usable)
{
    if (!c->is_watched)
        proxy_watch_connection(c->all->proxy_watch, c->address, &c->listener->config, is_usable);
    c->is_watched = true;
}

static void conn_account(struct conn *c)
{
    uint64_t in, out;
    enum listener_protocol p = c->listener->config.protocol;
    stream_traffic(c->stream, &in, &out);
    if (!conn_is_probe(c)) {
        counter_add(c->all->bytes_in[p], in - c->seen_in);
        counter_add(c->all->bytes_out[p], out - c->seen_out);
    }
    c->seen_in = in;
    c->seen_out = out;
}

static void uncount(struct conn *c)
{
    conn_download_flush(c);
    if (c->counted)
        conn_counts_remove(c->all->addresses, client_number(slice_str(c->address)));
    if (c->counted_account)
        conn_counts_remove(c->all->users, c->counted_account);
    c->counted = false;
    c->counted_account = 0;
}

static void conn_free(struct conn *c)
{
    struct listeners *all = c->all;
    struct worker *w = c->worker;
    enum listener_protocol p = c->listener->config.protocol;
    list_remove(&c->link);
    list_remove(&c->ready);
    if (c->session)
        c->session->ops->free(c->session);
    unpacker_free(&c->unpacker);
    uncount(c);
    mem_free(c);
    atomic_fetch_sub(&all->open_by[p], 1);
    atomic_fetch_sub(&w->assigned, 1);
    atomic_fetch_sub(&all->open, 1); /* last: the drain waits for it */
}

static void conn_log(const struct conn *c, const char *why)
{
    const char *protocol = listener_protocol_name(c->listener->config.protocol);
    if (c->session)
        log_event(c->marked ? LOG_DEBUG : LOG_INFO, "session closed", LOG_S("session", c->session->peer.id),
                  LOG_S("protocol", protocol), LOG_S("client", c->address), LOG_S("user", c->session->user),
                  LOG_S("why", why), LOG_I("ms", now(c) - c->opened_ms), LOG_U("in", c->seen_in),
                  LOG_U("out", c->seen_out));
    else if (!c->guest.is_tunneled || c->guest.has_client)
        log_event(LOG_INFO, "connection refused", LOG_S("protocol", protocol), LOG_S("client", c->address),
                  LOG_S("why", why));
}

void conn_close(struct conn *c, unsigned linger_ms, const char *why)
{
    if (c->state == CONN_CLOSED)
        return;
    if (c->state == CONN_TLS) /* others are counted when their session begins */
        counter_add(c->all->total[c->listener->config.protocol], 1);
    c->state = CONN_CLOSED;
    conn_account(c);
    conn_log(c, why);
    if (c->guest.is_released)
        guest_accept(c->worker, c->listener, c->stream);
    else
        stream_close(c->stream, linger_ms);
    c->stream = NULL;
    if (c->session)
        c->session->ops->close(c->session);
    if (c->tunnel)
        tunnel_abort(c->tunnel);
    if (!c->session || c->session->pending == 0)
        c->released = true;
    if (c->released)
        worker_ready(c->worker, &c->ready);
}

void conn_cut(struct conn *c, const char *why)
{
    conn_close(c, CUT_LINGER_MS, why);
}

static struct slice barred_text(enum listener_protocol p)
{
    switch (p) {
    case LISTENER_IMAP:
        return SLICE_LITERAL("* BYE Session ended by the server\r\n");
    case LISTENER_SIEVE:
        return SLICE_LITERAL("BYE \"Session ended by the server\"\r\n");
    case LISTENER_POP3: /* it has no word for it */
    case LISTENER_WEB:
        return SLICE_LITERAL("");
    default:
        return SLICE_LITERAL("421 4.7.0 Session ended by the server\r\n");
    }
}

static bool between_responses(struct session *s)
{
    return s->ops->between_responses ? s->ops->between_responses(s) : !s->blocked && !s->more;
}

/* Not amid an answer, whose octets would be mixed up. */
static void end_with(struct conn *c, struct slice text, const char *why)
{
    if (c->state == CONN_CLOSED)
        return;
    if (c->state == CONN_SESSION && between_responses(c->session) && buf_len(&c->session->out) == 0)
        host_write(c, text);
    conn_close(c, CUT_LINGER_MS, why);
}

void conn_bar(struct conn *c, const char *why)
{
    end_with(c, barred_text(c->listener->config.protocol), why);
}

/* None of these says that a write under way has failed, as it may still be committed. POP3 has no such reply, so a POP3 client
 * that waits for one gets nothing (end_with). NULL: the protocol has no logins, and its sessions wait for the quorum. */
static const char *const no_quorum_texts[LISTENER_PROTOCOLS] = {
    [LISTENER_IMAP] = "* BYE [UNAVAILABLE] Server lost contact with its cluster, please reconnect\r\n",
    [LISTENER_POP3] = "-ERR [SYS/TEMP] Server lost contact with its cluster, please reconnect\r\n",
    [LISTENER_SUBMISSION] = "421 4.4.0 Server lost contact with its cluster, please reconnect\r\n",
    [LISTENER_SIEVE] = "BYE (TRYLATER) \"Server lost contact with its cluster, please reconnect\"\r\n",
    [LISTENER_WEB] = "", /* only while a JMAP user is logged in */
};

static const uint64_t READ_ONLY_EPOCH = UINT64_MAX;
/* Without a quorum, a quiet connection is closed after a while, so that the load balancer can choose a node that has one. */
enum { READ_ONLY_SESSION_MS = 120 * 1000, READ_ONLY_QUIET_MS = 2000 };

static uint64_t epoch_of(const struct conn *c)
{
    const uint64_t epoch = c->all->options.contact_epoch(c->all->options.arg);
    const enum listener_protocol p = c->listener->config.protocol;
    if (epoch != 0 || !c->all->services || (p != LISTENER_WEB && p != LISTENER_IMAP))
        return epoch;
    return services_read_only(c->all->services) >= (p == LISTENER_WEB ? READ_ONLY_WEBMAIL : READ_ONLY_ALL)
               ? READ_ONLY_EPOCH
               : 0;
}

static bool is_quiet(const struct conn *c)
{
    return now(c) - c->active_ms >= READ_ONLY_QUIET_MS && buf_len(&c->session->out) == 0;
}

/* Such a connection has only got pages and refusals. */
static bool anonymous_quorum_check(struct conn *c)
{
    c->contact_epoch = 0;
    if (!c->listener->config.proxy || !is_quiet(c) || !between_responses(c->session) ||
        c->all->options.contact_epoch(c->all->options.arg) != 0)
        return false;
    conn_close(c, CUT_LINGER_MS, "no contact with the quorum");
    return true;
}

bool conn_quorum_check(struct conn *c)
{
    const struct listeners_options *o = &c->all->options;
    const char *text = no_quorum_texts[c->listener->config.protocol];
    if (c->state != CONN_SESSION || !text || !o->contact_epoch || (c->has_remote_login && c->tunnel))
        return false;
    if (c->listener->config.protocol == LISTENER_WEB && !c->session->user[0])
        return anonymous_quorum_check(c);
    uint64_t epoch = epoch_of(c);
    if (c->contact_epoch == 0) { /* a new session */
        c->contact_epoch = epoch;
        c->contact_ms = now(c);
        c->session->client.is_read_only = epoch == READ_ONLY_EPOCH;
        if (epoch == 0)
            buf_clear(&c->session->out); /* the text replaces its greeting */
    }
    const bool has_lasted = epoch == READ_ONLY_EPOCH && now(c) - c->contact_ms >= READ_ONLY_SESSION_MS && is_quiet(c);
    if (epoch != 0 && epoch == c->contact_epoch && !has_lasted)
        return false;
    end_with(c, slice_str(text), "no contact with the quorum");
    return true;
}

void conn_shutdown(struct conn *c, unsigned quiet_ms)
{
    c->quiet_ms = quiet_ms;
    c->ending_ms = now(c);
    if (c->state == CONN_SESSION) {
        c->session->ops->shutdown(c->session);
        worker_ready(c->worker, &c->ready);
    } else if (quiet_ms == 0 || c->guest.is_tunneled) {
        conn_cut(c, "shutting down");
    } /* else it is told when it has a session */
}

void conn_turn(struct conn *c)
{
    if (c->released)
        conn_free(c);
    else if (c->state == CONN_SESSION)
        host_pump(c);
}

/* True when it was closed: a client that takes nothing of what waits for it, in a goodbye or amid a message, holds that
 * memory. Its session may be blocked all the while, by nothing but the client. */
static bool stall_check(struct conn *c, bool waits, bool taken)
{
    unsigned allowed = c->all->options.stall_ms ? c->all->options.stall_ms : STALL_MS;
    if (!waits || taken)
        c->taken_ms = now(c);
    if (now(c) - c->taken_ms < allowed)
        return false;
    counter_add(c->all->timeouts, 1);
    conn_close(c, 0, "takes no output");
    return true;
}

/* Who sends no more may still listen, or be gone: only sending tells. True when it was closed. */
static bool gone_check(struct conn *c)
{
    struct session *s = c->session;
    if (c->eof && stream_is_broken(c->stream)) {
        conn_close(c, 0, "hung up");
        return true;
    }
    if (c->eof && s->blocked && buf_len(&s->out) == 0 && s->ops->still_here)
        s->ops->still_here(s);
    return false;
}

/* How long the client may be silent, and since when it is: a node that drains waits for the active ones alone. */
static bool silent_too_long(const struct conn *c, int64_t allowed)
{
    int64_t since = c->active_ms, quiet = c->quiet_ms;
    if (c->ending_ms && (allowed < 0 || allowed > quiet)) {
        allowed = quiet;
        since = c->active_ms > c->ending_ms ? c->active_ms : c->ending_ms;
    }
    return allowed >= 0 && now(c) - since >= allowed;
}

/* Silence is silence of the client: not while it is we who work, nor while it takes our output. */
static void idle_check(struct conn *c)
{
    uint64_t before = c->seen_out;
    conn_account(c);
    struct session *s = c->session;
    bool waits = stream_queued(c->stream) > 0 || buf_len(&s->out) > 0, taken = c->seen_out != before;
    if (taken || waits)
        c->sent_ms = now(c);
    if (stall_check(c, waits, taken) || gone_check(c))
        return;
    if (s->pending > 0 || (s->blocked && !waits) || (waits && taken))
        c->active_ms = now(c);
    if (c->transfer.is_closing) {
        host_pump(c);
        return;
    }
    if (c->ending_ms && c->quiet_ms && transfer_is_download(c))
        return;
    if (c->ending_ms && waits && !taken && silent_too_long(c, -1)) { /* it would not read a goodbye either */
        conn_cut(c, "shutting down");
        return;
    }
    if (c->timed_out || s->closing || !silent_too_long(c, s->ops->idle_timeout_ms(s)))
        return;
    c->timed_out = true;
    if (!c->ending_ms)
        counter_add(c->all->timeouts, 1);
    conn_limit(c, GOODBYE_MS);
    s->ops->timed_out(s);
    host_pump(c);
}

/* Spread in time: those that came over from a dead node did so all at once. */
static void lives_tell(struct conn *c)
{
    const struct session *s = c->session;
    unsigned most = c->all->options.lives_ms ? c->all->options.lives_ms : LIVES_MS;
    if (!s->user[0] || now(c) < c->lives_ms)
        return;
    if (c->lives_ms)
        s->backend->auth->login_lives(s->backend, &s->proof);
    c->lives_ms = now(c) + most / 2 + get_le32(s->proof.bytes) % (most / 2);
}

/* Who comes for his mail, or to send, logs in. Who does not keeps the place of somebody who would. An HTTP connection that
 * has not logged in stays open, but its next response is its last. */
static bool login_is_late(const struct conn *c)
{
    enum listener_protocol p = c->listener->config.protocol;
    unsigned most = c->all->options.login_ms ? c->all->options.login_ms : LOGIN_MS;
    int64_t since = c->user_ms ? c->user_ms : c->opened_ms;
    return p != LISTENER_RELAY && p != LISTENER_LMTP && !c->session->user[0] && !c->session->relays &&
           c->session->pending == 0 && now(c) - since >= most;
}

static void session_tick(struct conn *c)
{
    conn_download_flush(c);
    transfer_track(c);
    if (c->held_ms) {
        if (now(c) >= c->held_ms)
            host_release(c);
        return;
    }
    if (c->tunnel)
        tunnel_tick(c->tunnel);
    if (c->guest.is_tunneled)
        guest_tick(c);
    if (c->session->user[0] || c->has_remote_login)
        c->user_ms = now(c);
    struct http_session *http = http_session_of(c->session);
    if (http) {
        if (login_is_late(c))
            http_session_retire(http);
        http_session_tick(http, stream_queued(c->stream) > 0);
    } else if (login_is_late(c)) {
        counter_add(c->all->timeouts, 1);
        enum listener_protocol p = c->listener->config.protocol;
        end_with(
            c, p == LISTENER_IMAP ? SLICE_LITERAL("* BYE Login timeout exceeded (limits.login_s)\r\n") : barred_text(p),
            "not logged in in time");
        return;
    }
    lives_tell(c);
    idle_check(c);
    if (c->state == CONN_SESSION && strcmp(c->session->ops->protocol, "imap") == 0)
        imap_keepalive_tick(c->session, &c->keepalive_round, now(c) - c->sent_ms);
}

void conn_tick(struct conn *c)
{
    if (c->state == CONN_CLOSED || conn_quorum_check(c) || conn_login_check(c))
        return;
    if (c->state == CONN_PROXY && now(c) - c->opened_ms >= HEADER_LATE_MS)
        conn_watch(c, false);
    if (c->limit_ms && now(c) >= c->limit_ms)
        conn_close(c, 0, "timed out");
    else if (c->state == CONN_SESSION)
        session_tick(c);
    else if (c->ending_ms && silent_too_long(c, -1))
        conn_cut(c, "shutting down");
}

static void address_refuse(struct conn *c)
{
    static const char imap[] =
        "* BYE [UNAVAILABLE] Too many connections from this address (limits.connections_per_address)\r\n";
    enum listener_protocol p = c->listener->config.protocol;
    counter_add(c->all->refused_address, 1);
    if (c->session || c->listener->config.tls != LISTENER_TLS_IMPLICIT)
        host_write(c, p == LISTENER_IMAP ? slice_str(imap) : refusal_text(p));
    conn_close(c, CUT_LINGER_MS, "too many connections from this address");
}

/* True when it is within the limit; otherwise it was closed. */
static bool address_count(struct conn *c)
{
    c->counted = conn_counts_add(c->all->addresses, client_number(slice_str(c->address)),
                                 c->is_own ? 0 : c->all->options.connections_per_address_max);
    if (!c->counted)
        address_refuse(c);
    return c->counted;
}

static struct slice user_refusal_text(enum listener_protocol p)
{
    switch (p) {
    case LISTENER_IMAP:
        return SLICE_LITERAL(
            "* BYE [UNAVAILABLE] Too many connections for this user (limits.connections_per_user)\r\n");
    case LISTENER_POP3:
        return SLICE_LITERAL("-ERR [SYS/TEMP] Too many connections for this user (limits.connections_per_user)\r\n");
    case LISTENER_SIEVE:
        return SLICE_LITERAL("BYE (TRYLATER) \"Too many connections for this user (limits.connections_per_user)\"\r\n");
    case LISTENER_WEB:
        return SLICE_LITERAL("HTTP/1.1 429 Too Many Requests\r\nContent-Length: 0\r\nConnection: close\r\n\r\n");
    default:
        return SLICE_LITERAL("421 4.7.0 Too many connections for this user (limits.connections_per_user)\r\n");
    }
}

void conn_remote_login(struct conn *c)
{
    uncount(c);
    c->has_remote_login = true;
}

/* An HTTP connection outlives its tunnel. */
static bool remote_login_has_ended(const struct conn *c)
{
    const struct session *s = c->session;
    return c->has_remote_login && !c->tunnel && !s->closing && !s->blocked && buf_len(&s->out) == 0;
}

bool conn_login_check(struct conn *c)
{
    if (c->state != CONN_SESSION)
        return false;
    uint64_t account = c->session->user[0] ? c->session->client.account : 0;
    if (account == c->counted_account && !remote_login_has_ended(c))
        return false;
    c->has_remote_login = false;
    uncount(c);
    if (account == 0)
        return !address_count(c);
    if (c->guest.is_tunneled && !c->guest.has_logged_in)
        guest_signal(c, TUNNEL_LOGIN, 0);
    c->guest.has_logged_in = c->guest.is_tunneled;
    if (c->marked && account != PROBE_ACCOUNT) { /* an eavesdropper can copy the mark */
        c->marked = false;
        host_session_announce(c, &c->session->peer);
    }
    if (conn_counts_add(c->all->users, account,
                        account == PROBE_ACCOUNT ? 0 : c->all->options.connections_per_user_max)) {
        c->counted_account = account;
        return false;
    }
    counter_add(c->all->refused_user, 1);
    host_write(c,
               user_refusal_text(c->listener->config.protocol)); /* in place of the login's reply, which is dropped */
    conn_close(c, CUT_LINGER_MS, "too many connections for this user");
    return true;
}

SSL_CTX *conn_tls_context(const struct conn *c)
{
    struct tls *tls = c->all->options.tls;
    return c->listener->config.tls_legacy ? tls_context_legacy(tls) : tls_context(tls);
}

/* True when it was closed, because the address keeps crashing nodes. */
static bool crash_check(struct conn *c)
{
    CRASH_SCOPE;
    const struct listener_config *l = &c->listener->config;
    crash_context.request = (struct crash_request){.protocol = listener_protocol_name(l->protocol)};
    crash_text(crash_context.request.client, sizeof crash_context.request.client, c->address);
    if (!crash_is_blocked(CRASH_CLIENT))
        return false;
    if (l->tls != LISTENER_TLS_IMPLICIT)
        host_write(c, refusal_text(l->protocol));
    conn_close(c, CUT_LINGER_MS, "blocked after crashes");
    return true;
}

/* The client's address is known: limits, then TLS or the session. */
static void conn_begin(struct conn *c)
{
    if ((!c->is_own && crash_check(c)) || !address_count(c))
        return;
    if (c->listener->config.tls != LISTENER_TLS_IMPLICIT) {
        host_session_start(c);
        return;
    }
    SSL_CTX *ctx = conn_tls_context(c);
    c->state = CONN_TLS;
    conn_limit(c, HANDSHAKE_MS);
    int rc = stream_tls_accept_rest(c->stream, ctx);
    SSL_CTX_free(ctx);
    if (rc < 0)
        conn_close(c, 0, err_text(rc));
}

void conn_begin_as(struct conn *c, const struct session_peer *client)
{
    snprintf(c->address, sizeof c->address, "%s", client->address);
    c->port = client->port;
    if (!crash_check(c) && address_count(c))
        host_session_start_as(c, client);
}

static size_t proxy_read(struct conn *c, struct slice in)
{
    struct proxy_header h;
    size_t used;
    int rc = proxy_parse(in, &h, &used);
    if (rc > 0)
        return 0;
    conn_watch(c, rc == 0);
    if (rc < 0) {
        counter_add(c->all->refused_proxy, 1);
        conn_close(c, 0, "malformed PROXY header");
        return in.n;
    }
    if (!h.local) {
        snprintf(c->address, sizeof c->address, "%s", h.address);
        c->port = h.port;
    }
    conn_begin(c);
    if (c->state == CONN_SESSION)
        stream_resume(c->stream); /* the rest is the client's first bytes */
    return used;
}

/* As commands, a PROXY header would get 5xx replies, and the sender would bounce its mail. True when it was closed. */
static bool stray_header_check(struct conn *c, struct slice in)
{
    static const char *const texts[LISTENER_PROTOCOLS] = {
        [LISTENER_IMAP] = "* BYE [UNAVAILABLE] Unexpected PROXY header, try again later\r\n",
        [LISTENER_POP3] = "-ERR [SYS/TEMP] Unexpected PROXY header, try again later\r\n",
        [LISTENER_SIEVE] = "BYE (TRYLATER) \"Unexpected PROXY header, try again later\"\r\n",
        [LISTENER_WEB] = "HTTP/1.1 503 Service Unavailable\r\nContent-Length: 0\r\nConnection: close\r\n\r\n"};
    struct proxy_header h;
    size_t used;
    bool is_header = proxy_parse(in, &h, &used) == 0;
    conn_watch(c, !is_header);
    if (!is_header)
        return false;
    const char *text = texts[c->listener->config.protocol];
    counter_add(c->all->refused_proxy, 1);
    host_write(c, slice_str(text ? text : "421 4.3.5 Unexpected PROXY header, try again later\r\n"));
    conn_close(c, CUT_LINGER_MS, "unexpected PROXY header");
    return true;
}

static size_t on_read(void *arg, struct slice in)
{
    struct conn *c = arg;
    /* After a pause, input may come before the next tick. */
    if (conn_quorum_check(c) || conn_login_check(c))
        return in.n;
    if (c->guest.is_tunneled)
        return guest_read(c, in);
    if (c->state == CONN_SESSION && !c->is_watched && stray_header_check(c, in))
        return in.n;
    return c->state == CONN_PROXY ? proxy_read(c, in) : host_read(c, in);
}

static void on_drained(void *arg)
{
    struct conn *c = arg;
    if (c->state == CONN_SESSION)
        host_pump(c);
}

static void on_tls_ready(void *arg)
{
    struct conn *c = arg;
    c->limit_ms = 0;
    host_tls_ready(c);
}

static void on_closed(void *arg, int status, const char *why)
{
    struct conn *c = arg;
    if (c->state == CONN_TLS || c->state == CONN_STARTTLS)
        counter_add(c->all->tls_failed, 1);
    if (c->state == CONN_TLS && status == ERR_PROTOCOL) /* as with a PROXY header in place of the handshake */
        conn_watch(c, false);
    if (status < 0 || c->state != CONN_SESSION || c->guest.is_tunneled)
        conn_close(c, 0, why);
    else
        conn_input_ended(c);
}

void conn_input_ended(struct conn *c)
{
    c->eof = true;
    c->session->hung_up = true;
    host_pump(c);
}

static const struct stream_events events = {on_read, on_drained, on_tls_ready, on_closed};

static struct conn *conn_new(struct worker *w, struct listener *l)
{
    struct conn *c = mem_zalloc(sizeof *c);
    c->worker = w;
    c->listener = l;
    c->all = l->all;
    list_init(&c->ready);
    list_append(&w->connections, &c->link);
    atomic_fetch_add(&l->all->open_by[l->config.protocol], 1);
    c->opened_ms = c->active_ms = c->taken_ms = now(c);
    return c;
}

struct conn *conn_adopt(struct worker *w, struct listener *l, struct stream *stream)
{
    struct listeners *all = l->all;
    if (atomic_load(&all->draining) || w->stop_ms)
        return NULL;
    if (all->options.connections_max && atomic_load(&all->open) >= all->options.connections_max) {
        counter_add(all->refused_total, 1);
        return NULL;
    }
    atomic_fetch_add(&all->open, 1);
    atomic_fetch_add(&w->assigned, 1);
    struct conn *c = conn_new(w, l);
    c->stream = stream;
    c->state = CONN_PROXY;
    c->is_watched = true;
    stream_events_set(stream, &events, c);
    stream_peer_address(stream, c->address, sizeof c->address, &c->port);
    conn_limit(c, HANDSHAKE_MS);
    return c;
}

void conn_open(struct worker *w, struct listener *l, int fd)
{
    struct conn *c = conn_new(w, l);
    uv_tcp_t *tcp = mem_alloc(sizeof *tcp);
    ENSURE(uv_tcp_init(&w->loop.uv, tcp) == 0);
    if (uv_tcp_open(tcp, fd) < 0)
        close(fd); /* the stream will find out */
    c->stream = stream_accept(&w->loop.uv, tcp, &events, c);
    stream_peer_address(c->stream, c->address, sizeof c->address, &c->port);
    c->is_own = c->is_watched = c->marked = probe_socket_is_peer(fd);
    if (!l->config.proxy || c->is_own) {
        conn_begin(c);
    } else if (!proxy_is_trusted(l->config.trusted, l->config.trusted_n, c->address)) {
        counter_add(l->all->refused_proxy, 1);
        conn_watch(c, false);
        conn_close(c, 0, "not a trusted proxy");
    } else {
        c->state = CONN_PROXY;
        conn_limit(c, HANDSHAKE_MS);
    }
}
