#include "node/operations/monitor/alert_incidents.h"

#include "base/json.h"

#include <stdio.h>

enum {
    FLAP_EPISODES = 3,  /* a condition that was in this many alerts */
    FLAP_DELAYS = 15,   /* ends only after so many delays */
    MEMORY_DELAYS = 30, /* and is forgotten after so many */
    CLOCK_SLACK_MS = 10 * 60 * 1000,
    NAME_SIZE = 320,
    ROUNDS_PER_DELAY = 12,
};

int64_t alert_round_ms(int64_t delay_ms)
{
    return delay_ms / ROUNDS_PER_DELAY < ALERT_ROUND_MAX_MS ? delay_ms / ROUNDS_PER_DELAY : ALERT_ROUND_MAX_MS;
}

bool alert_incident_is_open(const json_t *incident)
{
    return incident && json_get_int(incident, "rev") % 2 == 0;
}

/* A clock that is set back ends the silence instead of prolonging it. */
const json_t *alert_silence(const struct alert_ledger *l, int64_t clock_ms)
{
    const json_t *s = alert_ledger_get(l, "silence", NULL);
    return clock_ms + CLOCK_SLACK_MS >= json_get_int(s, "from_ms") && clock_ms < json_get_int(s, "until_ms") ? s : NULL;
}

bool alert_is_silenced(const struct alert_ledger *l, const json_t *problem, int64_t clock_ms)
{
    const json_t *s = alert_silence(l, clock_ms);
    return s && (json_get_bool(s, "all") || !json_get_bool(problem, "grave"));
}

/* ---- conditions ---- */

static void number_set(json_t *object, const char *key, json_int_t value)
{
    json_object_set_new(object, key, json_integer(value));
}

static int64_t threshold_ms(const json_t *problem, const struct alert_observation *o)
{
    if (strcmp(json_get_text(problem, "code"), ALERT_NO_BACKUP) == 0)
        return o->no_backup_ms;
    return json_get_bool(problem, "planned") ? o->drain_ms : o->delay_ms;
}

static bool is_service(const json_t *problem)
{
    return strcmp(json_get_text(problem, "group"), ALERT_GROUP_SERVICE) == 0;
}

/* A problem has not ended just because its node cannot report it. */
static bool is_unknown(const json_t *problem, const struct alert_observation *o)
{
    const json_t *nodes = json_object_get(problem, "nodes");
    bool unknown = !o->quorum;
    for (size_t i = 0; !is_service(problem) && i < json_array_size(nodes); i++)
        unknown |= json_object_get(o->away, json_string_value(json_array_get(nodes, i))) != NULL;
    return unknown;
}

static void rise(json_t *c, json_t *problem, const struct alert_observation *o)
{
    int64_t elapsed = json_get_bool(c, "present") ? o->elapsed_ms : 0, top = threshold_ms(problem, o);
    int64_t before = json_get_int(c, "level_ms"), level = before + elapsed < top ? before + elapsed : top;
    number_set(c, "level_ms", level);
    number_set(c, "age_ms", before > 0 ? json_get_int(c, "age_ms") + o->elapsed_ms : elapsed);
    number_set(c, "absent_ms", 0);
    json_object_set(c, "problem", problem);
}

static void fall(json_t *c, const struct alert_observation *o)
{
    int64_t drop = json_get_bool(json_object_get(c, "problem"), "grave") ? o->elapsed_ms / 4 : 2 * o->elapsed_ms;
    int64_t level = json_get_int(c, "level_ms") - drop, absent = json_get_int(c, "absent_ms");
    if (!json_get_bool(c, "present") && !is_unknown(json_object_get(c, "problem"), o))
        absent += o->elapsed_ms;
    number_set(c, "level_ms", level > 0 && absent < o->delay_ms ? level : 0);
    number_set(c, "absent_ms", absent);
    if (absent >= o->delay_ms)
        json_object_del(c, "counted");
}

static void episode_count(json_t *c, const char *key, const json_t *incident)
{
    if (!json_get_bool(c, "present") || json_get_bool(c, "counted") || !alert_incident_is_open(incident) ||
        !json_object_get(json_object_get(incident, "problems"), key))
        return;
    number_set(c, "episodes", json_get_int(c, "episodes") + 1);
    json_object_set_new(c, "counted", json_true());
}

static bool has_ended(const json_t *c, const struct alert_observation *o)
{
    int64_t delays = json_get_int(c, "episodes") >= FLAP_EPISODES ? FLAP_DELAYS : 1;
    return json_get_int(c, "absent_ms") >= delays * o->delay_ms;
}

static void conditions_add(json_t *conditions, json_t *problems)
{
    const char *key;
    json_t *problem;
    json_object_foreach(problems, key, problem)
    {
        if (!json_object_get(conditions, key))
            json_object_set_new(conditions, key, json_pack("{s:O}", "problem", problem));
    }
}

void alert_conditions_advance(json_t *conditions, const struct alert_ledger *l, const struct alert_observation *o)
{
    json_t *incidents = alert_ledger_list(l, "incident"), *incident, *c;
    const char *key;
    void *next;
    conditions_add(conditions, o->problems);
    json_object_foreach(incidents, key, incident)
    {
        if (alert_incident_is_open(incident))
            conditions_add(conditions, json_object_get(incident, "problems"));
    }
    json_object_foreach_safe(conditions, next, key, c) {
        json_t *problem = json_object_get(o->problems, key);
        if (problem)
            rise(c, problem, o);
        else
            fall(c, o);
        json_object_set_new(c, "present", json_boolean(problem));
        incident = json_object_get(incidents, json_get_text(json_object_get(c, "problem"), "group"));
        episode_count(c, key, incident);
        if (has_ended(c, o)) /* its return is news, even if the incident is still open */
            number_set(c, "ended_rev", json_get_int(incident, "rev"));
        if (json_get_int(c, "absent_ms") > MEMORY_DELAYS * o->delay_ms && !alert_incident_is_open(incident))
            json_object_del(conditions, key);
    }
    json_decref(incidents);
}

int64_t alert_condition_level_ms(const json_t *conditions, const char *key)
{
    return json_get_int(json_object_get(conditions, key), "level_ms");
}

/* ---- incidents ---- */

/* What a notification for a group would say now. */
struct draft {
    json_t *problems;
    bool has_news, has_present, grave;
    int64_t age_ms;
};

static void draft_add(struct draft *d, const char *key, json_t *problem)
{
    json_object_set(d->problems, key, problem);
    d->grave |= json_get_bool(problem, "grave");
}

/* Symptoms show a little later than their cause. They join its alert early, so that they need no update of their own. */
static void draft_add_present(struct draft *d, const char *group, const json_t *conditions,
                              const struct alert_ledger *l, const struct alert_observation *o)
{
    const char *key;
    json_t *problem;
    json_object_foreach(o->problems, key, problem)
    {
        const json_t *c = json_object_get(conditions, key);
        int64_t level = json_get_int(c, "level_ms"), top = threshold_ms(problem, o);
        bool is_told = json_object_get(d->problems, key) != NULL;
        bool joins = level >= (json_get_bool(problem, "planned") ? top : top / 4);
        if (strcmp(json_get_text(problem, "group"), group) != 0 ||
            (!is_told && (!joins || alert_is_silenced(l, problem, o->clock_ms))))
            continue;
        draft_add(d, key, problem);
        d->has_present |= is_told;
        d->has_news |= !is_told && level >= top;
        if (json_get_int(c, "age_ms") > d->age_ms)
            d->age_ms = json_get_int(c, "age_ms");
    }
}

static json_int_t next_firing_rev(const json_t *last)
{
    return (json_get_int(last, "rev") | 1) + 1;
}

json_t *alert_incident_new(const char *group, const json_t *last, int64_t since_ms, const struct alert_observation *o)
{
    json_int_t rev = next_firing_rev(last);
    return json_pack("{s:s, s:o, s:I, s:I, s:I, s:s, s:b}", "group", group, "id",
                     json_sprintf("%s-%lld%s", group, (long long)(rev / 2), o->id_suffix), "first_rev", rev, "since_ms",
                     (json_int_t)since_ms, "rev", rev, "by", o->node, "quorum", o->quorum);
}

static json_t *firing_record(const char *group, json_t *last, const struct draft *d, const struct alert_observation *o)
{
    json_int_t rev = next_firing_rev(last);
    bool is_open = alert_incident_is_open(last);
    json_t *r = is_open ? json_copy(last) : alert_incident_new(group, last, o->clock_ms - d->age_ms, o);
    if (is_open && d->grave != json_get_bool(last, "grave"))
        json_object_set_new(r, "regraded", json_true());
    json_object_update_new(r, json_pack("{s:I, s:O, s:b, s:s, s:b}", "rev", rev, "problems", d->problems, "grave",
                                        d->grave, "by", o->node, "quorum", o->quorum));
    return r;
}

static json_t *resolved_record(json_t *last, int64_t absent_ms, const struct alert_observation *o)
{
    json_t *r = json_copy(last);
    number_set(r, "rev", json_get_int(last, "rev") + 1);
    number_set(r, "ended_ms", json_get_int(last, "over_ms") ? json_get_int(last, "over_ms") : o->clock_ms - absent_ms);
    json_object_set_new(r, "channels", json_copy(o->channels));
    return r;
}

static void group_decide(const char *group, const json_t *conditions, struct alert_ledger *l,
                         const struct alert_observation *o)
{
    json_t *last = alert_ledger_get(l, "incident", group), *problem;
    json_t *told = alert_incident_is_open(last) ? json_object_get(last, "problems") : NULL;
    struct draft d = {.problems = json_object()};
    int64_t absent_ms = o->clock_ms;
    const char *key;
    json_object_foreach(told, key, problem)
    {
        const json_t *c = json_object_get(conditions, key);
        if (json_get_int(c, "ended_rev") != json_get_int(last, "rev"))
            draft_add(&d, key, problem);
        if (json_get_int(c, "absent_ms") < absent_ms)
            absent_ms = json_get_int(c, "absent_ms");
    }
    draft_add_present(&d, group, conditions, l, o);
    if (d.has_news || (d.has_present && !d.grave && json_get_bool(last, "grave")))
        alert_ledger_put(l, "incident", group, firing_record(group, last, &d, o));
    else if (told && json_object_size(d.problems) == 0)
        alert_ledger_put(l, "incident", group, resolved_record(last, absent_ms, o));
    json_decref(d.problems);
}

void alert_incidents_decide(const json_t *conditions, struct alert_ledger *l, const struct alert_observation *o)
{
    json_t *groups = alert_ledger_list(l, "incident"), *value;
    const char *key;
    json_object_foreach(o->problems, key, value)
    {
        json_object_set(groups, json_get_text(value, "group"), value);
    }
    json_object_foreach(groups, key, value)
    {
        if (o->quorum || is_service(value))
            group_decide(key, conditions, l, o);
    }
    json_decref(groups);
}

/* ---- notifications ---- */

static const char *cursor_name(const json_t *incident, const char *channel, char name_r[NAME_SIZE])
{
    snprintf(name_r, NAME_SIZE, "%s/%s", json_get_text(incident, "group"), channel);
    return name_r;
}

json_int_t alert_incident_owed(const struct alert_ledger *l, const json_t *incident, const char *channel)
{
    char name[NAME_SIZE];
    json_int_t rev = json_get_int(incident, "rev");
    json_int_t sent = json_get_int(alert_ledger_get(l, "sent", cursor_name(incident, channel, name)), "rev");
    if (sent >= rev)
        return 0;
    if (alert_incident_is_open(incident) || sent >= json_get_int(incident, "first_rev"))
        return rev;
    return json_object_get(json_object_get(incident, "channels"), channel) ? rev - 1 : 0;
}

void alert_incident_sent(struct alert_ledger *l, const json_t *incident, const char *channel, json_int_t rev)
{
    char name[NAME_SIZE];
    alert_ledger_put(l, "sent", cursor_name(incident, channel, name), json_pack("{s:I}", "rev", rev));
}
