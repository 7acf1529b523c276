#include "node/core/runtime/request_counts.h"

#include "base/auto.h"

#include <stdatomic.h>
#include <string.h>

enum { CACHE_LINE = 64 };

static const char *const names[REQUEST_PROTOCOLS] = {"submission", "imap", "pop3", "smtp",
                                                     "lmtp",       "jmap", "dav",  "sieve"};

static struct {
    _Alignas(CACHE_LINE) _Atomic uint64_t served;
    _Atomic uint64_t failed;
} totals[REQUEST_PROTOCOLS];

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct request_failures failures[REQUEST_PROTOCOLS];

const char *request_protocol_name(unsigned protocol)
{
    return names[protocol];
}

static unsigned protocol_find(const char *name)
{
    unsigned i = 0;
    while (i < REQUEST_PROTOCOLS && (names[i][0] != name[0] || strcmp(names[i], name) != 0))
        i++;
    return i;
}

void request_count_served(const char *protocol)
{
    unsigned i = protocol_find(protocol);
    if (i < REQUEST_PROTOCOLS)
        atomic_fetch_add_explicit(&totals[i].served, 1, memory_order_relaxed);
}

void request_count_failed(const char *protocol, uint64_t account)
{
    unsigned i = protocol_find(protocol);
    if (i == REQUEST_PROTOCOLS)
        return;
    atomic_fetch_add_explicit(&totals[i].failed, 1, memory_order_relaxed);
    if (account == 0)
        return;
    AUTO_LOCK(&lock);
    request_failures_add(&failures[i], account, 1);
}

struct request_totals request_totals_get(unsigned protocol)
{
    return (struct request_totals){atomic_load(&totals[protocol].served), atomic_load(&totals[protocol].failed)};
}

void request_failures_add(struct request_failures *f, uint64_t account, uint32_t n)
{
    f->n += n;
    for (struct request_user *u = f->users; u < f->users + REQUEST_USERS_MAX; u++) {
        if (u->account == account || u->account == 0) {
            *u = (struct request_user){account, u->n + n};
            return;
        }
    }
}

struct request_failures request_failures_take(unsigned protocol)
{
    AUTO_LOCK(&lock);
    struct request_failures taken = failures[protocol];
    failures[protocol] = (struct request_failures){0};
    return taken;
}
