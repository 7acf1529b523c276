#include "node/admin/audit_rules.h"

#include "base/json.h"

#include <string.h>

static bool has(const struct admin_request *r, enum audit_rule rule)
{
    return (r->verb->audit & rule) != 0;
}

static bool step_is(const struct admin_request *r, const char *name)
{
    const char *step = admin_arg_string(r, "step");
    return strcmp(step ? step : "run", name) == 0;
}

/* apply asks in steps, and one of them changes something. */
bool audit_is_wanted(const struct admin_request *r)
{
    return audit_is_transfer(r) || (!r->preview && !admin_request_only_looks(r) && step_is(r, "run"));
}

bool audit_comes_first(const struct admin_request *r)
{
    return audit_is_wanted(r) && has(r, AUDIT_FIRST);
}

bool audit_has_steps(const struct admin_request *r)
{
    return has(r, AUDIT_AT_END);
}

const char *audit_share_name(const struct admin_request *r)
{
    if (has(r, AUDIT_IMPORT)) /* a refusal of the plan still has a status of its own in HTTP */
        return step_is(r, "run") || step_is(r, "plan") ? "imports" : NULL;
    if (!audit_is_wanted(r))
        return NULL;
    return has(r, AUDIT_EMERGENCY) ? "locks" : "changes";
}

bool audit_is_transfer(const struct admin_request *r)
{
    return has(r, AUDIT_PAGED) || has(r, AUDIT_STEPPED);
}

bool audit_transfer_continues(const struct admin_request *r)
{
    return has(r, AUDIT_PAGED) ? admin_arg_bool(r, "more") : !step_is(r, "run");
}

bool audit_transfer_has_more(const struct admin_request *r, const json_t *data)
{
    return has(r, AUDIT_PAGED) ? json_get_bool(data, "more") : !step_is(r, "end");
}
