/* Preferences/get and Preferences/set: named JSON values that follow the user to every browser. On the request's coroutine.
 *
 * A write names only what changes, so browsers that change different preferences do not overwrite each other. */
#include "store/preferences.h"
#include "node/frontend/jmap/method.h"
#include "store/attributes.h"

static bool value_add(void *values, struct slice name, struct slice value)
{
    name = slice_from(name, strlen(PREFERENCE_ATTRIBUTE_PREFIX));
    json_object_setn_new(values, (const char *)name.p, name.n, json_parse(value, JSON_DECODE_ANY | JSON_ALLOW_NUL));
    return true;
}

static json_t *values_read(struct jmap_call *c)
{
    json_t *values = json_object();
    store_attribute_each(jmap_view(c), owner_account(jmap_user(c)), SLICE_LITERAL(PREFERENCE_ATTRIBUTE_PREFIX),
                         SLICE_LITERAL(""), value_add, values);
    return values;
}

void jmap_preferences_get(struct jmap_call *c)
{
    static const struct jmap_field arguments[] = {{0}};
    if (!jmap_args_check(c, arguments, NULL))
        return;
    json_t *values = values_read(c);
    (void)jmap_reserve(c, jmap_json_size(values, SIZE_MAX));
    jmap_respond(c, json_pack("{s:o}", "values", values));
}

struct usage {
    size_t count, bytes;
};

static bool usage_add(void *arg, struct slice, struct slice value)
{
    struct usage *u = arg;
    u->count++;
    u->bytes += value.n;
    return true;
}

static bool change_add(struct jmap_call *c, Merlion__AttributesSet *set, const char *key, const json_t *value,
                       struct usage *usage)
{
    struct buf name = {0}, text = {0};
    struct slice old;
    if (!key[0] || strlen(key) > PREFERENCE_NAME_MAX)
        return jmap_fail(c, "invalidArguments", "the name of a preference has 1 to %d bytes", PREFERENCE_NAME_MAX);
    buf_printf(&name, PREFERENCE_ATTRIBUTE_PREFIX "%s", key);
    if (!json_is_null(value))
        jmap_json_write(value, &text);
    (void)store_attribute_get(jmap_view(c), owner_account(jmap_user(c)), buf_slice(&name), &old);
    usage->count = usage->count + (buf_len(&text) > 0) - (old.n > 0);
    usage->bytes = usage->bytes + buf_len(&text) - old.n;
    if (buf_len(&text) > ATTRIBUTE_VALUE_MAX || set->n_changes == PREFERENCES_MAX)
        jmap_fail(c, "requestTooLarge", "a call sets at most %d values of %d bytes", PREFERENCES_MAX,
                  ATTRIBUTE_VALUE_MAX);
    else if (!slice_eq(old, buf_slice(&text)))
        attributes_command_add(&c->arena, set, owner_account(jmap_user(c)), buf_slice(&name), buf_slice(&text));
    buf_close(&name);
    buf_close(&text);
    return jmap_yield(c);
}

/* Concurrent calls can exceed the limits together, so a call that does not add to the excess is always allowed. */
static bool changes_add(struct jmap_call *c, Merlion__AttributesSet *set, json_t *changes)
{
    struct usage before = {0};
    store_attribute_each(jmap_view(c), owner_account(jmap_user(c)), SLICE_LITERAL(PREFERENCE_ATTRIBUTE_PREFIX),
                         SLICE_LITERAL(""), usage_add, &before);
    struct usage after = before;
    JSON_EACH_MEMBER(key, value, changes)
        if (!change_add(c, set, key, value, &after))
            return false;
    if ((after.count > PREFERENCES_MAX && after.count > before.count) ||
        (after.bytes > PREFERENCES_BYTES_MAX && after.bytes > before.bytes))
        return jmap_fail(c, "requestTooLarge", "a user has at most %d preferences, of %d bytes in all", PREFERENCES_MAX,
                         PREFERENCES_BYTES_MAX);
    return true;
}

void jmap_preferences_set(struct jmap_call *c)
{
    static const struct jmap_field arguments[] = {{"values", JMAP_OBJECT, JMAP_REQUIRED, NULL}, {0}};
    Merlion__Command command;
    Merlion__AttributesSet *set = attributes_command(&c->arena, &command);
    if (!jmap_args_check(c, arguments, NULL) || !changes_add(c, set, jmap_arg(c, "values")))
        return;
    int status = set->n_changes ? jmap_propose(c, &command) : 0;
    if (status != 0)
        jmap_fail(c, "serverFail", "the preferences were not stored: %s", err_text(status));
    else
        jmap_respond(c, json_object());
}
