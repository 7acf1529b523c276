#include "node/transport/outbound/queue/release.h"

#include "base/log.h"
#include "node/core/settings/journal.h"
#include "node/core/settings/settings.h"
#include "node/core/trace/trace.h"
#include "store/command_of.h"

enum { DESTINATIONS_MAX = 1000 }; /* looked at in one tick */

struct look {
    struct release *release;
    struct store_view *view;
    uint64_t account;
    unsigned destinations;
    bool stopped;
};

static bool item_take(void *arg, const struct store_queue_leg *l)
{
    struct look *k = arg;
    struct release *r = k->release;
    struct store_queue_item i;
    if (store_queue_item(k->view, l->item, &i) != 0)
        return false;
    r->items[r->n] = i.id;
    r->copies[r->n].account = k->account;
    slice_copy(r->copies[r->n].session, sizeof r->copies[0].session, i.session);
    slice_copy(r->copies[r->n].sender, sizeof r->copies[0].sender, i.sender);
    return ++r->n < RELEASE_ITEMS_MAX;
}

static bool destination_look(void *arg, const struct store_queue_destination *d)
{
    struct look *k = arg;
    struct store_account a;
    k->account = waiting_account(d->name);
    if (store_account_get(k->view, k->account, &a) == 0 && store_account_has_room(k->view, &a))
        store_queue_waiting_each(k->view, d->name, item_take, k);
    slice_copy(k->release->next, sizeof k->release->next, d->name);
    k->stopped = ++k->destinations == DESTINATIONS_MAX || k->release->n == RELEASE_ITEMS_MAX;
    return !k->stopped;
}

/* Reports that wait for the journal's archive are tried as soon as it can take them, and not only on schedule. */
static bool reports_look(struct look *k)
{
    struct store_queue_destination d;
    if (store_queue_destination(k->view, SLICE_LITERAL(JOURNAL_WAITING), &d) == 0 &&
        d.first_due_ms > ground_time_ms(k->release->ground) && setting_value(k->view, SETTING_JOURNAL_TO).n > 0 &&
        !journal_is_broken(k->view))
        store_queue_waiting_each(k->view, d.name, item_take, k);
    return k->release->n > 0;
}

static void copy_record(const struct release *r, size_t i, uint64_t mailbox, uint32_t uid)
{
    struct trace *t = r->ground->services->trace;
    struct note n;
    log_event(LOG_INFO, "waiting mail delivered", LOG_U("item", r->items[i]), LOG_S("id", r->copies[i].session),
              LOG_U("account", r->copies[i].account));
    if (!trace_wants(t))
        return;
    note_begin(&n, NOTE_MORE);
    note_text(&n, NOTE_ID, slice_str(r->copies[i].session));
    note_text(&n, NOTE_FROM, slice_str(r->copies[i].sender));
    note_number(&n, NOTE_ACCOUNT, r->copies[i].account);
    note_number(&n, NOTE_MAILBOX, mailbox);
    note_number(&n, NOTE_UID, uid);
    trace_add(t, &n);
}

static void release_look(struct release *r);

static void released(struct queue_command *c, int status, const Merlion__Result *result)
{
    struct release *r = container_of(c, struct release, command);
    if (status)
        return;
    for (size_t i = 0; i < r->n && i < result->n_account_uid && i < result->n_account_mailbox; i++)
        if (result->account_uid[i])
            copy_record(r, i, result->account_mailbox[i], result->account_uid[i]);
    if (result->id == 0)
        memcpy(r->after, r->next, sizeof r->after);
    else if (!r->ground->draining)
        release_look(r);
}

static void release_look(struct release *r)
{
    struct look k = {.release = r};
    Merlion__QueueControl op = MERLION__QUEUE_CONTROL__INIT;
    if (store_view_open(r->ground->services->store, &k.view))
        return;
    r->n = 0;
    store_queue_destination_from(k.view, SLICE_LITERAL(WAITING_PREFIX), slice_str(r->after), destination_look, &k);
    const bool retries = r->n == 0 && reports_look(&k);
    store_view_close(&k.view);
    if (!k.stopped)
        r->next[0] = 0;
    if (r->n == 0) {
        memcpy(r->after, r->next, sizeof r->after);
        return;
    }
    op.action = retries ? MERLION__QUEUE_CONTROL__ACTION__RETRY : MERLION__QUEUE_CONTROL__ACTION__DELIVER;
    op.items = r->items;
    op.n_items = r->n;
    Merlion__Command command = COMMAND_OF(QUEUE_CONTROL, queue_control, &op);
    queue_command_send(&r->command, r->ground, &command, released);
}

void release_tick(struct release *r)
{
    if (!r->command.busy)
        release_look(r);
}
