/* The host of a submission session without a connection. On the request's coroutine. */
#include "node/frontend/jmap/send.h"

#include "node/core/runtime/address.h"
#include "node/frontend/jmap/internal.h"
#include "node/transport/outbound/queue/deliver/attempt.h"
#include "store/reference.h"

#include <stdio.h>

/* ---- the host ---- */

/* Only a wait for the session ends, not one for the blob. */
static void host_wake(struct session_host *h)
{
    struct jmap_sending *s = container_of(h, struct jmap_sending, smtp.host);
    if (s->is_waiting)
        frame_wake_post(jmap_frame(s->call));
    s->is_waiting = false;
}

static void host_wait(struct smtp_submit *smtp)
{
    struct jmap_sending *s = container_of(smtp, struct jmap_sending, smtp);
    s->is_waiting = true;
    (void)frame_wait(jmap_frame(s->call));
}

static int64_t host_now_ms(struct session_host *h)
{
    return replication_clock_ms(jmap_services(container_of(h, struct jmap_sending, smtp.host)->call)->replication);
}

static bool host_turn_over(struct session_host *h)
{
    (void)h; /* the request yields between pieces */
    return false;
}

/* ---- the write ---- */

static void recipients_pack(struct jmap_sending *s, Merlion__Submitted *out)
{
    const struct smtp_client_mail *mail = s->smtp.mail;
    struct arena *a = &s->call->arena;
    out->recipients = arena_alloc(a, mail->n * sizeof(Merlion__SubmittedRecipient *));
    for (size_t i = 0; i < mail->n; i++) {
        if (mail->recipients[i].outcome.kind != SMTP_DELIVERED)
            continue;
        struct smtp_submit_target target = smtp_submit_target(&s->smtp, out->n_recipients);
        Merlion__SubmittedRecipient *r = out->recipients[out->n_recipients++] = arena_alloc(a, sizeof *r);
        merlion__submitted_recipient__init(r);
        r->address = arena_str(a, mail->recipients[i].address);
        r->account = target.account;
        r->queued = target.is_remote;
    }
}

/* A submission is not taken for the retry of an equal one: ifInState is for that. The exception is a delayed message that may take
 * several commands, as it is repeated if its node dies between them. */
static int host_write(struct smtp_submit *smtp, struct write *w)
{
    struct jmap_sending *s = container_of(smtp, struct jmap_sending, smtp);
    Merlion__Submitted submitted = MERLION__SUBMITTED__INIT;
    struct mailstore_write write = {.w = *w, .object = s->object, .submitted = &submitted};
    submitted.item = s->item;
    submitted.attempt = s->attempt;
    recipients_pack(s, &submitted);
    write.w.identified = s->item && w->account_n > 1;
    s->status = jmap_write(s->call, &write);
    s->object_id = write.commands ? write.object_id : 0;
    s->needs_parts = write.needs_parts;
    memcpy(w->receipt, write.w.receipt, sizeof w->receipt);
    w->identified = write.w.identified;
    return s->status;
}

/* ---- the transaction ---- */

/* A delayed message is for those who had the addresses when it was scheduled. */
static bool recipient_send(struct jmap_sending *s, struct smtp_client_recipient *r)
{
    char text[ADDRESS_TEXT_MAX];
    struct store_queue_item item;
    struct store_view *v = jmap_view(s->call);
    if (!s->item || store_queue_item(v, s->item, &item) != 0)
        return smtp_submit_recipient(&s->smtp, r);
    struct smtp_client_recipient now = *r;
    const struct slice found = slice_str(address_to_find(v, r->address, text));
    struct slice address = found;
    if (!store_reference_follow(v, &s->call->arena, item.received_ms, &address)) {
        outcome_set(&r->outcome, SMTP_FAILED, "5.7.17", "the address was removed after the message was scheduled");
        return false;
    }
    now.address = slice_eq(address, found) ? r->address : address;
    const bool is_accepted = smtp_submit_recipient(&s->smtp, &now);
    r->outcome = now.outcome;
    return is_accepted;
}

static bool envelope_send(struct jmap_sending *s)
{
    struct smtp_client_mail *mail = s->smtp.mail;
    size_t accepted = 0;
    if (!smtp_submit_sender(&s->smtp))
        return false;
    for (size_t i = 0; i < mail->n && jmap_yield(s->call); i++)
        accepted += recipient_send(s, &mail->recipients[i]);
    return !jmap_failed(s->call) && (s->item ? accepted > 0 : accepted == mail->n);
}

static bool content_send(struct jmap_sending *s)
{
    smtp_submit_begin(&s->smtp, s->smtp.is_trial ? s->header.n : s->blob.body.size);
    if (s->smtp.is_trial)
        (void)smtp_submit_feed(&s->smtp, s->header);
    else
        (void)jmap_blob_read(s->call, &s->blob, smtp_submit_feed, &s->smtp);
    return s->smtp.refusal == SUBMIT_ACCEPTED;
}

/* One connection may send many messages, and each needs a transaction id of its own. */
static struct session_peer peer_of(struct jmap_call *c)
{
    struct session_peer peer = jmap_client(c)->session->peer;
    uint64_t random;
    random_bytes(&random, sizeof random);
    snprintf(peer.id, sizeof peer.id, "j%015llx", (unsigned long long)(random >> 4));
    return peer;
}

bool jmap_send(struct jmap_call *c, struct jmap_sending *s)
{
    struct session_peer peer = peer_of(c);
    s->call = c;
    s->smtp.host = (struct session_host){
        .wake = host_wake, .released = host_wake, .now_ms = host_now_ms, .turn_over = host_turn_over};
    s->smtp.wait = host_wait;
    s->smtp.write = host_write;
    smtp_submit_open(&s->smtp, jmap_backend(c), &peer, jmap_limits(c), jmap_user(c), jmap_user_address(c), "jmap");
    bool is_accepted = envelope_send(s) && content_send(s);
    if (is_accepted && !s->smtp.is_trial)
        counter_add(jmap_context_of(c)->server->sent, 1);
    smtp_submit_close(&s->smtp);
    return is_accepted;
}
