/* What others may know: a node's own state, a table of all members, and every replica's digest at one index.
 *
 *   LINK_STATUS  u64 term, u64 acknowledged (acked.c), i64 the cluster's clock, ms (0: not known), u8 space (space.c),
 *                trusted time (clock_guard.h)
 *     answer     a report (member_report.h)
 *   LINK_DIGEST  u64 index (0: the leader puts a marker into the log first)
 *     answer     u32 status, u64 index, u64 digest lo, hi
 *
 * A marker is an entry without commands: every replica takes its digest there, so all are of the same index. */
#include "replication/core/core.h"

#include "base/clock.h"
#include "base/numbers.h"
#include "replication/condition.h"
#include "replication/core/cluster_time.h"
#include "replication/core/report_0_8.h"

enum { STATUS_MS = 2000, DIGEST_MS = 10000, ASK_SLACK_MS = 50 };
enum { STANDBY_STATUS_MS = 60000 };

struct status_wait {
    struct task task;
    struct list item;
    struct replication *r;
    struct replication_status *s;
    uint64_t serial;
    unsigned outstanding;
    int64_t deadline_ms;
};

struct ask {
    struct replication *r;
    uint64_t serial, peer; /* serial 0: a poll */
    bool is_exclusive;     /* peer.polled is set until the answer */
    int64_t sent_ms;
    bool wants_marker;
};

void status_init(struct replication *r)
{
    list_init(&r->digests);
    list_init(&r->statuses);
}

bool status_is_listening(struct replication *r)
{
    pthread_mutex_lock(&r->now_lock);
    bool open = r->now.listening;
    pthread_mutex_unlock(&r->now_lock);
    return open;
}

static enum condition_code own_state(struct replication *r)
{
    if (r->syncing && r->fetching && __atomic_load_n(&r->fetch.no_space, __ATOMIC_RELAXED))
        return CONDITION_DISK_FULL;
    if (r->syncing)
        return r->healing ? CONDITION_HEALING : CONDITION_SYNCING;
    if (atomic_load(&r->draining))
        return CONDITION_DRAINING;
    if (r->disk_full)
        return CONDITION_DISK_FULL;
    if (r->state_full)
        return CONDITION_STATE_FULL;
    if (atomic_load(&r->memory_full))
        return CONDITION_MEMORY_FULL;
    if (core_leader(r) == 0)
        return r->refused ? CONDITION_REFUSED : CONDITION_NO_LEADER;
    if (applier_applied(r->applier) + 1024 < raft_commit_index(&r->raft))
        return CONDITION_CATCHING_UP;
    if ((r->slow.unfit && r->slow.cause != SLOW_RESERVE) || r->slow.stalled_ms >= DISK_STALLED_MS)
        return CONDITION_SLOW;
    return status_is_listening(r) || (r->c.no_clients && !core_awaits_upgrade(r)) ? CONDITION_OK : CONDITION_STARTING;
}

/* Some may have been found, or not be referred to any more, since they were counted. */
uint64_t status_lost(const struct replication *r)
{
    uint64_t lost = atomic_load(&r->lost), missing = blob_missing_count(r->blobs);
    return lost < missing ? lost : missing;
}

static void status_done(struct status_wait *w);

static struct status_wait *wait_find(struct replication *r, uint64_t serial)
{
    LIST_EACH_OF(struct status_wait, w, &r->statuses, item)
        if (w->serial == serial)
            return w;
    return NULL;
}

static struct member_status *member_of(struct replication_status *s, uint64_t id)
{
    for (unsigned i = 0; i < s->n; i++)
        if (s->members[i].id == id)
            return &s->members[i];
    return NULL;
}

static void outstanding_less(struct status_wait *w)
{
    if (--w->outstanding == 0)
        status_done(w);
}

/* w may be NULL. index 0: the member has given none. */
static void digest_take(struct status_wait *w, uint64_t member, uint64_t index, struct sum128 sum)
{
    struct member_status *m = w && index ? member_of(w->s, member) : NULL;
    if (m) {
        m->digest = sum;
        m->digest_index = index;
    }
    if (w)
        outstanding_less(w);
}

/* A digest that somebody waits for is there, or will not be. */
static void digest_wait_end(struct replication *r, struct digest_wait *d, int status)
{
    struct sum128 sum = {0, 0};
    if (status == 0)
        status = applier_digest(r->applier, d->index, &sum);
    if (d->origin.inbound != 0) {
        uint8_t a[28];
        put_le32(a, (uint32_t)status);
        put_le64(a + 4, d->index);
        put_le64(a + 12, sum.lo);
        put_le64(a + 20, sum.hi);
        core_answer(r, d->origin, slice_make(a, sizeof a), (struct slice){NULL, 0});
    } else {
        digest_take(wait_find(r, d->origin.request), r->identity.node_id, status == 0 ? d->index : 0, sum);
    }
    list_remove(&d->item);
    mem_free(d);
}

static void digest_wait_add(struct replication *r, struct origin o, uint64_t index)
{
    struct digest_wait *d = mem_zalloc(sizeof *d);
    *d = (struct digest_wait){.origin = o, .index = index, .deadline_ms = clock_steady_ms() + DIGEST_MS};
    list_append(&r->digests, &d->item);
    status_applied(r, clock_steady_ms());
}

void status_digest_asked(struct replication *r, struct origin o, struct slice payload)
{
    struct reader in = {.in = payload};
    uint64_t index = read_u64(&in);
    int rc = in.failed ? ERR_PROTOCOL : index == 0 ? proposals_marker(r, o) : 0;
    if (rc != 0)
        core_answer_status(r, o, rc, 0);
    else if (index != 0)
        digest_wait_add(r, o, index);
}

void status_applied(struct replication *r, int64_t now)
{
    uint64_t applied = applier_applied(r->applier);
    LIST_EACH_OF(struct digest_wait, d, &r->digests, item) {
        if (applied >= d->index && !r->syncing)
            digest_wait_end(r, d, 0);
        else if (now >= d->deadline_ms)
            digest_wait_end(r, d, ERR_TIMEOUT);
    }
    LIST_EACH_OF(struct status_wait, w, &r->statuses, item)
        if (now >= w->deadline_ms)
            status_done(w);
}

/* ---- status requests ---- */

/* Keeps what this node knows about the member itself. */
static void answer_fill(struct member_status *m, const struct peer *p)
{
    const struct member_status known = *m;
    *m = p->last_status;
    memcpy(m->name, known.name, sizeof m->name);
    memcpy(m->address, known.address, sizeof m->address);
    m->format = known.format;
    m->role = known.role;
    m->lag_ms = known.lag_ms;
    m->lag_bytes = known.lag_bytes;
    m->digest = known.digest;
    m->digest_index = known.digest_index;
    m->reachable = true;
}

static void answer_take(struct peer *p, struct member_report *report)
{
    const struct member_status *got = &report->status;
    const bool moved = strcmp(p->status.zone, got->zone) != 0;
    p->status = (struct peer_status){.known = true,
                                     .at_ms = clock_steady_ms(),
                                     .applied = got->applied,
                                     .last = got->last,
                                     .missing = got->missing,
                                     .lost = got->lost,
                                     .uptime_ms = got->uptime_ms,
                                     .clock_known = got->clock_ms != 0,
                                     .clock_ms = got->clock_ms ? got->clock_ms - clock_steady_ms() : 0,
                                     .clock_guard = report->clock_guard,
                                     .syncing = report->syncing,
                                     .disk_full = report->disk_full,
                                     .disk_near = report->disk_near,
                                     .disk_short = report->disk_short,
                                     .draining = report->draining};
    memcpy(p->status.zone, got->zone, sizeof p->status.zone);
    member_report_keep(p, report);
    if (moved)
        core_bulk_tell(p->r);
}

static void peer_answered(void *arg, int status, struct slice payload)
{
    struct ask *a = arg;
    struct replication *r = a->r;
    struct peer *p = core_peer(r, a->peer);
    struct status_wait *w = a->serial ? wait_find(r, a->serial) : NULL;
    if (p && a->is_exclusive)
        p->polled = false;
    struct member_report report = {};
    if (status == 0 && !report_0_8_answer_read(payload, &report))
        status = member_report_read(payload, clock_steady_ms(), &report);
    if (status == 0 && p && report.status.id == p->id) {
        struct member_status *m = w ? member_of(w->s, p->id) : NULL;
        cluster_time_answered(r, &report.status, &report.clock_guard, a->sent_ms);
        answer_take(p, &report);
        if (m)
            answer_fill(m, p);
    }
    conditions_close(&report.conditions);
    mem_free(a);
    if (w)
        outstanding_less(w);
}

/* False if it was not sent. Otherwise `answered` gets a copy of the ask, and frees it. */
static bool ask_send(struct ask ask, uint8_t type, struct slice payload, unsigned timeout_ms, link_answer_cb answered)
{
    struct link *l = core_link(ask.r, ask.peer);
    struct ask *a = mem_alloc(sizeof *a);
    *a = ask;
    if (l && link_request(l, type, payload, (struct slice){NULL, 0}, timeout_ms, answered, a) == 0)
        return true;
    mem_free(a);
    return false;
}

static bool peer_ask(struct replication *r, struct peer *p, uint64_t serial, unsigned timeout_ms, bool is_exclusive)
{
    const struct ask ask = {r, serial, p->id, is_exclusive, .sent_ms = clock_steady_ms()};
    AUTO_BUF payload = {};
    acked_encode(r, p, buf_reserve(&payload, ACKED_BYTES));
    buf_commit(&payload, ACKED_BYTES);
    buf_put_u64(&payload, (uint64_t)cluster_time_tell(r));
    buf_put_u8(&payload, core_space_tell(r));
    clock_guard_write(&r->clock_guard, clock_steady_ms(), &payload);
    return ask_send(ask, LINK_STATUS, buf_slice(&payload), timeout_ms, peer_answered);
}

void status_peer_poll(struct replication *r, struct peer *p, unsigned timeout_ms)
{
    p->polled = p->polled || peer_ask(r, p, 0, timeout_ms, true);
}

void status_asked(struct replication *r, const struct link *l, struct origin o, struct slice payload)
{
    acked_check(r, payload);
    AUTO_BUF b = {};
    struct reader in = {.in = slice_from(payload, ACKED_BYTES)};
    uint64_t time_ms = read_u64(&in);
    uint8_t space = read_u8(&in);
    const struct clock_guard guard = clock_guard_read(&in, clock_steady_ms());
    struct peer *p = core_peer(r, link_peer(l));
    if (!cluster_time_told(r, time_ms, guard) && p)
        status_peer_poll(r, p, STATUS_MS);
    core_space_told(r, space);
    const struct member_report own = member_report_own(r);
    member_report_write(&own, clock_steady_ms(), &b);
    (void)report_0_8_answer_write(l, &own.conditions, &b);
    core_answer(r, o, buf_slice(&b), (struct slice){NULL, 0});
}

void status_poll(struct replication *r)
{
    for (unsigned i = 0; i < r->n_peers; i++)
        peer_ask(r, r->peers[i], 0, STATUS_MS, false);
}

static void digest_answered(void *arg, int status, struct slice payload)
{
    struct ask *a = arg;
    struct reader in = {.in = payload};
    if (status == 0)
        status = (int)(int32_t)read_u32(&in);
    uint64_t index = read_u64(&in);
    struct sum128 sum = {.lo = read_u64(&in)};
    sum.hi = read_u64(&in);
    const bool is_valid = status == 0 && !in.failed;
    if (is_valid && a->wants_marker)
        status_marker_done(a->r, (struct origin){0, a->serial}, index);
    else
        digest_take(wait_find(a->r, a->serial), a->peer, is_valid ? index : 0, sum);
    mem_free(a);
}

/* index 0: the leader chooses it. */
static void digest_ask(struct status_wait *w, uint64_t peer, uint64_t index)
{
    const struct ask ask = {.r = w->r, .serial = w->serial, .peer = peer, .wants_marker = index == 0};
    uint8_t q[8];
    put_le64(q, index);
    w->outstanding += ask_send(ask, LINK_DIGEST, slice_make(q, sizeof q), DIGEST_MS, digest_answered);
}

void status_marker_done(struct replication *r, struct origin o, uint64_t index)
{
    if (o.inbound != 0) {
        digest_wait_add(r, o, index);
        return;
    }
    struct status_wait *w = wait_find(r, o.request);
    if (!w)
        return;
    for (unsigned i = 0; i < r->n_peers; i++)
        if (r->peers[i]->in_config && r->peers[i]->role != RAFT_SPARE)
            digest_ask(w, r->peers[i]->id, index);
    digest_wait_add(r, o, index); /* the wait for this node's digest replaces that for the marker */
}

/* ---- the table ---- */

void status_self_fill(struct replication *r, struct member_status *m)
{
    *m = (struct member_status){.id = r->identity.node_id,
                                .format = r->identity.format_max,
                                .role = raft_role(&r->raft),
                                .self = true,
                                .leader = core_is_leader(r),
                                .reachable = true,
                                .serving = !r->syncing && core_leader(r) != 0 && !atomic_load(&r->draining) &&
                                           r->life == CORE_RUNNING,
                                .applied = applier_applied(r->applier),
                                .last = raft_last_index(&r->raft),
                                .missing = blob_missing_count(r->blobs),
                                .lost = status_lost(r),
                                .uptime_ms = clock_steady_ms() - r->started_ms,
                                .clock_ms = clock_wall_ms()};
    pthread_mutex_lock(&r->now_lock);
    m->scrub = r->now.scrub;
    m->load = r->load;
    pthread_mutex_unlock(&r->now_lock);
    m->limits = (struct member_limits){true,
                                       r->c.state_max_bytes,
                                       r->c.message_max_bytes,
                                       r->c.recipients_max,
                                       r->c.no_clients,
                                       r->c.no_deliveries,
                                       r->c.no_lead,
                                       r->c.no_filter};
    struct lag lag = lag_of_self(r, clock_steady_ms());
    m->lag_ms = lag.ms;
    m->lag_bytes = lag.bytes;
    slice_copy(m->name, sizeof m->name, slice_str(r->identity.name));
    slice_copy(m->address, sizeof m->address, slice_str(r->advertise));
    slice_copy(m->hostname, sizeof m->hostname, slice_str(r->hostname));
    slice_copy(m->zone, sizeof m->zone, slice_str(r->zone));
    slice_copy(m->version, sizeof m->version, slice_str(MERLION_VERSION));
    slice_copy(m->state, sizeof m->state, slice_str(condition_kinds[own_state(r)].code));
}

static enum condition_code silent_state(const struct peer *p, int64_t now)
{
    enum { REDIAL_MS = 3000 };
    if (!p->in_config)
        return CONDITION_INVITED;
    const bool is_too_old = p->too_old_ms && now - p->too_old_ms < REDIAL_MS;
    return p->up ? CONDITION_NO_ANSWER : is_too_old ? CONDITION_TOO_OLD : CONDITION_UNREACHABLE;
}

static void peer_fill(struct peer *p, struct member_status *m, int64_t now)
{
    struct lag lag = peer_is_replica(p) ? lag_of_peer(p->r, p, now) : (struct lag){0};
    *m = (struct member_status){.id = p->id,
                                .lag_ms = lag.ms,
                                .lag_bytes = lag.bytes,
                                .format = p->hello.format_max,
                                .role = p->in_config ? p->role : -1,
                                .reachable = p->up,
                                .seen_ms_ago = p->up                                 ? 0
                                               : p->hello.node_id || p->status.known ? now - p->seen_ms
                                                                                     : -1};
    slice_copy(m->address, sizeof m->address, slice_str(p->address));
    slice_copy(m->zone, sizeof m->zone, slice_str(p->status.zone));
    slice_copy(m->version, sizeof m->version, slice_str(p->hello.version));
    slice_copy(m->state, sizeof m->state, slice_str(condition_kinds[silent_state(p, now)].code));
}

static void record_fill(const struct replication *r, struct store_view *v, struct member_status *m)
{
    struct store_member x;
    if (store_member_get(v, m->id, &x) != 0)
        return;
    slice_copy(m->name, sizeof m->name, x.name);
    if (m->format == 0) { /* the build of one that this node has not met is what it was when another did */
        m->format = x.format_max;
        slice_copy(m->version, sizeof m->version, x.version);
    }
    /* The operator removes [peer] addresses when the member list has the new addresses, so it must not show the overrides themselves. */
    if (r->c.addresses)
        slice_copy(m->address, sizeof m->address, x.address);
}

/* The last report of a member that has not answered is not shown. */
static void conditions_fill(struct replication *r, struct member_status *m, struct conditions *out)
{
    const struct peer *p = m->self ? NULL : core_peer(r, m->id);
    struct conditions seen = {};
    if (p && !m->limits.known) {
        member_conditions_derive(m, &seen);
        conditions_date(&seen, &(struct conditions){},
                        m->seen_ms_ago > 0 ? replication_clock_ms(r) - m->seen_ms_ago : 0);
        slow_reported_problems(p, clock_steady_ms(), &seen);
    }
    const struct conditions *found = m->self ? &r->own_conditions : p && m->limits.known ? &p->conditions : &seen;
    m->has = conditions_set(found);
    condition_set_add(&m->has, condition_code_find(slice_str(m->state)));
    /* One without a name was removed a moment ago. One that others reach has link-broken to say what is wrong. */
    if (out && m->name[0] && !(found == &seen && p && peer_link_is_broken(p, clock_steady_ms())))
        conditions_append(out, found, m->name);
    conditions_close(&seen);
}

static void status_done(struct status_wait *w)
{
    for (unsigned i = 0; i < w->s->n; i++)
        conditions_fill(w->r, &w->s->members[i], w->s->conditions);
    list_remove(&w->item);
    task_post(w->s->home, &w->s->task);
    mem_free(w);
}

/* A node rejects a removed one as soon as its own log has the new configuration, which may be before the commit. */
static bool is_rejected_by_quorum(const struct replication *r)
{
    unsigned voters = 0, rejecting = 0;
    for (unsigned i = 0; i < r->n_peers; i++) {
        const struct peer *p = r->peers[i];
        voters += p->role == RAFT_VOTER;
        rejecting += p->role == RAFT_VOTER && p->rejects;
    }
    return rejecting > voters / 2;
}

/* A member's record is removed first, and Raft's configuration follows (membership.c). */
static bool is_reconfiguring(struct replication *r, struct store_view *v)
{
    struct store_member m;
    if (r->refused == ERR_DENIED)
        return core_is_voter(r, r->identity.node_id) && !is_rejected_by_quorum(r);
    for (unsigned i = 0; i < r->raft.configuration.n; i++)
        if (store_member_get(v, r->raft.configuration.servers[i].id, &m) != 0)
            return true;
    return r->raft.configuration_uncommitted_index > raft_commit_index(&r->raft);
}

static void table_fill(struct replication *r, struct replication_status *s)
{
    struct store_view *v;
    struct store_position p;
    int64_t now = clock_steady_ms();
    store_position(r->store, &p);
    s->format = p.format;
    s->cluster_id = r->identity.cluster_id;
    s->term = raft_current_term(&r->raft);
    s->commit = raft_commit_index(&r->raft);
    s->applied = applier_applied(r->applier);
    s->leader = core_leader(r);
    s->members[s->n++] = member_report_own(r).status;
    for (unsigned i = 0; i < r->n_peers && s->n < REPLICATION_MEMBERS_MAX; i++)
        peer_fill(r->peers[i], &s->members[s->n++], now);
    s->reconfiguring = true;
    if (store_view_open(r->store, &v) == 0) {
        for (unsigned i = 0; i < s->n; i++)
            record_fill(r, v, &s->members[i]);
        s->reconfiguring = is_reconfiguring(r, v);
        store_view_close(&v);
    }
}

static bool last_answer_take(struct replication_status *s, const struct peer *p)
{
    int64_t now = clock_steady_ms();
    struct member_status *m = member_of(s, p->id);
    if (!m || s->digests || !p->up || !peer_is_distant_standby(p, now) || p->last_status_ms == 0 ||
        now - p->last_status_ms > STANDBY_STATUS_MS)
        return false;
    answer_fill(m, p);
    m->cached = true;
    m->seen_ms_ago = now - p->last_status_ms;
    return true;
}

static void status_run(struct task *t)
{
    struct status_wait *w = container_of(t, struct status_wait, task);
    struct replication *r = w->r;
    w->serial = ++r->status_serial;
    list_append(&r->statuses, &w->item);
    if (r->life == CORE_CLOSING) {
        w->s->status = ERR_CANCELED;
        status_done(w);
        return;
    }
    int64_t timeout = w->s->timeout_ms > 0 ? w->s->timeout_ms : STATUS_MS;
    w->deadline_ms = clock_steady_ms() + timeout + ASK_SLACK_MS;
    table_fill(r, w->s);
    w->outstanding = 1;
    for (unsigned i = 0; i < r->n_peers; i++)
        if (!last_answer_take(w->s, r->peers[i]))
            w->outstanding += peer_ask(r, r->peers[i], w->serial, (unsigned)timeout, false);
    if (w->s->digests && core_is_leader(r))
        w->outstanding += proposals_marker(r, (struct origin){0, w->serial}) == 0;
    else if (w->s->digests)
        digest_ask(w, core_leader(r), 0);
    outstanding_less(w);
}

void replication_status(struct replication *r, struct replication_status *s)
{
    s->status = 0;
    s->n = 0;
    if (s->conditions)
        conditions_close(s->conditions);
    if (!r->member) {
        s->status = ERR_UNAVAILABLE;
        task_post(s->home, &s->task);
        return;
    }
    struct status_wait *w = mem_zalloc(sizeof *w);
    *w = (struct status_wait){.task.run = status_run, .r = r, .s = s};
    task_post(&r->loop.queue, &w->task);
}

void status_cancel(struct replication *r)
{
    while (!list_empty(&r->digests)) {
        struct digest_wait *d = container_of(r->digests.next, struct digest_wait, item);
        digest_wait_end(r, d, ERR_CANCELED);
    }
    while (!list_empty(&r->statuses)) {
        struct status_wait *w = container_of(r->statuses.next, struct status_wait, item);
        w->s->status = ERR_CANCELED;
        status_done(w);
    }
}

/* ---- now ---- */

/* The voters that this node has a link to, and has heard since then, including itself. */
static unsigned voters_heard(struct replication *r, int64_t since_ms)
{
    unsigned n = core_is_voter(r, r->identity.node_id);
    for (unsigned i = 0; i < r->n_peers; i++)
        n += r->peers[i]->up && r->peers[i]->role == RAFT_VOTER && r->peers[i]->heard_ms >= since_ms;
    return n;
}

static bool hears_majority(struct replication *r, int64_t now)
{
    return voters_heard(r, now - i64_max(2 * (int64_t)r->c.election_ms, r->c.dead_after_ms)) > core_voters(r) / 2;
}

/* Under now_lock. Nothing can be committed without the only voter, so that one misses nothing however long it is paused. */
static bool contact_lapsed(const struct replication *r, int64_t now)
{
    bool only_voter = r->now.is_leader && r->now.voters == 1;
    return r->c.quorum_timeout_ms != 0 && !only_voter && now - r->now.contact_ms > r->c.quorum_timeout_ms;
}

/* Under now_lock. The delay lets a process that was paused find its leader again. */
static void quorum_loss_update(struct replication *r, int64_t now)
{
    enum { DELAY_MS = 500 };
    enum { REFUSAL_MS = 1500 }; /* sessions check once a second, and must close before their pending requests fail */
    if (r->now.writable || !contact_lapsed(r, now))
        r->lapsed_ms = 0;
    else if (!r->lapsed_ms)
        r->lapsed_ms = now;
    r->now.quorum_is_lost = r->lapsed_ms && now - r->lapsed_ms >= DELAY_MS;
    if (!hears_majority(r, now))
        r->unheard_ms = now;
    const bool has_just_returned = r->unheard_ms != now && now - r->unheard_ms <= 6 * (int64_t)r->c.election_ms;
    r->refuses_clients = r->now.quorum_is_lost && now - r->lapsed_ms >= REFUSAL_MS && !has_just_returned;
    if (r->bulk)
        bulk_refuse_clients(r->bulk, r->refuses_clients);
}

void status_now_update(struct replication *r)
{
    int64_t now = clock_steady_ms();
    bool writable = problems_writable(r, now);
    bool stuck = applier_waits(r->applier) || (r->slow.unfit && !r->slow.kept && r->slow.stalled_ms != 0);
    pthread_mutex_lock(&r->now_lock);
    struct replication_now *n = &r->now;
    if (writable && !stuck) {
        n->contact_lapses += contact_lapsed(r, now);
        n->contact_ms = now;
    }
    n->ms = now;
    n->writable = writable;
    quorum_loss_update(r, now);
    /* Long enough for a split vote. */
    r->health.expects_leader = now - n->contact_ms <= 3 * (int64_t)r->c.election_ms && hears_majority(r, now);
    n->is_leader = core_is_leader(r);
    n->leader = core_leader(r);
    n->has_leader = n->leader != 0 && !lost_asks(r);
    n->syncing = r->syncing;
    n->level = !r->syncing && applier_applied(r->applier) >= r->level_index;
    n->healing = r->healing && !n->level;
    n->refused = n->is_leader ? 0 : r->refused; /* a restored node is refused by the members that it removes */
    n->term = raft_current_term(&r->raft);
    n->leads_by_transfer = n->term == r->lease.told_term + 1;
    n->commit = raft_commit_index(&r->raft);
    n->role = raft_role(&r->raft);
    n->voters = core_voters(r);
    n->voters_reachable = voters_heard(r, INT64_MIN);
    n->oldest_write_ms = raft_guard_oldest_ms(&r->guard);
    pthread_mutex_unlock(&r->now_lock);
}

void status_count(struct replication *r, uint64_t *counter)
{
    pthread_mutex_lock(&r->now_lock);
    ++*counter;
    pthread_mutex_unlock(&r->now_lock);
}

void replication_now(struct replication *r, struct replication_now *n_r)
{
    pthread_mutex_lock(&r->now_lock);
    *n_r = r->now;
    pthread_mutex_unlock(&r->now_lock);
    n_r->draining = atomic_load(&r->draining);
    n_r->clock_known = atomic_load(&r->clock_known);
    n_r->disk_full = atomic_load(&r->disk_full_now);
    n_r->others_full = atomic_load(&r->others_full);
    n_r->space_near = atomic_load(&r->space_near);
    n_r->state_full = atomic_load(&r->state_full_now);
    if (!r->member) {
        n_r->role = -1;
        return;
    }
    n_r->id = r->identity.node_id;
    n_r->cluster_id = r->identity.cluster_id;
    n_r->boot = r->boot;
    n_r->applied = applier_applied(r->applier);
    n_r->stuck = applier_waits(r->applier);
    n_r->missing = blob_missing_count(r->blobs);
    n_r->lost = status_lost(r);
}

uint64_t replication_contact_epoch(struct replication *r)
{
    int64_t now = clock_steady_ms();
    pthread_mutex_lock(&r->now_lock);
    uint64_t epoch = contact_lapsed(r, now) ? 0 : r->now.contact_lapses + 1;
    pthread_mutex_unlock(&r->now_lock);
    return epoch;
}

void replication_listening(struct replication *r, bool open)
{
    pthread_mutex_lock(&r->now_lock);
    r->now.listening = open;
    pthread_mutex_unlock(&r->now_lock);
}

void replication_load(struct replication *r, const struct member_load *l)
{
    pthread_mutex_lock(&r->now_lock);
    r->load = *l;
    pthread_mutex_unlock(&r->now_lock);
}

void replication_memory_full(struct replication *r, bool full)
{
    atomic_store(&r->memory_full, full);
}

void replication_drain(struct replication *r, bool on)
{
    atomic_store(&r->draining, on);
}
