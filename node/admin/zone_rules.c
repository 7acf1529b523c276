#include "node/admin/zone_rules.h"

#include "base/json.h"
#include "node/admin/audit_rules.h"

#include <string.h>

enum zone_need zone_need_of_request(const struct admin_request *r)
{
    return !audit_is_wanted(r) || admin_arg_bool(r, "dry_run") ? ZONE_NEED_NONE : r->verb->zones;
}

/* A client of `apply` does not run such a plan, but reports that the cluster matches its file. Only the client knows
 * whether that is a dry run. */
static bool is_empty_plan(const struct admin_request *r, const json_t *data)
{
    const char *step = admin_arg_string(r, "step");
    return step && strcmp(step, "plan") == 0 && json_get_int(data, "changes") == 0 && json_get_int(data, "wrong") == 0;
}

enum zone_need zone_need_of_result(const struct admin_request *r, const json_t *data)
{
    return is_empty_plan(r, data) ? ZONE_NEED_FLAG : zone_need_of_request(r);
}
