#include "base/arena_take.h"
#include "store/apply/ownership_state.h"
#include "store/apply/submission_state.h"
#include "store/waiting.h"

/* What became of leases: QueueOutcome. */

enum { OUTCOME_NOTICES_MAX = RECIPIENTS_MAX };

/* ---- checks of the whole command: nothing of it depends on the legs ---- */

/* Bodies of one command with the same hash and different sizes: neither may be known yet. */
static bool body_agrees(const Merlion__Body *body, const Merlion__Body *const *others, size_t n)
{
    for (size_t i = 0; i < n; i++)
        if (memcmp(body->hash.data, others[i]->hash.data, BODY_HASH_SIZE) == 0 && body->size != others[i]->size)
            return false;
    return true;
}

struct notices {
    const Merlion__Body **bodies;
    size_t n;
};

static int notices_check(struct store *s, const Merlion__QueueLegOutcome *o, struct notices *seen, const char **why_r)
{
    for (size_t i = 0; i < o->n_notices; i++) {
        const Merlion__Deliver *d = o->notices[i];
        int rc = deliver_check(s, d, false, why_r);
        if (rc)
            return rc;
        *why_r = "the same message with two sizes";
        if (!body_agrees(d->body, seen->bodies, seen->n))
            return ERR_INVALID;
        seen->bodies[seen->n++] = d->body;
    }
    return 0;
}

static int outcome_check(struct store *s, const Merlion__QueueOutcome *q, struct queue_holder *h, const char **why_r)
{
    struct notices seen = {0};
    size_t notices = 0;
    *why_r = "an outcome without a holder";
    if (!queue_holder_read(q->holder, h))
        return ERR_INVALID;
    *why_r = "1 to 1000 legs";
    if (q->n_legs == 0 || q->n_legs > QUEUE_GRANTS_MAX)
        return q->n_legs ? ERR_TOOBIG : ERR_INVALID;
    for (size_t i = 0; i < q->n_legs; i++) {
        *why_r = "an outcome does not say how";
        if (!q->legs[i]->untried && !q->legs[i]->how)
            return ERR_INVALID;
        *why_r = "more than 1000 notices";
        notices += q->legs[i]->n_notices;
        if (notices > OUTCOME_NOTICES_MAX)
            return ERR_TOOBIG;
    }
    seen.bodies = arena_alloc(&s->command_arena, (notices + 1) * sizeof *seen.bodies);
    for (size_t i = 0; i < q->n_legs; i++) {
        int rc = notices_check(s, q->legs[i], &seen, why_r);
        if (rc)
            return rc;
    }
    return 0;
}

/* ---- one leg ---- */

struct recipients {
    struct store_queue_recipient at[RECIPIENTS_MAX];
    const Merlion__QueueReply *reply[RECIPIENTS_MAX]; /* of each */
    bool stays[RECIPIENTS_MAX];
    unsigned n;
};

static bool reply_assign(struct recipients *r, unsigned place, const Merlion__QueueReply *reply)
{
    if (place >= r->n || r->reply[place])
        return false;
    r->reply[place] = reply;
    return true;
}

/* Each recipient has one reply, and a kind that is known. */
static bool replies_assign(struct recipients *r, const Merlion__QueueLegOutcome *o)
{
    bool good = true;
    unsigned assigned = 0;
    for (size_t i = 0; i < o->n_replies && good; i++) {
        const Merlion__QueueReply *reply = o->replies[i];
        good = (unsigned)reply->kind <= MERLION__QUEUE_REPLY__KIND__FAILED && reply->n_recipients <= r->n;
        for (size_t j = 0; j < reply->n_recipients && good; j++, assigned++)
            good = reply_assign(r, reply->recipients[j], reply);
        for (unsigned j = 0; reply->n_recipients == 0 && j < r->n && good; j++, assigned++)
            good = reply_assign(r, j, reply);
    }
    return good && assigned == r->n;
}

static void recipients_read(const struct queue_leg_record *l, struct recipients *r)
{
    struct reader in = {.in = l->recipients};
    r->n = 0;
    while (r->n < l->l.recipient_n && queue_recipient_take(&in, &r->at[r->n]))
        r->reply[r->n++] = NULL;
}

static void reply_pack(const struct recipients *r, const Merlion__QueueReply *reply, struct buf *b)
{
    AUTO_BUF addresses = {};
    for (unsigned i = 0; i < r->n; i++) {
        if (r->reply[i] != reply)
            continue;
        if (buf_len(&addresses))
            buf_append_byte(&addresses, 0);
        buf_append_slice(&addresses, r->at[i].address);
    }
    struct store_queue_reply out = {(uint32_t)reply->kind, utf8_cut(slice_str(reply->text), QUEUE_REPLY_MAX),
                                    buf_slice(&addresses)};
    queue_reply_put(b, &out);
}

/* Of more than QUEUE_ATTEMPTS_KEPT the first stays, and the last ones. */
static void history_bound(struct store *s, const struct store_queue_leg *l, uint8_t *history)
{
    struct key k;
    struct slice key, v;
    if (*history < QUEUE_ATTEMPTS_KEPT) {
        ++*history;
        return;
    }
    if (batch_seek(s, TABLE_QUEUE_ATTEMPT, key_queue_attempt(&k, l->item, l->leg, 0), &key, &v) &&
        batch_next(s, TABLE_QUEUE_ATTEMPT, &key, &v))
        batch_del(s, TABLE_QUEUE_ATTEMPT, key_queue_attempt(&k, l->item, l->leg, get_be32(key.p + 12)));
}

static void attempt_record(struct store *s, const Merlion__QueueLegOutcome *o, const struct recipients *r,
                           struct queue_leg_record *l)
{
    struct key k;
    AUTO_BUF replies = {};
    for (size_t i = 0; i < o->n_replies; i++)
        reply_pack(r, o->replies[i], &replies);
    struct queue_attempt_record a = {.a = {.at_ms = o->how->at_ms,
                                           .node = o->how->node,
                                           .host = utf8_cut(slice_str(o->how->host), QUEUE_TEXT_MAX),
                                           .address = utf8_cut(slice_str(o->how->address), QUEUE_TEXT_MAX),
                                           .tls = utf8_cut(slice_str(o->how->tls), QUEUE_TEXT_MAX)},
                                     .reply_n = (uint32_t)o->n_replies,
                                     .replies = buf_slice(&replies)};
    history_bound(s, &l->l, &l->history);
    struct buf *b = batch_value(s);
    record_queue_attempt_write(b, &a);
    batch_insert(s, TABLE_QUEUE_ATTEMPT, key_queue_attempt(&k, l->l.item, l->l.leg, l->l.attempts), buf_slice(b));
}

static void recipients_keep(struct store *s, const struct recipients *r, struct queue_leg_record *l)
{
    struct buf left = {0};
    unsigned n = 0;
    for (unsigned i = 0; i < r->n; i++) {
        if (!r->stays[i])
            continue;
        queue_recipient_put(&left, &r->at[i]);
        n++;
    }
    batch_queue(s)->recipients -= l->l.recipient_n - n;
    l->l.recipient_n = n;
    l->recipients = arena_take(&s->command_arena, &left);
}

/* Deferred recipients stay, and unless may_fail, so do failed ones that need a report. Returns how many stay. */
static unsigned recipients_decide(struct recipients *r, const struct store_queue_item *item, bool may_fail,
                                  bool *unreported_r)
{
    unsigned n = 0;
    *unreported_r = false;
    for (unsigned i = 0; i < r->n; i++) {
        bool unreported = r->reply[i]->kind == MERLION__QUEUE_REPLY__KIND__FAILED && !may_fail &&
                          queue_failure_needs_report(item, r->at[i].notify);
        r->stays[i] = unreported || r->reply[i]->kind == MERLION__QUEUE_REPLY__KIND__DEFERRED;
        *unreported_r |= unreported;
        n += r->stays[i];
    }
    return n;
}

/* next_ms is of the holder's clock, as the time of the attempt is. A clock far ahead must not put mail off until the
 * others' reach it: what lies between the two counts, from the state's time, when that is earlier. */
static int64_t due_next(const struct store *s, const Merlion__QueueLegOutcome *o)
{
    int64_t at = o->how ? o->how->at_ms : o->next_ms, now = s->st.time_ms;
    if (at < 0)
        at = 0;
    int64_t wait = o->next_ms > at ? o->next_ms - at : 0;
    return now >= 0 && o->next_ms > now && o->next_ms - now > wait ? now + wait : o->next_ms;
}

static void statuses_record(struct store *s, const struct recipients *r, const struct store_queue_item *item)
{
    static const enum submission_delivery of_kind[] = {[MERLION__QUEUE_REPLY__KIND__DELIVERED] = DELIVERY_PASSED_ON,
                                                       [MERLION__QUEUE_REPLY__KIND__FAILED] = DELIVERY_FAILED};
    struct submission_recipient *to = arena_alloc(&s->command_arena, (r->n + 1) * sizeof *to);
    for (unsigned i = 0; i < r->n; i++)
        to[i] =
            (struct submission_recipient){r->at[i].address, r->stays[i] ? DELIVERY_QUEUED : of_kind[r->reply[i]->kind],
                                          utf8_cut(slice_str(r->reply[i]->text), SUBMISSION_REPLY_MAX)};
    submission_attempted(s, item, to, r->n);
}

/* A legal hold also retains a copy that has waited in vain for free quota. */
static void expired_retain(struct store *s, const struct store_queue_item *i, const struct queue_leg_record *l)
{
    struct account *a = batch_account(s, waiting_account(l->l.destination));
    const struct kept_record r = {.internal_ms = i->place.internal_ms,
                                  .size = i->size,
                                  .email_id = batch_email_find(s, key_hash(&i->hash)),
                                  .name = SLICE_LITERAL("INBOX"),
                                  .reason = KEPT_BOUNCED};
    if (a && account_is_writable(s, a->id) && kept_discard(s, a, r))
        batch_content_ref(s, r.email_id);
}

/* A leg that ends leaves no history: its attempt is not written first, and a leg that ends at once costs little. */
static void leg_tried(struct store *s, const Merlion__QueueLegOutcome *o, struct recipients *r, bool may_fail,
                      struct store_queue_item *i, struct queue_leg_record *l)
{
    bool unreported;
    unsigned staying = recipients_decide(r, i, may_fail, &unreported);
    if (i->flags & QUEUE_TRACKED)
        statuses_record(s, r, i);
    if (staying == 0 || i->canceled) {
        if (i->flags & QUEUE_LOCAL)
            expired_retain(s, i, l);
        queue_leg_remove(s, i, l);
        return;
    }
    attempt_record(s, o, r, l);
    recipients_keep(s, r, l);
    queue_leg_unreported(s, l, unreported);
    if (o->warned)
        queue_leg_warned(s, i, l);
    queue_leg_return(s, i, l, due_next(s, o));
}

static void leg_untried(struct store *s, const Merlion__QueueLegOutcome *o, struct store_queue_item *i,
                        struct queue_leg_record *l)
{
    l->l.attempts--;
    queue_leg_return(s, i, l, due_next(s, o));
}

/* Returns true if the notice was stored in at least one mailbox, or enqueued. Its grants are added to r. */
static bool notice_deliver(struct store *s, Merlion__Deliver *d, Merlion__Result *r)
{
    struct arena *a = &s->command_arena;
    uint64_t version;
    if (!fence_admits(s, &(Merlion__Command){.op_case = MERLION__COMMAND__OP_DELIVER, .deliver = d},
                      &(Merlion__Result){0}))
        return false;
    if (s->st.format >= STORE_FORMAT_WAITING && retry_unsure(s, d, &version))
        return true;          /* the same notice, about the copy for another member of the list */
    Merlion__Result own = *r; /* the UIDs of a notice are not part of the outcome's result */
    own.account_uid = arena_alloc(a, (d->n_accounts + 1) * sizeof *own.account_uid);
    own.account_mailbox = arena_alloc(a, (d->n_accounts + 1) * sizeof *own.account_mailbox);
    int32_t *status = arena_alloc(a, (d->n_accounts + 1) * sizeof *status);
    bool stored = deliver_run(s, d, status, &own) != 0;
    for (size_t i = 0; i < d->n_accounts; i++)
        stored |= own.account_uid[i] != 0;
    r->grants = own.grants;
    r->n_grants = own.n_grants;
    return stored;
}

/* Returns true if there are notices and all of them were stored. */
static bool notices_deliver(struct store *s, const Merlion__QueueLegOutcome *o, Merlion__Result *r)
{
    bool stored = o->n_notices > 0;
    for (size_t n = 0; n < o->n_notices; n++)
        stored &= notice_deliver(s, o->notices[n], r);
    return stored;
}

static int leg_outcome(struct store *s, const Merlion__QueueLegOutcome *o, const struct queue_holder *h,
                       Merlion__Result *r)
{
    struct queue_leg_record l;
    struct store_queue_item i;
    if (!queue_leg_load(s, o->item, o->leg, &l) || l.l.state != QUEUE_LEASED || l.l.holder != h->node ||
        l.l.boot != h->boot || l.l.attempts != o->attempt)
        return ERR_STALE;
    if (!queue_item_load(s, o->item, &i)) {
        batch_fail(s, ERR_CORRUPT, "queue", 0);
        return ERR_CORRUPT;
    }
    struct recipients *rs = o->untried ? NULL : arena_alloc(&s->command_arena, sizeof *rs);
    if (rs) {
        recipients_read(&l, rs);
        if (!replies_assign(rs, o))
            return ERR_INVALID;
    }
    /* From format 3 on notices go first: the leg depends on their result, and one may refer to the item's own body. */
    bool durable = s->st.format >= STORE_FORMAT_DURABLE;
    bool may_fail = !durable || notices_deliver(s, o, r);
    uint32_t legs = i.legs;
    if (rs)
        leg_tried(s, o, rs, may_fail, &i, &l);
    else
        leg_untried(s, o, &i, &l);
    if (i.legs != legs)
        queue_item_settle(s, &i);
    if (!durable)
        notices_deliver(s, o, r);
    return 0;
}

void op_queue_outcome(struct store *s, const Merlion__Command *c, Merlion__Result *r)
{
    const Merlion__QueueOutcome *q = c->queue_outcome;
    struct queue_holder h;
    const char *why;
    int rc = outcome_check(s, q, &h, &why);
    if (rc) {
        op_refuse(r, rc, why);
        return;
    }
    r->account_status = arena_alloc(&s->command_arena, q->n_legs * sizeof *r->account_status);
    r->n_account_status = q->n_legs;
    for (size_t i = 0; i < q->n_legs; i++)
        r->account_status[i] = leg_outcome(s, q->legs[i], &h, r);
    r->modseq = s->modseq;
}
