#include "node/outbound/queue/command.h"

#include "base/clock.h"
#include "node/cluster/setting.h"

enum {
    TRY_MS = 10000,
    DRAIN_MS = 5000, /* when the node stops */
};

static void answered(struct task *t)
{
    struct queue_command *c = container_of(t, struct queue_command, propose.task);
    int status = c->propose.status;
    Merlion__Result *r = NULL;
    if (status == 0) {
        struct slice packed = bytes_slice(c->propose.result);
        r = merlion__result__unpack(NULL, packed.n, packed.p);
        status = r ? r->status : ERR_PROTOCOL;
    }
    bytes_unref(&c->propose.result);
    mem_free(c->packed);
    c->packed = NULL;
    c->busy = false;
    ground_job_end(c->ground);
    c->done(c, status, r);
    if (r)
        merlion__result__free_unpacked(r, NULL);
}

void queue_command_send(struct queue_command *c, struct ground *g, const Merlion__Command *m,
                        void (*done)(struct queue_command *c, int status, const Merlion__Result *r))
{
    ENSURE(!c->busy);
    size_t n = merlion__command__get_packed_size(m);
    *c = (struct queue_command){.ground = g, .done = done, .busy = true, .packed = mem_alloc(n)};
    merlion__command__pack(m, c->packed);
    c->propose.task.run = answered;
    c->propose.home = ground_home(g);
    c->propose.command = slice_make(c->packed, n);
    c->propose.deadline_ms = clock_steady_ms() + (g->draining ? DRAIN_MS : TRY_MS);
    ground_job_begin(g);
    replication_propose(g->services->replication, &c->propose);
}

Merlion__QueueHolder queue_command_holder(const struct ground *g)
{
    Merlion__QueueHolder h = MERLION__QUEUE_HOLDER__INIT;
    h.node = atomic_load(&g->node);
    h.boot = atomic_load(&g->boot);
    return h;
}

void queue_setting_send(struct queue_command *c, struct ground *g, const char *name, struct slice value,
                        void (*done)(struct queue_command *c, int status, const Merlion__Result *r))
{
    struct setting_command set;
    setting_command(&set, name, value);
    queue_command_send(c, g, &set.command, done);
}
