#include "node/transport/outbound/queue/deliver/letter.h"

#include "node/identity/directory/directory.h"
#include "node/transport/outbound/queue/plan/destination.h"
#include "protocol/mime/summary.h"
#include "store/binary.h"

static const char return_path[] = "Return-Path: <>\r\n";

/* ---- to whom ---- */

bool letter_to(struct letter *l, struct store_view *v, struct slice address)
{
    l->foreign.n = l->foreign.count = 0;
    enum resolve r = directory_resolve(v, address, l->accounts, RECIPIENT_ACCOUNTS_MAX, &l->account_n, &l->foreign);
    if (r == RESOLVE_FOREIGN && address.n < sizeof l->foreign.text && slice_find(address, '@') < address.n) {
        memcpy(l->foreign.text, address.p, address.n);
        l->foreign.text[address.n] = 0;
        l->foreign.n = address.n + 1;
        l->foreign.count = 1;
        l->account_n = 0;
        return true;
    }
    return r == RESOLVE_LOCAL && l->account_n + l->foreign.count > 0;
}

/* ---- its body ---- */

void letter_begin(struct letter *l)
{
    buf_append_str(&l->text, return_path);
}

void letter_end(struct letter *l)
{
    l->hash = body_hash_of(buf_slice(&l->text));
    mime_summary_build(buf_slice(&l->text), &l->summary);
    l->record = blob_encode(&l->hash, buf_slice(&l->text));
}

void letter_close(struct letter *l)
{
    buf_close(&l->text);
    buf_close(&l->summary);
    bytes_unref(&l->record);
}

/* ---- packed ---- */

static Merlion__Body *body_pack(struct letter *l, bool all_inline, struct arena *a)
{
    Merlion__Body *b = PROTO_NEW(a, Body, body);
    b->hash = (ProtobufCBinaryData){BODY_HASH_SIZE, l->hash.b};
    b->size = buf_len(&l->text);
    b->summary = (ProtobufCBinaryData){buf_len(&l->summary), l->summary.base + l->summary.start};
    b->until_ms = l->until_ms;
    if (all_inline || l->record->n <= LETTER_INLINE_MAX)
        b->record = (ProtobufCBinaryData){l->record->n, l->record->p};
    return b;
}

static Merlion__QueueLeg *leg_of(struct arena *a, Merlion__Enqueue *q, const char *destination, size_t max)
{
    for (size_t i = 0; i < q->n_legs; i++)
        if (strcmp(q->legs[i]->destination, destination) == 0)
            return q->legs[i];
    Merlion__QueueLeg *leg = q->legs[q->n_legs++] = PROTO_NEW(a, QueueLeg, queue_leg);
    leg->destination = arena_str(a, slice_str(destination));
    leg->recipients = arena_alloc(a, max * sizeof leg->recipients[0]);
    return leg;
}

static Merlion__Enqueue *enqueue_pack(struct letter *l, struct arena *a)
{
    Merlion__Enqueue *q = PROTO_NEW(a, Enqueue, enqueue);
    q->legs = arena_alloc(a, l->foreign.count * sizeof q->legs[0]);
    const char *address = l->foreign.text;
    for (unsigned i = 0; i < l->foreign.count; i++, address += strlen(address) + 1) {
        char destination[ADDRESS_TEXT_MAX];
        queue_destination(slice_str(address), destination);
        Merlion__QueueLeg *leg = leg_of(a, q, destination, l->foreign.count);
        Merlion__QueueRecipient *r = leg->recipients[leg->n_recipients++] =
            PROTO_NEW(a, QueueRecipient, queue_recipient);
        r->address = arena_str(a, slice_str(address));
        r->notify = QUEUE_NOTIFY_NEVER; /* nobody to be told */
        r->alias = arena_str(a, l->alias);
    }
    q->flags = l->flags;
    q->skip = sizeof return_path - 1;
    q->expires_ms = l->now_ms + l->lifetime_ms;
    q->id = (char *)(uintptr_t)l->id;
    return q;
}

static Merlion__Deliver *deliver_pack(struct letter *l, Merlion__Body *body, struct arena *a)
{
    Merlion__Deliver *m = PROTO_NEW(a, Deliver, deliver);
    m->body = body;
    m->accounts = l->accounts;
    m->n_accounts = l->account_n;
    m->internal_ms = l->now_ms;
    m->sender = (char *)(uintptr_t) "";
    if (l->foreign.count)
        m->enqueue = enqueue_pack(l, a);
    return m;
}

Merlion__Deliver *letter_pack(struct letter *l, bool all_inline, struct arena *a)
{
    return deliver_pack(l, body_pack(l, all_inline, a), a);
}

Merlion__Deliver *letter_pack_original(struct letter *l, const struct store_queue_item *i, struct arena *a)
{
    Merlion__Body *b = PROTO_NEW(a, Body, body);
    b->hash = (ProtobufCBinaryData){BODY_HASH_SIZE, arena_alloc(a, BODY_HASH_SIZE)};
    memcpy(b->hash.data, i->hash.b, BODY_HASH_SIZE);
    b->size = i->size;
    b->until_ms = INT64_MAX; /* the item keeps the body and its summary */
    Merlion__Deliver *m = deliver_pack(l, b, a);
    if (m->enqueue) {
        /* Not QUEUE_NOTICE: the message is not ours, and must not be signed. */
        m->enqueue->flags = i->flags & (QUEUE_UTF8 | QUEUE_8BIT | QUEUE_BINARY);
        m->enqueue->skip = i->skip;
    }
    return m;
}
