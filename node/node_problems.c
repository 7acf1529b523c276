/* Collects the problems that only this node can see, for mailctl status and alerts. */
#include "node/node_state.h"

#include "base/clock.h"
#include "base/log_output.h"
#include "node/transfer/backup/schedule.h"
#include "node/core/cluster/disruption.h"
#include "node/identity/directory/oidc/service.h"
#include "node/transport/inbound/checks/checks.h"
#include "node/frontend/listener/capacity.h"
#include "node/operations/maintenance/check.h"
#include "node/operations/maintenance/janitor.h"
#include "node/operations/monitor/job_report.h"
#include "node/operations/monitor/probe.h"
#include "node/mailbox/objectstore/monitor.h"
#include "node/transport/outbound/queue/queue.h"
#include "node/transport/relay/relay.h"
#include "node/core/sandbox/parsers.h"
#include "node/mailbox/search/indexer.h"
#include "node/frontend/tls/acme/served.h"
#include "node/frontend/tls/tls.h"
#include "replication/report.h"
#include "replication/condition.h"

static void stall_problems(const struct node *n, struct conditions *out)
{
    if (n->health.workers_hung)
        condition_add(out, CONDITION_WORKER_HUNG, "no answer from %u of its %u worker threads", n->health.workers_hung,
                      workers_count(n->workers));
    if (log_is_dropping())
        condition_add(out, CONDITION_LOG_DROPPING, "it drops log lines");
}

static void disk_problems(struct node *n, struct conditions *out)
{
    uint64_t corrupt, free_bytes;
    if (!janitor_disk_get(n->janitor, &corrupt, &free_bytes))
        return;
    uint64_t usable = free_bytes > n->config->disk_reserve ? free_bytes - n->config->disk_reserve : 0;
    disk_watch_tick(&n->disk_watch, clock_steady_ms(), corrupt + n->was_corrupt, usable, out);
}

/* What concerns the whole cluster. */
static void leader_problems(const struct node *n, const struct replication_now *now, struct conditions *out)
{
    if (now->clock_known) {
        backup_schedule_problems(&n->services, out);
        disruption_conditions(&n->services, out);
    }
    condition_add(out, CONDITION_ACME_FAILED, "%s", served_problem(n->served));
}

static void conditions_find_all(struct node *n, const struct replication_now *now, struct conditions *out)
{
    struct err_detail why;
    char certificate[250];
    const enum condition_code code = tls_problem(n->tls, clock_wall_ms() / 1000, certificate, sizeof certificate);
    if (code != CONDITION_OK && n->config->clients)
        condition_add(out, code, "%s", certificate);
    checker_problem(n->checker, replication_in_reserve(n->services.replication), out);
    stall_problems(n, out);
    disk_problems(n, out);
    job_report_problems(n->background, clock_steady_ms(), out);
    listeners_problems(n->listeners, out);
    checks_problem(n->services.checks, out);
    relay_problem(n->services.relay, out);
    if (parsers_are_down(n->services.parsers, &why))
        condition_add(out, CONDITION_PARSER_UNAVAILABLE, "cannot start the parser process: %s", why.text);
    if (indexer_failing(n->indexer))
        condition_add(out, CONDITION_SEARCH_INDEX_FAILING,
                      "accounts whose search index is corrupt or cannot be written: %llu",
                      (unsigned long long)indexer_failing(n->indexer));
    oidc_service_problems(n->services.oidc, out);
    storage_monitor_problems(n->storage_monitor, now->is_leader, out);
    if (n->services.queue)
        queue_problems(n->services.queue, out);
    if (now->is_leader)
        leader_problems(n, now, out);
}

void node_problems_report(struct node *n, const struct replication_now *now)
{
    struct conditions found = {};
    if (n->gate.is_closed)
        condition_add(&found, CONDITION_UPGRADE_WAITING, "%s", n->gate.waits);
    else
        conditions_find_all(n, now, &found);
    condition_add(&found, CONDITION_NOT_READY, "%s", n->health.not_ready ? n->health.not_ready : "");
    condition_add(&found, CONDITION_NOT_READ_READY, "%s", n->health.not_read_ready ? n->health.not_read_ready : "");
    if (probe_sees_service(n->probe))
        condition_add(&found, CONDITION_PROBE_PASSES, "mail works");
    n->has = conditions_set(&found);
    replication_report(n->services.replication, &found);
}
