/* Members and roles, as leader. One change at a time, with a barrier before and after: a follower records a wrong index
 * for a configuration that is not the first new entry of its message, and the sender may put entries of others before
 * and behind it.
 *
 *   CHANGE_IDLE ──decide──► CHANGE_BEFORE ──barrier──► CHANGE_DOING ──raft_add, _assign, _remove──► CHANGE_AFTER
 *        ▲                       │ failure                  │ failure                                    │ barrier
 *        └─ after a failure ─────┴─ a second later ─────────┴────────────────────────────────────────────┘
 *
 * The state's member records say who shall be a member; Raft's configuration follows them. A joiner: record with an
 * instance ► spare ► standby ► voter, when it lacks nothing and voters are short. A voter silent for long: a standby
 * takes its place first. */
#include "replication/core/membership.h"

#include "base/clock.h"
#include "replication/condition.h"
#include "replication/core/clock_record.h"
#include "replication/core/cluster_time.h"
#include "store/command.pb-c.h"

enum {
    DECIDE_MS = 100,
    POLL_MS = 500,
    RETRY_AFTER_MS = 1000,
    UNFIT_RETRY_MS = 1000,
    STATUS_FRESH_MS = 3000,
    CAUGHT_UP_ENTRIES = 512
};

/* The role that an operator pinned with a setting; -1: none. */
int membership_role_pinned(struct store_view *v, uint64_t id)
{
    char name[64];
    struct slice value;
    snprintf(name, sizeof name, "member.%llu.role", (unsigned long long)id);
    if (store_setting_get(v, slice_str(name), &value) != 0)
        return -1;
    if (slice_eq(value, SLICE_LITERAL("voter")))
        return RAFT_VOTER;
    if (slice_eq(value, SLICE_LITERAL("standby")))
        return RAFT_STANDBY;
    return slice_eq(value, SLICE_LITERAL("spare")) ? RAFT_SPARE : -1;
}

void membership_propose(struct replication *r, const Merlion__Command *c, int64_t deadline_ms, proposal_cb cb,
                        void *arg)
{
    size_t n = merlion__command__get_packed_size(c);
    uint8_t *packed = mem_alloc(n ? n : 1);
    merlion__command__pack(c, packed);
    proposals_internal(r, slice_make(packed, n), deadline_ms, cb, arg);
    mem_free(packed);
}

void membership_setting_propose(struct replication *r, const char *name, const char *value, int64_t deadline_ms,
                                proposal_cb cb, void *arg)
{
    Merlion__Setting s = MERLION__SETTING__INIT, *all[1] = {&s};
    Merlion__Settings set = MERLION__SETTINGS__INIT;
    Merlion__Command c = MERLION__COMMAND__INIT;
    s.name = (char *)(uintptr_t)name;
    s.value = (ProtobufCBinaryData){strlen(value), (uint8_t *)(uintptr_t)value};
    set.n_set = 1;
    set.set = all;
    c.op_case = MERLION__COMMAND__OP_SETTINGS;
    c.settings = &set;
    membership_propose(r, &c, deadline_ms, cb, arg);
}

/* ---- leadership ---- */

bool membership_status_is_fresh(const struct peer *p, int64_t now)
{
    return p->up && p->status.known && now - p->status.at_ms < STATUS_FRESH_MS;
}

bool membership_heir_fit(const struct peer *p, int64_t now)
{
    const struct serving_member m = serving_member_of_peer(p, now);
    return serving_can_lead(&m);
}

/* Of those that can take over at once, the one that the operator prefers. */
static bool is_better_heir(struct replication *r, const struct peer *p, const struct peer *best)
{
    uint64_t a = p->status.last, b = best->status.last;
    unsigned rank = zone_rank(r, p->id), best_rank = zone_rank(r, best->id);
    bool close = (a > b ? a - b : b - a) <= CAUGHT_UP_ENTRIES;
    return close && rank != best_rank ? rank < best_rank : a > b;
}

/* among: serving_decision.heirs, or all bits. */
static uint64_t heir(struct replication *r, bool fit, uint32_t among)
{
    const struct peer *best = NULL;
    int64_t now = clock_steady_ms();
    for (unsigned i = 0; i < r->n_peers; i++) {
        const struct peer *p = r->peers[i];
        if (p->role != RAFT_VOTER || !p->up || !(among >> (i + 1) & 1) || (fit && !membership_heir_fit(p, now)))
            continue;
        if (!best || is_better_heir(r, p, best))
            best = p;
    }
    return best ? best->id : 0;
}

uint64_t membership_best_heir(struct replication *r)
{
    uint64_t id = heir(r, true, UINT32_MAX);
    return id ? id : heir(r, false, UINT32_MAX);
}

static void transfer_done(struct raft_transfer *t)
{
    struct replication *r = t->data;
    struct membership *m = &r->membership;
    m->transferring = false;
    if (!list_empty(&m->transfers)) { /* one at most; it may begin the next transfer */
        struct list *it = m->transfers.next;
        list_remove(it);
        member_transferred(r, it);
    }
}

int membership_transfer(struct replication *r, uint64_t to, struct list *wait)
{
    struct membership *m = &r->membership;
    if (!core_is_leader(r))
        return ERR_NOTLEADER;
    if (to == 0 || m->transferring)
        return to == 0 ? ERR_UNAVAILABLE : ERR_BUSY;
    m->transfer.data = r;
    if (raft_transfer(&r->raft, &m->transfer, to, transfer_done) != 0)
        return ERR_UNAVAILABLE;
    m->transferring = true;
    if (wait)
        list_append(&m->transfers, wait);
    status_count(r, &r->now.transfers);
    log_event(LOG_INFO, "handing leadership over", LOG_U("to", to));
    return 0;
}

/* ---- one change ---- */

static void change_end(struct replication *r, bool ok)
{
    r->membership.step = CHANGE_IDLE;
    r->membership.retry_ms = ok ? 0 : clock_steady_ms() + RETRY_AFTER_MS;
}

static void after_done(struct raft_barrier *b, int status)
{
    struct replication *r = b->data;
    if (r->membership.step == CHANGE_AFTER)
        change_end(r, status == 0);
}

static void change_done(struct raft_change *c, int status)
{
    struct replication *r = c->data;
    struct membership *m = &r->membership;
    if (m->step != CHANGE_DOING)
        return;
    if (status != 0) {
        log_event(LOG_WARN, "configuration change failed", LOG_U("member", m->id), LOG_S("why", raft_strerror(status)));
        change_end(r, false);
        return;
    }
    log_event(LOG_INFO, "configuration changed", LOG_U("member", m->id),
              LOG_S("what", m->kind == CHANGE_ADD      ? "added"
                            : m->kind == CHANGE_REMOVE ? "removed"
                                                       : raft_role_name(m->role)));
    m->step = CHANGE_AFTER;
    m->barrier.data = r;
    if (raft_barrier(&r->raft, &m->barrier, after_done) != 0)
        change_end(r, true);
}

bool membership_changes(const struct replication *r)
{
    return r->membership.step == CHANGE_DOING || r->membership.step == CHANGE_AFTER;
}

static void before_done(struct raft_barrier *b, int status)
{
    struct replication *r = b->data;
    struct membership *m = &r->membership;
    if (m->step != CHANGE_BEFORE)
        return;
    int rc = status;
    m->step = CHANGE_DOING;
    m->change.data = r;
    lease_end(r);
    if (rc == 0 && m->kind == CHANGE_ADD)
        rc = raft_add(&r->raft, &m->change, m->id, m->address, change_done);
    else if (rc == 0 && m->kind == CHANGE_REMOVE)
        rc = raft_remove(&r->raft, &m->change, m->id, change_done);
    else if (rc == 0)
        rc = raft_assign(&r->raft, &m->change, m->id, m->role, change_done);
    if (rc != 0) {
        log_event(LOG_WARN, "configuration change refused", LOG_U("member", m->id), LOG_S("why", raft_strerror(rc)));
        change_end(r, false);
    }
}

static void change_begin(struct replication *r, enum change_kind kind, uint64_t id, const char *address, int role)
{
    struct membership *m = &r->membership;
    m->kind = kind;
    m->id = id;
    m->role = role;
    snprintf(m->address, sizeof m->address, "%s", address ? address : "");
    m->step = CHANGE_BEFORE;
    m->barrier.data = r;
    if (raft_barrier(&r->raft, &m->barrier, before_done) != 0)
        change_end(r, false);
}

/* ---- what to change ---- */

struct survey {
    struct replication *r;
    int64_t now;
    bool self_known, others_known;
    unsigned voters, dead, leaving; /* of all; silent for long; that are to be no voters any more */
    struct store_view *v;
};

static bool record_seen(void *arg, const struct store_member *m)
{
    struct survey *s = arg;
    bool self = m->id == s->r->identity.node_id;
    s->self_known = s->self_known || self;
    s->others_known = s->others_known || !self;
    return true;
}

static bool pinned_away(struct store_view *v, uint64_t id)
{
    int pin = membership_role_pinned(v, id);
    return pin == RAFT_STANDBY || pin == RAFT_SPARE;
}

bool membership_role_spared(struct replication *r, struct store_view *v, uint64_t id)
{
    unsigned left = 0;
    struct store_member m;
    for (unsigned i = 0; i < r->raft.configuration.n; i++) {
        uint64_t other = r->raft.configuration.servers[i].id;
        left += other != id && !pinned_away(v, other) && store_member_get(v, other, &m) == 0 && m.instance != 0;
    }
    return left >= r->c.voters_target;
}

static bool dead_voter(const struct survey *s, const struct peer *p)
{
    return p->role == RAFT_VOTER && !p->up && s->now - p->seen_ms > (int64_t)s->r->replace_after_ms;
}

/* What nobody has it will never get: that keeps no standby from taking a voter's place. */
static bool caught_up(const struct survey *s, const struct peer *p)
{
    return membership_status_is_fresh(p, s->now) && !p->status.syncing && !p->status.disk_full &&
           p->status.missing == p->status.lost &&
           p->status.applied + CAUGHT_UP_ENTRIES >= raft_commit_index(&s->r->raft) && p->status.applied > 0;
}

static bool joined(const struct survey *s, uint64_t id)
{
    struct store_member m;
    return store_member_get(s->v, id, &m) == 0 && m.instance != 0;
}

/* Another standby is as ready, and stands where fewer vote. */
static bool is_second(const struct survey *s, const struct peer *p)
{
    struct replication *r = s->r;
    for (unsigned i = 0; i < r->n_peers; i++) {
        const struct peer *o = r->peers[i];
        if (o != p && o->in_config && o->role == RAFT_STANDBY && membership_role_pinned(s->v, o->id) == -1 &&
            caught_up(s, o) && zone_voters(r, o->id) < zone_voters(r, p->id))
            return true;
    }
    return false;
}

/* All voters are there, and none has to go: then they may change places. A restart is no reason to. */
static bool is_calm(const struct survey *s)
{
    struct replication *r = s->r;
    for (unsigned i = 0; i < r->n_peers; i++)
        if (r->peers[i]->role == RAFT_VOTER && !r->peers[i]->up)
            return false;
    return s->leaving == 0;
}

/* Raft's configuration follows the records. Who goes comes first: a new machine may have its address, and libraft adds
 * none twice. */
static bool decide_config(struct survey *s)
{
    struct replication *r = s->r;
    for (unsigned i = 0; i < r->n_peers; i++) {
        struct peer *p = r->peers[i];
        if (p->in_config && !p->is_member && s->self_known) {
            change_begin(r, CHANGE_REMOVE, p->id, NULL, 0);
            return true;
        }
    }
    for (unsigned i = 0; i < r->n_peers; i++) {
        struct peer *p = r->peers[i];
        if (!p->in_config && p->is_member && p->up && joined(s, p->id)) {
            change_begin(r, CHANGE_ADD, p->id, p->address, RAFT_SPARE);
            return true;
        }
    }
    return false;
}

static bool decide_role(struct survey *s, struct peer *p)
{
    struct replication *r = s->r;
    int pin = membership_role_pinned(s->v, p->id);
    unsigned alive = s->voters - s->dead, target = r->c.voters_target;
    if (!p->in_config)
        return false;
    if (p->role == RAFT_VOTER) {
        /* Never so few that the rest has no majority that is alive, nor fewer than wanted: another one takes the place
         * first. */
        bool spared = s->voters > 1 && alive - (dead_voter(s, p) ? 0 : 1) >= (s->voters - 1) / 2 + 1;
        bool goes = pinned_away(s->v, p->id) || dead_voter(s, p) || (is_calm(s) && zone_spares(r, s->v, p));
        if (!spared || s->voters <= target || !goes)
            return false;
        change_begin(r, CHANGE_ASSIGN, p->id, NULL, RAFT_STANDBY);
        return true;
    }
    if (p->role == RAFT_SPARE && pin != RAFT_SPARE && p->up) {
        change_begin(r, CHANGE_ASSIGN, p->id, NULL, RAFT_STANDBY);
        return true;
    }
    if (p->role == RAFT_STANDBY && pin == RAFT_SPARE) {
        change_begin(r, CHANGE_ASSIGN, p->id, NULL, RAFT_SPARE);
        return true;
    }
    bool wanted = pin == RAFT_VOTER ||
                  (pin == -1 && (s->voters - s->leaving < target || (s->voters == target && alive < target) ||
                                 (s->voters == target && is_calm(s) && zone_gains(r, s->v, p))));
    if (p->role == RAFT_STANDBY && wanted && caught_up(s, p) && (pin == RAFT_VOTER || !is_second(s, p))) {
        change_begin(r, CHANGE_ASSIGN, p->id, NULL, RAFT_VOTER);
        return true;
    }
    return false;
}

static void record_set_done(struct replication *r, void *arg, int status, struct slice result)
{
    (void)arg, (void)status, (void)result;
    r->membership.proposing = false;
}

void membership_record(struct replication *r, const char *name, const char *value)
{
    r->membership.proposing = true;
    membership_setting_propose(r, name, value, 0, record_set_done, NULL);
}

/* pins: NULL: as they are. */
static void record_set(struct replication *r, uint64_t id, const char *name, const char *address, uint64_t instance,
                       uint32_t format, const char *version, const struct pin *pin)
{
    Merlion__MemberSet m = MERLION__MEMBER_SET__INIT;
    Merlion__Command c = MERLION__COMMAND__INIT;
    m.id = id;
    m.name = (char *)(uintptr_t)name;
    m.address = (char *)(uintptr_t)address;
    m.format_max = format;
    m.instance = instance;
    m.version = (char *)(uintptr_t)version;
    if (pin)
        m.pins = (ProtobufCBinaryData){sizeof *pin, (uint8_t *)(uintptr_t)pin->sha256};
    c.op_case = MERLION__COMMAND__OP_MEMBER_SET;
    c.member_set = &m;
    r->membership.proposing = true;
    membership_propose(r, &c, 0, record_set_done, NULL);
}

/* An invited node came for the first time, or a member with another build. */
static bool record_note(struct survey *s, struct peer *p)
{
    struct store_member m;
    if (!p->up || store_member_get(s->v, p->id, &m) != 0)
        return false;
    if (m.instance != 0 && m.instance != p->hello.instance)
        return false; /* an impostor, or a data folder that was set up anew: never let in */
    if (m.instance == p->hello.instance && m.format_max == p->hello.format_max &&
        slice_eq(m.version, slice_str(p->hello.version)))
        return false;
    char *name = mem_strndup(m.name), *address = mem_strndup(m.address);
    record_set(s->r, p->id, name, address, p->hello.instance, p->hello.format_max, p->hello.version, NULL);
    mem_free(name);
    mem_free(address);
    return true;
}

/* This node, with another build than its record tells. */
static bool own_record_note(struct survey *s)
{
    struct replication *r = s->r;
    struct store_member m;
    if (store_member_get(s->v, r->identity.node_id, &m) != 0 || m.instance != r->identity.instance ||
        (m.format_max == r->identity.format_max && slice_eq(m.version, slice_str(MERLION_VERSION))))
        return false;
    char *name = mem_strndup(m.name), *address = mem_strndup(m.address);
    record_set(r, m.id, name, address, m.instance, r->identity.format_max, MERLION_VERSION, NULL);
    mem_free(name);
    mem_free(address);
    return true;
}

static bool decide_records(struct survey *s)
{
    struct replication *r = s->r;
    if (r->membership.proposing)
        return true;
    if (r->membership.turn != 0)
        return false;
    if (atomic_load(&r->alone) && core_alone_step(r, s->v, record_set_done)) {
        r->membership.proposing = true;
        return true;
    }
    if (!s->self_known && !s->others_known) {
        const char *name = r->identity.name[0] ? r->identity.name : r->c.name ? r->c.name : "node";
        struct pin pin;
        identity_pin(&r->identity, &pin);
        /* The first record sets the format. One that was restored from an old backup must be finalized instead. */
        const bool is_restored = store_setting_get(s->v, SLICE_LITERAL("member.last"), &(struct slice){0}) == 0;
        const uint32_t format =
            is_restored && core_awaits_upgrade(r) ? store_view_format(s->v) : r->identity.format_max;
        record_set(r, r->identity.node_id, name, r->advertise, r->identity.instance, format, MERLION_VERSION, &pin);
        return true;
    }
    if (own_record_note(s))
        return true;
    for (unsigned i = 0; i < r->n_peers; i++)
        if (record_note(s, r->peers[i]))
            return true;
    return s->self_known && (zone_rule_records(r, s->v, s->now) || clock_record_update(r, s->v));
}

void membership_leads(struct replication *r)
{
    struct membership *m = &r->membership;
    m->from_term = raft_current_term(&r->raft);
    m->from_index = raft_last_index(&r->raft);
    m->led_ms = clock_steady_ms();
    /* The clocks that it saw as a follower can be older than the cluster time that its predecessor sent. */
    for (unsigned i = 0; i < r->n_peers; i++)
        r->peers[i]->status.clock_known = false;
    membership_poll_soon(r);
}

void membership_poll_soon(struct replication *r)
{
    r->membership.next_ms = r->membership.status_ms = 0;
}

void membership_decided(struct replication *r)
{
    r->membership.from_index = raft_last_index(&r->raft);
}

/* A state that still replays the log knows some members and not the others. An election that no turn has noticed yet
 * has not set from_term. */
bool membership_known(struct replication *r)
{
    const struct membership *m = &r->membership;
    struct store_position p;
    store_position(r->store, &p);
    return core_is_leader(r) && m->from_term == raft_current_term(&r->raft) && p.index >= m->from_index;
}

static void decide(struct replication *r, int64_t now)
{
    struct membership *m = &r->membership;
    struct survey s = {.r = r, .now = now, .voters = core_voters(r)};
    if (m->step != CHANGE_IDLE || now < m->retry_ms || raft_transferee(&r->raft) != 0 || r->syncing)
        return;
    if (!membership_known(r) || store_view_open(r->store, &s.v) != 0)
        return;
    m->looked_term = m->from_term;
    store_member_each(s.v, record_seen, &s);
    for (unsigned i = 0; i < r->n_peers; i++)
        s.dead += dead_voter(&s, r->peers[i]);
    for (unsigned i = 0; i < r->raft.configuration.n; i++)
        s.leaving += r->raft.configuration.servers[i].role == RAFT_VOTER &&
                     pinned_away(s.v, r->raft.configuration.servers[i].id);
    bool done = decide_records(&s) || decide_config(&s);
    for (unsigned i = 0; !done && i < r->n_peers; i++)
        done = decide_role(&s, r->peers[i]);
    bool leave = (!s.self_known && s.others_known) || pinned_away(s.v, r->identity.node_id);
    uint64_t preferred = done || leave ? 0 : zone_heir(r, s.v, now);
    store_view_close(&s.v);
    if (preferred != 0) {
        m->led_ms = now; /* should it fail, the next try is as far off */
        membership_transfer(r, preferred, NULL);
    }
    /* Removed or demoted ourselves: the next leader does it. */
    if (!done && leave && now >= m->unfit_ms) {
        m->unfit_ms = now + UNFIT_RETRY_MS;
        membership_transfer(r, heir(r, true, UINT32_MAX), NULL);
    }
}

void membership_tick(struct replication *r, int64_t now)
{
    struct membership *m = &r->membership;
    if (now < m->next_ms || r->life != CORE_RUNNING)
        return;
    m->next_ms = now + DECIDE_MS;
    if (!core_is_leader(r))
        return;
    if (now >= m->status_ms) {
        if (cluster_time_tick(r, now)) /* with what the last poll brought */
            m->status_ms = now + POLL_MS;
        status_poll(r);
    }
    struct serving_view view;
    serving_view_collect(r, now, &view);
    const struct serving_decision own = serving_decide(&view, 0);
    uint32_t heirs = own.heirs;
    /* A drained node leads well, whereas one with a broken link would leave a follower without a leader. */
    for (unsigned i = 0;
         atomic_load(&r->draining) && !r->c.no_lead && !r->slow.unfit && !r->disk_full && i < r->n_peers; i++)
        if (conditions_find(&r->peers[i]->conditions, CONDITION_LINK_BROKEN) &&
            !slow_is_well_connected(r, r->peers[i], now))
            heirs &= ~(1U << (i + 1));
    uint64_t to = own.is_poor_leader ? heir(r, true, heirs) : slow_better_leader(r, now);
    if (to != 0 && now >= m->unfit_ms) {
        m->unfit_ms = now + UNFIT_RETRY_MS;
        membership_transfer(r, to, NULL);
    }
    decide(r, now);
}

void membership_lost(struct replication *r)
{
    struct membership *m = &r->membership;
    m->step = CHANGE_IDLE; /* libraft's callbacks for what was under way are ignored by that */
    m->retry_ms = clock_steady_ms() + RETRY_AFTER_MS;
}
