/* The job that looks up the cluster's sending addresses in the DNS blocklists (RFC 5782) of the setting abuse.blocklists. Each node checks its
 * own addresses and those that routes name. Main loop. */
#ifndef NODE_DOMAIN_BLOCKLIST_WATCH_H
#define NODE_DOMAIN_BLOCKLIST_WATCH_H

#include "io/loop.h"
#include "node/core/background/job.h"

struct blocklist_watch;
/* The strings stay the caller's. resolvers: as in io/dns.h. name: the node's. */
struct blocklist_watch *blocklist_watch_new(struct loop *loop, const char *resolvers, const char *name,
                                            const char *hostname);
extern const struct background_calls blocklist_watch_job; /* frees its state */

#endif
