/* Turns a sample of the probe into an uptime record. Pure. */
#ifndef NODE_MONITOR_UPTIME_SAMPLE_H
#define NODE_MONITOR_UPTIME_SAMPLE_H

#include "node/operations/monitor/probe.h"

#include <jansson.h>

bool uptime_sample_has(const struct probe_sample *s, enum probe_state state);
/* Merges it into the series (uptime_record.h). health: the health report at the time, for the cause; may be NULL. */
void uptime_sample_add(const struct probe_sample *s, const json_t *health, struct buf *series);

#endif
