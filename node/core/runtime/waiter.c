#include "node/core/runtime/waiter.h"

static thread_local struct waiter *running; /* whose tasks this thread runs now */

static void woken(void *arg)
{
    struct waiter *w = arg;
    pthread_mutex_lock(&w->lock);
    w->woken = true;
    pthread_cond_signal(&w->wake);
    pthread_mutex_unlock(&w->lock);
}

void waiter_init(struct waiter *w)
{
    w->woken = false;
    w->away = w->wait_ms = 0;
    w->term = 0;
    pthread_mutex_init(&w->lock, NULL);
    pthread_cond_init(&w->wake, NULL);
    task_queue_init(&w->home, woken, w);
}

void waiter_close(struct waiter *w)
{
    /* Who woke us last may still hold the lock. */
    pthread_mutex_lock(&w->lock);
    pthread_mutex_unlock(&w->lock);
    pthread_mutex_destroy(&w->lock);
    pthread_cond_destroy(&w->wake);
}

void waiter_back(struct task *)
{
    running->away--;
}

void waiter_wait(struct waiter *w)
{
    struct waiter *const outer = running;
    running = w;
    while (w->away) {
        pthread_mutex_lock(&w->lock);
        while (!w->woken)
            pthread_cond_wait(&w->wake, &w->lock);
        w->woken = false;
        pthread_mutex_unlock(&w->lock);
        task_queue_run(&w->home);
    }
    running = outer;
}
