/* The process's table of host names, and the threads that look them up. One lock guards the table. */
#include "io/resolver.h"

#include "base/clock.h"
#include "base/err.h"
#include "base/list.h"
#include "base/mem.h"
#include "base/task.h"
#include "io/loop.h"

#include <netdb.h>
#include <pthread.h>
#include <stdio.h>
#include <unistd.h>

enum {
    NAMES_MAX = 256,
    FRESH_MS = 1000,
    STALE_MAX_MS = 24 * 3600 * 1000,
    GRACE_MS = 200, /* well below the second for which a starting node waits for the other members */
    TIMEOUT_MS = 60000,
    WATCH_MS = 60000,
    WATCH_RETRY_MS = 5000,
    POLL_US = 1000,
};

struct name {
    char host[RESOLVER_HOST_SIZE];
    struct resolver_answer answer;
    int64_t used_ms, began_ms, ended_ms, found_ms; /* steady clock; 0: never */
    bool running, kept;
    unsigned users; /* a name in use is not replaced */
    struct list requests;
};

struct resolver_request {
    struct list item;
    struct name *name; /* NULL: the table was full */
    uv_async_t answered;
    uv_timer_t timer;
    resolver_done *done;
    void *arg;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct name names[NAMES_MAX];

/* ---- addresses ---- */

bool resolver_split(const char *text, char host_r[RESOLVER_HOST_SIZE], uint16_t *port_r)
{
    const char *colon = strrchr(text, ':');
    uint64_t port;
    if (!colon || slice_u64(slice_str(colon + 1), UINT16_MAX, &port) != 0)
        return false;
    int n = (int)(colon - text), bracket = n >= 2 && text[0] == '[' && colon[-1] == ']';
    *port_r = (uint16_t)port;
    return snprintf(host_r, RESOLVER_HOST_SIZE, "%.*s", n - 2 * bracket, text + bracket) < RESOLVER_HOST_SIZE;
}

bool resolver_address_parse(const char *text, union resolver_address *address_r)
{
    bool six = strchr(text, ':');
    *address_r = (union resolver_address){.six.sin6_family = six ? AF_INET6 : AF_INET};
    return six ? inet_pton(AF_INET6, text, &address_r->six.sin6_addr) == 1
               : inet_pton(AF_INET, text, &address_r->four.sin_addr) == 1;
}

void resolver_address_text(const union resolver_address *address, char text_r[INET6_ADDRSTRLEN])
{
    if (address->any.sa_family == AF_INET6)
        inet_ntop(AF_INET6, &address->six.sin6_addr, text_r, INET6_ADDRSTRLEN);
    else
        inet_ntop(AF_INET, &address->four.sin_addr, text_r, INET6_ADDRSTRLEN);
}

union resolver_address resolver_address_with_port(union resolver_address address, uint16_t port)
{
    if (address.any.sa_family == AF_INET6)
        address.six.sin6_port = htons(port);
    else
        address.four.sin_port = htons(port);
    return address;
}

/* ---- the table: the caller holds the lock ---- */

/* A new name replaces the least recently used one. NULL: all are in use. */
static struct name *name_get(const char *host)
{
    struct name *oldest = NULL;
    for (struct name *n = names; n < names + NAMES_MAX; n++) {
        if (n->used_ms && strcmp(n->host, host) == 0) {
            n->used_ms = clock_steady_ms();
            return n;
        }
        if (!n->running && !n->users && (!oldest || n->used_ms < oldest->used_ms))
            oldest = n;
    }
    if (oldest) {
        *oldest = (struct name){.used_ms = clock_steady_ms()};
        snprintf(oldest->host, sizeof oldest->host, "%s", host);
        list_init(&oldest->requests);
    }
    return oldest;
}

static void lookup_end(struct name *n, int status, const struct addrinfo *found)
{
    struct resolver_answer *a = &n->answer;
    n->running = false;
    n->ended_ms = clock_steady_ms();
    a->lookup_ms = n->ended_ms - n->began_ms;
    a->error = status ? gai_strerror(status) : NULL;
    if (status == 0)
        n->found_ms = n->ended_ms;
    if (status == 0 || (!n->kept && (status == EAI_NONAME || status == EAI_NODATA)))
        a->n = 0;
    for (; found && a->n < RESOLVER_ADDRESSES_MAX; found = found->ai_next)
        if (found->ai_addrlen <= sizeof a->addresses[0])
            memcpy(&a->addresses[a->n++], found->ai_addr, found->ai_addrlen);
    LIST_EACH(it, next, &n->requests)
        uv_async_send(&container_of(it, struct resolver_request, item)->answered);
}

static void *lookup_run(void *arg);

static void lookup_begin(struct name *n, int64_t max_age_ms)
{
    pthread_t thread;
    pthread_attr_t detached;
    if (n->running || (n->ended_ms && clock_steady_ms() - n->ended_ms < max_age_ms))
        return;
    n->running = true;
    n->began_ms = clock_steady_ms();
    pthread_attr_init(&detached);
    pthread_attr_setdetachstate(&detached, PTHREAD_CREATE_DETACHED);
    if (pthread_create(&thread, &detached, lookup_run, n) != 0)
        lookup_end(n, EAI_MEMORY, NULL);
    pthread_attr_destroy(&detached);
}

static struct name *name_acquire(const char *host)
{
    struct name *n = name_get(host);
    if (!n)
        return NULL;
    n->users++;
    if (!n->kept && clock_steady_ms() - n->found_ms > STALE_MAX_MS)
        n->answer.n = 0;
    lookup_begin(n, FRESH_MS);
    return n;
}

/* How much longer a caller waits for the lookup. A resolver that was slow last time gets no grace. */
static int64_t wait_left_ms(const struct name *n, bool patient)
{
    if (!n || !n->running)
        return 0;
    int64_t limit = patient || n->answer.n == 0 ? TIMEOUT_MS : n->answer.lookup_ms < GRACE_MS ? GRACE_MS : 0;
    int64_t left = n->began_ms + limit - clock_steady_ms();
    return left > 0 ? left : 0;
}

static void answer_copy(const struct name *n, struct resolver_answer *a)
{
    *a = n ? n->answer : (struct resolver_answer){.error = "too many lookups are in progress"};
    if (n && n->running && clock_steady_ms() - n->began_ms > a->lookup_ms)
        a->lookup_ms = clock_steady_ms() - n->began_ms;
    a->pending = n && !n->ended_ms;
    if (a->n == 0 && !a->error)
        a->error = "the resolver has not answered";
}

/* ---- lookups ---- */

static void *lookup_run(void *arg)
{
    struct name *n = arg;
    struct addrinfo *found = NULL;
    pthread_setname_np(pthread_self(), "resolver");
    int status = getaddrinfo(n->host, NULL, &(struct addrinfo){.ai_socktype = SOCK_STREAM}, &found);
    pthread_mutex_lock(&lock);
    lookup_end(n, status, status == 0 ? found : NULL);
    pthread_mutex_unlock(&lock);
    if (status == 0)
        freeaddrinfo(found);
    return NULL;
}

static void async_closed(uv_handle_t *h)
{
    struct resolver_request *r = h->data;
    uv_close((uv_handle_t *)&r->timer, loop_free_data);
}

void resolver_cancel(struct resolver_request **request)
{
    struct resolver_request *r = PTR_TAKE(*request);
    if (!r)
        return;
    pthread_mutex_lock(&lock);
    if (r->name) {
        list_remove(&r->item);
        r->name->users--;
    }
    pthread_mutex_unlock(&lock);
    uv_timer_stop(&r->timer);
    uv_close((uv_handle_t *)&r->answered, async_closed);
}

static void request_end(struct resolver_request *r)
{
    struct resolver_answer answer;
    resolver_done *done = r->done;
    void *arg = r->arg;
    pthread_mutex_lock(&lock);
    answer_copy(r->name, &answer);
    pthread_mutex_unlock(&lock);
    resolver_cancel(&r);
    done(arg, &answer);
}

static void request_answered(uv_async_t *h)
{
    request_end(h->data);
}

static void request_due(uv_timer_t *h)
{
    request_end(h->data);
}

struct resolver_request *resolver_start(uv_loop_t *loop, const char *host, resolver_done *done, void *arg)
{
    struct resolver_request *r = mem_alloc(sizeof *r);
    *r = (struct resolver_request){.done = done, .arg = arg};
    ENSURE(uv_async_init(loop, &r->answered, request_answered) == 0); /* it shares the loop's descriptor */
    uv_timer_init(loop, &r->timer);
    r->answered.data = r->timer.data = r;
    uv_update_time(loop);
    pthread_mutex_lock(&lock);
    r->name = name_acquire(host);
    if (r->name)
        list_append(&r->name->requests, &r->item);
    uv_timer_start(&r->timer, request_due, (uint64_t)wait_left_ms(r->name, false), 0);
    pthread_mutex_unlock(&lock);
    return r;
}

void resolver_wait(const char *host, struct resolver_wait_options options, struct resolver_answer *answer_r)
{
    *answer_r = (struct resolver_answer){.n = 1};
    if (resolver_address_parse(host, &answer_r->addresses[0]))
        return;
    pthread_mutex_lock(&lock);
    struct name *n = name_acquire(host);
    for (bool abandoned = false; !abandoned && wait_left_ms(n, options.patient) > 0;) {
        pthread_mutex_unlock(&lock);
        usleep(POLL_US);
        abandoned = options.abandoned && options.abandoned(options.arg);
        pthread_mutex_lock(&lock);
    }
    answer_copy(n, answer_r);
    if (n)
        n->users--;
    pthread_mutex_unlock(&lock);
}

void resolver_remember(const char *host, const struct resolver_answer *known)
{
    pthread_mutex_lock(&lock);
    struct name *n = name_get(host);
    if (n)
        n->kept = true;
    if (n && n->answer.n == 0) {
        n->answer.n = known->n;
        memcpy(n->answer.addresses, known->addresses, sizeof known->addresses);
    }
    pthread_mutex_unlock(&lock);
}

void resolver_watch(const char *host, struct resolver_answer *answer_r)
{
    pthread_mutex_lock(&lock);
    struct name *n = name_get(host);
    if (n) {
        n->kept = true;
        lookup_begin(n, n->answer.error || n->answer.lookup_ms >= GRACE_MS ? WATCH_RETRY_MS : WATCH_MS);
    }
    answer_copy(n, answer_r);
    pthread_mutex_unlock(&lock);
}
