/* The commands for hosted domains (protocol/admin/verbs_hosted.def). Main loop. */
#ifndef NODE_ADMIN_HOSTED_H
#define NODE_ADMIN_HOSTED_H

#include "node/admin/admin.h"

extern const struct admin_handler_entry admin_hosted_handlers[];

/* hosted_usage.c */
admin_handler admin_domain_show, admin_domain_usage;

/* Adds the domain's limits to an answer. Any thread. */
void admin_domain_limits_add(struct store_view *v, struct slice domain, json_t *data);
/* Who is named as the domain's postmaster, as a new array; empty: the cluster's setting applies. Any thread. */
json_t *admin_domain_postmaster(struct store_view *v, struct slice domain);
/* The quota for the new user in the argument "address": the argument "quota", or else the domain's default. False: the call
 * has failed. */
bool admin_new_user_quota(struct admin_call *c, uint64_t *quota_r);

#endif
