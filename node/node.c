#include "node/node_state.h"

#include "base/clock.h"
#include "base/log_output.h"
#include "base/spin_guard.h"
#include "node/admin/cluster/drain.h"
#include "node/admin/domains/publish.h"
#include "node/admin/socket/socket.h"
#include "node/identity/auth/auth.h"
#include "node/identity/auth/guesses.h"
#include "node/identity/auth/hashing.h"
#include "node/identity/auth/known.h"
#include "node/identity/auth/probe_login.h"
#include "node/backend.h"
#include "node/core/backup/age.h"
#include "node/transfer/backup/job.h"
#include "node/transfer/backup/records.h"
#include "node/transfer/backup/scratch.h"
#include "node/groupware/calendar/calendar.h"
#include "node/check_config.h"
#include "node/core/cluster/crash_sync.h"
#include "node/core/cluster/debts.h"
#include "node/core/cluster/health_report.h"
#include "node/core/cluster/names.h"
#include "node/core/cluster/disruption_0_8.h"
#include "node/core/cluster/rolling_restart.h"
#include "node/core/config/shared.h"
#include "node/core/crash/blocks.h"
#include "node/frontend/dav/dav.h"
#include "node/identity/directory/ldap/service.h"
#include "node/identity/directory/oidc/service.h"
#include "node/identity/directory/sync/service.h"
#include "node/transport/domain/topology.h"
#include "node/admin/api/endpoint.h"
#include "node/frontend/http/health.h"
#include "node/frontend/http/server.h"
#include "node/transport/inbound/checks/checks.h"
#include "node/frontend/jmap/jmap.h"
#include "node/frontend/listener/downloads.h"
#include "node/frontend/listener/listener.h"
#include "node/frontend/listener/proxy_watch.h"
#include "node/frontend/listener/recheck.h"
#include "node/frontend/listener/requests.h"
#include "node/frontend/listener/transfer.h"
#include "node/frontend/listener/tunnel.h"
#include "node/frontend/listener/visit.h"
#include "node/mailbox/mailstore/mailstore.h"
#include "node/operations/balancers/ways.h"
#include "node/operations/maintenance/check.h"
#include "node/operations/maintenance/janitor.h"
#include "node/operations/maintenance/repack.h"
#include "node/operations/maintenance/suspect.h"
#include "node/operations/maintenance/watchdog.h"
#include "node/operations/monitor/alerts.h"
#include "node/operations/monitor/disk_usage.h"
#include "node/operations/monitor/probe.h"
#include "node/operations/monitor/uptime.h"
#include "node/pairing/move/service.h"
#include "node/mailbox/objectstore/monitor.h"
#include "node/mailbox/objectstore/tiering.h"
#include "node/transfer/offline/recover.h"
#include "node/transfer/offline/restore.h"
#include "node/transport/outbound/queue/queue.h"
#include "node/pairing/pairing.h"
#include "node/operations/readiness/readiness.h"
#include "node/core/runtime/disk_space.h"
#include "node/core/runtime/memory.h"
#include "node/core/runtime/process.h"
#include "node/core/runtime/systemd_notify.h"
#include "node/core/sandbox/session.h"
#include "node/groupware/scheduling/scheduling.h"
#include "node/mailbox/search/cold/cold_index.h"
#include "node/mailbox/search/cold/cold_index_sync.h"
#include "node/mailbox/search/indexer.h"
#include "node/mailbox/search/texts/attached.h"
#include "node/mailbox/search/texts/texts.h"
#include "node/sessions.h"
#include "node/frontend/tls/acme/served.h"
#include "node/frontend/tls/acme/shared.h"
#include "node/frontend/tls/tls.h"
#include "node/core/trace/trace.h"
#include "replication/addresses.h"
#include "replication/joining.h"
#include "replication/offline.h"
#include "node/operations/readiness/read_only.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

enum { CHECK_MS = 200, LOAD_MS = 1000, DRAIN_MS = 10000, DRAIN_QUIET_MS = 3000, LOG_SHARE = 12, FILES_KEPT = 512 };
/* Pending operations and the workers may take 5 s more each. maild.service and compose.yaml allow a stop 60 s. */
enum { DRAIN_TRANSFER_MS = 45000 };

/* ---- replication ---- */

static void changed(void *arg, const struct store_change *c)
{
    struct node *n = arg;
    services_changed(&n->services, c);
    jmap_server_changed(n->jmap, c);
    texts_notify(n->services.texts, c->account, TEXTS_CHANGED);
}

static void account_barred(void *arg, uint64_t account)
{
    struct node *n = arg;
    sessions_bar(n->workers, account);
}

static void judged(void *arg, uint64_t account, const struct body_hash *hash, bool junk)
{
    struct node *n = arg;
    checks_judged(n->services.checks, account, hash, junk);
}

static void queue_changed(void *arg, bool retry)
{
    struct node *n = arg;
    struct queue *q = atomic_load(&n->queue);
    if (q && retry)
        queue_flush_host_marks(q);
    if (q)
        queue_wake(q);
}

static void cluster_changed(void *arg)
{
    struct node *n = arg;
    if (n->gate.is_closed)
        return;
    served_changed(n->served);
    pairing_changed(n->services.pairing);
    oidc_service_changed(n->services.oidc);
    sessions_recheck(n->workers, &n->services);
}

static void told(void *arg, uint64_t member, struct slice bytes)
{
    struct node *n = arg;
    enum tell_kind kind = bytes.n ? bytes.p[0] : 0;
    struct slice rest = slice_from(bytes, 1);
    switch (kind) {
    case TELL_KNOWN:
        known_told(n->services.known, rest, clock_steady_ms());
        break;
    case TELL_GUESSES:
        guesses_told(n->services.guesses, rest, clock_steady_ms());
        break;
    case TELL_HOMES:
        guesses_homes_told(n->services.guesses, rest, clock_steady_ms());
        break;
    case TELL_GREYS:
        names_told(n->services.greys, rest, clock_steady_ms());
        break;
    case TELL_LIMITS:
        debts_told(n->services.limits, rest, clock_steady_ms());
        break;
    case TELL_ACCESS:
        trace_access_keep(n->services.trace, rest);
        break;
    case TELL_REPACK:
        repack_claims_told(repacker_claims(n->repacker), member, rest);
        break;
    case TELL_QUESTION:
    case TELL_HEARD:
    case TELL_ANSWER:
        if (kind != TELL_QUESTION || !n->gate.is_closed)
            questions_told(n->questions, member, kind, rest);
        break;
    }
}

static void member_up(void *arg, uint64_t member)
{
    struct node *n = arg;
    known_member_up(n->services.known, member);
    guesses_member_up(n->services.guesses, member);
    names_member_up(n->services.greys, member);
    crash_sync_member_up(n->crash_sync);
}

static void committed(void *arg, int64_t us)
{
    histogram_observe(((struct node *)arg)->commits, (double)us / 1e6);
}

static void process_end(int status, const char *why)
{
    log_event(LOG_ERROR, "ending the process", LOG_E("code", status), LOG_S("why", why));
    log_flush();
    _exit(70);
}

/* Storage that failed is not survivable in place: after a failed write nobody knows what is on disk, and going on could
 * break what this node has acknowledged. The others have it all: end at once, be restarted, check, rejoin. */
static void fatal(void *arg, int status, const char *why)
{
    (void)arg;
    suspect_mark();
    process_end(status, why);
}

/* Nothing suggests damage, so the next start needs no full check. */
static void disk_timed_out(void)
{
    process_end(ERR_TIMEOUT, "the disk has completed no write within disk_timeout_s");
}

static void state_damaged(void *arg, const char *what)
{
    (void)what; /* it is in the log */
    fatal(arg, ERR_CORRUPT, "the metadata store is corrupt, or could not be written to disk");
}

static int queue_begin(struct node *n, struct err_detail *e)
{
    const struct queue_config qc = {.services = &n->services,
                                    .metrics = n->metrics,
                                    .background = n->background,
                                    .hostname = n->config->hostname,
                                    .resolvers = n->config->queue_resolvers,
                                    .dnssec = n->config->queue_dnssec,
                                    .ca_file = n->config->queue_ca_file,
                                    .deliveries = n->config->queue_deliveries,
                                    .submit = jmap_server_release,
                                    .submit_arg = n->jmap};
    int r = queue_new(&qc, &n->services.queue, e);
    atomic_store(&n->queue, n->services.queue);
    return r;
}

enum { COLD_CACHE = 256 << 20 };

static bool accepts_unfiltered_mail(const struct config *c)
{
    bool inbound = false;
    for (unsigned i = 0; i < c->listener_n; i++)
        inbound = inbound || c->listeners[i].listener.protocol == LISTENER_RELAY;
    return c->clients && inbound && !c->filter_rspamd && !c->filter_milter;
}

static void config_share(struct node *n)
{
    AUTO_BUF text = {};
    config_shared_write(n->config, &text);
    replication_config_share(n->services.replication, buf_slice(&text));
}

/* Starts everything that works with the replicated state, all of which needs STORE_FORMAT_LIVE. */
static int gate_open(struct node *n, struct err_detail *e)
{
    const struct config *c = n->config;
    pairing_start(n->services.pairing);
    tiering_start(&n->services, node_cache_size(n, COLD_CACHE), c->disk_reserve);
    uptime_start(n->uptime);
    background_join(n->background);
    int r = jmap_server_start(n->jmap, &n->services, c->queue_resolvers, c->queue_ca_file);
    if (r)
        return err_set(e, r, "cannot start the thread for JMAP push: %s", err_text(r));
    if ((r = queue_begin(n, e)))
        return r;
    if (n->http)
        http_serve(n->http, n->http_server, c->http_admin);
    if (atomic_exchange(&n->gate.is_closed, false))
        cluster_changed(n);
    return 0;
}

void node_gate_check(struct node *n)
{
    struct err_detail e = {{0}};
    if (!n->gate.is_closed || !n->services.replication || n->stopping)
        return;
    node_upgrade_tick(n);
    int r = store_format(n->services.store) >= STORE_FORMAT_LIVE ? gate_open(n, &e) : 0;
    if (r)
        process_end(r, e.text);
}

static int become_member(void *node, struct err_detail *e)
{
    struct node *n = node;
    const struct config *c = n->config;
    const struct replication_config rc = {
        .data_dir = c->data,
        .name = c->name,
        .listen = c->peer_listen,
        .advertise = c->peer_advertise,
        .addresses = c->peer_addresses,
        .hostname = c->hostname,
        .zone = c->zone,
        .heartbeat_ms = c->heartbeat_ms,
        .election_ms = c->election_ms,
        .write_wait_ms = c->write_wait_ms,
        .log_max_bytes = n->memory_max / LOG_SHARE,
        .snapshot_threshold = c->snapshot_threshold,
        .snapshot_trailing = c->snapshot_trailing,
        .voters_target = c->voters,
        .format_min = STORE_FORMAT_LIVE,
        .no_read_lease = !c->read_lease,
        .no_lead = !c->lead,
        .no_clients = !c->clients,
        .no_deliveries = c->queue_deliveries == 0,
        .no_filter = accepts_unfiltered_mail(c),
        .disk_reserve_bytes = c->disk_reserve,
        .state_max_bytes = c->state_max,
        .message_max_bytes = c->message_size_max,
        .recipients_max = c->recipients_max,
        .quorum_timeout_ms = c->quorum_timeout_s * 1000,
        .clock_jump_s = c->clock_jump_s,
        .scrub_bytes_per_s = c->scrub_rate,
        .scrub_interval_s = c->scrub_interval_s,
        .arg = n,
        .changed = changed,
        .account_barred = account_barred,
        .judged = judged,
        .cluster_changed = cluster_changed,
        .queue_changed = queue_changed,
        .told = told,
        .member_up = member_up,
        .fatal = fatal,
        .committed = committed,
    };
    peer_addresses_load(c->data);
    n->gate.is_closed = store_format(n->services.store) < STORE_FORMAT_LIVE;
    int r = replication_start(&rc, n->services.store, n->services.blobs, &n->services.replication, e);
    if (r)
        return r;
    replication_reserve_set(n->services.replication, suspect_crashes() > 0);
    config_share(n);
    watchdog_watch(n->watchdog, n->services.replication);
    if (n->http)
        http_serve(n->http, NULL, false);
    return n->gate.is_closed ? 0 : gate_open(n, e);
}

/* ---- serving ---- */

static int listeners_start(struct node *n, struct err_detail *e)
{
    for (unsigned i = 0; n->config->clients && i < n->config->listener_n; i++) {
        int r = listener_open(n->listeners, &n->config->listeners[i].listener, NULL, e);
        if (r)
            return r;
    }
    return 0;
}

static void replication_end(struct node *n)
{
    if (n->services.queue)
        queue_stop(n->services.queue);
    jmap_server_stop(n->jmap);
    background_stop(n->background);
    if (n->services.replication)
        replication_stop(&n->services.replication);
}

static void node_end(struct node *n)
{
    n->awaits_scheduling = !scheduling_stop(&n->services);
    if (n->awaits_scheduling)
        return;
    uv_timer_stop(&n->check);
    pairing_stop(n->services.pairing);
    probe_stop(n->probe);
    readiness_stop(n->readiness);
    ways_stop(n->services.ways);
    alerts_stop(n->alerts);
    http_server_stop(n->http_server);
    tiering_stop(&n->services); /* first: others may be waiting for the bucket */
    admin_close(&n->admin);
    admin_client_close(&n->upgrader);
    background_cancel(n->background);
    jobs_stop(n->jobs);
    imports_stop(n->imports);
    if (n->http)
        http_close(&n->http);
    uv_close((uv_handle_t *)&n->check, NULL);
    for (size_t i = 0; i < sizeof n->signals / sizeof n->signals[0]; i++)
        uv_close((uv_handle_t *)&n->signals[i], NULL);
    calendar_service_stop(n->services.calendar);
    parsers_stop(n->services.parsers);
    index_peers_stop(n->index_peers);
    oidc_service_stop(n->services.oidc);
    ldap_service_stop(n->services.ldap);
    pairing_work_stop(n->services.pairing);
    compute_free(&n->services.behind); /* it asks replication for secrets */
    trace_stop(n->services.trace);     /* its thread asks replication for the time; trace_free writes later records */
    /* Workers still run: what was pending comes home to them as canceled. */
    replication_end(n);
    hashing_free(&n->services.hashing);
    checks_drain(n->services.checks);
    compute_free(&n->services.compute);
    workers_free(&n->workers);
    checks_free(&n->services.checks);
    if (n->services.queue) {
        atomic_store(&n->queue, NULL);
        queue_free(&n->services.queue);
    }
    listeners_free(&n->listeners);
    loop_stop(&n->loop);
}

static void listeners_closed(void *arg)
{
    struct node *n = arg;
    n->serving = SERVING_CLOSED;
    if (n->stopping)
        node_end(n);
}

static void serving_close(struct node *n)
{
    if (n->serving != SERVING_OPEN)
        return;
    n->serving = SERVING_CLOSING;
    /* A node that has to fetch the state has nothing to show. */
    listeners_drain(n->listeners, n->draining ? DRAIN_QUIET_MS : 0, DRAIN_MS, listeners_closed, n);
}

static void serving_open(struct node *n)
{
    struct err_detail e = {{0}};
    int r = listeners_start(n, &e);
    if (r) {
        log_event(LOG_ERROR, "cannot listen", LOG_E("code", r), LOG_S("why", e.text));
        process_end(r, e.text);
    }
    n->serving = SERVING_OPEN;
    if (n->config->clients)
        log_event(LOG_INFO, "serving clients", LOG_U("listeners", n->config->listener_n));
}

static void healed(struct node *n)
{
    n->healed = true;
    if (!store_is_aside(n->config->data))
        return;
    log_event(LOG_INFO, "healed: the state is whole again, the damaged one is removed");
    store_aside_remove(n->config->data);
}

static void load_tell(struct node *n)
{
    struct disk_space disk = disk_space_fullest(n->config->data);
    struct member_load l = {.connections = listeners_connections(n->listeners),
                            .taken = metrics_sum(n->metrics, "merlion_messages_taken_total", ""),
                            .sent = metrics_sum(n->metrics, "merlion_queue_attempts_total", "outcome=\"delivered\"")};
    l.disk_free = disk.free;
    l.disk_size = disk.size;
    disk_watch_inodes(&n->disk_watch, clock_steady_ms(), disk_inodes_free(n->config->data));
    replication_load(n->services.replication, &l);
}

static void load_check(struct node *n)
{
    int64_t now = clock_steady_ms();
    if (now < n->load_next_ms)
        return;
    n->load_next_ms = clock_beat_ms(now, LOAD_MS);
    if (n->services.replication)
        load_tell(n);
    bool full = memory_is_full(n->memory_max, atomic_load(&n->services.memory_full));
    atomic_store(&n->services.memory_full, full);
    if (n->services.replication)
        replication_memory_full(n->services.replication, full);
}

/* A node that drains, is slow, is in reserve or has no resolver leaves outbound mail to the others. */
static void queue_duty_check(struct node *n)
{
    n->could_send = !n->draining && !replication_in_reserve(n->services.replication);
    bool rests = !n->could_send || readiness_why_not(n->readiness, DUTY_OUTBOUND);
    if (!n->services.queue || rests == n->queue_rests)
        return;
    n->queue_rests = rests;
    (rests ? queue_drain : queue_undrain)(n->services.queue);
}

static void check(uv_timer_t *t)
{
    struct node *n = t->data;
    struct replication_now now = {0};
    if (blob_failed(n->services.blobs))
        fatal(n, ERR_IO, "message bodies can no longer be written or looked up");
    node_gate_check(n);
    background_poll(n->background, ON_MAIN_LOOP, n);
    if (n->services.replication) {
        replication_now(n->services.replication, &now);
        rides_tick(&n->services.rides, now.voters_reachable < now.voters, clock_steady_ms());
        if (now.dead_n > 0 && n->services.queue) /* their leases are void */
            queue_wake(n->services.queue);
        trace_disk_full(n->services.trace, now.disk_full);
    }
    bool synced = n->services.replication && !n->gate.is_closed && !now.syncing;
    indexer_set_ready(n->indexer, synced && now.level);
    if (now.level && !n->healed)
        healed(n);
    load_check(n);
    if (!checker_is_owed(n->checker))
        replication_reserve_set(n->services.replication, false);
    n->health.workers_hung = workers_check(n->workers);
    n->health.all_workers_hung = n->health.workers_hung == workers_count(n->workers);
    if (!n->health.all_workers_hung)
        watchdog_beat(n->watchdog);
    bool in_touch = now.has_leader && now.clock_known && now.applied > 0;
    if (n->serving == SERVING_CLOSED && synced && in_touch && now.role != 2 && !n->draining &&
        !replication_in_reserve(n->services.replication) && readiness_has_compared(n->readiness, now.voters_reachable))
        serving_open(n);
    else if (n->serving == SERVING_OPEN && (!synced || n->draining))
        serving_close(n);
    n->health.left_reads = readiness_why_not(n->readiness, DUTY_READ);
    n->health.left_writes = readiness_why_not(n->readiness, DUTY_WRITE);
    if (n->services.replication && !n->gate.is_closed)
        read_only_tick(n->services.read_only.control, &now, n->serving == SERVING_OPEN && n->config->clients);
    n->health.stands_aside = ways_stands_aside(n->services.ways);
    n->health.upgrade_waits = n->gate.waits[0] ? n->gate.waits : NULL;
    health_set(&n->health, n->services.replication != NULL, &now, n->serving == SERVING_OPEN, n->draining);
    queue_duty_check(n);
    if (n->services.replication) {
        replication_listening(n->services.replication, n->serving == SERVING_OPEN && n->config->clients);
        node_problems_report(n, &now);
        health_report_tick(n->health_report);
    }
    if (!n->told_ready && ((n->serving == SERVING_OPEN && now.writable) || !n->services.replication)) {
        n->told_ready = true;
        systemd_notify(SYSTEMD_READY);
    }
}

static void node_stop(struct node *n);

static void checked(uv_timer_t *t)
{
    struct node *n = t->data;
    loop_timer_beat(t, checked, CHECK_MS);
    check(t);
    if (n->awaits_scheduling) {
        node_end(n);
    } else if (!n->stopping && restarter_is_due(n->restarter)) {
        log_event(LOG_INFO, "restarting");
        n->restarts = true;
        node_stop(n);
    }
}

static void node_drain(struct node *n)
{
    if (n->draining)
        return;
    n->draining = true;
    log_event(LOG_INFO, "draining", LOG_S("why", n->stopping ? "stop" : "asked"));
    if (n->services.replication)
        replication_drain(n->services.replication, true);
    check(&n->check);
    listeners_drain_await_transfers(n->listeners, DRAIN_TRANSFER_MS);
}

static void drain_asked(void *node)
{
    node_drain(node);
}

/* Listeners open as soon as the sessions that were to end are over, transfers aside (check). */
static void undrain_asked(void *node)
{
    struct node *n = node;
    if (!n->draining || n->stopping)
        return;
    n->draining = false;
    log_event(LOG_INFO, "draining no more");
    listeners_drain_leave_transfers(n->listeners);
    if (n->services.replication)
        replication_drain(n->services.replication, false);
    check(&n->check);
}

static void node_stop(struct node *n)
{
    if (n->stopping)
        return;
    n->stopping = true;
    systemd_notify(SYSTEMD_STOPPING);
    node_drain(n);
    if (n->serving == SERVING_CLOSED)
        node_end(n);
}

static void chains_asked(void *arg, struct asked *a)
{
    const struct node *n = arg;
    admin_chains_answer(n->tls, n->config->hostname, a);
}

/* Other servers connect to port 25. Without an SMTP listener on it, the port is forwarded to the first one. */
static void topology_asked(void *arg, struct asked *a)
{
    const struct node *n = arg;
    domain_topology_answer(config_smtp_is_proxied(n->config), a);
}

static void reload_tell(struct node *n, const char *pending)
{
    char certificate[250], but[700];
    tls_problem(n->tls, clock_wall_ms() / 1000, certificate, sizeof certificate);
    snprintf(but, sizeof but, "%s%s%s", certificate, certificate[0] && pending[0] ? "; " : "", pending);
    if (but[0])
        log_event(LOG_WARN, "reloaded", LOG_S("file", n->config->path), LOG_S("but", but));
    else
        log_event(LOG_INFO, "reloaded", LOG_S("file", n->config->path));
}

static void node_reload(struct node *n)
{
    struct config *fresh;
    struct err_detail e = {{0}};
    if (config_load(n->config->path, &fresh, &e)) {
        log_event(LOG_ERROR, "configuration not reloaded", LOG_S("why", e.text));
        readiness_reloaded(n->readiness, NULL, false);
    } else {
        log_set_level(fresh->log_level);
        log_set_json(fresh->log_json);
        check_config_files(fresh);
        config_problems_log(fresh);
        const struct tls_config files = node_tls_config(n, fresh);
        int failed = tls_reload(n->tls, &files, &e);
        const char *pending = readiness_reloaded(n->readiness, fresh, !failed);
        restarter_certificate_note(n->restarter, failed == ERR_CONFLICT);
        if (failed)
            log_event(LOG_ERROR, "TLS certificate not reloaded", LOG_S("why", e.text));
        else
            reload_tell(n, pending);
    }
    config_free(&fresh);
}

static void signaled(uv_signal_t *s, int number)
{
    struct node *n = s->data;
    if (number == SIGHUP) {
        node_reload(n);
    } else {
        n->restarts = false;
        node_stop(n);
    }
}

/* ---- start ---- */

/* The cause may be corruption in what has not been checked yet. */
static int start_failed(const struct node *n, int status)
{
    if (n->check_deferred && status != ERR_NOSPACE)
        suspect_mark();
    return status;
}

/* Some steps read a whole message, so their time grows with the size limit. */
static unsigned spin_tick_ms(const struct config *c)
{
    enum { MIN_MS = 1000, MS_PER_MB = 20 };
    unsigned ms = (unsigned)(c->message_size_max >> 20) * MS_PER_MB;
    return ms > MIN_MS ? ms : MIN_MS;
}

static int data_open(struct node *n, struct err_detail *e)
{
    const struct config *c = n->config;
    char path[4200];
    if (mkdir(c->data, 0700) && errno != EEXIST)
        return err_set(e, ERR_IO, "cannot create data directory %s: %s", c->data, strerror(errno));
    snprintf(path, sizeof path, "%s/lock", c->data);
    n->lock_fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (n->lock_fd < 0)
        return err_set(e, ERR_IO, "%s: %s", path, strerror(errno));
    if (flock(n->lock_fd, LOCK_EX | LOCK_NB))
        return err_set(e, ERR_BUSY, "another maild is already running in %s", c->data);
    if (restore_is_unfinished(c->data))
        return err_set(e, ERR_CONFLICT, "a restore into %s was interrupted: run maild restore again", c->data);
    if (recover_is_unfinished(c->data))
        return err_set(e, ERR_CONFLICT, RECOVER_UNFINISHED);
    const struct store_options so = {.damaged = state_damaged, .arg = n};
    int r = store_format_check(c->data, e); /* before anything is taken for damaged */
    if (r == 0)
        r = crashes_open(c->data, c->name, e);
    spin_guard_enable(spin_tick_ms(c));
    const struct blob_options bo = {.segment_bytes = disk_segment_bytes(c->data)};
    if (r == 0)
        r = check_and_open(c, &so, &bo, &n->services.store, &n->services.blobs, &n->check_deferred, &n->was_corrupt, e);
    return r ? start_failed(n, r) : 0;
}

static struct backend *worker_backend_new(void *arg, struct loop *loop)
{
    return backend_new(arg, loop);
}

static void worker_backend_free(void *arg, struct backend *b)
{
    (void)arg;
    backend_free(&b);
}

/* Each client is a file. What members, the admin socket, HTTP, the queue and the disk need is not theirs to take. */
static unsigned connections_max(const struct config *c)
{
    struct rlimit files;
    unsigned kept = FILES_KEPT + 2 * c->queue_deliveries;
    if (getrlimit(RLIMIT_NOFILE, &files) || files.rlim_cur >= (rlim_t)c->connections + kept)
        return c->connections;
    unsigned most = (unsigned)(files.rlim_cur > 2 * (rlim_t)kept ? files.rlim_cur - kept : files.rlim_cur / 2);
    log_event(LOG_INFO, "fewer connections than configured, as the process may open too few files",
              LOG_U("configured", c->connections), LOG_U("connections", most), LOG_U("files", files.rlim_cur));
    return most;
}

static uint64_t contact_epoch(void *arg)
{
    const struct services *s = arg;
    return replication_contact_epoch(s->replication);
}

static bool is_probe_mark(void *arg, struct slice mark)
{
    return probe_token_is_valid(arg, PROBE_TOKEN_MARK, mark);
}

static int64_t cluster_now_ms(void *arg)
{
    const struct services *s = arg;
    return replication_clock_ms(s->replication);
}

static int workers_open(struct node *n)
{
    const struct workers_config wc = {.n = n->config->workers,
                                      .backend_new = worker_backend_new,
                                      .backend_free = worker_backend_free,
                                      .now_ms = cluster_now_ms,
                                      .arg = &n->services};
    int r = workers_start(&wc, &n->workers);
    if (r)
        return r;
    const struct listeners_options lo = {.host_name = n->config->hostname,
                                         .limits = &n->limits,
                                         .tls = n->tls,
                                         .metrics = n->metrics,
                                         .connections_max = connections_max(n->config),
                                         .contact_epoch = contact_epoch,
                                         .is_probe_mark = is_probe_mark,
                                         .arg = &n->services,
                                         .web_session_new = http_server_web_session,
                                         .web_arg = n->http_server,
                                         .login_ms = n->config->login_s * 1000,
                                         .connections_per_address_max = n->config->connections_per_address,
                                         .connections_per_user_max = n->config->connections_per_user};
    listener_requests_observe();
    n->listeners = listeners_new(&n->loop, n->workers, &lo);
    listeners_count_downloads(n->listeners, logins_count_download);
    tunnels_serve(n->listeners, &n->services);
    n->questions = questions_new(&n->services, &n->loop.queue);
    sessions_answer(n->workers, n->questions);
    n->crash_sync = crash_sync_new(&n->services, n->questions, n->metrics);
    n->index_peers = index_peers_new(&n->services, n->questions);
    n->cold_index_sync = cold_index_sync_new(&n->services, n->questions);
    n->disk_usage = disk_usage_new(&n->services, n->questions, n->metrics, n->config->data, &n->disk_watch);
    questions_answerer_set(n->questions, QUESTION_CHAINS, chains_asked, n);
    questions_answerer_set(n->questions, QUESTION_TOPOLOGY, topology_asked, n);
    n->directory_sync = directory_sync_new(&n->services, n->metrics);
    n->storage_monitor = storage_monitor_new(&n->services, n->metrics);
    questions_answerer_set(n->questions, QUESTION_DIRECTORY_SYNC, directory_sync_answer, n->directory_sync);
    trace_answer(n->services.trace, n->questions);
    return 0;
}

static void http_server_open(struct node *n)
{
    api_mounts_init(&n->admin_host, n->mounts);
    n->jmap = jmap_server_new(&n->limits, n->metrics, n->mounts + API_MOUNT_N);
    n->dav = dav_server_new(&n->limits, n->metrics, n->mounts + API_MOUNT_N + JMAP_MOUNT_N);
    n->http_server = http_server_new(&n->loop, n->mounts, API_MOUNT_N + JMAP_MOUNT_N + DAV_MOUNT_N);
}

static int http_start(struct node *n, struct err_detail *e)
{
    health_init(&n->health, n->metrics, &n->services, n->config->clients);
    n->health.proxy_watch = listeners_proxy_watch(n->listeners);
    n->health_report = health_report_new(&(struct health_report_source){.services = &n->services,
                                                                        .home = &n->loop.queue,
                                                                        .node = n->config->name,
                                                                        .not_ready = &n->health.not_ready,
                                                                        .now = &n->health.now});
    n->health.report = n->health_report;
    if (!n->config->http_listen)
        return 0;
    health_report_metrics(n->health_report, n->metrics);
    backup_age_metrics(n->metrics, &n->services);
    backup_records_metrics(n->metrics, &n->services);
    int r = http_open(&n->loop, n->config->http_listen, n->health.routes, HEALTH_ROUTES, &n->http, e);
    if (r == 0)
        http_serve(n->http, n->http_server, n->config->http_admin);
    return r;
}

static void timers_start(struct node *n)
{
    static const int numbers[] = {SIGTERM, SIGINT, SIGHUP};
    loop_timer_init(&n->loop.uv, &n->check, n);
    uv_timer_start(&n->check, checked, 0, 0);
    for (size_t i = 0; i < sizeof numbers / sizeof numbers[0]; i++) {
        uv_signal_init(&n->loop.uv, &n->signals[i]);
        n->signals[i].data = n;
        uv_signal_start(&n->signals[i], signaled, numbers[i]);
    }
}

/* A node that was fenced after a recovery only serves backups. Its state is at the last checkpoint, and the mail that nobody
 * else has is at the end of its log. */
static void fenced_start(struct node *n)
{
    struct err_detail e = {""};
    log_event(LOG_ERROR, REPLICATION_GIVEN_UP, LOG_S("hint", ADMIN_GIVEN_UP_HINT));
    if (replication_log_apply(n->config->data, n->services.store, n->services.blobs, &e))
        log_event(LOG_ERROR, "a backup of this node will lack its newest mail", LOG_S("why", e.text));
}

int node_start(struct config *c, struct node **n_r, struct err_detail *e)
{
    struct node *n = *n_r = mem_zalloc(sizeof *n);
    n->config = c;
    n->lock_fd = -1;
    log_set_node(c->name);
    int r = loop_init(&n->loop, "main");
    if (r)
        return err_set(e, r, "event loop: %s", err_text(r));
    n->metrics = metrics_new();
    n->commits = metrics_histogram(
        n->metrics, "merlion_commit_seconds",
        "Time from a write request on this node until it is committed by a majority and applied", NULL, NULL, 0);
    process_metrics(n->metrics);
    n->services.pairing = pairing_new(&n->services, &n->loop, n->metrics, &n->health_report);
    acme_shared_register(&n->services);
    n->moves = move_service_new(&n->services, n->config);
    n->services.parsers = parsers_new(n->metrics);
    parser_sessions_start(n->services.parsers);
    n->services.calendar = calendar_service_new(n->services.parsers);
    scheduling_init(&n->services, n->metrics, &n->limits, n->config->hostname);
    http_server_open(n);
    if ((r = data_open(n, e)) || (r = node_services_open(n, e)) || (r = workers_open(n)) || (r = http_start(n, e)))
        return r;
    n->readiness =
        readiness_new(&(struct readiness_host){&n->services, c, &n->loop, n->listeners, n->tls, node_limits_change, n});
    n->services.read_only.control = read_only_new(&n->services, &n->loop.queue, n->metrics, n->config->data);
    n->services.ways = ways_new(&n->services, c, &n->loop, listeners_proxy_watch(n->listeners), n->metrics);
    n->probe = probe_new(&n->services, c, n->tls, &n->loop, n->metrics);
    n->uptime = uptime_new(&n->services, c->data, n->probe, n->health_report, n->questions);
    n->alerts = alerts_new(&n->services, &n->loop, c, n->questions, n->metrics);
    n->services.cold_index = cold_index_open(&n->services, c->data, c->disk_reserve, n->metrics);
    n->services.given_up = replication_given_up(c->data);
    if (n->services.given_up)
        fenced_start(n);
    n->watchdog = watchdog_new(&(struct watchdog_config){c->data, c->disk_timeout_s, disk_timed_out});
    n->indexer = indexer_open(&n->services, n->index_peers, c->disk_reserve, n->metrics);
    n->checker = c->check_interval_s || n->check_deferred ? checker_new(fatal, n) : NULL;
    n->janitor = janitor_new(&n->services, n->checker, c->data, c->disk_reserve);
    n->repacker = repacker_new(c, n->checker);
    n->restarter = restarter_new(&n->services, c);
    n->jobs = jobs_new(&n->loop);
    n->imports = imports_new(&n->loop, &n->services, c->message_size_max);
    node_jobs_start(n);
    if (!n->services.given_up && replication_is_member(c->data) && (r = become_member(n, e)))
        return start_failed(n, r);
    timers_start(n);
    scratch_clean(c->data);
    const struct admin_host host = {.services = &n->services,
                                    .jobs = n->jobs,
                                    .imports = n->imports,
                                    .loop = &n->loop,
                                    .config = c,
                                    .node = n,
                                    .become_member = become_member,
                                    .drain = drain_asked,
                                    .undrain = undrain_asked,
                                    .questions = n->questions,
                                    .health_report = n->health_report,
                                    .probe = n->probe,
                                    .alerts = n->alerts,
                                    .readiness = n->readiness,
                                    .pool_watch = n->pool_watch,
                                    .gate = &n->gate,
                                    .tls = n->tls};
    n->admin_host = host;
    questions_answerer_set(n->questions, QUESTION_DRAIN, admin_drain_answer, &n->admin_host);
    r = admin_listen(&host, c->admin_socket, &n->admin, e);
    if (r == 0)
        log_event(LOG_INFO, "started", LOG_S("version", MERLION_VERSION), LOG_S("data", c->data),
                  LOG_S("cluster", n->services.replication ? "member"
                                   : n->services.given_up  ? "none any more"
                                                           : "none yet"));
    return r;
}

bool node_run(struct node *n)
{
    loop_run(&n->loop);
    log_event(LOG_INFO, "stopped");
    return n->restarts;
}

void node_free(struct node **np)
{
    struct node *n = PTR_TAKE(*np);
    loop_close(&n->loop);
    background_free(&n->background);
    repacker_free(&n->repacker);
    questions_free(&n->questions);
    crash_sync_free(&n->crash_sync);
    disk_usage_free(&n->disk_usage);
    index_peers_free(&n->index_peers);
    cold_index_sync_free(&n->cold_index_sync);
    trace_free(&n->services.trace);
    texts_close(&n->services.texts);
    attached_close(&n->services.attached);
    cold_index_close(&n->services.cold_index);
    scheduling_close(&n->services);
    calendar_service_free(&n->services.calendar);
    parser_sessions_stop();
    parsers_free(&n->services.parsers);
    jobs_free(&n->jobs);
    imports_free(&n->imports);
    tiering_free(&n->services);
    directory_sync_free(&n->directory_sync);
    storage_monitor_free(&n->storage_monitor);
    probe_free(&n->probe);
    readiness_free(&n->readiness);
    read_only_free(&n->services.read_only.control);
    ways_free(&n->services.ways);
    alerts_free(&n->alerts);
    uptime_free(&n->uptime);
    http_server_free(&n->http_server);
    dav_server_free(&n->dav);
    jmap_server_free(&n->jmap);
    move_service_free(&n->moves);
    pairing_free(&n->services.pairing);
    health_report_free(&n->health_report);
    served_free(&n->served);
    health_close(&n->health);
    tls_free(&n->tls);
    oidc_service_free(&n->services.oidc);
    metrics_free(&n->metrics);
    node_services_close(n);
    blob_close(&n->services.blobs);
    store_close(&n->services.store);
    close(n->lock_fd);
    mem_free(n);
}
