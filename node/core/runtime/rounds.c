#include "node/core/runtime/rounds.h"

#include "base/clock.h"
#include "base/err.h"
#include "base/wait.h"

bool rounds_stopped(struct rounds *r)
{
    pthread_mutex_lock(&r->lock);
    bool stop = r->stop;
    pthread_mutex_unlock(&r->lock);
    return stop;
}

/* Up to the nearest full second. False when it is to stop. */
static bool rest(struct rounds *r)
{
    int64_t until = clock_beat_ms(clock_steady_ms() + (int64_t)r->rest_s * 1000 - 500, 1000);
    pthread_mutex_lock(&r->lock);
    while (!r->stop && wait_until(&r->wake, &r->lock, until))
        ;
    bool stop = r->stop;
    pthread_mutex_unlock(&r->lock);
    return !stop;
}

static void *run(void *arg)
{
    struct rounds *r = arg;
    pthread_setname_np(pthread_self(), r->name);
    while (rest(r))
        r->work(r->arg);
    return NULL;
}

void rounds_start(struct rounds *r)
{
    pthread_mutex_init(&r->lock, NULL);
    wait_init(&r->wake);
    ENSURE(pthread_create(&r->thread, NULL, run, r) == 0);
}

void rounds_stop(struct rounds *r)
{
    pthread_mutex_lock(&r->lock);
    r->stop = true;
    pthread_cond_signal(&r->wake);
    pthread_mutex_unlock(&r->lock);
    pthread_join(r->thread, NULL);
    pthread_mutex_destroy(&r->lock);
    pthread_cond_destroy(&r->wake);
}
