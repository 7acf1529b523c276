/* Tells a dead resolver from a broken domain. After a failed lookup, it asks for the root zone and for the last name that was
 * found, in turn, until an answer comes. The thread of its loop. */
#include "io/dns_internal.h"

#include "base/clock.h"
#include "base/mem.h"
#include "io/dns_watch.h"
#include "io/loop.h"

#include <arpa/nameser.h>
#include <stdatomic.h>
#include <stdio.h>

enum { PAUSE_MS = 2000, FAILURES_MIN = 2 };

struct dns_watch {
    struct dns_channel *channel;
    uv_timer_t timer;
    bool asking;
    uint64_t failures;            /* of checks, in a row */
    char found[DNS_NAME_MAX + 1]; /* an internal resolver may refuse the root zone */
};

static _Atomic unsigned watches_down;
static _Atomic int64_t answered_ms, unanswered_since_ms;

int64_t dns_answered_ms(void)
{
    return answered_ms;
}

int64_t dns_unanswered_since_ms(void)
{
    return unanswered_since_ms;
}

void dns_watch_asked(void)
{
    atomic_compare_exchange_strong(&unanswered_since_ms, &(int64_t){0}, clock_steady_ms());
}

static void answer_note(void)
{
    answered_ms = clock_steady_ms();
    unanswered_since_ms = 0;
}

bool dns_resolvers_are_down(void)
{
    return atomic_load(&watches_down) > 0;
}

static void suspicion_end(struct dns_watch *w)
{
    if (w->failures >= FAILURES_MIN)
        atomic_fetch_sub(&watches_down, 1);
    w->failures = 0;
    uv_timer_stop(&w->timer);
}

static void check_begin(uv_timer_t *timer);

static void check_done(void *arg, int status, int, unsigned char *in, int n)
{
    struct dns_watch *w = arg;
    w->asking = false;
    status = dns_answer_status(status, in, n);
    if (status == ARES_SUCCESS || status == ARES_ENODATA || status == ARES_ENOTFOUND) {
        answer_note();
        suspicion_end(w);
        return;
    }
    if (++w->failures == FAILURES_MIN)
        atomic_fetch_add(&watches_down, 1);
    uv_timer_start(&w->timer, check_begin, PAUSE_MS, 0);
}

static void check_begin(uv_timer_t *timer)
{
    struct dns_watch *w = timer->data;
    w->asking = true;
    dns_channel_ask(w->channel, w->failures % 2 ? w->found : ".", ns_t_mx, check_done, w);
}

void dns_watch_note(struct dns_watch *w, const char *name, enum dns_result result)
{
    if (result != DNS_TEMPORARY)
        answer_note();
    if (result == DNS_FOUND) {
        snprintf(w->found, sizeof w->found, "%s", name);
        suspicion_end(w);
    } else if (result == DNS_TEMPORARY && !w->asking && !uv_is_active((uv_handle_t *)&w->timer)) {
        uv_timer_start(&w->timer, check_begin, PAUSE_MS, 0);
    }
}

struct dns_watch *dns_watch_new(uv_loop_t *loop, struct dns_channel *channel)
{
    struct dns_watch *w = mem_alloc(sizeof *w);
    *w = (struct dns_watch){.channel = channel, .found = "."};
    loop_timer_init(loop, &w->timer, w);
    return w;
}

void dns_watch_free(struct dns_watch **w)
{
    if (!*w)
        return;
    suspicion_end(*w);
    uv_close((uv_handle_t *)&(*w)->timer, loop_free_data);
    *w = NULL;
}
