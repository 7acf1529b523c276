#include "node/core/runtime/proposal.h"

#include "base/auto.h"
#include "node/core/runtime/one_zone.h"
#include "node/core/runtime/waiter.h"

static int result_unpack(struct proposal *p, Merlion__Result **result_r)
{
    struct slice packed = bytes_slice(p->propose.result);
    mem_free((void *)(uintptr_t)p->propose.command.p);
    p->propose.command = (struct slice){0};
    *result_r = p->propose.status ? NULL : merlion__result__unpack(NULL, packed.n, packed.p);
    if (*result_r)
        return (*result_r)->status;
    return p->propose.status ? p->propose.status : ERR_PROTOCOL;
}

static void callback_run(struct task *t)
{
    struct proposal *p = container_of(t, struct proposal, propose.task);
    AUTO_BYTES packed = p->propose.result; /* p may be gone after the callback */
    Merlion__Result *result;
    int status = result_unpack(p, &result);
    p->done(p, status, result);
    if (result)
        merlion__result__free_unpacked(result, NULL);
}

void proposal_prepare(struct proposal *p, struct task_queue *home, const Merlion__Command *command, int64_t deadline_ms,
                      proposal_callback *done)
{
    uint8_t *packed = mem_alloc(merlion__command__get_packed_size(command));
    p->propose = (struct propose){.task.run = callback_run,
                                  .home = home,
                                  .command = slice_make(packed, merlion__command__pack(command, packed)),
                                  .deadline_ms = deadline_ms,
                                  .one_zone = one_zone_suffices(command)};
    p->done = done;
}

void proposal_send(struct proposal *p, struct replication *r, struct task_queue *home, const Merlion__Command *command,
                   int64_t deadline_ms, proposal_callback *done)
{
    proposal_prepare(p, home, command, deadline_ms, done);
    replication_propose(r, &p->propose);
}

void proposal_begin(struct proposal *p, struct replication *r, struct waiter *w, const Merlion__Command *command,
                    int64_t deadline_ms)
{
    proposal_prepare(p, &w->home, command, deadline_ms, NULL);
    p->propose.task.run = waiter_back;
    w->away++;
    replication_propose(r, &p->propose);
}

int proposal_end(struct proposal *p, Merlion__Result **result_r)
{
    Merlion__Result *result;
    int status = result_unpack(p, &result);
    bytes_unref(&p->propose.result);
    if (result_r)
        *result_r = result;
    else if (result)
        merlion__result__free_unpacked(result, NULL);
    return status;
}
