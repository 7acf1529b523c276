/* The queue as the log says it is: who holds what, what became of each recipient. Only quarantined items and the
 * messages of locked users are held here, and none is released. Only delayed messages are canceled. */
#include "store/quarantine.h"
#include "store/safe_defaults.h"
#include "store/submission.h"
#include "store/tables/env.h"
#include "store/waiting.h"
#include "tests/sim/email.h"
#include "tests/sim/leaver.h"
#include "tests/sim/dav.h"

#include "base/err.h"

enum { PLACES_MAX = 4, ADDRESS_BYTES = 40, DESTINATION_BYTES = 40 };

struct recipient {
    char address[ADDRESS_BYTES];
    unsigned sent; /* times that a foreign host took it */
    bool silent;   /* its submitter asked for no notice */
    bool gone;     /* an outcome that says so was committed */
};
struct leg {
    uint64_t item;
    uint32_t leg;
    char destination[DESTINATION_BYTES];
    struct recipient at[PLACES_MAX];
    unsigned n, left;
    enum queue_leg_state state;
    uint32_t attempts;
    uint64_t holder, boot;
    int64_t until_ms, due_ms;
    struct body_hash hash; /* of the item */
    uint64_t size;
    uint64_t account; /* for which the copy waits; 0: the leg is remote */
    int64_t internal_ms;
    bool is_report;  /* a TLS report: it may fail silently */
    bool unreported; /* it has failed recipients that must stay, as no notice was stored */

    uint64_t sender;                /* the user who has sent it, or 0 */
    uint64_t submitter, submission; /* of a delayed message; otherwise 0 */
    enum submission_undo undo;
    uint32_t removal_format; /* in which the submitter was removed; 0: it was not */
};
static struct leg *legs; /* all there ever were */
static unsigned leg_n, leg_cap;
static uint64_t item_last;

static struct leg *leg_of(uint64_t item, uint32_t leg)
{
    for (unsigned i = 0; i < leg_n; i++)
        if (legs[i].item == item && legs[i].leg == leg)
            return &legs[i];
    return NULL;
}

/* Must it leave the queue before the history ends? A leaver's message is not due by then. */
static bool is_pending(const struct leg *l)
{
    return l->left > 0 && l->state != QUEUE_HELD && (!l->submitter || model_account(l->submitter));
}

const char *model_queue_left(void)
{
    static char text[160];
    for (unsigned i = 0; i < leg_n; i++) {
        const struct leg *l = &legs[i];
        if (!is_pending(l))
            continue;
        snprintf(text, sizeof text,
                 "item %llu, leg %u: state %d, attempt %u, holder %llu boot %llu, until %lld, due %lld, now %lld",
                 (unsigned long long)l->item, l->leg, (int)l->state, l->attempts, (unsigned long long)l->holder,
                 (unsigned long long)l->boot, (long long)l->until_ms, (long long)l->due_ms, (long long)model.time_ms);
        return text;
    }
    return "nothing";
}

bool model_queue_empty(void)
{
    for (unsigned i = 0; i < leg_n; i++)
        if (is_pending(&legs[i]))
            return false;
    return true;
}

static _Noreturn void wrong(const char *what, uint64_t item, uint64_t leg)
{
    sim_fail(&sim_counts.other, "queue: %s (item %llu, leg %llu)", what, (unsigned long long)item,
             (unsigned long long)leg);
}

static bool grant_of(const Merlion__Result *r, const struct leg *l)
{
    for (size_t i = 0; i < r->n_grants; i++)
        if (r->grants[i]->item == l->item && r->grants[i]->leg == l->leg)
            return r->grants[i]->attempt == l->attempts;
    return false;
}

static void holder_set(struct leg *l, const Merlion__QueueHolder *h)
{
    l->state = QUEUE_LEASED;
    l->attempts++;
    l->holder = h->node;
    l->boot = h->boot;
    l->until_ms = h->until_ms;
}

/* ---- commands ---- */

static struct leg *leg_add(uint64_t item, uint32_t place, const Merlion__QueueLeg *in)
{
    if (leg_n == leg_cap) {
        leg_cap = leg_cap ? 2 * leg_cap : 64;
        legs = mem_realloc(legs, leg_cap * sizeof *legs);
    }
    struct leg *l = &legs[leg_n++];
    *l = (struct leg){.item = item, .leg = place, .n = (unsigned)in->n_recipients, .due_ms = model.time_ms};
    if (l->n > PLACES_MAX)
        wrong("more recipients than sessions send", item, place);
    l->left = l->n;
    snprintf(l->destination, sizeof l->destination, "%s", in->destination);
    for (unsigned i = 0; i < l->n; i++)
        snprintf(l->at[i].address, sizeof l->at[i].address, "%s", in->recipients[i]->address);
    return l;
}

static void item_add(uint64_t item, const Merlion__Deliver *d, const Merlion__Result *r)
{
    const Merlion__Enqueue *q = d->enqueue;
    if (item <= item_last)
        wrong("an item's id is given again", item, 0);
    item_last = item;
    for (size_t i = 0; i < q->n_legs; i++) {
        struct leg *l = leg_add(item, (uint32_t)i + 1, q->legs[i]);
        memcpy(l->hash.b, d->body->hash.data, BODY_HASH_SIZE);
        l->size = d->body->size;
        if (strncmp(l->destination, QUARANTINE_PREFIX, strlen(QUARANTINE_PREFIX)) == 0) { /* the last of several legs */
            snprintf(l->destination, sizeof l->destination, "%s", q->legs[i]->destination + strlen(QUARANTINE_PREFIX));
            l->item = ++item_last;
            l->leg = 1;
            l->state = QUEUE_HELD;
            continue;
        }
        l->is_report = q->flags & QUEUE_REPORT;
        l->sender = q->account;
        for (unsigned k = 0; k < l->n; k++)
            l->at[k].silent = q->account != 0 && q->legs[i]->recipients[k]->notify == QUEUE_NOTIFY_NEVER;
        if (!q->lease || q->lease->until_ms <= model.time_ms)
            continue;
        holder_set(l, q->lease);
        if (!grant_of(r, l))
            wrong("leased at its entering, and the answer does not say so", l->item, l->leg);
    }
}

void model_enqueue(const Merlion__Deliver *d, const Merlion__Result *r)
{
    item_add(r->id, d, r);
}

void model_waiting_add(const Merlion__Deliver *d, uint64_t account)
{
    char name[DESTINATION_BYTES];
    Merlion__QueueLeg in = {.destination = name, .recipients = d->waiting->named, .n_recipients = 1};
    snprintf(name, sizeof name, "mailbox:%llu", (unsigned long long)account);
    struct leg *l = leg_add(++item_last, 1, &in);
    memcpy(l->hash.b, d->body->hash.data, BODY_HASH_SIZE);
    l->size = d->body->size;
    l->account = account;
    l->internal_ms = d->internal_ms;
    if (d->waiting->envelope->expires_ms > l->due_ms)
        l->due_ms = d->waiting->envelope->expires_ms;
}

void model_waiting_deliver(const struct run *run)
{
    const Merlion__QueueControl *q = run->c->queue_control;
    model_expect(run, check_format() >= STORE_FORMAT_WAITING ? 0 : ERR_INVALID, "delivery of waiting copies");
    for (size_t i = 0; run->r->status == 0 && i < q->n_items; i++) {
        struct leg *l = leg_of(q->items[i], 1);
        struct model_account *a = l && l->left > 0 && l->state == QUEUE_WAITING ? model_account(l->account) : NULL;
        uint32_t uid = 0;
        if (a && model_quota(a, 1, 1) == 0) {
            struct model_message msg = {
                .size = l->size, .internal_ms = l->internal_ms, .save_ms = model.time_ms, .hash = l->hash};
            model_origin_leave(model_mailbox(a->inbox));
            uid = model_message_add(run, model_mailbox(a->inbox), msg);
            l->left = 0;
        }
        if (run->r->account_uid[i] != uid)
            wrong("a waiting copy is delivered without room, or not although there is", q->items[i], 1);
    }
}

static bool is_due(const struct leg *l, const char *destination)
{
    return l->left > 0 && l->state == QUEUE_WAITING && l->due_ms <= model.time_ms &&
           strcmp(l->destination, destination) == 0;
}

static unsigned due_count(const char *destination)
{
    unsigned n = 0;
    for (unsigned i = 0; i < leg_n; i++)
        n += is_due(&legs[i], destination);
    return n;
}

static bool is_of_locked_user(const struct leg *l)
{
    const struct model_account *a = model_account(l->submitter ? l->submitter : l->sender);
    return a && a->locked;
}

static bool is_before(const struct leg *a, const struct leg *b)
{
    return a->due_ms < b->due_ms || (a->due_ms == b->due_ms && a->item < b->item);
}

/* A locked user's message, which has one leg here, is held when its turn comes. That uses up the turn. Returns the turns that are left. */
static unsigned locked_hold(const Merlion__QueueWant *want)
{
    unsigned turns = want->max;
    while (turns > 0 && check_format() >= STORE_FORMAT_SAFE_DEFAULTS) {
        struct leg *first = NULL;
        unsigned ahead = 0;
        for (struct leg *l = legs; l < legs + leg_n; l++)
            if (is_due(l, want->destination) && is_of_locked_user(l) && (!first || is_before(l, first)))
                first = l;
        for (const struct leg *o = legs; first && o < legs + leg_n; o++)
            ahead += is_due(o, want->destination) && is_before(o, first);
        if (!first || ahead >= turns)
            break;
        first->state = QUEUE_HELD;
        turns--;
    }
    return turns;
}

void model_queue_lease(const struct run *run)
{
    const Merlion__QueueLease *q = run->c->queue_lease;
    size_t granted = 0;
    int want = q->holder->until_ms <= model.time_ms ? ERR_STALE : 0;
    if (run->r->status != want)
        wrong("a lease is answered wrongly", 0, 0);
    for (size_t i = 0; want == 0 && i < q->n_wants; i++) {
        unsigned turns = locked_hold(q->wants[i]), due = due_count(q->wants[i]->destination);
        granted += due < turns ? due : turns;
    }
    if (granted != run->r->n_grants)
        wrong("not all that is due was leased", granted, run->r->n_grants);
    for (size_t i = 0; i < run->r->n_grants; i++) {
        struct leg *l = leg_of(run->r->grants[i]->item, run->r->grants[i]->leg);
        if (!l || l->left == 0 || l->state != QUEUE_WAITING || l->due_ms > model.time_ms)
            wrong("leased though it is held, not due, or gone", run->r->grants[i]->item, run->r->grants[i]->leg);
        holder_set(l, q->holder);
        if (l->attempts != run->r->grants[i]->attempt)
            wrong("the attempts are not counted", l->item, l->leg);
    }
}

static void leg_wait(struct leg *l, int64_t due_ms)
{
    l->state = QUEUE_WAITING;
    l->due_ms = due_ms;
    if (l->undo == SUBMISSION_CANCELED)
        l->left = 0;
}

/* Every accepted message ends in a mailbox, at a remote host or in a bounce: a failure counts only with notices, each of
 * which has a mailbox or a place in the queue. */
static bool notices_arrive(const Merlion__QueueLegOutcome *o)
{
    for (size_t i = 0; i < o->n_notices; i++)
        if (!o->notices[i]->enqueue && !model_account(o->notices[i]->accounts[0]))
            return false;
    return o->n_notices > 0;
}

/* Places are among the recipients that are left, in order; our sessions answer for all of them with one reply each. */
static void replies_take(struct leg *l, const Merlion__QueueLegOutcome *o)
{
    struct recipient *left[PLACES_MAX];
    unsigned n = 0;
    bool may_fail = check_format() < STORE_FORMAT_DURABLE || l->is_report || notices_arrive(o);
    l->unreported = false;
    for (unsigned i = 0; i < l->n; i++)
        if (!l->at[i].gone)
            left[n++] = &l->at[i];
    for (size_t i = 0; i < o->n_replies; i++) {
        for (size_t k = 0; k < o->replies[i]->n_recipients; k++) {
            struct recipient *to = left[o->replies[i]->recipients[k]];
            if (o->replies[i]->kind == MERLION__QUEUE_REPLY__KIND__DEFERRED)
                continue;
            if (o->replies[i]->kind == MERLION__QUEUE_REPLY__KIND__FAILED && !may_fail && !to->silent) {
                l->unreported = true;
                continue;
            }
            if (o->replies[i]->kind == MERLION__QUEUE_REPLY__KIND__DELIVERED && to->sent == 0)
                wrong("delivered, and no host ever took it", l->item, l->leg);
            to->gone = true;
            l->left--;
        }
    }
}

/* Never later than the holder meant to wait, should its clock be ahead of the state's time. */
static int64_t due_next(const Merlion__QueueLegOutcome *o)
{
    int64_t wait = o->how ? o->next_ms - o->how->at_ms : 0, now = model.time_ms;
    return wait >= 0 && o->next_ms > now + wait ? now + wait : o->next_ms;
}

static void leg_outcome(const struct run *run, const Merlion__QueueLegOutcome *o, int status)
{
    const Merlion__QueueOutcome *q = run->c->queue_outcome;
    struct leg *l = leg_of(o->item, o->leg);
    bool held = l && l->left > 0 && l->state == QUEUE_LEASED && l->holder == q->holder->node &&
                l->boot == q->holder->boot && l->attempts == o->attempt;
    if (status != (held ? 0 : ERR_STALE))
        wrong(held ? "its holder's outcome was refused" : "an outcome counts that is not its holder's", o->item,
              o->leg);
    if (!held)
        return;
    if (o->untried)
        l->attempts--;
    else
        replies_take(l, o);
    if (l->left == 0 && l->account)
        model_kept_discard(run, l->account,
                           (struct model_message){.hash = l->hash, .size = l->size, .internal_ms = l->internal_ms},
                           KEPT_BOUNCED);
    if (l->left > 0)
        leg_wait(l, due_next(o));
    else if (l->undo == SUBMISSION_PENDING)
        l->undo = SUBMISSION_FINAL;
    for (size_t i = 0; i < o->n_notices; i++) {
        model_deliver_accounts(o->notices[i], run->modseq);
        if (o->notices[i]->enqueue)
            item_add(item_last + 1, o->notices[i], run->r);
    }
}

void model_queue_outcome(const struct run *run)
{
    const Merlion__QueueOutcome *q = run->c->queue_outcome;
    if (run->r->status != 0 || run->r->n_account_status != q->n_legs)
        wrong("an outcome was refused", 0, 0);
    for (size_t i = 0; i < q->n_legs; i++)
        leg_outcome(run, q->legs[i], run->r->account_status[i]);
}

void model_queue_void(const struct run *run)
{
    const Merlion__QueueVoid *q = run->c->queue_void;
    uint64_t n = 0;
    for (unsigned i = 0; i < leg_n; i++) {
        struct leg *l = &legs[i];
        bool over = q->node ? l->holder == q->node && (q->boot == 0 || l->boot < q->boot) : l->until_ms < model.time_ms;
        if (l->left == 0 || l->state != QUEUE_LEASED || !over)
            continue;
        leg_wait(l, model.time_ms);
        n++;
    }
    if (run->r->status != 0 || run->r->id != n)
        wrong("leases were not voided as they had to be", run->r->id, n);
}

/* ---- delayed messages ---- */

bool model_submission_find(uint64_t item, uint64_t *account_r, uint64_t *id_r)
{
    for (unsigned i = leg_n; i-- > 0;)
        if (legs[i].submission && (item ? legs[i].item == item : sim_chance(600000))) {
            *account_r = legs[i].submitter;
            *id_r = legs[i].submission;
            return true;
        }
    return false;
}

uint64_t model_used(const struct model_account *a)
{
    uint64_t bytes = a->used + model_dav_bytes(a);
    for (unsigned i = 0; i < leg_n && check_format() >= STORE_FORMAT_SCHEDULED; i++)
        if (legs[i].submitter == a->id && legs[i].left > 0)
            bytes += legs[i].size;
    return bytes;
}

void model_submission_delay(const struct run *run)
{
    const Merlion__SubmissionDelay *p = run->c->submission_delay;
    const struct model_account *a = model_account(p->enqueue->account);
    bool is_brief = p->release_ms <= model.time_ms + 120000;
    bool is_full = check_format() >= STORE_FORMAT_SCHEDULED && a && model_quota(a, 1, 0) &&
                   !(is_brief && model_may_send(run, a, 1, 0));
    if (check_format() < STORE_FORMAT_EMAIL)
        model_expect(run, ERR_VERSION, "delay");
    else if (run->r->status != ERR_NOTFOUND) /* the body or the account is gone */
        model_expect(run, is_full ? ERR_QUOTA : 0, "delay");
    if (run->r->status)
        return;
    struct leg *l = leg_add(++item_last, 1, p->enqueue->legs[0]);
    if (run->r->id != l->item)
        wrong("a delayed message has another id than the next", run->r->id, 1);
    (void)delayed_destination(p->enqueue->account, l->destination);
    memcpy(l->hash.b, p->blob.data, BODY_HASH_SIZE);
    l->size = p->enqueue->skip;
    l->due_ms = p->release_ms;
    l->submitter = p->enqueue->account;
    l->submission = run->r->object;
    for (unsigned k = 0; k < l->n; k++)
        l->at[k].silent = p->enqueue->legs[0]->recipients[k]->notify == QUEUE_NOTIFY_NEVER;
}

void model_submission_cancel(const struct run *run)
{
    const Merlion__SubmissionCancel *p = run->c->submission_cancel;
    struct leg *l = NULL;
    for (unsigned i = 0; i < leg_n; i++)
        l = legs[i].submission == p->id ? &legs[i] : l;
    model_expect(run,
                 !l || !model_account(p->account) ? ERR_NOTFOUND
                 : l->undo == SUBMISSION_FINAL    ? ERR_EXISTS
                                                  : 0,
                 "cancel");
    if (run->r->status || !l)
        return;
    l->undo = SUBMISSION_CANCELED;
    if (l->state != QUEUE_LEASED)
        l->left = 0;
}

void model_submitter_remove(uint64_t account)
{
    for (unsigned i = 0; i < leg_n; i++)
        if (legs[i].submitter == account)
            legs[i].removal_format = check_format();
}

void check_leavers_canceled(struct store_view *v)
{
    struct key k;
    struct slice value;
    struct store_queue_leg have;
    for (unsigned i = 0; i < leg_n && check_format() >= STORE_FORMAT_SCHEDULED; i++) {
        struct leg *l = &legs[i];
        if (!l->removal_format)
            continue;
        if (store_queue_leg(v, l->item, l->leg, &have) != 0)
            l->left = 0;
        else if (l->removal_format >= STORE_FORMAT_SCHEDULED &&
                 !view_get(v, TABLE_CHORE, key_chore(&k, CHORE_ACCOUNT, l->submitter), &value))
            wrong("a delayed message outlasts the purge of its account", l->item, l->leg);
    }
}

static struct recipient *recipient_left(struct leg *l, struct slice address)
{
    for (unsigned k = 0; l->left > 0 && k < l->n; k++)
        if (!l->at[k].gone && slice_eq(slice_str(l->at[k].address), address))
            return &l->at[k];
    return NULL;
}

/* Once for each recipient, and never after a cancel. */
void model_submission_release(const struct run *run)
{
    const Merlion__Deliver *d = run->c->deliver;
    const Merlion__Submitted *p = d->submitted;
    struct leg *l = leg_of(p->item, 1);
    bool may = l && l->undo != SUBMISSION_CANCELED && l->state == QUEUE_LEASED && l->attempts == p->attempt;
    for (size_t k = 0; may && k < p->n_recipients; k++)
        may = recipient_left(l, slice_str(p->recipients[k]->address));
    const struct model_account *a = model_account(d->submitter);
    bool is_denied = check_format() >= STORE_FORMAT_SCHEDULED && (!a || a->locked);
    model_expect(run, !may ? ERR_STALE : is_denied ? ERR_DENIED : 0, "sending a delayed message");
    if (!may || is_denied)
        return;
    for (size_t k = 0; k < p->n_recipients; k++, l->left--)
        recipient_left(l, slice_str(p->recipients[k]->address))->gone = true;
    l->undo = SUBMISSION_FINAL;
    model_enqueue(d, run->r);
}

/* A recipient is reported as queued exactly as long as a leg has it. */
static void submission_same(struct store_view *v, const struct leg *l)
{
    struct store_object o;
    struct submission s;
    struct arena arena = {0};
    if (store_object_get(v, l->submitter, EMAIL_TYPE_SUBMISSION, l->submission, &o) != 0 ||
        !submission_read(o.value, &arena, &s) || s.undo != l->undo)
        wrong("a submission is gone, or has another undoStatus than the log says", l->item, 1);
    for (size_t k = 0; k < s.recipient_n; k++) {
        bool is_queued = false;
        for (unsigned i = 0; i < leg_n && l->undo != SUBMISSION_CANCELED; i++)
            is_queued |= recipient_left(&legs[i], s.recipients[k].address) != NULL;
        if (is_queued != (s.recipients[k].delivery <= DELIVERY_QUEUED) ||
            (s.recipients[k].delivery == DELIVERY_CANCELED) != (l->undo == SUBMISSION_CANCELED))
            wrong("a deliveryStatus differs from the queue", l->item, k);
    }
    arena_close(&arena);
}

/* ---- the other end ---- */

void check_sent(uint64_t item, uint32_t leg, struct slice recipient)
{
    struct leg *l = leg_of(item, leg);
    for (unsigned i = 0; l && i < l->n; i++) {
        struct recipient *to = &l->at[i];
        if (!slice_eq(slice_str(to->address), recipient))
            continue;
        if (to->gone)
            sim_fail(&sim_counts.duplicated, "%s of item %llu is sent again, after its outcome was committed",
                     to->address, (unsigned long long)item);
        to->sent++;
        return;
    }
    wrong("sent to somebody who is no recipient", item, leg);
}

/* ---- against a replica ---- */

void model_queue_bodies(void (*each)(void *arg, const struct body_hash *hash, uint64_t size), void *arg)
{
    uint64_t item = 0; /* an item's legs lie side by side: it has one reference */
    for (unsigned i = 0; i < leg_n; i++) {
        if (legs[i].left == 0 || legs[i].item == item)
            continue;
        item = legs[i].item;
        each(arg, &legs[i].hash, legs[i].size);
    }
}

static bool leg_same(void *arg, const struct store_queue_leg *have)
{
    unsigned *n = arg;
    struct leg *l = leg_of(have->item, have->leg);
    if (!l || l->left == 0 || l->left != have->recipient_n || l->state != have->state ||
        l->attempts != have->attempts || l->unreported != have->unreported ||
        !slice_eq(slice_str(l->destination), have->destination) ||
        (l->state == QUEUE_LEASED &&
         (l->holder != have->holder || l->boot != have->boot || l->until_ms != have->until_ms)))
        wrong("a replica has another leg than the log says", have->item, have->leg);
    ++*n;
    return true;
}

struct items {
    struct store_view *v;
    unsigned legs;
};

static bool item_same(void *arg, const struct store_queue_item *i)
{
    struct items *x = arg;
    store_queue_leg_each(x->v, i->id, leg_same, &x->legs);
    return true;
}

static void unreported_check(struct store_view *v, const struct leg *l)
{
    struct store_queue_leg have;
    if (l->unreported && (store_queue_leg(v, l->item, l->leg, &have) || have.recipient_n < l->left))
        sim_fail(&sim_counts.lost, "item %llu, leg %u failed and left the queue without a notice",
                 (unsigned long long)l->item, l->leg);
}

void check_queue_same(struct store_view *v)
{
    struct items x = {.v = v};
    struct store_queue_totals t;
    uint64_t waiting = 0, leased = 0, held = 0, recipients = 0;
    for (unsigned i = 0; i < leg_n; i++) {
        if (legs[i].submission && model_account(legs[i].submitter))
            submission_same(v, &legs[i]);
        if (legs[i].left == 0)
            continue;
        unreported_check(v, &legs[i]);
        waiting += legs[i].state == QUEUE_WAITING;
        leased += legs[i].state == QUEUE_LEASED;
        held += legs[i].state == QUEUE_HELD;
        recipients += legs[i].left;
    }
    store_queue_item_each(v, 0, item_same, &x);
    store_queue_totals(v, &t);
    if (x.legs != waiting + leased + held || t.waiting != waiting || t.leased != leased || t.held != held ||
        t.recipients != recipients)
        wrong("the totals are not those of the log", t.waiting + t.leased, waiting + leased);
}
