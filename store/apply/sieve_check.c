/* Checks of a Deliver's Sieve effects that can refuse the whole command. They run before anything changes. Applier thread. */
#include "base/numbers.h"
#include "store/apply/sieve_state.h"

#include <stdlib.h>

enum { WEIGHT_MAILBOX = 2 /* for each level of a mailbox that may be created */ };

static void deliver_fields_ignore(Merlion__Deliver *d)
{
    for (; d; d = d->journal)
        d->n_sieve = d->n_sieve_bodies = 0;
}

void sieve_fields_ignore(const Merlion__Command *c)
{
    if (c->op_case == MERLION__COMMAND__OP_DELIVER)
        deliver_fields_ignore(c->deliver);
    for (size_t i = 0; c->op_case == MERLION__COMMAND__OP_QUEUE_OUTCOME && i < c->queue_outcome->n_legs; i++)
        for (size_t n = 0; n < c->queue_outcome->legs[i]->n_notices; n++)
            deliver_fields_ignore(c->queue_outcome->legs[i]->notices[n]);
}

/* ---- weight ---- */

static size_t store_weight(const Merlion__SieveStore *st)
{
    size_t levels = 1;
    for (const char *p = st->mailbox; *p && levels < MAILBOX_DEPTH_MAX; p++)
        levels += *p == '/';
    return 1 + st->n_keywords / STORE_STEP_KEYWORDS + (st->create ? WEIGHT_MAILBOX * levels : 0);
}

static size_t send_weight(const Merlion__SieveSend *send)
{
    const Merlion__Deliver *d = send->deliver;
    size_t weight = (send->vacation ? 2U : 1U) + (d ? d->n_accounts : 0);
    for (size_t i = 0; d && d->enqueue && i < d->enqueue->n_legs; i++)
        weight += d->enqueue->legs[i]->n_recipients;
    for (size_t i = 0; d && i < d->n_sieve; i++)
        weight += store_sieve_weight(d->sieve[i]);
    return weight;
}

size_t store_sieve_weight(const Merlion__SieveEffects *effects)
{
    size_t weight = effects->n_duplicates + effects->n_relies_on;
    if (effects->fallback)
        weight += effects->fallback->n_keywords / STORE_STEP_KEYWORDS;
    for (size_t i = 0; i < effects->n_stores; i++)
        weight += store_weight(effects->stores[i]);
    for (size_t i = 0; i < effects->n_sends; i++)
        weight += send_weight(effects->sends[i]);
    return weight;
}

/* ---- form ---- */

Merlion__Body *sieve_body(const Merlion__Deliver *outermost, const Merlion__Deliver *d, uint32_t number)
{
    if (number == 0)
        return d->body;
    return number <= outermost->n_sieve_bodies ? outermost->sieve_bodies[number - 1] : NULL;
}

static bool effects_valid(const Merlion__Deliver *outermost, const Merlion__Deliver *d, const Merlion__SieveEffects *e)
{
    if (e->fallback && (e->fallback->mailbox[0] || !sieve_body(outermost, d, e->fallback->body)))
        return false;
    for (size_t i = 0; i < e->n_stores; i++)
        if (!sieve_body(outermost, d, e->stores[i]->body))
            return false;
    for (size_t i = 0; i < e->n_duplicates; i++)
        if (e->duplicates[i]->key.len != SIEVE_KEY_SIZE)
            return false;
    for (size_t i = 0; i < e->n_sends; i++) {
        const Merlion__SieveSend *send = e->sends[i];
        Merlion__Deliver *inner = send->deliver;
        if (!inner || inner->fingerprint.len || inner->submitter || inner->journal || inner->warns ||
            inner->n_sieve_bodies || (send->vacation && send->vacation->key.len != SIEVE_KEY_SIZE))
            return false;
        if (!inner->body)
            inner->body = sieve_body(outermost, d, send->body);
        if (!inner->body)
            return false;
    }
    return true;
}

static bool account_fits(const Merlion__Deliver *d, size_t at)
{
    for (size_t i = 0; i < at; i++)
        if (d->sieve[i]->account == d->sieve[at]->account)
            return false;
    return account_mention(d, d->sieve[at]->account) < d->n_accounts;
}

static int level_check(const Merlion__Deliver *outermost, const Merlion__Deliver *d, unsigned depth, const char **why_r)
{
    *why_r = "the Sieve effects are nested too deeply or name too many accounts";
    if (depth > SIEVE_DEPTH_MAX || (d->n_sieve && d->n_accounts > RECIPIENTS_MAX))
        return ERR_TOOBIG;
    for (size_t i = 0; i < d->n_sieve; i++) {
        const Merlion__SieveEffects *e = d->sieve[i];
        *why_r = "malformed Sieve effects";
        int rc = account_fits(d, i) && effects_valid(outermost, d, e) ? 0 : ERR_INVALID;
        for (size_t n = 0; n < e->n_sends && rc == 0; n++)
            rc = level_check(outermost, e->sends[n]->deliver, depth + 1, why_r);
        if (rc)
            return rc;
    }
    return 0;
}

/* ---- bodies ---- */

struct body_list {
    const Merlion__Body **at; /* NULL: only count */
    size_t n;
};

static void body_collect(void *arg, const Merlion__Body *body)
{
    struct body_list *list = arg;
    if (list->at)
        list->at[list->n] = body;
    list->n++;
}

static int hash_order(const void *a, const void *b)
{
    return memcmp((*(const Merlion__Body *const *)a)->hash.data, (*(const Merlion__Body *const *)b)->hash.data,
                  BODY_HASH_SIZE);
}

static int bodies_check(struct store *s, const Merlion__Command *c, const char **why_r)
{
    struct body_list list = {0};
    command_bodies_each(c, body_collect, &list);
    *why_r = "the Sieve effects have too many bodies";
    if (list.n > (size_t)2 * SIEVE_WEIGHT_MAX)
        return ERR_TOOBIG;
    list = (struct body_list){(const Merlion__Body **)arena_alloc(&s->command_arena, list.n * sizeof(void *)), 0};
    command_bodies_each(c, body_collect, &list);
    for (size_t i = 0; i < list.n; i++) {
        int rc = body_check(s, list.at[i], why_r);
        if (rc)
            return rc;
    }
    qsort((void *)list.at, list.n, sizeof(void *), hash_order);
    *why_r = "the same message with two sizes";
    for (size_t i = 1; i < list.n; i++)
        if (hash_order((const void *)&list.at[i - 1], (const void *)&list.at[i]) == 0 &&
            list.at[i - 1]->size != list.at[i]->size)
            return ERR_INVALID;
    return 0;
}

int sieve_check(struct store *s, const Merlion__Command *c, const char **why_r)
{
    const Merlion__Deliver *d = c->deliver;
    size_t weight = 0;
    for (size_t i = 0; i < d->n_sieve; i++)
        weight += store_sieve_weight(d->sieve[i]);
    *why_r = "too many Sieve effects for one command";
    if (weight > SIEVE_WEIGHT_MAX)
        return ERR_TOOBIG;
    int rc = bodies_check(s, c, why_r);
    return rc ? rc : level_check(d, d, 0, why_r);
}

/* ---- duplicate keys ---- */

bool sieve_duplicates_changed(struct store *s, const Merlion__SieveEffects *e)
{
    for (size_t i = 0; i < e->n_duplicates; i++)
        if (sieve_key_present(s, e->account, SIEVE_KEY_DUPLICATE, e->duplicates[i]) != (e->duplicates[i]->seen != 0))
            return true;
    return false;
}

static bool takes_any_effects(struct store *s, uint64_t account)
{
    const struct account *a = batch_account(s, account);
    const struct mailbox *inbox = a ? batch_mailbox(s, a->r.inbox) : NULL;
    return inbox && !mailbox_full(inbox, 1 + SIEVE_WEIGHT_MAX);
}

static bool is_outdated(struct store *s, const Merlion__SieveEffects *e)
{
    if (!batch_account(s, e->account))
        return false;
    bool outdated = sieve_duplicates_changed(s, e);
    for (size_t i = 0; i < e->n_relies_on && !outdated; i++)
        outdated = !takes_any_effects(s, e->relies_on[i]);
    for (size_t i = 0; i < e->n_sends && !outdated; i++)
        for (size_t n = 0; n < e->sends[i]->deliver->n_sieve && !outdated; n++)
            outdated = is_outdated(s, e->sends[i]->deliver->sieve[n]);
    return outdated;
}

bool sieve_conflicts(struct store *s, const Merlion__Deliver *d, Merlion__Result *r)
{
    size_t served_n;
    const uint64_t *served = retry_served(s, d, &served_n);
    for (size_t i = 0; i < d->n_sieve; i++) {
        if (!is_outdated(s, d->sieve[i]) || u64_is_among(d->sieve[i]->account, served, served_n))
            continue;
        if (r->n_sieve == 0)
            sieve_results_init(s, r, d->n_sieve);
        r->sieve[i]->status = ERR_CONFLICT;
    }
    return r->n_sieve > 0;
}
