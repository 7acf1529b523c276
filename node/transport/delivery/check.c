/* The check of a message from another server, or of a user's own: its signatures read it to the end, then the thread of checks has
 * it, which asks for its octets again if there is a filter. */
#include "node/transport/delivery/body_in.h"
#include "node/transport/delivery/body_swap.h"
#include "node/transport/delivery/delivery.h"
#include "node/transport/inbound/checks/checks.h"
#include "node/transport/outbound/queue/deliver/stop.h"
#include "protocol/session.h"

#include <stdio.h>

struct check_flow {
    struct body_reading reading;
    struct check check;
    struct body_look look;
    struct task wanted; /* home, for the next piece */
    struct worker_backend *worker;
    struct backend_check *op;
    struct buf behalf_header;
    struct buf header; /* the session may be gone before the answer is there */
};

static void stop_done(void *arg)
{
    struct backend_op *op = arg;
    op->done(op);
}

/* The check ends afterwards, because a node that shuts down waits for the operations of its sessions. */
static void account_stop(struct worker_backend *w, struct backend_check *op, uint64_t account, unsigned refused_n)
{
    char reason[200];
    snprintf(reason, sizeof reason, "the spam filter rejected %u of its messages within an hour, the last from %s",
             refused_n, op->peer->address);
    stop_sending(&(struct stop_request){.services = w->services,
                                        .home = home_of(w),
                                        .hostname = op->peer->local_name,
                                        .account = account,
                                        .reason = slice_str(reason),
                                        .done = stop_done,
                                        .arg = &op->op});
}

static void flow_end(struct check_flow *f, int status)
{
    struct backend_check *op = f->op;
    op->verdict = f->check.verdict;
    op->sender_authenticated = f->check.sender_authenticated;
    op->author_authenticated = f->check.author_authenticated;
    op->author = f->check.author;
    op->forged = f->check.forged;
    op->verdict_if_allowed = f->check.verdict_if_allowed;
    op->scored = f->check.scored;
    op->score = f->check.score;
    op->results = f->check.results;
    op->changed = f->check.changed;
    memcpy(op->refusal, f->check.refusal, sizeof op->refusal);
    memcpy(op->summary, f->check.summary, sizeof op->summary);
    memcpy(op->removed, f->check.removed, sizeof op->removed);
    op->removed_n = f->check.removed_n;
    op->op.status = status;
    struct worker_backend *w = f->worker;
    unsigned refused_n = f->check.refused_n;
    const uint64_t account = f->check.account;
    struct new_body *new_body = f->check.new_body;
    buf_close(&f->header);
    buf_close(&f->behalf_header);
    mem_free(f);
    if (op->verdict >= CHECK_DEFER && (op->user || op->verdict_if_allowed >= CHECK_DEFER))
        new_body_free(&new_body);
    if (refused_n)
        account_stop(w, op, account, refused_n);
    else if (new_body)
        body_swap(&w->backend, op, new_body);
    else
        op->op.done(&op->op);
}

static void checked(struct task *t)
{
    struct check_flow *f = container_of(t, struct check_flow, check.task);
    crash_context_set(&f->check.crash);
    flow_end(f, 0);
}

static void looked(struct body_look *l, struct bytes *octets)
{
    checks_piece(&container_of(l, struct check_flow, look)->check, octets);
}

static void look(struct task *t)
{
    struct check_flow *f = container_of(t, struct check_flow, wanted);
    body_in_look(f->op->in, &f->look);
}

static void body_next(struct check *k)
{
    struct check_flow *f = container_of(k, struct check_flow, check);
    if (k->body_again)
        f->look.at = 0;
    k->body_again = false;
    f->wanted.run = look;
    task_post(home_of(f->worker), &f->wanted);
}

static void read_all(struct body_reading *r)
{
    struct check_flow *f = container_of(r, struct check_flow, reading);
    const struct backend_check *op = f->op;
    if (r->status) {
        flow_end(f, r->status);
        return;
    }
    f->check = (struct check){.task.run = checked,
                              .home = home_of(f->worker),
                              .account = op->op.client->account,
                              .client = op->peer->address,
                              .helo = op->helo,
                              .sender = op->sender,
                              .user = op->user,
                              .host = op->peer->local_name,
                              .id = op->id,
                              .header = buf_slice(&f->header),
                              .completed = op->completed,
                              .behalf_header = buf_slice(&f->behalf_header),
                              .is_paired = op->is_paired,
                              .binary = op->binary,
                              .bodies = body_in_signed(op->in),
                              .recipients = op->recipients,
                              .recipient_n = op->recipient_n,
                              .body_n = body_in_size(op->in),
                              .body_next = body_next};
    checks_submit(f->worker->services->checks, &f->check);
}

void backend_check(struct backend *b, struct backend_check *op)
{
    struct check_flow *f = mem_zalloc(sizeof *f);
    f->worker = worker_of(b);
    f->op = op;
    f->reading.done = read_all;
    f->look.done = looked;
    buf_append_slice(&f->header, op->header);
    buf_append_slice(&f->behalf_header, op->behalf_header);
    body_in_read(op->in, &f->reading);
}

bool backend_checks(struct backend *b, const char *client_address)
{
    struct services *s = worker_of(b)->services;
    return s->checks && (client_address ? checks_wanted(s, client_address) : checks_wanted_of_users(s));
}
