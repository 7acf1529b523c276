/* Detection of a slow node: it compares its own disk, CPU and links with what the others report. Core thread.
 *
 * It has a cause if a majority of the voters, not counting this node, is much faster. Being in reserve (replication/health.h) counts
 * as one. serving_decide says what follows from it. */
#include "replication/core/membership.h"

#include "base/clock.h"
#include "base/numbers.h"
#include "replication/condition.h"

enum {
    DISK_FLOOR_MS = 250,
    CPU_FLOOR_MS = 100,
    TIMES_SLOWER = 5,
    DISK_SHOWN_MS = 500, /* a disk that is this slow is a problem even if all are */
    STALL_MS = 3000,     /* counts at once, without waiting for more samples */
    SAMPLES_OLD_MS = 10000,
    BODY_LINK_GRACE_MS = 8000, /* after the control link came up */
    LEADER_LINK_MS = 15000,    /* gives a badly connected leader time to hand over */
    BETTER_LEADER_MS = 5000,
    BLOCKED_MS = 1000,  /* a beat this late may find the others' reports and offers expired */
    CATCH_UP_MS = 3000, /* until they have all arrived again */
    NEEDED_BEATS = 3,   /* after an election, the others need a moment to open their listeners and report it */
};

static const char *const cause_names[SLOW_CAUSES] = {"none", "disk", "cpu", "link", "reserve"};

/* ---- the disk ---- */

int64_t replication_disk_wait_ms(struct replication *r)
{
    int64_t ms = atomic_load(&r->slow.spaceless) ? 0 : io_timer_pending_ms(&r->guard.writes);
    ms = i64_max(ms, io_timer_pending_ms(&r->guard.votes));
    ms = i64_max(ms, io_timer_pending_ms(&r->guard.flusher.timer));
    ms = i64_max(ms, io_timer_pending_ms(blob_sync_timer(r->blobs)));
    return i64_max(ms, io_timer_pending_ms(&r->slow.probe));
}

struct io_timer *replication_disk_probe_timer(struct replication *r)
{
    return &r->slow.probe;
}

bool replication_disk_doubted(struct replication *r)
{
    return atomic_load(&r->slow.doubted);
}

static void disk_sample(struct replication *r, int64_t now)
{
    struct slow *s = &r->slow;
    int64_t ms = io_timer_take(&r->guard.writes);
    if (atomic_load(&s->spaceless))
        ms = -1;
    ms = i64_max(ms, io_timer_take(&r->guard.votes));
    ms = i64_max(ms, io_timer_take(&r->guard.flusher.timer));
    ms = i64_max(ms, io_timer_take(blob_sync_timer(r->blobs)));
    ms = i64_max(ms, io_timer_take(&s->probe));
    if (ms >= 0) {
        latency_add(&s->disk, ms);
        s->sampled_ms = now;
    } else if (now - s->sampled_ms >= SAMPLES_OLD_MS) {
        s->disk = (struct latency_window){{0}};
    }
    /* Seen at two beats, so that a write which was in progress while the whole process was paused does not count. */
    int64_t waited = replication_disk_wait_ms(r);
    s->stalled_ms = s->waited_ms > 0 && waited >= STALL_MS ? waited : 0;
    s->waited_ms = waited >= STALL_MS / 2 ? waited : 0;
}

static bool doubts_disk(const struct replication *r)
{
    return latency_worst(&r->slow.disk) >= DISK_FLOOR_MS / 2;
}

int64_t slow_disks_ms(const struct replication *r)
{
    int64_t ms = latency_worst(&r->slow.disk);
    int64_t now = clock_steady_ms();
    for (unsigned i = 0; i < r->n_peers; i++)
        if (r->peers[i]->role == RAFT_VOTER && report_is_fresh(r->peers[i], now))
            ms = i64_max(ms, r->peers[i]->health.report.disk_ms);
    return ms;
}

/* ---- links ---- */

bool slow_link_is_slow(const struct peer *p, int64_t now)
{
    return p->health.link.slow && now - p->heard_ms < SAMPLES_OLD_MS;
}

/* Only the receiver can tell a narrow link from a stalled one, so that is left to a standby. */
bool slow_body_link_is_stalled(struct replication *r, const struct peer *p, int64_t now)
{
    return p->up && p->role == RAFT_VOTER && p->health.linked_ms != 0 &&
           now - p->health.linked_ms >= BODY_LINK_GRACE_MS && bulk_is_stalled(r->bulk, p->id);
}

static bool link_is_bad(struct replication *r, const struct peer *p, int64_t now)
{
    return slow_link_is_slow(p, now) || slow_body_link_is_stalled(r, p, now);
}

/* Links that are down, and not slow, are the business of Raft and of the quorum timeout. */
static bool links_judge(struct replication *r, int64_t now)
{
    struct slow *s = &r->slow;
    unsigned bad = 0;
    s->good_links = 0;
    for (unsigned i = 0; i < r->n_peers; i++) {
        const struct peer *p = r->peers[i];
        if (p->role != RAFT_VOTER)
            continue;
        bad += link_is_bad(r, p, now);
        s->good_links += p->up && !link_is_bad(r, p, now);
    }
    const struct peer *leader = core_peer(r, core_leader(r));
    bool leader_bad = leader && link_is_bad(r, leader, now);
    if (!leader_bad || s->leader_link_ms == 0)
        s->leader_link_ms = leader_bad ? now : 0;
    bool cut_off = bad >= core_majority(r) && s->good_links + core_is_voter(r, r->identity.node_id) < core_majority(r);
    return cut_off || (leader_bad && now - s->leader_link_ms >= LEADER_LINK_MS);
}

bool slow_is_well_connected(const struct replication *r, const struct peer *p, int64_t now)
{
    return !report_is_fresh(p, now) || p->health.report.good_links >= r->slow.good_links;
}

uint64_t slow_better_leader(struct replication *r, int64_t now)
{
    struct slow *s = &r->slow;
    const struct peer *best = NULL;
    for (unsigned i = 0; i < r->n_peers; i++) {
        const struct peer *p = r->peers[i];
        unsigned least = best ? best->health.report.good_links : s->good_links;
        if (membership_heir_fit(p, now) && report_is_fresh(p, now) && p->health.report.good_links > least)
            best = p;
    }
    if (!best || s->better_ms < r->membership.led_ms)
        s->better_ms = best ? now : 0;
    return best && now - s->better_ms >= BETTER_LEADER_MS ? best->id : 0;
}

/* ---- the verdict ---- */

/* While a cause lasts the thresholds are lower, so that a latency near them does not flap. */
static bool is_slower(struct replication *r, enum slow_cause cause, int64_t own_ms, int64_t now)
{
    int64_t own = r->slow.cause == cause ? 2 * own_ms : own_ms;
    unsigned faster = 0;
    for (unsigned i = 0; i < r->n_peers; i++) {
        const struct peer *p = r->peers[i];
        int64_t theirs = cause == SLOW_DISK ? p->health.report.disk_ms : p->health.report.cpu_ms;
        faster += p->role == RAFT_VOTER && report_is_fresh(p, now) && theirs * TIMES_SLOWER <= own;
    }
    return own >= (cause == SLOW_DISK ? DISK_FLOOR_MS : CPU_FLOOR_MS) && faster >= core_majority(r);
}

static enum slow_cause cause_find(struct replication *r, int64_t now)
{
    struct slow *s = &r->slow;
    bool links = links_judge(r, now);
    if (s->stalled_ms == 0 && is_slower(r, SLOW_CPU, latency_sustained(&s->cpu), now)) /* which delays syncs too */
        return SLOW_CPU;
    if (is_slower(r, SLOW_DISK, i64_max(latency_sustained(&s->disk), s->stalled_ms), now))
        return SLOW_DISK;
    return links ? SLOW_LINK : SLOW_NONE;
}

/* A node in reserve has not opened its listeners, so it is asked for what it could offer. */
static struct serving_decision serving_now(struct replication *r, int64_t now, unsigned *could_r)
{
    struct serving_view c;
    serving_view_collect(r, now, &c);
    const bool is_full = r->disk_full || r->state_full || atomic_load(&r->others_full) || r->zone_rule.away;
    if (replication_in_reserve(r)) {
        c.members[0].offer.duties = r->c.no_clients ? 0 : is_full ? 1U << DUTY_READ : DUTIES_CLIENTS;
        c.members[0].speed |= GRADE_RESERVE;
    }
    *could_r = c.members[0].offer.duties;
    return serving_decide(&c, 0);
}

void replication_reserve_set(struct replication *r, bool in_reserve)
{
    if (r)
        atomic_store(&r->slow.in_reserve, in_reserve);
}

bool replication_in_reserve(struct replication *r)
{
    return r && atomic_load(&r->slow.in_reserve);
}

static void verdict_update(struct replication *r, int64_t now)
{
    struct slow *s = &r->slow;
    unsigned could;
    if (s->cause == SLOW_NONE || s->cause == SLOW_RESERVE)
        s->cause = replication_in_reserve(r) ? SLOW_RESERVE : SLOW_NONE;
    const struct serving_decision own = serving_now(r, now, &could);
    const bool unfit = own.is_outpaced && (!could || own.duties != could);
    s->is_outpaced = own.is_outpaced;
    s->kept = own.duties & DUTIES_CLIENTS;
    if (unfit && !s->unfit && s->cause != SLOW_RESERVE)
        log_event(LOG_WARN, "node is slow: leaving service", LOG_S("cause", cause_names[s->cause]),
                  LOG_U("disk_ms", latency_worst(&s->disk)), LOG_U("cpu_ms", latency_worst(&s->cpu)),
                  LOG_U("good_links", s->good_links));
    else if (!unfit && s->unfit)
        log_event(LOG_INFO, "node returns to service");
    s->unfit = unfit;
    const bool needed = replication_in_reserve(r) && core_leader(r) != 0 && (!own.is_outpaced || s->kept);
    s->needed_beats = needed ? s->needed_beats + 1 : 0;
    if (s->needed_beats == NEEDED_BEATS) {
        log_event(LOG_WARN, "the cluster needs this node: serving before the integrity check has ended");
        replication_reserve_set(r, false);
        s->cause = s->cause == SLOW_RESERVE ? SLOW_NONE : s->cause;
    }
}

static void doubts_update(struct replication *r, int64_t now)
{
    bool doubted = doubts_disk(r);
    for (unsigned i = 0; i < r->n_peers; i++)
        doubted = doubted || (report_is_fresh(r->peers[i], now) && r->peers[i]->health.report.doubts_disk);
    atomic_store(&r->slow.doubted, doubted);
}

static void stall_log(struct slow *s)
{
    bool stalled = s->stalled_ms >= DISK_STALLED_MS;
    if (stalled != s->stall_logged)
        log_event(stalled ? LOG_ERROR : LOG_INFO, stalled ? "disk stalled" : "disk responds again");
    s->stall_logged = stalled;
}

void slow_beat(struct replication *r, int64_t now, int64_t late_ms)
{
    struct slow *s = &r->slow;
    latency_add(&s->cpu, late_ms);
    disk_sample(r, now);
    stall_log(s);
    doubts_update(r, now);
    enum slow_cause found = cause_find(r, now);
    if (late_ms >= BLOCKED_MS)
        s->woke_ms = now;
    if (s->unfit && s->cause != SLOW_RESERVE && now - s->woke_ms < CATCH_UP_MS)
        return; /* it would find no better node only because it has not been listening */
    if (!hysteresis_update(&s->hold, found != SLOW_NONE, now) || found != SLOW_NONE)
        s->cause = found;
    verdict_update(r, now);
}

void slow_report(struct replication *r, struct report *out)
{
    const struct slow *s = &r->slow;
    out->serves = status_is_listening(r) && !atomic_load(&r->draining);
    out->doubts_disk = doubts_disk(r);
    out->cause = (uint8_t)s->cause;
    out->good_links = (uint8_t)s->good_links;
    out->disk_ms = latency_worst(&s->disk);
    out->cpu_ms = latency_worst(&s->cpu);
    out->stalled_ms = s->stalled_ms < UINT32_MAX ? (uint32_t)s->stalled_ms : UINT32_MAX;
}

/* ---- problems ---- */

static void link_problems(struct replication *r, const struct peer *p, int64_t now, struct conditions *out)
{
    bool peer_is_slow = report_is_fresh(p, now) && p->health.report.cause == SLOW_CPU;
    const struct link_meter *m = &p->health.link;
    if (slow_link_is_slow(p, now) && !peer_is_slow && r->slow.cause != SLOW_CPU)
        condition_add(out, CONDITION_SLOW_LINK,
                      "its link to %s is slow or loses packets: %d of the last 32 probes were late or lost, and "
                      "the usual round trip is %.0f ms",
                      p->name, __builtin_popcount(m->late), m->usual_ms);
    else if (slow_body_link_is_stalled(r, p, now))
        condition_add(out, CONDITION_BODY_LINK_STALLED,
                      "its link for message bodies to %s is stalled: the peer port works, but the port after it "
                      "passes no full-sized packets",
                      p->name);
}

void slow_reported_problems(const struct peer *p, int64_t now, struct conditions *out)
{
    const struct report *report = &p->health.report;
    if (!report_is_fresh(p, now))
        return;
    if (report->cause == SLOW_DISK)
        condition_add(out, CONDITION_SLOW_DISK, "its disk is slow: a sync takes %u ms", report->disk_ms);
    else if (report->cause == SLOW_CPU)
        condition_add(out, CONDITION_SLOW_CPU, "it gets too little CPU time: its threads wake %u ms late",
                      report->cpu_ms);
}

void slow_problems(struct replication *r, struct conditions *out)
{
    const struct slow *s = &r->slow;
    const char *service = !s->is_outpaced ? ""
                          : s->kept       ? ", but it keeps the clients that no better node can take"
                          : s->unfit      ? ", so it has left service"
                                          : "";
    int64_t now = clock_steady_ms();
    uint32_t disk_ms = latency_sustained(&s->disk);
    if (s->stalled_ms >= DISK_STALLED_MS)
        condition_add(out, CONDITION_DISK_STALLED, "its disk is stalled: no write has completed for %lld s",
                      (long long)s->stalled_ms / 1000);
    else if (s->cause == SLOW_DISK && disk_ms < DISK_FLOOR_MS / 2)
        condition_add(out, CONDITION_SLOW_DISK, "its disk was slow until a moment ago%s", service);
    else if (s->cause == SLOW_DISK || (s->cause != SLOW_CPU && disk_ms >= DISK_SHOWN_MS))
        condition_add(out, CONDITION_SLOW_DISK, "its disk is slow%s: a sync takes %u ms", service, disk_ms);
    if (s->cause == SLOW_CPU)
        condition_add(out, CONDITION_SLOW_CPU, "it gets too little CPU time%s: its threads wake %u ms late", service,
                      latency_worst(&s->cpu));
    size_t before = out->n;
    for (unsigned i = 0; i < r->n_peers; i++)
        if (peer_is_replica(r->peers[i]))
            link_problems(r, r->peers[i], now, out);
    if (s->cause == SLOW_LINK && out->n == before)
        condition_add(out, CONDITION_SLOW_LINK, "its links were slow until a moment ago%s", service);
}
