#include "node/operations/monitor/alert_outbox.h"

#include "base/clock.h"
#include "base/json.h"
#include "base/log.h"
#include "node/operations/monitor/alert_format.h"
#include "node/operations/monitor/alert_problems.h"
#include "node/core/runtime/address.h"
#include "replication/health.h"

#include <stdio.h>

enum {
    FAILURES_REPORTED = 3,
    DOUBLINGS_MAX = 6, /* with the default delay, retries wait from 5 s to about 5 minutes */
    REFRESH_MS =
        60000, /* Alertmanager ends an alert that is not repeated within resolve_timeout, by default 5 minutes */
};

struct dispatch {
    struct alert_outbox *outbox;
    json_t *incident;
    json_int_t rev;
    bool is_refresh;
    char channel[ALERT_CHANNEL_ID_SIZE], name[ADDRESS_TEXT_MAX], next_node[64];
};

enum { TEST_NAME_SIZE = ALERT_CHANNEL_ID_SIZE + 64 };

static const char *own_name(const struct alert_outbox *o)
{
    return o->sender.config->name;
}

static json_int_t failures_of(const struct alert_outbox *o, const char *channel)
{
    return json_get_int(alert_ledger_get(o->ledger, "channel", channel), "failures");
}

const char *alert_outbox_error(const struct alert_outbox *o, const struct alert_channel *c)
{
    if (c->error || failures_of(o, c->id) < FAILURES_REPORTED)
        return c->error;
    return json_get_text(alert_ledger_get(o->ledger, "channel", c->id), "error");
}

static const char *test_name(const char *channel, const char *node, char name_r[TEST_NAME_SIZE])
{
    (void)snprintf(name_r, TEST_NAME_SIZE, "%s/%s", channel, node);
    return name_r;
}

static const char *test_error_of(const struct alert_outbox *o, const char *channel, const char *node)
{
    char name[TEST_NAME_SIZE];
    return json_get_string(alert_ledger_get(o->ledger, "test", test_name(channel, node, name)), "error");
}

const char *alert_outbox_test_error(const struct alert_outbox *o, const char *channel)
{
    struct replication_health h;
    replication_health(o->sender.services->replication, &h);
    const char *error = test_error_of(o, channel, own_name(o));
    for (unsigned i = 0; !error && i < h.peer_n; i++)
        error = test_error_of(o, channel, h.peers[i].name);
    return error;
}

void alert_outbox_test_failed(struct alert_outbox *o, const char *channel, const char *error)
{
    char name[TEST_NAME_SIZE];
    struct err_detail e;
    err_set(&e, 0, "on %s, %s", own_name(o), error);
    alert_ledger_put(o->ledger, "test", test_name(channel, own_name(o), name),
                     json_pack("{s:o}", "error", alert_line(e.text)));
}

void alert_outbox_proven(struct alert_outbox *o, const char *channel)
{
    char name[TEST_NAME_SIZE];
    if (test_error_of(o, channel, own_name(o)))
        alert_ledger_put(o->ledger, "test", test_name(channel, own_name(o), name), json_object());
    if (failures_of(o, channel) > 0)
        alert_ledger_put(o->ledger, "channel", channel, json_pack("{s:s}", "node", own_name(o)));
}

static int64_t timer_age_ms(struct alert_outbox *o, const char *key, const json_t *record)
{
    const json_t *timer = json_object_get(o->timers, key);
    json_int_t rev = json_get_int(record, "rev"), now = clock_steady_ms();
    if (timer && json_get_int(timer, "rev") == rev)
        return now - json_get_int(timer, "ms");
    json_object_set_new(o->timers, key, json_pack("{s:I, s:I}", "rev", rev, "ms", now));
    return 0;
}

static void result_record(const struct dispatch *d, const char *error)
{
    struct alert_outbox *o = d->outbox;
    const char *id = json_get_text(d->incident, "id");
    counter_add(error ? o->failed : o->accepted, 1);
    if (error) {
        log_event(LOG_WARN, "alert not sent", LOG_S("incident", id), LOG_S("channel", d->name), LOG_S("why", error));
        alert_ledger_put(o->ledger, "channel", d->channel,
                         json_pack("{s:I, s:o, s:s}", "failures", failures_of(o, d->channel) + 1, "error",
                                   alert_line(error), "node", d->next_node));
        return;
    }
    if (!d->is_refresh)
        log_event(LOG_INFO, "alert sent", LOG_S("incident", id), LOG_S("channel", d->name),
                  LOG_S("status", d->rev % 2 ? "resolved" : "firing"));
    alert_incident_sent(o->ledger, d->incident, d->channel, d->rev);
    alert_outbox_proven(o, d->channel);
}

static void dispatch_done(void *arg, const char *error)
{
    struct dispatch *d = arg;
    json_object_del(d->outbox->busy, d->channel);
    if (!d->outbox->closed) {
        result_record(d, error);
        d->outbox->changed(d->outbox);
    }
    json_decref(d->incident);
    mem_free(d);
}

static void dispatch_begin(struct alert_outbox *o, const struct alert_channel *c, json_t *incident,
                           const char *next_node)
{
    struct dispatch *d = mem_alloc(sizeof *d);
    json_int_t owed = alert_incident_owed(o->ledger, incident, c->id);
    *d = (struct dispatch){.outbox = o,
                           .incident = json_incref(incident),
                           .rev = owed ? owed : json_get_int(incident, "rev"),
                           .is_refresh = owed == 0};
    memcpy(d->channel, c->id, sizeof d->channel);
    snprintf(d->name, sizeof d->name, "%s", c->name);
    snprintf(d->next_node, sizeof d->next_node, "%s", next_node);
    json_object_set_new(o->busy, c->id, json_true());
    json_t *n = alert_notification(incident, d->rev, o->cluster, o->sender.config->hostname);
    alert_send(&o->sender, c, n, owed && json_get_bool(incident, "regraded"), dispatch_done, d);
    json_decref(n);
}

/* The report of a past outage is one message to a person. Programs expect an end to each alert. */
static void needless_ends_skip(struct alert_outbox *o, const struct alert_channel *c, json_t *incidents)
{
    json_t *incident;
    const char *group;
    if (c->kind == ALERT_JSON || c->kind == ALERT_ALERTMANAGER)
        return;
    json_object_foreach(incidents, group, incident)
    {
        if (json_get_int(incident, "over_ms") && alert_incident_owed(o->ledger, incident, c->id) % 2 == 1)
            alert_incident_sent(o->ledger, incident, c->id, json_get_int(incident, "rev"));
    }
}

/* Grave ones go first. Otherwise the choice rotates with the failures, so that one refused text holds up no others. */
static json_t *owed_find(const struct alert_outbox *o, const struct alert_channel *c, json_t *incidents)
{
    json_t *owed = json_array(), *incident;
    const char *group;
    json_object_foreach(incidents, group, incident)
    {
        if (alert_incident_owed(o->ledger, incident, c->id))
            json_array_insert(owed, json_get_bool(incident, "grave") ? 0 : json_array_size(owed), incident);
    }
    size_t n = json_array_size(owed);
    incident = n > 0 ? json_array_get(owed, (size_t)failures_of(o, c->id) % n) : NULL;
    json_decref(owed);
    return incident;
}

/* Takes the open incident that has waited longest for its repetition, if that is due. */
static json_t *refresh_take(struct alert_outbox *o, const struct alert_channel *c, json_t *incidents, int64_t every_ms)
{
    char key[400], oldest_key[sizeof key] = "";
    json_t *oldest = NULL, *incident;
    const char *group;
    json_object_foreach(incidents, group, incident)
    {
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

static void channel_run(struct alert_outbox *o, const struct alert_channel *c, json_t *incidents,
                        const struct alert_turn *t)
{
    const json_t *state = alert_ledger_get(o->ledger, "channel", c->id);
    json_int_t failures = json_get_int(state, "failures");
    int64_t pace_ms = t->delay_ms < REFRESH_MS ? t->delay_ms : REFRESH_MS;
    int64_t wait_ms = failures > 0 ? pace_ms / 12 << (failures > DOUBLINGS_MAX ? DOUBLINGS_MAX : failures - 1) : 0;
    unsigned at = t->node_n - 1;
    while (at > 0 && strcmp(t->nodes[at], json_get_text(state, "node")) != 0)
        at--;
    if (timer_age_ms(o, c->id, state) < wait_ms || strcmp(t->nodes[at], own_name(o)) != 0 ||
        json_object_get(t->busy, c->id) || c->error || (c->kind == ALERT_MAILBOX && !t->quorum))
        return;
    needless_ends_skip(o, c, incidents);
    json_t *incident = owed_find(o, c, incidents);
    if (!incident && c->kind == ALERT_ALERTMANAGER)
        incident = refresh_take(o, c, incidents, pace_ms);
    if (incident)
        dispatch_begin(o, c, incident, t->nodes[(at + 1) % t->node_n]);
}

void alert_outbox_run(struct alert_outbox *o, const struct alert_turn *turn)
{
    json_t *incidents = alert_ledger_list(o->ledger, "incident");
    for (unsigned i = 0; i < o->channels.n; i++)
        channel_run(o, &o->channels.list[i], incidents, turn);
    json_decref(incidents);
}

static struct counter *counter_new(struct metrics *m, const char *labels)
{
    return metrics_counter(m, "merlion_alert_attempts_total", "Attempts of this node to send an alert to a channel",
                           labels);
}

void alert_outbox_init(struct alert_outbox *o, struct metrics *m)
{
    o->busy = json_object();
    o->timers = json_object();
    o->accepted = counter_new(m, "outcome=\"accepted\"");
    o->failed = counter_new(m, "outcome=\"failed\"");
}

void alert_outbox_close(struct alert_outbox *o)
{
    o->closed = true;
    alert_sender_close(&o->sender);
    alert_channels_close(&o->channels);
    json_decref(o->busy);
    json_decref(o->timers);
}
