#include "node/transport/delivery/journal.h"

#include "base/log.h"
#include "node/core/command/command_queue.h"
#include "node/core/settings/journal.h"
#include "node/core/settings/settings.h"
#include "store/binary.h"
#include "store/safe_defaults.h"
#include "protocol/backend_delivery.h"

static Merlion__Enqueue *enqueue(struct arena *a, const struct write *w, const struct journal *j)
{
    struct foreign_recipient *to = arena_alloc(a, j->elsewhere.count * sizeof *to);
    const char *address = j->elsewhere.text;
    for (unsigned i = 0; i < j->elsewhere.count; i++, address += strlen(address) + 1)
        to[i] = (struct foreign_recipient){.address = slice_str(address), .notify = QUEUE_NOTIFY_NEVER};
    struct write report = {.foreign = to,
                           .foreign_n = j->elsewhere.count,
                           .session = w->session,
                           .utf8 = w->utf8,
                           .eight = w->eight,
                           .binary = w->binary};
    Merlion__Enqueue *e = command_enqueue_pack(a, &report);
    e->flags |= QUEUE_NOTICE | QUEUE_JOURNAL;
    e->expires_ms = INT64_MAX;
    return e;
}

static Merlion__Deliver *deliver(struct arena *a, const struct write *w, const struct journal *j)
{
    Merlion__Deliver *d = PROTO_NEW(a, Deliver, deliver);
    d->n_accounts = j->n;
    d->accounts = arena_alloc(a, (j->n + 1) * sizeof *d->accounts);
    memcpy(d->accounts, j->accounts, j->n * sizeof *d->accounts);
    d->internal_ms = w->messages[1].internal_ms;
    d->enqueue = j->elsewhere.count ? enqueue(a, w, j) : NULL;
    return d;
}

/* A report for a full member of the archive waits, and like any report it is never given up. It expires at once, which
 * only has the operator told. */
static Merlion__Waiting *waiting(struct store_view *v, struct arena *a, const struct write *w)
{
    struct foreign_recipient named = {.address = slice_trim(setting_value(v, SETTING_JOURNAL_TO)),
                                      .notify = QUEUE_NOTIFY_NEVER};
    const struct write report = {.session = w->session, .utf8 = w->utf8, .eight = w->eight, .binary = w->binary};
    Merlion__Waiting *m = command_waiting_pack(a, &report, &named, 1, 0);
    m->envelope->flags |= QUEUE_NOTICE | QUEUE_JOURNAL;
    return m;
}

Merlion__Deliver *journal_pack(struct services *s, struct arena *a, const struct write *w,
                               const struct command_body *body, int *status_r)
{
    Merlion__Deliver *d = NULL;
    AUTO_VIEW v = nullptr;
    if ((*status_r = store_view_open(s->store, &v)) != 0)
        return NULL;
    struct journal *j = mem_alloc(sizeof *j);
    const bool never_skips = store_view_format(v) >= STORE_FORMAT_SAFE_DEFAULTS, is_found = journal_find(v, j);
    if (is_found || (never_skips && !journal_is_required(v) && journal_unresolved(v, j))) {
        d = deliver(a, w, j);
        if (!is_found)
            d->enqueue->legs[0]->destination = arena_str(a, SLICE_LITERAL(JOURNAL_WAITING));
        d->required = never_skips || journal_is_required(v); /* the archive may be gone when the command is applied */
        d->body = command_body_pack(a, body);
        if (j->n > 0)
            d->waiting = waiting(v, a, w);
    } else {
        log_event(LOG_ERROR, "no copy for the journal: nobody can take it", LOG_B("id", w->session));
        *status_r = journal_is_required(v) ? ERR_NOSPACE : 0;
    }
    mem_free(j);
    return d;
}
