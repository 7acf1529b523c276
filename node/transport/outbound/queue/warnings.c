#include "node/transport/outbound/queue/warnings.h"

#include "base/log.h"
#include "node/transport/outbound/queue/deliver/letter.h"
#include "node/core/settings/settings.h"
#include "protocol/smtp/warning.h"
#include "store/command_of.h"

static void next(struct warnings *w, uint64_t after);

static void told(struct queue_command *c, int status, const Merlion__Result *r)
{
    struct warnings *w = container_of(c, struct warnings, command);
    (void)r;
    log_event(status ? LOG_WARN : LOG_INFO, "a user is told that there is little room left",
              LOG_U("account", w->account), LOG_E("status", status));
    if (status == 0 && !w->ground->draining)
        next(w, w->account);
}

static struct letter *letter_write(struct warnings *w, struct store_view *v, const struct store_account *a)
{
    struct letter *l = mem_zalloc(sizeof *l);
    const struct quota_info q = {a->used_bytes, a->quota_bytes, a->messages, a->quota_messages};
    struct slice text = setting_value(v, SETTING_QUOTA_TEXT);
    l->accounts[l->account_n++] = a->id; /* whether it is full or not */
    l->now_ms = ground_clock_ms(w->ground);
    letter_begin(l);
    warning_write(&q, a->address, w->ground->hostname, l->now_ms, text, &l->text);
    letter_end(l);
    return l;
}

static void tell(struct warnings *w, struct letter *l)
{
    AUTO_ARENA a = {};
    Merlion__Command m = COMMAND_OF(DELIVER, deliver, letter_pack(l, true, &a));
    m.deliver->warns = w->account;
    queue_command_send(&w->command, w->ground, &m, told);
    letter_close(l);
    mem_free(l);
}

static void next(struct warnings *w, uint64_t after)
{
    struct store_view *v;
    struct store_account a;
    struct letter *l = NULL;
    if (store_view_open(w->ground->services->store, &v))
        return;
    w->account = store_warning_due(v, after);
    if (w->account && store_account_get(v, w->account, &a) == 0)
        l = letter_write(w, v, &a);
    store_view_close(&v);
    if (l)
        tell(w, l);
}

void warnings_tick(struct warnings *w)
{
    if (!w->command.busy)
        next(w, 0);
}
