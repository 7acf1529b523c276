/* Records which load balancers check this node's health, and whether their connections suit each listener's PROXY settings.
 * Connections from other addresses are ignored. Any thread. */
#ifndef NODE_LISTENER_PROXY_WATCH_H
#define NODE_LISTENER_PROXY_WATCH_H

#include "node/frontend/listener/listener.h"

enum { PROXY_WATCH_BALANCERS_MAX = 16 };

struct proxy_watch;

/* Times are steady. */
struct health_checks {
    int64_t first_ms, last_ms, count;
};

/* They are too many, over too long a time, to be an operator's. */
static inline bool health_checks_are_steady(const struct health_checks *h)
{
    enum { STEADY_MS = 10000, STEADY_CHECKS = 3 };
    return h->last_ms - h->first_ms >= STEADY_MS && h->count >= STEADY_CHECKS;
}

struct balancer_list {
    unsigned n;
    char addresses[PROXY_WATCH_BALANCERS_MAX][64];
    struct health_checks checks[PROXY_WATCH_BALANCERS_MAX];
};

struct proxy_watch *proxy_watch_new(void);
void proxy_watch_free(struct proxy_watch **w);
struct proxy_watch *listeners_proxy_watch(struct listeners *l);

void proxy_watch_health_check(struct proxy_watch *w, const char *address);
/* is_usable: the connection had a PROXY header exactly if the listener expects one, and came from a trusted address. */
void proxy_watch_connection(struct proxy_watch *w, const char *address, const struct listener_config *l,
                            bool is_usable);

/* The addresses that have checked the node's health in the last seconds. */
void proxy_watch_balancers(struct proxy_watch *w, struct balancer_list *list_r);
/* Whether its last few connections to this listener were unusable, and none has been usable for some seconds. */
bool proxy_watch_fails(struct proxy_watch *w, const char *address, const struct listener_config *l);

#endif
