/* Measures the storage of the domains that have a quota, and publishes when one reaches it or drops below it
 * (store/domain_limits.h). A thread of its own, which works only on the leader and keeps nothing that a new leader needs. */
#ifndef NODE_MAINTENANCE_DOMAIN_METER_H
#define NODE_MAINTENANCE_DOMAIN_METER_H

#include "node/core/runtime/services.h"

struct domain_meter;
/* Once replication runs. */
struct domain_meter *domain_meter_start(struct services *s);
/* Before replication ends. Waits for a command that is under way. NULL is fine. */
void domain_meter_stop(struct domain_meter **m);

#endif
