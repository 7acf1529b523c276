#include "node/operations/drill/record.h"

#include <stdio.h>

enum { NAME_SIZE = 40 };

static const char *kept_name(json_int_t number, char name_r[NAME_SIZE])
{
    (void)snprintf(name_r, NAME_SIZE, DISRUPTION_DRILL_SETTING ".%lld", number % DRILL_RECORDS_KEPT);
    return name_r;
}

json_t *drill_record_read(struct store_view *v)
{
    return setting_record(v, DISRUPTION_DRILL_SETTING, NULL, NULL);
}

json_t *drill_record_find(struct store_view *v, json_int_t number)
{
    json_auto_t *kept = setting_record(v, kept_name(number, (char[NAME_SIZE]){}), NULL, NULL);
    json_auto_t *run = json_get_int(kept, "number") == number ? json_incref(kept) : drill_record_read(v);
    return json_get_int(run, "number") == number ? json_incref(run) : NULL;
}

json_t *drill_step(const json_t *run)
{
    return json_array_get(json_object_get(run, "steps"), (size_t)json_get_int(run, "step"));
}

bool drill_step_has(const json_t *step, const char *node)
{
    const json_t *name;
    for (size_t i = 0; (name = json_array_get(json_object_get(step, "nodes"), i)); i++)
        if (json_is_string(name) && strcmp(json_string_value(name), node) == 0)
            return true;
    return false;
}

void drill_ending(json_t *run, struct arena *a, struct setting_command *command)
{
    json_t *step = drill_step(run);
    bool is_unproven = json_member_is(step, "state", "moving") || json_member_is(step, "state", "using");
    json_object_set_new(run, "turns_back", json_boolean(is_unproven));
    json_object_update_new(step, json_pack("{s:s, s:s}", "state", json_get_text(run, "state"), "detail", ""));
    setting_command_add(command, kept_name(json_get_int(run, "number"), arena_alloc(a, NAME_SIZE)),
                        setting_record_text(run, a));
    if (json_member_is(run, "state", "passed") && json_member_is(run, "zone", "")) {
        setting_command_add(command, DRILL_PROBLEM_SETTING, SLICE_LITERAL(""));
    } else if (json_member_is(run, "state", "failed") && json_get_bool(run, "scheduled")) {
        json_auto_t *text = json_sprintf("the scheduled failover drill has failed: %s", json_get_text(run, "error"));
        setting_command_add(command, DRILL_PROBLEM_SETTING, arena_copy(a, json_slice(text)));
    }
}

/* ---- reports ---- */

json_t *drill_report(const json_t *run)
{
    static const char *const inner[] = {"deadline_ms", "step",    "phase_ms", "turns_back",
                                        "moved",       "away_ms", "boots",    "absent"};
    static const char *const counts[] = {"sent", "lost", "unchecked"};
    json_t *report = json_deep_copy(run), *step;
    disruption_holder_remove(report);
    json_object_set_new(report, "longest_wait_ms", json_null());
    for (size_t i = 0; (step = json_array_get(json_object_get(report, "steps"), i)); i++) {
        for (size_t k = 0; k < sizeof inner / sizeof inner[0]; k++) {
            json_object_del(report, inner[k]);
            json_object_del(step, inner[k]);
        }
        for (size_t k = 0; k < sizeof counts / sizeof counts[0]; k++)
            json_object_set_new(report, counts[k],
                                json_integer(json_get_int(report, counts[k]) + json_get_int(step, counts[k])));
        if (json_get_int(step, "wait_ms") > json_get_int(report, "longest_wait_ms"))
            json_object_set(report, "longest_wait_ms", json_object_get(step, "wait_ms"));
        if (!disruption_is_running(run) && json_member_is(step, "state", "pending"))
            json_object_set_new(step, "state", json_string("skipped"));
    }
    return report;
}

json_t *drill_reports(struct store_view *v, int64_t since_ms, int64_t until_ms, size_t most)
{
    json_t *reports = json_array(), *run = drill_record_read(v);
    while (run && json_array_size(reports) < most) {
        json_int_t number = json_get_int(run, "number"), started_ms = json_get_int(run, "started_ms");
        if (started_ms >= since_ms && started_ms < until_ms)
            json_array_append_new(reports, drill_report(run));
        json_decref(run);
        run = drill_record_find(v, number - 1);
    }
    json_decref(run);
    return reports;
}
