#include "protocol/admin/former_names.h"

#include <string.h>

const struct admin_former_name admin_former_names[] = {
    {"backup", "backup run"},
    {"backup points", "backup list"},
    {"restore", "backup restore"},
    {"user restore", "backup restore"},
    {"storage backup run", "backup run"},
    {"storage backup list", "backup list"},
    {"storage backup verify", "backup verify"},
    {"storage backup restore", "backup restore"},
    {"storage backup set", "backup set"},
    {"storage backup status", "backup bucket"},
    {"storage backup resume", "backup resume"},
    {"storage backup remove", "backup remove"},
    {"member list", "node list"},
    {"member add", "node add"},
    {"member remove", "node remove"},
    {"member replace", "node replace"},
    {"member readdress", "node readdress"},
    {"member role", "node role"},
    {},
};

const char *admin_name_today(const char *name)
{
    for (const struct admin_former_name *f = admin_former_names; f->name; f++)
        if (strcmp(f->former, name) == 0)
            return f->name;
    return name;
}

const char *admin_name_before(const char *name)
{
    for (const struct admin_former_name *f = admin_former_names; f->name; f++)
        if (strcmp(f->name, name) == 0)
            return f->former;
    return nullptr;
}
