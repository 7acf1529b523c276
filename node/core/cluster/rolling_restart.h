/* The rolling restart of `mailctl cluster restart`. It has no coordinator: its record is a replicated setting, and each node advances
 * its own row by compare-and-set. It therefore outlives any restart and any change of leader.
 *
 *   pending ──(the installed maild accepts maild.conf)──► checked ──(its turn, and ok to stop)──► restarting ──(ready)──► done
 *
 * It is a node's turn when no row is pending or restarting; the leader also waits for all others. Any node ends a run whose deadline
 * has passed. The record is JSON, which nodes of different releases share: members may be added, and unknown ones are kept.
 *
 *   {state: running | done | failed | canceled, error, started_ms, ended_ms, deadline_ms, settle_s, step_timeout_s, allow_outage,
 *    probe_interval_s, nodes: [{id, name, state, version, installed, detail, boot}]} */
#ifndef NODE_CLUSTER_ROLLING_RESTART_H
#define NODE_CLUSTER_ROLLING_RESTART_H

#include "node/core/background/job.h"
#include "node/core/cluster/setting.h"

#include <jansson.h>

/* ---- the record: any thread ---- */

/* A new reference; NULL if no run was ever started. stored_r, which may be NULL, gets the setting's bytes, in the arena. */
json_t *restart_record_read(struct store_view *v, struct arena *a, struct slice *stored_r);
/* The command that replaces the record, unless it is no longer `stored`. It points into the arena. */
void restart_record_command(const json_t *run, struct slice stored, struct arena *a, struct setting_command *command_r);
bool restart_is_running(const json_t *run); /* run may be NULL */
/* Gives the next step its time. */
void restart_deadline_renew(json_t *run, int64_t now_ms);
void restart_end(json_t *run, const char *state, int64_t now_ms);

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
