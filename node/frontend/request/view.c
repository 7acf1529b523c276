/* The store view of a user's HTTP request, and the writes that replace it. On the request's coroutine. */
#include "base/clock.h"
#include "node/core/runtime/proposal.h"
#include "node/frontend/request/request.h"
#include "node/mailbox/mailstore/email.h"
#include "node/mailbox/mailstore/user_audit.h"

enum {
    VIEW_AGE_MS = 2000, /* an open view keeps LMDB from reusing pages */
    VIEW_RETRY_MS = 50,
};

static void ticket_came(struct task *t)
{
    frame_wake(&container_of(t, struct user_request, view_ticket.task)->frame);
}

static bool view_yield(void *request)
{
    return request_yield(request);
}

void request_view_open(struct user_request *q)
{
    q->view_ticket = (struct ticket){.task.run = ticket_came, .home = home_of(q->worker), .account = 1};
    if (!lanes_enter(q->frontend->views, &q->view_ticket))
        (void)frame_wait(&q->frame);
    while (store_view_open(q->worker->services->store, &q->view) != 0) /* LMDB's table of readers is full */
        (void)frame_sleep(&q->frame, VIEW_RETRY_MS);
    store_view_as(q->view, q->credential.account);
    store_email_yield_set(q->view, view_yield, q);
    q->view_opened_ms = clock_steady_ms();
}

void request_view_close(struct user_request *q)
{
    if (!q->view)
        return;
    store_view_close(&q->view);
    lanes_leave(q->frontend->views, &q->view_ticket);
}

bool request_view_renew(struct user_request *q)
{
    request_view_close(q);
    request_view_open(q);
    if (q->frontend->view_renewed)
        q->frontend->view_renewed(q);
    return !q->frontend->has_failed(q);
}

bool request_next_record(struct user_request *q)
{
    return request_yield(q) && (clock_steady_ms() - q->view_opened_ms < VIEW_AGE_MS || request_view_renew(q));
}

/* ---- writes ---- */

int request_write_end(struct user_request *q, int status)
{
    if (status == ERR_TIMEOUT)
        q->frontend->fail(q, ERR_TIMEOUT, "the cluster did not confirm a change in time; it may have been made");
    else if (status == ERR_UNAVAILABLE || status == ERR_CANCELED)
        q->frontend->fail(q, ERR_UNAVAILABLE, "the cluster cannot accept changes now");
    (void)request_view_renew(q);
    return status;
}

struct command_write {
    struct proposal proposal;
    struct frame *frame;
    int status;
};

static void proposed(struct proposal *p, int status, const Merlion__Result *result)
{
    struct command_write *w = container_of(p, struct command_write, proposal);
    w->status = status == ERR_STALE || (status == ERR_PROTOCOL && !result) ? ERR_TIMEOUT : status;
    frame_wake(w->frame);
}

/* Not by frame_propose: the view must be closed after the command is packed, and before the wait. */
int request_propose(struct user_request *q, struct arena *a, const Merlion__Command *command)
{
    struct worker_backend *worker = q->worker;
    struct command_write w = {.frame = &q->frame};
    if (!request_yield(q))
        return ERR_CANCELED;
    if (q->client.is_read_only)
        return request_write_end(q, ERR_UNAVAILABLE);
    Merlion__Command recorded = *command;
    user_audit_attach(worker->services, &q->client, a, &recorded);
    proposal_send(&w.proposal, worker->services->replication, home_of(worker), &recorded, backend_deadline(worker),
                  proposed);
    request_view_close(q);
    (void)frame_wait(&q->frame);
    return request_write_end(q, w.status);
}
