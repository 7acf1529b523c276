#include "node/core/cluster/setting.h"

#include "base/err.h"
#include "base/json.h"
#include "store/binary.h"

#include <stdio.h>

struct slice setting_get(struct store_view *v, const char *name)
{
    struct slice value;
    return store_setting_get(v, slice_str(name), &value) == 0 ? value : (struct slice){};
}

struct slice setting_of_member(struct store_view *v, uint64_t member, const char *key)
{
    char name[64];
    (void)snprintf(name, sizeof name, "member.%llu.%s", (unsigned long long)member, key);
    return setting_get(v, name);
}

json_t *setting_record(struct store_view *v, const char *name, struct arena *a, struct slice *stored_r)
{
    const struct slice value = setting_get(v, name);
    if (stored_r)
        *stored_r = value.n ? arena_copy(a, value) : value;
    return json_parse(value, 0);
}

void setting_command_add(struct setting_command *s, const char *name, struct slice value)
{
    ENSURE(s->op.n_set < SETTING_COMMAND_MAX);
    Merlion__Setting *added = s->op.n_set ? &s->more[s->op.n_set - 1] : &s->one;
    merlion__setting__init(added);
    added->name = (char *)(uintptr_t)name;
    added->value = binary_of(value);
    s->list[s->op.n_set++] = added;
}

void setting_command(struct setting_command *s, const char *name, struct slice value)
{
    merlion__command__init(&s->command);
    merlion__settings__init(&s->op);
    s->op.set = s->list;
    s->command.op_case = MERLION__COMMAND__OP_SETTINGS;
    s->command.settings = &s->op;
    setting_command_add(s, name, value);
}

static void last_expect(struct setting_command *s, struct slice stored)
{
    s->list[s->op.n_set - 1]->has_expected = true;
    s->list[s->op.n_set - 1]->expected = binary_of(stored);
}

void setting_swap_command(struct setting_command *s, const char *name, struct slice value, struct slice stored)
{
    setting_command(s, name, value);
    last_expect(s, stored);
}

void setting_swap_add(struct setting_command *s, const char *name, struct slice value, struct slice stored)
{
    setting_command_add(s, name, value);
    last_expect(s, stored);
}

struct slice setting_record_text(const json_t *record, struct arena *a)
{
    const size_t size = json_dumpb(record, nullptr, 0, JSON_COMPACT);
    char *text = arena_alloc(a, size);
    return slice_make(text, json_dumpb(record, text, size, JSON_COMPACT));
}
