/* The table of a node's background jobs, and those of them that need the whole node. docs/reference/jobs.md says what each does. */
#include "node/node_state.h"

#include "base/clock.h"
#include "node/admin/accounts/leaver_timer.h"
#include "node/admin/mail/expiry_timer.h"
#include "node/admin/refusal.h"
#include "node/core/cluster/crash_sync.h"
#include "node/core/cluster/debts.h"
#include "node/core/cluster/names.h"
#include "node/core/cluster/rolling_restart.h"
#include "node/core/sandbox/parsers.h"
#include "node/core/trace/access_log.h"
#include "node/core/trace/audit_upload.h"
#include "node/core/trace/trace.h"
#include "node/frontend/listener/recheck.h"
#include "node/frontend/tls/acme/acme.h"
#include "node/frontend/tls/acme/served.h"
#include "node/groupware/scheduling/leavers.h"
#include "node/groupware/scheduling/scheduling.h"
#include "node/identity/auth/auth.h"
#include "node/identity/auth/guesses.h"
#include "node/identity/auth/known.h"
#include "node/identity/directory/ldap/service.h"
#include "node/identity/directory/oidc/service.h"
#include "node/identity/directory/sync/service.h"
#include "node/mailbox/objectstore/monitor.h"
#include "node/mailbox/objectstore/tiering.h"
#include "node/mailbox/search/cold/cold_index_sync.h"
#include "node/mailbox/search/converter.h"
#include "node/mailbox/search/indexer.h"
#include "node/operations/balancers/ways.h"
#include "node/operations/drill/drill.h"
#include "node/operations/maintenance/activity_writer.h"
#include "node/operations/maintenance/check.h"
#include "node/operations/maintenance/chores.h"
#include "node/operations/maintenance/domain_meter.h"
#include "node/operations/maintenance/janitor.h"
#include "node/operations/maintenance/peer_names.h"
#include "node/operations/maintenance/refresh.h"
#include "node/operations/maintenance/repack.h"
#include "node/operations/maintenance/replicas.h"
#include "node/operations/maintenance/watchdog.h"
#include "node/operations/monitor/alerts.h"
#include "node/operations/monitor/disk_usage.h"
#include "node/operations/monitor/job_report.h"
#include "node/operations/monitor/probe.h"
#include "node/operations/monitor/uptime.h"
#include "node/operations/readiness/readiness.h"
#include "node/pairing/move/address_changes.h"
#include "node/pairing/move/service.h"
#include "node/pairing/pairing.h"
#include "node/transfer/backup/config_copy.h"
#include "node/transfer/backup/encryption.h"
#include "node/transfer/backup/schedule.h"
#include "node/transfer/migration/runner.h"
#include "node/transport/domain/blocklist_watch.h"
#include "node/transport/inbound/checks/checks.h"
#include "node/transport/outbound/queue/pool_migration.h"
#include "node/transport/outbound/queue/pool_watch.h"
#include "node/transport/outbound/queue/queue.h"
#include "node/operations/maintenance/email_indexes.h"
#include "replication/condition.h"

static void tell(void *arg, uint64_t member, struct slice bytes)
{
    const struct services *s = arg;
    replication_tell(s->replication, member, bytes);
}

static int gossip_run(struct background_job *job)
{
    struct node *n = job->state;
    struct services *s = job->services;
    const int64_t now_ms = clock_steady_ms();
    known_tick(s->known, now_ms, tell, s);
    guesses_tick(s->guesses, now_ms, tell, s);
    names_tick(s->greys, now_ms, slice_make(&(uint8_t){TELL_GREYS}, 1), tell, s);
    debts_tick(s->limits, TELL_LIMITS, tell, s);
    const int rc = crash_sync_tick(n->crash_sync);
    questions_tick(n->questions);
    return rc ? err_set(&job->error, rc, "crash records cannot be saved") : 0;
}

static int access_record_run(struct background_job *job)
{
    access_log_flush(trace_access_log(job->services->trace), NULL, false);
    return 0;
}

static int logins_run(struct background_job *job)
{
    struct node *n = job->state;
    if (logins_expiry_due(job->services))
        sessions_recheck(n->workers, job->services);
    ldap_service_tick(job->services->ldap, &job->conditions);
    return 0;
}

static void sender_note(struct node *n, const struct replication_now *now)
{
    struct conditions found = {0};
    checks_problem(n->services.checks, &found);
    queue_problems(n->services.queue, &found);
    uptime_sender_note(n->uptime,
                       &(struct uptime_sender){.sends = n->config->queue_deliveries > 0 && !n->queue_rests,
                                               .has_quorum = now->writable,
                                               .is_read_only = services_read_only(&n->services) != READ_ONLY_OFF,
                                               .has = conditions_set(&found),
                                               .delivered_ms = queue_last_delivery_ms(n->services.queue)});
    conditions_close(&found);
}

static int probe_run(struct background_job *job)
{
    struct node *n = job->state;
    if (job->services->queue)
        sender_note(n, &job->now);
    probe_tick(n->probe, &job->now, n->serving == SERVING_OPEN, &job->conditions);
    return 0;
}

static int readiness_run(struct background_job *job)
{
    struct node *n = job->state;
    const bool could_send = n->could_send && !job->now.syncing && !job->now.stuck;
    const int serves =
        n->health.could_read << DUTY_READ | n->health.could_write << DUTY_WRITE | could_send << DUTY_OUTBOUND;
    readiness_tick(n->readiness, (unsigned)serves, &n->has, &job->conditions);
    return 0;
}

static int ways_run(struct background_job *job)
{
    struct node *n = job->state;
    const struct ways_node node = {n->serving == SERVING_OPEN, !n->health.not_read_ready, !n->health.not_ready,
                                   probe_is_witness(n->probe)};
    ways_tick(job->services->ways, &job->now, &node, &job->conditions);
    return 0;
}

static int pairing_run(struct background_job *job)
{
    struct node *n = job->state;
    const struct services *s = job->services;
    const bool is_serving =
        n->serving == SERVING_OPEN && n->config->clients && replication_contact_epoch(s->replication) != 0;
    pairing_tick(s->pairing, (struct pairing_node){job->now.is_leader, is_serving, oidc_in_use(s->oidc)},
                 &job->conditions, &job->work_error);
    return 0;
}

static int alerts_run(struct background_job *job)
{
    struct node *n = job->state;
    alerts_tick(n->alerts, n->draining, n->stopping, &job->conditions);
    return 0;
}

/* every_ms. The main loop polls five times a second. */
static const int64_t ALWAYS = 0, SECOND = 1000, HOUR = 3600000;
enum { LONG_STEPS = 3600 }; /* patience_s */

void node_jobs_start(struct node *n)
{
    struct services *s = &n->services;
    const struct config *c = n->config;
    struct converter *converter = converter_open(s, c->data, c->attachment_text, c->disk_reserve, n->metrics);
    struct backup_schedule *backups = backup_schedule_new(s, &n->loop, c->name, c->data, c->disk_reserve);
    struct drill *drill = drill_new(s, c, n->tls);
    n->pool_watch = pool_watch_new(n->questions);
    n->expiry.host = n->leavers.host = &n->admin_host;
    // clang-format off
    const struct background_row rows[] = {
        /* The node. The watchdog comes first, so that it ends last. */
        {"watchdog", SECOND, ON_OWN_THREAD, 0, watchdog_job, n->watchdog, .outlasts = true},
        {"disk-probe", SECOND, ON_SHARED_THREAD, NEEDS_MEMBER, disk_probe_job, .state = n->watchdog},
        {"parser-probe", 2 * SECOND, ON_SHARED_THREAD, 0, parser_probe_job, s->parsers, .reports_itself = true},
        {"checker", c->check_interval_s * SECOND, ON_LOW_PRIORITY_THREAD, 0, checker_job, n->checker,
         .is_off = !n->checker, .starts_soon = n->check_deferred},
        {"janitor", SECOND, ON_OWN_THREAD, NEEDS_MEMBER, janitor_job, n->janitor, .patience_s = LONG_STEPS},
        {"repack", SECOND, ON_OWN_THREAD, NEEDS_WRITABLE | NEEDS_LEVEL, repack_job, n->repacker,
          .is_off = !c->repack_interval_s, .patience_s = LONG_STEPS},
        {"disk-usage", 12 * HOUR, ON_MAIN_LOOP, NEEDS_LEVEL, disk_usage_job, .state = n->disk_usage},

        /* The cluster */
        {"replicas", 30 * SECOND, ON_MAIN_LOOP, NEEDS_LEADER, replicas_job, .state = replicas_new(&n->loop, n->metrics)},
        {"gossip", ALWAYS, ON_MAIN_LOOP, NEEDS_MEMBER, .calls.run = gossip_run},
        {"refresh", 5 * SECOND, ON_SHARED_THREAD, NEEDS_MEMBER, .calls = refresh_job},
        {"peer-names", SECOND, ON_SHARED_THREAD, NEEDS_MEMBER, peer_names_job, .state = peer_names_new(c)},
        {"restart", SECOND, ON_SHARED_THREAD, NEEDS_MEMBER, restarter_job, .state = n->restarter},
        {"failover-drill", SECOND, ON_SHARED_THREAD, NEEDS_MEMBER, drill_job, .state = drill},
        {"drill-balancer", ALWAYS, ON_MAIN_LOOP, NEEDS_MEMBER, drill_balancer_job, .state = drill},
        {"upkeep", 400, ON_MAIN_LOOP, NEEDS_LEADER | NEEDS_MAINTENANCE, chores_job, .state = chores_new(&n->loop)},
        {"receipts", 400, ON_MAIN_LOOP, NEEDS_MEMBER, receipts_job, .state = chores_new(&n->loop)},
        {"acme", SECOND, ON_SHARED_THREAD, NEEDS_LEADER, acme_job, acme_new(s, c->queue_resolvers, c->queue_ca_file),
         .reports_itself = true},
        {"certificates", ALWAYS, ON_MAIN_LOOP, NEEDS_MEMBER, .calls.run = served_run, .state = n->served, .reports_itself = true},

        /* Monitoring */
        {"probe", ALWAYS, ON_MAIN_LOOP, NEEDS_MEMBER, .calls.run = probe_run},
        {"readiness", ALWAYS, ON_MAIN_LOOP, NEEDS_MEMBER, .calls.run = readiness_run},
        {"ways-in", ALWAYS, ON_MAIN_LOOP, NEEDS_MEMBER, .calls.run = ways_run},
        {"uptime", SECOND, ON_SHARED_THREAD, NEEDS_MEMBER, uptime_job, .state = n->uptime},
        {"error-budget", ALWAYS, ON_MAIN_LOOP, NEEDS_MEMBER, error_budget_job, .state = n->uptime},
        {"alerts", ALWAYS, ON_MAIN_LOOP, NEEDS_MEMBER, .calls.run = alerts_run},
        {"audit", SECOND, ON_SHARED_THREAD, NEEDS_WRITABLE | NEEDS_LEVEL, audit_upload_job, .state = audit_upload_new()},

        /* Accounts */
        {"logins", ALWAYS, ON_MAIN_LOOP, NEEDS_MEMBER, .calls.run = logins_run},
        {"access-record", SECOND, ON_MAIN_LOOP, NEEDS_MEMBER, .calls.run = access_record_run},
        {"activity", SECOND, ON_SHARED_THREAD, NEEDS_WRITABLE | NEEDS_CLOCK | NEEDS_LEVEL | NEEDS_SPACE | NEEDS_MAINTENANCE,
         activity_writer_job, .state = activity_writer_new(s, c->hostname, n->metrics)},
        {"directory-sync", SECOND, ON_SHARED_THREAD, NEEDS_LEADER, directory_sync_job, .state = n->directory_sync},
        {"domain-quotas", 2 * SECOND, ON_SHARED_THREAD, NEEDS_LEADER, domain_meter_job, .state = domain_meter_new()},
        {"leavers", SECOND, ON_MAIN_LOOP, NEEDS_LEADER | NEEDS_CLOCK | NEEDS_MAINTENANCE, leavers_job, &n->leavers,
         .patience_s = LONG_STEPS},
        {"expiry", HOUR, ON_MAIN_LOOP, NEEDS_LEADER | NEEDS_CLOCK | NEEDS_LEVEL | NEEDS_MAINTENANCE, expiry_job,
         &n->expiry, .patience_s = LONG_STEPS},
        {"scheduling", SECOND, ON_MAIN_LOOP, NEEDS_LEADER | NEEDS_WRITABLE, .calls.run = scheduling_sweep_run},
        {"room-release", 5 * SECOND, ON_SHARED_THREAD, NEEDS_LEADER | NEEDS_WRITABLE | NEEDS_CLOCK | NEEDS_LEVEL | NEEDS_MAINTENANCE,
         {room_release_run, .close = background_state_free}, .state = mem_zalloc(sizeof(uint64_t))},
        {"migrations", ALWAYS, ON_MAIN_LOOP, NEEDS_MEMBER, migration_job,
         .state = migration_runner_new(&n->loop, s, n->imports, admin_refusal_text)},

        /* The queue */
        {"waiting-mail", SECOND, ON_QUEUE_LOOP, NEEDS_LEADER, .calls.run = queue_release_run},
        {"quarantine", SECOND, ON_QUEUE_LOOP, NEEDS_LEADER, .calls.run = queue_quarantine_run},
        {"quota-warnings", SECOND, ON_QUEUE_LOOP, NEEDS_LEADER, .calls.run = queue_warnings_run},
        {"sender-stops", SECOND, ON_QUEUE_LOOP, NEEDS_LEADER, .calls.run = queue_stops_run},
        {"dkim-rotation", SECOND, ON_QUEUE_LOOP, NEEDS_LEADER | NEEDS_CLOCK, .calls.run = queue_rotation_run},
        {"mail-reports", SECOND, ON_QUEUE_LOOP, NEEDS_LEADER, .calls.run = queue_reports_run},
        {"pools", SECOND, ON_MAIN_LOOP, NEEDS_MEMBER, pool_watch_job, .state = n->pool_watch},
        {"pool-migration", SECOND, ON_SHARED_THREAD, NEEDS_LEADER | NEEDS_WRITABLE, .calls.run = pool_migration_run},
        {"blocklists", 2 * SECOND, ON_MAIN_LOOP, NEEDS_MEMBER, blocklist_watch_job,
         blocklist_watch_new(&n->loop, c->queue_resolvers, c->name, c->hostname), .patience_s = LONG_STEPS},

        /* Search and storage */
        {"indexer", 3 * SECOND, ON_LOW_PRIORITY_THREAD, NEEDS_LEVEL, indexer_job, n->indexer, .is_off = !n->indexer,
         .patience_s = LONG_STEPS, .reports_itself = true},
        {"converter", 2 * SECOND, ON_LOW_PRIORITY_THREAD, NEEDS_MEMBER, converter_job, converter, .is_off = !converter,
         .patience_s = LONG_STEPS},
        {"jmap-indexes", 2 * SECOND, ON_SHARED_THREAD, NEEDS_LEADER | NEEDS_WRITABLE | NEEDS_LEVEL | NEEDS_SPACE | NEEDS_MAINTENANCE,
         {email_indexes_run, .close = background_state_free}, .state = mem_zalloc(sizeof(uint64_t))},
        {"cold-index", 2 * SECOND, ON_MAIN_LOOP, NEEDS_MEMBER, .calls.run = cold_index_sync_run, .state = n->cold_index_sync},
        {"tiering", SECOND, ON_OWN_THREAD, NEEDS_LEADER | NEEDS_CLOCK, tiering_job, .patience_s = LONG_STEPS,
         .reports_itself = true},
        {"suspect-packs", SECOND, ON_SHARED_THREAD, NEEDS_MEMBER, .calls = suspect_packs_job},
        {"storage-reseal", 5 * SECOND, ON_SHARED_THREAD, NEEDS_LEADER, .calls = storage_reseal_job},
        {"bucket-backup", ALWAYS, ON_MAIN_LOOP, NEEDS_LEADER | NEEDS_CLOCK, bucket_backup_job, backups,
         .patience_s = LONG_STEPS, .reports_itself = true},
        {"config-copy", 5 * SECOND, ON_SHARED_THREAD, NEEDS_WRITABLE | NEEDS_LEVEL | NEEDS_SPACE, config_copy_job,
         .state = (void *)(uintptr_t)c},
        {"plain-backups", 2 * SECOND, ON_SHARED_THREAD, NEEDS_MEMBER, .calls.run = plain_backups_run,
         .state = (void *)(uintptr_t)c->name},
        {"restore-drill", ALWAYS, ON_MAIN_LOOP, NEEDS_WRITABLE | NEEDS_CLOCK, restore_drill_job, backups,
         .patience_s = LONG_STEPS, .reports_itself = true},

        /* Paired clusters */
        {"pairing", ALWAYS, ON_MAIN_LOOP, NEEDS_MEMBER, .calls.run = pairing_run},
        {"pairing-backup", 5 * SECOND, ON_MAIN_LOOP, NEEDS_WRITABLE | NEEDS_CLOCK, pairing_backup_job, backups,
         .patience_s = LONG_STEPS},
        {"domain-owners", ALWAYS, ON_MAIN_LOOP, NEEDS_LEADER, ownership_survey_job, .state = &n->ownership_watch},
        {"freeze-limit", ALWAYS, ON_MAIN_LOOP, NEEDS_MEMBER, freeze_limit_job, .state = &n->ownership_watch},
        {"domain-moves", ALWAYS, ON_MAIN_LOOP, NEEDS_LEADER | NEEDS_WRITABLE, .calls.run = move_service_run, .state = n->moves},
        {"move-receiver", ALWAYS, ON_MAIN_LOOP, NEEDS_MEMBER, .calls.run = move_receiver_run, .state = n->moves},
        {"queue-handover", ALWAYS, ON_MAIN_LOOP, NEEDS_LEADER, .calls.run = queue_handover_run, .state = &n->handover,
         .patience_s = LONG_STEPS},
        {"address-changes", ALWAYS, ON_MAIN_LOOP, NEEDS_LEADER | NEEDS_WRITABLE, .calls.run = address_changes_run},
    };
    // clang-format on
    n->background = background_start(s, &n->loop, rows, sizeof rows / sizeof *rows);
    job_report_metrics(n->background, n->metrics);
    questions_answerer_set(n->questions, QUESTION_JOBS, job_report_answer, n->background);
}
