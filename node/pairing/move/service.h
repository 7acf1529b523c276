/* A node's part in moves of domains: it answers their sources, and runs their movers while it leads. Main loop. */
#ifndef NODE_MOVE_SERVICE_H
#define NODE_MOVE_SERVICE_H

#include "node/core/config/config.h"
#include "node/core/runtime/services.h"

struct move_service;

/* After pairing_new. */
struct move_service *move_service_new(struct services *s, const struct config *config);
/* A few times a second, on a member. */
void move_service_tick(struct move_service *service, const struct replication_now *now,
                       struct member_problems *problems);
/* After the loop has ended. */
void move_service_free(struct move_service **service);

#endif
