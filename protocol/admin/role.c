#include "protocol/admin/role.h"

#include <string.h>

static const char *const names[ROLE_COUNT] = {"none",         "user", "auditor", "helpdesk", "domain-administrator",
                                              "administrator"};

const char *admin_role_name(enum admin_role role)
{
    return names[role];
}

enum admin_role admin_role_parse(const char *name)
{
    for (unsigned role = 0; role < ROLE_COUNT; role++)
        if (strcmp(name, names[role]) == 0)
            return (enum admin_role)role;
    return ROLE_NONE;
}
