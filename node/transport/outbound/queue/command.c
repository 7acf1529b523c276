#include "node/transport/outbound/queue/command.h"

#include "base/clock.h"
#include "node/core/cluster/setting.h"

enum {
    TRY_MS = 10000,
    DRAIN_MS = 5000, /* when the node stops */
};

static void answered(struct proposal *p, int status, const Merlion__Result *r)
{
    struct queue_command *c = container_of(p, struct queue_command, proposal);
    c->busy = false;
    c->is_answered = true;
    c->commit_status = r ? 0 : status;
    ground_job_end(c->ground);
    if (c->done)
        c->done(c, status, r);
}

void queue_command_send(struct queue_command *c, struct ground *g, const Merlion__Command *m,
                        void (*done)(struct queue_command *c, int status, const Merlion__Result *r))
{
    ENSURE(!c->busy);
    *c = (struct queue_command){.ground = g, .done = done, .busy = true};
    ground_job_begin(g);
    proposal_send(&c->proposal, g->services->replication, ground_home(g), m,
                  clock_steady_ms() + (g->draining ? DRAIN_MS : TRY_MS), answered);
}

int queue_command_outcome(struct queue_command *c)
{
    bool is_new = c->is_answered;
    c->is_answered = false;
    return is_new ? c->commit_status : BACKGROUND_IDLE;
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
