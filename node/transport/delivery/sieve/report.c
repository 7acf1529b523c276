/* What became of a plan: the rejections for the session, the metrics, the log, and the lines of `mailctl trace`. On the session's
 * worker. */
#include "base/arena_take.h"
#include "node/transport/delivery/sieve/internal.h"

#include "node/transport/senders/impostor.h"
#include "base/log.h"
#include "protocol/backend_delivery.h"

struct report {
    struct sieve_delivery *d;
    struct buf events; /* struct notes_sieve_event */
    struct buf line;
};

static void event_add(struct report *r, const struct visit *v, struct notes_sieve_event event)
{
    event.target = v->target - r->d->first;
    event.plain = v->plain;
    buf_append(&r->events, &event, sizeof event);
}

static void line_add(struct report *r, const struct visit *v, struct slice subject, const char *outcome,
                     const char *detail)
{
    buf_set(&r->line, subject);
    if (outcome) {
        buf_append_str(&r->line, ": ");
        buf_append_str(&r->line, outcome);
    }
    buf_append_str(&r->line, detail ? detail : "");
    event_add(r, v,
              (struct notes_sieve_event){.account = v->account, .text = arena_copy(&r->d->arena, buf_slice(&r->line))});
}

static void copy_add(struct report *r, const struct visit *v, uint64_t account, uint64_t mailbox, uint32_t uid)
{
    if (uid)
        event_add(r, v, (struct notes_sieve_event){.account = account, .mailbox = mailbox, .uid = uid});
}

static const char *store_failure(int status)
{
    switch (status) {
    case ERR_NOTFOUND:
        return "no such mailbox";
    case ERR_INVALID:
        return "not a valid mailbox name";
    case ERR_DENIED:
        return "no right to add messages to this mailbox";
    case ERR_QUOTA:
        return "the mailbox is full";
    default:
        return err_text(status);
    }
}

static const char *send_failure(int status)
{
    switch (status) {
    case ERR_EXISTS:
        return SIEVE_ALREADY_ANSWERED;
    case ERR_BUSY:
        return "the recipient limit of the user (queue.rate, mailctl user limit) or of the domain is reached";
    case ERR_DENIED:
        return SIEVE_MAY_NOT_SEND;
    case ERR_NOTFOUND:
        return "no recipient accepted it";
    default:
        return err_text(status);
    }
}

static bool has_effects(const Merlion__Deliver *deliver, uint64_t account)
{
    for (size_t i = 0; i < deliver->n_sieve; i++)
        if (deliver->sieve[i]->account == account)
            return true;
    return false;
}

static void send_report(struct report *r, const struct visit *v, const struct visit_action *a)
{
    const Merlion__Deliver *deliver = v->effects->sends[a->send]->deliver;
    const Merlion__Result *sent = v->result->sends[a->send];
    if (sent->status) {
        line_add(r, v, a->text, "not sent: ", send_failure(sent->status));
        return;
    }
    line_add(r, v, a->text, a->kind == SIEVE_REJECT ? "rejection notice sent" : "sent", NULL);
    for (size_t i = 0; i < deliver->n_accounts && i < sent->n_account_uid; i++)
        if (!has_effects(deliver, deliver->accounts[i]))
            copy_add(r, v, deliver->accounts[i], i < sent->n_account_mailbox ? sent->account_mailbox[i] : 0,
                     sent->account_uid[i]);
}

/* Two actions may name the same mailbox, which gets one copy. */
static bool is_listed(const Merlion__SieveResult *result, const Merlion__SieveStored *copy, size_t before)
{
    for (size_t i = 0; i < before; i++)
        if (result->stores[i]->mailbox == copy->mailbox && result->stores[i]->uid == copy->uid)
            return true;
    return false;
}

static void action_report(struct report *r, const struct visit *v, const struct visit_action *a)
{
    const Merlion__SieveResult *result = v->result;
    if (a->send >= 0 && (size_t)a->send < result->n_sends) {
        send_report(r, v, a);
    } else if (a->store >= 0 && (size_t)a->store < result->n_stores && result->stores[a->store]->waits) {
        line_add(r, v, a->text, "waits in the queue: ", store_failure(ERR_QUOTA));
    } else if (a->store >= 0 && (size_t)a->store < result->n_stores) {
        const Merlion__SieveStored *copy = result->stores[a->store];
        const char *outcome = a->confined ? FORGERY_KEPT : NULL;
        line_add(r, v, a->text, copy->status ? "failed: " : outcome, copy->status ? store_failure(copy->status) : NULL);
        if (!is_listed(result, copy, (size_t)a->store))
            copy_add(r, v, v->account, copy->mailbox, copy->uid);
    } else if (a->covered) {
        line_add(r, v, a->text, "not sent again: the recipient gets it already", NULL);
    } else if (!a->note) {
        line_add(r, v, a->text, NULL, NULL);
    } else if (a->failed && a->kind == SIEVE_REJECT) {
        line_add(r, v, a->text, "failed: ", a->note);
    } else if (a->kind == SIEVE_REJECT) {
        line_add(r, v, a->text,
                 v->rejection.n || a->reply.n || v->redirected ? "" : "discarded without a notice: ", a->note);
    } else {
        line_add(r, v, a->text, a->kind == SIEVE_FILEINTO ? "failed: " : "not sent: ", a->note);
    }
}

static void visit_trace(struct report *r, const struct visit *v)
{
    for (size_t i = 0; i < v->error_n; i++)
        line_add(r, v, SLICE_LITERAL("error"), arena_str(&r->d->arena, v->errors[i]), NULL);
    if (v->warning.n)
        line_add(r, v, SLICE_LITERAL("warning"), arena_str(&r->d->arena, v->warning), NULL);
    if (v->plain) {
        line_add(r, v, v->actions[0].text, NULL, NULL);
        return;
    }
    const Merlion__SieveStored *fallback = v->result->fallback;
    for (size_t i = 0; i < v->action_n; i++)
        action_report(r, v, &v->actions[i]);
    if (fallback && !is_listed(v->result, fallback, v->result->n_stores)) {
        line_add(r, v, SLICE_LITERAL(SIEVE_KEPT_AFTER_FAILURE), NULL, NULL);
        copy_add(r, v, v->account, fallback->mailbox, fallback->uid);
    }
}

static void visit_count(const struct sieve_delivery *d, const struct visit *v)
{
    const struct sieve_service *service = d->services->sieve;
    counter_add(v->error_n ? service->errors : service->runs, 1);
    for (size_t i = 0; i < v->action_n; i++)
        counter_add(service->actions[v->actions[i].kind], 1);
    for (size_t i = 0; i < v->error_n; i++)
        log_event(LOG_INFO, "sieve error", LOG_B("id", d->config.write->session), LOG_B("user", v->user),
                  LOG_B("reason", v->errors[i]));
}

/* NULL: the effects were not applied, for example because the message is a retry. */
static const Merlion__SieveResult *result_of(const struct visit *v, const Merlion__Result *outermost)
{
    const Merlion__Result *in = outermost;
    if (v->parent)
        in = v->parent->result && v->send < v->parent->result->n_sends ? v->parent->result->sends[v->send] : NULL;
    if (!v->effects || !in || v->position >= in->n_sieve)
        return NULL;
    const Merlion__SieveResult *result = in->sieve[v->position];
    return result->status == 0 || result->fallback ? result : NULL;
}

/* A retry is rejected again, because the first reply was lost. It is not if the message was kept after all, or if a `duplicate`
 * test may have seen the key of the first attempt, which was stored. */
static bool rejection_stands(const struct visit *v)
{
    if (v->result)
        return v->result->status == 0;
    for (size_t i = 0; i < v->effects->n_duplicates; i++)
        if (v->effects->duplicates[i]->seen)
            return false;
    return true;
}

static void rejections_set(const struct visit *v, struct delivery_target *t)
{
    if (v->rejection.n && rejection_stands(v))
        t->rejection = mem_strndup(v->rejection);
    for (size_t i = 0; i < v->action_n; i++)
        if (v->actions[i].reply.n && rejection_stands(v))
            t->addresses[v->actions[i].run].rejection = mem_strndup(v->actions[i].reply);
}

static void *unpack_alloc(void *arena, size_t n)
{
    return arena_alloc(arena, n);
}

static void unpack_free(void *, void *)
{
}

struct notes_sieve sieve_delivery_committed(struct sieve_delivery *d, struct slice packed)
{
    ProtobufCAllocator allocator = {unpack_alloc, unpack_free, &d->arena};
    const Merlion__Result *result = NULL;
    struct report r = {.d = d};
    for (size_t i = 0; i < d->visit_n; i++) {
        struct visit *v = d->visits[i];
        if (!result && !v->plain)
            result = merlion__result__unpack(&allocator, packed.n, packed.p);
        v->result = v->plain ? NULL : result_of(v, result);
        rejections_set(v, &d->config.write->envelope->targets[v->target]);
        if (!v->result && !v->plain)
            continue;
        if (v->user.n > 0) /* otherwise no script has run */
            visit_count(d, v);
        if (d->tracing)
            visit_trace(&r, v);
    }
    overlap_committed(d);
    struct slice events = arena_take(&d->arena, &r.events);
    buf_close(&r.line);
    return (struct notes_sieve){(const void *)events.p, events.n / sizeof(struct notes_sieve_event)};
}
