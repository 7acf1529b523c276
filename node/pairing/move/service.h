/* A node's part in moves of domains: it answers their sources, and runs their movers while it leads. Main loop. */
#ifndef NODE_MOVE_SERVICE_H
#define NODE_MOVE_SERVICE_H

#include "node/core/background/job.h"
#include "node/core/config/config.h"

struct move_service;

/* After pairing_new. */
struct move_service *move_service_new(struct services *s, const struct config *config);
/* Background jobs with that state: of the leader, and of every member. */
int move_service_run(struct background_job *job);
int move_receiver_run(struct background_job *job);
/* After the loop has ended. */
void move_service_free(struct move_service **service);

#endif
