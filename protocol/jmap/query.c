/* The frames of /query and /queryChanges. Pure. */
#include "protocol/jmap/query.h"

#include "base/task.h"
#include "protocol/jmap/changes.h"

bool jmap_query_add(struct jmap_query *q, const char *id)
{
    if (jmap_query_reads_id(q))
        q->is_satisfied = !q->take(q, id);
    q->index++;
    return !q->is_satisfied || !jmap_query_may_stop(q);
}

/* Afterwards q->total is valid if it was wanted, or if `take` was never satisfied. */
static bool query_run(struct jmap_call *c, struct jmap_query *q, bool (*take)(struct jmap_query *, const char *))
{
    q->take = take;
    q->index = 0;
    q->is_satisfied = false;
    c->type->query(c, q);
    if (!q->has_total && (q->wants_total || !q->is_satisfied)) {
        q->has_total = true;
        q->total = q->index;
    }
    return !jmap_failed(c);
}

static void query_respond(struct jmap_call *c, const struct jmap_query *q, json_t *result)
{
    if (jmap_arg_true(c, "calculateTotal"))
        json_object_set_new(result, "total", json_integer((json_int_t)q->total));
    jmap_respond(c, result);
}

/* ---- /query ---- */

static const struct jmap_field query_args[] = {
    {.name = "filter", .kind = JMAP_OBJECT},          {.name = "sort", .kind = JMAP_OBJECTS},
    {.name = "position", .kind = JMAP_INT},           {.name = "anchor", .kind = JMAP_ID},
    {.name = "anchorOffset", .kind = JMAP_INT},       {.name = "limit", .kind = JMAP_UNSIGNED},
    {.name = "calculateTotal", .kind = JMAP_BOOLEAN}, {0},
};

struct window {
    struct jmap_query query;
    const char *anchor; /* until it is found; `position` is relative to it */
    int64_t position;
    size_t limit;
    bool is_late; /* the window begins before the anchor */
    json_t *ids;
};

static bool window_take(struct jmap_query *q, const char *id)
{
    struct window *w = container_of(q, struct window, query);
    if (w->anchor && strcmp(w->anchor, id) != 0)
        return true;
    if (w->anchor) {
        w->anchor = NULL;
        w->is_late = w->position < 0;
        w->position += (int64_t)q->index;
        if (w->is_late)
            return false;
    }
    if ((int64_t)q->index >= w->position && json_array_size(w->ids) < w->limit)
        json_array_append_new(w->ids, json_string(id));
    return json_array_size(w->ids) < w->limit;
}

static bool nothing_take(struct jmap_query *, const char *)
{
    return false;
}

static bool window_fill(struct jmap_call *c, struct window *w)
{
    struct jmap_query *q = &w->query;
    q->skipped = !w->anchor && w->position > 0 ? (uint64_t)w->position : 0;
    if (!w->anchor && w->position < 0) {
        q->wants_total = true;
        if (!query_run(c, q, nothing_take))
            return false;
        w->position += (int64_t)q->total;
    } else if (!query_run(c, q, window_take) || w->anchor) {
        return jmap_fail(c, "anchorNotFound", "the anchor is not among the results");
    } else if (!w->is_late) {
        return true;
    }
    if (w->position < 0)
        w->position = 0;
    q->skipped = (uint64_t)w->position;
    return query_run(c, q, window_take);
}

void jmap_query(struct jmap_call *c)
{
    struct window w = {0};
    if (!jmap_args_check(c, query_args, c->type->query_args) || !jmap_query_parse(c, &w.query))
        return;
    const char *state = c->type->state(c);
    int64_t limit = jmap_arg_int(c, "limit", INT64_MAX);
    w.anchor = jmap_arg_string(c, "anchor");
    w.position = jmap_arg_int(c, w.anchor ? "anchorOffset" : "position", 0);
    w.limit = limit < JMAP_QUERY_IDS_MAX ? (size_t)limit : JMAP_QUERY_IDS_MAX;
    w.ids = json_array();
    if (jmap_failed(c) || !window_fill(c, &w)) {
        json_decref(w.ids);
        return;
    }
    json_t *result = json_pack("{s:s, s:b, s:I, s:o}", "queryState", state, "canCalculateChanges",
                               c->type->changes != NULL, "position", (json_int_t)w.position, "ids", w.ids);
    if (limit > JMAP_QUERY_IDS_MAX)
        json_object_set_new(result, "limit", json_integer(JMAP_QUERY_IDS_MAX));
    query_respond(c, &w.query, result);
}

/* ---- /queryChanges ---- */

static const struct jmap_field query_changes_args[] = {
    {.name = "filter", .kind = JMAP_OBJECT},
    {.name = "sort", .kind = JMAP_OBJECTS},
    {.name = "sinceQueryState", .kind = JMAP_STRING, .flags = JMAP_REQUIRED},
    {.name = "maxChanges", .kind = JMAP_UNSIGNED},
    {.name = "upToId", .kind = JMAP_ID},
    {.name = "calculateTotal", .kind = JMAP_BOOLEAN},
    {0},
};

/* The old results are not stored. Every record that may have moved is reported as removed, and as added if it matches now. */
struct difference {
    struct jmap_query query;
    struct jmap_changes changes;
    const char *up_to;
    size_t unseen; /* changed records that exist, and have not come up yet */
    json_t *added;
};

static bool difference_take(struct jmap_query *q, const char *id)
{
    struct difference *d = container_of(q, struct difference, query);
    const json_t *kind = json_object_get(d->changes.ids, id);
    if (kind && json_integer_value(kind) != JMAP_DESTROYED) {
        d->unseen--;
        if (json_integer_value(kind) == JMAP_CREATED || !q->is_immutable)
            json_array_append_new(d->added, json_pack("{s:s, s:I}", "id", id, "index", (json_int_t)q->index));
    }
    return d->unseen > 0 && !(q->is_immutable && d->up_to && strcmp(d->up_to, id) == 0);
}

static json_t *removed_list(const struct difference *d)
{
    json_t *removed = json_array(), *ids = d->changes.ids;
    JSON_EACH_MEMBER(key, value, ids) {
        json_int_t kind = json_integer_value(value);
        if (kind == JMAP_DESTROYED || (kind == JMAP_UPDATED && !d->query.is_immutable))
            json_array_append_new(removed, json_string(key));
    }
    return removed;
}

static void difference_respond(struct jmap_call *c, struct difference *d)
{
    json_t *ids = d->changes.ids;
    JSON_EACH_MEMBER(key, value, ids)
        d->unseen += json_integer_value(value) != JMAP_DESTROYED;
    d->up_to = jmap_arg_string(c, "upToId");
    d->added = json_array();
    if (json_object_size(ids) || d->query.wants_total)
        (void)query_run(c, &d->query, difference_take);
    json_t *removed = removed_list(d);
    if (json_array_size(removed) + json_array_size(d->added) > (uint64_t)jmap_arg_int(c, "maxChanges", INT64_MAX))
        jmap_fail(c, "tooManyChanges", "there are more changes than maxChanges");
    query_respond(c, &d->query,
                  json_pack("{s:s, s:s, s:o, s:o}", "oldQueryState", d->changes.since, "newQueryState",
                            d->changes.new_state, "removed", removed, "added", d->added));
}

void jmap_query_changes(struct jmap_call *c)
{
    struct difference d = {0};
    if (!jmap_args_check(c, query_changes_args, c->type->query_args) || !jmap_query_parse(c, &d.query))
        return;
    if (jmap_changes_read(c, jmap_arg_string(c, "sinceQueryState"), 0, &d.changes) && !d.changes.has_more &&
        (!c->type->query_affected || c->type->query_affected(c, &d.query, &d.changes)))
        difference_respond(c, &d);
    else
        jmap_fail(c, "cannotCalculateChanges", "sinceQueryState is unknown or too old");
    jmap_changes_close(&d.changes);
}
