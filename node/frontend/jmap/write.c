/* The writes of JMAP methods, and the errors that their statuses become. On the request's coroutine. */
#include "node/frontend/jmap/internal.h"
#include "node/mailbox/mailstore/mailstore.h"
#include "node/core/runtime/proposal.h"
#include "node/mailbox/mailstore/user_audit.h"
#include "store/modseq.h"

void jmap_write_begin(struct jmap_call *c)
{
    jmap_view_close(jmap_context_of(c));
}

/* A SetError says that a change was not made, so an unknown outcome must fail the whole call. */
int jmap_write_end(struct jmap_call *c, int status)
{
    c->has_written |= status == 0 || status == ERR_TIMEOUT;
    if (status == ERR_TIMEOUT)
        jmap_fail(c, "serverPartialFail", "the cluster did not confirm a change in time; it may have been made");
    else if (status == ERR_UNAVAILABLE || status == ERR_CANCELED)
        jmap_fail(c, "serverUnavailable", "the cluster cannot accept changes now");
    (void)jmap_view_renew(jmap_context_of(c));
    return status;
}

/* Another client may have changed the very records that the call changes, which /changes cannot tell. Each write therefore has a
 * guard, if only to learn the states before and after it. */
static void state_follow(struct jmap_context *x, const struct mailstore_write *w)
{
    x->call.is_contested |= w->mismatch;
    if (w->commands == 0)
        return;
    x->call.is_contested |= w->before != x->guard.expected || w->interleaved;
    x->guard.expected = w->after;
}

int jmap_write(struct jmap_call *c, struct mailstore_write *w)
{
    struct jmap_context *x = jmap_context_of(c);
    bool has_call_guard = !w->guard && x->guard.account;
    bool is_guarded = has_call_guard && !c->has_written && jmap_arg(c, "ifInState");
    if (!jmap_yield(c)) {
        for (unsigned i = 0; i < w->w.message_n; i++)
            x->worker->backend.ops->body_abandon(&w->w.messages[i].in);
        return ERR_CANCELED;
    }
    x->guard.check = is_guarded;
    if (has_call_guard)
        w->guard = &x->guard;
    w->w.account = w->w.kind == WRITE_DELIVER ? 0 : jmap_user(c);
    if (w->w.name.n)
        w->w.name = arena_copy(&c->arena, w->w.name);
    if (w->w.name_to.n)
        w->w.name_to = arena_copy(&c->arena, w->w.name_to);
    jmap_op_init(c, &w->w.op);
    jmap_write_begin(c);
    mailstore_write(&x->worker->backend, w);
    int status = jmap_op_wait(c, &w->w.op);
    c->has_written |= w->commands > 0; /* the steps before a failure */
    if (x->guard.account)
        state_follow(x, w);
    if (has_call_guard)
        w->guard = NULL;
    if (is_guarded && w->mismatch && !(w->object && w->object->check))
        jmap_fail(c, "stateMismatch", "ifInState is not the present state");
    return jmap_write_end(c, status);
}

struct command_write {
    struct proposal proposal;
    struct jmap_call *call;
    int status;
};

static void proposed(struct proposal *p, int status, const Merlion__Result *result)
{
    struct command_write *w = container_of(p, struct command_write, proposal);
    w->status = status == ERR_STALE || (status == ERR_PROTOCOL && !result) ? ERR_TIMEOUT : status;
    jmap_wake(w->call);
}

int jmap_propose(struct jmap_call *c, const Merlion__Command *command)
{
    struct worker_backend *worker = jmap_context_of(c)->worker;
    struct command_write w = {.call = c};
    if (!jmap_yield(c))
        return ERR_CANCELED;
    Merlion__Command recorded = *command;
    user_audit_attach(worker->services, jmap_client(c), &c->arena, &recorded);
    proposal_send(&w.proposal, worker->services->replication, home_of(worker), &recorded, backend_deadline(worker),
                  proposed);
    jmap_write_begin(c);
    jmap_wait(c);
    return jmap_write_end(c, w.status);
}

void jmap_acknowledges(struct jmap_call *c, uint64_t modseq)
{
    struct jmap_context *x = jmap_context_of(c);
    if (modseq > x->acknowledged_modseq)
        x->acknowledged_modseq = modseq;
}

void jmap_result_confirm(struct jmap_context *x, bool writes)
{
    struct jmap_call *c = &x->call;
    struct backend_op op;
    bool own_write_is_last = c->has_written && x->guard.account && !c->is_contested;
    if (jmap_failed(c))
        return;
    if (writes && !own_write_is_last)
        jmap_acknowledges(c, store_modseq_at(x->view, store_view_index(x->view)));
    if (x->acknowledged_modseq <= backend_durable_modseq(&x->worker->backend))
        return;
    jmap_op_init(c, &op);
    jmap_view_close(x);
    backend_durable_wait(&x->worker->backend, &op);
    if (jmap_op_wait(c, &op) != 0)
        jmap_fail(c, "serverUnavailable", "the result depends on changes that a second zone has not confirmed yet");
    (void)jmap_view_renew(x);
}

bool jmap_refuse_status(struct jmap_call *c, struct jmap_change *change, int status)
{
    static const struct {
        int status;
        const char *type, *description;
    } errors[] = {
        {ERR_NOTFOUND, "notFound", "the record, or one that it refers to, no longer exists"},
        {ERR_DENIED, "forbidden", "the user lacks the rights for this change"},
        {ERR_EXISTS, "alreadyExists", "such a record exists already"},
        {ERR_QUOTA, "overQuota", "the account is over its quota"},
        {ERR_MESSAGES, "overQuota", "the account has too many messages"},
        {ERR_NOSPACE, "overQuota", "there is no space for this change"},
        {ERR_TOOBIG, "tooLarge", "the record is too large"},
        {ERR_BUSY, "rateLimit", "too much at once; try again later"},
        {ERR_INVALID, "invalidProperties", "the record is not valid"},
    };
    if (status == 0)
        return true;
    if (jmap_failed(c))
        return false;
    for (size_t i = 0; i < sizeof errors / sizeof *errors; i++)
        if (errors[i].status == status)
            return jmap_refuse(change, errors[i].type, errors[i].description);
    return jmap_fail(c, status == ERR_CONFLICT ? "serverUnavailable" : "serverFail", "the change failed: %s",
                     err_text(status));
}
