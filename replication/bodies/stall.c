/* Detects bulk links that are down or pass no data, by a full-sized probe each second. Bulk thread. */
#include "replication/bodies/internal.h"

enum { PROBE_EVERY_MS = 1000, PROBE_TIMEOUT_MS = 2000 };

struct probe {
    struct bulk *b;
    uint64_t peer;
};

void stall_heard(struct peer *p)
{
    p->answered_ms = clock_steady_ms();
}

static void probe_answered(void *arg, int status, struct slice)
{
    struct probe *probe = arg;
    struct peer *p = bulk_peer_find(probe->b, probe->peer);
    mem_free(probe);
    if (!p)
        return;
    p->probing = false;
    if (status == 0)
        stall_heard(p);
}

void stall_probe(struct peer *p)
{
    struct link *l = p->probing ? NULL : peer_link(p);
    if (!l)
        return;
    struct probe *probe = mem_alloc(sizeof *probe);
    *probe = (struct probe){p->b, p->info.id};
    p->probing = link_probe(l, PROBE_TIMEOUT_MS, probe_answered, probe) == 0;
    if (!p->probing)
        mem_free(probe);
}

/* On a narrow link a probe waits behind the data that shows that the link works. */
static void data_note(struct peer *p, const struct link *l)
{
    if (l && link_data_ms(l) > p->answered_ms)
        p->answered_ms = link_data_ms(l);
}

void stall_tick(struct bulk *b, int64_t now)
{
    unsigned n = 0;
    bool paused = now - b->stall_tick_ms >= BULK_STALLED_MS / 2; /* this process was, so silence says nothing */
    b->stall_tick_ms = now;
    for (unsigned i = 0; i < b->peer_n; i++) {
        struct peer *p = b->peers[i];
        data_note(p, p->link);
        data_note(p, serve_link(b, p->info.id));
        if (paused && !p->stalled)
            p->answered_ms = now;
        if (now - p->answered_ms >= PROBE_EVERY_MS)
            stall_probe(p);
        p->stalled = now - p->answered_ms >= BULK_STALLED_MS;
        if (p->stalled)
            atomic_store(&b->stalled[n++], p->info.id);
    }
    if (n < REPLICATION_MEMBERS_MAX)
        atomic_store(&b->stalled[n], 0);
}

bool bulk_is_stalled(struct bulk *b, uint64_t id)
{
    uint64_t found;
    for (unsigned i = 0; i < REPLICATION_MEMBERS_MAX && (found = atomic_load(&b->stalled[i])) != 0; i++)
        if (found == id)
            return true;
    return false;
}
