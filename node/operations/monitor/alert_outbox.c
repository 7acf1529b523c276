#include "node/operations/monitor/alert_outbox.h"

#include "base/auto.h"
#include "base/clock.h"
#include "base/json.h"
#include "base/log.h"
#include "node/core/runtime/address.h"
#include "node/core/runtime/proposal.h"
#include "node/operations/monitor/alert_problems.h"
#include "node/transport/outbound/from_domain.h"
#include "node/transport/outbound/queue/deliver/direct.h"
#include "node/transport/outbound/queue/deliver/letter.h"
#include "node/transport/outbound/queue/queue.h"
#include "protocol/smtp/warning.h"
#include "replication/health.h"

#include <curl/curl.h>
#include <stdio.h>

enum {
    FAILURES_REPORTED = 3,
    DOUBLINGS_MAX = 6,  /* with the default delay, retries wait from 5 s to about 5 minutes */
    REFRESH_MS = 60000, /* Alertmanager ends an alert that is not repeated within resolve_timeout */
};
enum { RESPONSE_MAX = 1 << 20, WEBHOOK_MS = 15000, CLOCK_SLACK_MS = 2000 };

/* One notification on its way to one channel. */
struct attempt {
    struct list link;
    struct alert_outbox *outbox;
    enum alert_channel_kind kind;
    char channel[ALERT_CHANNEL_ID_SIZE], name[ADDRESS_TEXT_MAX], next_node[64];
    char *destination;               /* the URL or the address */
    json_t *notification, *incident; /* a test has no incident */
    json_int_t rev;
    bool is_refresh, is_regraded, is_repeat;
    int64_t clock_ms;
    alert_send_done *done; /* NULL: it has been called */
    void *arg;
    struct fetch fetch;
    struct direct_mail mail;
    struct proposal proposal;
};

/* ---- the channels' records ---- */

static json_int_t failures_of(const struct alert_outbox *o, const char *channel)
{
    return json_get_int(alert_ledger_get(&o->ledger, "channel/%s", channel), "failures");
}

const char *alert_outbox_error(const struct alert_outbox *o, const struct alert_channel *c)
{
    if (c->error || failures_of(o, c->id) < FAILURES_REPORTED)
        return c->error;
    return json_get_text(alert_ledger_get(&o->ledger, "channel/%s", c->id), "error");
}

static const char *test_error_of(const struct alert_outbox *o, const char *channel, const char *node)
{
    return json_get_string(alert_ledger_get(&o->ledger, "test/%s/%s", channel, node), "error");
}

const char *alert_outbox_test_error(const struct alert_outbox *o, const char *channel)
{
    struct replication_health h;
    replication_health(o->services->replication, &h);
    const char *error = test_error_of(o, channel, o->config->name);
    for (unsigned i = 0; !error && i < h.peer_n; i++)
        error = test_error_of(o, channel, h.peers[i].name);
    return error;
}

void alert_outbox_tested(struct alert_outbox *o, const char *channel, const char *error)
{
    struct err_detail e;
    if (error && !o->closed) {
        err_set(&e, 0, "on %s, %s", o->config->name, error);
        alert_ledger_put(&o->ledger, json_pack("{s:o}", "error", alert_line(e.text)), "test/%s/%s", channel,
                         o->config->name);
    }
    if (!error && test_error_of(o, channel, o->config->name))
        alert_ledger_put(&o->ledger, json_object(), "test/%s/%s", channel, o->config->name);
    if (!error && failures_of(o, channel) > 0)
        alert_ledger_put(&o->ledger, json_pack("{s:s}", "node", o->config->name), "channel/%s", channel);
}

/* Mail cannot be canceled, so a node that stops only reports it, and frees it when it comes home. */
static void attempt_report(struct attempt *s, const char *error)
{
    alert_send_done *done = s->done;
    if (!done)
        return;
    s->done = NULL;
    list_remove(&s->link);
    done(s->arg, error);
}

static void attempt_end(struct attempt *s, const char *error)
{
    attempt_report(s, error);
    fetch_cancel(&s->fetch);
    json_decref(s->notification);
    json_decref(s->incident);
    bytes_unref(&s->mail.message);
    mem_wipe(s->destination, strlen(s->destination));
    mem_free(s->destination);
    mem_free(s);
}

/* ---- webhooks ---- */

static void webhook_post(struct attempt *s);

/* Alertmanager keeps an alert firing until its end, so an end by a clock that is ahead is sent again by the server's. */
static bool repeat_for_clock(struct attempt *s, const struct fetch_response *r)
{
    bool has_end = s->is_regraded || json_get_text(s->notification, "ended_at")[0];
    if (s->kind != ALERT_ALERTMANAGER || !has_end || s->is_repeat)
        return false;
    AUTO_FREE char *date = mem_strndup(fetch_header(r, "Date"));
    int64_t server_s = curl_getdate(date, NULL);
    if (server_s <= 0 || server_s >= (s->clock_ms - CLOCK_SLACK_MS) / 1000)
        return false;
    s->is_repeat = true;
    s->clock_ms = server_s * 1000;
    webhook_post(s);
    return true;
}

/* The response's body is never shown, because it may quote the URL. */
static void webhook_answered(struct fetch *f, const struct fetch_response *r, const char *why)
{
    struct attempt *s = container_of(f, struct attempt, fetch);
    char error[64];
    if (!r) {
        attempt_end(s, why);
    } else if (r->status / 100 != 2) {
        snprintf(error, sizeof error, "the web server responded with status %d", r->status);
        attempt_end(s, error);
    } else if (!repeat_for_clock(s, r)) {
        attempt_end(s, NULL);
    }
}

static void webhook_post(struct attempt *s)
{
    struct alert_outbox *o = s->outbox;
    AUTO_BUF text = {};
    if (!o->http)
        o->http = fetch_client_new(&o->loop->uv);
    if (!o->trust && slice_istarts(slice_str(s->destination), SLICE_LITERAL("https:")) &&
        fetch_trust(&o->trust, o->config->queue_ca_file) != 0) {
        SSL_CTX_free(o->trust);
        o->trust = NULL; /* the request then says so */
    }
    alert_format(s->kind, s->notification, s->is_regraded, s->clock_ms, &text);
    s->fetch = (struct fetch){.url = s->destination,
                              .type = "application/json",
                              .post = buf_slice(&text),
                              .url_credentials = true,
                              .trust = o->trust,
                              .ms = WEBHOOK_MS,
                              .body_max = RESPONSE_MAX,
                              .any_status = true,
                              .done = webhook_answered};
    fetch_begin(&s->fetch, o->http);
}

/* ---- mail ---- */

static void message_write(const struct attempt *s, struct store_view *v, struct buf *out)
{
    char domain[FROM_DOMAIN_SIZE];
    AUTO_BUF text = {};
    const char *host = s->outbox->config->hostname;
    from_domain_for_reports(v, host, domain);
    alert_format(s->kind, s->notification, false, 0, &text);
    warning_message_write(slice_str(s->destination), domain[0] ? domain : host, s->clock_ms, buf_slice(&text), out);
}

static void remote_answered(struct task *t)
{
    struct attempt *s = container_of(t, struct attempt, mail.task);
    attempt_end(s, s->mail.error.text[0] ? s->mail.error.text : NULL);
}

static void remote_send(struct attempt *s, struct store_view *v)
{
    AUTO_BUF message = {};
    message_write(s, v, &message);
    s->mail = (struct direct_mail){.task.run = remote_answered,
                                   .home = &s->outbox->loop->queue,
                                   .recipient = s->destination,
                                   .message = bytes_copy(buf_slice(&message))};
    queue_send_direct(s->outbox->services->queue, &s->mail);
}

/* A test needs all mailboxes. For an alert one is enough: a retry would give the others a copy each time. */
static void local_answered(struct proposal *p, int status, const Merlion__Result *result)
{
    struct attempt *s = container_of(p, struct attempt, proposal);
    const bool needs_all = !s->incident;
    char error[128];
    size_t n = status == 0 ? result->n_account_status : 0;
    for (size_t i = 0; i < n && (i == 0 || (status == 0) == needs_all); i++)
        status = result->account_status[i];
    snprintf(error, sizeof error, "cannot store the message: %s", err_text(status));
    attempt_end(s, status ? error : NULL);
}

/* Returns the error, if it did not begin. */
static const char *local_send(struct attempt *s, struct store_view *v)
{
    struct replication_now now;
    replication_now(s->outbox->services->replication, &now);
    if (!now.writable)
        return "a local mailbox needs a quorum";
    struct letter *l = mem_zalloc(sizeof *l);
    bool found = letter_to(l, v, slice_str(s->destination)) && l->account_n > 0;
    if (found) {
        AUTO_ARENA arena = {};
        Merlion__Command command = MERLION__COMMAND__INIT;
        l->foreign.count = 0; /* they are channels of their own */
        l->now_ms = s->clock_ms;
        letter_begin(l);
        message_write(s, v, &l->text);
        letter_end(l);
        command.op_case = MERLION__COMMAND__OP_DELIVER;
        command.deliver = letter_pack(l, true, &arena);
        proposal_prepare(&s->proposal, &s->outbox->loop->queue, &command, 0, local_answered);
        s->proposal.propose.one_zone = true; /* the alert may be about the second zone */
        replication_propose(s->outbox->services->replication, &s->proposal.propose);
    }
    letter_close(l);
    mem_free(l);
    return found ? NULL : "the address has no mailbox";
}

/* ---- attempts ---- */

/* The caller has set `done`, `arg` and the notification. */
static void attempt_begin(struct alert_outbox *o, const struct alert_channel *c, struct attempt *s)
{
    struct store_view *v = NULL;
    const char *error = c->error;
    s->outbox = o;
    s->kind = c->kind;
    s->destination = mem_strdup(c->url ? c->url : c->name);
    s->clock_ms = replication_clock_ms(o->services->replication);
    list_append(&o->attempts, &s->link);
    if (!error && !c->url && store_view_open(o->services->store, &v) != 0)
        error = "cannot read the metadata store";
    if (!error && c->url)
        webhook_post(s);
    else if (!error && c->kind == ALERT_MAIL)
        remote_send(s, v);
    else if (!error)
        error = local_send(s, v);
    store_view_close(&v);
    if (error)
        attempt_end(s, error);
}

void alert_outbox_test(struct alert_outbox *o, const struct alert_channel *c, json_t *notification,
                       alert_send_done *done, void *arg)
{
    struct attempt *s = mem_alloc(sizeof *s);
    *s = (struct attempt){.notification = json_incref(notification), .done = done, .arg = arg};
    attempt_begin(o, c, s);
}

static void result_record(void *attempt, const char *error)
{
    const struct attempt *s = attempt;
    struct alert_outbox *o = s->outbox;
    const char *id = json_get_text(s->incident, "id");
    json_object_del(o->busy, s->channel);
    if (o->closed)
        return;
    counter_add(error ? o->failed : o->accepted, 1);
    if (error) {
        log_event(LOG_WARN, "alert not sent", LOG_S("incident", id), LOG_S("channel", s->name), LOG_S("why", error));
        alert_ledger_put(&o->ledger,
                         json_pack("{s:I, s:o, s:s}", "failures", failures_of(o, s->channel) + 1, "error",
                                   alert_line(error), "node", s->next_node),
                         "channel/%s", s->channel);
    } else {
        if (!s->is_refresh)
            log_event(LOG_INFO, "alert sent", LOG_S("incident", id), LOG_S("channel", s->name),
                      LOG_S("status", s->rev % 2 ? "resolved" : "firing"));
        alert_incident_sent(&o->ledger, s->incident, s->channel, s->rev);
        alert_outbox_tested(o, s->channel, NULL);
    }
    o->changed(o);
}

static void incident_send(struct alert_outbox *o, const struct alert_channel *c, json_t *incident,
                          const char *next_node)
{
    struct attempt *s = mem_alloc(sizeof *s);
    const json_int_t owed = alert_incident_owed(&o->ledger, incident, c->id);
    const json_int_t rev = owed ? owed : json_get_int(incident, "rev");
    *s = (struct attempt){.notification = alert_notification(incident, rev, o->cluster, o->config->hostname),
                          .incident = json_incref(incident),
                          .rev = rev,
                          .is_refresh = owed == 0,
                          .is_regraded = owed && json_get_bool(incident, "regraded"),
                          .done = result_record,
                          .arg = s};
    memcpy(s->channel, c->id, sizeof s->channel);
    snprintf(s->name, sizeof s->name, "%s", c->name);
    snprintf(s->next_node, sizeof s->next_node, "%s", next_node);
    json_object_set_new(o->busy, c->id, json_true());
    attempt_begin(o, c, s);
}

/* ---- what is due ---- */

static int64_t timer_age_ms(struct alert_outbox *o, const char *key, const json_t *record)
{
    const json_t *timer = json_object_get(o->timers, key);
    json_int_t rev = json_get_int(record, "rev"), now = clock_steady_ms();
    if (timer && json_get_int(timer, "rev") == rev)
        return now - json_get_int(timer, "ms");
    json_object_set_new(o->timers, key, json_pack("{s:I, s:I}", "rev", rev, "ms", now));
    return 0;
}

/* Grave ones go first. Otherwise the choice rotates with the failures, so that one refused text holds up no others.
 * The report of a past outage is one message to a person, so its end is skipped. Programs expect an end to each alert. */
static json_t *owed_take(struct alert_outbox *o, const struct alert_channel *c)
{
    const bool is_person = c->kind != ALERT_JSON && c->kind != ALERT_ALERTMANAGER;
    json_auto_t *owed = json_array();
    JSON_EACH_MEMBER(group, incident, o->ledger.incidents) {
        const json_int_t rev = alert_incident_owed(&o->ledger, incident, c->id);
        if (is_person && json_get_int(incident, "over_ms") && rev % 2 == 1)
            alert_incident_sent(&o->ledger, incident, c->id, rev);
        else if (rev)
            json_array_insert(owed, json_get_bool(incident, "grave") ? 0 : json_array_size(owed), incident);
    }
    size_t n = json_array_size(owed);
    return n > 0 ? json_array_get(owed, (size_t)failures_of(o, c->id) % n) : NULL;
}

/* Takes the open incident that has waited longest for its repetition, if that is due. */
static json_t *refresh_take(struct alert_outbox *o, const struct alert_channel *c, int64_t every_ms)
{
    char key[400], oldest_key[sizeof key] = "";
    json_t *oldest = NULL;
    JSON_EACH_MEMBER(group, incident, o->ledger.incidents) {
        snprintf(key, sizeof key, "%s/%s", c->id, group);
        int64_t age = timer_age_ms(o, key, incident);
        if (alert_incident_is_open(incident) && age >= every_ms) {
            every_ms = age;
            oldest = incident;
            memcpy(oldest_key, key, sizeof key);
        }
    }
    json_object_del(o->timers, oldest_key);
    return oldest;
}

void alert_outbox_run(struct alert_outbox *o, const struct alert_channel *c, const struct alert_turn *t)
{
    const json_t *state = alert_ledger_get(&o->ledger, "channel/%s", c->id);
    json_int_t failures = json_get_int(state, "failures");
    int64_t pace_ms = t->delay_ms < REFRESH_MS ? t->delay_ms : REFRESH_MS;
    int64_t wait_ms = failures > 0 ? pace_ms / 12 << (failures > DOUBLINGS_MAX ? DOUBLINGS_MAX : failures - 1) : 0;
    unsigned at = t->node_n - 1;
    while (at > 0 && strcmp(t->nodes[at], json_get_text(state, "node")) != 0)
        at--;
    if (timer_age_ms(o, c->id, state) < wait_ms || strcmp(t->nodes[at], o->config->name) != 0 ||
        json_object_get(t->busy, c->id) || c->error || (c->kind == ALERT_MAILBOX && !t->quorum))
        return;
    json_t *incident = owed_take(o, c);
    if (!incident && c->kind == ALERT_ALERTMANAGER)
        incident = refresh_take(o, c, pace_ms);
    if (incident)
        incident_send(o, c, incident, t->nodes[(at + 1) % t->node_n]);
}

void alert_outbox_init(struct alert_outbox *o, struct metrics *m)
{
    const char *help = "Attempts of this node to send an alert to a channel";
    list_init(&o->attempts);
    o->busy = json_object();
    o->timers = json_object();
    o->accepted = metrics_counter(m, "merlion_alert_attempts_total", help, "outcome=\"accepted\"");
    o->failed = metrics_counter(m, "merlion_alert_attempts_total", help, "outcome=\"failed\"");
}

void alert_outbox_close(struct alert_outbox *o)
{
    o->closed = true;
    LIST_EACH_OF(struct attempt, s, &o->attempts, link)
        (s->fetch.transfer ? attempt_end : attempt_report)(s, "the node is stopping");
    fetch_client_free(&o->http);
    SSL_CTX_free(o->trust);
    alert_channels_close(&o->channels);
    json_decref(o->busy);
    json_decref(o->timers);
}
