#include "node/transport/outbound/queue/deliver/pool.h"

#include "base/clock.h"
#include "base/hash.h"
#include "base/log.h"
#include "io/pem.h"
#include "node/transport/outbound/queue/deliver/dane.h"

#include <openssl/err.h>
#include <stdio.h>

enum {
    REST_FIRST_MS = 15000, /* doubles with each failure in a row */
    REST_MAX_MS = 240000,
    PLAIN_MS = 3600000, /* broken TLS is not offered for so long */
    IDLE_MS = 10000,
    MAILS_MAX = 100,  /* over one connection */
    REFUSALS_MAX = 5, /* of connections in a row; then the host rests */
    LIMIT_RAISE_MS = 10000,
    CROWDED_FIRST_MS = 1000, /* without a new connection, when the limit cannot be lowered; doubles */
    CROWDED_MAX_MS = 8000,
    MAILS_LIMIT_MS = 3600000, /* a host's own limit on messages in a session is kept for so long */
};

struct pool_host {
    struct pool *pool;
    struct list bucket;
    struct list idle;   /* its connections, by pool_link.host_link */
    struct list parked; /* users that wait for one */
    struct pool_key key;
    struct buf text; /* the key in one piece */
    bool serving;    /* inside of parked_next */
    unsigned conns, failures, refusals;
    unsigned limit;                         /* connections that it accepted when it refused another; 0: none known */
    int64_t limit_ms;                       /* steady: when that last changed */
    int64_t crowded_until_ms, crowded_ms;   /* steady; the length of that wait */
    unsigned mails_limit;                   /* messages that it accepts in a session */
    int64_t mails_limit_until_ms;           /* steady */
    int64_t rests_until_ms, plain_until_ms; /* steady; plain: TLS is broken there, not offered */
    struct smtp_outcome trouble;            /* what it did, when it rests */
};

/* A connection's place in the pool. */
struct pool_link {
    struct queue_conn *conn;
    struct pool_host *host;
    struct pool_user *user; /* NULL: idle */
    struct list host_link, idle;
    int64_t idle_since_ms;
    bool was_ready;
};

/* ---- hosts ---- */

static void key_text(const struct pool_key *k, struct buf *out)
{
    buf_printf(out, "%s %d %s %s %s %s", k->address, (int)k->tls, k->name, k->source ? k->source : "-",
               k->user ? k->user : "-", k->password ? k->password : "-");
    if (k->ehlo)
        buf_printf(out, " %s", k->ehlo);
    if (k->cluster)
        buf_printf(out, " %llx %s", (unsigned long long)k->cluster, k->preamble);
    if (dane_is_by_name(k->tlsa)) /* else all domains share the connection */
        buf_append_str(out, k->domain);
    buf_append_slice(out, k->tlsa);
}

static struct pool_host *host_new(struct pool *p, const struct pool_key *k, struct buf text)
{
    struct pool_host *h = mem_zalloc(sizeof *h);
    h->pool = p;
    h->text = text;
    h->key = (struct pool_key){.address = conn_text_copy(k->address),
                               .source = conn_text_copy(k->source),
                               .ehlo = conn_text_copy(k->ehlo),
                               .name = conn_text_copy(k->name),
                               .user = conn_text_copy(k->user),
                               .password = conn_text_copy(k->password),
                               .oauth = k->oauth,
                               .cluster = k->cluster,
                               .preamble = k->preamble,
                               .tls = k->tls,
                               .tlsa = {k->tlsa.n ? (const uint8_t *)mem_strndup(k->tlsa) : NULL, k->tlsa.n},
                               .domain = conn_text_copy(k->domain)};
    list_init(&h->idle);
    list_init(&h->parked);
    return h;
}

static struct pool_host *host_get(struct pool *p, const struct pool_key *k)
{
    struct buf text = {0};
    struct pool_host *found = NULL;
    key_text(k, &text);
    struct list *bucket = &p->hosts[checksum64(buf_slice(&text)) % POOL_TABLE];
    LIST_EACH_OF(struct pool_host, h, bucket, bucket)
        if (slice_eq(buf_slice(&h->text), buf_slice(&text)))
            found = h;
    if (found) {
        buf_close(&text);
    } else {
        found = host_new(p, k, text);
        list_append(bucket, &found->bucket);
    }
    return found;
}

static void host_free(struct pool_host *h)
{
    list_remove(&h->bucket);
    char *texts[] = {(char *)(uintptr_t)h->key.address,  (char *)(uintptr_t)h->key.source,
                     (char *)(uintptr_t)h->key.name,     (char *)(uintptr_t)h->key.user,
                     (char *)(uintptr_t)h->key.password, (char *)(uintptr_t)h->key.domain,
                     (char *)(uintptr_t)h->key.tlsa.p,   (char *)(uintptr_t)h->key.ehlo};
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++)
        mem_free(texts[i]);
    buf_close(&h->text);
    mem_free(h);
}

static bool host_rests(const struct pool_host *h)
{
    return h->rests_until_ms > clock_steady_ms();
}

static void host_rest(struct pool_host *h, const struct smtp_outcome *o)
{
    int64_t now = clock_steady_ms(), rest = REST_FIRST_MS;
    if (host_rests(h) || h->key.cluster) /* several found out at the same time; the link knows by itself */
        return;
    for (unsigned i = 0; i < h->failures && rest < REST_MAX_MS; i++)
        rest *= 2;
    h->failures++;
    h->rests_until_ms = now + rest;
    h->trouble = *o;
    log_event(LOG_WARN, "mail host does not answer", LOG_S("host", h->key.name), LOG_S("address", h->key.address),
              LOG_S("why", o->text), LOG_I("rest_ms", rest));
}

static bool host_is_full(const struct pool_host *h)
{
    return (h->limit && h->conns >= h->limit) || h->crowded_until_ms > clock_steady_ms() ||
           h->conns >= queue_share(0, 1, h->pool->ground->plan.deliveries_max);
}

/* ---- links ---- */

static void host_use(struct pool_host *h, struct pool_user *u);

/* Those who wait for this host go on, as far as it has room, or is of no use. */
static void parked_next(struct pool_host *h)
{
    if (h->serving) /* a user released the connection at once: no recursion as deep as the list is long */
        return;
    h->serving = true;
    while (!list_empty(&h->parked) && (!list_empty(&h->idle) || host_rests(h) || !host_is_full(h))) {
        struct pool_user *u = container_of(h->parked.next, struct pool_user, parked);
        list_remove(&u->parked);
        host_use(h, u);
    }
    h->serving = false;
}

static void idle_leave(struct pool_link *l)
{
    list_remove(&l->host_link);
    list_remove(&l->idle);
    l->host->pool->idle_n--;
}

static void link_gone(struct pool_link *l)
{
    struct pool_host *h = l->host;
    if (l->user)
        l->user->link = NULL;
    else
        idle_leave(l);
    h->conns--;
    mem_free(l);
    parked_next(h);
}

static void conn_ready(struct queue_conn *c)
{
    struct pool_link *l = queue_conn_owner(c);
    l->host->failures = l->host->refusals = 0;
    l->was_ready = true;
    l->host->pool->events->connected(l->user, false);
}

static void conn_confirm(struct queue_conn *c)
{
    struct pool_link *l = queue_conn_owner(c);
    l->host->pool->events->confirm(l->user);
}

static void conn_done(struct queue_conn *c, bool again)
{
    struct pool_link *l = queue_conn_owner(c);
    struct pool_user *u = l->user;
    const struct pool_events *events = l->host->pool->events;
    u->host = l->host;
    u->mails = queue_conn_mails(c);
    if (!again)
        link_gone(l);
    events->done(u, again);
}

/* The server replied to a new connection with a refusal. True: it has others of ours, so that is taken as its connection
 * limit, and the user waits for one of them. */
static bool refusal_take(struct pool_host *h, const struct smtp_outcome *o)
{
    h->refusals++;
    if (o->code < 500 && h->conns > 1 && !h->pool->ground->draining) {
        h->limit = h->conns - 1;
        h->limit_ms = clock_steady_ms();
        return true;
    }
    if (h->refusals >= REFUSALS_MAX)
        host_rest(h, o);
    return false;
}

static void conn_failed(struct queue_conn *c, enum queue_conn_trouble t, const struct smtp_outcome *o)
{
    struct pool_link *l = queue_conn_owner(c);
    struct pool_user *u = l->user;
    struct pool_host *h = l->host;
    struct smtp_outcome copied = *o;
    const struct pool_events *events = h->pool->events;
    if (u)
        u->fault = queue_conn_fault(c, &u->fault_why);
    if (u && t == QUEUE_CONN_TLS && h->key.tls == SMTP_TLS_MAY)
        h->plain_until_ms = clock_steady_ms() + PLAIN_MS;
    else if (u && t == QUEUE_CONN_SILENT && !h->pool->ground->draining)
        host_rest(h, o);
    bool waits = u && !l->was_ready && o->code != 0 && refusal_take(h, o);
    link_gone(l);
    if (waits)
        host_use(h, u);
    else if (u)
        events->failed(u, t, &copied);
}

static const struct queue_conn_events conn_events = {conn_ready, conn_confirm, conn_done, conn_failed};

static void link_new(struct pool_host *h, struct pool_user *u)
{
    struct pool *p = h->pool;
    struct pool_link *l = u->link = mem_zalloc(sizeof *l);
    bool plain = h->key.tls == SMTP_TLS_MAY && h->plain_until_ms > clock_steady_ms();
    l->host = h;
    l->user = u;
    list_init(&l->host_link);
    list_init(&l->idle);
    h->conns++;
    l->conn = queue_conn_new(&(struct queue_conn_config){.loop = &p->ground->loop.uv,
                                                         .address = h->key.address,
                                                         .source = h->key.source,
                                                         .server_name = h->key.name,
                                                         .helo = h->key.ehlo ? h->key.ehlo : p->ground->hostname,
                                                         .tls = plain ? SMTP_TLS_NONE : h->key.tls,
                                                         .tlsa = h->key.tlsa,
                                                         .domain = h->key.domain,
                                                         .user = h->key.user,
                                                         .password = h->key.password,
                                                         .oauth = h->key.oauth,
                                                         .cluster = h->key.cluster,
                                                         .preamble = h->key.preamble,
                                                         .ground = p->ground,
                                                         .tls_any = p->tls_any,
                                                         .tls_verify = p->tls_verify,
                                                         .events = &conn_events,
                                                         .owner = l,
                                                         .count = &p->conns});
}

static void link_quit(struct pool_link *l)
{
    struct queue_conn *c = l->conn;
    l->host->conns--;
    mem_free(l);
    queue_conn_quit(c);
}

static void idle_quit(struct pool_link *l)
{
    idle_leave(l);
    link_quit(l);
}

static void host_use(struct pool_host *h, struct pool_user *u)
{
    const struct pool_events *events = h->pool->events;
    if (!u->fresh && !list_empty(&h->idle)) {
        struct pool_link *l = container_of(h->idle.prev, struct pool_link, host_link);
        idle_leave(l);
        l->user = u;
        u->link = l;
        events->connected(u, true);
    } else if (host_rests(h)) {
        struct smtp_outcome o = h->trouble;
        snprintf(o.text, sizeof o.text, "%.400s (host not retried yet)", h->trouble.text);
        u->fault = "";
        events->failed(u, QUEUE_CONN_SILENT, &o);
    } else if (host_is_full(h) && list_empty(&h->idle)) {
        list_append(&h->parked, &u->parked);
        events->parked(u);
    } else {
        if (host_is_full(h)) /* nobody would tell who waits for these */
            idle_quit(container_of(h->idle.next, struct pool_link, host_link));
        link_new(h, u);
    }
}

/* ---- for users ---- */

void pool_user_init(struct pool_user *u)
{
    u->link = NULL;
    list_init(&u->parked);
}

void pool_use(struct pool *p, struct pool_user *u, const struct pool_key *k, bool fresh)
{
    u->fresh = fresh;
    host_use(host_get(p, k), u);
}

void pool_release(struct pool_user *u)
{
    struct pool_link *l = u->link;
    struct pool_host *h = l->host;
    u->link = NULL;
    l->user = NULL;
    const unsigned most = h->mails_limit_until_ms > clock_steady_ms() ? h->mails_limit : MAILS_MAX;
    if (queue_conn_mails(l->conn) >= most || h->pool->ground->draining) {
        link_quit(l);
    } else {
        l->idle_since_ms = clock_steady_ms();
        list_append(&h->idle, &l->host_link);
        list_append(&h->pool->idle, &l->idle);
        h->pool->idle_n++;
    }
    parked_next(h);
}

struct queue_conn *pool_conn(const struct pool_user *u)
{
    return u->link ? u->link->conn : NULL;
}

bool pool_limit_lower(struct pool_user *u, bool is_shared)
{
    struct pool_host *h = u->host;
    const unsigned others = h->conns - (u->link != NULL);
    const int64_t now = clock_steady_ms();
    if (others == 0 && !is_shared)
        return false;
    if ((others == 0 || h->limit == 1) && now >= h->crowded_until_ms) {
        const bool is_repeated = h->crowded_ms > 0 && now - h->crowded_until_ms < CROWDED_MAX_MS;
        h->crowded_ms = !is_repeated                     ? CROWDED_FIRST_MS
                        : h->crowded_ms < CROWDED_MAX_MS ? 2 * h->crowded_ms
                                                         : CROWDED_MAX_MS;
        h->crowded_until_ms = now + h->crowded_ms;
    }
    /* If the connection has ended, a waiting user has already replaced it. */
    const unsigned limit = h->limit && h->limit <= others ? h->limit - 1 : others;
    h->limit = limit ? limit : 1;
    h->limit_ms = now;
    return true;
}

void pool_mails_limit_set(struct pool_user *u, unsigned mails)
{
    u->host->mails_limit = mails < MAILS_MAX ? mails : MAILS_MAX;
    u->host->mails_limit_until_ms = clock_steady_ms() + MAILS_LIMIT_MS;
}

bool pool_is_parked(const struct pool_user *u)
{
    return !list_empty(&u->parked);
}

void pool_unpark(struct pool_user *u)
{
    list_remove(&u->parked);
}

void pool_abandon(struct pool_user *u)
{
    struct pool_link *l = u->link;
    pool_unpark(u);
    if (!l)
        return;
    struct pool_host *h = l->host;
    u->link = NULL;
    link_quit(l);
    parked_next(h);
}

/* ---- upkeep ---- */

void pool_tick(struct pool *p)
{
    int64_t now = clock_steady_ms();
    while (!list_empty(&p->idle)) {
        struct pool_link *l = container_of(p->idle.next, struct pool_link, idle);
        if (now - l->idle_since_ms < IDLE_MS && p->idle_n <= p->ground->plan.deliveries_max)
            break;
        idle_quit(l);
    }
    for (unsigned i = 0; i < POOL_TABLE; i++)
        LIST_EACH_OF(struct pool_host, h, &p->hosts[i], bucket) {
            if (h->limit && now - h->limit_ms >= LIMIT_RAISE_MS) { /* probes for one more */
                h->limit = h->conns ? h->limit + 1 : 0;
                h->limit_ms = now;
            }
            parked_next(h);
            /* Its record of failures is kept for as long again as it rested. */
            if (h->conns == 0 && list_empty(&h->parked) && now > h->rests_until_ms + REST_MAX_MS &&
                now > h->plain_until_ms && now > h->mails_limit_until_ms && now > h->crowded_until_ms)
                host_free(h);
        }
}

void pool_flush(struct pool *p)
{
    for (unsigned i = 0; i < POOL_TABLE; i++)
        LIST_EACH_OF(struct pool_host, h, &p->hosts[i], bucket) {
            h->rests_until_ms = h->plain_until_ms = h->crowded_until_ms = h->mails_limit_until_ms = 0;
            h->failures = h->refusals = h->limit = 0;
        }
}

/* ---- life ---- */

static int context_open(SSL_CTX **ctx_r, struct err_detail *e)
{
    SSL_CTX *ctx = *ctx_r = SSL_CTX_new(TLS_client_method());
    if (!ctx)
        return err_set(e, ERR_NOMEM, "cannot create a TLS context");
    SSL_CTX_set_min_proto_version(ctx, TLS1_2_VERSION);
    SSL_CTX_set_mode(ctx, SSL_MODE_RELEASE_BUFFERS);
    if (SSL_CTX_dane_enable(ctx) != 1)
        return err_set(e, ERR_NOMEM, "cannot create a TLS context");
    return 0;
}

static int first_verify(X509_STORE_CTX *check, void *arg)
{
    struct pool *p = arg;
    SSL_CTX_set_default_verify_paths(p->tls_verify);
    SSL_CTX_set_cert_verify_callback(p->tls_any, NULL, NULL);
    SSL_CTX_set_cert_verify_callback(p->tls_verify, NULL, NULL);
    return X509_verify_cert(check);
}

/* Both contexts share the CAs. Parsing the system's takes longer than the rest of a node's start, so it waits for the first handshake. */
static int trust_open(struct pool *p, const char *ca_file, struct err_detail *e)
{
    struct err_detail why;
    SSL_CTX_set1_cert_store(p->tls_any, SSL_CTX_get_cert_store(p->tls_verify));
    SSL_CTX_set_verify(p->tls_verify, SSL_VERIFY_PEER, NULL);
    if (!ca_file) {
        SSL_CTX_set_cert_verify_callback(p->tls_any, first_verify, p);
        SSL_CTX_set_cert_verify_callback(p->tls_verify, first_verify, p);
    } else if (pem_trust_load(p->tls_verify, ca_file, &why)) {
        return err_set(e, ERR_INVALID, "[queue] ca_file = %s", why.text);
    }
    ERR_clear_error();
    return 0;
}

int pool_open(struct pool *p, struct ground *g, const struct pool_events *events, const char *ca_file,
              struct err_detail *e)
{
    *p = (struct pool){.ground = g, .events = events};
    list_init(&p->idle);
    for (unsigned i = 0; i < POOL_TABLE; i++)
        list_init(&p->hosts[i]);
    int r = context_open(&p->tls_any, e);
    if (r == 0)
        r = context_open(&p->tls_verify, e);
    return r ? r : trust_open(p, ca_file, e);
}

void pool_close(struct pool *p)
{
    while (!list_empty(&p->idle))
        idle_quit(container_of(p->idle.next, struct pool_link, idle));
}

void pool_free(struct pool *p)
{
    for (unsigned i = 0; i < POOL_TABLE; i++)
        LIST_EACH(it, tmp, &p->hosts[i])
            host_free(container_of(it, struct pool_host, bucket));
    SSL_CTX_free(p->tls_any);
    SSL_CTX_free(p->tls_verify);
}
