/* A ring buffer of log lines, and the thread that writes them. That thread reads without the lock, so it can still empty the ring
 * when another thread has crashed inside it. */
#include "base/log_output.h"

#include "base/clock.h"
#include "base/err.h"
#include "base/log.h"

#include <errno.h>
#include <limits.h>
#include <poll.h>
#include <pthread.h>
#include <semaphore.h>
#include <signal.h>
#include <stdlib.h>
#include <unistd.h>

enum { RESERVED_BYTES = LOG_QUEUE_BYTES / 8, FLUSH_STALL_MS = 1000, FLUSH_MAX_MS = 3000, REPORT_EVERY_MS = 10000 };

static bool started;
static uint8_t ring[LOG_QUEUE_BYTES];
static pthread_mutex_t append_lock = PTHREAD_MUTEX_INITIALIZER;
static sem_t appended;
static _Atomic uint64_t queued, written;   /* bytes since the start */
static _Atomic uint64_t dropped, reported; /* lines */

/* How many of the n bytes at this position precede the end of the ring. */
static size_t contiguous(uint64_t position, size_t n)
{
    size_t left = sizeof ring - position % sizeof ring;
    return n < left ? n : left;
}

/* Returns what could not be written. The parent process may have made the descriptor non-blocking. */
static struct slice stderr_write(struct slice text)
{
    while (text.n) {
        ssize_t n = write(STDERR_FILENO, text.p, text.n);
        if (n > 0)
            text = slice_from(text, (size_t)n);
        else if (n < 0 && errno == EAGAIN)
            poll(&(struct pollfd){.fd = STDERR_FILENO, .events = POLLOUT}, 1, -1);
        else if (n == 0 || errno != EINTR)
            break;
    }
    return text;
}

void log_output_write(struct slice line, bool important)
{
    if (!started) {
        stderr_write(line);
        return;
    }
    pthread_mutex_lock(&append_lock);
    bool fits = queued - written + line.n <= sizeof ring - (important ? 0 : RESERVED_BYTES);
    if (fits) {
        size_t first = contiguous(queued, line.n);
        memcpy(ring + queued % sizeof ring, line.p, first);
        memcpy(ring, line.p + first, line.n - first);
        queued += line.n;
    }
    pthread_mutex_unlock(&append_lock);
    if (fits)
        sem_post(&appended);
    else
        dropped++;
}

/* Whole lines of at most PIPE_BUF bytes, which do not mix with the output of other processes; or part of a longer line. */
static struct slice batch_copy(uint8_t batch[PIPE_BUF])
{
    uint64_t waiting = queued - written;
    size_t n = waiting < PIPE_BUF ? (size_t)waiting : PIPE_BUF, first = contiguous(written, n);
    memcpy(batch, ring + written % sizeof ring, first);
    memcpy(batch + first, ring, n - first);
    const uint8_t *last = memrchr(batch, '\n', n);
    return slice_make(batch, last ? (size_t)(last - batch) + 1 : n);
}

/* A reader that never catches up is told at intervals. */
static void drops_report(uint64_t backlog)
{
    static int64_t next_ms;
    uint64_t total = dropped;
    if (total == reported || backlog > sizeof ring - RESERVED_BYTES / 2 || (backlog > 0 && clock_steady_ms() < next_ms))
        return;
    log_event(LOG_ERROR, "log lines dropped", LOG_U("lines", total - reported), LOG_U("total", total));
    reported = total;
    next_ms = clock_steady_ms() + REPORT_EVERY_MS;
}

static void batch_write(void)
{
    uint8_t bytes[PIPE_BUF];
    struct slice batch = batch_copy(bytes), lost = stderr_write(batch);
    for (size_t i = 0; i < lost.n; i++)
        if (lost.p[i] == '\n')
            dropped++;
    if (lost.n == 0)
        drops_report(queued - written - batch.n);
    written += batch.n;
}

static void *writer_run(void *arg)
{
    pthread_setname_np(pthread_self(), "log");
    while (sem_wait(&appended) == 0 || errno == EINTR)
        while (written < queued)
            batch_write();
    return arg;
}

void log_output_start(void)
{
    pthread_t thread;
    sigset_t all, before;
    sem_init(&appended, 0, 0);
    sigfillset(&all); /* a handler that calls log_flush must not run on the thread for which it waits */
    pthread_sigmask(SIG_SETMASK, &all, &before);
    ENSURE(pthread_create(&thread, NULL, writer_run, NULL) == 0);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    started = true;
    ENSURE(atexit(log_flush) == 0);
}

static void written_await(uint64_t target, int64_t deadline_ms)
{
    static _Atomic uint64_t stalled_at = UINT64_MAX; /* no later call waits for the same stall */
    uint64_t seen = written;
    for (unsigned idle_ms = 0; seen < target && seen != stalled_at && clock_steady_ms() < deadline_ms;) {
        poll(NULL, 0, 1);
        uint64_t now = written;
        idle_ms = now == seen ? idle_ms + 1 : 0;
        seen = now;
        if (idle_ms >= FLUSH_STALL_MS)
            stalled_at = seen;
    }
}

void log_flush(void)
{
    if (!started)
        return;
    int64_t deadline_ms = clock_steady_ms() + FLUSH_MAX_MS;
    sem_post(&appended); /* this thread may have been interrupted just before it did so */
    written_await(queued, deadline_ms);
    written_await(queued, deadline_ms); /* the report of dropped lines */
}

uint64_t log_dropped(void)
{
    return dropped;
}

bool log_is_dropping(void)
{
    return dropped != reported;
}
