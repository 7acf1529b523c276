/* Hands a delayed message that is due to a worker, and turns the result into outcomes. The queue's thread. */
#include "node/transport/outbound/queue/deliver/delayed.h"

/* A recipient that was accepted and is still in the leg has not got the message. */
static void outcomes_copy(const struct delayed_job *job, struct attempt *a)
{
    for (struct smtp_client_recipient *r = a->mail.recipients; r < a->mail.recipients + a->mail.n; r++) {
        outcome_set(&r->outcome, SMTP_DEFERRED, "4.2.0", "the mailbox did not take the message");
        for (const struct smtp_client_recipient *tried = job->mail.recipients;
             tried < job->mail.recipients + job->mail.n; tried++)
            if (tried->outcome.kind != SMTP_DELIVERED && slice_eq(tried->address, r->address))
                r->outcome = tried->outcome;
    }
}

static void job_done(struct task *t)
{
    struct delayed_job *job = container_of(t, struct delayed_job, task);
    struct attempt *a = job->of;
    void (*done)(struct attempt *, bool) = job->done;
    ground_job_end(job->ground);
    bool has_outcomes = a && !job->is_unsure && attempt_load(a) != ATTEMPT_LOST && !a->i.canceled;
    if (has_outcomes)
        outcomes_copy(job, a);
    arena_close(&job->arena);
    mem_free(job);
    if (a)
        done(a, has_outcomes);
}

static void mail_copy(struct delayed_job *job, const struct smtp_client_mail *from)
{
    job->mail = *from;
    job->mail.sender = arena_copy(&job->arena, from->sender);
    job->mail.envid = arena_copy(&job->arena, from->envid);
    job->mail.recipients = arena_alloc(&job->arena, from->n * sizeof *from->recipients);
    for (size_t i = 0; i < from->n; i++) {
        const struct smtp_client_recipient *r = &from->recipients[i];
        job->mail.recipients[i] = (struct smtp_client_recipient){.address = arena_copy(&job->arena, r->address),
                                                                 .orcpt = arena_copy(&job->arena, r->orcpt),
                                                                 .notify = r->notify};
    }
}

struct delayed_job *delayed_begin(struct attempt *a, void (*done)(struct attempt *a, bool has_outcomes))
{
    struct ground *g = a->ground;
    struct delayed_job *job = mem_alloc(sizeof *job);
    *job = (struct delayed_job){.task.run = job_done,
                                .home = ground_home(g),
                                .services = g->services,
                                .hostname = g->hostname,
                                .item = a->item,
                                .account = a->i.account,
                                .size = a->i.size,
                                .attempt = a->number,
                                .hash = a->i.hash,
                                .of = a,
                                .ground = g,
                                .done = done};
    mail_copy(job, &a->mail);
    ground_job_begin(g);
    g->submitter.run(g->submitter.arg, job);
    return job;
}

void delayed_abandon(struct delayed_job **job)
{
    if (*job)
        (*job)->of = NULL;
    *job = NULL;
}
