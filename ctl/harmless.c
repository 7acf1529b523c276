#include "ctl/harmless.h"

#include "base/json.h"
#include "ctl/connection.h"

static bool is_not_lower(const json_t *args, const json_t *setting)
{
    struct slice current = json_get_slice(setting, json_get_slice(setting, "value").n ? "value" : "default");
    uint64_t before;
    uint64_t after;
    return slice_u64(current, UINT32_MAX, &before) == 0 &&
           slice_u64(json_get_slice(args, "value"), UINT32_MAX, &after) == 0 && after >= before;
}

static bool is_not_held(const json_t *, const json_t *user)
{
    return json_is_false(json_object_get(user, "held"));
}

static bool is_finalized(const json_t *, const json_t *upgrade)
{
    return json_equal(json_object_get(upgrade, "format"), json_object_get(upgrade, "newest"));
}

static const struct rule {
    const char *verb;
    const char *query, *argument; /* the command that shows the state, and the argument that both have, if any */
    bool (*holds)(const json_t *args, const json_t *state);
} rules[] = {
    {"settings set", "settings get", "name", is_not_lower}, /* only deleted.days asks */
    {"upgrade finalize", "upgrade", NULL, is_finalized},
    {"user release", "user show", "address", is_not_held},
};

static bool rule_holds(const struct options *o, const struct rule *r)
{
    AUTO(admin_answer) answer = {};
    struct err_detail e;
    json_auto_t *args = json_object();
    if (r->argument)
        json_object_set(args, r->argument, json_object_get(o->args, r->argument));
    return connection_ask_once(o, o->timeout_s, r->query, args, &answer, &e) == 0 && answer.kind == ADMIN_OK &&
           r->holds(o->args, answer.data);
}

bool command_is_harmless(const struct options *o)
{
    for (size_t i = 0; i < sizeof rules / sizeof rules[0] && !o->yes; i++)
        if (strcmp(rules[i].verb, o->verb->name) == 0)
            return rule_holds(o, &rules[i]);
    return false;
}
