/* What acknowledge.zones means for a request (docs/guide/sites.md). Pure. */
#ifndef NODE_ADMIN_ZONE_RULES_H
#define NODE_ADMIN_ZONE_RULES_H

#include "protocol/admin/codec.h"

#define ZONE_UNCONFIRMED_TEXT                                                                                          \
    "nothing is left to change here, but a second zone has not confirmed that: repeat the command later"

enum zone_need zone_need_of_request(const struct admin_request *r);
/* The same for its successful result. data may be NULL. */
enum zone_need zone_need_of_result(const struct admin_request *r, const json_t *data);

#endif
