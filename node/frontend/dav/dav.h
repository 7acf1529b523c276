/* The CalDAV and CardDAV server (RFC 4791, RFC 6352). docs/internals/calendars.md has the design. */
#ifndef NODE_DAV_DAV_H
#define NODE_DAV_DAV_H

#include "node/core/runtime/metrics.h"
#include "node/frontend/http/call.h"
#include "protocol/session.h"

enum { DAV_MOUNT_N = 7 };

struct dav_server;

/* Fills in the mounts, whose handlers run on the workers. The limits must outlive the server. Main thread. */
struct dav_server *dav_server_new(const struct session_limits *limits, struct metrics *m,
                                  struct http_mount mounts_r[DAV_MOUNT_N]);
void dav_server_limits_set(struct dav_server *s, const struct session_limits *limits); /* likewise */
/* After the workers have ended. */
void dav_server_free(struct dav_server **server);

#endif
