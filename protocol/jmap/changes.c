/* The frame of /changes. Pure. */
#include "protocol/jmap/changes.h"

#include "protocol/jmap/limits.h"

static const struct jmap_field changes_args[] = {
    {.name = "sinceState", .kind = JMAP_STRING, .flags = JMAP_REQUIRED},
    {.name = "maxChanges", .kind = JMAP_UNSIGNED},
    {0},
};

void jmap_changes_add(struct jmap_changes *changes, const char *id, enum jmap_change_kind kind)
{
    const json_t *before = json_object_get(changes->ids, id);
    json_int_t was = json_integer_value(before);
    if (before && was == JMAP_CREATED && kind == JMAP_DESTROYED)
        json_object_del(changes->ids, id);
    else if (before && was == JMAP_DESTROYED && kind == JMAP_CREATED)
        json_object_set_new(changes->ids, id, json_integer(JMAP_UPDATED));
    else if (!before || kind == JMAP_DESTROYED)
        json_object_set_new(changes->ids, id, json_integer(kind));
}

bool jmap_changes_read(struct jmap_call *c, const char *since, size_t max, struct jmap_changes *changes_r)
{
    *changes_r = (struct jmap_changes){.since = since,
                                       .max = max ? max : JMAP_CHANGES_MAX,
                                       .is_page = max > 0,
                                       .more = json_object(),
                                       .ids = json_object()};
    const bool is_known = c->type->changes && c->type->changes(c, changes_r);
    if (!is_known && c->type->changes &&
        c->is_read_only) /* cannotCalculateChanges would make the client drop its newer data */
        jmap_fail(c, "serverUnavailable", "this server has no contact with its cluster, and does not know that state");
    return is_known && !jmap_failed(c);
}

void jmap_changes_close(struct jmap_changes *changes)
{
    json_decref(changes->more);
    json_decref(changes->ids);
}

static json_t *ids_of(json_t *ids, enum jmap_change_kind kind)
{
    json_t *list = json_array();
    JSON_EACH_MEMBER(key, value, ids)
        if (json_integer_value(value) == kind)
            json_array_append_new(list, json_string(key));
    return list;
}

static json_t *result_of(const struct jmap_changes *changes)
{
    json_t *result =
        json_pack("{s:s, s:s, s:b, s:o, s:o, s:o}", "oldState", changes->since, "newState", changes->new_state,
                  "hasMoreChanges", changes->has_more, "created", ids_of(changes->ids, JMAP_CREATED), "updated",
                  ids_of(changes->ids, JMAP_UPDATED), "destroyed", ids_of(changes->ids, JMAP_DESTROYED));
    json_object_update(result, changes->more);
    return result;
}

/* By default there are no more ids than a /get that refers to them accepts. */
void jmap_changes(struct jmap_call *c)
{
    struct jmap_changes changes;
    if (!jmap_args_check(c, changes_args, NULL))
        return;
    size_t max = (size_t)jmap_arg_int(c, "maxChanges", JMAP_GET_MAX);
    if (max == 0) {
        jmap_fail(c, "invalidArguments", "maxChanges must be greater than 0");
        return;
    }
    if (jmap_changes_read(c, jmap_arg_string(c, "sinceState"), max < JMAP_CHANGES_MAX ? max : JMAP_CHANGES_MAX,
                          &changes) &&
        json_object_size(changes.ids) <= max)
        jmap_respond(c, result_of(&changes));
    else
        jmap_fail(c, "cannotCalculateChanges", "sinceState is unknown or too old");
    jmap_changes_close(&changes);
}
