#include "node/operations/maintenance/watchdog.h"

#include "base/mem.h"
#include "node/core/runtime/systemd_notify.h"
#include "replication/health.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>
#include <systemd/sd-daemon.h>
#include <unistd.h>

enum { PROBE_EVERY_S = 5, PROBE_BYTES = 4096, PROBE_FILES = 2 };

struct watchdog {
    struct watchdog_config c;
    _Atomic(struct replication *) replication;
    _Atomic int64_t beat_ms; /* steady clock */
    int64_t patience_ms;     /* with a thread that makes no progress; 0: systemd wants no keep-alives */
    int files[PROBE_FILES];  /* without names, one on each file system; -1: none */
    unsigned probe_in_s;
    int probe_errno; /* of the last test; 0: it passed */
    int64_t stalled_s;
};

/* ---- test writes ---- */

static void files_write(struct watchdog *w, struct replication *r)
{
    static const char block[PROBE_BYTES] = {1};
    w->probe_errno = 0;
    w->probe_in_s = PROBE_EVERY_S - 1;
    for (unsigned i = 0; i < PROBE_FILES; i++) {
        if (w->files[i] < 0)
            continue;
        io_timer_begin(replication_disk_probe_timer(r));
        if (pwrite(w->files[i], block, sizeof block, 0) < 0 || fdatasync(w->files[i]) != 0)
            w->probe_errno = errno;
        io_timer_end(replication_disk_probe_timer(r));
    }
}

/* Acting on errors is left to the writes that matter. */
static int probe(struct background_job *job)
{
    struct watchdog *w = job->state;
    struct replication *r = job->services->replication;
    if (w->probe_in_s-- == 0 || replication_disk_doubted(r))
        files_write(w, r);
    if (w->probe_errno)
        err_set(&job->work_error, 0, "the test write failed: %s", err_text(err_from_errno(w->probe_errno)));
    return 0;
}

static void files_open(struct watchdog *w, const char *data)
{
    char bodies[PATH_MAX];
    struct stat a;
    struct stat b;
    (void)snprintf(bodies, sizeof bodies, "%s/bodies", data);
    bool separate = stat(data, &a) == 0 && stat(bodies, &b) == 0 && a.st_dev != b.st_dev;
    w->files[0] = open(data, O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600);
    w->files[1] = separate ? open(bodies, O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600) : -1;
}

/* ---- supervision ---- */

static bool threads_progress(const struct watchdog *w, struct replication *r)
{
    struct replication_now now = {.ms = clock_steady_ms()};
    if (r)
        replication_now(r, &now);
    int64_t beat_ms = atomic_load(&w->beat_ms);
    return clock_steady_ms() - (beat_ms < now.ms ? beat_ms : now.ms) < w->patience_ms;
}

/* A restart does not help a thread that waits for the disk, so keep-alives continue then. Seconds are counted here, so that a
 * pause of the whole machine is not blamed on the disk. */
static int supervise(struct background_job *job)
{
    struct watchdog *w = job->state;
    struct replication *r = atomic_load(&w->replication);
    int64_t waited_s = r ? replication_disk_wait_ms(r) / 1000 : 0;
    w->stalled_s = w->stalled_s < waited_s ? w->stalled_s + 1 : waited_s;
    if (w->c.disk_timeout_s != 0 && w->stalled_s >= w->c.disk_timeout_s)
        w->c.timed_out();
    if (w->patience_ms != 0 && (waited_s > 0 || threads_progress(w, r)))
        systemd_notify(SYSTEMD_WATCHDOG);
    return 0;
}

struct watchdog *watchdog_new(const struct watchdog_config *c)
{
    struct watchdog *w = mem_zalloc(sizeof *w);
    uint64_t watchdog_us;
    w->c = *c;
    if (sd_watchdog_enabled(0, &watchdog_us) > 0)
        w->patience_ms = (int64_t)(watchdog_us / 1000 / 4);
    files_open(w, c->data);
    watchdog_beat(w);
    return w;
}

void watchdog_watch(struct watchdog *w, struct replication *r)
{
    atomic_store(&w->replication, r);
}

void watchdog_beat(struct watchdog *w)
{
    atomic_store(&w->beat_ms, clock_steady_ms());
}

static void watchdog_close(struct background_job *job)
{
    struct watchdog *w = job->state;
    for (unsigned i = 0; i < PROBE_FILES; i++)
        if (w->files[i] >= 0)
            close(w->files[i]);
    mem_free(w);
}

const struct background_calls watchdog_job = {.run = supervise, .close = watchdog_close};
const struct background_calls disk_probe_job = {.run = probe};
