#include "base/order.h"
#include "node/transport/delivery/sieve/internal.h"

#include "protocol/backend_delivery.h"
#include "store/everyone.h"

#include <stdlib.h>

enum {
    BUCKETS = 256,
    CHECKS_MAX = 512,
    COMPILE_CHECKS = 16, /* what compiling a script counts as */
    /* A command is refused while an account in SieveEffects.relies_on cannot take mail. Later plans of a part do without. */
    RELYING_PLANS_MAX = 2,
};

/* A redirect that reaches a local account. */
struct claim {
    uint64_t account; /* 0: it was not carried out */
    struct slice address;
    enum fate fate;
    unsigned target; /* as in struct visit */
    /* These are valid only during the plan of that target. */
    struct visit *by;
    size_t send;
    const struct plan_body *generated;
    const Merlion__SieveSend *limited; /* the last send on the way that the sending limit may refuse */

    struct claim **bucket, *next, *older;
};

/* A visit that stores nothing, and has left out an account whose fate it needs to know. */
struct reliance {
    struct visit *visit;
    const enum fate *fate;
};

static struct reliance *reliances(const struct overlap *o, size_t *count_r)
{
    *count_r = buf_len(&o->reliances) / sizeof(struct reliance);
    return (struct reliance *)buf_slice(&o->reliances).p;
}

static void claims_drop(struct overlap *o, unsigned first_target)
{
    for (; o->newest && o->newest->target >= first_target; o->newest = o->newest->older)
        *o->newest->bucket = o->newest->next;
}

void overlap_accept(struct visit *v)
{
    for (; v; v = v->redirected ? v->parent : NULL)
        if (*v->fate == FATE_PENDING)
            *v->fate = FATE_ACCEPTED;
}

/* ---- the copy that stands for a redirect ---- */

/* If so, its scripts must run for each address. True in doubt. */
static bool tests_envelope(struct sieve_delivery *d, uint64_t id)
{
    struct sieve_sequence s = {0};
    struct store_account account;
    bool loaded = false;
    if (!store_sieve_applies(d->store, id))
        return false;
    if (store_account_get(d->store, id, &account) != 0 || store_account_is_leaver(d->store, id))
        return true;
    for (bool compile = false; !loaded && d->overlap.checks < CHECKS_MAX; compile = true) {
        loaded = sieve_sequence_load(&s, &d->services->sieve->cache, d->store, &d->arena, &account, d->now_ms, compile);
        d->overlap.checks += compile ? COMPILE_CHECKS : 1;
    }
    bool tests = !loaded || (sieve_sequence_needs(&s) & (SIEVE_NEEDS_ENVELOPE | SIEVE_NEEDS_INCLUDES));
    sieve_sequence_close(&s);
    return tests;
}

static bool has_address(const struct delivery_target *t, struct slice address)
{
    for (unsigned i = 1; i < t->address_n; i++)
        if (slice_ieq(address, slice_str(t->addresses[i].text)))
            return true;
    return slice_ieq(address, slice_str(t->address));
}

/* The fate of the account as a direct recipient, or NULL if that copy cannot stand for the redirect. */
static const enum fate *direct_find(struct sieve_delivery *d, uint64_t account, struct slice address, bool is_only_copy)
{
    static const enum fate stored = FATE_ACCEPTED;
    const struct write *w = d->config.write;
    const uint64_t *found = bsearch(&account, w->accounts, w->account_n, sizeof account, order_u64);
    if (!found || !d->overlap.direct)
        return NULL;
    size_t at = (size_t)(found - w->accounts);
    const struct delivery_target *t = &w->envelope->targets[at];
    if (!t->address || (at < d->first && w->account_status[at] != 0))
        return NULL;
    if (!store_sieve_applies(d->store, account))
        return &stored;
    /* With that many recipients the plan may well end before the account's scripts have run. */
    if (is_only_copy && at > d->next && w->account_n > VISITS_MAX)
        return NULL;
    return has_address(t, address) || !tests_envelope(d, account) ? &d->overlap.direct[at] : NULL;
}

static bool descends_from(const struct visit *v, const Merlion__SieveSend *send)
{
    for (; v->parent; v = v->parent)
        if (v->parent->effects->sends[v->send] == send)
            return true;
    return false;
}

/* Whether it is for the same message, and is carried out whenever v is. */
static bool claim_applies(const struct sieve_delivery *d, const struct claim *c, const struct visit *v)
{
    if (c->target != v->target)
        return !c->generated && !v->generated && !c->limited &&
               (c->target < d->first || d->overlap.plans <= RELYING_PLANS_MAX);
    return c->generated == v->generated && (!c->limited || descends_from(v, c->limited));
}

static const struct claim *claim_find(struct sieve_delivery *d, const struct visit *v, uint64_t account,
                                      struct slice address)
{
    const struct claim *other = NULL;
    for (const struct claim *c = d->overlap.buckets ? d->overlap.buckets[account % BUCKETS] : NULL; c; c = c->next) {
        if (c->account != account || !claim_applies(d, c, v))
            continue;
        if (slice_ieq(c->address, address))
            return c;
        other = c;
    }
    return other && !tests_envelope(d, account) ? other : NULL;
}

static void rely_on(struct sieve_delivery *d, struct visit *v, uint64_t account)
{
    Merlion__SieveEffects *e = v->effects;
    size_t n = e->n_relies_on;
    for (size_t i = 0; i < n; i++)
        if (e->relies_on[i] == account)
            return;
    if ((n & (n - 1)) == 0) /* the capacity is a power of two */
        e->relies_on = plan_array_grow(d, e->relies_on, n, n + (n == 0), sizeof account);
    e->relies_on[e->n_relies_on++] = account;
}

/* The senders were active when their scripts ran. Locking one of them before the commit must not cost v's redirect. */
static void rely_on_senders(struct sieve_delivery *d, struct visit *v, const struct claim *c)
{
    size_t send = c->send;
    for (struct visit *by = c->by; by; send = by->send, by = by->parent) {
        if (by == v)
            return;
        rely_on(d, v, by->account);
        if (!by->effects->sends[send]->deliver->enqueue)
            by->effects->sends[send]->by_operator = true;
    }
}

bool overlap_covers(struct sieve_delivery *d, struct visit *v, uint64_t account, struct slice address,
                    bool is_only_copy)
{
    bool may_rely = d->overlap.plans <= RELYING_PLANS_MAX;
    if (is_only_copy && !may_rely)
        return false;
    const enum fate *fate = v->generated ? NULL : direct_find(d, account, address, is_only_copy);
    const struct claim *c = fate ? NULL : claim_find(d, v, account, address);
    if (!fate && !c)
        return false;
    if (c && c->target >= d->first && may_rely)
        rely_on_senders(d, v, c);
    if (is_only_copy) {
        const struct reliance reliance = {v, c ? &c->fate : fate};
        rely_on(d, v, account);
        buf_append(&d->overlap.reliances, &reliance, sizeof reliance);
    }
    return true;
}

void overlap_claim(struct sieve_delivery *d, struct visit *v, uint64_t account, struct slice address,
                   struct visit *next)
{
    struct overlap *o = &d->overlap;
    if (!o->buckets)
        o->buckets = arena_alloc(&o->arena, BUCKETS * sizeof(struct claim *));
    size_t send = v->effects->n_sends;
    struct claim *c = arena_alloc(&o->arena, sizeof *c), **bucket = &o->buckets[account % BUCKETS];
    *c = (struct claim){.account = account,
                        .address = arena_copy(&o->arena, address),
                        .fate = next ? FATE_PENDING : FATE_ACCEPTED,
                        .target = v->target,
                        .by = v,
                        .send = send,
                        .generated = v->generated,
                        .bucket = bucket,
                        .next = *bucket,
                        .older = o->newest};
    for (const struct visit *by = v; by && !c->limited; send = by->send, by = by->parent)
        if (by->effects->sends[send]->deliver->enqueue)
            c->limited = by->effects->sends[send];
    *bucket = o->newest = c;
    if (next)
        next->fate = &c->fate;
    else
        overlap_accept(v);
}

/* ---- plans and recipients ---- */

void overlap_plan_begin(struct sieve_delivery *d, unsigned first)
{
    struct overlap *o = &d->overlap;
    unsigned count = d->config.write->account_n;
    o->plans = first == d->first ? o->plans + 1 : 1;
    claims_drop(o, first);
    buf_clear(&o->reliances);
    if (count > 1 && !o->direct)
        o->direct = arena_alloc(&o->arena, count * sizeof *o->direct);
    for (unsigned i = first; o->direct && i < count; i++)
        o->direct[i] = FATE_PENDING;
}

void overlap_root_begin(struct sieve_delivery *d, struct visit *v)
{
    d->overlap.checks = 0;
    if (d->overlap.direct)
        v->fate = &d->overlap.direct[v->target];
}

void overlap_root_drop(struct sieve_delivery *d)
{
    size_t count;
    const struct reliance *r = reliances(&d->overlap, &count);
    while (count > 0 && r[count - 1].visit->target == d->next)
        count--;
    buf_truncate(&d->overlap.reliances, count * sizeof *r);
    claims_drop(&d->overlap, d->next);
    *d->visits[d->root_visit]->fate = FATE_PENDING;
}

static void acceptance_spread(const struct reliance *r, size_t count)
{
    for (bool changed = true; changed;) {
        changed = false;
        for (size_t i = 0; i < count; i++)
            if (*r[i].fate == FATE_ACCEPTED && *r[i].visit->fate == FATE_PENDING) {
                overlap_accept(r[i].visit);
                changed = true;
            }
    }
}

/* Rejections come first: the keeps that they cause may settle a circle. */
void overlap_plan_end(struct sieve_delivery *d)
{
    size_t count;
    const struct reliance *r = reliances(&d->overlap, &count);
    for (size_t i = 0; i < count; i++)
        if (*r[i].fate == FATE_REJECTED)
            effects_keep(d, r[i].visit, SIEVE_KEPT_AFTER_REJECTION);
    acceptance_spread(r, count);
    for (size_t i = 0; i < count; i++)
        if (*r[i].fate == FATE_PENDING) {
            effects_keep(d, r[i].visit, "keep, because no other user is certain to store the message");
            acceptance_spread(r, count);
        }
}

void overlap_committed(struct sieve_delivery *d)
{
    for (struct claim *c = d->overlap.newest; c && c->target >= d->first; c = c->older) {
        const Merlion__SieveResult *result = c->by->result;
        const Merlion__Result *sent = result && c->send < result->n_sends ? result->sends[c->send] : NULL;
        bool arrived = sent && sent->status == 0;
        for (size_t i = 0; arrived && i < sent->n_account_status; i++)
            arrived = sent->account_status[i] == 0;
        if (!arrived)
            c->account = 0;
    }
}

void overlap_close(struct overlap *o)
{
    arena_close(&o->arena);
    buf_close(&o->reliances);
}
