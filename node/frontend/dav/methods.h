/* The handlers of methods (the table in server.c) and of reports (the table in report.c). Each gets an authenticated request with
 * its body and its target, of a type that its row names. On the request's coroutine. */
#ifndef NODE_DAV_METHODS_H
#define NODE_DAV_METHODS_H

#include "node/frontend/dav/property.h"

void dav_propfind(struct dav_request *r);
void dav_proppatch(struct dav_request *r);
void dav_mkcol(struct dav_request *r); /* and MKCALENDAR */
void dav_get_item(struct dav_request *r);
void dav_get_collection(struct dav_request *r);
void dav_put(struct dav_request *r);
void dav_post(struct dav_request *r);
void dav_delete(struct dav_request *r);
void dav_delete_collection(struct dav_request *r);
void dav_copy(struct dav_request *r); /* and MOVE */
void dav_move_collection(struct dav_request *r);
void dav_report(struct dav_request *r);

void dav_multiget(struct dav_request *r);
void dav_calendar_query(struct dav_request *r);
void dav_addressbook_query(struct dav_request *r);
void dav_sync_collection(struct dav_request *r);
void dav_expand_property(struct dav_request *r);

int dav_reports_get(const struct dav_get *g); /* DAV:supported-report-set */
/* Ends the request with the item if the client prefers that (RFC 8144 section 3). False: it has done nothing. */
bool dav_representation_respond(struct dav_request *r, const struct dav_resource *item, int status);

#endif
