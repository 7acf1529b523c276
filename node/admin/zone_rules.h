/* What acknowledge.zones means for a request (docs/guide/sites.md). Pure. */
#ifndef NODE_ADMIN_ZONE_RULES_H
#define NODE_ADMIN_ZONE_RULES_H

#include "protocol/admin/codec.h"

#define ZONE_UNCONFIRMED_TEXT                                                                                          \
    "nothing is left to change here, but a second zone has not confirmed that: repeat the command later"

enum zone_need {
    ZONE_NEED_NONE, /* its result acknowledges no replicated change */
    ZONE_NEED_FLAG, /* a read that its client may take as an acknowledgement: "one_zone" tells it not to */
    ZONE_NEED_ONE,  /* it must work while a zone is away, and its result then says that one zone has the change */
    ZONE_NEED_TWO,
};
enum zone_need zone_need_of_request(const struct admin_request *r);
/* The same for its successful result. data may be NULL. */
enum zone_need zone_need_of_result(const struct admin_request *r, const json_t *data);

#endif
