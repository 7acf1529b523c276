/* Login limits by network (node/identity/auth/networks.h) in JSON. Any thread. */
#ifndef NODE_ADMIN_NETWORKS_H
#define NODE_ADMIN_NETWORKS_H

#include "node/admin/admin.h"
#include "node/identity/auth/networks.h"

#define NETWORKS_EXPECTED "up to 500 IP addresses or networks such as 192.0.2.0/24, or `any`, or `none`"

/* Appends the list for a string, or an array of them. False: it is invalid. */
bool networks_json_read(const json_t *given, struct buf *out);
/* For a list that was refused: `rule`, and the first invalid entry if there is one. The text replaces the contents of out. */
const char *networks_expected(const char *rule, const json_t *given, struct buf *out);
/* Appends the limits that result from `before` and the members of `changes` that name a scope. Returns the scope whose value is
 * invalid, or NULL. */
const char *network_limits_change(struct slice before, const json_t *changes, struct buf *out);

/* Main loop, before a user moves to another domain. Adds notes to admin_result. False: the call has failed. */
bool networks_move_check(struct admin_call *c, struct store_view *v, const struct store_account *a,
                         struct slice domain);

/* For attribute_fields.h. */
const char *networks_field_read(const json_t *given, struct buf *out);
json_t *networks_field_write(struct slice stored);

#endif
