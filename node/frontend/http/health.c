#include "node/frontend/http/health.h"

#include "base/clock.h"
#include "base/json.h"
#include "node/core/cluster/health_report.h"
#include "node/frontend/http/health_metrics.h"
#include "node/frontend/listener/proxy_watch.h"
#include "node/transport/relay/relay.h"
#include "node/core/runtime/recent.h"

enum { METRICS_MS = 25, METRICS_AT_ONCE = 4 }; /* made so often, and so many in a row */

static void healthz(void *, struct http_reply *reply)
{
    buf_append_str(&reply->body, "alive\n");
}

/* 404 tells balancers, as they have it, to let sessions end and to begin none; 503, to use another node. */
static void readiness_reply(const struct health *h, const char *why_not, struct http_reply *reply)
{
    relay_note_health_check(h->services->relay, reply->client);
    proxy_watch_health_check(h->proxy_watch, reply->client);
    reply->status = h->draining ? 404 : why_not ? 503 : 200;
    buf_printf(&reply->body, "%s\n", why_not ? why_not : "ready");
}

static void readyz(void *arg, struct http_reply *reply)
{
    const struct health *h = arg;
    readiness_reply(h, h->not_ready, reply);
}

static void readyz_read(void *arg, struct http_reply *reply)
{
    const struct health *h = arg;
    readiness_reply(h, h->not_read_ready, reply);
}

/* A ready node passes too, so that load balancers show no failed check in a healthy cluster. */
static void readyz_read_only(void *arg, struct http_reply *reply)
{
    const struct health *h = arg;
    const bool is_read_only = services_read_only(h->services) != READ_ONLY_OFF;
    reply->status = h->draining ? 404 : h->not_read_ready && !is_read_only ? 503 : 200;
    buf_printf(&reply->body, "%s\n",
               is_read_only        ? "read-only: no quorum"
               : h->not_read_ready ? h->not_read_ready
                                   : "ready");
}

/* For the HAProxy on this machine (ctl/balancer.c). */
static void balancer_aside(void *arg, struct http_reply *reply)
{
    const struct health *h = arg;
    reply->status = h->stands_aside ? 200 : 503;
    buf_append_str(&reply->body, h->stands_aside ? "another node should have the shared address\n"
                                                 : "this node may have the shared address\n");
}

static void metrics_measure(struct health *h)
{
    struct services *s = h->services;
    const int64_t now_ms = clock_wall_ms();
    const int64_t scrubbed_ms = h->now.scrub.completed_ms ? h->now.scrub.completed_ms : h->now.scrub.first_ms;
    blob_stats(s->blobs, &h->blobs);
    store_stats(s->store, &h->store);
    h->oldest_write_s = (double)h->now.oldest_write_ms / 1000;
    h->scrub_age_s = scrubbed_ms && scrubbed_ms < now_ms ? (double)(now_ms - scrubbed_ms) / 1000 : 0;
    h->clock_offset_s = (double)(now_ms - replication_median_ms(s->replication)) / 1000;
    h->clock_jump_s = (double)replication_clock_jump_ms(s->replication) / 1000;
    h->in_flight = budget_used(s->budget);
    h->has_chores = services_have_chores(s);
    h->memory_full = atomic_load(&s->memory_full);
}

/* It costs some milliseconds, which new mail connections wait for, too: who asks on and on gets what is a moment old. */
static void metrics_route(void *arg, struct http_reply *reply)
{
    struct health *h = arg;
    int64_t now = clock_steady_ms();
    reply->content_type = "text/plain; version=0.0.4; charset=utf-8";
    if (h->paid_ms < now - METRICS_AT_ONCE * METRICS_MS)
        h->paid_ms = now - METRICS_AT_ONCE * METRICS_MS;
    if (h->paid_ms + METRICS_MS <= now) {
        h->paid_ms += METRICS_MS;
        metrics_measure(h);
        buf_clear(&h->text);
        metrics_write(h->metrics, &h->text);
    }
    buf_append_slice(&reply->body, buf_slice(&h->text));
}

static void status_route(void *arg, struct http_reply *reply)
{
    const struct health *h = arg;
    reply->content_type = "application/json";
    reply->fields = "Cross-Origin-Resource-Policy: same-origin\r\n";
    json_append(&reply->body, health_report_get(h->report), JSON_COMPACT);
}

void health_close(struct health *h)
{
    buf_close(&h->text);
}

/* Why a node that serves reads refuses mail; NULL: it does not. merlion-setup recognizes these by the words "new mail". */
static const char *full_reason(const struct health *h)
{
    if (h->replication.disk_stalled)
        return "the disk is stalled: new mail waits";
    if (replication_zone_refuses(h->services->replication))
        return "no second zone can store new mail (acknowledge.zones)";
    if (h->now.others_full)
        return "no node accepts new mail, because too few have free disk space";
    if (h->now.disk_full)
        return "disk full: other nodes accept new mail";
    if (h->now.state_full)
        return "metadata size limit reached (state_max_mb): new mail is refused";
    return atomic_load(&h->services->memory_full) ? "memory limit reached (memory_mb): new mail is refused" : NULL;
}

/* Mere slowness is among left_reads and left_writes. */
static const char *slow_reason(const struct replication_health *h)
{
    if (h->unresponsive)
        return "slow: replication is blocked, probably by the disk";
    return h->unfit && h->cause == SLOW_RESERVE ? "checking its data after a crash: other nodes serve clients" : NULL;
}

/* A node that has just started or joined has not heard from the leader yet. That says nothing about the quorum. */
static const char *leaderless_reason(const struct health *h)
{
    enum { FIRST_CONTACT_MS = 15000 };
    bool is_early = !h->had_leader && clock_steady_ms() - h->member_ms < FIRST_CONTACT_MS;
    return is_early ? "no leader is known yet: contacting the other nodes" : "no leader is known: no quorum";
}

void health_set(struct health *h, bool member, const struct replication_now *now, bool serving, bool draining)
{
    if (!h->services) /* without [http] nobody asks */
        return;
    h->now = *now;
    replication_health(h->services->replication, &h->replication);
    const char *slow = slow_reason(&h->replication);
    h->draining = member && draining;
    h->had_leader |= member && now->has_leader;
    if (member && !h->member_ms)
        h->member_ms = clock_steady_ms();
    /* Otherwise a load balancer would end the sessions of every node during an election. */
    bool rides_out = h->could_read && h->replication.expects_leader;
    h->not_read_ready = !member               ? h->services->given_up ? REPLICATION_FENCED : "belongs to no cluster"
                        : draining            ? "draining"
                        : now->healing        ? "healing: rebuilding the corrupt metadata store"
                        : now->syncing        ? "syncing metadata from a peer"
                        : now->refused        ? "rejected by the cluster: see this node's log for the reason"
                        : h->upgrade_waits    ? h->upgrade_waits
                        : h->all_workers_hung ? "no worker thread answers"
                        : slow                ? slow
                        : now->stuck          ? "disk full: cannot apply changes from other nodes"
                        : !now->has_leader && !rides_out ? leaderless_reason(h)
                        : !now->writable && !rides_out
                            ? "no contact with the leader (or, on the leader, with a majority): writes would fail"
                        : !serving    ? "not serving yet"
                        : !h->clients ? "serves no clients (clients = no)"
                                      : NULL;
    h->not_ready = h->not_read_ready ? h->not_read_ready : full_reason(h);
    h->could_read = !h->not_read_ready;
    h->could_write = !h->not_ready;
    h->not_read_ready = h->could_read ? h->left_reads : h->not_read_ready;
    h->not_ready = h->could_write ? h->left_writes : h->not_ready;
}

static double read_double(void *arg)
{
    return *(const double *)arg;
}

static double read_unsigned(void *arg)
{
    return *(const unsigned *)arg;
}

static double read_ready(void *arg)
{
    return *(const char **)arg == NULL;
}

static double read_cache(void *arg)
{
    return (double)recent_bytes(arg);
}

void health_init(struct health *h, struct metrics *m, struct services *s, bool clients)
{
    *h = (struct health){
        .metrics = m, .services = s, .clients = clients, .not_ready = "starting", .not_read_ready = "starting"};
    h->routes[0] = (struct http_route){"/healthz", healthz, h};
    h->routes[1] = (struct http_route){"/readyz", readyz, h};
    h->routes[2] = (struct http_route){"/metrics", metrics_route, h};
    h->routes[3] = (struct http_route){"/readyz/read", readyz_read, h};
    h->routes[4] = (struct http_route){"/balancer/aside", balancer_aside, h};
    h->routes[5] = (struct http_route){"/readyz/read-only", readyz_read_only, h};
    h->routes[6] = (struct http_route){"/status.json", status_route, h};
    const struct {
        const char *name, *help;
        uint64_t *field;
    } numbers[] = {
        {"merlion_raft_term", "Current Raft term", &h->now.term},
        {"merlion_raft_commit_index", "Highest committed Raft log index known to this node", &h->now.commit},
        {"merlion_raft_applied_index", "Highest Raft log index applied on this node", &h->now.applied},
        {"merlion_bodies_missing", "Message bodies that are referenced but not yet stored on this node",
         &h->now.missing},
        {"merlion_bodies_lost", "Missing message bodies that no reachable member has", &h->now.lost},
        {"merlion_scrub_checked_bodies", "Message bodies checked in the current scrub pass", &h->now.scrub.checked},
        {"merlion_scrub_pass_bodies", "Message bodies in the current scrub pass; 0 between passes",
         &h->now.scrub.total},
        {"merlion_proposals_total", "Commands proposed through this node", &h->now.proposals},
        {"merlion_raft_entries_total", "Raft log entries created by this node as leader", &h->now.entries},
        {"merlion_forwards_total", "Commands forwarded to the leader", &h->now.forwards},
        {"merlion_elections_total", "Leader changes seen by this node", &h->now.elections},
        {"merlion_read_barriers_total", "Linearizable reads confirmed", &h->now.read_barriers},
        {"merlion_state_transfers_total", "Metadata transfers received from peers", &h->now.transfers},
        {"merlion_blob_bodies", "Message bodies in the blob log", &h->blobs.bodies},
        {"merlion_blob_bytes", "Bytes in the blob log", &h->blobs.bytes},
        {"merlion_blob_segments", "Segment files in the blob log", &h->blobs.segments},
        {"merlion_blob_appends_total", "Message bodies appended to the blob log", &h->blobs.appends},
        {"merlion_blob_syncs_total", "Disk syncs of the blob log", &h->blobs.syncs},
        {"merlion_blob_corrupt_total", "Corrupt message bodies detected", &h->blobs.corrupt},
        {"merlion_disk_free_bytes", "Free space on the file system of the data directory", &h->blobs.free_bytes},
        {"merlion_accounts", "Accounts in the cluster", &h->store.accounts},
        {"merlion_users_stopped", "Users who can log in but whose sending is suspended", &h->store.stopped_users},
        {"merlion_mailboxes", "Mailboxes in the cluster", &h->store.mailboxes},
        {"merlion_messages", "Messages in the cluster's mailboxes", &h->store.messages},
        {"merlion_state_bytes", "Size of the metadata store, which excludes message bodies", &h->store.used},
    };
    for (size_t i = 0; i < sizeof numbers / sizeof numbers[0]; i++)
        (strstr(numbers[i].name, "_total") ? metrics_counter_read : metrics_gauge)(
            m, numbers[i].name, numbers[i].help, NULL, metrics_read_u64, numbers[i].field);
    metrics_gauge(m, "merlion_raft_oldest_write_seconds", "Age of the oldest pending write to the Raft log", NULL,
                  read_double, &h->oldest_write_s);
    metrics_gauge(m, "merlion_scrub_age_seconds", "Time since the last complete scrub pass, or since the first began",
                  NULL, read_double, &h->scrub_age_s);
    metrics_gauge(m, "merlion_voters", "Voting members of the cluster", NULL, read_unsigned, &h->now.voters);
    metrics_gauge(m, "merlion_voters_reachable", "Voters that this node is connected to, including itself", NULL,
                  read_unsigned, &h->now.voters_reachable);
    metrics_gauge(m, "merlion_clock_offset_seconds", "This node's clock minus the median of the members' clocks", NULL,
                  read_double, &h->clock_offset_s);
    metrics_gauge(m, "merlion_clock_jump_seconds",
                  "A jump of the members' clocks that is neither corrected nor confirmed; 0 if there is none", NULL,
                  read_double, &h->clock_jump_s);
    metrics_gauge(m, "merlion_ready", "1 when /readyz reports ready: clients are served and writes succeed", NULL,
                  read_ready, &h->not_ready);
    metrics_gauge(m, "merlion_read_ready", "1 when /readyz/read reports ready: logins, reads and deletions succeed",
                  NULL, read_ready, &h->not_read_ready);
    metrics_gauge(m, "merlion_serves_clients", "0 on a node with clients = no, which is never ready", NULL,
                  metrics_read_bool, &h->clients);
    metrics_gauge(m, "merlion_workers_hung", "Worker threads that do not answer, and get no new clients", NULL,
                  read_unsigned, &h->workers_hung);
    health_metrics_add(m, &h->replication);
    metrics_gauge(m, "merlion_leader", "1 on the Raft leader", NULL, metrics_read_bool, &h->now.is_leader);
    metrics_gauge(m, "merlion_has_leader", "1 when a leader is known", NULL, metrics_read_bool, &h->now.has_leader);
    metrics_gauge(m, "merlion_syncing", "1 while this node copies the metadata store from a peer", NULL,
                  metrics_read_bool, &h->now.syncing);
    metrics_gauge(m, "merlion_disk_full", "1 while new mail is rejected for lack of disk space", NULL,
                  metrics_read_bool, &h->now.disk_full);
    metrics_gauge(m, "merlion_state_full",
                  "1 while new mail is rejected because the metadata store is at its size limit", NULL,
                  metrics_read_bool, &h->now.state_full);
    metrics_gauge(m, "merlion_upkeep_pending", "1 while background cleanup of deleted data is pending", NULL,
                  metrics_read_bool, &h->has_chores);
    metrics_gauge(m, "merlion_memory_full", "1 while new mail is rejected for lack of memory", NULL, metrics_read_bool,
                  &h->memory_full);
    metrics_gauge(m, "merlion_in_flight_bytes", "Memory used by incoming messages, complete or partial", NULL,
                  metrics_read_u64, &h->in_flight);
    const char *help = "Memory used by the caches of pieces of large messages, of headers and of sort orders";
    metrics_gauge(m, "merlion_cache_bytes", help, "cache=\"pieces\"", read_cache, s->recent);
    metrics_gauge(m, "merlion_cache_bytes", help, "cache=\"headers\"", read_cache, s->fronts);
    metrics_gauge(m, "merlion_cache_bytes", help, "cache=\"orders\"", read_cache, s->orders);
}
