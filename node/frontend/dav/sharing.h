/* Principals, access control, sharing and free/busy over WebDAV. The handlers are as in methods.h. On the request's coroutine. */
#ifndef NODE_DAV_SHARING_H
#define NODE_DAV_SHARING_H

#include "node/frontend/dav/property.h"

extern const struct dav_property dav_principal_properties[], dav_acl_properties[], dav_share_properties[];

/* ---- principal.c ---- */

/* The name of the group of an account's delegates with this level, and the level of such a group. */
const char *dav_proxy_name(enum dav_level level);
enum dav_level dav_proxy_level(const struct dav_resource *proxy);
/* The URL of that group, or for DAV_LEVEL_OWNER of the principal itself; and the same as a DAV:href. */
const char *dav_principal_href(struct dav_request *r, uint64_t account, enum dav_level level);
void dav_principal_put(const struct dav_get *g, uint64_t account, enum dav_level level);

/* ---- principal_search.c ---- */

/* dav_xml_begin for a report that needs "Depth: 0". False: the request has been refused. */
bool dav_principal_report_begin(struct dav_request *r, int status, const char *root);
void dav_principal_property_search(struct dav_request *r);
void dav_principal_search_property_set(struct dav_request *r);
void dav_principal_token_search(struct dav_request *r);
void dav_principal_match(struct dav_request *r);

/* ---- acl.c, share.c ---- */

void dav_acl(struct dav_request *r);
void dav_acl_principal_prop_set(struct dav_request *r);
void dav_share(struct dav_request *r);
/* DELETE of another user's collection in the user's own home. */
void dav_share_leave(struct dav_request *r);

/* ---- link.c: requests for a calendar's secret link, whose r->user is 0 ---- */

/* In place of a login. Sets r->target. False: the request has been refused. */
bool dav_link_admit(struct dav_request *r);
/* As dav_resolve, for r->path. */
bool dav_link_resolve(struct dav_request *r, struct dav_resource *calendar_r);

/* ---- free_busy.c ---- */

/* Is it a calendar that counts towards its owner's busy times (RFC 6638 9.1)? */
bool dav_calendar_is_opaque(struct dav_request *r, const struct dav_collection *c);
void dav_free_busy_query(struct dav_request *r);
void dav_outbox_post(struct dav_request *r);

#endif
