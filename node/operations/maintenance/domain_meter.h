/* Measures the storage of the domains that have a quota, and publishes when one reaches it or drops below it
 * (store/domain_limits.h). A background job of the leader, which keeps nothing that a new leader needs. */
#ifndef NODE_MAINTENANCE_DOMAIN_METER_H
#define NODE_MAINTENANCE_DOMAIN_METER_H

#include "node/core/background/job.h"

struct domain_meter;
struct domain_meter *domain_meter_new(void);
extern const struct background_calls domain_meter_job;

#endif
