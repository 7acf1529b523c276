/* The leader parks the queued mail of domains that have left, and sends it to their owners. Main loop. */
#include "base/clock.h"
#include "base/log.h"
#include "node/pairing/move/queue.h"
#include "node/pairing/bodies.h"
#include "node/pairing/routes.h"
#include "node/core/trace/trace.h"
#include "store/binary.h"
#include "store/command_of.h"
#include "store/queue_handover.h"

#include <stdio.h>

enum { BATCH_BYTES = 256 << 10, BATCH_BODY_BYTES = 16 << 20, PAUSE_MS = 100, PAUSE_MAX_MS = 30000, QUIET_PASSES = 10 };

struct pass {
    struct frame *job;
    uint64_t term;
    struct parked_leg at; /* the last one that was read */
    bool is_paired;       /* with at.cluster */
    struct pair_peer peer;
    uint64_t serial; /* of its receipt */
    unsigned singly; /* so many more batches have one leg, to get past a message that is unreadable */
    struct err_detail why;
};

struct batch {
    Merlion__QueueHandover op;
    Merlion__HandoverLeg *legs[HANDOVER_LEGS_MAX];
    struct arena arena;
};

static void batch_init(struct batch *b, const struct pass *p, Merlion__QueueHandover__Step step)
{
    *b = (struct batch){.op = MERLION__QUEUE_HANDOVER__INIT};
    b->op.step = step;
    b->op.cluster = p->at.cluster;
    b->op.serial = p->serial;
    b->op.legs = b->legs;
}

static void leg_name(struct batch *b, uint64_t item, uint32_t leg)
{
    Merlion__HandoverLeg *named = b->legs[b->op.n_legs++] = PROTO_NEW(&b->arena, HandoverLeg, handover_leg);
    named->item = item;
    named->leg = leg;
}

/* Fails if another node has become the leader, which may then decide otherwise. */
static int commit(struct pass *p, struct batch *b)
{
    Merlion__Command command = COMMAND_OF(QUEUE_HANDOVER, queue_handover, &b->op);
    command.term = p->term;
    return frame_commit(p->job, &command, NULL, &p->why);
}

/* ---- one call ---- */

struct departure {
    const struct pass *pass;
    const struct store_queue_item *item;
};

static bool departure_trace(void *arg, unsigned, const struct store_queue_recipient *to)
{
    const struct departure *d = arg;
    struct trace *trace = d->pass->job->services->trace;
    char host[sizeof "cluster " + PAIR_NAME_SIZE];
    struct note n;
    if (!trace_wants(trace))
        return false;
    snprintf(host, sizeof host, "cluster %s", d->pass->peer.name);
    note_begin(&n, NOTE_SENT);
    note_text(&n, NOTE_ID, d->item->session);
    note_text(&n, NOTE_FROM, d->item->sender);
    note_text(&n, NOTE_TO, to->address);
    note_text(&n, NOTE_HOST, slice_str(host));
    note_text(&n, NOTE_REPLY, SLICE_LITERAL("moved with its domain"));
    note_number(&n, NOTE_ITEM, d->item->id);
    trace_add(trace, &n);
    return true;
}

/* Commits even if there is nothing to drop, so only a leader ever uses the serial number. */
static int receipt_follow(struct pass *p, struct slice receipt)
{
    struct reader in = {.in = receipt};
    struct store_queue_item i;
    struct store_view *v;
    struct batch b;
    int rc = frame_sync_view(p->job, &v);
    if (rc)
        return rc;
    p->serial = read_u64(&in);
    batch_init(&b, p, MERLION__QUEUE_HANDOVER__STEP__DROP);
    while (in.in.n > 0 && !in.failed && b.op.n_legs < HANDOVER_LEGS_MAX) {
        const uint64_t item = read_u64(&in);
        const uint32_t leg = read_u32(&in);
        const uint64_t mark = read_u64(&in);
        if (store_queue_item(v, item, &i) == 0 && handover_mark(&i) == mark) {
            leg_name(&b, item, leg);
            store_queue_recipient_each(v, item, leg, departure_trace, &(struct departure){p, &i});
        }
    }
    store_view_close(&v);
    rc = in.failed ? ERR_PROTOCOL : commit(p, &b);
    arena_close(&b.arena);
    return rc;
}

static int bodies_send(struct pass *p, struct pair_sender *sender, const struct batch *b, struct buf *receipts)
{
    struct mirror_body bodies[HANDOVER_LEGS_MAX];
    size_t n = 0;
    for (size_t i = 0; i < b->op.n_legs; i++) {
        bodies[n].size = b->legs[i]->body->size;
        memcpy(bodies[n].hash.b, b->legs[i]->body->hash.data, BODY_HASH_SIZE);
        n += n == 0 || memcmp(&bodies[n].hash, &bodies[n - 1].hash, BODY_HASH_SIZE) != 0;
    }
    sender->domain = slice_str(b->legs[0]->domain);
    return pair_bodies_send(sender, bodies, n, receipts, &p->why);
}

static int batch_send(struct pass *p, struct batch *b)
{
    struct pair_sender sender = {.job = p->job, .cluster = p->at.cluster};
    AUTO_BUF request = {};
    AUTO_BUF reply = {};
    uint8_t *packed = arena_alloc(&b->arena, merlion__queue_handover__get_packed_size(&b->op));
    buf_put_bytes(&request, slice_make(packed, merlion__queue_handover__pack(&b->op, packed)));
    int rc = b->op.n_legs > 0 ? bodies_send(p, &sender, b, &request) : 0;
    rc = rc ? rc : pair_sender_call(&sender, QUEUE_HANDOVER_METHOD, buf_slice(&request), &reply, &p->why);
    if (rc == ERR_STALE && b->op.n_legs > 0) /* accepted, but its new voters lack the bodies */
        (void)bodies_send(p, &sender, b, &request);
    return rc ? rc : receipt_follow(p, buf_slice(&reply));
}

/* Afterwards, the other cluster has none of the legs that are parked for it. */
static int doubt_resolve(struct pass *p)
{
    struct batch b;
    batch_init(&b, p, MERLION__QUEUE_HANDOVER__STEP__ACCEPT);
    int rc = p->is_paired ? batch_send(p, &b) : 0;
    arena_close(&b.arena);
    return rc;
}

/* ---- one cluster ---- */

/* 0: this cluster. */
static uint64_t leg_owner(struct store_view *v, const struct parked_leg *at, struct slice domain)
{
    struct store_queue_item i;
    if (domain.n == 0 || (store_queue_item(v, at->item, &i) == 0 && i.canceled))
        return 0;
    const struct pair_route route = pair_route_find(v, domain);
    if (route.place == PAIR_UNKNOWN)
        return at->cluster;
    return route.place == PAIR_REMOTE ? route.cluster : 0;
}

/* The next legs that have one domain and one owner. */
static void batch_fill(struct pass *p, struct store_view *v, struct batch *b)
{
    const char *domain = NULL;
    uint64_t bytes = 0;
    uint64_t body_bytes = 0;
    for (struct parked_leg at = p->at;
         b->op.n_legs < (p->singly ? 1 : HANDOVER_LEGS_MAX) && bytes < BATCH_BYTES && body_bytes < BATCH_BODY_BYTES &&
         store_parked_next(v, &at) && at.cluster == p->at.cluster;
         p->at = at) {
        Merlion__HandoverLeg *leg = store_parked_export(v, &b->arena, &at);
        if (!leg)
            continue;
        const uint64_t owner = leg_owner(v, &at, slice_str(leg->domain));
        if (domain && (owner != b->op.owner || strcmp(domain, leg->domain) != 0))
            return;
        domain = leg->domain;
        b->op.owner = owner;
        bytes += merlion__handover_leg__get_packed_size(leg);
        body_bytes += at.item != p->at.item ? leg->body->size : 0;
        if (owner == at.cluster)
            b->legs[b->op.n_legs++] = leg;
        else
            leg_name(b, at.item, at.leg);
    }
}

/* Returns the number of legs that it has looked at, or an error. A batch that fails is left for the next pass. */
static int batch_run(struct pass *p)
{
    const struct parked_leg from = p->at;
    struct store_view *v;
    struct batch b;
    int rc = frame_sync_view(p->job, &v);
    if (rc)
        return rc;
    batch_init(&b, p, MERLION__QUEUE_HANDOVER__STEP__REROUTE);
    batch_fill(p, v, &b);
    store_view_close(&v);
    p->singly -= p->singly > 0;
    if (b.op.n_legs > 0 && b.op.owner != from.cluster)
        rc = commit(p, &b);
    else if (b.op.n_legs > 0 && p->is_paired)
        rc = batch_send(p, &b);
    arena_close(&b.arena);
    if (rc == ERR_CORRUPT && b.op.n_legs > 1) {
        p->at = from;
        p->singly = (unsigned)b.op.n_legs;
    }
    if (rc && rc != ERR_CANCELED)
        rc = doubt_resolve(p);
    return rc ? rc : (int)b.op.n_legs;
}

/* Parks some legs, or serves the next cluster. ERR_NOTFOUND: there is none. */
static int pass_step(struct pass *p)
{
    struct store_view *v;
    struct batch b;
    int rc = frame_sync_view(p->job, &v);
    if (rc)
        return rc;
    const bool scans = store_handover_scans(v);
    const bool any = !scans && store_parked_next(v, &p->at);
    p->is_paired = any && pair_peer_get(v, p->at.cluster, &p->peer) == 0;
    store_view_close(&v);
    batch_init(&b, p, MERLION__QUEUE_HANDOVER__STEP__PARK);
    if (!any)
        return scans ? commit(p, &b) : ERR_NOTFOUND;
    if (!p->is_paired)
        err_set(&p->why, ERR_DENIED, "the domain's owner is no longer paired");
    p->at.item = 0;
    rc = doubt_resolve(p);
    for (bool more = rc == 0; more; more = rc > 0)
        rc = batch_run(p);
    p->at.item = UINT64_MAX;
    return rc == ERR_CANCELED ? rc : 0;
}

static void pass_run(struct frame *job, void *arg)
{
    struct background_job *owner = arg;
    struct queue_handover *h = owner->state;
    struct pass p = {.job = job, .term = owner->now.term};
    while (pass_step(&p) == 0)
        background_progress(owner);
    const char *why = p.why.text[0] ? p.why.text : "not yet accepted";
    const bool is_delayed = ++h->passes > QUIET_PASSES;
    if (is_delayed)
        log_event(LOG_WARN, "queue handover delayed", LOG_S("why", why));
    h->next_ms = clock_steady_ms() + (h->passes < PAUSE_MAX_MS / PAUSE_MS ? h->passes * PAUSE_MS : PAUSE_MAX_MS);
    background_finish(owner, is_delayed ? err_set(&owner->error, ERR_UNAVAILABLE, "%s", why) : 0);
}

int queue_handover_run(struct background_job *job)
{
    struct queue_handover *h = job->state;
    struct store_view *v;
    int rc = store_view_open(job->services->store, &v);
    if (rc)
        return rc;
    const bool scans = store_handover_scans(v);
    const bool has_work = scans || store_parked_next(v, &(struct parked_leg){0});
    store_view_close(&v);
    if (scans || !has_work)
        h->passes = 0;
    if (!has_work || (h->passes > 0 && clock_steady_ms() < h->next_ms))
        return has_work ? BACKGROUND_IDLE : 0;
    pair_job_start(job->services, pass_run, job);
    return BACKGROUND_PENDING;
}
