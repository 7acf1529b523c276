/* Who runs an administrative operation, as authenticated by its transport. A plain value, which may be copied. */
#ifndef NODE_ADMIN_PRINCIPAL_H
#define NODE_ADMIN_PRINCIPAL_H

#include "protocol/admin/role.h"

#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

enum {
    ADMIN_ACTOR_MAX = 336, /* bytes, with the NUL */
    PRINCIPAL_DOMAINS_MAX = 16,
    PRINCIPAL_DOMAIN_SIZE = 256,
};

/* All zero: may run nothing. */
struct principal {
    char name
        [ADMIN_ACTOR_MAX]; /* for the audit log: a user's address, "token:NAME", or a user of the operating system */
    enum admin_role role;
    uint64_t
        account;    /* of a user who logged in, who has ROLE_USER for this account in addition to `role`; otherwise 0 */
    bool local;     /* on the admin socket, or the node itself: may use the node's file system */
    bool fresh;     /* may make sensitive changes: a token, or a login whose user has authenticated recently */
    uint64_t login; /* the id of the web login; 0: none */
    bool must_enroll; /* the login may only set up the second factor that is required of its user */
    /* The role holds only in these domains (canonical names); with domain_n 0, in none. ROLE_DOMAIN_ADMINISTRATOR is always
     * confined, and ROLE_ADMINISTRATOR never. */
    bool confined;
    unsigned domain_n;
    char domains[PRINCIPAL_DOMAINS_MAX][PRINCIPAL_DOMAIN_SIZE];
};

/* One who may run every operation. */
static inline void principal_init_local(struct principal *p, const char *name)
{
    *p = (struct principal){.role = ROLE_ADMINISTRATOR, .local = true, .fresh = true};
    snprintf(p->name, sizeof p->name, "%s", name);
}

#endif
