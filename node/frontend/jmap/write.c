/* The writes of JMAP methods, and the errors that their statuses become. On the request's coroutine. */
#include "node/frontend/jmap/internal.h"
#include "node/mailbox/mailstore/mailstore.h"
#include "store/modseq.h"

static bool may_have_written(int status)
{
    return status == 0 || status == ERR_TIMEOUT;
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
            x->request.worker->backend.ops->body_abandon(&w->w.messages[i].in);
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
    w->w.op = frame_op(jmap_frame(c), jmap_client(c));
    request_view_close(&x->request);
    mailstore_write(&x->request.worker->backend, w);
    int status = frame_op_wait(jmap_frame(c), &w->w.op);
    c->has_written |= may_have_written(status) || w->commands > 0; /* also the steps before a failure */
    if (x->guard.account)
        state_follow(x, w);
    if (has_call_guard)
        w->guard = NULL;
    if (is_guarded && w->mismatch && !(w->object && w->object->check))
        jmap_fail(c, "stateMismatch", "ifInState is not the present state");
    return request_write_end(&x->request, status);
}

int jmap_propose(struct jmap_call *c, const Merlion__Command *command)
{
    int status = request_propose(jmap_request_of(c), &c->arena, command);
    c->has_written |= may_have_written(status);
    return status;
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
        jmap_acknowledges(c, store_modseq_at(x->request.view, store_view_index(x->request.view)));
    if (x->acknowledged_modseq <= backend_durable_modseq(&x->request.worker->backend))
        return;
    op = frame_op(jmap_frame(c), jmap_client(c));
    request_view_close(&x->request);
    backend_durable_wait(&x->request.worker->backend, &op);
    if (frame_op_wait(jmap_frame(c), &op) != 0)
        jmap_fail(c, "serverUnavailable", "the result depends on changes that a second zone has not confirmed yet");
    (void)request_view_renew(&x->request);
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
