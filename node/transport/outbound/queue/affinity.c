#include "node/transport/outbound/queue/affinity.h"

#include "node/transport/outbound/queue/deliver/attempt.h"
#include "node/transport/outbound/queue/deliver/refusal.h"

#include <stdio.h>

enum {
    GRACE_MS = 10000, /* after the due time */
    /* After this time any node leases a pool's leg and gives it back, which lets the mail behind it pass. */
    POOL_GRACE_MS = 30000,
    GUESSES_MAX = 3, /* attempts after which a reply must name greylisting, as another node may have better luck */
};

struct search {
    struct ground *ground;
    struct store_view *view;
    uint64_t node;
    int64_t now_ms;
    unsigned n, most;
    struct store_queue_attempt last; /* of the present leg */
    bool is_greylisted;
};

static bool attempt_take(void *arg, const struct store_queue_attempt *a)
{
    ((struct search *)arg)->last = *a;
    return true;
}

/* A stored reply is the code, a space and the text. */
static bool reply_look(void *arg, const struct store_queue_reply *r)
{
    struct search *s = arg;
    struct smtp_outcome o = {.kind = SMTP_DEFERRED};
    uint64_t code;
    if (r->text.n < 4 || slice_u64(slice_first(r->text, 3), 499, &code) != 0)
        return true;
    o.code = (int)code;
    (void)snprintf(o.text, sizeof o.text, "%.*s", (int)r->text.n - 4, (const char *)r->text.p + 4);
    s->is_greylisted =
        refusal_names_greylisting(&o) || (s->last.attempt <= GUESSES_MAX && refusal_may_be_greylisting(&o));
    return !s->is_greylisted;
}

static bool belongs_to_another(struct search *s, const struct store_queue_leg *l)
{
    s->last = (struct store_queue_attempt){0};
    s->is_greylisted = false;
    if (l->attempts > 0 && s->now_ms - l->due_ms < GRACE_MS)
        store_queue_attempt_each(s->view, l->item, l->leg, attempt_take, s);
    if (s->last.address.n > 0 && s->last.node != s->node)
        store_queue_reply_each(s->view, l->item, l->leg, s->last.attempt, reply_look, s);
    return s->is_greylisted ||
           (s->now_ms - l->due_ms < POOL_GRACE_MS && attempt_is_for_other_node(s->ground, s->view, l));
}

static bool leg_count(void *arg, const struct store_queue_leg *l)
{
    struct search *s = arg;
    return l->due_ms <= s->now_ms && !belongs_to_another(s, l) && ++s->n < s->most;
}

unsigned affinity_leasable(struct ground *g, struct store_view *v, struct slice destination, int64_t now_ms,
                           unsigned most)
{
    struct search s = {.ground = g, .view = v, .node = atomic_load(&g->node), .now_ms = now_ms, .most = most};
    if (most > 0)
        store_queue_waiting_each(v, destination, leg_count, &s);
    return s.n;
}
