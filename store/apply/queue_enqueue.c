#include "base/order.h"
#include "store/apply/sending_rate.h"
#include "store/apply/submission_state.h"
#include "store/quarantine.h"

#include <stdlib.h>

/* A message enters the queue: Deliver.enqueue, checked whole before anything changes. */

enum { FLAGS_KNOWN = 255, NOTIFY_KNOWN = 15 };

/* Addresses and texts come from clients: the proposer parsed them, and here they are only kept from breaking lines. */
static bool text_valid(const char *text, size_t min, size_t max)
{
    size_t n = strlen(text);
    return n >= min && n <= max && !slice_has_control(slice_make(text, n));
}

/* Earlier formats ignore the field, as earlier builds do. */
static const char *alias_of(const struct store *s, const Merlion__QueueRecipient *r)
{
    return s->st.format >= STORE_FORMAT_DURABLE ? r->alias : "";
}

static const char *via_of(const struct store *s, const Merlion__QueueRecipient *r)
{
    return s->st.format >= STORE_FORMAT_VIA ? r->via : "";
}

static bool is_quarantined(const struct store *s, const Merlion__QueueLeg *l)
{
    return s->st.format >= STORE_FORMAT_QUARANTINE &&
           strncmp(l->destination, QUARANTINE_PREFIX, strlen(QUARANTINE_PREFIX)) == 0;
}

static const char *destination_of(const struct store *s, const Merlion__QueueLeg *l)
{
    return l->destination + (is_quarantined(s, l) ? strlen(QUARANTINE_PREFIX) : 0);
}

bool queue_recipient_valid(const struct store *s, const Merlion__QueueRecipient *r)
{
    bool never = r->notify & QUEUE_NOTIFY_NEVER;
    return text_valid(r->address, 1, QUEUE_ADDRESS_MAX) && text_valid(r->orcpt, 0, QUEUE_ADDRESS_MAX) &&
           text_valid(alias_of(s, r), 0, QUEUE_ADDRESS_MAX) && text_valid(via_of(s, r), 0, QUEUE_ADDRESS_MAX) &&
           !(r->notify & ~(uint32_t)NOTIFY_KNOWN) && (!never || r->notify == QUEUE_NOTIFY_NEVER);
}

static int leg_check(const struct store *s, const Merlion__QueueLeg *l, size_t *recipients, const char **why_r)
{
    *why_r = "not a destination";
    if (!text_valid(destination_of(s, l), 1, QUEUE_DESTINATION_MAX))
        return ERR_INVALID;
    *why_r = "a destination without recipients";
    if (l->n_recipients == 0)
        return ERR_INVALID;
    *why_r = "more than 1000 recipients";
    *recipients += l->n_recipients;
    if (l->n_recipients > RECIPIENTS_MAX || *recipients > RECIPIENTS_MAX)
        return ERR_TOOBIG;
    *why_r = "not a recipient";
    for (size_t i = 0; i < l->n_recipients; i++)
        if (!queue_recipient_valid(s, l->recipients[i]))
            return ERR_INVALID;
    return 0;
}

static bool destinations_differ(struct store *s, const Merlion__Enqueue *q)
{
    char **names = arena_alloc(&s->command_arena, q->n_legs * sizeof *names);
    for (size_t i = 0; i < q->n_legs; i++)
        names[i] = q->legs[i]->destination;
    qsort(names, q->n_legs, sizeof *names, order_string);
    for (size_t i = 1; i < q->n_legs; i++)
        if (strcmp(names[i - 1], names[i]) == 0)
            return false;
    return true;
}

int queue_legs_check(struct store *s, const Merlion__Enqueue *q, size_t *recipients_r, const char **why_r)
{
    *recipients_r = 0;
    *why_r = "1 to 1000 destinations";
    if (q->n_legs == 0 || q->n_legs > RECIPIENTS_MAX)
        return q->n_legs ? ERR_TOOBIG : ERR_INVALID;
    for (size_t i = 0; i < q->n_legs; i++) {
        int rc = leg_check(s, q->legs[i], recipients_r, why_r);
        if (rc)
            return rc;
    }
    *why_r = "a destination is named twice";
    return destinations_differ(s, q) ? 0 : ERR_INVALID;
}

int envelope_check(const struct store *s, const Merlion__Deliver *d, const Merlion__Enqueue *q, const char **why_r)
{
    uint32_t flags_known = FLAGS_KNOWN | (s->st.format >= STORE_FORMAT_DURABLE ? QUEUE_RELAYED : 0);
    *why_r = "not an envelope";
    if (!text_valid(d->sender, 0, QUEUE_ADDRESS_MAX) || !text_valid(q->envid, 0, QUEUE_TEXT_MAX) ||
        !text_valid(q->id, 0, QUEUE_TEXT_MAX) || (q->flags & ~flags_known))
        return ERR_INVALID;
    *why_r = "more is left out than the message has";
    return q->skip > d->body->size ? ERR_INVALID : 0;
}

int enqueue_check(struct store *s, const Merlion__Deliver *d, bool metered, const char **why_r)
{
    const Merlion__Enqueue *q = d->enqueue;
    size_t recipients;
    int rc = queue_legs_check(s, q, &recipients, why_r);
    if (rc == 0)
        rc = envelope_check(s, d, q, why_r);
    if (rc)
        return rc;
    *why_r = "notices are nobody's";
    if (!metered && q->account)
        return ERR_INVALID;
    *why_r = "no such account";
    if (q->account && !batch_account(s, q->account))
        return deliver_is_release(s, d) ? 0 : ERR_NOTFOUND;
    return q->account ? sending_rate_check(s, batch_account(s, q->account), recipients, why_r) : 0;
}

bool queue_holder_read(const Merlion__QueueHolder *in, struct queue_holder *h)
{
    *h = (struct queue_holder){0};
    if (!in || in->node == 0 || in->until_ms < 0)
        return false;
    *h = (struct queue_holder){in->node, in->boot, in->until_ms};
    return true;
}

void queue_recipient_pack(const struct store *s, const Merlion__QueueRecipient *in, struct buf *b)
{
    struct store_queue_recipient r = {.address = slice_str(in->address),
                                      .orcpt = slice_str(in->orcpt),
                                      .notify = in->notify,
                                      .alias = slice_str(alias_of(s, in)),
                                      .via = slice_str(via_of(s, in))};
    r.crossed = r.via.n > 0 && in->crossed;
    queue_recipient_put(b, &r);
}

struct store_queue_item queue_item_of(struct store *s, const char *sender, const Merlion__Body *body,
                                      const Merlion__Enqueue *q)
{
    struct store_queue_item i = {
        .id = batch_queue(s)->next_item++,
        .sender = slice_str(sender),
        .envid = slice_str(q->envid),
        .session = slice_str(q->id),
        .flags = q->flags,
        .account = q->account,
        .size = body->size,
        .skip = q->skip,
        .legs = (uint32_t)q->n_legs,
        .received_ms = s->st.time_ms,
        .expires_ms = q->expires_ms,
    };
    memcpy(i.hash.b, body->hash.data, BODY_HASH_SIZE);
    return i;
}

void queue_leg_enter(struct store *s, struct queue_leg_record *l, const Merlion__QueueLeg *in)
{
    AUTO_BUF packed = {};
    for (size_t k = 0; k < in->n_recipients; k++)
        queue_recipient_pack(s, in->recipients[k], &packed);
    l->l.recipient_n = (unsigned)in->n_recipients;
    l->recipients = buf_slice(&packed);
    queue_leg_add(s, l);
}

static void quarantine_enter(struct store *s, struct store_queue_item *i)
{
    const struct queue_state_record *q = batch_queue(s);
    i->flags |= QUEUE_QUARANTINED;
    i->held = q->held + i->legs <= QUARANTINE_HELD_MAX && q->bytes < QUARANTINE_QUEUE_BYTES_MAX;
    if (!i->held)
        i->expires_ms = i->received_ms;
}

/* An item of the legs that are quarantined, or of the others. Returns its id; 0: there are no such legs. */
static uint64_t item_enter(struct store *s, const Merlion__Deliver *d, bool quarantined, Merlion__Result *r)
{
    const Merlion__Enqueue *q = d->enqueue;
    struct queue_holder h;
    uint32_t legs = 0;
    for (size_t n = 0; n < q->n_legs; n++)
        legs += is_quarantined(s, q->legs[n]) == quarantined;
    if (legs == 0)
        return 0;
    struct store_queue_item i = queue_item_of(s, d->sender, d->body, q);
    i.legs = legs;
    if (quarantined)
        quarantine_enter(s, &i);
    /* A holder whose time is over by now began to wait for an answer that came too late: its legs wait. */
    bool leased = !quarantined && queue_holder_read(q->lease, &h) && h.until_ms > s->st.time_ms;
    queue_item_add(s, &i);
    for (uint32_t n = 0, leg = 0; n < q->n_legs; n++) {
        if (is_quarantined(s, q->legs[n]) != quarantined)
            continue;
        struct queue_leg_record l = {.l = {.item = i.id, .leg = ++leg, .state = i.held ? QUEUE_HELD : QUEUE_WAITING}};
        if (leased) {
            l.l.state = QUEUE_LEASED;
            l.l.attempts = 1;
            l.l.holder = h.node;
            l.l.boot = h.boot;
            l.l.until_ms = h.until_ms;
        }
        l.l.destination = slice_str(destination_of(s, q->legs[n]));
        l.l.due_ms = s->st.time_ms > 0 ? s->st.time_ms : 0;
        queue_leg_enter(s, &l, q->legs[n]);
        if (leased)
            queue_grant_add(s, r, &l);
    }
    return i.id;
}

uint64_t enqueue_run(struct store *s, const Merlion__Deliver *d, Merlion__Result *r, uint64_t *references)
{
    const Merlion__Enqueue *q = d->enqueue;
    uint64_t item = item_enter(s, d, false, r);
    uint64_t quarantined = item_enter(s, d, true, r);
    size_t recipients = 0;
    for (size_t n = 0; n < q->n_legs; n++)
        recipients += q->legs[n]->n_recipients;
    if (q->account && batch_account(s, q->account))
        sending_rate_count(s, batch_account(s, q->account), recipients);
    *references += item && quarantined ? 2 : 1;
    return item ? item : quarantined;
}
