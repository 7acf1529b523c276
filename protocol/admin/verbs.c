#include "protocol/admin/verbs.h"

#include "protocol/admin/verbs_shared.h"

#include <string.h>

static const char settings_help[] =
#define SETTING(id, name, otherwise, section, move, validator, help) "  " name "  " help "\n"
#include "protocol/admin/settings.def"
    ;

enum {
#define OPERATION(id) INDEX_##id,
#include <operation_ids.def>
};

const struct admin_verb admin_verbs[] = {
#define ADMIN_OPERATION(id, order, handler, ...) [INDEX_##id] = {__VA_ARGS__},
#include <operations.def>
};
const size_t admin_verb_n = sizeof(admin_verbs) / sizeof(admin_verbs[0]);

const struct admin_verb *admin_verb_find(const char *name)
{
    for (size_t i = 0; i < admin_verb_n; i++)
        if (strcmp(admin_verbs[i].name, name) == 0)
            return &admin_verbs[i];
    return NULL;
}
