#include "node/admin/zone_rules.h"

#include "node/admin/audit_rules.h"

#include <string.h>

/* Audited, although they only read, or act on something other than the replicated state. */
static const char *const without_change[] = {"backup",
                                             "cluster init",
                                             "cluster join",
                                             "crash",
                                             "directory test",
                                             "domain reports",
                                             "export",
                                             "junk list",
                                             "leader",
                                             "mail search",
                                             "node",
                                             "oidc test",
                                             "session",
                                             "storage backup run",
                                             "storage key export",
                                             "storage test",
                                             "trace",
                                             "undelete list",
                                             "user export",
                                             NULL};

/* They take access away, or keep the cluster and its backups running. */
static const char *const urgent[] = {"alias revoke",
                                     "cluster confirm-time",
                                     "cluster renew",
                                     "directory sync",
                                     "domain protocols",
                                     "domain suspend",
                                     "member",
                                     "oidc remove",
                                     "queue hold",
                                     "role revoke",
                                     "share remove",
                                     "storage backup remove",
                                     "storage backup resume",
                                     "storage backup set",
                                     "token remove",
                                     "user app-password policy",
                                     "user app-password remove",
                                     "user credentials revoke",
                                     "user hold",
                                     "user lock",
                                     "user old-login",
                                     "user passwd",
                                     "user protocols",
                                     "user secure",
                                     "user totp",
                                     "user web-login remove",
                                     NULL};

enum zone_need zone_need_of_request(const struct admin_request *r)
{
    if (!audit_is_wanted(r) || admin_arg_bool(r, "dry_run") || admin_request_is_listed(without_change, r))
        return ZONE_NEED_NONE;
    return admin_request_is_listed(urgent, r) ? ZONE_NEED_ONE : ZONE_NEED_TWO;
}

/* A client of `apply` does not run such a plan, but reports that the cluster matches its file. Only the client knows
 * whether that is a dry run. */
static bool is_empty_plan(const struct admin_request *r, const json_t *data)
{
    const char *step = admin_arg_string(r, "step");
    return step && strcmp(step, "plan") == 0 && json_integer_value(json_object_get(data, "changes")) == 0 &&
           json_integer_value(json_object_get(data, "wrong")) == 0;
}

enum zone_need zone_need_of_result(const struct admin_request *r, const json_t *data)
{
    return is_empty_plan(r, data) ? ZONE_NEED_FLAG : zone_need_of_request(r);
}
