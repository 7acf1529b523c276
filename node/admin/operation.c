/* The table of handlers, in the order of admin_verbs. */
#include "node/admin/operation.h"

#include "base/err.h"
#include "protocol/admin/verbs.h"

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
