/* The JMAP server (RFC 8620): the session resource, the API, uploads, downloads and push. docs/internals/jmap.md has the design. */
#ifndef NODE_JMAP_JMAP_H
#define NODE_JMAP_JMAP_H

#include "node/http/call.h"
#include "node/runtime/metrics.h"
#include "protocol/session.h"

enum { JMAP_MOUNT_N = 2 };

struct jmap_server;

/* Fills in the mounts, whose handlers run on the workers. The limits must outlive the server. Main thread. */
struct jmap_server *jmap_server_new(const struct session_limits *limits, struct metrics *m,
                                    struct http_mount mounts_r[JMAP_MOUNT_N]);
/* After the workers have ended. */
void jmap_server_free(struct jmap_server **server);

#endif
