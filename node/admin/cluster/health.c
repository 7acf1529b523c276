/* The operation `cluster health`. Main thread. */
#include "node/admin/admin.h"

#include "node/core/cluster/health_report.h"

static void cluster_health(struct admin_call *c)
{
    admin_ok(c, json_deep_copy(health_report_get(c->host->health_report)));
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

ADMIN_OPERATION(cluster_health, 50, cluster_health,
    .name = "cluster health",
    .looks = true,
    .summary = "Show the data of the status page: nodes, load, and problems with advice",
    .about = "With --json, prints what the status page reads from /status.json. The data is at most two seconds old, and "
             "names no users. A problem that all nodes share is listed once.\n\n"
             "The exit status is 0 whatever the data says. For monitoring scripts, use `mailctl status`.",
    .manual = "guide/monitoring.md",
    .examples = "mailctl cluster health\nmailctl cluster health --json\n",
    .head = {{"leader", "LEADER", ADMIN_TEXT},
             {"voters", "VOTERS", ADMIN_NUMBER},
             {"reachable", "REACHABLE", ADMIN_NUMBER},
             {"messages", "MESSAGES", ADMIN_NUMBER}},
    .rows = "problems",
    .columns = {{"code", "CODE", ADMIN_TEXT}, {"title", "PROBLEM", ADMIN_TEXT}, {"advice", "ADVICE", ADMIN_TEXT},
                {"fix", "FIX", ADMIN_TEXT}},
    .route = {"GET", "/health",
              "{node, member:bool, given_up:bool, not_ready:string|null, voters:int, reachable:int, leader?, "
              "members?:[{name, role, state, leads:bool, answers:bool, zone, lag_ms:int, lag_bytes:int, serves_clients?:bool, "
              "version?, behind?:int, missing?:int, "
              "uptime_s?:int, connections?:int, taken?:int, sent?:int, disk_free?:int, disk_size?:int}], "
              "problems?:[{node, nodes:[string], code, title, advice, command, fix, runbook, anywhere:bool, grave:bool}], "
              "messages?:int, queue?:{messages:int, held:int, quarantined:int, oldest_s:int}}"},
    .access = {.roles = AUDITOR})
