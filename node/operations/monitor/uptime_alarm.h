/* Reports the problem error-budget-burning (uptime_burn.h). Main thread. */
#ifndef NODE_MONITOR_UPTIME_ALARM_H
#define NODE_MONITOR_UPTIME_ALARM_H

#include "node/core/cluster/questions.h"
#include "node/operations/monitor/probe.h"

struct uptime_alarm;

struct uptime_alarm *uptime_alarm_new(struct services *s, struct questions *questions);
/* Each sample of this node. After a failure, it asks all nodes what they have measured. */
void uptime_alarm_sample(struct uptime_alarm *a, const struct probe_sample *sample);
/* A few times a second. */
void uptime_alarm_tick(struct uptime_alarm *a, const struct replication_now *now, struct conditions *problems);
void uptime_alarm_stop(struct uptime_alarm *a);  /* before replication stops */
void uptime_alarm_free(struct uptime_alarm **a); /* after the loop has ended */

#endif
