/* Health reports and link probes between all members. Core thread.
 *
 * At each beat a node measures itself, judges itself (slow.c) and the zones (zone_rule.c, lag.c), tells every peer, and publishes
 * the result for other threads. A probe is a ping that needs a full-sized packet. Only one is under way to each peer, so a link that
 * is simply down loses one probe, and does not count as slow when it returns. */
#include "replication/core/membership.h"

#include "base/clock.h"

enum {
    PROBE_TIMEOUT_MS = 10000,
    UNRESPONSIVE_MS = 3000,
    DISTANT_MS = 50,          /* round trip */
    DISTANT_PENDING_MS = 300, /* a probe that is still under way */
};

struct probe {
    struct replication *r;
    uint64_t peer;
};

bool report_is_fresh(const struct peer *p, int64_t now)
{
    return p->health.report_ms != 0 && now - p->health.report_ms < REPORT_FRESH_MS;
}

bool peer_is_distant_standby(const struct peer *p, int64_t now)
{
    const struct peer_health_state *h = &p->health;
    return p->role == RAFT_STANDBY &&
           (h->link.low_ms >= DISTANT_MS || (h->probe_ms != 0 && now - h->probe_ms >= DISTANT_PENDING_MS));
}

/* ---- probes ---- */

static void probe_answered(void *arg, int status, struct slice)
{
    struct probe *probe = arg;
    struct peer *p = core_peer(probe->r, probe->peer);
    mem_free(probe);
    if (!p || p->health.probe_ms == 0)
        return;
    link_meter_add(&p->health.link, status == 0 ? clock_steady_ms() - p->health.probe_ms : LINK_PROBE_LOST);
    p->health.probe_ms = 0;
}

static void probe_send(struct replication *r, struct peer *p, struct link *l, int64_t now)
{
    if (p->health.probe_ms != 0)
        return;
    struct probe *probe = mem_alloc(sizeof *probe);
    *probe = (struct probe){r, p->id};
    if (link_probe(l, PROBE_TIMEOUT_MS, probe_answered, probe) == 0)
        p->health.probe_ms = now;
    else
        mem_free(probe);
}

/* ---- reports ---- */

static void report_send(struct replication *r, const struct peer *p, struct link *l)
{
    struct report own = {.syncing = r->syncing,
                         .no_lead = r->c.no_lead || core_awaits_upgrade(r),
                         .leads = core_is_leader(r),
                         .zone_away = r->zone_rule.away,
                         .zone_index = r->zone_rule.index};
    struct lag lag = lag_of_peer(r, p, clock_steady_ms());
    AUTO_BUF b = {};
    own.lag_ms = (uint64_t)lag.ms;
    own.lag_bytes = lag.bytes;
    slow_report(r, &own);
    lag_report(r, &own);
    report_encode(&own, &b);
    link_send(l, LINK_REPORT, buf_slice(&b), (struct slice){NULL, 0});
}

void reports_send(struct replication *r)
{
    for (unsigned i = 0; i < r->n_peers; i++) {
        struct link *l = core_link(r, r->peers[i]->id);
        if (l)
            report_send(r, r->peers[i], l);
    }
}

void reports_peer_up(struct replication *r, struct peer *p, struct link *l, uint64_t incarnation)
{
    if (incarnation != p->health.incarnation) { /* the probes that its restart lost say nothing about the link */
        p->health.link.late = 0;
        p->health.link.slow = false;
        p->health.linked_ms = 0;
    }
    p->health.incarnation = incarnation;
    report_send(r, p, l);
}

void report_heard(struct replication *r, struct peer *p, struct slice payload)
{
    struct report report;
    if (report_decode(payload, &report) != 0)
        return;
    p->health.report = report;
    p->health.report_ms = clock_steady_ms();
    if (report.leads && p->id == core_leader(r))
        zone_rule_told(r, report.zone_index, report.zone_away);
}

/* ---- the input of serving_decide ---- */

static uint32_t speed_of(unsigned cause, bool is_stalled)
{
    return cause == SLOW_NONE ? 0 : is_stalled ? GRADE_STALLED : cause == SLOW_RESERVE ? GRADE_RESERVE : GRADE_SLOW;
}

/* The offer stands in until the peer's own has arrived. */
struct serving_member serving_member_of_peer(const struct peer *p, int64_t now)
{
    const struct report *report = &p->health.report;
    const struct peer_status *s = &p->status;
    const bool works = report_is_fresh(p, now) && !report->syncing && report->stalled_ms == 0;
    return (struct serving_member){.id = p->id,
                                   .offer.duties = works && report->serves ? DUTIES_ALL : 0,
                                   .speed = speed_of(report->cause, report->stalled_ms != 0),
                                   .disk = s->disk_full    ? DISK_FULL
                                           : s->disk_short ? DISK_SHORT
                                                           : DISK_AMPLE,
                                   .votes = p->role == RAFT_VOTER,
                                   .keeps_up = works && report->cause == SLOW_NONE,
                                   .declines_lead = !membership_status_is_fresh(p, now) || s->syncing || s->draining ||
                                                    report->no_lead || report->stalled_ms != 0};
}

/* Under now_lock. Takes the offers from the reports, also from that of a member that is not yet among r->peers. */
static void offers_fill(const struct replication *r, struct serving_view *c)
{
    const struct report_exchange *x = &r->exchange;
    c->is_balanced = x->is_balanced;
    c->members[0].has_offered = x->own[PART_OFFER];
    if (x->own[PART_OFFER])
        c->members[0].offer = offer_read(bytes_slice(x->own[PART_OFFER]));
    for (unsigned slot = 0; slot < REPLICATION_MEMBERS_MAX; slot++) {
        const struct report_part *part = &x->others[slot][PART_OFFER];
        const unsigned i = serving_member_find(c, part->member);
        if (!part->bytes || i > REPLICATION_MEMBERS_MAX)
            continue;
        struct serving_member *m = &c->members[i];
        c->n += i == c->n;
        m->id = part->member;
        m->has_offered = report_part_is_fresh(part);
        m->offer = m->has_offered ? offer_read(bytes_slice(part->bytes)) : (struct offer){};
    }
}

void serving_view_collect(struct replication *r, int64_t now, struct serving_view *c)
{
    *c = (struct serving_view){.n = 1, .voters = core_voters(r)};
    c->members[0] =
        (struct serving_member){.id = r->identity.node_id,
                                .offer.duties = DUTIES_ALL,
                                .speed = speed_of(r->slow.cause, r->slow.stalled_ms != 0),
                                .disk = r->disk_level,
                                .votes = core_is_voter(r, r->identity.node_id),
                                .keeps_up = r->slow.cause == SLOW_NONE && !r->syncing,
                                .declines_lead = r->c.no_lead || core_awaits_upgrade(r) || core_is_out_of_service(r)};
    for (unsigned i = 0; i < r->n_peers && i < REPLICATION_MEMBERS_MAX; i++)
        c->members[c->n++] = serving_member_of_peer(r->peers[i], now);
    pthread_mutex_lock(&r->now_lock);
    offers_fill(r, c);
    pthread_mutex_unlock(&r->now_lock);
}

/* ---- for other threads ---- */

static void peer_publish(struct replication *r, const struct peer *p, int64_t now, struct peer_health *out)
{
    const struct member_load *load = &p->last_status.load;
    bool unused = p->last_status_ms != 0 && load->connections == 0 && load->taken == 0 && load->sent == 0;
    *out = (struct peer_health){.id = p->id,
                                .unused_standby =
                                    p->up ? unused && peer_is_distant_standby(p, now) : p->role == RAFT_STANDBY,
                                .link_slow = slow_link_is_slow(p, now),
                                .body_link_stalled = slow_body_link_is_stalled(r, p, now),
                                .round_trip_ms = p->health.link.last_ms,
                                .lag = lag_of_peer(r, p, now)};
    memcpy(out->name, p->name, sizeof out->name);
}

static void publish(struct replication *r, int64_t now)
{
    struct replication_health h = {.cause = r->slow.cause,
                                   .unfit = r->slow.unfit,
                                   .disk_ms = latency_sustained(&r->slow.disk),
                                   .cpu_ms = latency_sustained(&r->slow.cpu),
                                   .zones = r->lag.zones,
                                   .two_zones = r->zone_rule.two_zones,
                                   .zones_wanted = r->zone_rule.wanted,
                                   .zone_away = r->zone_rule.away,
                                   .zone_degraded = r->zone_rule.degraded,
                                   .one_zone = r->lag.one_zone,
                                   .zone_lag_ms = r->lag.worst_ms};
    for (unsigned i = 0; i < r->n_peers; i++)
        if (peer_is_replica(r->peers[i]))
            peer_publish(r, r->peers[i], now, &h.peers[h.peer_n++]);
    serving_view_collect(r, now, &h.serving);
    pthread_mutex_lock(&r->now_lock);
    h.expects_leader = r->health.expects_leader; /* status_now_update */
    r->health = h;
    pthread_mutex_unlock(&r->now_lock);
}

void reports_refresh(struct replication *r)
{
    if (r->reports.due_ms == 0) /* the node is still starting */
        return;
    int64_t now = clock_steady_ms();
    lag_beat(r, now);
    publish(r, now);
}

void replication_health(struct replication *r, struct replication_health *h_r)
{
    if (!r || !r->member) {
        *h_r = (struct replication_health){.cause = SLOW_NONE};
        return;
    }
    pthread_mutex_lock(&r->now_lock);
    *h_r = r->health;
    h_r->serving.n += h_r->serving.n == 0; /* before the first beat */
    h_r->serving.members[0].id = r->identity.node_id;
    offers_fill(r, &h_r->serving);
    h_r->unresponsive = clock_steady_ms() - r->now.ms >= UNRESPONSIVE_MS;
    pthread_mutex_unlock(&r->now_lock);
    h_r->disk_stalled = replication_disk_wait_ms(r) >= DISK_STALLED_MS;
}

/* ---- the beat ---- */

static void beat(uv_timer_t *t);

static void beat_await(struct replication *r)
{
    int64_t now = clock_steady_ms();
    r->reports.due_ms = clock_beat_ms(now + REPORT_MS / 4, REPORT_MS);
    uv_update_time(&r->loop.uv);
    uv_timer_start(&r->reports.timer, beat, (uint64_t)(r->reports.due_ms - now), 0);
}

static void beat(uv_timer_t *t)
{
    struct replication *r = container_of(t, struct replication, reports.timer);
    int64_t now = clock_steady_ms();
    if (r->life == CORE_CLOSING || atomic_load(&r->failed))
        return;
    slow_beat(r, now, now - r->reports.due_ms);
    lag_beat(r, now);
    reports_send(r);
    for (unsigned i = 0; i < r->n_peers; i++) {
        struct peer *p = r->peers[i];
        struct link *l = p->in_config ? core_link(r, p->id) : NULL;
        if (!l || p->health.linked_ms == 0)
            p->health.linked_ms = l ? now : 0;
        if (l && peer_is_replica(p))
            probe_send(r, p, l, now);
    }
    publish(r, now);
    status_now_update(r);
    beat_await(r);
}

void reports_start(struct replication *r)
{
    uv_timer_init(&r->loop.uv, &r->reports.timer);
    beat_await(r);
}
