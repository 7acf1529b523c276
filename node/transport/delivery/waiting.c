#include "node/transport/delivery/waiting.h"

#include "protocol/backend_delivery.h"

/* As for a forward, a sender who may be forged gets no bounce, and the postmaster of the address's domain is told instead. */
static struct foreign_recipient named_of(const struct write *w, const struct delivery_target *t)
{
    /* Only the copy for Sent has no address, and it never waits. */
    struct foreign_recipient r = {.address = t->address ? slice_str(t->address) : SLICE_LITERAL("-"),
                                  .notify = t->notify};
    if (w->submitter)
        return r;
    r.alias = r.address;
    r.notify =
        w->envelope->sender_verified && queue_notice_failed(t->notify) ? QUEUE_NOTIFY_FAILURE : QUEUE_NOTIFY_NEVER;
    return r;
}

Merlion__Waiting *waiting_pack(struct services *s, struct arena *a, const struct write *w, const struct write *part,
                               int64_t lifetime_ms)
{
    if (part->account_n == 0)
        return NULL;
    size_t n = w->envelope ? part->account_n : 0;
    struct foreign_recipient *named = arena_alloc(a, (n + 1) * sizeof *named);
    for (size_t i = 0; i < n; i++)
        named[i] = named_of(w, &w->envelope->targets[(size_t)(part->accounts - w->accounts) + i]);
    return command_waiting_pack(a, w, named, n, replication_time_ms(s->replication) + lifetime_ms);
}
