/* What the commands for hosted domains share with others. Main loop. */
#ifndef NODE_ADMIN_HOSTED_H
#define NODE_ADMIN_HOSTED_H

#include "node/admin/admin.h"

/* Adds the domain's limits to an answer. Any thread. */
void admin_domain_limits_add(struct store_view *v, struct slice domain, json_t *data);
/* Who is named as the domain's postmaster, as a new array; empty: the cluster's setting applies. Any thread. */
json_t *admin_domain_postmaster(struct store_view *v, struct slice domain);
/* The quota for the new user in the argument "address": the argument "quota", or else the domain's default. False: the call
 * has failed. */
bool admin_new_user_quota(struct admin_call *c, uint64_t *quota_r);

#endif
