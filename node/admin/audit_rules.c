#include "node/admin/audit_rules.h"

#include <string.h>

/* Operations that give access to mail or keys, or that change something without admin_propose. */
static const char *const recorded_first[] = {"backup",         "certificate renew",
                                             "cluster renew",  "directory remove",
                                             "directory set",  "expire run",
                                             "export",         "import",
                                             "leader",         "mail",
                                             "member",         "oidc remove",
                                             "oidc set",       "queue",
                                             "restore",        "session",
                                             "storage",        "undelete",
                                             "user export",    "user restore",
                                             "junk list",      "user totp",
                                             "user web-login", NULL};
static const char *const emergencies[] = {"user lock", "user secure", "session kick", NULL};
static const char *const imports[] = {"user import", "apply", NULL};

bool admin_request_is_listed(const char *const *names, const struct admin_request *r)
{
    const char *verb = r->verb->name;
    for (; *names; names++) {
        size_t n = strlen(*names);
        if (strncmp(verb, *names, n) == 0 && (verb[n] == '\0' || verb[n] == ' '))
            return true;
    }
    return false;
}

static bool verb_is(const struct admin_request *r, const char *name)
{
    return strcmp(r->verb->name, name) == 0;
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
    return audit_is_wanted(r) && admin_request_is_listed(recorded_first, r);
}

bool audit_has_steps(const struct admin_request *r)
{
    return verb_is(r, "user secure");
}

const char *audit_share_name(const struct admin_request *r)
{
    if (admin_request_is_listed(imports, r)) /* a refusal of the plan still has a status of its own in HTTP */
        return step_is(r, "run") || step_is(r, "plan") ? "imports" : NULL;
    if (!audit_is_wanted(r))
        return NULL;
    return admin_request_is_listed(emergencies, r) ? "locks" : "changes";
}

bool audit_is_transfer(const struct admin_request *r)
{
    return verb_is(r, "export") || verb_is(r, "user export");
}

bool audit_transfer_continues(const struct admin_request *r)
{
    return verb_is(r, "export") ? admin_arg_bool(r, "more") : !step_is(r, "run");
}

bool audit_transfer_has_more(const struct admin_request *r, const json_t *data)
{
    return verb_is(r, "export") ? json_is_true(json_object_get(data, "more")) : !step_is(r, "end");
}
