/* Collects the problems that only this node can see, for mailctl status and alerts. */
#include "node/node_state.h"

#include "base/clock.h"
#include "base/log_output.h"
#include "node/transfer/backup/schedule.h"
#include "node/core/cluster/problems.h"
#include "node/identity/directory/ldap/service.h"
#include "node/identity/directory/oidc/service.h"
#include "node/identity/directory/sync/service.h"
#include "node/transport/inbound/checks/checks.h"
#include "node/frontend/listener/capacity.h"
#include "node/operations/maintenance/check.h"
#include "node/operations/maintenance/janitor.h"
#include "node/operations/maintenance/peer_names.h"
#include "node/operations/maintenance/replicas.h"
#include "node/transfer/migration/runner.h"
#include "node/operations/monitor/alerts.h"
#include "node/operations/monitor/disk_usage.h"
#include "node/operations/monitor/disk_watch.h"
#include "node/operations/monitor/probe.h"
#include "node/operations/monitor/uptime.h"
#include "node/pairing/move/service.h"
#include "node/mailbox/objectstore/monitor.h"
#include "node/transport/outbound/queue/queue.h"
#include "node/pairing/pairing.h"
#include "node/operations/readiness/readiness.h"
#include "node/transport/relay/relay.h"
#include "node/core/sandbox/parsers.h"
#include "node/groupware/scheduling/scheduling.h"
#include "node/mailbox/search/indexer.h"
#include "node/frontend/tls/acme/served.h"
#include "node/frontend/tls/tls.h"

static void stall_problems(const struct node *n, struct member_problems *out)
{
    if (n->health.workers_hung)
        member_problems_add(out, PROBLEM_WORKER_HUNG, "no answer from %u of its %u worker threads: restart the node",
                            n->health.workers_hung, workers_count(n->workers));
    if (log_is_dropping())
        member_problems_add(out, PROBLEM_LOG_DROPPING,
                            "it drops log lines: check journald, or the program or file that takes its standard error");
}

static void disk_problems(struct node *n, struct member_problems *out)
{
    uint64_t corrupt, free_bytes;
    if (!n->janitor || !janitor_disk_get(n->janitor, &corrupt, &free_bytes))
        return;
    uint64_t usable = free_bytes > n->config->disk_reserve ? free_bytes - n->config->disk_reserve : 0;
    disk_watch_tick(&n->disk_watch, clock_steady_ms(), corrupt, usable, out);
}

void node_problems_report(struct node *n, const struct replication_now *now)
{
    struct member_problems found = {0};
    char certificate[250];
    replicas_tick(n->replicas, now, clock_steady_ms());
    served_tick(n->served);
    member_problems_add(&found, PROBLEM_REPLICAS_DIFFER, "%s", replicas_problem(n->replicas));
    const char *code = tls_problem(n->tls, clock_wall_ms() / 1000, certificate, sizeof certificate);
    if (code && n->config->clients)
        member_problems_add(&found, code, "%s", certificate);
    ownership_watch_tick(&n->ownership_watch, &n->services, now->is_leader, &found);
    checker_problem(n->checker, replication_in_reserve(n->services.replication), &found);
    stall_problems(n, &found);
    disk_problems(n, &found);
    if (now->level && !now->syncing)
        disk_usage_tick(n->disk_usage);
    probe_tick(n->probe, now, n->serving == SERVING_OPEN, &found);
    uptime_tick(n->uptime, now, &found);
    listeners_problems(n->listeners, &found);
    readiness_tick(n->readiness,
                   (unsigned)(n->health.could_read << DUTY_READ | n->health.could_write << DUTY_WRITE |
                              n->could_send << DUTY_OUTBOUND),
                   &found);
    peer_names_problems(n->peer_names, &found);
    checks_problem(n->services.checks, &found);
    relay_problem(n->services.relay, &found);
    struct err_detail why;
    if (parsers_are_down(n->services.parsers, &why))
        member_problems_add(&found, PROBLEM_PARSER, "cannot start the parser process: %s", why.text);
    if (indexer_failing(n->indexer))
        member_problems_add(&found, PROBLEM_SEARCH_INDEX,
                            "accounts whose search index is corrupt or cannot be written: %llu",
                            (unsigned long long)indexer_failing(n->indexer));
    ldap_service_tick(n->services.ldap, &found);
    oidc_service_problems(n->services.oidc, &found);
    directory_sync_problems(n->directory_sync, &found);
    move_service_tick(n->moves, now, &found);
    migration_runner_problems(n->migrations, &found);
    if (now->is_leader)
        scheduling_problems(&n->services, &found);
    storage_monitor_tick(n->storage_monitor, now->is_leader, &found);
    backup_schedule_tick(n->backup_schedule, now, &found);
    if (n->services.queue)
        queue_problems(n->services.queue, &found);
    if (now->is_leader && n->stopped_users)
        member_problems_add(&found, PROBLEM_SENDING_SUSPENDED, "users whose sending is suspended: %llu",
                            (unsigned long long)n->stopped_users);
    if (now->is_leader)
        member_problems_add(&found, PROBLEM_ACME_FAILED, "%s", served_problem(n->served));
    pairing_tick(n->services.pairing,
                 (struct pairing_node){now->is_leader,
                                       n->serving == SERVING_OPEN && n->config->clients &&
                                           replication_contact_epoch(n->services.replication) != 0,
                                       oidc_in_use(n->services.oidc)},
                 &found);
    alerts_tick(n->alerts,
                &(struct alerts_node){n->draining, n->stopping, probe_sees_service(n->probe), n->health.not_ready,
                                      n->health.not_read_ready},
                &found);
    n->any_probe_passes = alerts_probe_passes(n->alerts);
    replication_problems(n->services.replication, &found);
}
