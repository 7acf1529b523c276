#include "node/transport/outbound/queue/quarantine.h"

#include "store/command_of.h"

enum { LOOKED_MAX = 2000, EXPIRED_MAX = 200 }; /* items in one tick */

struct look {
    int64_t now_ms;
    uint64_t items[EXPIRED_MAX];
    size_t n;
    unsigned looked, legs;
    uint64_t after;
    bool stopped;
};

static bool item_look(void *arg, const struct store_queue_item *i)
{
    struct look *k = arg;
    if ((i->flags & QUEUE_QUARANTINED) && i->held && i->expires_ms <= k->now_ms) {
        k->items[k->n++] = i->id;
        k->legs += i->legs;
    }
    k->after = i->id;
    k->stopped = ++k->looked == LOOKED_MAX || k->n == EXPIRED_MAX || k->legs + RECIPIENTS_MAX > QUEUE_CONTROL_LEGS_MAX;
    return !k->stopped;
}

void quarantine_tick(struct quarantine *q)
{
    struct store_view *v;
    struct store_queue_totals totals;
    if (q->command.busy || store_view_open(q->ground->services->store, &v))
        return;
    struct look k = {.now_ms = ground_time_ms(q->ground)};
    store_queue_totals(v, &totals);
    if (totals.held > 0)
        store_queue_item_each(v, q->after, item_look, &k);
    store_view_close(&v);
    q->after = k.stopped ? k.after : 0;
    if (k.n == 0)
        return;
    Merlion__QueueControl op = MERLION__QUEUE_CONTROL__INIT;
    op.action = MERLION__QUEUE_CONTROL__ACTION__RELEASE;
    op.items = k.items;
    op.n_items = k.n;
    Merlion__Command command = COMMAND_OF(QUEUE_CONTROL, queue_control, &op);
    queue_command_send(&q->command, q->ground, &command,
                       NULL); /* after a failure, the next pass finds the items again */
}
