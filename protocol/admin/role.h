/* The roles of those who run administrative operations. Pure. */
#ifndef PROTOCOL_ADMIN_ROLE_H
#define PROTOCOL_ADMIN_ROLE_H

/* Stored by name, never by number. */
enum admin_role {
    ROLE_NONE, /* may run nothing */
    ROLE_USER,
    ROLE_AUDITOR,
    ROLE_HELPDESK,
    ROLE_DOMAIN_ADMINISTRATOR,
    ROLE_ADMINISTRATOR,
    ROLE_COUNT
};

/* "none", "user", "auditor", "helpdesk", "domain-administrator" or "administrator". */
const char *admin_role_name(enum admin_role role);
/* ROLE_NONE for an unknown name. */
enum admin_role admin_role_parse(const char *name);

#endif
