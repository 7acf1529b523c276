#include "node/transport/outbound/queue/deliver/caps.h"

#include "base/clock.h"
#include "base/hash.h"
#include "base/log.h"

enum { HOUR_MS = 3600 * 1000, DAY_MS = 24 * HOUR_MS, FRESH_MS = 60 * 1000 };
enum { BY_ROUTE = LIMIT_SENDING, BY_SOURCE };

static void add(struct caps *c, struct price price, const char *name)
{
    c->prices[c->n] = price;
    c->payments[c->n] = (struct payment){.price = &c->prices[c->n], .a = checksum64(slice_str(name))};
    c->n++;
}

static void warmup_add(struct caps *c, const struct ground *g, const char *source)
{
    unsigned today = source ? warmup_today(&g->plan.settings.warmups, source, ground_clock_ms(g)) : 0;
    if (today)
        add(c, price_limit(BY_SOURCE, today, DAY_MS), source);
}

void caps_find(struct caps *c, const struct ground *g, const struct route *r, const char *source, const char *other)
{
    *c = (struct caps){.n = 0};
    if (r->rate)
        add(c, price_limit(BY_ROUTE, r->rate, HOUR_MS), r->pattern);
    warmup_add(c, g, source);
    warmup_add(c, g, other);
}

uint64_t caps_left(const struct caps *c, const struct ground *g, int64_t *wait_ms_r)
{
    uint64_t left = UINT64_MAX;
    *wait_ms_r = 0;
    for (unsigned i = 0; i < c->n; i++) {
        int64_t wait;
        uint64_t here = debts_left(g->services->limits, &c->payments[i], clock_steady_ms(), &wait);
        left = here < left ? here : left;
        *wait_ms_r = wait > *wait_ms_r ? wait : *wait_ms_r;
    }
    return left;
}

bool caps_take(struct caps *c, const struct ground *g)
{
    c->paid = c->n > 0 && debts_pay(g->services->limits, c->payments, c->n, clock_steady_ms());
    return c->paid || c->n == 0;
}

void caps_back(struct caps *c, const struct ground *g)
{
    if (c->paid)
        debts_back(g->services->limits, c->payments, c->n, clock_steady_ms());
    c->paid = false;
}

void caps_hold(struct ground *g, struct slice destination, int64_t due_ms)
{
    int64_t now = clock_steady_ms(), before = atomic_load(&g->late_ms);
    if (ground_time_ms(g) - due_ms < CAPS_LATE_MS)
        return;
    if (before == 0 || now - before > HOUR_MS)
        log_event(LOG_WARN, "mail waits, as no more may go out", LOG_B("destination", destination),
                  LOG_S("hint", "see: mailctl settings get queue.warmup, and rate= in queue.routes"));
    atomic_store(&g->late_ms, now);
}

bool caps_hold_long(const struct ground *g)
{
    int64_t late = atomic_load(&g->late_ms);
    return late && clock_steady_ms() - late < FRESH_MS;
}
