/* The anonymous endpoints for one-time links (node/identity/access/link_record.h). Main thread. */
#ifndef NODE_HTTP_API_LINK_REDEEM_H
#define NODE_HTTP_API_LINK_REDEEM_H

#include "node/admin/api/coroutine.h"

void api_link_show(struct api_coroutine *co);
void api_link_redeem(struct api_coroutine *co);

#endif
