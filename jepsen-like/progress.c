/* The liveness check of one node. Its thread inherits the main thread's host. */
#include "jepsen-like/progress.h"

#include "jepsen-like/message.h"
#include "jepsen-like/smtp.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>

enum { TIMEOUT_MS = 3000, PAUSE_MS = 150 };

struct progress {
    pthread_t thread;
    unsigned node;
    atomic_bool over;
    atomic_uint acknowledged;
    _Atomic uint64_t last, longest; /* the latest acknowledgement or the start, and the longest gap that has ended */
};

static void acknowledgement_note(struct progress *p)
{
    uint64_t now = now_ns();
    if (now - p->last > p->longest)
        p->longest = now - p->last;
    p->last = now;
    p->acknowledged++;
}

static void *deliver(void *arg)
{
    struct progress *p = arg;
    struct rng rng = {now_ns()};
    struct smtp s = {.c.fd = -1};
    struct text message = {0};
    for (; !p->over; sleep_ms(PAUSE_MS)) {
        message_make_sized(&message, "probe", rng_next(&rng), p->acknowledged % 2 ? MESSAGE_LARGE_LINES : 1, &rng);
        if (smtp_open(&s, p->node, true, TIMEOUT_MS) &&
            smtp_deliver(&s, "probe", message.p, message.n, TIMEOUT_MS) == OUTCOME_OK)
            acknowledgement_note(p);
    }
    smtp_free(&s);
    text_free(&message);
    return NULL;
}

struct progress *progress_start(unsigned node)
{
    struct progress *p = xzalloc(sizeof *p);
    p->node = node;
    p->last = now_ns();
    if (pthread_create(&p->thread, NULL, deliver, p))
        fail("no thread for a liveness check");
    return p;
}

unsigned progress_acknowledged(const struct progress *p)
{
    return p->acknowledged;
}

unsigned progress_gap_ms(const struct progress *p)
{
    uint64_t last = p->last, longest = p->longest, open = now_ns() - last;
    return (unsigned)((open > longest ? open : longest) / NS_PER_MS);
}

void progress_stop(struct progress **p)
{
    if (!*p)
        return;
    (*p)->over = true;
    pthread_join((*p)->thread, NULL);
    free(*p);
    *p = NULL;
}
