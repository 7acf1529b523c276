/* The anonymous endpoints for one-time links (node/identity/access/link_record.h). Main thread. */
#ifndef NODE_HTTP_API_LINK_REDEEM_H
#define NODE_HTTP_API_LINK_REDEEM_H

#include "node/admin/api/endpoint.h"

void api_link_show(struct api_request *r);
void api_link_redeem(struct api_request *r);

#endif
