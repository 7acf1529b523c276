/* What is wrong in the cluster, out of what its members say of themselves: a line each for mailctl status, and for the status page
 * with what to do. Any thread. */
#ifndef NODE_CLUSTER_PROBLEMS_H
#define NODE_CLUSTER_PROBLEMS_H

#include "node/core/runtime/services.h"

/* Codes of the problems that the modules of a node report through replication_problems. They never change. */
#define PROBLEM_ONE_ZONE "mail-in-one-zone"
#define PROBLEM_ZONE_AWAY "second-zone-away"
#define PROBLEM_DEGRADED "acknowledgement-degraded"
#define PROBLEM_INTEGRITY_CHECK "integrity-check"
#define PROBLEM_PEER_NAME "peer-name-lookup"
#define PROBLEM_LOG_DROPPING "log-dropping"
#define PROBLEM_NO_NODE_SERVES "no-node-serves"
#define PROBLEM_ALERT_CHANNEL "alert-channel-failing"
#define PROBLEM_UPGRADE_WAITING "upgrade-waiting"
#define PROBLEM_WORKER_HUNG "worker-hung"
#define PROBLEM_JOB_FAILING "job-failing"
#define PROBLEM_JOB_OVERDUE "job-overdue"
#define PROBLEM_OUT_OF_SERVICE "out-of-service"
#define PROBLEM_SELF_TEST "self-test-failing"
#define PROBLEM_CONFIG_DIFFERS "config-differs"
#define PROBLEM_SHARED_ADDRESS "shared-address"
#define PROBLEM_FAILOVER_DRILL "failover-drill-failed"
#define PROBLEM_MAINTENANCE_OVERDUE "maintenance-overdue"
#define PROBLEM_REPLICAS_DIFFER "replicas-differ"
#define PROBLEM_CERTIFICATE_SELF_SIGNED "certificate-self-signed"
#define PROBLEM_CERTIFICATE_VALIDITY "certificate-validity"
#define PROBLEM_ACME_FAILED "acme-failed"
#define PROBLEM_FILTER "filter-unreachable"
#define PROBLEM_MILTER "milter-unreachable"
#define PROBLEM_SCANNER "no-node-scans"
#define PROBLEM_SCANNER_LIMIT "scanner-size-limit"
#define PROBLEM_FILTER_CONTROLLER "filter-controller-unreachable"
#define PROBLEM_BLOCKLIST "blocklist-unavailable"
#define PROBLEM_OUTBOUND_LIMITED "outbound-rate-limited"
#define PROBLEM_RELAY_BALANCER "relay-from-balancer"
#define PROBLEM_SEARCH_INDEX "search-index-failing"
#define PROBLEM_PARSER "parser-unavailable"
#define PROBLEM_PROBE_FAILING "probe-failing"
#define PROBLEM_BUDGET_BURNING "error-budget-burning"
#define PROBLEM_HEARTBEAT_FAILING "heartbeat-failing"
#define PROBLEM_SENDING_SUSPENDED "sending-suspended"
#define PROBLEM_DIRECTORY_STALE "directory-sync-stale"
#define PROBLEM_DIRECTORY_HELD "directory-sync-held"
#define PROBLEM_MIGRATION_FAILING "migration-failing"
#define PROBLEM_PAIR_UNREACHABLE "pair-unreachable"
#define PROBLEM_PAIR_REJECTED "pair-rejected"
#define PROBLEM_PAIR_TOO_OLD "pair-too-old"
#define PROBLEM_PAIR_ROUTES "pair-routes"
#define PROBLEM_MOVE_STUCK "domain-move-stuck"
#define PROBLEM_SCHEDULING_DELAYED "scheduling-delayed"
#define PROBLEM_BACKUP_FAILING "backup-failing"
#define PROBLEM_BACKUP_PAUSED "backup-paused"
#define PROBLEM_BACKUP_SCHEDULE "backup-schedule-blocked"
#define PROBLEM_BACKUP_DAMAGED "backup-damaged"
#define PROBLEM_BACKUP_KEY "backup-key-not-exported"
#define PROBLEM_RESOLVER "resolver-unavailable"
#define PROBLEM_SMARTHOST_LOGIN "smarthost-login-refused"
#define PROBLEM_SMARTHOST "smarthost-unavailable"
#define PROBLEM_OLD_SERVER "old-server-unavailable"
#define PROBLEM_OUTBOUND_BLOCKED "outbound-blocked"
#define PROBLEM_OUTBOUND_DEFERRED "outbound-deferred"
#define PROBLEM_OUTBOUND_REJECTED "outbound-rejected"
#define PROBLEM_PROVIDER_BLOCKS "provider-blocks-node"
#define PROBLEM_DIRECTORY_UNAVAILABLE "directory-unavailable"
#define PROBLEM_OIDC "oidc-provider-failing"
#define PROBLEM_CONNECTION_LIMIT "connection-limit"
#define PROBLEM_FILE_LIMIT "file-limit"
#define PROBLEM_BACKUP_DRILL "backup-drill-failed"
#define PROBLEM_BACKUP_DIRECTORY "backup-directory-damaged"
#define PROBLEM_BACKUP_NODE "backup-node-removed"
#define PROBLEM_STORAGE_FAILING "storage-failing"
#define PROBLEM_STORAGE_DAMAGED "storage-packs-damaged"
#define PROBLEM_STORAGE_SHARED "storage-packs-shared"
#define PROBLEM_DOMAINS_UNCONFIRMED "domains-unconfirmed"
#define PROBLEM_DOMAIN_LOST "domain-lost"
#define PROBLEM_DOMAIN_COPY_KEPT "domain-copy-kept"
#define PROBLEM_DOMAIN_DOUBLED "domain-doubled"
#define PROBLEM_STORAGE_RECALL_BLOCKED "storage-recall-blocked"

/* The arguments are valid during the call. `what` is a member's state ("unreachable") or a text ("its clock is 75 s
 * ahead: …"). `code` may come from a newer release. */
typedef void problem_each(void *arg, const char *node, const char *code, struct slice what);
void problems_find(const struct replication_status *s, struct services *services, problem_each *each, void *arg);

/* False: the member's figures are unknown, even if its link is up. */
bool problems_member_answers(const struct member_status *m);
/* The state to show: "out-of-service" for a node that replicates well, but has left some duty to the others. */
const char *problems_member_state(const struct member_status *m);

/* The part of problems_find that reads one member's status. */
void problems_find_member(const struct member_status *m, problem_each *each, void *arg);

/* The part of problems_find that compares the nodes' limits: one problem for each limit that differs. */
void problems_find_limits(const struct replication_status *s, problem_each *each, void *arg);
/* Whether that covers this key of maild.conf. */
bool problems_compare_limit(const char *key);

struct problem_advice {
    char title[400];  /* "node3 is unreachable" */
    char advice[600]; /* sentences, commands in them between backquotes; "": none */
    /* Static texts. A released `command` never changes, since scripts run it; that of a new code must only look. */
    const char *command; /* shows more; "": none */
    const char *fix;     /* the command that repairs, with placeholders in capitals; "": none */
    const char *runbook; /* page and anchor, relative to docs/: "runbooks/disk-full.md#free-disk-space" */
    bool here;           /* the commands may be given on any node; else on that one */
    bool grave;          /* mail stands still, or is in danger */
};
/* led: there is a leader. False: nothing to show, as another problem says more. */
bool problem_explain(const char *node, const char *code, struct slice what, bool led, struct problem_advice *a_r);

#endif
