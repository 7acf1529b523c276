/* A CPU-time timer for each guarded thread. Its signal is handled on that thread, so no state is shared. Signals are counted rather
 * than time, so a pause of a virtual machine that is charged to the thread is only one tick. */
#include "base/spin_guard.h"

#include "base/crash.h"
#include "base/err.h"
#include "base/log.h"

#include <errno.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
enum { SLOWDOWN = 10 };
#else
enum { SLOWDOWN = 1 };
#endif

static unsigned interval_ms;
static pthread_key_t timer_key;
static _Thread_local timer_t timer;
static _Thread_local bool has_started;
static _Thread_local volatile sig_atomic_t ticks, is_exempt;
static _Thread_local struct crash_message last_message;

static bool message_eq(const struct crash_message *a, const struct crash_message *b)
{
    return a->content == b->content && body_hash_eq(&a->hash, &b->hash);
}

static bool serves_client(const struct crash_context *c)
{
    return c->script || c->request.fingerprint || (c->request.protocol && strcmp(c->request.protocol, "admin") != 0);
}

static void tick(int number)
{
    (void)number;
    bool has_message = !message_eq(&crash_context.message, &(struct crash_message){0});
    if (is_exempt || !(has_message || serves_client(&crash_context)))
        return;
    if (has_message && !message_eq(&crash_context.message, &last_message)) {
        last_message = crash_context.message;
        ticks = 0;
    }
    if (++ticks > SPIN_GUARD_TICKS)
        abort();
}

static void timer_free(void *own)
{
    (void)timer_delete(*(timer_t *)own);
}

static void timer_start(void)
{
    struct sigevent event = {.sigev_notify = SIGEV_THREAD_ID, .sigev_signo = SIGVTALRM, ._sigev_un._tid = gettid()};
    const struct timespec every = {interval_ms / 1000, interval_ms % 1000 * 1000000L};
    has_started = true;
    if (timer_create(CLOCK_THREAD_CPUTIME_ID, &event, &timer) != 0) {
        log_event(LOG_WARN, "cannot watch a thread for endless loops", LOG_S("why", strerror(errno)));
        return;
    }
    (void)pthread_setspecific(timer_key, (void *)&timer);
    (void)timer_settime(timer, 0, &(struct itimerspec){every, every}, NULL);
}

void spin_guard_enable(unsigned tick_ms)
{
    const char *preloaded = getenv("LD_PRELOAD");
    if (preloaded && strstr(preloaded, "vgpreload_core"))
        return;
    ENSURE(pthread_key_create(&timer_key, timer_free) == 0);
    sigaction(SIGVTALRM, &(struct sigaction){.sa_handler = tick, .sa_flags = SA_RESTART | SA_ONSTACK}, NULL);
    interval_ms = tick_ms * SLOWDOWN;
}

void spin_guard_step(void)
{
    ticks = 0;
    is_exempt = false;
    if (!has_started && interval_ms)
        timer_start();
}

void spin_guard_exempt(void)
{
    is_exempt = true;
}

bool spin_guard_has_fired(void)
{
    return ticks > SPIN_GUARD_TICKS;
}
