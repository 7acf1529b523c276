/* The CalDAV and CardDAV server (RFC 4791, RFC 6352). docs/internals/calendars.md has the design. */
#ifndef NODE_DAV_DAV_H
#define NODE_DAV_DAV_H

#include "node/frontend/jmap/jmap.h"

enum { DAV_MOUNT_N = 7 };

struct dav_server;

/* Fills in the mounts, whose handlers run on the workers, within the budgets of the JMAP server. Main thread. */
struct dav_server *dav_server_new(struct jmap_server *jmap, struct metrics *m, struct http_mount mounts_r[DAV_MOUNT_N]);
/* After the workers have ended. */
void dav_server_free(struct dav_server **server);

#endif
