#include "node/operations/monitor/alert_incidents.h"

#include "base/format.h"
#include "base/json_string.h"
#include "base/numbers.h"
#include "node/core/cluster/problems.h"

#include <stdlib.h>

enum {
    FLAP_EPISODES = 3,  /* a problem that was in this many alerts */
    FLAP_DELAYS = 15,   /* ends only after so many delays */
    MEMORY_DELAYS = 30, /* and is forgotten after so many */
    CLOCK_SLACK_MS = 10 * 60 * 1000,
    LEDGER_VERSION = 1,
    KEY_SIZE = 400,
    ROUNDS_PER_DELAY = 12,
};

/* ---- the ledger ---- */

/* Both sides of a partition may write one revision. The majority's view wins, and any other tie ends alike on all nodes. */
static bool wins(const json_t *record, const json_t *present)
{
    if (json_get_int(record, "rev") != json_get_int(present, "rev"))
        return json_get_int(record, "rev") > json_get_int(present, "rev");
    if (!present || json_equal(record, present))
        return false;
    if (json_get_bool(record, "quorum") != json_get_bool(present, "quorum"))
        return json_get_bool(record, "quorum");
    char *a = json_dumps(record, JSON_COMPACT), *b = json_dumps(present, JSON_COMPACT);
    const bool greater = slice_cmp(slice_str(a), slice_str(b)) > 0;
    free(a);
    free(b);
    return greater;
}

static bool offer(struct alert_ledger *l, const char *key, json_t *record)
{
    static const char incident[] = "incident/";
    if (json_get_int(record, "rev") > INT32_MAX || !wins(record, json_object_get(l->records, key)))
        return false;
    json_object_set(l->records, key, record);
    if (strncmp(key, incident, strlen(incident)) == 0)
        json_object_set(l->incidents, key + strlen(incident), record);
    l->unsaved = true;
    return true;
}

json_t *alert_ledger_get(const struct alert_ledger *l, const char *key, ...)
{
    char text[KEY_SIZE];
    FORMAT_ARGUMENTS(text, key);
    return json_object_get(l->records, text);
}

void alert_ledger_put(struct alert_ledger *l, json_t *record, const char *key, ...)
{
    char text[KEY_SIZE];
    FORMAT_ARGUMENTS(text, key);
    if (!json_object_get(record, "rev"))
        json_object_set_new(record, "rev", json_integer(json_get_int(json_object_get(l->records, text), "rev") + 1));
    l->unannounced |= offer(l, text, record);
    json_decref(record);
}

void alert_ledger_write(const struct alert_ledger *l, json_t *more, struct buf *out)
{
    json_auto_t *packed = json_pack("{s:i, s:O}", "version", LEDGER_VERSION, "records", l->records);
    json_object_update_new(packed, more);
    json_append(out, packed, JSON_COMPACT);
}

json_t *alert_ledger_merge(struct alert_ledger *l, json_t *packed)
{
    json_t *records = json_get_int(packed, "version") == LEDGER_VERSION ? json_object_get(packed, "records") : NULL;
    JSON_EACH_MEMBER(key, record, records)
        offer(l, key, record);
    return packed;
}

int64_t alert_round_ms(int64_t delay_ms)
{
    return i64_min(delay_ms / ROUNDS_PER_DELAY, ALERT_ROUND_MAX_MS);
}

bool alert_incident_is_open(const json_t *incident)
{
    return incident && json_get_int(incident, "rev") % 2 == 0;
}

json_t *alert_incident_problems(const json_t *incident)
{
    return alert_incident_is_open(incident) ? json_object_get(incident, "problems") : NULL;
}

/* A clock that is set back ends the silence instead of prolonging it. */
const json_t *alert_silence(const struct alert_ledger *l, int64_t clock_ms)
{
    const json_t *s = alert_ledger_get(l, "silence");
    return clock_ms + CLOCK_SLACK_MS >= json_get_int(s, "from_ms") && clock_ms < json_get_int(s, "until_ms") ? s : NULL;
}

bool alert_is_silenced(const struct alert_ledger *l, const json_t *problem, int64_t clock_ms)
{
    const json_t *s = alert_silence(l, clock_ms);
    return s && (json_get_bool(s, "all") || !json_get_bool(problem, "grave"));
}

/* ---- levels ---- */

static int64_t threshold_ms(const json_t *problem, const struct alert_observation *o)
{
    if (condition_code_find(json_get_slice(problem, "code")) == CONDITION_NO_BACKUP)
        return o->no_backup_ms;
    return json_get_bool(problem, "planned") ? o->drain_ms : o->delay_ms;
}

static bool is_service(const json_t *problem)
{
    return json_member_is(problem, "group", condition_kinds[CONDITION_QUORUM_LOST].group);
}

/* A problem has not ended just because its node cannot report it. */
static bool is_unknown(const json_t *problem, const struct alert_observation *o)
{
    const json_t *nodes = json_object_get(problem, "nodes");
    bool unknown = !o->quorum;
    for (size_t i = 0; !is_service(problem) && i < json_array_size(nodes); i++)
        for (const struct member_status *m = o->status->members; m < o->status->members + o->status->n; m++)
            unknown |=
                !problems_member_answers(m) && slice_eq(json_slice(json_array_get(nodes, i)), slice_str(m->name));
    return unknown;
}

static void rise(struct alert_level *c, json_t *problem, const struct alert_observation *o)
{
    const int64_t elapsed = c->is_present ? o->elapsed_ms : 0;
    c->age_ms = c->level_ms > 0 ? c->age_ms + o->elapsed_ms : elapsed;
    c->level_ms = i64_min(c->level_ms + elapsed, threshold_ms(problem, o));
    c->absent_ms = 0;
    json_decref(c->problem);
    c->problem = json_incref(problem);
}

static void fall(struct alert_level *c, const struct alert_observation *o)
{
    const int64_t drop = json_get_bool(c->problem, "grave") ? o->elapsed_ms / 4 : 2 * o->elapsed_ms;
    if (!c->is_present && !is_unknown(c->problem, o))
        c->absent_ms += o->elapsed_ms;
    c->level_ms = c->absent_ms < o->delay_ms ? i64_max(c->level_ms - drop, 0) : 0;
    c->is_counted &= c->absent_ms < o->delay_ms;
}

const struct alert_level *alert_level_get(const struct list *levels, const char *key)
{
    static const struct alert_level none;
    for (struct list *it = levels->next; it != levels; it = it->next)
        if (strcmp(container_of(it, struct alert_level, link)->key, key) == 0)
            return container_of(it, struct alert_level, link);
    return &none;
}

static void levels_add(struct list *levels, json_t *problems)
{
    JSON_EACH_MEMBER(key, problem, problems) {
        if (alert_level_get(levels, key)->key)
            continue;
        struct alert_level *c = mem_alloc(sizeof *c);
        *c = (struct alert_level){.key = mem_strdup(key), .problem = json_incref(problem)};
        list_append(levels, &c->link);
    }
}

static void level_free(struct alert_level *c)
{
    list_remove(&c->link);
    json_decref(c->problem);
    mem_free(c->key);
    mem_free(c);
}

void alert_levels_close(struct list *levels)
{
    LIST_EACH(it, next, levels)
        level_free(container_of(it, struct alert_level, link));
}

void alert_levels_advance(struct list *levels, const struct alert_ledger *l, const struct alert_observation *o)
{
    levels_add(levels, o->problems);
    JSON_EACH_MEMBER(group, incident, l->incidents) {
        levels_add(levels, alert_incident_problems(incident));
    }
    LIST_EACH_OF(struct alert_level, c, levels, link) {
        json_t *problem = json_object_get(o->problems, c->key);
        if (problem)
            rise(c, problem, o);
        else
            fall(c, o);
        c->is_present = problem != NULL;
        json_t *incident = json_object_get(l->incidents, json_get_text(c->problem, "group"));
        if (c->is_present && json_object_get(alert_incident_problems(incident), c->key)) {
            c->episodes += !c->is_counted;
            c->is_counted = true;
        }
        if (c->absent_ms >= (c->episodes >= FLAP_EPISODES ? FLAP_DELAYS : 1) * o->delay_ms)
            c->ended_rev = json_get_int(incident, "rev"); /* its return is news, even if the incident is still open */
        if (c->absent_ms > MEMORY_DELAYS * o->delay_ms && !alert_incident_is_open(incident))
            level_free(c);
    }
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
static void draft_add_present(struct draft *d, const char *group, const struct list *levels,
                              const struct alert_ledger *l, const struct alert_observation *o)
{
    JSON_EACH_MEMBER(key, problem, o->problems) {
        const struct alert_level *c = alert_level_get(levels, key);
        int64_t level = c->level_ms, top = threshold_ms(problem, o);
        bool is_told = json_object_get(d->problems, key) != NULL;
        bool joins = level >= (json_get_bool(problem, "planned") ? top : top / 4);
        if (!json_member_is(problem, "group", group) ||
            (!is_told && (!joins || alert_is_silenced(l, problem, o->clock_ms))))
            continue;
        draft_add(d, key, problem);
        d->has_present |= is_told;
        d->has_news |= !is_told && level >= top;
        d->age_ms = i64_max(d->age_ms, c->age_ms);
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
    bool is_open = alert_incident_is_open(last);
    json_t *r = is_open ? json_copy(last) : alert_incident_new(group, last, o->clock_ms - d->age_ms, o);
    if (is_open && d->grave != json_get_bool(last, "grave"))
        json_object_set_new(r, "regraded", json_true());
    json_object_update_new(r, json_pack("{s:I, s:O, s:b, s:s, s:b}", "rev", next_firing_rev(last), "problems",
                                        d->problems, "grave", d->grave, "by", o->node, "quorum", o->quorum));
    return r;
}

static json_t *resolved_record(json_t *last, int64_t absent_ms, const struct alert_observation *o)
{
    json_t *r = json_copy(last), *channels = json_object();
    const json_int_t over_ms = json_get_int(last, "over_ms");
    for (unsigned i = 0; i < o->channels->n; i++)
        json_object_set_new(channels, o->channels->list[i].id, json_true());
    json_object_update_new(r, json_pack("{s:I, s:I, s:o}", "rev", json_get_int(last, "rev") + 1, "ended_ms",
                                        over_ms ? over_ms : o->clock_ms - absent_ms, "channels", channels));
    return r;
}

static void group_decide(const char *group, const struct list *levels, struct alert_ledger *l,
                         const struct alert_observation *o)
{
    json_t *last = alert_ledger_get(l, "incident/%s", group), *told = alert_incident_problems(last);
    struct draft d = {.problems = json_object()};
    int64_t absent_ms = o->clock_ms;
    JSON_EACH_MEMBER(key, problem, told) {
        const struct alert_level *c = alert_level_get(levels, key);
        if (c->ended_rev != json_get_int(last, "rev"))
            draft_add(&d, key, problem);
        absent_ms = i64_min(absent_ms, c->absent_ms);
    }
    draft_add_present(&d, group, levels, l, o);
    if (d.has_news || (d.has_present && !d.grave && json_get_bool(last, "grave")))
        alert_ledger_put(l, firing_record(group, last, &d, o), "incident/%s", group);
    else if (told && json_object_size(d.problems) == 0)
        alert_ledger_put(l, resolved_record(last, absent_ms, o), "incident/%s", group);
    json_decref(d.problems);
}

void alert_incidents_decide(const struct list *levels, struct alert_ledger *l, const struct alert_observation *o)
{
    json_auto_t *groups = json_copy(l->incidents);
    JSON_EACH_MEMBER(key, problem, o->problems)
        json_object_set(groups, json_get_text(problem, "group"), problem);
    JSON_EACH_MEMBER(key, group, groups)
        if (o->quorum || is_service(group))
            group_decide(key, levels, l, o);
}

/* ---- notifications ---- */

json_int_t alert_incident_owed(const struct alert_ledger *l, const json_t *incident, const char *channel)
{
    json_int_t rev = json_get_int(incident, "rev");
    json_int_t sent = json_get_int(alert_ledger_get(l, "sent/%s/%s", json_get_text(incident, "group"), channel), "rev");
    if (sent >= rev)
        return 0;
    if (alert_incident_is_open(incident) || sent >= json_get_int(incident, "first_rev"))
        return rev;
    return json_object_get(json_object_get(incident, "channels"), channel) ? rev - 1 : 0;
}

void alert_incident_sent(struct alert_ledger *l, const json_t *incident, const char *channel, json_int_t rev)
{
    alert_ledger_put(l, json_pack("{s:I}", "rev", rev), "sent/%s/%s", json_get_text(incident, "group"), channel);
}
