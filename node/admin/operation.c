/* The tables of handlers, in the order of admin_verbs, and of previews. */
#include "node/admin/operation.h"

#include "base/err.h"
#include "protocol/admin/verbs.h"

#include <string.h>

#define OPERATION(id) extern admin_handler *const admin_operation_##id;
#include <operation_ids.def>
#undef OPERATION

static admin_handler *const *const handlers[] = {
#define OPERATION(id) &admin_operation_##id,
#include <operation_ids.def>
};

admin_handler *admin_handler_of(const struct admin_verb *verb)
{
    ENSURE(verb >= admin_verbs && verb < admin_verbs + admin_verb_n);
    return *handlers[verb - admin_verbs];
}

#define PREVIEW(name) extern admin_handler *const admin_preview_##name;
#include <previews.def>
#undef PREVIEW

static const struct {
    const char *name;
    admin_handler *const *handler;
} previews[] = {
#define PREVIEW(name) {#name, &admin_preview_##name},
#include <previews.def>
};

admin_handler *admin_preview_of(const struct admin_verb *verb)
{
    size_t i = 0;
    while (i < sizeof previews / sizeof previews[0] && strcmp(previews[i].name, verb->preview) != 0)
        i++;
    ENSURE(i < sizeof previews / sizeof previews[0]);
    return *previews[i].handler;
}
