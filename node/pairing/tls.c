/* TLS between paired clusters: both sides of the handshake, and ending the streams of a revoked key. Any thread. */
#include "base/auto.h"
#include "base/clock.h"
#include "node/core/runtime/worker_backend.h"
#include "node/pairing/internal.h"
#include "node/core/runtime/tls_groups.h"

#include <inttypes.h>
#include <stdio.h>

enum { HANDSHAKES_MAX = 256 }; /* of unauthenticated clients; the oldest one gives way */

/* Attached to a stream's SSL, so that it follows the stream from owner to owner, and ends with it. */
struct guard {
    struct pairing *pairing;
    struct loop *loop;
    struct stream *stream; /* NULL: freed while `task` is posted */
    struct pair_key key;
    char identity[KEY_NAME_SIZE + PAIR_METHOD_MAX + 1];
    struct task task;

    struct list link; /* these three: under pairing.lock */
    bool is_handshake, is_posted;

    int fd; /* from here on: accepted connections */
    struct buf first;
    unsigned worker;
    int64_t deadline_ms;
    const struct registration *service; /* NULL: calls */
};

static int guard_index;

static void guard_free(struct guard *g)
{
    mem_wipe(&g->key, sizeof g->key);
    mem_free(g);
}

static void unlist(struct guard *g)
{
    g->pairing->handshake_n -= g->is_handshake;
    g->is_handshake = false;
    list_remove(&g->link);
}

static void ssl_freed(void *, void *guard, CRYPTO_EX_DATA *, int, long, void *)
{
    struct guard *g = guard;
    if (!g)
        return;
    pthread_mutex_lock(&g->pairing->lock);
    unlist(g);
    pthread_mutex_unlock(&g->pairing->lock);
    g->stream = NULL;
    if (!g->is_posted)
        guard_free(g);
}

static void end_run(struct task *t)
{
    struct guard *g = container_of(t, struct guard, task);
    g->is_posted = false;
    if (!g->stream)
        guard_free(g);
    else if (g->pairing->stopping)
        stream_fail(g->stream, ERR_CANCELED, TEXT_STOPPING);
    else
        stream_fail(g->stream, ERR_DENIED, "the pairing was revoked");
}

/* With the lock. The loop runs for as long as it has the stream. */
static void end_post(struct guard *g)
{
    unlist(g);
    g->is_posted = true;
    g->task.run = end_run;
    task_post(&g->loop->queue, &g->task);
}

/* With the lock. A token is checked at each call instead, because the reply that follows its use must get out. */
static bool is_valid(const struct guard *g)
{
    const struct peer *peer = pair_peer_of(g->pairing, g->key.cluster);
    return !g->pairing->stopping && (!g->key.cluster || (peer && strcmp(peer->secret, g->key.secret) == 0));
}

/* False: the stream is about to fail. */
static bool enlist(struct guard *g, bool is_handshake)
{
    struct pairing *p = g->pairing;
    AUTO_LOCK(&p->lock);
    if (!g->is_posted && !is_valid(g))
        end_post(g);
    bool lives = !g->is_posted;
    if (lives) {
        unlist(g);
        g->is_handshake = is_handshake;
        p->handshake_n += is_handshake;
        list_append(is_handshake ? &p->handshakes : &p->guards, &g->link);
    }
    if (p->handshake_n > HANDSHAKES_MAX)
        end_post(container_of(p->handshakes.next, struct guard, link));
    return lives;
}

/* started: the result of starting TLS. Takes the guard. */
static bool attach(struct guard *g, int started)
{
    list_init(&g->link);
    if (started != 0 || !SSL_set_ex_data(stream_ssl(g->stream), guard_index, g)) {
        guard_free(g);
        return false;
    }
    enlist(g, SSL_is_server(stream_ssl(g->stream)));
    return true;
}

void pair_tls_sweep(struct pairing *p, bool all)
{
    AUTO_LOCK(&p->lock);
    LIST_EACH(it, next, &p->handshakes)
        if (p->stopping || container_of(it, struct guard, link)->deadline_ms < clock_steady_ms())
            end_post(container_of(it, struct guard, link));
    if (all)
        LIST_EACH(it, next, &p->guards)
            if (!is_valid(container_of(it, struct guard, link)))
                end_post(container_of(it, struct guard, link));
}

struct pair_key pair_key_of(const struct peer *peer)
{
    struct pair_key key = {.cluster = peer->id.cluster};
    memcpy(key.secret, peer->secret, sizeof key.secret);
    return key;
}

/* caller: 0 for a token. The name differs in the two directions, so a handshake cannot be reflected (RFC 9257 4.1). */
static const char *key_name(uint64_t caller, const char *secret, char name_r[KEY_NAME_SIZE])
{
    if (caller)
        snprintf(name_r, KEY_NAME_SIZE, "%016" PRIx64, caller);
    else
        snprintf(name_r, KEY_NAME_SIZE, "%.*s", TOKEN_NAME_N, secret);
    return name_r;
}

/* ---- connecting ---- */

static int psk_offer(SSL *ssl, const EVP_MD *md, const unsigned char **identity_r, size_t *n_r, SSL_SESSION **session_r)
{
    const struct guard *g = SSL_get_ex_data(ssl, guard_index);
    (void)md; /* there is one cipher suite */
    *identity_r = (const unsigned char *)g->identity;
    *n_r = strlen(g->identity);
    *session_r = identity_psk_session(ssl, g->key.secret);
    return *session_r != NULL;
}

void pair_tls_connect(struct pairing *p, struct loop *loop, struct stream *s, const struct pair_key *key,
                      const char *service)
{
    char name[KEY_NAME_SIZE];
    uint8_t preface = strcmp(service, SERVICE_CALLS) == 0 ? PREFACE_CALLS : PREFACE_STREAM;
    struct guard *g = mem_alloc(sizeof *g);
    *g = (struct guard){.pairing = p, .loop = loop, .stream = s, .key = *key};
    snprintf(g->identity, sizeof g->identity, "%s %.*s", key_name(key->cluster ? p->cluster : 0, key->secret, name),
             PAIR_METHOD_MAX, service);
    stream_write(s, slice_make(&preface, 1));
    if (!attach(g, stream_tls_connect(s, p->client, NULL)))
        stream_fail(s, ERR_IO, "cannot set up TLS");
}

/* ---- accepting ---- */

/* Without a session the handshake fails, as there is no certificate. */
static int psk_find(SSL *ssl, const unsigned char *identity, size_t n, SSL_SESSION **session_r)
{
    struct guard *g = SSL_get_ex_data(ssl, guard_index);
    struct pairing *p = g->pairing;
    struct slice rest = slice_make(identity, n), wanted = slice_word(&rest), service = slice_word(&rest);
    bool is_calls = g->loop == p->loop;
    char name[KEY_NAME_SIZE];
    *session_r = NULL;
    g->service = is_calls ? NULL : pairing_registered(p, service, false);
    if (is_calls ? !slice_eq(service, SLICE_LITERAL(SERVICE_CALLS)) : !g->service)
        return 1;
    pthread_mutex_lock(&p->lock);
    LIST_EACH_OF(const struct peer, peer, &p->peers, link) {
        if ((peer->id.cluster || is_calls) &&
            slice_eq(wanted, slice_str(key_name(peer->id.cluster, peer->secret, name)))) {
            g->key = pair_key_of(peer);
            *session_r = identity_psk_session(ssl, peer->secret);
            break;
        }
    }
    pthread_mutex_unlock(&p->lock);
    if (is_calls && !*session_r && wanted.n == KEY_NAME_SIZE - 1)
        pair_stranger_note(p);
    return 1;
}

static void handshake_failed(void *arg, int, const char *)
{
    struct guard *g = arg;
    counter_add(g->pairing->refusals, 1);
    stream_close(g->stream, 0);
}

static void handshake_done(void *arg)
{
    struct guard *g = arg;
    if (!SSL_session_reused(stream_ssl(g->stream)) || !g->key.secret[0] ||
        (g->service && pair_is_too_old(g->pairing, g->key.cluster)) || !enlist(g, false)) {
        handshake_failed(g, ERR_DENIED, "");
        return;
    }
    counter_add(g->pairing->streams, 1);
    if (g->service)
        g->service->service(g->service->arg, g->worker, g->key.cluster, g->stream);
    else
        pair_calls_serve(g->pairing, g->stream, &g->key);
}

size_t pair_read_nothing(void *, struct slice)
{
    return 0;
}

static void adopt(struct task *t)
{
    static const struct stream_events events = {
        .read = pair_read_nothing, .tls_ready = handshake_done, .closed = handshake_failed};
    struct guard *g = container_of(t, struct guard, task);
    struct stream *s = g->stream = stream_adopt(&g->loop->uv, g->fd, buf_slice(&g->first), &events, g);
    buf_close(&g->first);
    if (!attach(g, s ? stream_tls_accept_rest(s, g->pairing->server) : ERR_IO) && s)
        stream_close(s, 0);
}

bool pair_tls_take(void *pairing, const struct stream *s, struct slice first)
{
    struct pairing *p = pairing;
    if (first.n == 0 || (first.p[0] != PREFACE_CALLS && first.p[0] != PREFACE_STREAM))
        return false;
    bool is_calls = first.p[0] == PREFACE_CALLS;
    int fd = is_calls || p->serving ? stream_socket_dup(s) : ERR_UNAVAILABLE;
    if (fd < 0)
        return true;
    struct guard *g = mem_alloc(sizeof *g);
    *g = (struct guard){
        .pairing = p, .loop = p->loop, .task.run = adopt, .fd = fd, .deadline_ms = clock_steady_ms() + PAIR_TIMEOUT_MS};
    if (!is_calls) {
        g->worker = p->next_worker++ % p->services->worker_n;
        g->loop = p->services->workers[g->worker]->loop;
    }
    buf_append_slice(&g->first, slice_from(first, 1));
    task_post(&g->loop->queue, &g->task);
    return true;
}

void pair_tls_init(struct pairing *p)
{
    static const unsigned char context[] = "merlion pairing";
    list_init(&p->guards);
    list_init(&p->handshakes);
    if (!guard_index)
        guard_index = SSL_get_ex_new_index(0, NULL, NULL, NULL, ssl_freed);
    p->client = identity_psk_context(TLS_client_method());
    p->server = identity_psk_context(TLS_server_method());
    if (guard_index < 0 || !p->client || !p->server)
        mem_lacking(0);
    tls_groups_set_fast(p->client); /* each proxied connection has a handshake */
    tls_groups_set_fast(p->server);
    SSL_CTX_set_session_id_context(p->server, context, sizeof context - 1);
    SSL_CTX_set_psk_use_session_callback(p->client, psk_offer);
    SSL_CTX_set_psk_find_session_callback(p->server, psk_find);
}
