/* Tests whether TCP ports answer. Like HAProxy's own checks, it resets each connection in place of the handshake's last segment, so the
 * listening program neither sees nor logs it. Main thread. */
#include "base/clock.h"
#include "base/err.h"
#include "base/list.h"
#include "base/mem.h"
#include "base/task.h"
#include "node/operations/balancers/report.h"
#include "node/operations/balancers/view.h"

#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>

enum {
    TIMEOUT_MS = 1500, /* allows for one lost SYN */
    MISSES_MIN = 2,
    SLOW_ROUNDS = 5,
    OPEN_MAX = 128, /* sockets */
    MEMORY_MS = 24 * 3600 * 1000,
};

struct target {
    struct list link;
    struct knocks *all;
    char owner[RESOLVER_HOST_SIZE], address[INET6_ADDRSTRLEN], port[6];
    union resolver_address to;
    bool is_planned, is_slow, is_due, has_answered;
    unsigned misses;
    int64_t began_ms, clock_ms;
    struct attempt *attempt;
};

struct attempt {
    uv_tcp_t tcp;
    uv_connect_t request;
    struct target *target; /* NULL: abandoned */
};

struct knocks {
    uv_loop_t *loop;
    struct list targets;
    json_t *answered; /* {ADDRESS: {PORT: steady ms}} */
    unsigned open, rounds;
    int64_t round_ms;
    bool has_news;
};

/* ---- one attempt ---- */

static void attempt_free(uv_handle_t *handle)
{
    mem_free(container_of((uv_tcp_t *)handle, struct attempt, tcp));
}

static void attempt_end(struct target *t)
{
    if (!t->attempt)
        return;
    t->attempt->target = NULL;
    uv_close((uv_handle_t *)&t->attempt->tcp, attempt_free);
    t->attempt = NULL;
    t->all->open--;
}

static json_t *member_make(json_t *object, const char *key)
{
    if (!json_object_get(object, key))
        json_object_set_new(object, key, json_object());
    return json_object_get(object, key);
}

/* status: of libuv. Other errors than these are this machine's own, and say nothing about the target. */
static void result_set(struct target *t, int status)
{
    const bool is_miss =
        status == UV_ETIMEDOUT || status == UV_ECONNREFUSED || status == UV_EHOSTUNREACH || status == UV_EACCES;
    t->misses = is_miss ? t->misses + 1 : 0;
    t->has_answered = status == 0;
    t->all->has_news = true;
    if (status == 0)
        json_object_set_new(member_make(t->all->answered, t->address), t->port, json_integer(t->began_ms));
    attempt_end(t);
}

static void connected(uv_connect_t *request, int status)
{
    struct attempt *a = container_of(request, struct attempt, request);
    if (a->target)
        result_set(a->target, status);
}

static void attempt_start(struct target *t, int64_t now, int64_t clock_ms)
{
    struct attempt *a = mem_zalloc(sizeof *a);
    uv_os_fd_t fd;
    t->is_due = false;
    t->began_ms = now;
    t->clock_ms = clock_ms;
    if (uv_tcp_init_ex(t->all->loop, &a->tcp, t->to.any.sa_family) != 0) {
        mem_free(a);
        result_set(t, UV_EMFILE);
        return;
    }
    a->target = t;
    t->attempt = a;
    t->all->open++;
    ENSURE(uv_fileno((uv_handle_t *)&a->tcp, &fd) == 0);
    (void)setsockopt(fd, IPPROTO_TCP, TCP_QUICKACK, &(int){0}, sizeof(int));
    (void)setsockopt(fd, SOL_SOCKET, SO_LINGER, &(struct linger){.l_onoff = 1}, sizeof(struct linger));
    const int rc = uv_tcp_connect(&a->request, &a->tcp, &t->to.any, connected);
    if (rc)
        result_set(t, rc);
}

/* ---- rounds ---- */

static void answered_expire(struct knocks *k, int64_t now)
{
    const char *address, *port;
    json_t *ports, *ms;
    void *next, *next_port;
    json_object_foreach_safe(k->answered, next, address, ports) {
        json_object_foreach_safe(ports, next_port, port, ms) {
            if (now - json_integer_value(ms) > MEMORY_MS)
                json_object_del(ports, port);
        }
        if (json_object_size(ports) == 0)
            json_object_del(k->answered, address);
    }
}

bool knocks_tick(struct knocks *k, int64_t clock_ms)
{
    const int64_t now = clock_steady_ms();
    const bool is_round = now >= k->round_ms;
    bool is_waiting = false;
    if (is_round) {
        k->round_ms = clock_beat_ms(now, KNOCK_ROUND_MS);
        k->rounds++;
        answered_expire(k, now);
    }
    LIST_EACH_OF(struct target, t, &k->targets, link) {
        if (t->attempt && now - t->began_ms >= TIMEOUT_MS)
            result_set(t, UV_ETIMEDOUT);
        t->is_due |= is_round && !t->attempt && (!t->is_slow || t->misses == 1 || k->rounds % SLOW_ROUNDS == 0);
        if (t->is_due && k->open < OPEN_MAX)
            attempt_start(t, now, clock_ms);
        is_waiting |= t->attempt && t->misses < MISSES_MIN;
    }
    const bool has_news = k->has_news && !is_waiting;
    k->has_news &= is_waiting;
    return has_news;
}

json_t *knocks_results(const struct knocks *k)
{
    json_t *results = json_object();
    LIST_EACH_OF(const struct target, t, &k->targets, link) {
        if (!t->has_answered && t->misses < MISSES_MIN)
            continue;
        const bool had_answered = json_at(k->answered, t->address, t->port) != NULL;
        json_t *ports = member_make(member_make(results, t->owner), t->address);
        json_object_set_new(ports, "at", json_integer(t->clock_ms));
        json_object_set_new(ports, t->port,
                            json_string(t->has_answered ? KNOCK_OK
                                        : had_answered  ? KNOCK_LOST
                                                        : KNOCK_NEVER));
    }
    return results;
}

json_t *knocks_answered(const struct knocks *k)
{
    return k->answered;
}

/* ---- the plan ---- */

void knocks_plan_add(struct knocks *k, const char *owner, const char *address, const char *port, bool is_slow)
{
    union resolver_address to;
    LIST_EACH_OF(struct target, t, &k->targets, link) {
        if (strcmp(t->port, port) == 0 && strcmp(t->address, address) == 0 && strcmp(t->owner, owner) == 0) {
            t->is_planned = true;
            return;
        }
    }
    if (!resolver_address_parse(address, &to))
        return;
    struct target *t = mem_alloc(sizeof *t);
    to = resolver_address_with_port(to, (uint16_t)strtoul(port, NULL, 10));
    *t = (struct target){.all = k, .to = to, .is_planned = true, .is_slow = is_slow, .is_due = true};
    (void)snprintf(t->owner, sizeof t->owner, "%s", owner);
    (void)snprintf(t->address, sizeof t->address, "%s", address);
    (void)snprintf(t->port, sizeof t->port, "%s", port);
    list_append(&k->targets, &t->link);
}

static void target_free(struct target *t)
{
    attempt_end(t);
    list_remove(&t->link);
    mem_free(t);
}

void knocks_plan_end(struct knocks *k)
{
    LIST_EACH_OF(struct target, t, &k->targets, link) {
        if (t->is_planned)
            t->is_planned = false;
        else
            target_free(t);
    }
}

struct knocks *knocks_new(uv_loop_t *loop)
{
    struct knocks *k = mem_alloc(sizeof *k);
    *k = (struct knocks){.loop = loop, .answered = json_object()};
    list_init(&k->targets);
    return k;
}

void knocks_free(struct knocks **k)
{
    if (!*k)
        return;
    LIST_EACH(it, next, &(*k)->targets)
        target_free(container_of(it, struct target, link));
    json_decref((*k)->answered);
    mem_free(PTR_TAKE(*k));
}
