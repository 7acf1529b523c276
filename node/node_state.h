/* The components of a running node. Private to node/node*.c. Main thread. */
#ifndef NODE_NODE_STATE_H
#define NODE_NODE_STATE_H

#include "node/admin/common/scheduled.h"
#include "node/admin/socket/socket.h"
#include "node/core/background/scheduler.h"
#include "node/core/cluster/upgrade.h"
#include "node/frontend/dav/dav.h"
#include "node/admin/api/endpoint.h"
#include "node/frontend/http/health.h"
#include "node/frontend/jmap/jmap.h"
#include "node/frontend/listener/listener.h"
#include "node/operations/monitor/disk_usage.h"
#include "node/node.h"
#include "node/pairing/move/queue.h"
#include "node/pairing/ownership/watch.h"
#include "node/frontend/tls/tls.h"

/* Mail listeners follow what replication says:
 *
 *   CLOSED ──(member, synced, a leader is known)──► OPEN ──(syncing | drain | stop)──► CLOSING ──► CLOSED
 *
 * Once open they stay open over elections: sessions wait. Those of users are closed after [peer] quorum_timeout_s. */
enum serving { SERVING_CLOSED, SERVING_OPEN, SERVING_CLOSING };

struct node {
    struct config *config;
    struct loop loop;
    struct services services;
    struct session_limits limits;
    struct later_limits *later_limits;
    struct tls *tls;
    struct metrics *metrics;
    struct histogram *commits;
    struct workers *workers;
    struct listeners *listeners;
    struct questions *questions;
    struct crash_sync *crash_sync;
    struct admin *admin;
    struct admin_host admin_host;
    struct upgrade_gate gate;
    struct admin_client upgrader; /* node_upgrade.c */
    int64_t upgrade_next_ms;
    struct background *background;
    struct admin_scheduled expiry, leavers;
    struct http_mount mounts[API_MOUNT_N + JMAP_MOUNT_N + DAV_MOUNT_N];
    struct jmap_server *jmap;
    struct dav_server *dav;
    struct http_server *http_server;
    struct http *http;
    struct janitor *janitor;
    struct repacker *repacker;
    struct indexer *indexer;
    struct index_peers *index_peers;
    struct cold_index_sync *cold_index_sync;
    struct checker *checker;
    struct watchdog *watchdog;
    struct restarter *restarter;
    struct storage_monitor *storage_monitor;
    struct directory_sync *directory_sync;
    struct served *served;
    struct jobs *jobs;
    struct imports *imports;
    struct move_service *moves;
    struct queue_handover handover;
    _Atomic(struct queue *) queue; /* services.queue, for the applier's thread */
    struct health health;
    struct health_report *health_report;
    struct probe *probe;
    struct readiness *readiness;
    struct alerts *alerts;
    struct pool_watch *pool_watch;
    struct condition_set has; /* what it has last reported */
    struct disk_watch disk_watch;
    struct disk_usage *disk_usage;
    struct ownership_watch ownership_watch;
    struct uptime *uptime;
    uv_timer_t check;
    uv_signal_t signals[3];
    enum serving serving;
    bool draining, stopping, told_ready;
    bool restarts;          /* it stops for a rolling restart */
    bool awaits_scheduling; /* node_end is repeated when its steps have ended */
    bool queue_rests, could_send;
    bool check_deferred;
    bool was_corrupt; /* the metadata store or the body index, at the start */
    bool healed;      /* nothing is set aside any more */
    uint64_t memory_max;
    int64_t load_next_ms;
    int lock_fd;
};

/* node_services.c */
int node_services_open(struct node *n, struct err_detail *e);
void node_services_close(struct node *n);
/* As readiness_host.limits_changed. */
void node_limits_change(void *node, const struct config *c);
/* `most`, or less on a machine with little memory. */
size_t node_cache_size(const struct node *n, size_t most);
/* `c` may be a reloaded configuration. A generated certificate keeps the name that the node started with. */
struct tls_config node_tls_config(const struct node *n, const struct config *c);

/* node_jobs.c. Before the node becomes a member. */
void node_jobs_start(struct node *n);

/* node_upgrade.c. Called regularly while the gate is closed. */
void node_upgrade_tick(struct node *n);
/* Takes a step of the upgrade, and starts the services once the store has a live format. */
void node_gate_check(struct node *n);

/* node_problems.c */
void node_problems_report(struct node *n, const struct replication_now *now);

#endif
