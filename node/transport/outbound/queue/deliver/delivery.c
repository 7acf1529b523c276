#include "node/transport/outbound/queue/deliver/delivery.h"

#include "base/clock.h"
#include "base/domain_part.h"
#include "base/log.h"
#include "node/core/crash/blocks.h"
#include "node/transport/outbound/feedback_id.h"
#include "node/transport/outbound/queue/deliver/caps.h"
#include "node/transport/outbound/queue/deliver/delayed.h"
#include "node/core/settings/settings.h"
#include "node/transport/outbound/queue/deliver/letter.h"
#include "node/transport/outbound/queue/deliver/notice.h"
#include "store/waiting.h"
#include "node/transport/outbound/queue/deliver/outages.h"
#include "node/transport/outbound/queue/deliver/rcpt_batch.h"
#include "node/transport/outbound/queue/deliver/refusal.h"
#include "node/transport/outbound/queue/deliver/rewrite.h"
#include "node/transport/outbound/queue/deliver/sign.h"
#include "node/transport/outbound/queue/deliver/target.h"
#include "node/transport/outbound/queue/deliver/verdict.h"
#include "protocol/smtp/link.h"
#include "store/queue_handover.h"
#include "store/reference.h"

#include <stdlib.h>

enum {
    TOUCH_WAIT_MS = 3000, /* a delivery waits that long for touch */
    CAPPED_MS = 60000,    /* and so long at least when no more may go out */
    DELAYED_AGAIN_MS = 1000,
    SENDER_AGAIN_MS = 1000, /* if its sender is stopped, the next lease holds it */
    NO_SOURCE_MIN_MS = 2000,
    NO_SOURCE_MAX_MS = 300000,
    CROWDED_MS = 30000, /* how long an attempt goes on after its first "too many connections" */
    /* A crash repeats uncommitted deliveries, so no transaction begins later than this after the first one. */
    UNCOMMITTED_MS = 10000,
};

enum state {
    DELIVERY_TARGET,
    DELIVERY_CONNECTING, /* or parked */
    DELIVERY_BODY,
    DELIVERY_SENDING,
    DELIVERY_CONFIRM,
    DELIVERY_OVER, /* but for its notice */
};

struct delivery {
    struct deliveries *all;
    void *owner;
    delivery_direct_ended *direct_ended; /* NULL: it is a leg of the queue */
    enum state state;
    struct attempt attempt;
    struct target target;
    struct pool_user user;
    bool reused, had_session, pushed_back;
    int64_t crowded_until_ms; /* steady; 0: no host has had too many connections */
    unsigned spent_after;     /* messages after which the last connection to this host took no more, or 0 */
    struct rcpt_batch batch;
    struct sender_share share;
    uint64_t backoff_key, sender_key;
    int64_t commit_by_ms; /* steady; valid if batch.sent */
    struct queue_body body;
    struct rewritten rewritten;
    struct signing signing;
    struct buf front;       /* header fields that go before the message */
    bool is_signed;         /* or nobody signs for it */
    bool seven_bit;         /* the message is 8-bit, and the host lacks 8BITMIME */
    struct list confirming; /* in all->confirming */
    int64_t confirm_until_ms;
    bool withheld;
    struct verdict verdict;
    struct notice *notice;
    struct caps caps;
    struct delayed_job *delayed;
};

/* ---- the end ---- */

static void give_back_for(struct delivery *d, int64_t wait_ms)
{
    d->state = DELIVERY_OVER;
    if (d->direct_ended)
        d->direct_ended(d->owner, NULL);
    else
        d->all->events->untried(d->owner, wait_ms);
}

static void notice_done(void *arg)
{
    struct delivery *d = arg;
    notice_pack(d->notice, d->verdict.packed);
    d->all->events->over(d->owner, d->verdict.packed);
}

static void notice_begin(struct delivery *d)
{
    CRASH_MESSAGE(.hash = d->attempt.i.hash);
    const struct bytes *original = crash_message_is_blocked() ? NULL : d->body.bytes;
    d->notice = notice_new(&d->attempt, d->verdict.notices, original, d->verdict.now_ms);
    if (d->notice)
        notice_write(d->notice, notice_done, d);
    else
        d->all->events->over(d->owner, d->verdict.packed);
}

static void notice_body_got(struct queue_body *b, int status)
{
    (void)status;
    notice_begin(container_of(b, struct delivery, body));
}

/* Only the domain's owner can tell the right people, so it tries once more. */
static void failures_defer(struct attempt *a)
{
    a->unfinished = true;
    for (struct smtp_client_recipient *r = a->mail.recipients; r < a->mail.recipients + a->mail.n; r++)
        if (r->outcome.kind == SMTP_FAILED)
            r->outcome.kind = SMTP_DEFERRED;
}

/* Outcomes are in the recipients. */
static void settle(struct delivery *d)
{
    if (d->direct_ended) {
        d->direct_ended(d->owner, &d->attempt.mail.recipients[0].outcome);
        return;
    }
    if (attempt_is_fenced(&d->attempt))
        failures_defer(&d->attempt);
    if (!d->attempt.cluster)
        outages_settled(d->all->outages, &d->target);
    d->verdict = verdict_reach(&d->attempt, d->all->metrics);
    senders_settled(&d->all->senders, &d->attempt);
    d->state = DELIVERY_OVER;
    if (!d->verdict.notices) {
        d->all->events->over(d->owner, d->verdict.packed);
        return;
    }
    d->all->events->yields(d->owner);
    CRASH_MESSAGE(.hash = d->attempt.i.hash);
    if (d->body.bytes || crash_message_is_blocked())
        notice_begin(d);
    else
        queue_body_read(&d->body, &d->attempt.i.hash, d->attempt.i.size, BODY_FOR_NOTICE, notice_body_got);
}

/* The same for every recipient that has no outcome yet. */
static void settle_all(struct delivery *d, const struct smtp_outcome *o)
{
    rcpt_batch_finish(&d->batch, o);
    settle(d);
}

static bool must_stop(const struct delivery *d)
{
    return attempt_must_stop(&d->attempt) || (d->batch.sent && clock_steady_ms() > d->commit_by_ms);
}

/* Ends the attempt although recipients are left, which are due again at once. What was delivered must be committed. */
static void interrupt(struct delivery *d)
{
    struct smtp_outcome o;
    if (!d->batch.sent) {
        give_back_for(d, 0);
        return;
    }
    d->attempt.unfinished = true;
    outcome_set(&o, SMTP_DEFERRED, "4.5.3", "left for the next attempt, which follows at once");
    settle_all(d, &o);
}

/* ---- destinations that throttle ---- */

static void backoff_count(struct delivery *d, const struct smtp_outcome *reply)
{
    const bool of_sender = refusal_classify(reply) == REFUSAL_SENDER;
    const uint64_t key = of_sender ? d->sender_key : d->backoff_key;
    int64_t ms = d->attempt.cluster ? 0 : backoff_refused(&d->all->backoffs, key, reply, clock_steady_ms());
    d->pushed_back |= ms > 0 && !of_sender;
    if (ms && of_sender)
        log_event(LOG_WARN, "destination throttles a sender", LOG_S("destination", d->target.domain),
                  LOG_B("from", d->attempt.i.sender), LOG_S("reply", reply->text), LOG_I("pause_ms", ms));
    else if (ms)
        log_event(LOG_WARN, "destination throttles", LOG_S("destination", d->target.domain),
                  LOG_S("reply", reply->text), LOG_I("pause_ms", ms));
}

/* Ends the attempt, which is repeated after wait_ms, or by the retry schedule if that is 0. A pause must not use up the schedule: it
 * counts as an attempt only if it is the first, so that the queue shows the reason, or if there is something to commit or to tell. */
static void pause_settle(struct delivery *d, int64_t wait_ms, const struct smtp_outcome *o)
{
    struct attempt *a = &d->attempt;
    const bool was_answered = d->crowded_until_ms ? rcpt_batch_has_result(&d->batch) : d->batch.mail.n > 0;
    a->pause_ms = wait_ms;
    if (wait_ms == 0 || a->number <= 1 || d->direct_ended || was_answered ||
        queue_is_expired(ground_time_ms(a->ground), a->i.expires_ms) ||
        queue_notice_delayed(&a->ground->plan.settings.schedule, a->mail.recipients[0].notify, a->warned,
                             a->i.received_ms, a->begun_ms))
        settle_all(d, o);
    else
        give_back_for(d, wait_ms);
}

/* The wait of mail that a host had no connection for, which doubles with its age. 0: it follows the retry schedule, as after a 421
 * greeting that lasts and does not name a connection limit. */
static int64_t connection_pause_ms(const struct delivery *d, const struct smtp_outcome *o)
{
    const struct attempt *a = &d->attempt;
    const int64_t age = ground_time_ms(a->ground) - a->i.received_ms;
    const int64_t wait = age < BACKOFF_FIRST_MS ? BACKOFF_FIRST_MS : age < BACKOFF_MAX_MS ? age : BACKOFF_MAX_MS;
    const bool is_refused = refusal_classify(d->batch.busy.code ? &d->batch.busy : o) == REFUSAL_CONNECTIONS ||
                            (!d->had_session && o->code == 421 && age < BACKOFF_MAX_MS);
    return is_refused && !a->cluster && wait < a->ground->plan.settings.schedule.waits_ms[0] ? wait : 0;
}

/* True: the destination is paused, for all mail or for this sender's. The attempt is over, and is repeated when the pause ends. */
static bool backoff_settle(struct delivery *d)
{
    const struct backoffs *b = &d->all->backoffs;
    const int64_t now = clock_steady_ms();
    const uint64_t key = backoff_left_ms(b, d->backoff_key, now) ? d->backoff_key : d->sender_key;
    struct smtp_outcome o;
    if (!backoff_is_paused(b, key, now, &o))
        return false;
    if (pool_conn(&d->user))
        pool_release(&d->user);
    pause_settle(d, backoff_left_ms(b, key, now), &o);
    return true;
}

/* ---- where to ---- */

static void connect_host(struct delivery *d, bool fresh)
{
    const struct route *r = &d->target.route;
    struct pool_key key = {.address = d->attempt.address,
                           .source = d->target.source,
                           .ehlo = d->target.ehlo,
                           .name = d->target.known_as,
                           .user = r->user,
                           .password = r->password,
                           .oauth = r->oauth,
                           .tls = d->target.tls,
                           .tlsa = d->target.tlsa,
                           .domain = d->target.domain};
    if (d->attempt.cluster) {
        const struct store_queue_item *i = &d->attempt.i;
        bool is_submitted = !attempt_is_forward(&d->attempt) && (i->account || (i->flags & QUEUE_RELAYED));
        key.cluster = d->attempt.cluster;
        key.preamble = is_submitted ? SMTP_LINK_SUBMITTED : SMTP_LINK_QUEUED;
    }
    d->state = DELIVERY_CONNECTING;
    pool_use(&d->all->pool, &d->user, &key, fresh);
}

static void next_try(struct delivery *d, const struct smtp_outcome *trouble)
{
    d->state = DELIVERY_TARGET;
    target_trouble(&d->target, trouble);
    target_next(&d->target);
}

static void target_use(struct target *t)
{
    struct delivery *d = container_of(t, struct delivery, target);
    d->attempt.tls[0] = 0;
    d->spent_after = 0;
    d->backoff_key = backoff_key(t->domain, t->route.port, t->source);
    d->sender_key =
        backoff_sender_key(d->backoff_key, domain_part(d->attempt.i.sender), attempt_is_forward(&d->attempt));
    rcpt_batch_host(&d->batch);
    if (!backoff_settle(d))
        connect_host(d, false);
}

static void target_end(struct target *t, const struct smtp_outcome *o)
{
    struct delivery *d = container_of(t, struct delivery, target);
    if (!o) {
        interrupt(d);
        return;
    }
    d->pushed_back |= !d->had_session;
    if (!d->had_session && !d->attempt.cluster)
        outages_unreachable(d->all->outages, t);
    if (!d->batch.sent)
        backoff_count(d, &d->batch.busy);
    pause_settle(d, connection_pause_ms(d, o), o);
}

static const struct target_events target_events = {target_use, target_end};

/* ---- its connection, and the message ---- */

/* Its sender's window may shorten the next transaction, or delay it. A paused sender's mail goes back to the queue. */
static void transaction_begin(struct delivery *d)
{
    struct smtp_outcome o;
    struct smtp_client_mail *mail = rcpt_batch_next(&d->batch);
    const enum share_verdict verdict = senders_admit(&d->all->senders, &d->share, &d->batch);
    d->state = verdict == SENDER_MAY_SEND ? DELIVERY_SENDING : DELIVERY_BODY;
    if (verdict == SENDER_MAY_SEND && senders_is_submitted(&d->attempt)) {
        feedback_id_write(d->attempt.ground->services->replication, &d->attempt.i, mail, &d->front);
        mail->front = buf_slice(&d->front);
    }
    if (verdict == SENDER_MAY_SEND)
        queue_conn_send(pool_conn(&d->user), mail);
    if (verdict != SENDER_PAUSED)
        return;
    pool_release(&d->user);
    d->attempt.unfinished = true;
    d->attempt.pause_ms = SENDER_AGAIN_MS;
    outcome_set(&o, SMTP_DEFERRED, "4.7.0", "not tried yet: sending is paused or suspended for this account");
    if (rcpt_batch_has_result(&d->batch))
        settle_all(d, &o);
    else
        give_back_for(d, SENDER_AGAIN_MS);
}

static void send_now(struct delivery *d)
{
    CRASH_MESSAGE(.hash = d->attempt.i.hash);
    struct queue_body *out = queue_body_outgoing(&d->body);
    if (!d->attempt.mail.body && attempt_sender_rewrite(&d->attempt, bytes_slice(d->body.bytes)) != 0) {
        pool_release(&d->user);
        interrupt(d);
        return;
    }
    rewrite_envelope(&d->rewritten, &d->attempt, &d->target.route, bytes_slice(d->body.bytes));
    d->attempt.mail.body = d->rewritten.bytes ? d->rewritten.bytes : out->bytes;
    d->attempt.mail.skip = d->rewritten.bytes ? 0 : d->attempt.i.skip;
    d->attempt.mail.rest = !out->rest.n ? NULL : d->rewritten.bytes ? &d->rewritten.rest : &out->rest;
    d->attempt.mail.eight = (d->attempt.i.flags & QUEUE_8BIT) && !queue_body_is_7bit(&d->body);
    buf_set(&d->front, d->attempt.old_server_field);
    buf_append_slice(&d->front, d->attempt.loop_fields);
    buf_append_slice(&d->front, d->attempt.redirect_field);
    buf_append_slice(&d->front, buf_slice(&d->signing.fields));
    d->attempt.mail.front = buf_slice(&d->front);
    attempt_age_update(&d->attempt);
    transaction_begin(d);
}

static void body_more(struct queue_body *b, int status)
{
    struct delivery *d = container_of(b, struct delivery, body);
    if (d->state != DELIVERY_SENDING)
        return; /* that host has gone */
    if (status)
        queue_conn_cut(pool_conn(&d->user), status, "the message is temporarily unreadable");
    else
        queue_conn_more(pool_conn(&d->user));
}

/* What an alias sends on for a stranger says in From what it likes. */
static bool may_sign(const struct delivery *d)
{
    if (d->target.route.dkim == ROUTE_DKIM_NONE)
        return false;
    if (attempt_is_forward(&d->attempt))
        return rewrite_author(&d->attempt, &d->target.route).n > 0;
    return d->attempt.i.account != 0 || (d->attempt.i.flags & (QUEUE_NOTICE | QUEUE_REPORT | QUEUE_RELAYED));
}

/* True: it takes a while, and message_ready follows. */
static bool sign_first(struct delivery *d)
{
    if (d->is_signed)
        return false;
    struct queue_body *out = queue_body_outgoing(&d->body);
    const uint8_t *hash = out->rest.n ? out->dkim_hash : NULL;
    d->is_signed = true;
    d->signing.wanted = d->target.route.dkim;
    d->signing.time_ms = d->attempt.cluster ? d->attempt.i.received_ms : 0; /* its retries must be identical */
    d->signing.only_for = d->attempt.i.flags & QUEUE_ADOPTED ? &d->attempt.domain : NULL;
    rewrite_header(&d->rewritten, &d->attempt, &d->target.route, out);
    if (!may_sign(d))
        return false;
    if (d->rewritten.bytes ||
        attempt_is_forward(&d->attempt)) /* only for the new From, never for the sender's domain */
        return d->rewritten.bytes &&
               signing_begin(&d->signing, bytes_slice(d->rewritten.bytes), hash, SLICE_LITERAL(""));
    return signing_begin(&d->signing, slice_from(bytes_slice(out->bytes), d->attempt.i.skip), hash,
                         d->attempt.i.sender);
}

static void body_got(struct queue_body *b, int status);

/* Converts the message for the host, then signs it. True: it takes a while, and message_ready follows. */
static bool prepare_first(struct delivery *d)
{
    CRASH_MESSAGE(.hash = d->attempt.i.hash);
    enum queue_body_adapted adapted = BODY_SAME;
    if (!d->attempt.mail.binary)
        adapted = queue_body_adapt(&d->body, &d->attempt.i.hash, d->attempt.i.skip, d->seven_bit,
                                   may_sign(d) ? BODY_TO_SIGN : BODY_TO_SEND, body_got);
    d->is_signed &= adapted == BODY_SAME;
    return adapted == BODY_CONVERTING || sign_first(d);
}

static void message_ready(struct delivery *d, int status)
{
    struct smtp_outcome o;
    bool connected = pool_conn(&d->user) != NULL, stop = must_stop(d);
    if (connected && (status || stop))
        pool_release(&d->user);
    if (status) {
        outcome_set(&o, SMTP_DEFERRED, "4.3.0", "the message is temporarily unreadable: %s", err_text(status));
        settle_all(d, &o);
    } else if (stop) {
        interrupt(d);
    } else if (!connected) { /* the host did not wait for it */
        connect_host(d, true);
    } else {
        send_now(d);
    }
}

static void body_got(struct queue_body *b, int status)
{
    struct delivery *d = container_of(b, struct delivery, body);
    if (status || !prepare_first(d))
        message_ready(d, status);
}

static void message_signed(struct signing *s, int status)
{
    message_ready(container_of(s, struct delivery, signing), status);
}

static void share_resumed(struct sender_share *share)
{
    message_ready(container_of(share, struct delivery, share), 0);
}

static void connected(struct pool_user *u, bool reused)
{
    struct delivery *d = container_of(u, struct delivery, user);
    const char *fault, *why;
    d->had_session = true;
    if (!d->attempt.cluster)
        outages_connected(d->all->outages, &d->target);
    if (backoff_settle(d)) /* the pause began while it waited for the connection */
        return;
    d->reused = reused;
    d->state = DELIVERY_BODY;
    snprintf(d->attempt.tls, sizeof d->attempt.tls, "%.100s%s", queue_conn_tls(pool_conn(u)),
             d->target.by_policy ? " (MTA-STS)" : "");
    fault = queue_conn_fault(pool_conn(u), &why);
    target_tell(&d->target, fault, why);
    d->seven_bit = (d->attempt.i.flags & QUEUE_8BIT) && !queue_conn_offers_8bit(pool_conn(u));
    if (d->body.bytes && !prepare_first(d))
        send_now(d);
    else if (!d->body.bytes)
        queue_body_read(&d->body, &d->attempt.i.hash, d->attempt.i.size, may_sign(d) ? BODY_TO_SIGN : BODY_TO_SEND,
                        body_got);
}

static void parked(struct pool_user *u)
{
    struct delivery *d = container_of(u, struct delivery, user);
    if (!d->direct_ended)
        d->all->events->yields(d->owner);
}

static void failed(struct pool_user *u, enum queue_conn_trouble t, const struct smtp_outcome *o)
{
    struct delivery *d = container_of(u, struct delivery, user);
    if (d->state == DELIVERY_CONNECTING)
        target_tell(&d->target, u->fault, u->fault_why);
    if (d->state == DELIVERY_BODY)
        return; /* it is on its way, and is waited for */
    sender_share_end(&d->share);
    if (t == QUEUE_CONN_REFUSED && refusal_classify(o) == REFUSAL_THROTTLE)
        backoff_count(d, o);
    if (must_stop(d))
        interrupt(d);
    else if (t == QUEUE_CONN_TLS && d->target.tls == SMTP_TLS_MAY)
        connect_host(d, true); /* in plaintext now: better than not at all where nothing was promised */
    else
        next_try(d, o);
}

/* ---- the last moment ---- */

static void withhold(struct delivery *d, const char *why)
{
    d->withheld = true;
    log_event(LOG_WARN, "delivery withheld", LOG_U("item", d->attempt.item), LOG_B("id", d->attempt.i.session),
              LOG_S("why", why));
    queue_conn_withhold(pool_conn(&d->user), why);
}

/* Once the host has said 250 the mail is out: a node that others take for dead must not go that far, or it would be
 * delivered twice. */
static bool confirm_try(struct delivery *d)
{
    if (!touch_is_recent(&d->all->touch)) {
        if (clock_steady_ms() < d->confirm_until_ms)
            return false;
        withhold(d, "no contact with the cluster");
    } else if (!attempt_is_ours(&d->attempt)) {
        withhold(d, "this node no longer holds the delivery lease");
    } else if (attempt_is_fenced(&d->attempt)) {
        withhold(d, "its domain is moving to another cluster");
    } else {
        d->state = DELIVERY_SENDING;
        queue_conn_commit(pool_conn(&d->user));
    }
    return true;
}

static void confirm(struct pool_user *u)
{
    struct delivery *d = container_of(u, struct delivery, user);
    if (d->direct_ended) { /* it has no lease to lose */
        queue_conn_commit(pool_conn(u));
        return;
    }
    d->state = DELIVERY_CONFIRM;
    d->confirm_until_ms = clock_steady_ms() + TOUCH_WAIT_MS;
    if (!confirm_try(d))
        list_append(&d->all->confirming, &d->confirming);
}

void deliveries_tick(struct deliveries *all)
{
    if (all->ground->draining) /* its news must be on the way before the runner ends */
        senders_tick(&all->senders);
    while (!list_empty(&all->confirming)) {
        struct delivery *d = container_of(all->confirming.next, struct delivery, confirming);
        list_remove(&d->confirming);
        if (!confirm_try(d)) {
            list_append(all->confirming.next, &d->confirming); /* first again */
            return;                                            /* it waits for longest: the others wait on, too */
        }
    }
}

static void touched(struct touch *t)
{
    deliveries_tick(container_of(t, struct deliveries, touch));
}

/* ---- the host's last word ---- */

static void withheld(struct delivery *d)
{
    if (attempt_is_ours(&d->attempt))
        interrupt(d);
    else
        d->all->events->lost(d->owner);
}

/* True: the host has too many of our connections, so the recipients that it deferred wait for one of the others. */
static bool connection_wait(struct delivery *d)
{
    if (refusal_classify(&d->batch.busy) != REFUSAL_CONNECTIONS)
        return false;
    d->pushed_back = true;
    if (!d->crowded_until_ms)
        d->crowded_until_ms = clock_steady_ms() + CROWDED_MS;
    if (clock_steady_ms() > d->crowded_until_ms || !pool_limit_lower(&d->user, d->target.route.host != NULL) ||
        d->withheld || must_stop(d))
        return false;
    d->batch.busy.code = 0;
    rcpt_batch_host(&d->batch);
    pool_abandon(&d->user);
    connect_host(d, false);
    return true;
}

/* True: the host may have refused the length of our SRS address, and the transaction is repeated with a shorter sender. */
static bool sender_retry(struct delivery *d, bool again)
{
    for (size_t i = 0; i < d->batch.mail.n; i++)
        if (!refusal_may_be_long_sender(&d->batch.recipients[i].outcome))
            return false;
    if (!attempt_sender_shorten(&d->attempt, bytes_slice(d->body.bytes)))
        return false;
    if (again)
        message_ready(d, 0);
    else
        connect_host(d, true);
    return true;
}

/* A refusal was due to the session's length if a new connection takes the same mail. */
static void session_limit_learn(struct delivery *d)
{
    if (d->spent_after && !d->batch.repeated && d->batch.recipients[0].outcome.kind == SMTP_DELIVERED)
        pool_mails_limit_set(&d->user, d->spent_after);
    d->spent_after = d->batch.repeated ? d->user.mails - 1 : 0;
}

static void done(struct pool_user *u, bool again)
{
    struct delivery *d = container_of(u, struct delivery, user);
    list_remove(&d->confirming);
    senders_answered(&d->share, &d->batch);
    if (sender_retry(d, again))
        return;
    bool was_sent = d->batch.sent;
    enum rcpt_batch_step step = rcpt_batch_answered(&d->batch, again, d->reused);
    session_limit_learn(d);
    if (d->batch.sent && !was_sent) {
        d->commit_by_ms = clock_steady_ms() + UNCOMMITTED_MS;
        backoff_delivered(&d->all->backoffs, d->backoff_key, clock_steady_ms());
        backoff_delivered(&d->all->backoffs, d->sender_key, clock_steady_ms());
    }
    if (step == BATCH_THROTTLED) /* before a waiting delivery gets the connection */
        backoff_count(d, &d->batch.busy);
    if (step == BATCH_MORE && !must_stop(d)) {
        d->reused = true;
        send_now(d);
        return;
    }
    if (step == BATCH_NEXT_HOST && connection_wait(d))
        return;
    if (again && step == BATCH_RECONNECT) /* the host accepts no more on this connection */
        pool_abandon(u);
    else if (again)
        pool_release(u);
    if (d->withheld) {
        withheld(d);
    } else if (step == BATCH_DONE || step == BATCH_THROTTLED) {
        settle(d);
    } else if (must_stop(d)) {
        interrupt(d);
    } else if (step == BATCH_RECONNECT) {
        connect_host(d, true);
    } else {
        d->state = DELIVERY_TARGET;
        target_after_session(&d->target, d->batch.source_refused);
    }
}

static const struct pool_events pool_events = {parked, connected, confirm, done, failed};

/* ---- stopping, and what takes too long ---- */

bool delivery_is_parked(const struct delivery *d)
{
    return pool_is_parked(&d->user);
}

bool delivery_met_pushback(const struct delivery *d)
{
    return d->pushed_back && !d->attempt.cluster;
}

void delivery_cut(struct delivery *d)
{
    struct queue_conn *c = pool_conn(&d->user);
    if (d->state == DELIVERY_OVER)
        return;
    d->attempt.is_cut = true;
    if (c) {
        queue_conn_cut(c, ERR_CANCELED, "the node is shutting down");
    } else if (d->state != DELIVERY_BODY) {
        target_cancel(&d->target);
        pool_unpark(&d->user);
        interrupt(d);
    }
}

bool delivery_cut_overdue(struct delivery *d)
{
    struct queue_conn *c = pool_conn(&d->user);
    if (d->batch.sent && must_stop(d) && (d->state == DELIVERY_TARGET || d->state == DELIVERY_CONNECTING)) {
        target_cancel(&d->target);
        pool_abandon(&d->user);
        interrupt(d);
        return true;
    }
    if (!c || d->state == DELIVERY_OVER || !attempt_is_overdue(&d->attempt))
        return false;
    queue_conn_cut(c, ERR_TIMEOUT, "delivery timed out");
    return true;
}

/* ---- life ---- */

struct delivery *delivery_new(struct deliveries *all, uint64_t item, uint32_t leg, uint32_t attempt, struct bytes *kept,
                              void *owner)
{
    struct delivery *d = mem_zalloc(sizeof *d);
    d->all = all;
    d->owner = owner;
    attempt_init(&d->attempt, all->ground, item, leg, attempt);
    target_init(&d->target, &d->attempt, all->dns, &all->policies, &all->tally, &all->tokens, &target_events);
    pool_user_init(&d->user);
    queue_body_init(&d->body, &all->bodies, kept, body_more);
    signing_init(&d->signing, all->ground, all->dns, all->keys, message_signed);
    list_init(&d->confirming);
    list_init(&d->share.link);
    d->share.resume = share_resumed;
    return d;
}

/* One too many just now: it waits in the queue, and mail that comes in for there goes there at once. */
static void cap_reached(struct delivery *d)
{
    struct queue_room *room = &d->all->ground->plan.room;
    int64_t wait;
    caps_left(&d->caps, d->all->ground, &wait);
    caps_hold(d->all->ground, d->attempt.destination, d->attempt.i.received_ms);
    atomic_store(&room->held[queue_room_place(d->attempt.destination)], true);
    d->all->capped = true;
    give_back_for(d, wait > CAPPED_MS ? wait : CAPPED_MS);
}

static bool cap_take(struct delivery *d, const struct route *r)
{
    struct ground *g = d->all->ground;
    const struct attempt_source *pool = d->attempt.sources;
    const char *source = attempt_route(&d->attempt)->source;
    if (d->attempt.pool.n > 0)
        caps_find(&d->caps, g, r, pool[ROUTE_IPV4].address, pool[ROUTE_IPV6].address);
    else
        caps_find(&d->caps, g, r, source ? source : g->hostname, NULL);
    return caps_take(&d->caps, g);
}

/* The same outcome for all recipients, without asking a host. */
static void settle_untried(struct delivery *d, enum smtp_outcome_kind kind, const char *enhanced, const char *text)
{
    struct smtp_outcome o;
    outcome_set(&o, kind, enhanced, "%s", text);
    rcpt_batch_init(&d->batch, &d->attempt);
    settle_all(d, &o);
}

/* The mail goes to a node that has an address of its pool. While none has, it waits for half its age, and expires as usual. */
static void source_wait(struct delivery *d)
{
    struct attempt *a = &d->attempt;
    struct smtp_outcome o;
    if (ground_pool_is_served(a->ground, a->pool)) {
        give_back_for(d, 0);
        return;
    }
    const int64_t wait = NO_SOURCE_MIN_MS + llabs(ground_time_ms(a->ground) - a->i.received_ms) / 2;
    outcome_set(&o, SMTP_DEFERRED, "4.3.5", "no node can send from an address of the pool %.*s", (int)a->pool.n,
                (const char *)a->pool.p);
    outages_pool_unserved(d->all->outages, a->pool);
    rcpt_batch_init(&d->batch, a);
    pause_settle(d, wait < NO_SOURCE_MAX_MS ? wait : NO_SOURCE_MAX_MS, &o);
}

/* A copy for a full account is delivered by release.h, so an attempt only decides whether to give up. The reply names nobody. */
static void local_settle(struct delivery *d)
{
    const struct store_queue_item *i = &d->attempt.i;
    static const char text[] =
        "a mailbox of this address is full; copies for any other mailboxes or forwarding addresses are not affected";
    if (i->expires_ms <= i->received_ms || queue_is_expired(ground_time_ms(d->all->ground), i->expires_ms))
        settle_untried(d, SMTP_FAILED, "5.2.2", text);
    else
        settle_untried(d, SMTP_DEFERRED, "4.2.2", text);
}

/* A journal report that waits for an archive, or for one that has been removed since, goes to the present archive. False: the item
 * is not such a report. */
static bool report_settle(struct delivery *d)
{
    struct attempt *a = &d->attempt;
    struct store_view *v;
    struct store_account archive;
    if (!(a->i.flags & QUEUE_JOURNAL) || !slice_istarts(a->destination, SLICE_LITERAL(WAITING_PREFIX)))
        return false;
    if (store_view_open(a->ground->services->store, &v)) {
        give_back_for(d, 0);
        return true;
    }
    struct letter *l = arena_alloc(&a->arena, sizeof *l);
    *l = (struct letter){.id = arena_str(&a->arena, a->i.session), .now_ms = a->i.received_ms};
    bool is_orphan = store_account_get(v, waiting_account(a->destination), &archive) != 0;
    if (is_orphan && letter_to(l, v, setting_value(v, SETTING_JOURNAL_TO)))
        a->report = letter_pack_original(l, &a->i, &a->arena);
    store_view_close(&v);
    if (a->report && a->report->enqueue) {
        a->report->enqueue->flags |= QUEUE_NOTICE | QUEUE_JOURNAL;
        a->report->enqueue->expires_ms = INT64_MAX;
    }
    if (a->report)
        settle_untried(d, SMTP_DELIVERED, "2.0.0", "handed to the archive");
    else if (is_orphan) /* a failed report stays queued, and the operator is told */
        settle_untried(d, SMTP_FAILED, "5.2.0", "the archive (journal.to) is full, locked or missing");
    return is_orphan;
}

static bool quarantine_has_expired(const struct delivery *d)
{
    const struct store_queue_item *i = &d->attempt.i;
    return (i->flags & QUEUE_QUARANTINED) &&
           (i->expires_ms <= i->received_ms || i->expires_ms <= ground_time_ms(d->all->ground));
}

/* Such as mail for a paired cluster, or for an old server. The domain's name may be a stranger's by now. */
static bool destination_is_gone(struct attempt *a)
{
    AUTO_VIEW v = nullptr;
    return store_view_open(a->ground->services->store, &v) == 0 &&
           store_domain_was_freed(v, a->destination, a->i.received_ms);
}

static void delayed_done(struct attempt *a, bool has_outcomes)
{
    struct delivery *d = container_of(a, struct delivery, attempt);
    d->delayed = NULL;
    if (has_outcomes) {
        rcpt_batch_init(&d->batch, a);
        settle(d);
    } else if (attempt_is_ours(a)) {
        give_back_for(d, DELAYED_AGAIN_MS);
    } else {
        d->all->events->lost(d->owner);
    }
}

/* Routes and outbound rate limits apply to the item that it becomes. */
static void delayed_submit(struct delivery *d)
{
    d->state = DELIVERY_BODY; /* which is not cut short */
    if (d->attempt.i.canceled || d->attempt.i.held)
        give_back_for(d, 0);
    else
        d->delayed = delayed_begin(&d->attempt, delayed_done);
}

void delivery_begin(struct delivery *d)
{
    struct queue_plan *p = &d->all->ground->plan;
    enum attempt_lease lease = attempt_load(&d->attempt);
    if (lease == ATTEMPT_LOST) {
        d->all->events->lost(d->owner);
        return;
    }
    if (attempt_is_fenced(&d->attempt)) {
        give_back_for(d, 0);
        return;
    }
    if (report_settle(d))
        return;
    if (d->attempt.i.flags & QUEUE_LOCAL) {
        local_settle(d);
        return;
    }
    if (d->attempt.i.flags & QUEUE_DELAYED) {
        delayed_submit(d);
        return;
    }
    if (quarantine_has_expired(d)) {
        settle_untried(d, SMTP_FAILED, "5.7.1",
                       "not forwarded: suspected spam or a mail loop, and its quarantine has ended");
        return;
    }
    if (destination_is_gone(&d->attempt)) {
        settle_untried(d, SMTP_FAILED, "5.7.18", "the recipient's domain was removed while the message was queued");
        return;
    }
    struct slice to = d->attempt.destination;
    const struct route *route = route_find(p->settings.routes, to);
    bool held = route->hold;
    if (held)
        atomic_store(&p->room.held[queue_room_place(to)], true);
    if (lease == ATTEMPT_SHORT || held) {
        give_back_for(d, 0); /* waited here for too long; or stays where it is, as held routes are not leased */
        return;
    }
    /* A message that has crashed a node can be neither signed nor converted. It waits until the block is lifted, or bounces. */
    if (crash_blocks_message(&d->attempt.i.hash)) {
        settle_untried(d, SMTP_DEFERRED, "4.3.0", "the message is blocked after a server error");
        return;
    }
    if (attempt_lacks_source(&d->attempt)) {
        source_wait(d);
        return;
    }
    if (senders_is_paused(&d->all->senders, &d->attempt)) {
        give_back_for(d, SENDER_AGAIN_MS);
        return;
    }
    if (!d->attempt.cluster && !cap_take(d, route)) {
        cap_reached(d);
        return;
    }
    touch_is_recent(&d->all->touch); /* asked for early, it is there when it is wanted */
    rcpt_batch_init(&d->batch, &d->attempt);
    target_start(&d->target);
}

void delivery_begin_direct(struct delivery *d, struct slice recipient, delivery_direct_ended *ended)
{
    d->direct_ended = ended;
    attempt_load_direct(&d->attempt, recipient, bytes_slice(d->body.bytes));
    if (route_find(d->all->ground->plan.settings.routes, d->attempt.destination)->hold) {
        settle_untried(d, SMTP_DEFERRED, "4.3.2", "the route is on hold (queue.routes)");
    } else {
        rcpt_batch_init(&d->batch, &d->attempt);
        target_start(&d->target);
    }
}

bool delivery_renew(struct delivery *d)
{
    return d->notice && notice_renew(d->notice);
}

void delivery_committed(struct delivery *d, uint64_t voters)
{
    notice_keep(&d->notice, voters);
}

void delivery_free(struct delivery **dp)
{
    struct delivery *d = PTR_TAKE(*dp);
    if (!d)
        return;
    if (!d->batch.sent)
        caps_back(&d->caps, d->all->ground);
    delayed_abandon(&d->delayed);
    target_cancel(&d->target);
    pool_unpark(&d->user);
    list_remove(&d->confirming);
    sender_share_end(&d->share);
    notice_free(&d->notice);
    signing_close(&d->signing);
    bytes_unref(&d->rewritten.bytes);
    buf_close(&d->front);
    queue_body_close(&d->body);
    attempt_close(&d->attempt);
    mem_free(d);
}

int deliveries_open(struct deliveries *all, struct ground *g, const struct deliveries_config *c, struct err_detail *e)
{
    *all = (struct deliveries){.ground = g, .events = c->events, .touch = {.ground = g, .came = touched}};
    list_init(&all->confirming);
    list_init(&all->direct);
    queue_bodies_init(&all->bodies, g);
    all->outages = outages_new(all);
    all->keys = keyring_new();
    policies_open(&all->policies, g);
    tally_open(&all->tally);
    senders_open(&all->senders, g);
    int r = pool_open(&all->pool, g, &pool_events, c->ca_file, e);
    if (r == 0)
        r = dns_new(&g->loop.uv, &(struct dns_config){.servers = c->resolvers, .validates = c->dnssec, .watched = true},
                    &all->dns, e);
    all->policies.dns = all->tally.dns = all->dns;
    all->policies.tls = all->pool.tls_verify;
    all->tokens =
        (struct tokens){.ground = g, .dns = all->dns, .http = all->policies.http, .trust = all->pool.tls_verify};
    list_init(&all->tokens.all);
    if (r == 0)
        all->metrics = queue_metrics_new(c->metrics, &all->bodies);
    return r;
}

void deliveries_close(struct deliveries *all)
{
    outages_clear(all->outages);
    pool_close(&all->pool);
    tokens_close(&all->tokens);
    policies_close(&all->policies);
    tally_close(&all->tally);
    senders_close(&all->senders);
    dns_free(&all->dns);
}

void deliveries_free(struct deliveries *all)
{
    outages_free(&all->outages);
    pool_free(&all->pool);
    queue_metrics_free(&all->metrics);
    keyring_free(&all->keys);
}

void deliveries_tick_slow(struct deliveries *all)
{
    AUTO_VIEW v = nullptr;
    outages_tick(all->outages);
    pool_tick(&all->pool);
    tokens_tick(&all->tokens);
    if (all->capped &&
        clock_steady_ms() - all->opened_ms > CAPPED_MS) { /* those that are held still are found out again */
        queue_room_open(&all->ground->plan.room);
        all->opened_ms = clock_steady_ms();
        all->capped = false;
    }
    if (store_view_open(all->ground->services->store, &v))
        return;
    queue_plan_refresh(&all->ground->plan, v);
    queue_metrics_refresh(all->metrics, v, ground_clock_ms(all->ground));
}

void deliveries_flush(struct deliveries *all)
{
    outages_retest(all->outages);
    pool_flush(&all->pool);
    memset(&all->backoffs, 0, sizeof all->backoffs);
    tokens_flush(&all->tokens);
    policies_flush(&all->policies);
    dns_flush(all->dns);
}
