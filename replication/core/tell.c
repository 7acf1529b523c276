/* What members tell each other for their memories alone: frames that go once, to whoever is there.
 *
 * A peer can be told something when a link to it is up and it has joined. The node is told of the moment when that
 * begins: what it said before, that one has missed. */
#include "replication/core/core.h"

#include "replication/core/report_0_8.h"

enum { QUEUED_MAX = 1024 * 1024 }; /* bytes that wait for a peer: above, it misses more. Raft's messages go this way */

struct tell {
    struct task task;
    struct replication *r;
    uint64_t member;
    size_t n;
    uint8_t bytes[];
};

static void tell_run(struct task *task)
{
    struct tell *t = container_of(task, struct tell, task);
    struct replication *r = t->r;
    for (unsigned i = 0; i < r->n_peers && r->life != CORE_CLOSING; i++) {
        struct peer *p = r->peers[i];
        struct link *l = p->in_config && (t->member == 0 || t->member == p->id) ? core_link(r, p->id) : NULL;
        if (l && link_queued(l) <= QUEUED_MAX)
            link_send(l, LINK_TELL, slice_make(t->bytes, t->n), (struct slice){NULL, 0});
    }
    mem_free(t);
}

void replication_tell(struct replication *r, uint64_t member, struct slice bytes)
{
    ENSURE(bytes.n <= REPLICATION_TELL_MAX);
    if (!r->member)
        return;
    struct tell *t = mem_alloc(sizeof *t + bytes.n);
    *t = (struct tell){.task.run = tell_run, .r = r, .member = member, .n = bytes.n};
    memcpy(t->bytes, bytes.p, bytes.n);
    task_post(&r->loop.queue, &t->task);
}

/* Who is invited and has not joined, or is unknown, has a certificate and tells nothing. A joiner knows no members yet.
 */
bool tell_is_heard(struct replication *r, uint64_t from)
{
    const struct peer *p = core_peer(r, from);
    return (p && p->in_config) || r->raft.configuration.n == 0;
}

void tell_heard(struct replication *r, uint64_t from, struct slice bytes)
{
    if (tell_is_heard(r, from) && bytes.n <= REPLICATION_TELL_MAX && !report_0_8_told(r, from, bytes) && r->c.told)
        r->c.told(r->c.arg, from, bytes);
}

void tell_tick(struct replication *r)
{
    for (unsigned i = 0; i < r->n_peers; i++) {
        struct peer *p = r->peers[i];
        bool there = p->in_config && core_link(r, p->id);
        if (there != p->there)
            r->exchange.due_ms = 0;
        if (there && !p->there && r->c.member_up)
            r->c.member_up(r->c.arg, p->id);
        p->there = there;
    }
}
