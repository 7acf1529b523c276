/* The cluster's time (docs/internals/replication.md, "Clocks"). The leader learns every member's clock from its status polls,
 * derives trusted time from their median (clock_guard.h), and sends it with the next poll. The state time is the highest
 * timestamp of any command, so the leader corrects those that are more than CLUSTER_TIME_AHEAD_MS ahead of trusted time.
 *
 * A state time that is ahead of trusted time cannot go back. It must not stand still either, because no retry would become due
 * and no lease would end, so it advances at half speed. */
#include "replication/core/cluster_time.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/order.h"
#include "base/varint.h"
#include "replication/core/clock_record.h"
#include "replication/core/core.h"

#include <stdlib.h>

enum { POLL_LATE_MS = 100, STATUS_FRESH_MS = 5000, COMPLAIN_MS = 60 * 1000, CONFIRMED_WITHIN_MS = 60 * 1000 };

int64_t cluster_time_middle(int64_t *ahead, unsigned n)
{
    if (n == 0)
        return 0;
    qsort(ahead, n, sizeof *ahead, order_i64);
    return ahead[(n - 1) / 2];
}

/* Field 2 of merlion.Command, without unpacking the rest: the last one counts. */
bool cluster_time_read(struct slice command, int64_t *time_r)
{
    uint64_t tag, v = 0, time = 0;
    while (command.n) {
        if (!varint_take(&command, &tag))
            return false;
        size_t skip = (tag & 7) == 1 ? 8 : (tag & 7) == 5 ? 4 : 0;
        if ((tag & 7) == 0 || (tag & 7) == 2) {
            if (!varint_take(&command, &v))
                return false;
            skip = (tag & 7) == 2 ? v : 0;
            time = tag == (2 << 3 | 0) ? v : time;
        } else if (skip == 0) {
            return false;
        }
        if (skip > command.n)
            return false;
        command = slice_from(command, skip);
    }
    *time_r = (int64_t)time;
    return true;
}

/* A field given twice: the last one counts. */
struct bytes *cluster_time_replace(struct slice command, int64_t time_ms)
{
    uint8_t tail[1 + VARINT_MAX] = {2 << 3 | 0};
    const size_t n = 1 + varint_put(tail + 1, (uint64_t)time_ms);
    struct bytes *out = bytes_new(command.n + n);
    memcpy(out->p, command.p, command.n);
    memcpy(out->p + command.n, tail, n);
    return out;
}

int64_t cluster_time_limit(int64_t time_ms, int64_t cluster_ms, int64_t state_ms)
{
    /* What is no later than the state's time changes nothing; brought down below it, it could be too old. */
    if (time_ms <= state_ms || time_ms <= cluster_ms + CLUSTER_TIME_AHEAD_MS)
        return time_ms;
    return cluster_ms > state_ms ? cluster_ms : state_ms;
}

int64_t cluster_time_go_on(_Atomic int64_t *ahead_ms, int64_t state_ms, int64_t steady_ms)
{
    int64_t ahead = state_ms - steady_ms / 2, most = atomic_load(ahead_ms);
    while (most < ahead && !atomic_compare_exchange_weak(ahead_ms, &most, ahead))
        ;
    return (most < ahead ? ahead : most) + steady_ms / 2;
}

/* ---- of a running node ---- */

static int64_t state_time(struct replication *r)
{
    struct store_position p;
    store_position(r->store, &p);
    return cluster_time_go_on(&r->state_ahead_ms, p.time_ms, clock_steady_ms());
}

int64_t replication_time_ms(struct replication *r)
{
    int64_t clock = replication_trusted_ms(r), state = r ? state_time(r) : 0;
    return clock > state ? clock : state;
}

static bool clock_fresh(const struct peer *p, int64_t now)
{
    return p->in_config && p->status.known && p->status.clock_known && now - p->status.at_ms < STATUS_FRESH_MS;
}

/* All against our steady clock: our own wall clock may jump at any moment, also while we lead, and must not take the
 * others' along. */
bool cluster_time_now(struct replication *r, int64_t *now_r)
{
    int64_t clocks[REPLICATION_MEMBERS_MAX + 1], now = clock_steady_ms();
    unsigned n = 1, voters = core_is_voter(r, r->identity.node_id) ? 1 : 0;
    clocks[0] = clock_wall_ms() - now;
    for (unsigned i = 0; i < r->n_peers; i++) {
        const struct peer *p = r->peers[i];
        if (!clock_fresh(p, now))
            continue;
        clocks[n++] = p->status.clock_ms;
        voters += core_is_voter(r, p->id);
    }
    int64_t median = cluster_time_middle(clocks, n), trusted = r->clock_guard.offset_ms;
    if (r->c.clock_jump_s && r->clock_guard.known && llabs(clocks[n / 2] - trusted) < llabs(median - trusted))
        median = clocks[n / 2]; /* trusted time breaks the tie of an even number */
    *now_r = now + median;
    return voters >= core_majority(r);
}

/* A leader that has just started takes trusted time from a member that kept running, or else from the record. */
static void guard_inherit(struct replication *r, int64_t now)
{
    struct clock_guard *g = &r->clock_guard;
    for (unsigned i = 0; i < r->n_peers; i++) {
        const struct clock_guard *its = &r->peers[i]->status.clock_guard;
        if (clock_fresh(r->peers[i], now) && its->known && (!g->known || its->offset_ms > g->offset_ms))
            *g = *its;
    }
    int64_t recorded_ms = g->known ? 0 : clock_record_read(r).trusted_ms;
    if (recorded_ms)
        clock_guard_resume(g, recorded_ms, now);
}

/* As leader: like cluster_time_now, but trusted time. */
static bool trusted_now(struct replication *r, int64_t *now_r)
{
    int64_t now = clock_steady_ms();
    if (!cluster_time_now(r, now_r))
        return false;
    if (r->c.clock_jump_s && !r->clock_guard.known) {
        guard_inherit(r, now);
        if (!r->clock_guard.known && !membership_known(r) && !applier_waits(r->applier))
            return false; /* the log may still hold a record */
        cluster_time_now(r, now_r);
    }
    clock_guard_observe(&r->clock_guard, *now_r, now, r->c.clock_jump_s * INT64_C(1000));
    *now_r = now + r->clock_guard.offset_ms;
    return true;
}

void cluster_time_check(struct replication *r, struct bytes **command)
{
    int64_t t, cluster;
    bool known = trusted_now(r, &cluster);
    if (!cluster_time_read(bytes_slice(*command), &t) || (known && t <= cluster + CLUSTER_TIME_AHEAD_MS))
        return;
    struct store_position p;
    int64_t state = state_time(r);
    store_position(r->store, &p);
    /* A new leader that has not heard of enough clocks yet believes none. A state that has no time yet takes any. */
    if (!known && p.time_ms > 0)
        cluster = state;
    int64_t right = cluster_time_limit(t, cluster, state);
    if (right == t)
        return;
    struct bytes *corrected = cluster_time_replace(bytes_slice(*command), right);
    bytes_unref(command);
    *command = corrected;
    if (known && t - right > CLUSTER_TIME_AHEAD_MS && clock_steady_ms() >= r->clock_logged_ms) {
        r->clock_logged_ms = clock_steady_ms() + COMPLAIN_MS;
        log_event(LOG_ERROR, "a command's time is far ahead of the members' clocks: corrected",
                  LOG_I("ahead_s", (t - cluster) / 1000));
    }
}

static void complain(uint64_t member, int64_t ahead)
{
    if (ahead > CLUSTER_TIME_COMPLAIN_MS || ahead < -CLUSTER_TIME_COMPLAIN_MS)
        log_event(LOG_ERROR, "a member's clock is wrong: set it, and keep it right with NTP", LOG_U("member", member),
                  LOG_I("ahead_s", ahead / 1000));
}

/* For other threads. */
static void guard_publish(struct replication *r)
{
    const struct clock_guard *g = &r->clock_guard;
    atomic_store(&r->trusted_offset_ms, g->offset_ms);
    atomic_store(&r->clock_offset_ms, clock_guard_date_offset(g));
    int64_t before_ms = atomic_exchange(&r->clock_jump_ms, g->jump_ms);
    atomic_store(&r->clock_known, true);
    if (g->jump_ms && !before_ms)
        log_event(LOG_ERROR, "clock jump detected", LOG_I("ahead_s", g->jump_ms / 1000));
    else if (before_ms && !g->jump_ms)
        log_event(LOG_INFO, "clock jump resolved");
}

int64_t cluster_time_tell(struct replication *r)
{
    int64_t cluster;
    return core_is_leader(r) && trusted_now(r, &cluster) && cluster > 0 ? cluster : 0;
}

/* A reading that is up to age_ms old gives a range for the present. Of that range, this is the closest to what was expected. So a
 * delay is never taken for a step back, and a real step is followed as far as it is proven. */
static int64_t reading_advance(int64_t reading_ms, int64_t age_ms, int64_t expected_ms)
{
    if (expected_ms > reading_ms + age_ms)
        return reading_ms + age_ms;
    return expected_ms > reading_ms ? expected_ms : reading_ms;
}

bool cluster_time_told(struct replication *r, uint64_t time_ms, struct clock_guard guard)
{
    if (core_is_leader(r) || time_ms == 0 || !guard.known)
        return true;
    guard.offset_ms = reading_advance(guard.offset_ms, POLL_LATE_MS, r->clock_guard.offset_ms);
    if (!r->clock_guard.known || guard.offset_ms < r->clock_guard.offset_ms)
        return false;
    r->clock_guard = guard;
    guard_publish(r);
    return true;
}

void cluster_time_answered(struct replication *r, struct member_status *m, struct clock_guard *guard, int64_t asked_ms)
{
    const struct clock_guard *own = &r->clock_guard;
    const int64_t now = clock_steady_ms(), offset_ms = own->known ? own->offset_ms : clock_wall_ms() - now;
    if (m->clock_ms)
        m->clock_ms = reading_advance(m->clock_ms, now - asked_ms, now + offset_ms + own->jump_ms);
    guard->offset_ms = reading_advance(guard->offset_ms, now - asked_ms, offset_ms);
    if (guard->known && m->leader && (core_leader(r) == m->id || core_leader(r) == 0)) {
        r->clock_guard = *guard;
        guard_publish(r);
    }
}

static bool is_known(struct replication *r)
{
    return r && atomic_load(&r->clock_known);
}

int64_t replication_clock_ms(struct replication *r)
{
    return is_known(r) ? clock_steady_ms() + atomic_load(&r->clock_offset_ms) : clock_wall_ms();
}

int64_t replication_trusted_ms(struct replication *r)
{
    return is_known(r) ? clock_steady_ms() + atomic_load(&r->trusted_offset_ms) : clock_wall_ms();
}

int64_t replication_clock_jump_ms(struct replication *r)
{
    return r ? atomic_load(&r->clock_jump_ms) : 0;
}

int64_t replication_median_ms(struct replication *r)
{
    return replication_trusted_ms(r) + replication_clock_jump_ms(r);
}

static void members_complain(struct replication *r, int64_t now, int64_t cluster)
{
    r->clock_complain_ms = now + COMPLAIN_MS;
    complain(r->identity.node_id, clock_wall_ms() - cluster);
    for (unsigned i = 0; i < r->n_peers; i++) {
        const struct peer *p = r->peers[i];
        if (clock_fresh(p, now))
            complain(p->id, p->status.clock_ms + now - cluster);
    }
}

/* A jump ends with the operator's confirmation, or with a later record that had not been applied at the start. */
static void jump_review(struct replication *r)
{
    struct clock_guard *g = &r->clock_guard;
    const struct clock_record record = clock_record_read(r);
    const int64_t now = clock_steady_ms(), median_ms = now + g->offset_ms + g->jump_ms;
    if (record.confirmed_ms && llabs(median_ms - record.confirmed_ms) <= CONFIRMED_WITHIN_MS)
        clock_guard_set(g, median_ms, now);
    else if (g->resumed && record.trusted_ms > now + g->offset_ms)
        clock_guard_resume(g, record.trusted_ms, now);
    clock_guard_observe(g, median_ms, now, r->c.clock_jump_s * INT64_C(1000));
}

bool cluster_time_tick(struct replication *r, int64_t now)
{
    int64_t cluster;
    if (!trusted_now(r, &cluster))
        return false;
    if (r->clock_guard.jump_ms)
        jump_review(r);
    else if (now >= r->clock_complain_ms)
        members_complain(r, now, cluster);
    guard_publish(r);
    return true;
}
