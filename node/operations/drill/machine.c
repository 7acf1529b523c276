/* What a failover drill does to its own node: to the load balancer, which belongs to the main thread, and to the process. */
#include "base/clock.h"
#include "node/operations/balancers/ways.h"
#include "node/operations/drill/steps.h"
#include "node/operations/monitor/probe.h"

#include <signal.h>
#include <time.h>
#include <unistd.h>

enum { GIVE_MS = 3000, LEAVE_MS = 15000, TICK_WAIT_MS = 2000, POLL_US = 10 * 1000 };

void drill_machine_tick(struct drill *d)
{
    struct ways *ways = d->services->ways;
    pthread_mutex_lock(&d->lock);
    const struct drill_order *o = d->order;
    if (o) {
        ways_address_give(ways, o->give_to, GIVE_MS);
        if (o->give_to && strcmp(o->give_to, d->config->name) == 0)
            ways_address_leave(ways, 0, false); /* the last drill may have ended a moment ago */
        if (o->leaves)
            ways_address_leave(ways, LEAVE_MS, o->has_failed);
        d->has_crashed = o->crashes && ways_balancer_crash(ways);
        json_decref(d->balancers);
        d->balancers = ways_view(ways) ? json_deep_copy(ways_view(ways)) : json_array();
        d->is_self_signed = probe_is_self_signed(d->tls);
        d->order = NULL;
    }
    pthread_mutex_unlock(&d->lock);
}

/* The wait is limited, because a node that stops no longer ticks. */
bool drill_machine_ask(struct drill *d, struct drill_order order)
{
    d->order = &order;
    for (int64_t until_ms = clock_steady_ms() + TICK_WAIT_MS; d->order && clock_steady_ms() < until_ms;)
        usleep(POLL_US);
    pthread_mutex_lock(&d->lock);
    const bool is_done = !d->order;
    d->order = NULL;
    pthread_mutex_unlock(&d->lock);
    return is_done;
}

/* The timer repeats, in case it first fires before the stop. */
int64_t drill_machine_freeze(int64_t ms)
{
    struct sigevent wake = {.sigev_notify = SIGEV_SIGNAL, .sigev_signo = SIGCONT};
    const struct itimerspec when = {.it_value = {ms / 1000, ms % 1000 * 1000000}, .it_interval.tv_sec = 1};
    const int64_t began_ms = clock_steady_ms();
    timer_t timer;
    if (timer_create(CLOCK_MONOTONIC, &wake, &timer))
        return 0;
    bool has_stopped = timer_settime(timer, 0, &when, NULL) == 0 && raise(SIGSTOP) == 0;
    timer_delete(timer);
    return has_stopped ? clock_steady_ms() - began_ms : 0;
}
