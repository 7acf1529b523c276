/* What the audit operations share. Any thread. */
#ifndef NODE_ADMIN_AUDIT_RECORDS_H
#define NODE_ADMIN_AUDIT_RECORDS_H

#include "node/identity/access/principal.h"

/* May it see the subjects and texts that commands have searched for? These are the roles that may search mail themselves. */
static inline bool audit_shows_detail(const struct principal *p)
{
    return p->role == ROLE_ADMINISTRATOR || p->role == ROLE_DOMAIN_ADMINISTRATOR;
}

#endif
