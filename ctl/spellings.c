#include "ctl/spellings.h"

#include <string.h>

// clang-format off
const struct spelling spellings[] = {
    {"member list", "node list"},
    {"member add", "node add"},
    {"member remove", "node remove"},
    {"member replace", "node replace"},
    {"member readdress", "node readdress"},
    {"member role", "node role"},
    {"backup", "backup run"}, {"backup points", "backup list"}, {"restore", "backup restore"}, {"user restore", "backup restore"},
    {"storage backup set", "backup set"}, {"storage backup run", "backup run"}, {"storage backup list", "backup list"},
    {"storage backup verify", "backup verify"}, {"storage backup status", "backup status"}, {"storage backup restore", "backup restore"},
    {"storage backup resume", "backup resume"}, {"storage backup remove", "backup remove"},
    {NULL, NULL},
};
// clang-format on

const struct admin_verb *spelling_find(const char *name)
{
    const struct admin_verb *verb = admin_verb_find(name);

    for (const struct spelling *s = spellings; !verb && s->other; s++)
        if (strcmp(s->chosen, name) == 0)
            verb = admin_verb_find(s->other);
    return verb;
}

const char *spelling_chosen(const struct admin_verb *verb)
{
    for (const struct spelling *s = spellings; s->other; s++)
        if (strcmp(s->other, verb->name) == 0)
            return s->chosen;
    return verb->name;
}

const char *spelling_listed(const struct admin_verb *verb)
{
    const char *name = spelling_chosen(verb);

    return name == verb->name || spelling_find(name) == verb ? name : NULL;
}

bool spelling_preview_is_dry_run(const struct admin_verb *verb)
{
    for (const struct admin_arg *a = verb->args; a < verb->args + ADMIN_ARGS_MAX && a->name; a++)
        if (strcmp(a->name, "dry_run") == 0)
            return !verb->preview;
    return false;
}
