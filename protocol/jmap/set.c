/* The frame of /set. Pure. */
#include "protocol/jmap/set.h"

#include "base/err.h"
#include "base/json.h"
#include "protocol/jmap/limits.h"
#include "protocol/jmap/patch.h"

static const struct jmap_field set_args[] = {
    {.name = "ifInState", .kind = JMAP_STRING},
    {.name = "create", .kind = JMAP_OBJECT_MAP},
    {.name = "update", .kind = JMAP_OBJECT_MAP},
    {.name = "destroy", .kind = JMAP_STRINGS}, /* its creation ids are resolved after the creates */
    {0},
};

struct set {
    struct jmap_call *call;
    json_t *done[JMAP_DESTROYED + 1], *refused[JMAP_DESTROYED + 1];
    json_t *seen;                              /* the ids of all changes that have begun, with their last kind */
    struct jmap_change *batch[JMAP_BATCH_MAX]; /* waiting for the type's commit */
    size_t batch_n;
    struct jmap_change *blocked[JMAP_SET_MAX];
    size_t blocked_n;
};

bool jmap_refuse(struct jmap_change *change, const char *type, const char *description)
{
    if (!change->error)
        change->error = jmap_error_new(type, "%s", description);
    return false;
}

bool jmap_refuse_property(struct jmap_change *change, const char *property, const char *description)
{
    if (!change->error)
        change->error = jmap_invalid_properties(json_pack("[o]", jmap_text(slice_str(property))), description);
    return false;
}

bool jmap_state_check(struct jmap_call *c, const char *argument, const char *state)
{
    const char *expected = jmap_arg_string(c, argument);
    if (!jmap_failed(c) && expected && strcmp(expected, state) != 0)
        jmap_fail(c, "stateMismatch", "%s is not the present state", argument);
    return !jmap_failed(c);
}

/* ---- the course of a change ---- */

static struct jmap_change *change_new(struct set *s, enum jmap_change_kind kind, const char *id)
{
    struct jmap_change *change = arena_alloc(&s->call->arena, sizeof *change);
    *change = (struct jmap_change){.kind = kind, .id = id, .result = json_object()};
    return change;
}

static void success_record(struct set *s, struct jmap_change *change)
{
    const char *id = change->kind == JMAP_CREATED ? json_get_string(change->result, "id") : NULL;
    ENSURE(id || change->kind != JMAP_CREATED);
    if (id) {
        jmap_created_add(s->call, change->id, id);
        json_object_set_new(s->seen, id, json_integer(JMAP_CREATED));
    }
    if (change->kind == JMAP_DESTROYED)
        json_array_append_new(s->done[change->kind], json_string(change->id));
    else
        json_object_set_new(s->done[change->kind], change->id, jmap_null_if_empty(json_incref(change->result)));
}

static void change_end(struct set *s, struct jmap_change *change)
{
    if (change->error)
        json_object_set_new(s->refused[change->kind], change->id, change->error);
    else if (!jmap_failed(s->call))
        success_record(s, change);
    json_decref(change->values);
    json_decref(change->old);
    json_decref(change->result);
}

static void batch_commit(struct set *s)
{
    if (s->batch_n && !jmap_failed(s->call))
        s->call->type->commit(s->call, s->batch, s->batch_n);
    for (size_t i = 0; i < s->batch_n; i++)
        change_end(s, s->batch[i]);
    s->batch_n = 0;
}

static void change_run(struct set *s, struct jmap_change *change, void (*run)(struct jmap_call *, struct jmap_change *))
{
    if (!run)
        jmap_refuse(change, "forbidden", "records of this type cannot be changed in this way");
    else if (!change->error && !jmap_failed(s->call))
        run(s->call, change);
    if (change->is_blocked) {
        s->blocked[s->blocked_n++] = change;
        return;
    }
    if (change->error || !s->call->type->commit) {
        change_end(s, change);
        return;
    }
    s->batch[s->batch_n++] = change;
    if (s->batch_n == JMAP_BATCH_MAX)
        batch_commit(s);
}

static bool goes_on(struct set *s)
{
    return !jmap_failed(s->call) && s->call->host->next_record(s->call);
}

/* ---- creates ---- */

static void record_create(struct set *s, const char *creation_id, json_t *record)
{
    const struct jmap_type *type = s->call->type;
    struct jmap_change *change = change_new(s, JMAP_CREATED, creation_id);
    change->values = json_incref(record);
    change->error = type->create ? jmap_record_check(s->call, type->properties, record) : NULL;
    for (const struct jmap_field *f = type->properties; f->name; f++) {
        bool is_missing = !(f->flags & (JMAP_SERVER_SET | JMAP_ON_REQUEST)) && !json_object_get(record, f->name);
        json_t *initial = is_missing ? jmap_field_default(f) : NULL;
        if (initial) {
            json_object_set_new(record, f->name, initial);
            json_object_set(change->result, f->name, initial);
        }
    }
    change_run(s, change, type->create);
}

/* Does a property of the record name one of the waiting creates? */
static bool record_waits(const struct set *s, json_t *record, const json_t *waiting)
{
    for (const struct jmap_field *f = s->call->type->properties; f->name; f++) {
        const char *id = f->kind == JMAP_ID ? json_get_string(record, f->name) : NULL;
        if (id && id[0] == '#' && json_object_get(waiting, id + 1))
            return true;
    }
    return false;
}

/* In rounds, so that a record is created after those that it refers to. A cycle goes last, with its references unresolved. */
static void creates_run(struct set *s, json_t *creates)
{
    json_t *waiting = json_copy(creates);
    for (bool is_cycle = false; json_object_size(waiting) && !jmap_failed(s->call);) {
        json_t *later = json_object();
        JSON_EACH_MEMBER(key, value, creates) {
            json_t *record = json_object_get(waiting, key);
            if (record && !is_cycle && record_waits(s, record, waiting))
                json_object_set(later, key, record);
            else if (record && goes_on(s))
                record_create(s, key, record);
        }
        batch_commit(s);
        is_cycle = json_object_size(later) == json_object_size(waiting);
        json_decref(waiting);
        waiting = later;
    }
    json_decref(waiting);
}

/* ---- updates and destroys ---- */

/* NULL: the call has already dealt with this id in this way. */
static struct jmap_change *change_of_id(struct set *s, enum jmap_change_kind kind, const char *given)
{
    const char *id = arena_str(&s->call->arena, slice_str(jmap_id_resolve(s->call, given)));
    if (json_get_int(s->seen, id) == kind)
        return NULL;
    json_object_set_new(s->seen, id, json_integer(kind));
    return change_new(s, kind, id);
}

static bool old_read(struct set *s, struct jmap_change *change, json_t *wanted)
{
    const char *name;
    json_t *value;
    void *next;
    json_object_foreach_safe(wanted, next, name, value)
        if (!jmap_field_find(s->call->type->properties, name))
            json_object_del(wanted, name);
    if (json_object_size(wanted) > JMAP_PROPERTIES_MAX)
        return jmap_refuse(change, "invalidPatch", "the patch touches too many properties");
    change->old = s->call->type->get(s->call, change->id, wanted);
    if (!change->old)
        return jmap_refuse(change, "notFound", "there is no record with this id");
    json_object_set_new(change->old, "id", json_string(change->id));
    return true;
}

static void record_update(struct set *s, const char *id, json_t *patch)
{
    struct jmap_change *change = change_of_id(s, JMAP_UPDATED, id);
    if (!change) {
        jmap_fail(s->call, "invalidArguments", "update names a record twice: %s", id);
        return;
    }
    json_t *wanted = jmap_patch_properties(patch);
    change->patch = patch;
    if (!wanted)
        jmap_refuse(change, "invalidPatch", "a path is malformed, or is the prefix of another");
    else if (old_read(s, change, wanted))
        change->error = jmap_patch_apply(s->call, s->call->type->properties, change->old, patch, &change->values);
    json_decref(wanted);
    if (json_object_size(change->values))
        change_run(s, change, s->call->type->update);
    else
        change_end(s, change);
}

static void record_destroy(struct set *s, const char *id)
{
    struct jmap_change *change = change_of_id(s, JMAP_DESTROYED, id);
    if (!change)
        return;
    json_auto_t *wanted = json_object();
    (void)old_read(s, change, wanted);
    change_run(s, change, s->call->type->destroy);
}

/* ---- the call ---- */

/* A client that had oldState moves on to newState without asking for changes. If there were others meanwhile, it would
 * miss them, so the old state is then reported as unknown. */
static bool is_only_writer(struct set *s, const char *old_state)
{
    struct jmap_changes changes;
    if (s->call->is_contested)
        return false;
    if (!s->call->type->changes)
        return true;
    bool is_only = jmap_changes_read(s->call, old_state, 0, &changes) && !changes.has_more;
    for (void *at = json_object_iter(changes.ids); at && is_only; at = json_object_iter_next(changes.ids, at)) {
        const char *id = json_object_iter_key(at);
        is_only = json_object_get(s->seen, id) && !json_object_get(s->refused[JMAP_UPDATED], id) &&
                  !json_object_get(s->refused[JMAP_DESTROYED], id);
    }
    jmap_changes_close(&changes);
    return is_only;
}

/* In rounds, for as long as one of them gets through. */
static void blocked_run(struct set *s)
{
    const struct jmap_type *type = s->call->type;
    void (*const runs[])(struct jmap_call *, struct jmap_change *) = {type->create, type->update, type->destroy};
    for (size_t n = SIZE_MAX; s->blocked_n < n;) {
        n = s->blocked_n;
        s->blocked_n = 0;
        for (size_t i = 0; i < n; i++) {
            struct jmap_change *change = s->blocked[i];
            if (goes_on(s)) {
                json_decref(PTR_TAKE(change->error));
            }
            change->is_blocked = false;
            change_run(s, change, runs[change->kind]);
        }
    }
    for (size_t i = 0; i < s->blocked_n; i++)
        change_end(s, s->blocked[i]);
}

static void changes_run(struct set *s, json_t *updates, const json_t *destroys)
{
    for (void *at = json_object_iter(updates); at && goes_on(s); at = json_object_iter_next(updates, at))
        record_update(s, json_object_iter_key(at), json_object_iter_value(at));
    batch_commit(s);
    for (size_t i = 0; i < json_array_size(destroys) && goes_on(s); i++)
        record_destroy(s, json_string_value(json_array_get(destroys, i)));
    batch_commit(s);
    blocked_run(s);
}

static json_t *result_take(struct set *s, const char *old_state)
{
    static const char *const done[] = {"created", "updated", "destroyed"};
    static const char *const refused[] = {"notCreated", "notUpdated", "notDestroyed"};
    const char *new_state = jmap_failed(s->call) ? NULL : s->call->type->state(s->call);
    bool is_known = new_state && (strcmp(old_state, new_state) == 0 || is_only_writer(s, old_state));
    json_t *result = json_pack("{s:s?, s:s?}", "oldState", is_known ? old_state : NULL, "newState", new_state);
    for (int kind = JMAP_CREATED; kind <= JMAP_DESTROYED; kind++) {
        json_object_set_new(result, done[kind], jmap_null_if_empty(s->done[kind]));
        json_object_set_new(result, refused[kind], jmap_null_if_empty(s->refused[kind]));
    }
    json_decref(s->seen);
    return result;
}

static void set_run(struct jmap_call *c, json_t *creates, json_t *updates, const json_t *destroys)
{
    if (json_object_size(creates) + json_object_size(updates) + json_array_size(destroys) > JMAP_SET_MAX)
        jmap_fail(c, "requestTooLarge", "the call exceeds maxObjectsInSet, which is %d", JMAP_SET_MAX);
    const char *old_state = c->type->state(c);
    if (!jmap_state_check(c, "ifInState", old_state))
        return;
    struct set s = {.call = c,
                    .done = {json_object(), json_object(), json_array()},
                    .refused = {json_object(), json_object(), json_object()},
                    .seen = json_object()};
    creates_run(&s, creates);
    changes_run(&s, updates, destroys);
    jmap_respond(c, result_take(&s, old_state));
}

void jmap_set(struct jmap_call *c)
{
    if (jmap_args_check(c, set_args, c->type->set_args))
        set_run(c, jmap_arg(c, "create"), jmap_arg(c, "update"), jmap_arg(c, "destroy"));
}

void jmap_create(struct jmap_call *c, json_t *records)
{
    static const char *const unused[] = {"updated", "notUpdated", "destroyed", "notDestroyed"};
    set_run(c, records, NULL, NULL);
    for (size_t i = 0; i < sizeof unused / sizeof *unused; i++)
        json_object_del(c->result, unused[i]);
}
