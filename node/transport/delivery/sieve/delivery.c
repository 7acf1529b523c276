#include "node/transport/delivery/sieve/internal.h"

#include "base/clock.h"
#include "node/core/command/command.h"
#include "protocol/backend_delivery.h"

#include <stdio.h>

enum {
    LOOP_LOOKUPS_MAX = 32, /* accounts that are checked for scripts on the event loop */
    LOOP_PIECE_US = 500,
    POOL_PIECE_US = 2000,
    /* A client that hangs up after the final dot still has its message delivered, as without scripts, unless they take longer. */
    UNATTENDED_US = 100 * 1000,
};

/* ---- the node's ---- */

static double cache_bytes(void *arg)
{
    return (double)lru_weight(arg);
}

struct sieve_service *sieve_service_new(size_t cache_bytes_max, struct metrics *m)
{
    static const char runs[] = "Evaluations of a recipient's Sieve scripts";
    struct sieve_service *s = mem_zalloc(sizeof *s);
    sieve_cache_init(&s->cache, cache_bytes_max);
    s->runs = metrics_counter(m, "merlion_sieve_runs_total", runs, "outcome=\"ok\"");
    s->errors = metrics_counter(m, "merlion_sieve_runs_total", runs, "outcome=\"error\"");
    for (unsigned kind = 0; kind < ACTION_KINDS; kind++) {
        const struct sieve_action action = {.kind = (enum sieve_action_kind)kind};
        char labels[32];
        snprintf(labels, sizeof labels, "action=\"%s\"", sieve_action_name(&action));
        s->actions[kind] =
            metrics_counter(m, "merlion_sieve_actions_total", "Actions that Sieve scripts requested", labels);
    }
    metrics_gauge(m, "merlion_sieve_cache_bytes", "Memory of compiled Sieve scripts", NULL, cache_bytes, &s->cache);
    return s;
}

void sieve_service_free(struct sieve_service **sp)
{
    struct sieve_service *s = PTR_TAKE(*sp);
    if (s)
        lru_close(&s->cache);
    mem_free(s);
}

/* ---- one message ---- */

bool sieve_delivery_wanted(struct store *store, const struct write *w, uint64_t *index_r)
{
    AUTO_VIEW v = nullptr;
    *index_r = 0;
    if (!w->envelope || w->account_n == 0)
        return false;
    if (store_view_open(store, &v) != 0)
        return true; /* the plan fails if it cannot open one either */
    bool wanted = store_sieve_in_use(v);
    if (wanted && w->account_n <= LOOP_LOOKUPS_MAX) {
        wanted = false;
        for (unsigned i = 0; i < w->account_n && !wanted; i++)
            wanted = sieve_target_applies(v, w, i);
    }
    for (const struct delivery_target *t = w->envelope->targets; t < w->envelope->targets + w->account_n; t++)
        wanted |= t->needs_original || t->impostor.edits_header || t->dropped;
    *index_r = store_view_index(v);
    return wanted;
}

struct sieve_delivery *sieve_delivery_new(const struct sieve_delivery_config *c)
{
    struct sieve_delivery *d = mem_zalloc(sizeof *d);
    d->config = *c;
    d->services = c->worker->services;
    d->original.blob = (struct sieve_blob){.record = c->message->result.record,
                                           .draft = c->message->draft ? blob_draft_ref(c->message->draft) : NULL,
                                           .summary = buf_slice(&c->message->result.summary),
                                           .size = c->size,
                                           .skip = c->write->skip,
                                           .utf8 = c->write->utf8,
                                           .eight = c->write->eight,
                                           .binary = c->write->binary};
    return d;
}

void sieve_delivery_free(struct sieve_delivery **dp)
{
    struct sieve_delivery *d = PTR_TAKE(*dp);
    if (!d)
        return;
    plan_clear(d);
    sieve_blob_close(&d->original.blob);
    arena_close(&d->arena);
    overlap_close(&d->overlap);
    tzif_close(&d->zone);
    mem_free(d->visits);
    mem_free(d->bodies);
    mem_free(d->recipients);
    mem_free(d);
}

static int outcome(const struct sieve_delivery *d)
{
    bool is_known = d->status == 0 || d->status == ERR_NOSPACE || d->status == ERR_CANCELED;
    return is_known ? d->status : ERR_UNAVAILABLE;
}

/* ---- replicating new bodies ---- */

static void put_done(struct task *t)
{
    struct plan_body *b = container_of(t, struct plan_body, put.task);
    struct sieve_delivery *d = b->delivery;
    if (b->put.status)
        d->status = b->put.status;
    if (--d->puts == 0)
        d->done(d->config.arg, outcome(d));
}

static void put_begin(struct sieve_delivery *d, struct plan_body *b)
{
    b->put.task.run = put_done;
    b->put.home = home_of(d->config.worker);
    b->put.record = b->blob.record;
    b->put.draft = b->blob.draft;
    b->put.deadline_ms = backend_deadline(d->config.worker);
    b->put.for_client = true;
    d->puts++;
    replication_body_put(d->services->replication, &b->put);
}

static void bodies_replicate(struct sieve_delivery *d)
{
    for (size_t i = 0; i < d->body_n; i++) {
        struct plan_body *b = d->bodies[i];
        if (b->blob.record && rides_begin(&d->services->rides, b->blob.record->n))
            b->inline_bytes = (unsigned)b->blob.record->n;
        else
            put_begin(d, b);
    }
}

bool sieve_delivery_secure(struct sieve_delivery *d, uint64_t voters, sieve_delivery_done *done)
{
    d->done = done;
    for (size_t i = 0; i < d->body_n; i++)
        if (!d->bodies[i]->inline_bytes && d->bodies[i]->put.voters != voters)
            put_begin(d, d->bodies[i]);
    return d->puts > 0;
}

/* ---- planning ---- */

/* Returns whether it stopped only because the time was up. */
static bool piece_run(struct sieve_delivery *d, bool on_loop)
{
    bool more;
    d->status = store_view_open(d->services->store, &d->store);
    if (d->status)
        return false;
    d->on_loop = on_loop;
    d->needs_pool = false;
    d->piece_end_us = clock_steady_us() + (on_loop ? LOOP_PIECE_US : POOL_PIECE_US);
    do
        more = plan_step(d);
    while (more && clock_steady_us() < d->piece_end_us);
    store_view_close(&d->store);
    return more;
}

static void work(struct compute_job *job)
{
    struct sieve_delivery *d = container_of(job, struct sieve_delivery, job);
    job->more = piece_run(d, false);
    if (job->used_us > UNATTENDED_US)
        job->gone = &d->config.write->op.client->gone;
}

static bool has_accounts_left(const struct sieve_delivery *d)
{
    return d->status == 0 && d->next < d->end;
}

/* A round trip to the pool costs more than a typical script. The loop therefore begins with a short piece, if the message is
 * one that it has parsed anyway, and the pool finishes the account at which that piece stops. False: nothing is pending. */
static bool plan_continue(struct sieve_delivery *d)
{
    if (has_accounts_left(d) && d->original.blob.record && d->original.blob.size <= BODY_IN_SMALL)
        (void)piece_run(d, true);
    if (has_accounts_left(d)) {
        d->job.account = d->config.write->accounts[d->next];
        compute_submit(d->services->compute, &d->job);
        return true;
    }
    if (d->status == 0)
        bodies_replicate(d);
    return d->puts > 0;
}

static void turn_done(struct task *t)
{
    struct sieve_delivery *d = container_of(t, struct sieve_delivery, job.task);
    if (d->job.dropped)
        d->status = ERR_CANCELED;
    if (!plan_continue(d))
        d->done(d->config.arg, outcome(d));
}

int sieve_delivery_plan(struct sieve_delivery *d, unsigned first, unsigned count, sieve_delivery_done *done)
{
    d->done = done;
    plan_clear(d);
    overlap_plan_begin(d, first);
    d->first = d->next = first;
    d->end = first + count;
    d->now_ms = replication_clock_ms(d->services->replication);
    d->tracing = trace_wants(d->services->trace);
    d->job.task.run = turn_done;
    d->job.home = home_of(d->config.worker);
    d->job.work = work;
    return plan_continue(d) ? ERR_BUSY : outcome(d);
}

unsigned sieve_delivery_planned(const struct sieve_delivery *d)
{
    return d->end - d->first;
}

void sieve_delivery_pack(struct sieve_delivery *d, Merlion__Deliver *command)
{
    command->sieve = arena_alloc(&d->arena, d->visit_n * sizeof(Merlion__SieveEffects *));
    for (size_t i = 0; i < d->visit_n; i++) {
        struct visit *v = d->visits[i];
        if (v->parent || !v->effects || v->plain)
            continue;
        v->position = command->n_sieve;
        command->sieve[command->n_sieve++] = v->effects;
    }
    command->sieve_bodies = arena_alloc(&d->arena, d->body_n * sizeof(Merlion__Body *));
    for (size_t i = 0; i < d->body_n; i++) {
        const struct plan_body *b = d->bodies[i];
        const struct command_body body = {&b->blob.built.name, b->blob.size, b->blob.summary,
                                          bytes_slice(b->inline_bytes ? b->blob.record : NULL), b->put.until_ms};
        command->sieve_bodies[command->n_sieve_bodies++] = command_body_pack(&d->arena, &body);
    }
}
