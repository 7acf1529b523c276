#include "node/transport/outbound/queue/deliver/rcpt_batch.h"

#include "base/hash.h"
#include "node/transport/outbound/queue/deliver/refusal.h"

#include <stdio.h>

enum state {
    PENDING,   /* to be offered to the present host */
    NEXT_HOST, /* the present host deferred it, or refused our source address */
    FINISHED,
};

void rcpt_batch_init(struct rcpt_batch *b, struct attempt *a)
{
    size_t n = a->mail.n, most = n < BATCH_MAX ? n : BATCH_MAX;
    *b = (struct rcpt_batch){.attempt = a, .limit = BATCH_MAX};
    b->states = arena_alloc(&a->arena, n); /* all PENDING */
    b->members = arena_alloc(&a->arena, most * sizeof *b->members);
    b->recipients = arena_alloc(&a->arena, most * sizeof *b->recipients);
    a->hops = arena_alloc(&a->arena, n * sizeof *a->hops);
}

void rcpt_batch_host(struct rcpt_batch *b)
{
    for (size_t i = 0; i < b->attempt->mail.n; i++)
        if (b->states[i] == NEXT_HOST)
            b->states[i] = PENDING;
    b->limit = BATCH_MAX;
    b->source_refused = b->repeated = false;
}

struct smtp_client_mail *rcpt_batch_next(struct rcpt_batch *b)
{
    const struct smtp_client_mail *all = &b->attempt->mail;
    b->mail = *all;
    b->mail.recipients = b->recipients;
    b->mail.n = 0;
    for (size_t i = 0; i < all->n && b->mail.n < b->limit; i++)
        if (b->states[i] == PENDING) {
            b->members[b->mail.n] = i;
            b->recipients[b->mail.n++] = all->recipients[i];
        }
    ENSURE(b->mail.n > 0);
    return &b->mail;
}

/* Selection sampling (Knuth's algorithm S), which keeps their order. */
void rcpt_batch_sample(struct rcpt_batch *b, size_t count)
{
    const struct smtp_client_mail *all = &b->attempt->mail;
    size_t left = 0;
    for (size_t i = 0; i < all->n; i++)
        left += b->states[i] == PENDING;
    b->mail.n = 0;
    for (size_t i = 0; left > 0 && b->mail.n < count; i++)
        if (b->states[i] == PENDING && checksum64(all->recipients[i].address) % left-- < count - b->mail.n) {
            b->members[b->mail.n] = i;
            b->recipients[b->mail.n++] = all->recipients[i];
        }
}

/* ---- the replies of a transaction ---- */

static bool has_state(const struct rcpt_batch *b, enum state state)
{
    return memchr(b->states, (int)state, b->attempt->mail.n) != NULL;
}

/* A 452 to MAIL or to the message means a lack of storage, unless it says otherwise. */
static bool is_over_limit(const struct smtp_client_recipient *r)
{
    enum refusal kind = refusal_classify(&r->outcome);
    return kind == REFUSAL_TOO_MANY || (kind == REFUSAL_MAYBE_TOO_MANY && r->at_rcpt);
}

static void defer(struct smtp_outcome *o)
{
    o->kind = SMTP_DEFERRED;
    o->enhanced[0] = '4';
}

/* The server closed the connection, or has taken all that it takes on one. */
static bool connection_is_spent(const struct rcpt_batch *b, bool open)
{
    for (size_t i = 0; i < b->mail.n; i++) {
        const struct smtp_outcome *o = &b->recipients[i].outcome;
        enum refusal kind = refusal_classify(o);
        bool closed = !open && o->kind == SMTP_DEFERRED && !o->unsure && (o->code == 0 || o->code == 421);
        bool full =
            refusal_may_end_session(o, b->recipients[i].at_rcpt) && (!b->attempt->cluster || kind == REFUSAL_TOO_MANY);
        if (!full && (!closed || refusal_pauses(kind) || kind == REFUSAL_MESSAGE || kind == REFUSAL_CONNECTIONS))
            return false;
    }
    return true;
}

/* progress: the server dealt with some recipient, so that another transaction may get further. */
static enum state state_decide(struct rcpt_batch *b, struct smtp_client_recipient *r, bool progress)
{
    struct smtp_outcome *o = &r->outcome;
    enum refusal kind = refusal_classify(o);
    if (is_over_limit(r) && progress) {
        defer(o);
        return PENDING;
    }
    if (kind == REFUSAL_MAYBE_TOO_MANY && o->code == 552) { /* the first recipient cannot be one too many */
        o->kind = SMTP_FAILED;
        snprintf(o->enhanced, sizeof o->enhanced, "5.2.2");
    } else if (kind == REFUSAL_SESSION) {
        defer(o);
    } else if (kind == REFUSAL_SOURCE) {
        b->source_refused = true;
        return NEXT_HOST;
    } else if (refusal_pauses(kind) || (refusal_is_busy(kind) && !refusal_pauses(refusal_classify(&b->busy)))) {
        b->busy = *o;
    }
    return o->kind == SMTP_DEFERRED && !o->unsure ? NEXT_HOST : FINISHED;
}

/* Of two results that are not final, a server's temporary reply counts most: the mail may yet be accepted there. */
static bool is_temporary_reply(const struct smtp_outcome *o)
{
    return o->kind == SMTP_DEFERRED && o->code != 0;
}

static void outcome_record(struct rcpt_batch *b, size_t at, const struct smtp_outcome *o, enum state state,
                           struct attempt_hop hop)
{
    struct attempt *a = b->attempt;
    struct smtp_outcome *known = &a->mail.recipients[at].outcome;
    b->states[at] = (uint8_t)state;
    if (state != FINISHED && a->hops[at].host && is_temporary_reply(known) && !is_temporary_reply(o))
        return;
    *known = *o;
    a->hops[at] = hop;
}

static void pending_defer(struct rcpt_batch *b, const struct smtp_outcome *why, struct attempt_hop hop)
{
    for (size_t i = 0; i < b->attempt->mail.n; i++)
        if (b->states[i] == PENDING)
            outcome_record(b, i, why, NEXT_HOST, hop);
}

/* The connection ended without a delivery: recipients that were not offered yet share the fate of the last one. */
static void host_lost(struct rcpt_batch *b, struct attempt_hop hop)
{
    struct smtp_outcome why = b->recipients[b->mail.n - 1].outcome;
    if (why.kind != SMTP_DEFERRED || why.unsure)
        outcome_set(&why, SMTP_DEFERRED, "4.4.2", "the connection ended before this recipient was sent");
    pending_defer(b, &why, hop);
}

enum rcpt_batch_step rcpt_batch_answered(struct rcpt_batch *b, bool open, bool reused)
{
    struct attempt *a = b->attempt;
    struct attempt_hop hop = {a->host, a->address, arena_str(&a->arena, slice_str(a->tls))};
    size_t within_limit = 0;
    bool delivered = false;
    b->repeated = reused && !b->repeated && connection_is_spent(b, open);
    if (b->repeated)
        return BATCH_RECONNECT;
    for (size_t i = 0; i < b->mail.n; i++)
        within_limit += !is_over_limit(&b->recipients[i]);
    for (size_t i = 0; i < b->mail.n; i++) {
        struct smtp_client_recipient *r = &b->recipients[i];
        outcome_record(b, b->members[i], &r->outcome, state_decide(b, r, within_limit > 0), hop);
        a->mail.recipients[b->members[i]].relayed = r->relayed;
        a->mail.recipients[b->members[i]].at_rcpt = r->at_rcpt;
        delivered |= r->outcome.kind == SMTP_DELIVERED;
    }
    b->sent |= delivered;
    if (within_limit > 0 && within_limit < b->mail.n)
        b->limit = within_limit;
    if (refusal_pauses(refusal_classify(&b->busy))) {
        pending_defer(b, &b->busy, hop);
        return BATCH_THROTTLED;
    }
    if (!open && !delivered)
        host_lost(b, hop);
    if (has_state(b, PENDING))
        return open ? BATCH_MORE : BATCH_RECONNECT;
    return has_state(b, NEXT_HOST) ? BATCH_NEXT_HOST : BATCH_DONE;
}

bool rcpt_batch_has_result(const struct rcpt_batch *b)
{
    return has_state(b, FINISHED);
}

void rcpt_batch_finish(struct rcpt_batch *b, const struct smtp_outcome *why)
{
    struct attempt *a = b->attempt;
    for (size_t i = 0; i < a->mail.n; i++) {
        struct smtp_outcome *known = &a->mail.recipients[i].outcome;
        bool replace = !a->hops[i].host || (!is_temporary_reply(known) && (is_temporary_reply(why) || a->unfinished));
        if (b->states[i] != FINISHED && replace) {
            *known = *why;
            a->hops[i].host = NULL;
        }
    }
}
