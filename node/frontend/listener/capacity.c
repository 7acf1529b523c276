#include "node/frontend/listener/capacity.h"

#include "base/clock.h"
#include "node/frontend/listener/internal.h"
#include "replication/condition.h"

#include <errno.h>
#include <sys/eventfd.h>
#include <sys/resource.h>
#include <unistd.h>

enum {
    REPORTED_MS = 10000, /* at a limit, clients come and go all the time */
    FILES_SPARE = 32,
};

/* A new descriptor gets the lowest free number, so all below it are in use. */
static bool files_are_scarce(void)
{
    struct rlimit limit;
    int fd = eventfd(0, EFD_CLOEXEC);
    if (fd < 0)
        return errno == EMFILE || errno == ENFILE;
    close(fd);
    return getrlimit(RLIMIT_NOFILE, &limit) == 0 && (rlim_t)fd + FILES_SPARE >= limit.rlim_cur;
}

bool listeners_are_full(const struct listeners *l)
{
    return clock_steady_ms() < l->full_until_ms || clock_steady_ms() < l->scarce_until_ms;
}

unsigned listeners_limits_reached(const struct listeners *l, const char *ids_r[LISTENERS_LIMITS])
{
    const struct {
        const char *id;
        const struct counter *refused;
    } limits[LISTENERS_LIMITS] = {{"[limits] connections", l->refused_total},
                                  {"[limits] connections_per_address", l->refused_address},
                                  {"[limits] connections_per_user", l->refused_user},
                                  {"[limits] login_s", l->timeouts}};
    unsigned n = 0;
    for (unsigned i = 0; i < LISTENERS_LIMITS; i++)
        if (atomic_load(&limits[i].refused->value) > 0)
            ids_r[n++] = limits[i].id;
    return n;
}

void listeners_limits_set(struct listeners *l, const struct session_limits *limits)
{
    atomic_store(&l->limits, limits);
}

void listeners_problems(struct listeners *l, struct conditions *out)
{
    const int64_t now_ms = clock_steady_ms();
    const unsigned max = l->options.connections_max;
    const uint64_t refused = atomic_load(&l->refused_total->value);
    if (refused != l->refused_seen || (max && listeners_connections(l) >= max))
        l->full_until_ms = now_ms + REPORTED_MS;
    l->refused_seen = refused;
    if (files_are_scarce())
        l->scarce_until_ms = now_ms + REPORTED_MS;
    if (now_ms < l->full_until_ms)
        condition_add(out, CONDITION_CONNECTION_LIMIT, "it refuses clients at its limit of %u connections", max);
    if (now_ms < l->scarce_until_ms)
        condition_add(out, CONDITION_FILE_LIMIT, "it is running out of file descriptors");
}
