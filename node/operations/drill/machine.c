#include "node/operations/drill/machine.h"

#include "base/clock.h"
#include "node/operations/balancers/ways.h"
#include "node/operations/monitor/probe.h"

#include <signal.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>

enum { GIVE_MS = 3000, LEAVE_MS = 15000, CRASH_US = 300 * 1000, TICK_WAIT_MS = 2000, POLL_US = 10 * 1000 };

void drill_machine_init(struct drill_machine *m)
{
    *m = (struct drill_machine){0};
    pthread_mutex_init(&m->lock, NULL);
}

void drill_machine_close(struct drill_machine *m)
{
    json_decref(m->balancers);
    pthread_mutex_destroy(&m->lock);
}

void drill_machine_tick(struct drill_machine *m, const char *self, struct ways *ways, struct tls *tls)
{
    pthread_mutex_lock(&m->lock);
    if (m->has_request) {
        if (m->gives)
            ways_address_give(ways, m->give_to[0] ? m->give_to : NULL, GIVE_MS);
        if (m->gives && strcmp(m->give_to, self) == 0)
            ways_address_leave(ways, 0, false); /* the last drill may have ended a moment ago */
        if (m->leaves)
            ways_address_leave(ways, LEAVE_MS, m->has_failed);
        if (m->crashes)
            m->has_crashed = ways_balancer_crash(ways);
        json_decref(m->balancers);
        m->balancers = ways_view(ways) ? json_deep_copy(ways_view(ways)) : json_array();
        m->has_only_self_signed = probe_is_self_signed(tls);
        m->has_request = m->gives = m->leaves = m->crashes = false;
        m->ticks++;
    }
    pthread_mutex_unlock(&m->lock);
}

/* Called with the lock, which it releases meanwhile. The wait is limited, because a node that stops no longer ticks. */
static bool tick_await(struct drill_machine *m)
{
    const uint64_t ticks = m->ticks;
    m->has_request = true;
    pthread_mutex_unlock(&m->lock);
    for (int64_t until_ms = clock_steady_ms() + TICK_WAIT_MS; m->ticks == ticks && clock_steady_ms() < until_ms;)
        usleep(POLL_US);
    pthread_mutex_lock(&m->lock);
    return m->ticks != ticks;
}

json_t *drill_machine_balancers(struct drill_machine *m)
{
    pthread_mutex_lock(&m->lock);
    json_t *balancers = tick_await(m) ? json_deep_copy(m->balancers) : NULL;
    pthread_mutex_unlock(&m->lock);
    return balancers;
}

bool drill_machine_is_self_signed(struct drill_machine *m)
{
    pthread_mutex_lock(&m->lock);
    bool is_self_signed = m->has_only_self_signed;
    pthread_mutex_unlock(&m->lock);
    return is_self_signed;
}

void drill_machine_give(struct drill_machine *m, const char *node)
{
    pthread_mutex_lock(&m->lock);
    if (node[0] || m->give_to[0])
        m->has_request = m->gives = true;
    (void)snprintf(m->give_to, sizeof m->give_to, "%s", node);
    pthread_mutex_unlock(&m->lock);
}

void drill_machine_leave(struct drill_machine *m, bool has_failed)
{
    pthread_mutex_lock(&m->lock);
    m->has_failed = has_failed;
    m->has_request = m->leaves = true;
    pthread_mutex_unlock(&m->lock);
}

const char *drill_machine_obstacle(void)
{
    return getpid() == 1 ? "it is process 1 of a container, which cannot stop itself; run it with --init" : NULL;
}

bool drill_machine_crash_balancer(struct drill_machine *m)
{
    pthread_mutex_lock(&m->lock);
    m->crashes = true;
    bool has_crashed = tick_await(m) && m->has_crashed;
    m->crashes = false;
    pthread_mutex_unlock(&m->lock);
    if (has_crashed)
        usleep(CRASH_US);
    return has_crashed;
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
