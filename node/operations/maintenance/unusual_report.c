#include "node/operations/maintenance/unusual_report.h"

#include "base/log.h"
#include "base/utc.h"
#include "node/identity/auth/protocols.h"
#include "node/core/cluster/writes.h"
#include "node/transport/outbound/queue/deliver/letter.h"
#include "node/core/runtime/address.h"
#include "node/core/settings/settings.h"
#include "node/core/trace/trace.h"
#include "protocol/smtp/warning.h"

#include <stdio.h>

enum { MIB = 1024 * 1024 };

static const struct {
    const char *name, *subject;
} kinds[UNUSUAL_KINDS] = {
    [UNUSUAL_NETWORK] = {"network", "Login to your mail account from a new network"},
    [UNUSUAL_SENDING] = {"sending", "Your mail account sent more mail than usual"},
    [UNUSUAL_DOWNLOAD] = {"download", "More mail than usual was downloaded from your account"},
};

struct event {
    enum unusual_kind kind;
    uint64_t account;
    char user[ADDRESS_TEXT_MAX];
    char client[ACTIVITY_ADDRESS_TEXT]; /* empty for a jump, which is the sum of many sessions */
    char detail[160];
};

void unusual_reporter_init(struct unusual_reporter *r, struct services *s, struct waiter *w, const char *hostname,
                           struct metrics *m)
{
    *r = (struct unusual_reporter){.services = s, .waiter = w, .hostname = hostname};
    for (unsigned i = 0; i < UNUSUAL_KINDS; i++) {
        char label[32];
        snprintf(label, sizeof label, "kind=\"%s\"", kinds[i].name);
        r->events[i] =
            metrics_counter(m, "merlion_unusual_use_total",
                            "Logins from new networks, and jumps in a user's sending or downloading.", label);
    }
}

static void login_describe(const struct activity_login *login, struct event *e)
{
    char when[UTC_TEXT_SIZE];
    utc_text(1000LL * login->time, UTC_MINUTE, when);
    snprintf(e->detail, sizeof e->detail, "%s login from %s at %s",
             login->protocol == ACTIVITY_WEB ? "web" : login_protocols[login->protocol].name,
             activity_login_address(login, e->client), when);
}

static void jump_describe(const struct activity_volume *v, struct event *e)
{
    bool sending = e->kind == UNUSUAL_SENDING;
    uint64_t unit = sending ? 1 : MIB;
    e->client[0] = 0;
    snprintf(e->detail, sizeof e->detail, "%llu %s today, usually up to %llu", (unsigned long long)(v->total / unit),
             sending ? "recipients" : "MiB downloaded", (unsigned long long)(v->usual / unit));
}

static void audit(struct trace *t, const struct event *e)
{
    struct note n;
    note_begin(&n, NOTE_ADMIN);
    n.source = e->account;
    note_text(&n, NOTE_BY, slice_str(e->client[0] ? e->client : "maild"));
    note_text(&n, NOTE_WORD, SLICE_LITERAL("unusual"));
    note_text(&n, NOTE_WORD, slice_str(kinds[e->kind].name));
    note_text(&n, NOTE_WORD, slice_str(e->user));
    note_text(&n, NOTE_REPLY, slice_str(e->detail));
    trace_add(t, &n);
}

static void notice_write(const struct unusual_reporter *r, const struct event *e, struct letter *l)
{
    AUTO_BUF text = {};
    buf_printf(&text,
               "%s\nThe mail server noticed unusual use of your account {address}:\n\n    %s\n\n"
               "If this was you, for example on a new device or while traveling, you need not\n"
               "do anything. Otherwise, contact your administrator at once to have your\n"
               "password changed. Never send your password by mail.\n",
               kinds[e->kind].subject, e->detail);
    l->accounts[l->account_n++] = e->account;
    l->now_ms = replication_clock_ms(r->services->replication);
    letter_begin(l);
    warning_write(&(struct quota_info){0}, slice_str(e->user), r->hostname, l->now_ms, buf_slice(&text), &l->text);
    letter_end(l);
}

/* Straight into INBOX: no Sieve script or forwarding that an intruder may have set applies. */
static int notice_deliver(struct unusual_reporter *r, const struct event *e)
{
    struct letter *l = mem_zalloc(sizeof *l);
    AUTO_ARENA arena = {};
    struct err_detail why;
    Merlion__Command command = MERLION__COMMAND__INIT;
    Merlion__Result *result;
    notice_write(r, e, l);
    command.op_case = MERLION__COMMAND__OP_DELIVER;
    command.deliver = letter_pack(l, true, &arena);
    int rc = write_command(r->services, r->waiter, &command, &result, NULL, &why);
    if (rc == 0) {
        rc = result->n_account_status ? result->account_status[0] : 0;
        merlion__result__free_unpacked(result, NULL);
    }
    letter_close(l);
    mem_free(l);
    return rc;
}

static void event_report(struct unusual_reporter *r, const struct event *e, bool notify, bool *notices)
{
    log_event(LOG_WARN, "unusual use", LOG_S("account", e->user), LOG_S("kind", kinds[e->kind].name),
              LOG_S("client", e->client), LOG_S("detail", e->detail));
    audit(r->services->trace, e);
    counter_add(r->events[e->kind], 1);
    if (!notify)
        return;
    int rc = *notices ? notice_deliver(r, e) : ERR_UNAVAILABLE;
    if (rc)
        log_event(LOG_WARN, "unusual use notice failed", LOG_S("account", e->user), LOG_E("status", rc));
    if (rc == ERR_UNAVAILABLE || rc == ERR_TIMEOUT)
        *notices = false;
}

void unusual_report(struct unusual_reporter *r, const struct activity *a, const struct unusual_outcome *o,
                    bool *notices)
{
    struct store_view *v;
    struct store_account account;
    struct event e = {.account = o->rest.account};
    bool notify = false;
    if (!o->network.time && !o->jumps[VOLUME_SENT] && !o->jumps[VOLUME_DOWNLOADED])
        return;
    snprintf(e.user, sizeof e.user, "#%llu", (unsigned long long)e.account); /* if it was just removed */
    if (store_view_open(r->services->store, &v) == 0) {
        if (store_account_get(v, e.account, &account) == 0) {
            snprintf(e.user, sizeof e.user, "%.*s", (int)account.address.n, (const char *)account.address.p);
            notify = setting_equals(v, SETTING_UNUSUAL_NOTIFY, "yes");
        }
        store_view_close(&v);
    }
    if (o->network.time) {
        e.kind = UNUSUAL_NETWORK;
        login_describe(&o->network, &e);
        event_report(r, &e, notify, notices);
    }
    for (unsigned i = 0; i < VOLUME_KINDS; i++)
        if (o->jumps[i]) {
            e.kind = i == VOLUME_SENT ? UNUSUAL_SENDING : UNUSUAL_DOWNLOAD;
            jump_describe(&a->volumes[i], &e);
            event_report(r, &e, notify, notices);
        }
}
