#include "node/transport/outbound/queue/deliver/verdict.h"

#include "base/clock.h"
#include "base/hash.h"
#include "base/log.h"
#include "node/core/trace/trace.h"
#include "protocol/smtp/dsn.h"
#include "store/binary.h"

#include <stdio.h>

enum { REPLY_MAX = QUEUE_REPLY_MAX - 12 }; /* its text, beside the code */

enum { LINK_RETRY_MS = 500, LINK_QUICK_ATTEMPTS = 10 };

/* Deferred for too long is failed. */
static void expire(struct attempt *a, int64_t now_ms)
{
    char text[64], lifetime[32];
    if (a->unfinished || !queue_is_expired(now_ms, a->i.expires_ms))
        return;
    queue_lifetime_text(a->i.received_ms, a->i.expires_ms, lifetime, sizeof lifetime);
    snprintf(text, sizeof text, " (expired after %s)", lifetime);
    for (size_t i = 0; i < a->mail.n; i++) {
        struct smtp_outcome *o = &a->mail.recipients[i].outcome;
        if (o->kind != SMTP_DEFERRED)
            continue;
        size_t n = strnlen(o->text, REPLY_MAX - sizeof text);
        o->kind = SMTP_FAILED;
        snprintf(o->text + n, sizeof o->text - n, "%s", text);
        snprintf(o->enhanced, sizeof o->enhanced, "5.4.7");
    }
}

/* An archive that refuses copies for the journal is to be mended, and gets them then. True: operators are to hear of it. */
static bool journal_keep(struct attempt *a, int64_t now_ms)
{
    bool late = queue_notice_delayed(&a->ground->plan.settings.schedule, 0, a->warned, a->i.received_ms, now_ms);
    if (!(a->i.flags & QUEUE_JOURNAL))
        return false;
    for (size_t i = 0; i < a->mail.n; i++) {
        struct smtp_outcome *o = &a->mail.recipients[i].outcome;
        late |= o->kind == SMTP_FAILED;
        o->kind = o->kind == SMTP_FAILED ? SMTP_DEFERRED : o->kind;
    }
    return late;
}

static void reply_text(const struct smtp_outcome *o, char out[QUEUE_REPLY_MAX])
{
    if (o->code)
        snprintf(out, QUEUE_REPLY_MAX, "%d %.*s", o->code, (int)REPLY_MAX, o->text);
    else
        snprintf(out, QUEUE_REPLY_MAX, "%s %.*s", o->enhanced, (int)(REPLY_MAX - 8), o->text);
}

/* For mailctl trace. */
static void note_one(const struct attempt *a, const struct smtp_client_recipient *r, struct attempt_hop hop,
                     const char *reply, int64_t wait_ms)
{
    struct trace *t = a->ground->services->trace;
    struct note n;
    if (!trace_wants(t))
        return;
    note_begin(&n, NOTE_SENT);
    note_text(&n, NOTE_ID, a->i.session);
    note_text(&n, NOTE_FROM, a->i.sender);
    note_text(&n, NOTE_TO, r->address);
    note_text(&n, NOTE_HOST, slice_str(hop.host));
    note_text(&n, NOTE_CLIENT, slice_str(hop.address));
    note_text(&n, NOTE_TLS, slice_str(hop.tls));
    note_text(&n, NOTE_REPLY, slice_str(reply));
    note_number(&n, NOTE_OUTCOME, r->outcome.kind);
    note_number(&n, NOTE_ITEM, a->item);
    if (r->outcome.kind == SMTP_DEFERRED && wait_ms > 0)
        note_number(&n, NOTE_NEXT, (uint64_t)wait_ms);
    trace_add(t, &n);
}

static void log_one(const struct attempt *a, size_t recipient, int64_t now_ms, int64_t next_ms)
{
    static const char *const kinds[] = {"delivered", "deferred", "failed"};
    const struct smtp_client_recipient *r = &a->mail.recipients[recipient];
    struct attempt_hop hop = attempt_hop(a, recipient);
    char reply[QUEUE_REPLY_MAX];
    reply_text(&r->outcome, reply);
    bool again = r->outcome.kind == SMTP_DEFERRED;
    log_event(LOG_INFO, "delivery", LOG_U("item", a->item), LOG_B("id", a->i.session), LOG_B("from", a->i.sender),
              LOG_B("to", r->address), LOG_S("status", kinds[r->outcome.kind]), LOG_S("host", hop.host),
              LOG_S("address", hop.address), LOG_S("tls", hop.tls), LOG_U("attempt", a->number),
              LOG_I("delay_ms", now_ms - a->i.received_ms), LOG_I("next_s", again ? (next_ms - now_ms) / 1000 : 0),
              LOG_S("reply", reply));
    note_one(a, r, hop, reply, next_ms - now_ms);
}

/* ---- packed ---- */

static Merlion__QueueReply *reply_find(Merlion__QueueLegOutcome *o, Merlion__QueueReply__Kind kind, const char *text)
{
    for (size_t i = 0; i < o->n_replies; i++)
        if (o->replies[i]->kind == kind && strcmp(o->replies[i]->text, text) == 0)
            return o->replies[i];
    return NULL;
}

/* Recipients with the same reply share one; one for all of them names none. */
static void replies_pack(struct attempt *a, Merlion__QueueLegOutcome *o)
{
    struct arena *arena = &a->arena;
    o->replies = arena_alloc(arena, a->mail.n * sizeof o->replies[0]);
    for (size_t i = 0; i < a->mail.n; i++) {
        const struct smtp_outcome *out = &a->mail.recipients[i].outcome;
        Merlion__QueueReply__Kind kind = (Merlion__QueueReply__Kind)out->kind; /* the same order */
        char text[QUEUE_REPLY_MAX];
        reply_text(out, text);
        Merlion__QueueReply *r = reply_find(o, kind, text);
        if (!r) {
            r = o->replies[o->n_replies++] = PROTO_NEW(arena, QueueReply, queue_reply);
            r->kind = kind;
            r->text = arena_str(arena, slice_str(text));
            r->recipients = arena_alloc(arena, a->mail.n * sizeof r->recipients[0]);
        }
        r->recipients[r->n_recipients++] = a->places[i];
    }
    if (o->n_replies == 1)
        o->replies[0]->n_recipients = 0;
}

/* The history has one host for an attempt: that of the first recipient that stays in the queue. */
static Merlion__QueueAttempt *attempt_pack(struct attempt *a)
{
    size_t shown = 0;
    while (shown + 1 < a->mail.n && a->mail.recipients[shown].outcome.kind != SMTP_DEFERRED)
        shown++;
    struct attempt_hop hop = attempt_hop(a, shown);
    Merlion__QueueAttempt *how = PROTO_NEW(&a->arena, QueueAttempt, queue_attempt);
    how->at_ms = a->begun_ms;
    how->node = atomic_load(&a->ground->node);
    how->host = (char *)(uintptr_t)hop.host;
    how->address = (char *)(uintptr_t)hop.address;
    how->tls = (char *)(uintptr_t)hop.tls;
    return how;
}

static Merlion__QueueLegOutcome *leg_pack(struct attempt *a, int64_t next_ms, bool warned)
{
    Merlion__QueueLegOutcome *o = PROTO_NEW(&a->arena, QueueLegOutcome, queue_leg_outcome);
    o->item = a->item;
    o->leg = a->leg;
    o->attempt = a->number;
    o->how = attempt_pack(a);
    o->next_ms = next_ms;
    o->warned = warned;
    replies_pack(a, o);
    if (a->report) { /* unlike a delivered recipient, a failed one stays queued unless its notice is stored */
        o->replies[0]->kind = MERLION__QUEUE_REPLY__KIND__FAILED;
        o->notices = &a->report;
        o->n_notices = 1;
    }
    return o;
}

/* ---- who is told ---- */

/* The DSN action for one recipient, or -1. */
static int notice_choose(const struct attempt *a, const struct smtp_client_recipient *r, int64_t now_ms)
{
    if (a->i.flags & QUEUE_JOURNAL)
        return -1;
    if (r->outcome.kind == SMTP_FAILED && queue_failure_needs_report(&a->i, r->notify))
        return DSN_FAILED;
    if ((a->i.flags & QUEUE_NOTICE) || a->i.sender.n == 0)
        return -1; /* nobody is told of delays, or of success */
    if (r->outcome.kind == SMTP_DELIVERED &&
        (a->masks[r - a->mail.recipients].reports_success || (r->relayed && queue_notice_relayed(r->notify))))
        return DSN_RELAYED;
    if (r->outcome.kind == SMTP_DEFERRED && !a->unfinished &&
        queue_notice_delayed(&a->ground->plan.settings.schedule, r->notify, a->warned, a->i.received_ms, now_ms))
        return DSN_DELAYED;
    return -1;
}

static int *notices_choose(struct attempt *a, int64_t now_ms, bool *warned_r)
{
    int *kinds = arena_alloc(&a->arena, a->mail.n * sizeof *kinds);
    bool any = false;
    *warned_r = false;
    for (size_t i = 0; i < a->mail.n; i++) {
        kinds[i] = notice_choose(a, &a->mail.recipients[i], now_ms);
        any |= kinds[i] >= 0;
        *warned_r |= kinds[i] == DSN_DELAYED;
    }
    return any ? kinds : NULL;
}

/* ---- all of it ---- */

struct verdict verdict_reach(struct attempt *a, struct queue_metrics *m)
{
    struct ground *g = a->ground;
    struct verdict v = {.now_ms = a->begun_ms + clock_steady_ms() - a->begun_steady_ms};
    uint32_t random;
    bool warned;
    random_bytes(&random, sizeof random);
    int64_t state_ahead_ms = ground_time_ms(g) - ground_clock_ms(g); /* the item has state times */
    expire(a, v.now_ms + state_ahead_ms);
    bool late = journal_keep(a, v.now_ms);
    int64_t next = a->unfinished
                       ? v.now_ms + a->pause_ms
                       : queue_next_ms(&g->plan.settings.schedule, a->number, v.now_ms, a->i.expires_ms, random);
    if (a->pause_ms && next > v.now_ms + a->pause_ms)
        next = v.now_ms + a->pause_ms;
    /* A freeze or a failover of a paired cluster is over in seconds. */
    if (a->cluster && a->number <= LINK_QUICK_ATTEMPTS && next - v.now_ms > (int64_t)LINK_RETRY_MS << a->number)
        next = v.now_ms + ((int64_t)LINK_RETRY_MS << a->number);
    for (size_t i = 0; i < a->mail.n; i++) {
        const struct smtp_client_recipient *r = &a->mail.recipients[i];
        log_one(a, i, v.now_ms, next);
        queue_metrics_count(m, a->destination, r->outcome.kind, v.now_ms - a->i.received_ms);
    }
    v.notices = notices_choose(a, v.now_ms, &warned);
    v.packed = leg_pack(a, next + state_ahead_ms, warned || late);
    return v;
}
