/* The rolling restart of `mailctl cluster restart`. It has no coordinator: each node advances its own row of a replicated
 * record (disruption.h). It therefore outlives any restart and any change of leader.
 *
 *   pending ──(the installed maild accepts maild.conf)──► checked ──(its turn, and ok to stop)──► restarting ──(ready)──► done
 *
 * It is a node's turn when no row is pending or restarting; the leader also waits for all others. Any node ends a run whose deadline
 * has passed. The record is JSON, which nodes of different releases share: members may be added, and unknown ones are kept.
 *
 *   {state: running | done | failed | canceled, error, started_ms, ended_ms, deadline_ms, settle_s, step_timeout_s, allow_outage,
 *    probe_interval_s, id, name, renewed, nodes: [{id, name, state, version, installed, detail, boot}]} */
#ifndef NODE_CLUSTER_ROLLING_RESTART_H
#define NODE_CLUSTER_ROLLING_RESTART_H

#include "node/core/cluster/disruption.h"

/* Gives the next step its time. Any thread. */
void restart_deadline_renew(json_t *run, int64_t now_ms);

/* ---- this node's part: a thread of its own, started and stopped by the main thread while replication runs ---- */

struct restarter;
struct config;
/* `running` must outlive it. */
struct restarter *restarter_new(struct services *s, const struct config *running);
/* This node must restart now. */
bool restarter_is_due(const struct restarter *r);
/* After a reload. is_kept: a certificate file has become worse than the one in use, and a restart would take it. */
void restarter_certificate_note(struct restarter *r, bool is_kept);
extern const struct background_calls restarter_job;

#endif
