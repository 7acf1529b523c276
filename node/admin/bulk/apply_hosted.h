/* The limits and the suspension of a domain in mailctl apply and export. Compute pool. */
#ifndef NODE_ADMIN_APPLY_HOSTED_H
#define NODE_ADMIN_APPLY_HOSTED_H

#include "node/admin/bulk/apply.h"

/* For attribute_fields.h. */
const char *hosted_size_read(const json_t *given, struct buf *out);
json_t *hosted_size_write(struct slice stored);
const char *hosted_max_users_read(const json_t *given, struct buf *out);
const char *hosted_rate_read(const json_t *given, struct buf *out);
json_t *hosted_count_write(struct slice stored);
const char *hosted_suspended_read(const json_t *given, struct buf *out);

/* The default quota of a new user, once the file is applied; 0: none. */
uint64_t apply_default_quota(const struct apply *a, struct store_view *v, const char *address);
/* After the users have been planned: records an error for each domain that has no room for its new ones. */
void apply_user_limits_check(struct apply *a, struct store_view *v);

#endif
