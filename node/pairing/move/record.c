/* The record of a move (record.h). */
#include "node/pairing/move/record.h"

#include "base/json.h"

#include <stdio.h>

static struct slice name_make(const char *prefix, const char *domain, char name[ATTRIBUTE_NAME_MAX])
{
    (void)snprintf(name, ATTRIBUTE_NAME_MAX, "%s%s", prefix, domain);
    return slice_str(name);
}

json_t *move_record_get(struct store_view *v, const char *prefix, const char *domain)
{
    char name[ATTRIBUTE_NAME_MAX];
    struct slice value;
    (void)store_attribute_get(v, owner_cluster(), name_make(prefix, domain, name), &value);
    return json_parse(value, 0);
}

static bool record_append(void *records, struct slice, struct slice value)
{
    json_array_append_new(records, json_loadb((const char *)value.p, value.n, 0, NULL));
    return true;
}

json_t *move_records(struct store_view *v)
{
    json_t *records = json_array();
    store_attribute_each(v, owner_cluster(), SLICE_LITERAL(MOVE_ACTIVE_ATTRIBUTE), SLICE_LITERAL(""), record_append,
                         records);
    return records;
}

static struct slice encode(struct arena *a, const json_t *record)
{
    const size_t flags = JSON_COMPACT | JSON_SORT_KEYS, n = record ? json_dumpb(record, NULL, 0, flags) : 0;
    char *text = arena_alloc(a, n + 1);
    return slice_make(text, record ? json_dumpb(record, text, n, flags) : 0);
}

void move_record_command(struct arena *a, struct Merlion__Command *c, const json_t *before, const json_t *after)
{
    char name[ATTRIBUTE_NAME_MAX];
    const char *domain = json_get_text(after, "domain");
    const bool has_ended = json_get_u64(after, "ended_ms") != 0;
    struct Merlion__AttributesSet *set = attributes_command(a, c);
    struct Merlion__AttributeChange *active = attributes_command_add(
        a, set, owner_cluster(), name_make(MOVE_ACTIVE_ATTRIBUTE, domain, name), encode(a, has_ended ? NULL : after));
    attribute_change_expect(a, active, encode(a, before));
    attributes_command_add(a, set, owner_cluster(), name_make(MOVE_ENDED_ATTRIBUTE, domain, name),
                           encode(a, has_ended ? after : NULL));
}

void move_number_set(json_t *object, const char *key, uint64_t value)
{
    json_object_set_new(object, key, json_integer((json_int_t)value));
}
