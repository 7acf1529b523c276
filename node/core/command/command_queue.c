#include "node/core/command/command_queue.h"

#include "node/core/runtime/address.h"
#include "protocol/backend_delivery.h"
#include "store/binary.h"
#include "store/quarantine.h"

#include <stdio.h>
#include <stdlib.h>

/* A recipient and its destination: the domain as A-labels, in lower case. */
struct routed {
    char *destination;
    const struct foreign_recipient *recipient;
    unsigned place; /* in the transaction: what comes first goes first */
};

static char *destination_of(struct arena *a, const struct foreign_recipient *r)
{
    char text[ADDRESS_TEXT_MAX], name[sizeof QUARANTINE_PREFIX + ADDRESS_TEXT_MAX];
    size_t at = r->address.n;
    while (at > 0 && r->address.p[at - 1] != '@')
        at--;
    snprintf(name, sizeof name, "%s%s", r->quarantined ? QUARANTINE_PREFIX : "",
             address_ascii(slice_from(r->address, at), text));
    return (char *)arena_lower(a, slice_str(name)).p;
}

static int routed_order(const void *a, const void *b)
{
    const struct routed *x = a, *y = b;
    int c = strcmp(x->destination, y->destination);
    return c != 0 ? c : x->place < y->place ? -1 : x->place > y->place;
}

static Merlion__QueueRecipient *recipient_pack(struct arena *a, const struct foreign_recipient *in)
{
    Merlion__QueueRecipient *r = PROTO_NEW(a, QueueRecipient, queue_recipient);
    r->address = arena_str(a, in->address);
    r->orcpt = arena_str(a, in->orcpt);
    r->notify = in->notify;
    r->alias = arena_str(a, in->alias);
    r->via = arena_str(a, in->via);
    r->crossed = in->crossed;
    return r;
}

/* Recipients first … first + n - 1 go to one destination. */
static Merlion__QueueLeg *leg_pack(struct arena *a, const struct routed *first, size_t n)
{
    Merlion__QueueLeg *l = PROTO_NEW(a, QueueLeg, queue_leg);
    l->destination = first->destination;
    l->recipients = arena_alloc(a, n * sizeof(*l->recipients));
    for (size_t i = 0; i < n; i++)
        l->recipients[l->n_recipients++] = recipient_pack(a, first[i].recipient);
    return l;
}

/* Groups recipients by destination into e's legs. */
static void legs_pack(struct arena *a, const struct foreign_recipient *recipients, size_t n, Merlion__Enqueue *e)
{
    struct routed *routed = arena_alloc(a, (n + 1) * sizeof *routed);
    for (size_t i = 0; i < n; i++)
        routed[i] = (struct routed){destination_of(a, &recipients[i]), &recipients[i], (unsigned)i};
    qsort(routed, n, sizeof *routed, routed_order);
    e->legs = arena_alloc(a, (n + 1) * sizeof(*e->legs));
    for (size_t first = 0, end; first < n; first = end) {
        end = first + 1;
        while (end < n && strcmp(routed[end].destination, routed[first].destination) == 0)
            end++;
        e->legs[e->n_legs++] = leg_pack(a, &routed[first], end - first);
    }
}

void command_lease_set(struct arena *a, Merlion__Enqueue *e, uint64_t node, uint64_t boot, int64_t until_ms)
{
    e->lease = PROTO_NEW(a, QueueHolder, queue_holder);
    e->lease->node = node;
    e->lease->boot = boot;
    e->lease->until_ms = until_ms;
}

Merlion__Enqueue *command_enqueue_pack(struct arena *a, const struct write *w)
{
    static const struct {
        size_t field;
        uint32_t flag;
    } flags[] = {{offsetof(struct write, utf8), QUEUE_UTF8},
                 {offsetof(struct write, eight), QUEUE_8BIT},
                 {offsetof(struct write, binary), QUEUE_BINARY},
                 {offsetof(struct write, ret_full), QUEUE_RET_FULL},
                 {offsetof(struct write, ret_headers), QUEUE_RET_HEADERS}};
    Merlion__Enqueue *e = PROTO_NEW(a, Enqueue, enqueue);
    legs_pack(a, w->foreign, w->foreign_n, e);
    for (size_t i = 0; i < sizeof flags / sizeof *flags; i++)
        if (*(const bool *)((const char *)w + flags[i].field))
            e->flags |= flags[i].flag;
    if (w->envelope && w->envelope->relayed)
        e->flags |= QUEUE_RELAYED;
    e->envid = arena_str(a, w->envid);
    e->account = w->submitter;
    e->skip = w->skip;
    e->id = arena_str(a, w->session);
    return e;
}

Merlion__Waiting *command_waiting_pack(struct arena *a, const struct write *w, const struct foreign_recipient *named,
                                       size_t n, int64_t expires_ms)
{
    Merlion__Waiting *waiting = PROTO_NEW(a, Waiting, waiting);
    if (n == 0)
        return waiting;
    struct write local = *w;
    local.foreign_n = 0;
    waiting->envelope = command_enqueue_pack(a, &local);
    waiting->envelope->expires_ms = expires_ms;
    waiting->named = (Merlion__QueueRecipient **)arena_alloc(a, n * sizeof(void *));
    waiting->named_as = arena_alloc(a, n * sizeof *waiting->named_as);
    for (size_t i = 0; i < n; i++) {
        /* The members of a list mostly follow each other, so it is enough to compare neighbours. */
        if (i == 0 || !slice_eq(named[i].address, named[i - 1].address) || named[i].notify != named[i - 1].notify)
            waiting->named[waiting->n_named++] = recipient_pack(a, &named[i]);
        waiting->named_as[i] = (uint32_t)waiting->n_named - 1;
    }
    waiting->n_named_as = waiting->n_named > 1 ? n : 0;
    return waiting;
}
