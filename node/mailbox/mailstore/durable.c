/* The zone barrier (replication/zone_barrier.h) for sessions. On the worker's loop. */
#include "node/mailbox/mailstore/mailstore.h"
#include "replication/zone_barrier.h"
#include "store/modseq.h"

struct carrier {
    struct zone_barrier barrier;
    struct backend_op *op;
};

uint64_t backend_durable_modseq(struct backend *b)
{
    uint64_t index = replication_zone_index(worker_of(b)->services->replication);
    return index == UINT64_MAX ? index : store_committed_modseq_at(worker_of(b)->services->store, index);
}

static void passed(struct task *t)
{
    struct carrier *c = container_of(t, struct carrier, barrier.task);
    struct backend_op *op = c->op;
    op->status = c->barrier.status;
    mem_free(c);
    op->done(op);
}

void backend_durable_wait(struct backend *b, struct backend_op *op)
{
    struct worker_backend *w = worker_of(b);
    struct carrier *c = mem_alloc(sizeof *c);
    *c = (struct carrier){.barrier = {.task.run = passed, .home = home_of(w)}, .op = op};
    replication_zone_wait(w->services->replication, &c->barrier);
}
