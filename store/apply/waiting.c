/* Copies that wait in the queue until their account has room (store/waiting.h). Applier thread. */
#include "store/apply/domain_limits.h"
#include "store/apply/ownership_state.h"
#include "store/apply/queue_state.h"
#include "store/waiting.h"

static const Merlion__Waiting *waiting_of(const struct store *s, const Merlion__Deliver *d)
{
    return s->st.format >= STORE_FORMAT_WAITING ? d->waiting : NULL;
}

int waiting_check(struct store *s, const Merlion__Deliver *d, const char **why_r)
{
    const Merlion__Waiting *w = waiting_of(s, d);
    if (!w || !w->envelope)
        return 0;
    *why_r = "each account needs the address by which it was named";
    if (w->n_named == 0 || (w->n_named_as != 0 && w->n_named_as != d->n_accounts))
        return ERR_INVALID;
    for (size_t i = 0; i < w->n_named_as; i++)
        if (w->named_as[i] >= w->n_named)
            return ERR_INVALID;
    for (size_t i = 0; i < w->n_named; i++)
        if (!queue_recipient_valid(s, w->named[i]))
            return ERR_INVALID;
    return envelope_check(s, d, w->envelope, why_r);
}

static Merlion__QueueRecipient *named_at(const Merlion__Waiting *w, size_t at)
{
    return w->named[w->n_named_as ? w->named_as[at] : 0];
}

static bool has_room(struct store *s, const struct account *a)
{
    const char *why;
    return quota_check(s, a, 1, 1, &why) == 0;
}

enum admission copy_admission(struct store *s, const Merlion__Deliver *d, size_t at, const struct account *a)
{
    const Merlion__Waiting *w = waiting_of(s, d);
    if (!w || has_room(s, a))
        return COPY_STORED;
    if (!w->envelope)
        return quota_within_allowance(s, a) ? COPY_STORED : COPY_REFUSED;
    bool allowed = address_is_postmaster(slice_str(named_at(w, at)->address)) && quota_within_allowance(s, a);
    return allowed ? COPY_STORED : COPY_WAITS;
}

static bool is_excess(struct store *s, const struct account *a)
{
    char name[WAITING_DESTINATION_SIZE];
    uint64_t quota = a->r.quota ? a->r.quota : domain_quota(s, a->r.address);
    return waiting_is_full(&batch_destination(s, waiting_destination(a->id, false, name))->r, quota);
}

void copy_wait(struct store *s, const Merlion__Deliver *d, size_t at, const Merlion__Body *body,
               const struct queue_place *place)
{
    char name[WAITING_DESTINATION_SIZE];
    AUTO_BUF packed = {};
    struct store_queue_item i = queue_item_of(s, d->sender, body, d->waiting->envelope);
    bool excess = is_excess(s, batch_account(s, d->accounts[at]));
    i.flags |= QUEUE_LOCAL;
    i.legs = 1;
    i.place = *place;
    if (body != d->body) /* edited by a script */
        i.skip = 0;
    if (excess || i.expires_ms < i.received_ms)
        i.expires_ms = i.received_ms;
    queue_recipient_pack(s, named_at(d->waiting, at), &packed);
    struct queue_leg_record l = {.l = {.item = i.id,
                                       .leg = 1,
                                       .destination = waiting_destination(d->accounts[at], excess, name),
                                       .due_ms = i.expires_ms > 0 ? i.expires_ms : 0,
                                       .recipient_n = 1},
                                 .recipients = buf_slice(&packed)};
    queue_item_add(s, &i);
    queue_leg_add(s, &l);
    batch_destination(s, l.l.destination)->r.local_bytes += i.size;
}

void result_waits(struct store *s, Merlion__Result *r, size_t n, size_t at)
{
    if (r->n_account_waits == 0)
        r->account_waits = arena_alloc(&s->command_arena, n * sizeof *r->account_waits);
    r->n_account_waits = n;
    r->account_waits[at] = true;
}

/* ---- QueueControl DELIVER ---- */

/* INBOX, if the mailbox has been deleted meanwhile. NULL: neither can take a message. */
static struct mailbox *mailbox_of(struct store *s, const struct account *a, uint64_t id)
{
    struct mailbox *m = batch_mailbox(s, id);
    if (!m || m->r.account != a->id || !m->r.selectable || mailbox_full(m, 1))
        m = batch_mailbox(s, a->r.inbox);
    return m && !mailbox_full(m, 1) ? m : NULL;
}

/* Returns the UID, or 0 if the item stays. The message takes over the item's reference to the body. */
static uint32_t item_deliver(struct store *s, uint64_t id, uint64_t *mailbox_r)
{
    struct store_queue_item i;
    struct queue_leg_record l;
    if (!queue_item_load(s, id, &i) || !(i.flags & QUEUE_LOCAL) || !queue_leg_load(s, id, 1, &l) ||
        l.l.state != QUEUE_WAITING)
        return 0;
    const struct account *a = batch_account(s, waiting_account(l.l.destination));
    struct mailbox *m = a && account_is_writable(s, a->id) && has_room(s, a) ? mailbox_of(s, a, i.place.mailbox) : NULL;
    if (!m)
        return 0;
    struct store_message msg = {.flags = i.place.flags,
                                .keywords = batch_keywords_packed(s, m, i.place.keywords),
                                .internal_ms = i.place.internal_ms,
                                .save_ms = s->st.time_ms,
                                .size = i.size,
                                .email_id = batch_email_find(s, key_hash(&i.hash)),
                                .hash = i.hash};
    message_deliver(s, m, &msg);
    batch_content_ref(s, msg.email_id);
    queue_leg_remove(s, &i, &l);
    queue_item_settle(s, &i);
    *mailbox_r = m->id;
    return msg.uid;
}

void waiting_deliver(struct store *s, const Merlion__QueueControl *q, Merlion__Result *r)
{
    r->account_uid = arena_alloc(&s->command_arena, (q->n_items + 1) * sizeof *r->account_uid);
    r->account_mailbox = arena_alloc(&s->command_arena, (q->n_items + 1) * sizeof *r->account_mailbox);
    r->n_account_uid = r->n_account_mailbox = q->n_items;
    for (size_t n = 0; n < q->n_items && !s->failed; n++) {
        r->account_uid[n] = item_deliver(s, q->items[n], &r->account_mailbox[n]);
        r->id += r->account_uid[n] != 0;
    }
    r->modseq = s->modseq;
}
