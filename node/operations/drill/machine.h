/* What a failover drill does to its own node: the load balancer, which belongs to the main thread, and the stop of the process.
 * The functions belong to the drill's thread, unless noted. */
#ifndef NODE_DRILL_MACHINE_H
#define NODE_DRILL_MACHINE_H

#include "node/core/runtime/services.h"

#include <jansson.h>
#include <pthread.h>

struct tls;

struct drill_machine {
    pthread_mutex_t lock; /* for all but `ticks` */
    bool has_request;
    _Atomic uint64_t ticks; /* that have served a request */
    char give_to[64];
    bool gives, leaves, has_failed, crashes, has_crashed;
    json_t *balancers;
    bool has_only_self_signed;
};

void drill_machine_init(struct drill_machine *m);
void drill_machine_close(struct drill_machine *m);
/* Serves the requests. A few times a second, on the main thread. */
void drill_machine_tick(struct drill_machine *m, const char *self, struct ways *ways, struct tls *tls);

/* ways_view, as a new reference. NULL: the main thread does not answer. Blocks for a tick. */
json_t *drill_machine_balancers(struct drill_machine *m);
/* As of that call: the node has only generated certificates. */
bool drill_machine_is_self_signed(struct drill_machine *m);
/* ways_address_give for a few seconds; "" ends it. */
void drill_machine_give(struct drill_machine *m, const char *node);
/* ways_address_leave for some seconds. */
void drill_machine_leave(struct drill_machine *m, bool has_failed);

/* Why this process cannot stop itself, or NULL. */
const char *drill_machine_obstacle(void);
/* Drops the shared address as a power cut would, and waits until it is gone. False: that did not work. */
bool drill_machine_crash_balancer(struct drill_machine *m);
/* Stops the whole process. The kernel continues it after `ms`, whatever becomes of the drill. Returns for how long it stood still. */
int64_t drill_machine_freeze(int64_t ms);

#endif
