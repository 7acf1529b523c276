/* Which domain an HTTP request is for, and which of its credentials that domain's cluster may see. On the session's worker. */
#ifndef NODE_HTTP_REQUEST_OWNER_H
#define NODE_HTTP_REQUEST_OWNER_H

#include "node/frontend/listener/owner_search.h"
#include "protocol/http/request.h"

/* Does it name its user in the body? */
bool request_owner_needs_body(const struct http_request *r);
/* Sets o->domain, and appends header fields to `credentials`. surfaces: those of the port; mounted: those of the request's mount. */
void request_owner_find(struct owner_search *o, const struct http_request *r, struct slice body, unsigned surfaces,
                        unsigned mounted, struct buf *credentials);

#endif
