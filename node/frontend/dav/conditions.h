/* Conditional requests (RFC 9110 section 13, RFC 4918 section 10.4, RFC 6638 section 8.3). On the request's coroutine. */
#ifndef NODE_DAV_CONDITIONS_H
#define NODE_DAV_CONDITIONS_H

#include "node/frontend/dav/request.h"

/* The quoted ETag of an item or a collection; empty for any other resource. Returns etag_r. */
char *dav_etag(struct dav_request *r, const struct dav_resource *resource, char etag_r[DAV_USER_ETAG_SIZE]);
/* Evaluates the header fields for r->target. False: the request has ended, with 304 or 412. */
bool dav_conditions_check(struct dav_request *r);

#endif
