/* Delayed sending and its cancellation, and Deliver.submitted (store/submission.h). Applier thread. */
#include "store/apply/sending_allowance.h"
#include "store/apply/submission_state.h"
#include "store/queue_handover.h"

static bool creates_submission(const Merlion__Command *c)
{
    return c->object && c->object->type == EMAIL_TYPE_SUBMISSION && !c->object->id && !c->object->destroy;
}

/* ---- delaying ---- */

static int delay_check(struct store *s, const Merlion__Command *c, Merlion__Body *body_r, const char **why_r)
{
    const Merlion__SubmissionDelay *p = c->submission_delay;
    struct store_content content;
    char name[DELAYED_DESTINATION_SIZE];
    size_t recipients;
    *why_r = "a delayed message has a new submission, one leg and a time";
    if (!creates_submission(c) || !p->enqueue || p->enqueue->n_legs != 1 || p->enqueue->account != c->object->account ||
        p->release_ms <= 0)
        return ERR_INVALID;
    *why_r = "no such blob";
    uint64_t id = p->blob.len == BODY_HASH_SIZE ? batch_email_find(s, slice_make(p->blob.data, BODY_HASH_SIZE)) : 0;
    if (!id || !batch_content_get(s, id, &content))
        return ERR_NOTFOUND;
    *body_r = (Merlion__Body){.hash = p->blob, .size = content.size};
    int rc = queue_legs_check(s, p->enqueue, &recipients, why_r);
    if (rc == 0)
        rc = envelope_check(s, &(Merlion__Deliver){.sender = p->sender, .body = body_r}, p->enqueue, why_r);
    if (rc)
        return rc;
    /* As with a delivery, the last message may exceed the quota: a draft that fits can be sent. */
    const struct account *a = batch_account(s, c->object->account);
    if (s->st.format >= STORE_FORMAT_SCHEDULED && a && !sending_allows_delay(s, a, p->release_ms) &&
        quota_check(s, a, 1, 0, why_r) != 0)
        return ERR_QUOTA;
    *why_r = "the account has too many delayed messages";
    const struct store_queue_destination *d = &batch_destination(s, delayed_destination(c->object->account, name))->r;
    bool fits = d->waiting + d->leased + d->held < DELAYED_MAX && d->local_bytes + content.size <= DELAYED_BYTES_MAX;
    return fits ? 0 : ERR_QUOTA;
}

void op_submission_delay(struct store *s, const Merlion__Command *c, Merlion__Result *r)
{
    const Merlion__SubmissionDelay *p = c->submission_delay;
    char name[DELAYED_DESTINATION_SIZE];
    Merlion__Body body;
    const char *why;
    int rc = delay_check(s, c, &body, &why);
    if (rc) {
        op_refuse(r, rc, why);
        return;
    }
    struct store_queue_item i = queue_item_of(s, p->sender, &body, p->enqueue);
    i.flags |= QUEUE_TRACKED | QUEUE_DELAYED;
    i.submission = s->modseq; /* the id that the object will get */
    i.release_ms = p->release_ms;
    struct queue_leg_record l = {
        .l = {.item = i.id, .leg = 1, .destination = delayed_destination(i.account, name), .due_ms = p->release_ms}};
    queue_item_add(s, &i);
    queue_leg_enter(s, &l, p->enqueue->legs[0]);
    batch_destination(s, l.l.destination)->r.local_bytes += i.size;
    batch_content_ref(s, batch_email_find(s, key_hash(&i.hash)));
    r->id = i.id;
}

/* ---- canceling ---- */

void op_submission_cancel(struct store *s, const Merlion__Command *c, Merlion__Result *r)
{
    const Merlion__SubmissionCancel *p = c->submission_cancel;
    struct submission_edit e;
    struct store_queue_item i;
    if ((s->actor && s->actor != p->account) || !submission_open(s, p->account, p->id, &e)) {
        op_refuse(r, ERR_NOTFOUND, "no such submission");
        return;
    }
    bool is_pending = e.r.undo == SUBMISSION_PENDING;
    if (e.r.undo == SUBMISSION_FINAL)
        op_refuse(r, ERR_EXISTS, "the message has been sent");
    if (is_pending) {
        e.r.undo = SUBMISSION_CANCELED;
        for (size_t k = 0; k < e.r.recipient_n; k++)
            e.r.recipients[k] =
                (struct submission_recipient){.address = e.r.recipients[k].address, .delivery = DELIVERY_CANCELED};
    }
    submission_close(s, &e);
    if (is_pending && queue_item_load(s, e.r.item, &i))
        queue_item_cancel(s, &i);
}

/* ---- sending ---- */

bool deliver_is_release(const struct store *s, const Merlion__Deliver *d)
{
    return d->submitted && d->submitted->item && s->st.format >= STORE_FORMAT_EMAIL;
}

static const Merlion__SubmittedRecipient *recipient_find(const Merlion__Submitted *p, struct slice address)
{
    for (size_t k = 0; k < p->n_recipients; k++)
        if (slice_eq(slice_str(p->recipients[k]->address), address))
            return p->recipients[k];
    return NULL;
}

int release_check(struct store *s, const Merlion__Deliver *d, const char **why_r)
{
    const Merlion__Submitted *p = d->submitted;
    struct store_queue_item i;
    struct queue_leg_record l;
    struct store_queue_recipient to;
    size_t found = 0;
    *why_r = "the delayed message has been sent or canceled, or its lease has ended";
    if (!queue_item_load(s, p->item, &i) || !(i.flags & QUEUE_DELAYED) || i.account != d->submitter ||
        !queue_leg_load(s, p->item, 1, &l))
        return ERR_STALE;
    if (i.canceled || queue_leg_counted_as(&l.l) != QUEUE_LEASED || l.l.attempts != p->attempt ||
        p->n_recipients > l.l.recipient_n)
        return ERR_STALE;
    struct reader in = {.in = l.recipients};
    for (unsigned k = 0; k < l.l.recipient_n && queue_recipient_take(&in, &to); k++)
        found += recipient_find(p, to.address) != NULL;
    return found > 0 && found == p->n_recipients ? 0 : ERR_STALE;
}

static enum submission_delivery status_of(const Merlion__Deliver *d, const Merlion__Result *r,
                                          const Merlion__SubmittedRecipient *to)
{
    size_t at = account_mention(d, to->account);
    if (to->queued && r->id)
        return DELIVERY_QUEUED;
    if (at >= r->n_account_status)
        return DELIVERY_PASSED_ON;
    if (r->account_status[at])
        return DELIVERY_FAILED;
    return at < r->n_account_uid && r->account_uid[at] ? DELIVERY_STORED : DELIVERY_PASSED_ON;
}

/* A recipient whose mailbox did not take the message stays, so that the sender is told. */
static void leg_release(struct store *s, const Merlion__Deliver *d, const Merlion__Result *r,
                        struct store_queue_item *i)
{
    struct queue_leg_record l;
    struct store_queue_recipient to;
    AUTO_BUF left = {};
    unsigned n = 0;
    if (!queue_leg_load(s, i->id, 1, &l))
        return;
    struct reader in = {.in = l.recipients};
    for (unsigned k = 0; k < l.l.recipient_n && queue_recipient_take(&in, &to); k++) {
        const Merlion__SubmittedRecipient *sent = recipient_find(d->submitted, to.address);
        if (sent && status_of(d, r, sent) != DELIVERY_FAILED)
            continue;
        queue_recipient_put(&left, &to);
        n++;
    }
    if (n > 0) {
        queue_leg_reduce(s, &l, buf_slice(&left), n);
    } else {
        queue_leg_remove(s, i, &l);
        queue_item_settle(s, i);
    }
}

static void statuses_set(struct store *s, const Merlion__Deliver *d, const Merlion__Result *r, uint64_t id)
{
    struct submission_edit e;
    struct store_queue_item queued;
    if (!submission_open(s, d->submitter, id, &e))
        return;
    e.r.undo = SUBMISSION_FINAL;
    for (size_t k = 0; k < d->submitted->n_recipients; k++) {
        const Merlion__SubmittedRecipient *to = d->submitted->recipients[k];
        struct submission_recipient now = {.address = slice_str(to->address), .delivery = status_of(d, r, to)};
        if (now.delivery != DELIVERY_FAILED || !d->submitted->item)
            submission_recipient_set(&e, DELIVERY_UNSENT, now);
    }
    submission_close(s, &e);
    if (r->id && queue_item_load(s, r->id, &queued) && queued.account == d->submitter) {
        queued.flags |= QUEUE_TRACKED;
        queued.submission = id;
        queue_item_settle(s, &queued);
    }
}

void submission_command_end(struct store *s, const Merlion__Command *c, const Merlion__Result *r)
{
    struct submission_edit e;
    struct store_queue_item i;
    const Merlion__Deliver *d = c->op_case == MERLION__COMMAND__OP_DELIVER ? c->deliver : NULL;
    if (c->op_case == MERLION__COMMAND__OP_SUBMISSION_DELAY && submission_open(s, c->object->account, r->object, &e)) {
        e.r.item = r->id;
        submission_close(s, &e);
    } else if (d && deliver_is_release(s, d) && queue_item_load(s, d->submitted->item, &i)) {
        statuses_set(s, d, r, i.submission);
        if (!d->submitted->more)
            leg_release(s, d, r, &i);
    } else if (d && d->submitted && creates_submission(c) && d->submitted->n_recipients <= RECIPIENTS_MAX) {
        statuses_set(s, d, r, r->object);
    }
}
