/* What acknowledge.zones means for a request (docs/guide/sites.md). Pure. */
#ifndef NODE_ADMIN_ZONE_RULES_H
#define NODE_ADMIN_ZONE_RULES_H

#include "protocol/admin/codec.h"

enum zone_need {
    ZONE_NEED_NONE, /* its result acknowledges no replicated change */
    ZONE_NEED_ONE,  /* it must work while a zone is away, and its result then says that one zone has the change */
    ZONE_NEED_TWO,
};
enum zone_need zone_need_of_request(const struct admin_request *r);
/* The same for its successful result. data may be NULL. */
enum zone_need zone_need_of_result(const struct admin_request *r, const json_t *data);

#endif
