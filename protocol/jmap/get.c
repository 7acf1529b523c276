/* The frame of /get (RFC 8620 section 5.1). Pure. */
#include "protocol/jmap/limits.h"
#include "protocol/jmap/type.h"

static const struct jmap_field get_args[] = {
    {.name = "ids", .kind = JMAP_IDS},
    {.name = "properties", .kind = JMAP_STRINGS},
    {0},
};

json_t *jmap_wanted_parse(struct jmap_call *c, const char *name, const struct jmap_field *properties)
{
    const json_t *names = jmap_arg(c, name);
    json_t *wanted = json_object();
    for (const struct jmap_field *f = properties; !names && f->name; f++)
        if (!(f->flags & JMAP_ON_REQUEST))
            json_object_set_new(wanted, f->name, json_true());
    if (json_array_size(names) > JMAP_PROPERTIES_MAX)
        jmap_fail(c, "requestTooLarge", "%s may name %d properties", name, JMAP_PROPERTIES_MAX);
    for (size_t i = 0; i < json_array_size(names) && !jmap_failed(c); i++) {
        const char *property = json_string_value(json_array_get(names, i));
        if (jmap_field_find(properties, property))
            json_object_set_new(wanted, property, json_true());
        else
            jmap_fail(c, "invalidArguments", "%s: there is no property %s", name, property);
    }
    if (!jmap_failed(c))
        return wanted;
    json_decref(wanted);
    return NULL;
}

static void record_trim(json_t *record, const json_t *wanted)
{
    const char *name;
    json_t *value;
    void *next;
    json_object_foreach_safe(record, next, name, value)
        if (!jmap_wants(wanted, name))
            json_object_del(record, name);
}

static void record_add(struct jmap_call *c, json_t *id, const json_t *wanted, json_t *result)
{
    json_t *record = c->type->get(c, json_string_value(id), wanted);
    if (!record) {
        if (jmap_arg(c, "ids")) /* otherwise it was destroyed a moment ago */
            json_array_append(json_object_get(result, "notFound"), id);
        return;
    }
    record_trim(record, wanted);
    json_object_set(record, "id", id);
    json_array_append_new(json_object_get(result, "list"), record);
    (void)jmap_result_count(c, record);
}

/* The state is read first. A record may then be newer than the state, and /changes reports it again, but it is never older. */
static void records_get(struct jmap_call *c, const json_t *wanted)
{
    json_t *result = json_pack("{s:s?, s:[], s:[]}", "state", c->type->state(c), "list", "notFound");
    json_t *ids = json_incref(jmap_arg(c, "ids")), *seen = json_object();
    if (!ids) {
        ids = json_array();
        c->type->all(c, ids);
    }
    if (json_array_size(ids) > JMAP_GET_MAX && (jmap_arg(c, "ids") || !c->type->is_bounded))
        jmap_fail(c, "requestTooLarge", "the call exceeds maxObjectsInGet, which is %d", JMAP_GET_MAX);
    for (size_t i = 0; i < json_array_size(ids) && !jmap_failed(c) && c->host->next_record(c); i++) {
        json_t *id = json_array_get(ids, i);
        if (!json_object_get(seen, json_string_value(id)))
            record_add(c, id, wanted, result);
        json_object_set_new(seen, json_string_value(id), json_true());
    }
    json_decref(seen);
    json_decref(ids);
    jmap_respond(c, result);
}

void jmap_get(struct jmap_call *c)
{
    if (!jmap_args_check(c, get_args, c->type->get_args))
        return;
    json_auto_t *wanted = jmap_wanted_parse(c, "properties", c->type->properties);
    if (wanted && (!c->type->get_check || c->type->get_check(c, wanted)))
        records_get(c, wanted);
}
