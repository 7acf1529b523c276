/* The JMAP server (RFC 8620): the session resource, the API, uploads, downloads and push. docs/internals/jmap.md has the design. */
#ifndef NODE_JMAP_JMAP_H
#define NODE_JMAP_JMAP_H

#include "node/frontend/http/call.h"
#include "node/core/runtime/metrics.h"
#include "protocol/session.h"

enum { JMAP_MOUNT_N = 2 };

struct delayed_job;
struct jmap_server;
struct services;
struct store_change;

/* Fills in the mounts, whose handlers run on the workers. The limits must outlive the server. Main thread. */
struct jmap_server *jmap_server_new(const struct session_limits *limits, struct metrics *m,
                                    struct http_mount mounts_r[JMAP_MOUNT_N]);
void jmap_server_limits_set(struct jmap_server *s, const struct session_limits *limits); /* likewise */
/* Starts and stops the thread that serves push subscriptions, while replication runs. The strings are as in queue_config, and must
 * outlive the server. */
int jmap_server_start(struct jmap_server *server, struct services *services, const char *resolvers,
                      const char *ca_file);
void jmap_server_stop(struct jmap_server *server);
/* For store_events.changed. Any thread. */
void jmap_server_changed(struct jmap_server *server, const struct store_change *change);
/* For queue_config.submit. */
void jmap_server_release(void *server, struct delayed_job *job);
/* After the workers have ended. */
void jmap_server_free(struct jmap_server **server);

#endif
