#include "node/transport/relay/verify.h"

#include "node/transport/outbound/queue/deliver/callout.h"
#include "node/transport/outbound/queue/queue.h"
#include "node/core/runtime/worker_backend.h"
#include "protocol/smtp/old_server.h"
#include "store/migration.h"
#include "store/old_server.h"

#include <stdio.h>

struct verification {
    struct callout callout;
    struct backend_verify *op;
};

bool backend_at_old_server(struct backend *b, struct slice address)
{
    AUTO_VIEW v = nullptr;
    return store_view_open(worker_of(b)->services->store, &v) == 0 && store_old_server_takes(v, address);
}

static void verified(struct task *t)
{
    static const enum verify_result results[CALLOUT_RESULTS] = {[CALLOUT_EXISTS] = VERIFY_EXISTS,
                                                                [CALLOUT_UNKNOWN] = VERIFY_UNKNOWN,
                                                                [CALLOUT_DEFERRED] = VERIFY_DEFERRED,
                                                                [CALLOUT_RETURNED] = VERIFY_UNKNOWN};
    struct verification *f = container_of(t, struct verification, callout.task);
    struct backend_verify *op = f->op;
    if (op->result == VERIFY_DEFERRED)
        op->result = results[f->callout.result];
    mem_free(f);
    op->op.status = 0;
    op->op.done(&op->op);
}

/* False: the domain has no old server any more, or the store cannot be read. */
static bool domain_read(struct services *s, struct backend_verify *op, struct old_server *server_r)
{
    AUTO_VIEW v = nullptr;
    struct store_domain domain;
    struct slice name = slice_str(strrchr(op->address, '@') + 1);
    if (store_view_open(s->store, &v) != 0)
        return false;
    bool found =
        store_domain_find(v, name, &domain) == 0 && old_server_parse(store_old_server(v, name), server_r, nullptr) == 0;
    if (found && domain.catch_all.n > 0)
        snprintf(op->catch_all, sizeof op->catch_all, "%.*s", (int)domain.catch_all.n,
                 (const char *)domain.catch_all.p);
    if (op->result == VERIFY_DEFERRED) /* our own probe asks about the old server's users only */
        op->account = store_staged_account(v, slice_str(op->address));
    return found;
}

/* Our own probe must not cause another one. If its HELO name is still ours, no other server was in between. Returns
 * VERIFY_DEFERRED for any other sender. */
static enum verify_result probe_result(struct services *s, const struct backend_verify *op)
{
    struct replication_now now;
    replication_now(s->replication, &now);
    struct slice host = smtp_probe_sender_host(now.cluster_id, slice_str(op->sender));
    if (host.n == 0)
        return VERIFY_DEFERRED;
    if (slice_ieq(host, slice_str(op->helo)))
        return VERIFY_LOOP;
    return op->by_alias ? VERIFY_EXISTS : VERIFY_UNKNOWN;
}

void backend_verify(struct backend *b, struct backend_verify *op)
{
    struct worker_backend *w = worker_of(b);
    struct verification *f = mem_zalloc(sizeof *f);
    /* Mail from the old server for an alias here may rightly go back to it, for another recipient. */
    bool may_be_returned = !op->by_alias && !op->authenticated;
    f->op = op;
    f->callout = (struct callout){.task.run = verified,
                                  .home = home_of(w),
                                  .recipient = op->address,
                                  .client = may_be_returned ? op->client : NULL,
                                  .helo = may_be_returned ? op->helo : NULL,
                                  .result = CALLOUT_DEFERRED};
    op->catch_all[0] = '\0';
    op->result = probe_result(w->services, op);
    if (domain_read(w->services, op, &f->callout.server) && op->result == VERIFY_DEFERRED && w->services->queue)
        queue_callout(w->services->queue, &f->callout);
    else
        task_post(home_of(w), &f->callout.task);
}
