/* A write of a session, on its way to the log:
 *
 *   end each body (body_in.h): hash, summary, record
 *     └► put each body on a majority of voters (small ones ride in the command)
 *          └► of a delivery: run the recipients' Sieve scripts (node/transport/delivery/sieve/delivery.h)
 *               └► pack the command, propose, wait for the own applier
 *                    └► unpack the result into the session's struct write
 *
 * All steps of one write run on its worker's loop. */
#include "base/clock.h"
#include "base/probe_account.h"
#include "node/identity/auth/access_record.h"
#include "node/identity/auth/auth.h"
#include "node/transport/delivery/answers.h"
#include "node/transport/delivery/body_in.h"
#include "node/transport/delivery/complaints/complaint.h"
#include "node/transport/delivery/imip/imip.h"
#include "node/core/command/command.h"
#include "node/core/command/command_queue.h"
#include "node/mailbox/mailstore/email_write.h"
#include "node/mailbox/mailstore/intake.h"
#include "node/mailbox/mailstore/mailstore.h"
#include "node/transport/delivery/journal.h"
#include "node/transport/delivery/notes.h"
#include "node/mailbox/mailstore/pace.h"
#include "node/transport/delivery/parts.h"
#include "node/transport/delivery/waiting.h"
#include "node/transport/delivery/places.h"
#include "node/transport/delivery/sieve/delivery.h"
#include "node/transport/outbound/queue/queue.h"
#include "node/core/runtime/address.h"
#include "node/core/runtime/proposal.h"
#include "node/mailbox/mailstore/user_audit.h"
#include "store/compaction.h"

enum {
    EQUAL_WAITS_MAX = 10,      /* for equal mails that came before it; then its sender is to come again */
    SIEVE_ROUNDS_MAX = 4,      /* evaluations for one command; the last one is not refused over duplicate keys */
    ON_LOOP_MESSAGES_MAX = 64, /* more messages of one write are parsed on the compute pool, however small */
    /* For promise_shorten. */
    PROMISE_MIN_MS = 60 * 1000,
    PROMISE_BYTES_PER_MS = 256,
    PROMISE_ACCOUNT_MS = 100,
};

struct prepared {
    struct body_ending ending;
    struct body_put put;
    struct write_flow *flow;
    struct body_in *in;
    unsigned rides; /* octets of its record in the command; 0: it is kept by itself */
};

struct write_flow {
    struct proposal proposal;
    struct pace pace;
    struct crash_request request; /* for Sieve and the trace, which run after replication has answered */
    struct worker_backend *worker;
    struct write *w;
    struct mailstore_write *jmap; /* around w, or NULL */
    struct prepared *prepared;
    uint64_t bytes;   /* of all its bodies */
    unsigned waiting; /* bodies on their way; one more while they are begun */
    int status;
    struct write_steps *steps;             /* of a write that goes in steps */
    struct delivery *delivery;             /* of a delivery */
    struct imip *imip;                     /* of one that has a calendar part */
    struct queue_reservation *reservation; /* this node delivers it at once */
    bool ahead_of_views; /* its steps can share a transaction (store/steps.h); only `shown` waits for the views */
    struct read_barrier shown;
};

struct delivery {
    uv_timer_t wait;
    struct write_flow *flow;
    unsigned waits;       /* so far */
    uint64_t again_of;    /* what it has waited for last */
    struct places places; /* when not all is for INBOX */
    struct write part;    /* what the command is about */
    unsigned next;        /* account, of the part after it */
    bool noted;           /* mailctl trace knows of the message */
    unsigned told_n;      /* answers to earlier ones that the command tells of */
    uint8_t told[ANSWERS_TOLD_MAX][WRITE_RECEIPT];

    struct sieve_delivery *sieve; /* NULL: no script applies */
    uint64_t sieve_as_of;         /* Deliver.sieve_as_of; 0 once this node is known to have been up to date */
    unsigned sieve_rounds;        /* refusals of this part because its evaluation was out of date */
    struct read_barrier barrier;  /* before it is evaluated again */
};

static void rides_or_not(struct prepared *p)
{
    const struct bytes *record = p->ending.result.record;
    if (record && rides_begin(&p->flow->worker->services->rides, record->n))
        p->rides = (unsigned)record->n;
}

/* ---- for mailctl trace ---- */

static struct notes_delivery delivery_notes(const struct write_flow *f)
{
    const struct prepared *p = &f->prepared[0];
    return (struct notes_delivery){f->w, buf_slice(&p->ending.result.summary), body_in_size(p->in), {0}};
}

static void part_note(struct write_flow *f, const struct command_outcome *o)
{
    struct delivery *d = f->delivery;
    struct notes_delivery all = delivery_notes(f);
    if (d->sieve)
        all.sieve = sieve_delivery_committed(d->sieve, bytes_slice(f->proposal.propose.result));
    notes_delivered(f->worker->services->trace, &all, &d->part, !d->noted, o);
    d->noted = true;
}

/* Mail that is copied to another account can be read there, so the access record counts it as read. */
static void copy_record(const struct services *s, const struct write *w)
{
    enum { LOOKUPS_MAX = 10000 }; /* further messages are recorded by their UIDs alone */
    AUTO_VIEW v = nullptr;
    struct store_mailbox from, to;
    struct store_message copy;
    struct given_message m;
    struct access_event e = {.act = ACT_CONTENT, .mailbox = w->mailbox, .messages = &m, .message_n = 1};
    if (!w->op.client || !access_event_by_session(&e, w->op.client->session) || store_view_open(s->store, &v))
        return;
    if (store_mailbox_get(v, w->mailbox, &from) == 0 && store_mailbox_get(v, w->target, &to) == 0 &&
        from.account != to.account) {
        const struct uid_range *target = w->uids_to_r.ranges;
        uint32_t offset = 0, lookups = 0;
        for (const struct uid_range *r = w->uids_r.ranges; r < w->uids_r.ranges + w->uids_r.n; r++)
            for (uint64_t uid = r->first; uid <= r->last && target < w->uids_to_r.ranges + w->uids_to_r.n; uid++) {
                bool is_known =
                    lookups++ < LOOKUPS_MAX && store_message_get(v, to.id, target->first + offset, &copy) == 0;
                m = (struct given_message){is_known ? copy.email_id : 0, (uint32_t)uid};
                access_record(s, &e);
                offset = target->first + offset < target->last ? offset + 1 : 0;
                target += offset == 0;
            }
    }
}

static void end_note(struct write_flow *f, int status)
{
    struct trace *t = f->worker->services->trace;
    const struct write *w = f->w;
    if (f->delivery && status && f->prepared[0].in) { /* flow_refuse leaves no body */
        const struct notes_delivery all = delivery_notes(f);
        notes_undelivered(t, &all, status);
    }
    for (unsigned i = 0; w->kind == WRITE_APPEND && status == 0 && i < w->message_n; i++)
        notes_saved(t, w, i, buf_slice(&f->prepared[i].ending.result.summary));
    notes_changed(t, w, status);
    if (w->kind == WRITE_COPY && w->uids_r.n)
        copy_record(f->worker->services, w);
}

static void flow_complete(struct write_flow *f, int status)
{
    struct write *w = f->w;
    pace_close(&f->pace);
    end_note(f, status);
    if (f->delivery && w->submitter && status == 0)
        logins_count_sent(f->worker->services, w->submitter, w->recipient_n);
    if (f->delivery)
        sieve_delivery_free(&f->delivery->sieve);
    imip_free(&f->imip);
    for (unsigned i = 0; i < w->message_n && f->prepared; i++) {
        body_in_free(&f->prepared[i].in);
        rides_end(&f->worker->services->rides, f->prepared[i].rides);
    }
    mem_free(f->prepared);
    mem_free(f->steps);
    if (f->delivery)
        places_close(&f->delivery->places);
    mem_free(f->delivery);
    mem_free(f);
    w->op.status = status;
    w->op.done(&w->op);
}

static void steps_shown(struct task *t)
{
    struct write_flow *f = container_of(t, struct write_flow, shown.task);
    flow_complete(f, f->status == 0 && f->shown.status ? ERR_TIMEOUT : f->status);
}

static void calendars_updated(void *flow)
{
    flow_complete(flow, 0);
}

static void flow_end(struct write_flow *f, int status)
{
    if (status == 0 && f->imip && imip_apply(f->imip, calendars_updated))
        return;
    if (!f->ahead_of_views) {
        flow_complete(f, status);
        return;
    }
    /* The session also reads what was done before a step failed, but does not wait for a quorum twice. */
    int64_t deadline_ms = status ? f->proposal.propose.deadline_ms : backend_deadline(f->worker);
    f->status = status;
    f->shown = (struct read_barrier){
        .task.run = steps_shown, .home = home_of(f->worker), .deadline_ms = deadline_ms, .for_client = true};
    replication_read(f->worker->services->replication, &f->shown);
}

static void flow_body_kept(struct write_flow *f, int status)
{
    if (status)
        f->status = ERR_TIMEOUT; /* the write is there; nobody may be told that it is safe */
    if (--f->waiting == 0)
        flow_end(f, f->status);
}

static void body_put_again_done(struct task *t)
{
    struct prepared *p = container_of(t, struct prepared, put.task);
    flow_body_kept(p->flow, p->put.status);
}

/* A voter that has a body may have been replaced before the command that refers to it was in the log: nobody looked
 * after that body then. */
static void flow_keep(struct write_flow *f)
{
    f->waiting = 1;
    for (unsigned i = 0; i < f->w->message_n; i++) {
        struct prepared *p = &f->prepared[i];
        if (p->rides || p->put.voters == f->proposal.propose.voters)
            continue;
        f->waiting++;
        p->put.task.run = body_put_again_done;
        p->put.deadline_ms = backend_deadline(f->worker);
        replication_body_put(f->worker->services->replication, &p->put);
    }
    flow_body_kept(f, 0);
}

static void given_up(struct proposal *p, int status, const Merlion__Result *result)
{
    (void)status;
    (void)result;
    mem_free(p);
}

/* A copy that nobody goes on with is purged at once instead of after an hour. */
static void staged_give_up(struct write_flow *f)
{
    struct proposal *p = mem_alloc(sizeof *p);
    Merlion__Command c = MERLION__COMMAND__INIT;
    Merlion__Upkeep u = MERLION__UPKEEP__INIT;
    c.op_case = MERLION__COMMAND__OP_UPKEEP;
    c.upkeep = &u;
    u.staged = f->steps->staged;
    proposal_send(p, f->worker->services->replication, home_of(f->worker), &c, backend_deadline(f->worker), given_up);
}

static void flow_propose(struct write_flow *f);

/* After a step: the next one, or the end. */
static void flow_step(struct write_flow *f, int status, const struct command_outcome *o)
{
    struct write_steps *s = f->steps;
    s->done = uid_set_count(&f->w->uids_r);
    if (status == 0)
        s->staged = o->staged;
    /* A STORE that changes nothing returns the mailbox's highest MODSEQ, which is another command's. */
    if (status == 0 && f->w->modseqs && f->w->modseq == f->proposal.propose.modseq)
        buf_put_u64(f->w->modseqs, f->w->modseq);
    if (status == 0 && f->w->gone && *f->w->gone)
        status = ERR_CANCELED;
    if (status == 0) {
        if (steps_go_on(s, f->w, o->next)) {
            f->ahead_of_views = true;
            flow_propose(f);
            return;
        }
    } else if (s->staged) {
        staged_give_up(f);
    }
    flow_end(f, status);
}

/* ---- a message that may have come before ---- */

static void wait_closed(uv_handle_t *h)
{
    struct delivery *d = h->data;
    flow_propose(d->flow);
}

static void wait_over(uv_timer_t *t)
{
    uv_close((uv_handle_t *)t, wait_closed);
}

/* Somebody delivered the same a moment ago. If that answer arrived, all will know by then, and this is another message. */
static void delivery_wait(struct write_flow *f, uint64_t of)
{
    struct delivery *d = f->delivery;
    if (d->waits++ == EQUAL_WAITS_MAX) {
        flow_end(f, ERR_UNAVAILABLE);
        return;
    }
    d->again_of = of;
    loop_timer_init(&f->worker->loop->uv, &d->wait, d);
    d->flow = f;
    uv_timer_start(&d->wait, wait_over, ANSWER_WAIT_MS, 0);
}

/* ---- the parts of a delivery, and their Sieve effects ---- */

static unsigned part_first(const struct delivery *d)
{
    return d->next - d->part.account_n;
}

static void part_planned(void *arg, int status)
{
    struct write_flow *f = arg;
    struct delivery *d = f->delivery;
    if (status) {
        flow_end(f, status);
        return;
    }
    d->next = part_first(d) + sieve_delivery_planned(d->sieve);
    d->part.account_n = sieve_delivery_planned(d->sieve);
    flow_propose(f);
}

/* The next part, or the first one. */
static void delivery_go_on(struct write_flow *f)
{
    struct delivery *d = f->delivery;
    d->next = part_of(f->w, d->next, &d->part);
    if (!d->sieve) {
        flow_propose(f);
        return;
    }
    int status = sieve_delivery_plan(d->sieve, part_first(d), d->part.account_n, part_planned);
    if (status != ERR_BUSY)
        part_planned(f, status);
}

/* Looks for scripts in this node's state, which may lag. The command is refused if that made a difference. */
static void delivery_begin(struct write_flow *f)
{
    CRASH_SCOPE;
    crash_context.request = f->request;
    struct delivery *d = f->delivery;
    struct services *s = f->worker->services;
    bool is_probe = f->w->op.client && f->w->op.client->account == PROBE_ACCOUNT;
    if (!d->sieve && !is_probe && sieve_delivery_wanted(s->store, f->w, &d->sieve_as_of))
        d->sieve = sieve_delivery_new(&(struct sieve_delivery_config){.worker = f->worker,
                                                                      .write = f->w,
                                                                      .message = &f->prepared[0].ending,
                                                                      .size = body_in_size(f->prepared[0].in),
                                                                      .queue_lifetime_ms = queue_lifetime_ms(s->queue),
                                                                      .arg = f});
    if (d->sieve_rounds > 0)
        d->sieve_as_of = 0;
    delivery_go_on(f);
}

static void caught_up(struct task *t)
{
    struct delivery *d = container_of(t, struct delivery, barrier.task);
    if (d->barrier.status)
        flow_end(d->flow, ERR_UNAVAILABLE);
    else
        delivery_begin(d->flow);
}

/* A script or a duplicate key changed before the command was applied. */
static void part_repeat(struct write_flow *f)
{
    struct delivery *d = f->delivery;
    if (++d->sieve_rounds == SIEVE_ROUNDS_MAX) {
        flow_end(f, ERR_UNAVAILABLE);
        return;
    }
    d->next = part_first(d);
    d->flow = f;
    d->barrier = (struct read_barrier){.task.run = caught_up,
                                       .home = home_of(f->worker),
                                       .deadline_ms = backend_deadline(f->worker),
                                       .for_client = true};
    replication_read(f->worker->services->replication, &d->barrier);
}

static void part_secured(void *arg, int status)
{
    struct write_flow *f = arg;
    if (status)
        flow_end(f, ERR_TIMEOUT); /* it took effect, but must not be reported as safe */
    else if (f->delivery->next < f->w->account_n)
        delivery_go_on(f);
    else
        flow_keep(f);
}

static void part_secure(struct write_flow *f)
{
    struct sieve_delivery *sieve = f->delivery->sieve;
    if (!sieve || !sieve_delivery_secure(sieve, f->proposal.propose.voters, part_secured))
        part_secured(f, 0);
}

static struct write *subject(struct write_flow *f)
{
    return f->delivery ? &f->delivery->part : f->w;
}

/* One wait is enough for all parts of a retry. What was stored was none, so its next part begins anew. */
static void part_end(struct write_flow *f, const struct command_outcome *o)
{
    struct delivery *d = f->delivery;
    d->again_of = d->sieve_as_of = 0;
    d->sieve_rounds = 0;
    for (size_t i = 0; i < o->place_n; i++)
        if (o->places[i].uid || o->places[i].waits)
            d->waits = 0;
    part_note(f, o);
}

static void flow_proposed(struct proposal *p, int status, const Merlion__Result *result)
{
    struct write_flow *f = container_of(p, struct write_flow, proposal);
    struct command_outcome o = {0};
    crash_context.request = f->request;
    pace_step_end(&f->pace);
    f->w->number = p->propose.seq;
    if (result)
        command_result(result, subject(f), &o);
    bool more = result && f->jmap && email_write_applied(f->jmap, f->worker->services, result);
    if (f->delivery && status)
        answers_put_back(f->worker->services->answers, f->delivery->told, f->delivery->told_n, clock_steady_ms());
    if (f->reservation && status == 0 && o.id)
        queue_leased(f->worker->services->queue, &f->reservation, o.id, f->proposal.propose.index,
                     f->prepared[0].ending.whole);
    else if (f->reservation)
        queue_unreserve(f->worker->services->queue, &f->reservation);
    if (f->delivery && status == 0)
        part_end(f, &o);
    mem_free(o.places);
    if (status == ERR_STALE) /* sent again so late that nobody can tell whether the first time took effect */
        status = ERR_TIMEOUT;
    f->status = status == ERR_CANCELED ? ERR_UNAVAILABLE : status;
    if (more && f->jmap->index && clock_steady_ms() >= f->jmap->index_until_ms)
        flow_complete(f, ERR_BUSY);
    else if (more)
        flow_propose(f);
    else if (result && result->mismatch)
        flow_end(f, ERR_CONFLICT);
    else if (f->steps)
        flow_step(f, f->status, &o);
    else if (status == ERR_CONFLICT && f->delivery)
        delivery_wait(f, o.id);
    else if (status == ERR_EXISTS && f->delivery)
        part_repeat(f);
    else if (status == 0 && f->delivery)
        part_secure(f);
    else if (status == 0)
        flow_keep(f);
    else
        flow_end(f, f->status);
}

/* The part of the command that is for the queue; NULL: none. This node delivers at once if it has room. */
static struct Merlion__Enqueue *flow_enqueue(struct write_flow *f, struct arena *a)
{
    struct services *s = f->worker->services;
    if (f->w->kind != WRITE_DELIVER || subject(f)->foreign_n == 0)
        return NULL;
    Merlion__Enqueue *e = command_enqueue_pack(a, f->w);
    if (!f->w->envelope) /* no client sent it */
        e->flags |= QUEUE_NOTICE;
    struct slice *destinations = arena_alloc(a, e->n_legs * sizeof *destinations);
    for (size_t i = 0; i < e->n_legs; i++)
        destinations[i] = slice_str(e->legs[i]->destination);
    e->expires_ms = replication_time_ms(s->replication) + queue_lifetime_ms(s->queue);
    f->reservation = queue_reserve(s->queue, e->account, destinations, (unsigned)e->n_legs);
    if (f->reservation)
        command_lease_set(a, e, f->reservation->node, f->reservation->boot, f->reservation->until_ms);
    return e;
}

/* A list's delivery has one report, which goes with its first part. */
static bool is_journaled(const struct write_flow *f)
{
    return f->delivery && f->w->message_n > 1 && f->delivery->part.accounts == f->w->accounts;
}

/* The identifier of SETACL, as the store spells it. */
static struct slice member_find(struct write_flow *f, char out[ADDRESS_TEXT_MAX])
{
    AUTO_VIEW v = nullptr;
    struct slice given = subject(f)->name;
    if (slice_find(given, 0) < given.n || store_view_open(f->worker->services->store, &v))
        return given;
    address_to_find(v, given, out);
    return slice_str(out);
}

/* A header that the parser process could not decode may have misled a check or a script (node/core/sandbox/charsets.h). */
static bool is_blocked_meanwhile(const struct write_flow *f)
{
    CRASH_SCOPE;
    crash_context.request = f->request;
    return f->delivery && crash_is_blocked(CRASH_REQUEST);
}

static void flow_propose(struct write_flow *f)
{
    struct write *w = f->w;
    struct arena a = {0};
    int status = is_blocked_meanwhile(f) ? ERR_UNAVAILABLE : 0;
    if (status == 0 && f->jmap && f->delivery)
        status = email_write_check(f->jmap, f->delivery->next == w->account_n);
    struct command_body *bodies = mem_zalloc((w->message_n + 1) * sizeof *bodies);
    for (unsigned i = 0; i < w->message_n; i++) {
        const struct prepared *p = &f->prepared[i];
        const struct stage_result *r = &p->ending.result;
        bodies[i] =
            (struct command_body){&r->name, body_in_size(p->in), buf_slice(&r->summary), {NULL, 0}, p->put.until_ms};
        if (p->rides)
            bodies[i].record = bytes_slice(r->record);
    }
    struct command_parts parts = {.bodies = bodies, .step = f->steps};
    if (status == 0 && is_journaled(f))
        parts.journal = journal_pack(f->worker->services, &a, w, &bodies[1], &status);
    if (status) {
        arena_close(&a);
        mem_free(bodies);
        flow_end(f, status);
        return;
    }
    parts.enqueue = flow_enqueue(f, &a);
    Merlion__Deliver sieve = MERLION__DELIVER__INIT;
    if (f->delivery) {
        struct delivery *d = f->delivery;
        if (d->sieve)
            sieve_delivery_pack(d->sieve, &sieve);
        sieve.sieve_as_of = d->sieve_as_of;
        sieve.sieve_final = d->sieve_rounds + 1 == SIEVE_ROUNDS_MAX;
        parts.sieve = &sieve;
        d->told_n = answers_take(f->worker->services->answers, clock_steady_ms(), d->told, ANSWERS_TOLD_MAX);
        parts.told = d->told;
        parts.told_n = d->told_n;
        parts.again = d->waits > 0;
        parts.again_of = d->again_of;
        parts.waiting =
            waiting_pack(f->worker->services, &a, w, &d->part, queue_lifetime_ms(f->worker->services->queue));
        parts.places = d->places.names ? d->places.names + (d->part.accounts - w->accounts) : NULL;
    }
    char member[ADDRESS_TEXT_MAX];
    if (w->kind == WRITE_RIGHTS)
        parts.member = member_find(f, member);
    Merlion__Command command;
    command_make(&a, subject(f), &parts, &command);
    if (f->jmap)
        email_write_pack(f->jmap, &a, bodies, &command);
    if (f->imip)
        imip_pack(f->imip, &a, &command);
    user_audit_attach(f->worker->services, w->op.client, &a, &command);
    proposal_prepare(&f->proposal, home_of(f->worker), &command, backend_deadline(f->worker), flow_proposed);
    f->proposal.propose.for_client = true;
    arena_close(&a);
    mem_free(bodies);
    /* No session reads it next, nor the queue. */
    f->proposal.propose.early =
        f->ahead_of_views || (w->kind == WRITE_DELIVER && !f->reservation && !f->jmap && !f->imip);
    pace_propose(&f->pace, &f->proposal.propose);
}

static void places_found(struct task *t)
{
    delivery_begin(container_of(t, struct delivery, places.job.task)->flow);
}

static void places_search(struct write_flow *f)
{
    struct places *p = &f->delivery->places;
    f->delivery->flow = f;
    p->write = f->w;
    p->store = f->worker->services->store;
    p->job.task.run = places_found;
    p->job.home = home_of(f->worker);
    p->job.account = f->w->op.client->account;
    places_find(p, f->worker->services->compute);
}

static void calendar_searched(void *flow)
{
    struct write_flow *f = flow;
    if (f->w->places)
        places_search(f);
    else
        delivery_begin(f);
}

static void calendar_search(void *flow)
{
    struct write_flow *f = flow;
    f->imip = imip_begin(f->worker, f->w, &f->prepared[0].ending, calendar_searched, f);
    if (!f->imip)
        calendar_searched(f);
}

static bool is_more_than_a_step(const struct write_flow *f)
{
    size_t summaries = 0, keywords = 0;
    if (f->w->kind != WRITE_APPEND || f->w->message_n == 1)
        return false;
    for (unsigned i = 0; i < f->w->message_n; i++) {
        summaries += buf_len(&f->prepared[i].ending.result.summary);
        keywords += f->w->messages[i].keyword_n;
    }
    return summaries > APPEND_SUMMARIES_MAX || keywords > APPEND_KEYWORDS_MAX;
}

/* One of the bodies went as far as it goes; after the last one the command follows. */
static void flow_body_done(struct write_flow *f, int status)
{
    if (status)
        f->status = status;
    if (--f->waiting > 0)
        return;
    if (f->status)
        flow_end(f, f->status);
    else if (is_more_than_a_step(f))
        flow_end(f, ERR_TOOBIG);
    else if (f->delivery)
        complaint_search(f->worker, f->w, &f->prepared[0].ending, calendar_search, f);
    else
        flow_propose(f);
}

static void body_put_done(struct task *t)
{
    struct prepared *p = container_of(t, struct prepared, put.task);
    int status = p->put.status;
    flow_body_done(p->flow, status == 0 || status == ERR_NOSPACE ? status : ERR_UNAVAILABLE);
}

/* The message as it came, who sent it, and whether it is junk: a forger who sends the same octets ahead stands in for nobody. */
static void receipt_make(struct write *w, const struct body_hash *came)
{
    AUTO_BUF b = {};
    bool junk = false;
    for (unsigned i = 0; w->places && i < w->account_n; i++)
        junk |= w->places[i] == USE_JUNK;
    buf_append(&b, came->b, sizeof came->b);
    buf_put_u64(&b, w->submitter);
    buf_put_u8(&b, junk);
    buf_append_slice(&b, w->sender);
    struct body_hash both = body_hash_of(buf_slice(&b));
    memcpy(w->receipt, both.b, WRITE_RECEIPT);
}

/* A body stays on every disk for as long as it is promised to its command (store/bodies.h): up to two hours, even if it is
 * purged at once. On a nearly full disk the promise is only as long as this write can need, with a slow link and many recipients.
 * A command that comes later fails temporarily. JMAP may have to wait for its index first. */
static void promise_shorten(struct prepared *p)
{
    const struct write_flow *f = p->flow;
    struct services *s = f->worker->services;
    if (f->jmap || !blob_is_tight(s->blobs))
        return;
    int64_t ms = 2 * (int64_t)s->write_wait_ms > PROMISE_MIN_MS ? 2 * (int64_t)s->write_wait_ms : PROMISE_MIN_MS;
    ms += (int64_t)f->w->account_n * PROMISE_ACCOUNT_MS + (int64_t)(f->bytes / PROMISE_BYTES_PER_MS);
    p->put.until_ms = replication_time_ms(s->replication) + ms;
    if (p->put.record)
        blob_record_keep(p->put.record, p->put.until_ms);
    else
        blob_draft_until(p->put.draft, p->put.until_ms);
}

static void body_ended(struct body_ending *e)
{
    struct prepared *p = container_of(e, struct prepared, ending);
    struct write_flow *f = p->flow;
    if (e->status == 0 && f->delivery && p == f->prepared) {
        receipt_make(f->w, &e->result.came);
        if (f->w->envelope && f->w->envelope->verdict.result != VERDICT_UNKNOWN)
            verdict_summary_set(&e->result.summary, &f->w->envelope->verdict);
    }
    if (e->status == 0)
        rides_or_not(p);
    if (e->status || p->rides) {
        flow_body_done(f, e->status);
        return;
    }
    p->put.task.run = body_put_done;
    p->put.home = home_of(f->worker);
    p->put.record = e->result.record;
    p->put.draft = e->draft;
    p->put.ahead = PTR_TAKE(e->sending);
    promise_shorten(p);
    p->put.for_client = true;
    p->put.deadline_ms = backend_deadline(f->worker);
    replication_body_put(f->worker->services->replication, &p->put);
}

static void flow_refused(struct task *t)
{
    struct write_flow *f = container_of(t, struct write_flow, proposal.propose.task);
    flow_end(f, f->status);
}

/* Before any body has ended. Completion must not come before the call returns. */
static void flow_refuse(struct write_flow *f, int status)
{
    for (unsigned i = 0; i < f->w->message_n; i++)
        backend_body_abandon(&f->prepared[i].in);
    f->status = status;
    f->proposal.propose.task.run = flow_refused;
    task_post(home_of(f->worker), &f->proposal.propose.task);
}

static void flow_prepare(struct write_flow *f)
{
    struct write *w = f->w;
    uint64_t size = 0;
    f->prepared = mem_zalloc(w->message_n * sizeof *f->prepared);
    f->waiting = w->message_n;
    for (unsigned i = 0; i < w->message_n; i++) {
        f->prepared[i] = (struct prepared){.ending.done = body_ended, .flow = f, .in = w->messages[i].in};
        w->messages[i].in = NULL;
        size += body_in_size(f->prepared[i].in);
    }
    f->bytes = size;
    if (f->status) {
        flow_refuse(f, f->status);
        return;
    }
    if (w->kind != WRITE_DELIVER && !intake_take(f->worker->services, w->account, w->mailbox, size)) {
        flow_refuse(f, ERR_BUSY);
        return;
    }
    bool on_loop = size <= BODY_IN_SMALL && w->message_n <= ON_LOOP_MESSAGES_MAX;
    for (unsigned i = 0, n = w->message_n; i < n; i++)
        body_in_end(f->prepared[i].in, &f->prepared[i].ending, on_loop, i == 0 && w->foreign_n > 0);
}

static struct write_flow *flow_new(struct backend *b, struct write *w)
{
    struct write_flow *f = mem_zalloc(sizeof *f);
    f->worker = worker_of(b);
    f->w = w;
    f->request = crash_context.request;
    pace_init(&f->pace, f->worker->services, w);
    if (steps_write(w)) {
        f->steps = mem_zalloc(sizeof *f->steps);
        steps_begin(f->steps, w);
    }
    if (w->kind == WRITE_DELIVER)
        f->delivery = mem_zalloc(sizeof *f->delivery);
    if (w->op.client && w->op.client->is_read_only)
        f->status = ERR_UNAVAILABLE;
    return f;
}

/* With f->status set, it is refused. */
static void flow_begin(struct write_flow *f)
{
    if (f->w->message_n)
        flow_prepare(f);
    else if (f->status)
        flow_refuse(f, f->status);
    else
        flow_propose(f);
}

/* The probe only submits small messages, and reads them. */
static bool probe_may_write(const struct write *w)
{
    if (w->kind == WRITE_DELIVER)
        return body_in_size(w->messages[0].in) <= PROBE_MESSAGE_BYTES_MAX;
    return w->kind == WRITE_STORE && w->flags == FLAG_SEEN;
}

void backend_write(struct backend *b, struct write *w)
{
    struct write_flow *f = flow_new(b, w);
    if (w->op.client && w->op.client->account == PROBE_ACCOUNT && !probe_may_write(w))
        f->status = ERR_DENIED;
    flow_begin(f);
}

void mailstore_write(struct backend *b, struct mailstore_write *w)
{
    struct write_flow *f = flow_new(b, &w->w);
    f->jmap = w;
    f->ahead_of_views = w->index != 0;
    email_write_begin(w, &f->pace);
    flow_begin(f);
}
