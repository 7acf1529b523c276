/* Memory that commands hold, in the budget of messages that come in: who holds most gives way here as there. */
#include "node/mailbox/mailstore/mailstore.h"

struct backend_memory {
    struct budget *budget;
    struct budget_claim claim;
    struct task_queue *home;
    struct task task; /* posted home when the claim is revoked */
    void (*revoked)(void *arg);
    void *arg;
    bool came, ended; /* the task; the command, while the task was on its way */
};

static void revoke_came(struct task *t)
{
    struct backend_memory *m = container_of(t, struct backend_memory, task);
    m->came = true;
    if (m->ended)
        mem_free(m);
    else
        m->revoked(m->arg);
}

/* Any thread. */
static void claim_revoked(struct budget_claim *c)
{
    struct backend_memory *m = container_of(c, struct backend_memory, claim);
    task_post(m->home, &m->task);
}

struct backend_memory *backend_memory_begin(struct backend *b, const struct backend_client *client,
                                            void (*revoked)(void *arg), void *arg)
{
    struct backend_memory *m = mem_zalloc(sizeof *m);
    m->budget = worker_of(b)->services->budget;
    m->home = home_of(worker_of(b));
    m->task.run = revoke_came;
    m->revoked = revoked;
    m->arg = arg;
    budget_join(m->budget, &m->claim, client->account, claim_revoked);
    return m;
}

bool backend_memory_take(struct backend_memory *m, uint64_t octets)
{
    return budget_take(m->budget, &m->claim, octets);
}

void backend_memory_end(struct backend_memory **mp)
{
    struct backend_memory *m = PTR_TAKE(*mp);
    if (m == NULL)
        return;
    budget_leave(m->budget, &m->claim);
    m->ended = m->claim.revoked && !m->came;
    if (!m->ended)
        mem_free(m);
}
