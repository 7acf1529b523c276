/* The target's side of the queue handover. The legs come from another cluster, which may add mail only for a domain that it has had.
 * A leg that is not acceptable is left out of the receipt, and so stays in that cluster's queue. Applier thread. */
#include "store/apply/attribute_state.h"
#include "store/apply/handover_state.h"
#include "store/apply/rename_state.h"
#include "store/tables/global_id_schema.h"
#include "store/waiting.h"

struct arrival {
    struct slice domain;
    struct store_queue_item item;
    struct queue_leg_record leg;
    char destination[WAITING_DESTINATION_SIZE];
    bool is_void; /* its account has been removed since the switch */
};

bool delayed_adopt(struct store *s, const struct store_queue_item *i)
{
    struct submission_edit e;
    struct store_queue_item other;
    if (!(i->flags & QUEUE_DELAYED) || !submission_open(s, i->account, i->submission, &e))
        return true;
    bool is_due = false;
    for (size_t k = 0; k < e.r.recipient_n; k++)
        is_due |= e.r.recipients[k].delivery == DELIVERY_UNSENT;
    if (e.r.item != i->id && queue_item_load(s, e.r.item, &other) && other.account == i->account &&
        other.submission == i->submission)
        is_due = false;
    if (is_due)
        e.r.item = i->id;
    submission_close(s, &e);
    return is_due;
}

/* ---- checks ---- */

static bool is_one_line(struct slice text)
{
    return !slice_has_control(text);
}

static bool recipients_are_valid(const struct queue_leg_record *l)
{
    struct reader in = {.in = l->recipients};
    struct store_queue_recipient r;
    for (unsigned k = 0; k < l->l.recipient_n && queue_recipient_take(&in, &r); k++)
        if (r.address.n == 0 || !is_one_line(r.address) || !is_one_line(r.orcpt) || !is_one_line(r.alias) ||
            !is_one_line(r.via) || r.notify >= 2 * QUEUE_NOTIFY_DELAY ||
            ((r.notify & QUEUE_NOTIFY_NEVER) && r.notify != QUEUE_NOTIFY_NEVER))
            return false;
    return true;
}

static bool keywords_are_valid(struct slice names)
{
    while (names.n > 0 && names.n > names.p[0] && keyword_check(slice_make(names.p + 1, names.p[0])))
        names = slice_from(names, 1 + (size_t)names.p[0]);
    return names.n == 0;
}

static bool is_well_formed(const struct arrival *a, const Merlion__Body *body)
{
    const struct store_queue_item *i = &a->item;
    const struct slice to = a->leg.l.destination;
    bool is_delayed = i->flags & QUEUE_DELAYED;
    if (((i->flags & QUEUE_LOCAL) != 0) != (waiting_account(to) != 0) || is_delayed != destination_is_delayed(to) ||
        (is_delayed && !(i->flags & QUEUE_TRACKED)))
        return false;
    return i->flags < 2 * QUEUE_ADOPTED && i->size == body->size && i->skip <= i->size && i->received_ms >= 0 &&
           i->expires_ms >= 0 && !i->canceled && memcmp(i->hash.b, body->hash.data, BODY_HASH_SIZE) == 0 &&
           is_one_line(i->sender) && is_one_line(i->envid) && is_one_line(i->session) && is_one_line(to) &&
           i->place.flags < 2 * COPY_DRAFT && keywords_are_valid(i->place.keywords) && a->leg.l.attempts > 0 &&
           a->leg.l.attempts < INT32_MAX && recipients_are_valid(&a->leg);
}

static bool may_hand_over(struct store *s, uint64_t cluster, struct slice domain)
{
    char name[HANDOVER_NAME_SIZE];
    const struct ownership o = batch_ownership(s, domain);
    return ownership_is_writable(&o) &&
           batch_attribute_get(s, owner_domain(domain), handover_name(FORMER_OWNER_ATTRIBUTE, cluster, name),
                               &(struct slice){0});
}

/* ---- translation ---- */

static struct slice domain_of(struct store *s, struct slice address)
{
    return address_primary_domain(batch_reader(s), &s->command_arena, address);
}

/* 0: the domain has no such account. */
static uint64_t account_find(struct store *s, struct slice domain, uint64_t global)
{
    const struct account *a = global ? batch_account(s, id_local(batch_reader(s), ID_ACCOUNT, 0, global)) : NULL;
    return a && slice_eq(domain_of(s, a->r.address), domain) ? a->id : 0;
}

/* Here, SPF would vouch for a sender in another of this cluster's domains. */
static void sender_confine(struct store *s, struct arrival *a)
{
    const struct slice domain = domain_of(s, a->item.sender);
    if (a->item.account && domain.n > 0 && !slice_eq(domain, a->domain) && domain_known(s, domain))
        a->item.sender = arena_copy(&s->command_arena, batch_account(s, a->item.account)->r.address);
}

/* False: the leg does not belong to the domain. */
static bool translate(struct store *s, struct arrival *a)
{
    struct store_queue_item *i = &a->item;
    bool had_account = i->account != 0;
    i->account = account_find(s, a->domain, i->account);
    if (i->flags & QUEUE_LOCAL) {
        uint64_t owner = account_find(s, a->domain, waiting_account(a->leg.l.destination));
        a->leg.l.destination = waiting_destination(owner, i->expires_ms <= i->received_ms, a->destination);
        i->place.mailbox = id_local(batch_reader(s), ID_MAILBOX, owner, i->place.mailbox);
        return true; /* without its account, it bounces when it expires */
    }
    if (i->flags & QUEUE_DELAYED) {
        a->leg.l.destination = delayed_destination(i->account, a->destination);
        a->is_void = i->account == 0;
        return true;
    }
    if (had_account && i->account == 0) {
        i->flags &= ~(uint32_t)(QUEUE_TRACKED | QUEUE_RELAYED);
        i->flags |= slice_eq(domain_of(s, i->sender), a->domain) ? QUEUE_RELAYED : 0;
    }
    sender_confine(s, a);
    return slice_eq(batch_leg_domain(s, i, &a->leg), a->domain);
}

static bool arrival_read(struct store *s, uint64_t cluster, const Merlion__HandoverLeg *in, struct arrival *a)
{
    const char *why;
    if (!domain_check(&s->command_arena, slice_str(in->domain), &a->domain))
        return false;
    a->domain = arena_copy(&s->command_arena, domain_primary(batch_reader(s), a->domain));
    return may_hand_over(s, cluster, a->domain) && body_check(s, in->body, &why) == 0 &&
           record_queue_item_read(slice_make(in->item_record.data, in->item_record.len), &a->item) &&
           record_queue_leg_read(slice_make(in->leg_record.data, in->leg_record.len), &a->leg) &&
           is_well_formed(a, in->body) && translate(s, a);
}

/* ---- entering ---- */

/* *item: in, the one that the leg joins, or one with id 0; out, the one that has it. */
static void arrival_enter(struct store *s, struct arrival *a, const Merlion__Body *body, struct store_queue_item *item)
{
    const struct store_queue_leg *was = &a->leg.l;
    if (item->id == 0 || (item->flags & (QUEUE_LOCAL | QUEUE_DELAYED))) {
        *item = a->item;
        item->id = batch_queue(s)->next_item++;
        item->flags |= QUEUE_ADOPTED;
        item->legs = 1;
        if (a->is_void || !delayed_adopt(s, item))
            return;
        queue_item_add(s, item);
        batch_content_add_uncounted(s, body, 1);
    } else {
        item->legs++;
        queue_item_settle(s, item);
    }
    struct queue_leg_record l = {.l = {.item = item->id,
                                       .leg = item->legs,
                                       .destination = was->destination,
                                       .state = item->held ? QUEUE_HELD : QUEUE_WAITING,
                                       .attempts = was->attempts - 1,
                                       .due_ms = was->due_ms,
                                       .recipient_n = was->recipient_n},
                                 .recipients = a->leg.recipients};
    if (was->warned)
        queue_leg_warned(s, item, &l);
    queue_leg_add(s, &l);
    if (item->flags & (QUEUE_LOCAL | QUEUE_DELAYED))
        batch_destination(s, l.l.destination)->r.local_bytes += item->size;
}

static bool is_same_item(const Merlion__HandoverLeg *a, const Merlion__HandoverLeg *b)
{
    return a->item == b->item && strcmp(a->domain, b->domain) == 0 &&
           slice_eq(slice_make(a->item_record.data, a->item_record.len),
                    slice_make(b->item_record.data, b->item_record.len));
}

void handover_accept(struct store *s, const Merlion__QueueHandover *h, Merlion__Result *r)
{
    char text[HANDOVER_NAME_SIZE];
    const struct slice name = handover_name(HANDOVER_RECEIPT_ATTRIBUTE, h->cluster, text);
    struct reader last = {0};
    AUTO_BUF receipt = {};
    struct store_queue_item item = {0};
    batch_attribute_get(s, owner_cluster(), name, &last.in);
    const uint64_t serial = read_u64(&last);
    if (h->n_legs > 0 && h->serial != serial) {
        op_refuse(r, ERR_CONFLICT, "a later handover has begun");
        return;
    }
    buf_put_u64(&receipt, serial + 1);
    if (h->n_legs == 0)
        buf_append_slice(&receipt, last.in);
    for (size_t n = 0; n < h->n_legs; n++) {
        struct arrival a = {0};
        if (n > 0 && !is_same_item(h->legs[n - 1], h->legs[n]))
            item.id = 0;
        if (!arrival_read(s, h->cluster, h->legs[n], &a))
            continue;
        arrival_enter(s, &a, h->legs[n]->body, &item);
        buf_put_u64(&receipt, h->legs[n]->item);
        buf_put_u32(&receipt, h->legs[n]->leg);
        buf_put_u64(&receipt, handover_mark(&a.item));
    }
    batch_attribute_set(s, owner_cluster(), name, buf_slice(&receipt));
}
