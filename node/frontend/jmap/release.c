/* Submits a delayed message that has become due (node/transport/outbound/queue/deliver/delayed.h). It runs on a worker, as a request that has
 * no client. */
#include "node/identity/auth/protocols.h"
#include "node/frontend/jmap/internal.h"
#include "node/frontend/jmap/send.h"
#include "node/transport/outbound/queue/deliver/delayed.h"

#include <stdio.h>

struct release {
    struct session session; /* stands in for a connection */
    struct session_host host;
    struct task begin;
    struct jmap_server *server;
    struct delayed_job *job;
};

/* A refusal of the sender or the message concerns all recipients that were not refused before. */
static void outcomes_complete(const struct jmap_sending *s)
{
    struct smtp_outcome outcome = s->smtp.outcome;
    if (s->smtp.refusal == SUBMIT_SUSPENDED || outcome.kind == SMTP_DELIVERED)
        outcome_set(&outcome, SMTP_DEFERRED, "4.7.1", "the user or the domain cannot send now");
    for (size_t i = 0; i < s->smtp.mail->n; i++)
        if (s->smtp.mail->recipients[i].outcome.kind == SMTP_DELIVERED)
            s->smtp.mail->recipients[i].outcome = outcome;
}

static void release_serve(struct user_request *q)
{
    struct jmap_context *x = jmap_context_of_request(q);
    struct release *r = container_of(q->session, struct release, session);
    struct delayed_job *job = r->job;
    struct store_account account;
    struct jmap_sending s = {.smtp.mail = &job->mail,
                             .blob = {.id.hash = job->hash, .body.size = job->size},
                             .item = job->item,
                             .attempt = job->attempt};
    q->credential.account = x->account = job->account;
    (void)request_view_renew(q);
    /* The queue has put the mail of users with any other lock on hold (store/apply/op_queue_lease.c). */
    if (store_account_get(q->view, job->account, &account) != 0 || account.state == ACCOUNT_LOCKED) {
        outcome_set(&s.smtp.outcome, SMTP_FAILED, "5.7.1", "not sent: the user who scheduled it is removed or locked");
        outcomes_complete(&s);
    } else {
        snprintf(q->address, sizeof q->address, "%.*s", (int)account.address.n, (const char *)account.address.p);
        snprintf(r->session.user, sizeof r->session.user, "%s", q->address);
        if (protocol_is_off(q->view, &account, "submission") || !jmap_send(&x->call, &s))
            outcomes_complete(&s);
    }
    job->is_unsure = s.status == ERR_TIMEOUT || s.status == ERR_UNAVAILABLE;
    r->session.closed = true; /* `released` follows when the request has ended */
}

static void released(struct session_host *h)
{
    struct release *r = container_of(h, struct release, host);
    task_post(r->job->home, &r->job->task);
    mem_free(r);
}

static void release_begin(struct task *t)
{
    struct release *r = container_of(t, struct release, begin);
    request_start_unattended(jmap_context_new(r->server), &r->server->frontend, &r->session, release_serve);
}

void jmap_server_release(void *server, struct delayed_job *job)
{
    static const struct session_ops ops = {.protocol = JMAP_PROTOCOL};
    struct worker_backend *worker = job->services->workers[job->item % job->services->worker_n];
    struct session_peer peer = {.address = "127.0.0.1"}; /* filters and the trace expect a client */
    struct release *r = mem_zalloc(sizeof *r);
    snprintf(peer.local_name, sizeof peer.local_name, "%s", job->hostname);
    session_init(&r->session, &ops, &r->host, &worker->backend, &peer);
    r->session.client.account = job->account;
    r->host.released = released;
    r->begin.run = release_begin;
    r->server = server;
    r->job = job;
    task_post(home_of(worker), &r->begin);
}
