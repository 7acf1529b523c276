#include "tests/unit/protocol/support_jmap.h"

#include "protocol/jmap/query.h"
#include "protocol/jmap/set.h"

#include <stdio.h>

unsigned todos_commits, todos_scanned;
static json_t *records, *history; /* by id; [id, kind] for each change */
static unsigned last_id;

static const struct jmap_field properties[] = {
    {"id", JMAP_ID, JMAP_SERVER_SET, NULL},        {"title", JMAP_STRING, JMAP_REQUIRED, NULL},
    {"parentId", JMAP_ID, JMAP_NULLABLE, NULL},    {"tags", JMAP_STRING_SET, JMAP_LOWER_CASE, "{}"},
    {"links", JMAP_ID_SET, JMAP_ON_REQUEST, "{}"}, {"due", JMAP_UTC_DATE, JMAP_IMMUTABLE | JMAP_ON_REQUEST, NULL},
    {"x:*", JMAP_ANY, JMAP_ON_REQUEST, NULL},      {0},
};
static const struct jmap_field conditions[] = {{.name = "tag", .kind = JMAP_STRING}, {0}};
static const char *const sorts[] = {"id", NULL};

static const char *state_at(struct jmap_call *c, size_t n)
{
    char text[24];
    snprintf(text, sizeof text, "%zu", n);
    return arena_str(&c->arena, slice_str(text));
}

static const char *state(struct jmap_call *c)
{
    return state_at(c, json_array_size(history));
}

static void all(struct jmap_call *c, json_t *ids)
{
    (void)c;
    for (void *at = json_object_iter(records); at; at = json_object_iter_next(records, at))
        json_array_append_new(ids, json_string(json_object_iter_key(at)));
}

static json_t *get(struct jmap_call *c, const char *id, const json_t *wanted)
{
    (void)c;
    (void)wanted;
    return json_deep_copy(json_object_get(records, id));
}

static bool changes_read(struct jmap_call *c, struct jmap_changes *changes)
{
    uint64_t n = 0;
    if (slice_u64(slice_str(changes->since), json_array_size(history), &n) != 0)
        return false;
    for (; n < json_array_size(history) && json_object_size(changes->ids) < changes->max; n++) {
        const json_t *entry = json_array_get(history, n);
        jmap_changes_add(changes, json_string_value(json_array_get(entry, 0)),
                         (enum jmap_change_kind)json_integer_value(json_array_get(entry, 1)));
    }
    changes->new_state = state_at(c, n);
    changes->has_more = n < json_array_size(history);
    return true;
}

static bool is_titled(const struct jmap_change *change, const char *title)
{
    return slice_eq(json_slice(json_object_get(change->values, "title")), slice_str(title));
}

static void prepare(struct jmap_call *c, struct jmap_change *change)
{
    const char *parent = json_string_value(json_object_get(change->values, "parentId"));
    if (parent && !json_object_get(records, parent))
        jmap_refuse_property(change, "parentId", "no such parent");
    if (is_titled(change, "fail"))
        jmap_fail(c, "serverFail", "as asked");
}

static json_t *record_add(json_t *values)
{
    json_t *id = json_sprintf("t%u", ++last_id);
    json_object_set_new(records, json_string_value(id), json_deep_copy(values));
    json_array_append_new(history, json_pack("[O, i]", id, JMAP_CREATED));
    return id;
}

static void change_commit(struct jmap_change *change)
{
    if (is_titled(change, "race"))
        json_decref(record_add(change->values));
    if (change->kind == JMAP_CREATED) {
        json_object_set_new(change->result, "id", record_add(change->values));
        return;
    }
    if (change->kind == JMAP_UPDATED)
        json_object_update(json_object_get(records, change->id), change->values);
    else
        json_object_del(records, change->id);
    json_array_append_new(history, json_pack("[s, i]", change->id, change->kind));
}

static void commit(struct jmap_call *c, struct jmap_change **changes, size_t n)
{
    todos_commits++;
    c->has_written = true;
    for (size_t i = 0; i < n; i++)
        if (is_titled(changes[i], "refuse"))
            jmap_refuse(changes[i], "forbidden", "as asked");
        else
            change_commit(changes[i]);
}

static bool has_tag(void *record, const char *name, const json_t *value)
{
    (void)name;
    return json_object_get(json_object_get(record, "tags"), json_string_value(value)) != NULL;
}

static void query(struct jmap_call *c, struct jmap_query *q)
{
    json_t *ids = json_array();
    all(c, ids);
    q->is_immutable = !q->filter;
    for (size_t i = 0, n = json_array_size(ids); i < n; i++) {
        const char *id = json_string_value(json_array_get(ids, q->sort_n && !q->sort[0].is_ascending ? n - 1 - i : i));
        todos_scanned++;
        if (jmap_filter_matches(q->filter, has_tag, json_object_get(records, id)) && !jmap_query_add(q, id))
            break;
    }
    json_decref(ids);
}

static void echo(struct jmap_call *c)
{
    if (jmap_arg(c, "then"))
        jmap_call_implicit(c, "Core/echo", json_pack("{s:b}", "implicit", true));
    c->result = json_incref(c->args);
}

static void dispatch(struct jmap_call *c)
{
    static const struct jmap_type type = {.properties = properties,
                                          .state = state,
                                          .all = all,
                                          .get = get,
                                          .changes = changes_read,
                                          .create = prepare,
                                          .update = prepare,
                                          .destroy = prepare,
                                          .commit = commit,
                                          .conditions = conditions,
                                          .sorts = sorts,
                                          .query = query};
    static const struct {
        const char *name;
        void (*run)(struct jmap_call *c);
    } methods[] = {{"Core/echo", echo},    {"Todo/get", jmap_get},     {"Todo/changes", jmap_changes},
                   {"Todo/set", jmap_set}, {"Todo/query", jmap_query}, {"Todo/queryChanges", jmap_query_changes}};
    c->type = &type;
    for (size_t i = 0; i < sizeof methods / sizeof *methods; i++)
        if (strcmp(methods[i].name, c->name) == 0) {
            methods[i].run(c);
            return;
        }
    jmap_fail(c, "unknownMethod", "%s", c->name);
}

static bool next_record(struct jmap_call *c)
{
    return !jmap_failed(c);
}

static bool reserve(struct jmap_call *c, size_t bytes)
{
    (void)c;
    (void)bytes;
    return true;
}

json_t *todos_request(struct slice text)
{
    static const struct jmap_host host = {next_record, reserve};
    struct jmap_problem problem;
    size_t bytes = 0;
    json_t *request = jmap_request_measure(text, &bytes, &problem) ? jmap_request_parse(text, &problem) : NULL;
    if (!request)
        return jmap_problem_json(&problem);
    json_t *response = jmap_calls_run(&(struct jmap_call){.host = &host}, request, dispatch);
    json_decref(request);
    return response;
}

void todos_free(void)
{
    json_decref(records);
    json_decref(history);
    records = history = NULL;
}

void todos_reset(void)
{
    todos_free();
    records = json_object();
    history = json_array();
    last_id = todos_commits = todos_scanned = 0;
}
