#include "node/core/cluster/setting.h"

void setting_command(struct setting_command *s, const char *name, struct slice value)
{
    merlion__command__init(&s->command);
    merlion__settings__init(&s->op);
    merlion__setting__init(&s->one);
    s->one.name = (char *)(uintptr_t)name;
    s->one.value = (ProtobufCBinaryData){value.n, (uint8_t *)(uintptr_t)value.p};
    s->list[0] = &s->one;
    s->op.n_set = 1;
    s->op.set = s->list;
    s->command.op_case = MERLION__COMMAND__OP_SETTINGS;
    s->command.settings = &s->op;
}

void setting_swap_command(struct setting_command *s, const char *name, const json_t *record, struct slice stored,
                          struct arena *a)
{
    size_t size = json_dumpb(record, NULL, 0, JSON_COMPACT);
    char *text = arena_alloc(a, size);
    setting_command(s, name, slice_make(text, json_dumpb(record, text, size, JSON_COMPACT)));
    s->one.has_expected = true;
    s->one.expected = (ProtobufCBinaryData){stored.n, (uint8_t *)(uintptr_t)stored.p};
}
