#include "node/frontend/listener/proxy_watch.h"

#include "base/auto.h"
#include "base/clock.h"
#include "base/mem.h"

#include <pthread.h>
#include <stdio.h>

enum {
    PORTS_MAX = 32,
    CHECKED_MS = 35000, /* cloud balancers check every 30 s */
    FAILURES_MIN = 3,
    USABLE_MS = 3000,
};

struct port {
    uint16_t number; /* 0: unused */
    unsigned failures;
    int64_t usable_until_ms;
};

struct balancer {
    char address[64];
    int64_t until_ms;
    struct health_checks checks;
    struct port ports[PORTS_MAX];
};

struct proxy_watch {
    pthread_mutex_t lock;
    struct balancer balancers[PROXY_WATCH_BALANCERS_MAX];
};

struct proxy_watch *proxy_watch_new(void)
{
    struct proxy_watch *w = mem_zalloc(sizeof *w);
    pthread_mutex_init(&w->lock, NULL);
    return w;
}

void proxy_watch_free(struct proxy_watch **w)
{
    pthread_mutex_destroy(&(*w)->lock);
    mem_free(PTR_TAKE(*w));
}

static struct balancer *balancer_find(struct proxy_watch *w, const char *address)
{
    for (unsigned i = 0; address[0] && i < PROXY_WATCH_BALANCERS_MAX; i++)
        if (strcmp(w->balancers[i].address, address) == 0)
            return &w->balancers[i];
    return NULL;
}

static struct port *port_get(struct proxy_watch *w, const char *address, uint16_t number)
{
    struct balancer *b = balancer_find(w, address);
    for (unsigned i = 0; b && i < PORTS_MAX; i++)
        if (b->ports[i].number == number || b->ports[i].number == 0) {
            b->ports[i].number = number;
            return &b->ports[i];
        }
    return NULL;
}

/* A flood of checks from new addresses does not displace a balancer that keeps checking. */
void proxy_watch_health_check(struct proxy_watch *w, const char *address)
{
    int64_t now = clock_steady_ms();
    AUTO_LOCK(&w->lock);
    struct balancer *b = balancer_find(w, address);
    for (unsigned i = 0; !b && i < PROXY_WATCH_BALANCERS_MAX; i++)
        if (w->balancers[i].until_ms <= now) {
            b = &w->balancers[i];
            *b = (struct balancer){0};
            (void)snprintf(b->address, sizeof b->address, "%s", address);
        }
    if (b) {
        if (b->until_ms <= now)
            b->checks = (struct health_checks){.first_ms = now};
        b->checks.last_ms = now;
        b->checks.count++;
        b->until_ms = now + CHECKED_MS;
    }
}

void proxy_watch_connection(struct proxy_watch *w, const char *address, const struct listener_config *l, bool is_usable)
{
    AUTO_LOCK(&w->lock);
    struct port *p = port_get(w, address, l->port);
    if (p && is_usable)
        *p = (struct port){.number = p->number, .usable_until_ms = clock_steady_ms() + USABLE_MS};
    else if (p && p->failures < FAILURES_MIN)
        p->failures++;
}

void proxy_watch_balancers(struct proxy_watch *w, struct balancer_list *list_r)
{
    int64_t now = clock_steady_ms();
    list_r->n = 0;
    AUTO_LOCK(&w->lock);
    for (unsigned i = 0; i < PROXY_WATCH_BALANCERS_MAX; i++)
        if (w->balancers[i].until_ms > now) {
            list_r->checks[list_r->n] = w->balancers[i].checks;
            memcpy(list_r->addresses[list_r->n++], w->balancers[i].address, sizeof list_r->addresses[0]);
        }
}

bool proxy_watch_fails(struct proxy_watch *w, const char *address, const struct listener_config *l)
{
    AUTO_LOCK(&w->lock);
    const struct port *p = port_get(w, address, l->port);
    return p && p->failures == FAILURES_MIN && clock_steady_ms() >= p->usable_until_ms;
}
