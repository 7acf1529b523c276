/* Which checks of the probe have ever passed. Only their failures are outages.
 *
 * Each host name of clients.server has its own record, the cluster attribute "probe.passed/NAME", because a new name may still
 * belong to another server. Until the first record exists, the uptime records tell what has passed.
 *
 *   record = u8 version (1), and for each protocol: u8 routes, u16 tagged_port
 *
 * Main thread, unless noted. */
#ifndef NODE_MONITOR_PROBE_PASSES_H
#define NODE_MONITOR_PROBE_PASSES_H

#include "node/core/runtime/attribute_update.h"
#include "node/operations/monitor/probe_plan.h"

enum { PROBE_ROUTE_INTERNAL = 1, PROBE_ROUTE_PUBLIC = 2 };

struct probe_pass {
    uint8_t routes;       /* by which the check has passed */
    uint16_t tagged_port; /* where it last passed and saw the cluster's ID (protocol/cluster_tag.h), or 0 */
};

#define PROBE_PASSES_PREFIX "probe.passed/"

/* What this node has seen since its start. All zero at first. It must stay until the loop has ended. */
struct probe_passes {
    char name[PROBE_HOSTS_SIZE];
    struct probe_pass own[PROBE_PROTOCOLS];
    bool is_read, is_dirty, is_writing;
    char key[sizeof PROBE_PASSES_PREFIX + PROBE_HOSTS_SIZE]; /* that is being written */
    struct attribute_update update;
};

/* What a round may assume. */
struct probe_history {
    bool has_passed[PROBE_PROTOCOLS];
    /* Mail proxies send no cluster ID, so a check that has passed needs one only where it has seen one. */
    bool needs_tag[PROBE_PROTOCOLS];
};

struct probe_history probe_passes_read(struct probe_passes *p, struct store_view *v, const struct probe_plan *plan);
/* The same from the replicated records alone. Any thread. */
struct probe_history probe_history_read(struct store_view *v, const struct probe_plan *plan);
void probe_passes_add(struct probe_passes *p, const struct probe_plan *plan, enum probe_protocol protocol,
                      bool is_tagged);
/* Begins to write what is new to the replicated state. After a failure, the next call tries again. */
void probe_passes_replicate(struct probe_passes *p, struct services *s, struct task_queue *home);

/* Merges a stored record into `passes`; a port that is set there stays. Pure, as is the next. */
void probe_passes_decode(struct slice record, struct probe_pass passes[PROBE_PROTOCOLS]);
void probe_passes_encode(const struct probe_pass passes[PROBE_PROTOCOLS], struct buf *out);

#endif
