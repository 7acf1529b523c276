/* DNS queries through a c-ares channel on a libuv loop, with behavior that does not depend on the version of c-ares.
 * The loop's thread.
 *
 * From 1.32 on, c-ares derives its timeouts from recent latency, down to 250 ms. It is therefore given more tries than
 * it can use, and the deadline is kept here. c-ares cannot cancel a single query: one that is past its deadline stays in
 * the channel, abandoned, until the whole channel is canceled. */
#include "io/dns_internal.h"

#include "base/buf.h"
#include "base/clock.h"
#include "base/hash.h"
#include "base/mem.h"
#include "base/split.h"
#include "base/task.h"
#include "io/loop.h"

#include <arpa/nameser.h>
#include <ctype.h>
#include <stdio.h>
#include <string.h>

enum {
    EDNS_OCTETS = 1232, /* of an answer by UDP, without fragments */
    OPT_OCTETS = 11,    /* of the record that ends a query with EDNS */
    TIMEOUT_MS = 3000,
    TRIES = 7, /* last 16 s at least: 250 ms, doubled with each try, less up to half as jitter */
    ABANDONED_MAX = 1024,
    OPTION_QUERY_CACHE = 1 << 21, /* ARES_OPT_QUERY_CACHE; versions without a cache ignore it */
};

struct query {
    struct list link; /* in dns_channel.queries, unless it is abandoned */
    struct dns_channel *channel;
    int64_t deadline_ms;
    ares_callback done; /* NULL: abandoned */
    void *arg;
    struct dns_direct *direct; /* NULL: c-ares has the query */
    unsigned char *packet;
    int packet_n;
    bool is_hostname; /* the name has only characters that every version of c-ares accepts */
};

/* A socket of c-ares. */
struct poller {
    struct list link;
    uv_poll_t poll;
    struct dns_channel *channel;
    ares_socket_t fd;
};

struct dns_channel {
    uv_loop_t *loop;
    ares_channel ares;
    uv_timer_t timer;    /* the next retry or deadline */
    struct list queries; /* earliest deadline first */
    struct list pollers;
    unsigned timeout_ms, deadline_ms, abandoned, handles;
};

/* ---- queries ---- */

static void query_free(struct query *q)
{
    dns_direct_free(&q->direct);
    ares_free_string(q->packet);
    mem_free(q);
}

static void query_answered(void *arg, int status, int timeouts, unsigned char *in, int n);

static void query_send(struct query *q)
{
    struct dns_channel *c = q->channel;
    dns_direct_free(&q->direct);
    if (q->is_hostname)
        ares_send(c->ares, q->packet, q->packet_n, query_answered, q);
    else
        q->direct = dns_direct_new(c->loop, c->ares, slice_make(q->packet, (size_t)q->packet_n), c->timeout_ms,
                                   query_answered, q);
}

/* Removes the OPT record, for a server that does not know EDNS (RFC 6891 7). Older c-ares does that only once for each
 * channel. False: there is none. */
static bool edns_remove(struct query *q)
{
    unsigned char *additional_count = &q->packet[NS_HFIXEDSZ - 1];
    if (*additional_count == 0)
        return false;
    *additional_count = 0;
    q->packet_n -= OPT_OCTETS;
    random_bytes(q->packet, sizeof(uint16_t)); /* a second FORMERR must not match */
    return true;
}

static void query_answered(void *arg, int status, int timeouts, unsigned char *in, int n)
{
    struct query *q = arg;
    const bool is_canceled = status == ARES_ECANCELLED; /* only the abandoned ones were meant */
    if (q->done && (is_canceled || (dns_answer_status(status, in, n) == ARES_EFORMERR && edns_remove(q)))) {
        query_send(q);
        return;
    }
    list_remove(&q->link);
    if (q->done) /* a name in the response that c-ares rejects does not show that the queried name is invalid */
        q->done(q->arg, status == ARES_EBADNAME ? ARES_EBADRESP : status, timeouts, in, n);
    else
        q->channel->abandoned--;
    query_free(q);
}

static void query_end(struct query *q, int status)
{
    ares_callback done = q->done;
    ENSURE(done);
    list_remove(&q->link);
    q->done = NULL;
    done(q->arg, status, 0, NULL, 0);
    if (q->direct)
        query_free(q);
    else
        q->channel->abandoned++;
}

static struct query *query_first(struct dns_channel *c)
{
    return list_empty(&c->queries) ? NULL : container_of(c->queries.next, struct query, link);
}

/* Builds the packet, with the AD bit set so that a validating resolver reports its result (RFC 6840 5.7). */
static int query_build(struct query *q, const char *name, int type)
{
    char plain[DNS_NAME_MAX + 1];
    uint16_t id;
    random_bytes(&id, sizeof id);
    snprintf(plain, sizeof plain, "%s", name);
    for (char *p = plain; *p; p++)
        if (!isalnum((unsigned char)*p) && !strchr("-._/*", *p))
            *p = '_';
    q->is_hostname = strcmp(plain, name) == 0;
    int r = ares_create_query(plain, ns_c_in, type, id, 1, &q->packet, &q->packet_n, EDNS_OCTETS);
    if (r != ARES_SUCCESS)
        return r;
    q->packet[3] |= DNS_FLAG_AD;
    for (size_t i = 0; plain[i]; i++) /* on the wire, a length precedes the first label and replaces each dot */
        if (plain[i] != name[i])
            q->packet[NS_HFIXEDSZ + 1 + i] = (unsigned char)name[i];
    return ARES_SUCCESS;
}

static void timer_update(struct dns_channel *c);

void dns_channel_ask(struct dns_channel *c, const char *name, int type, ares_callback done, void *arg)
{
    struct query *q = mem_alloc(sizeof *q);
    *q = (struct query){.channel = c, .deadline_ms = clock_steady_ms() + c->deadline_ms, .done = done, .arg = arg};
    int r = query_build(q, name, type);
    if (r != ARES_SUCCESS) {
        mem_free(q);
        done(arg, r, 0, NULL, 0);
        return;
    }
    list_append(&c->queries, &q->link);
    query_send(q);
    timer_update(c);
}

/* ---- the event loop ---- */

static void channel_unref(struct dns_channel *c)
{
    if (--c->handles == 0)
        mem_free(c);
}

static void timer_closed(uv_handle_t *h)
{
    channel_unref(h->data);
}

static void poller_closed(uv_handle_t *h)
{
    struct poller *p = container_of((uv_poll_t *)h, struct poller, poll);
    struct dns_channel *c = p->channel;
    mem_free(p);
    channel_unref(c);
}

static void timed_out(uv_timer_t *t)
{
    struct dns_channel *c = t->data;
    int64_t now = clock_steady_ms();
    for (struct query *q; (q = query_first(c)) && q->deadline_ms <= now;)
        query_end(q, ARES_ETIMEOUT);
    if (c->abandoned >= (list_empty(&c->queries) ? 1 : ABANDONED_MAX))
        ares_cancel(c->ares);
    ares_process_fd(c->ares, ARES_SOCKET_BAD, ARES_SOCKET_BAD);
    timer_update(c);
}

static void timer_update(struct dns_channel *c)
{
    struct query *first = query_first(c);
    struct timeval tv;
    if (!first && c->abandoned == 0) {
        uv_timer_stop(&c->timer);
        return;
    }
    int64_t ms = first ? first->deadline_ms - clock_steady_ms() : 0;
    if (ares_timeout(c->ares, NULL, &tv) && tv.tv_sec * 1000 + tv.tv_usec / 1000 < ms)
        ms = tv.tv_sec * 1000 + tv.tv_usec / 1000;
    uv_timer_start(&c->timer, timed_out, ms > 0 ? (uint64_t)ms + 1 : 1, 0);
}

static void polled(uv_poll_t *h, int status, int events)
{
    struct poller *p = container_of(h, struct poller, poll);
    struct dns_channel *c = p->channel;
    ares_socket_t fd = p->fd;
    ares_process_fd(c->ares, status < 0 || (events & UV_READABLE) ? fd : ARES_SOCKET_BAD,
                    status < 0 || (events & UV_WRITABLE) ? fd : ARES_SOCKET_BAD);
    timer_update(c);
}

static struct poller *poller_find(struct dns_channel *c, ares_socket_t fd)
{
    LIST_EACH_OF(struct poller, p, &c->pollers, link)
        if (p->fd == fd)
            return p;
    return NULL;
}

/* c-ares wants events for a socket, or is about to close it. */
static void socket_state(void *arg, ares_socket_t fd, int readable, int writable)
{
    struct dns_channel *c = arg;
    struct poller *p = poller_find(c, fd);
    if (!readable && !writable) {
        if (p) {
            list_remove(&p->link);
            uv_close((uv_handle_t *)&p->poll, poller_closed);
        }
        return;
    }
    if (!p) {
        p = mem_zalloc(sizeof *p);
        p->channel = c;
        p->fd = fd;
        if (uv_poll_init(c->loop, &p->poll, fd)) {
            mem_free(p);
            return; /* its query times out */
        }
        c->handles++;
        list_append(&c->pollers, &p->link);
    }
    uv_poll_start(&p->poll, (readable ? UV_READABLE : 0) | (writable ? UV_WRITABLE : 0), polled);
}

/* ---- life ---- */

/* "192.0.2.1", "192.0.2.1:53", "2001:db8::1", "[2001:db8::1]:53"; c-ares itself takes anything. */
static bool is_server(struct slice text)
{
    char host[64];
    struct in6_addr scratch;
    struct slice port = {0};
    if (text.n && text.p[0] == '[') {
        size_t end = slice_find(text, ']');
        if (end == text.n)
            return false;
        port = slice_from(text, end + 1);
        text = slice_make(text.p + 1, end - 1);
    } else if (slice_find(text, '.') < text.n) {
        size_t colon = slice_find(text, ':');
        port = slice_from(text, colon);
        text = slice_first(text, colon);
    }
    uint64_t number;
    if (port.n && (port.p[0] != ':' || slice_u64(slice_from(port, 1), 65535, &number) || number == 0))
        return false;
    snprintf(host, sizeof host, "%.*s", (int)slice_first(text, 63).n, (const char *)text.p);
    return uv_inet_pton(AF_INET, host, &scratch) == 0 || uv_inet_pton(AF_INET6, host, &scratch) == 0;
}

/* "A, B": c-ares wants them without spaces. */
static int servers_set(struct dns_channel *c, const char *servers, struct err_detail *e)
{
    AUTO_BUF list = {};
    bool good = true;
    struct slice rest = slice_str(servers);
    while (rest.n && good) {
        struct slice one = slice_trim(split_next(&rest, ','));
        good = is_server(one);
        buf_append_slice(&list, one);
        buf_append_str(&list, rest.n ? "," : "");
    }
    buf_append_byte(&list, 0);
    good = good && buf_len(&list) > 1 && ares_set_servers_ports_csv(c->ares, (char *)list.base) == ARES_SUCCESS;
    return good ? 0
                : err_set(e, ERR_INVALID, "resolvers = %s: expected a comma-separated list of ADDRESS or ADDRESS:PORT",
                          servers);
}

static int channel_open(struct dns_channel *c, const char *servers, struct err_detail *e)
{
    /* The query cache of c-ares would keep answers for up to an hour, past dns_flush. A maximum TTL of 0 turns it off.
     * The library may be newer than its header was, so the struct is padded with zeros for the fields that it added. */
    struct {
        struct ares_options o;
        uint8_t newer[128];
    } options = {.o = {
                     .flags = ARES_FLAG_NOSEARCH | ARES_FLAG_NOALIASES | ARES_FLAG_EDNS,
                     .ednspsz = EDNS_OCTETS,
                     .timeout = (int)c->timeout_ms,
                     .tries = TRIES,
                     .lookups = (char[]){"b"},
                     .sock_state_cb = socket_state,
                     .sock_state_cb_data = c,
                 }};
    int r = ares_init_options(&c->ares, &options.o,
                              ARES_OPT_FLAGS | ARES_OPT_TIMEOUTMS | ARES_OPT_TRIES | ARES_OPT_LOOKUPS |
                                  ARES_OPT_SOCK_STATE_CB | ARES_OPT_EDNSPSZ | OPTION_QUERY_CACHE);
    if (r != ARES_SUCCESS)
        return err_set(e, ERR_INVALID, "resolver: %s", ares_strerror(r));
    r = servers ? servers_set(c, servers, e) : 0;
    if (r)
        ares_destroy(c->ares);
    return r;
}

int dns_channel_new(uv_loop_t *loop, const struct dns_config *config, struct dns_channel **c_r, struct err_detail *e)
{
    struct dns_channel *c = mem_zalloc(sizeof *c);
    c->loop = loop;
    c->timeout_ms = config->timeout_ms ? config->timeout_ms : TIMEOUT_MS;
    c->deadline_ms = config->deadline_ms ? config->deadline_ms : 3 * c->timeout_ms;
    list_init(&c->queries);
    list_init(&c->pollers);
    int r = ares_library_init(ARES_LIB_INIT_ALL) == ARES_SUCCESS ? channel_open(c, config->servers, e) : ERR_NOMEM;
    if (r) {
        mem_free(c);
        return r;
    }
    loop_timer_init(loop, &c->timer, c);
    c->handles = 1;
    *c_r = c;
    return 0;
}

void dns_channel_free(struct dns_channel **cp)
{
    struct dns_channel *c = PTR_TAKE(*cp);
    for (struct query *q; (q = query_first(c));)
        query_end(q, ARES_EDESTRUCTION);
    ares_destroy(c->ares);
    uv_close((uv_handle_t *)&c->timer, timer_closed);
}
