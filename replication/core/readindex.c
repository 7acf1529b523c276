/* Linearizable reads without a log write (Raft dissertation 6.4). docs/internals/replication.md has the safety argument.
 *
 *   leader:    has committed in its term (else a barrier first)
 *              ─► notes its commit index
 *              ─► asks the voters for their term
 *              ─► a majority was in our term after the read began: nobody else led before it, the index is good
 *   follower:  asks the leader for such an index. It sends its term, and so counts towards that majority
 *   both:      wait until the own store has applied it
 *
 * A leader's question to the voters and a follower's to the leader are both rounds. They are numbered and may overlap; an answer
 * counts for the reads of its round and of earlier ones. While a round's lease holds the leader needs no other
 * (lease.c), and its own clients' reads do not even come here when the store has all that is committed. */
#include "replication/core/core.h"

#include "base/clock.h"

enum {
    ASK_MS = 1000,
    RETRY_MS = 10,
    ROUNDS_PER_TRIP = 8,
    ROUND_GAP_MIN_US = 500, /* on a local network, reads rather share the next round */
};

void reads_init(struct replication *r)
{
    list_init(&r->reads.waiting);
    list_init(&r->reads.asked);
    list_init(&r->reads.known);
}

static void read_done(struct replication *r, struct read_wait *w, int status)
{
    list_remove(&w->item);
    if (w->b) {
        w->b->status = status;
        w->b->impl = NULL;
        task_post(w->b->home, &w->b->task);
    } else if (w->cb) {
        bool leads = core_is_leader(r) && raft_current_term(&r->raft) == w->term;
        w->cb(r, w->cb_arg, status == 0 && !leads ? ERR_NOTLEADER : status);
    } else {
        core_answer_status(r, w->origin, status, w->index);
    }
    mem_free(w);
}

static void move_all(struct list *from, struct list *to)
{
    while (!list_empty(from)) {
        struct list *it = from->next;
        list_remove(it);
        list_append(to, it);
    }
}

static void read_run(struct task *t)
{
    struct read_wait *w = container_of(t, struct read_wait, task);
    struct replication *r = w->r;
    list_init(&w->item);
    status_count(r, &r->now.read_barriers);
    if (r->life == CORE_CLOSING) {
        read_done(r, w, ERR_CANCELED);
        return;
    }
    w->asked_ms = clock_steady_ms();
    if (w->deadline_ms == 0)
        w->deadline_ms = clock_steady_ms() + r->c.write_wait_ms;
    list_append(&r->reads.waiting, &w->item);
}

void replication_read(struct replication *r, struct read_barrier *b)
{
    if (!r || !r->member) { /* NULL: a task of the main loop runs after replication_stop */
        b->status = ERR_UNAVAILABLE;
        task_post(b->home, &b->task);
        return;
    }
    if (lease_read(r)) {
        status_count(r, &r->now.read_barriers);
        b->status = 0;
        task_post(b->home, &b->task);
        return;
    }
    struct read_wait *w = mem_zalloc(sizeof *w);
    *w = (struct read_wait){.task.run = read_run, .r = r, .b = b, .deadline_ms = b->deadline_ms};
    b->impl = w;
    task_post(&r->loop.queue, &w->task);
}

void reads_asked(struct replication *r, struct origin o, uint64_t from, struct slice payload)
{
    if (!core_is_leader(r)) {
        core_answer_status(r, o, ERR_NOTLEADER, 0);
        return;
    }
    struct read_wait *w = mem_zalloc(sizeof *w);
    *w = (struct read_wait){.r = r, .origin = o, .asker = from, .deadline_ms = clock_steady_ms() + ASK_MS};
    w->term = read_u64(&(struct reader){.in = payload});
    list_append(&r->reads.waiting, &w->item);
}

void reads_internal(struct replication *r, int64_t deadline_ms, read_cb cb, void *arg)
{
    struct read_wait *w = mem_zalloc(sizeof *w);
    *w = (struct read_wait){.r = r, .cb = cb, .cb_arg = arg, .deadline_ms = deadline_ms};
    w->term = raft_current_term(&r->raft);
    list_append(&r->reads.waiting, &w->item);
}

/* Others only wanted the index; ours wait for the store. */
static void read_known(struct replication *r, struct read_wait *w, uint64_t index)
{
    w->index = index;
    if (w->b || w->cb) {
        list_remove(&w->item);
        list_append(&r->reads.known, &w->item);
        applier_show(r->applier, index);
    } else {
        read_done(r, w, 0);
    }
}

static void index_known(struct replication *r, struct list *of, uint64_t index)
{
    LIST_EACH(it, tmp, of)
        read_known(r, container_of(it, struct read_wait, item), index);
    reads_applied(r);
}

/* ---- rounds ---- */

/* A request of a round, until it is answered. */
struct round_ask {
    struct replication *r;
    uint64_t round, peer, term;
};

static bool round_ask(struct replication *r, uint64_t peer, uint8_t type, struct slice payload, link_answer_cb cb)
{
    struct link *l = core_link(r, peer);
    if (!l)
        return false;
    struct round_ask *a = mem_alloc(sizeof *a);
    *a = (struct round_ask){r, r->reads.round + 1, peer, raft_current_term(&r->raft)};
    if (link_request(l, type, payload, (struct slice){NULL, 0}, CORE_ROUND_MS, cb, a) == 0)
        return true;
    mem_free(a);
    return false;
}

/* Its requests have just been sent: it is the round of all that wait. */
static void round_begun(struct replication *r)
{
    struct reads *s = &r->reads;
    s->round++;
    s->round_us = clock_steady_us();
    uv_timer_stop(&s->timer);
    LIST_EACH_OF(struct read_wait, w, &s->waiting, item) {
        w->round = s->round;
        w->round_us = s->round_us;
        w->index = raft_commit_index(&r->raft); /* a follower gets the leader's instead */
    }
    move_all(&s->waiting, &s->asked);
}

static int64_t oldest_round_us(const struct reads *s)
{
    return container_of(s->asked.next, struct read_wait, item)->round_us;
}

/* The turn follows by itself. */
static void round_came_due(uv_timer_t *t)
{
    (void)t;
}

/* The age of the oldest open round stands for the round trip. Spacing rounds by a part of it bounds both what a read waits for
 * its round and the number of rounds in flight, however many reads there are. */
static bool round_is_due(struct replication *r)
{
    struct reads *s = &r->reads;
    if (list_empty(&s->asked))
        return true;
    int64_t gap_us = (s->round_us - oldest_round_us(s)) / ROUNDS_PER_TRIP;
    int64_t left_us = s->round_us + (gap_us > ROUND_GAP_MIN_US ? gap_us : ROUND_GAP_MIN_US) - clock_steady_us();
    if (left_us > 0)
        uv_timer_start(&s->timer, round_came_due, (uint64_t)(left_us + 999) / 1000, 0);
    return left_us <= 0;
}

/* ---- leader ---- */

/* Was that member in this leader's term at some moment after the read began? */
static bool confirms(struct replication *r, uint64_t id, const struct read_wait *w, uint64_t round)
{
    if (id == r->identity.node_id)
        return true;
    if (id == w->asker && w->term == raft_current_term(&r->raft) && r->raft.configuration_uncommitted_index == 0)
        return true;
    const struct peer *p = core_peer(r, id);
    return p && p->read_round >= round;
}

/* round: the first that began after the read did. */
static bool is_confirmed(struct replication *r, const struct read_wait *w, uint64_t round)
{
    const struct raft_configuration *c = &r->raft.configuration;
    unsigned votes = 0;
    for (unsigned i = 0; i < c->n; i++)
        votes += c->servers[i].role == RAFT_VOTER && confirms(r, c->servers[i].id, w, round);
    return votes >= core_majority(r);
}

/* With up to three voters, the reads of a voter need no round. */
static void waiting_confirm(struct replication *r)
{
    LIST_EACH_OF(struct read_wait, w, &r->reads.waiting, item)
        if (is_confirmed(r, w, r->reads.round + 1))
            read_known(r, w, raft_commit_index(&r->raft));
    reads_applied(r);
}

static void asked_confirm(struct replication *r, uint64_t up_to_round)
{
    LIST_EACH_OF(struct read_wait, w, &r->reads.asked, item) {
        if (w->round > up_to_round)
            break;
        if (is_confirmed(r, w, w->round))
            read_known(r, w, w->index);
    }
    reads_applied(r);
}

static void promise_count(struct replication *r)
{
    if (++r->reads.promises >= core_majority(r))
        lease_begin(r, r->reads.lease_ms);
}

static void term_answered(void *arg, int status, struct slice payload)
{
    struct round_ask a = *(struct round_ask *)arg;
    struct replication *r = a.r;
    mem_free(arg);
    if (status != 0 || r->life == CORE_CLOSING || !core_is_leader(r) || a.term != raft_current_term(&r->raft))
        return;
    struct reader in = {.in = payload};
    uint64_t term = read_u64(&in);
    bool promised = read_u8(&in);
    struct peer *p = core_peer(r, a.peer);
    if (in.failed || term != a.term || !p)
        return;
    if (a.round > p->read_round)
        p->read_round = a.round;
    if (promised && a.round == r->reads.lease_round)
        promise_count(r);
    asked_confirm(r, a.round);
}

/* One round at a time collects promises. */
static bool lease_round_is_open(const struct replication *r, int64_t now)
{
    return r->lease.round && now - r->reads.lease_ms <= CORE_ROUND_MS;
}

static void round_start(struct replication *r, int64_t now)
{
    struct reads *s = &r->reads;
    bool for_lease = !lease_round_is_open(r, now) && lease_round_begins(r);
    uint8_t ask[9];
    put_le64(ask, raft_current_term(&r->raft));
    ask[8] = !for_lease; /* without a lease a promise would only delay the next election */
    for (unsigned i = 0; i < r->n_peers; i++)
        if (r->peers[i]->role == RAFT_VOTER)
            round_ask(r, r->peers[i]->id, LINK_TERM, slice_make(ask, sizeof ask), term_answered);
    round_begun(r);
    if (for_lease) {
        s->lease_round = s->round;
        s->lease_ms = now;
        s->promises = 0;
        promise_count(r); /* its own */
    }
    if (core_majority(r) == 1) /* no answer will come */
        asked_confirm(r, s->round);
}

void reads_term_asked(struct replication *r, struct origin o, struct slice payload)
{
    struct reader in = {.in = payload};
    uint64_t term = read_u64(&in);
    bool no_lease = read_u8(&in);
    uint8_t a[9];
    put_le64(a, raft_current_term(&r->raft));
    a[8] = !in.failed && !no_lease && lease_promise(r, term);
    core_answer(r, o, slice_make(a, sizeof a), (struct slice){NULL, 0});
}

static void barrier_done(struct raft_barrier *b, int status)
{
    struct replication *r = b->data;
    (void)status; /* a new leader is noticed by itself */
    r->reads.barrier_pending = false;
}

/* Entries of earlier terms are committed only through one of ours: until then our commit index may lie behind what was
 * acknowledged. */
static bool committed_in_term(struct replication *r)
{
    struct reads *s = &r->reads;
    if (core_term_of(r, raft_commit_index(&r->raft)) == raft_current_term(&r->raft))
        return true;
    if (s->barrier_pending)
        return false;
    s->barrier.data = r;
    int rc = raft_barrier(&r->raft, &s->barrier, barrier_done);
    s->barrier_pending = rc == 0;
    if (rc != 0 && rc != RAFT_NOTLEADER && rc != RAFT_NOSPACE && rc != RAFT_CANTCHANGE)
        core_fatal(r, ERR_IO, raft_strerror(rc));
    return false;
}

/* ---- follower ---- */

static void index_answered(void *arg, int status, struct slice payload)
{
    struct round_ask a = *(struct round_ask *)arg;
    struct replication *r = a.r;
    struct reads *s = &r->reads;
    mem_free(arg);
    if (r->life == CORE_CLOSING)
        return;
    struct reader in = {.in = payload};
    if (status == 0)
        status = (int)(int32_t)read_u32(&in);
    uint64_t index = read_u64(&in);
    LIST_EACH_OF(struct read_wait, w, &s->asked, item) {
        if (w->round > a.round)
            break;
        if (status == 0 && !in.failed) {
            read_known(r, w, index);
            continue;
        }
        /* Again, a little later. */
        list_remove(&w->item);
        list_append(&s->waiting, &w->item);
        s->not_before_ms = clock_steady_ms() + RETRY_MS;
    }
    reads_applied(r);
}

static void index_ask(struct replication *r, uint64_t leader)
{
    uint8_t term[8];
    put_le64(term, raft_current_term(&r->raft));
    if (round_ask(r, leader, LINK_READ_INDEX, slice_make(term, sizeof term), index_answered))
        round_begun(r);
}

/* ---- turns ---- */

/* What other nodes, or its own parts, asked a leader that is none any more. */
static void leaders_refuse(struct replication *r)
{
    LIST_EACH_OF(struct read_wait, w, &r->reads.waiting, item)
        if (!w->b)
            read_done(r, w, ERR_NOTLEADER);
}

/* Internal ones end with their term, also when this node leads the next one, or only waits for its own state. */
static void internal_refuse(struct replication *r)
{
    struct list *all[] = {&r->reads.waiting, &r->reads.known};
    for (int i = 0; i < 2; i++) {
        LIST_EACH_OF(struct read_wait, w, all[i], item)
            if (w->cb && (!core_is_leader(r) || w->term != raft_current_term(&r->raft)))
                read_done(r, w, ERR_NOTLEADER);
    }
}

void reads_turn(struct replication *r)
{
    struct reads *s = &r->reads;
    bool leads = core_is_leader(r);
    if (leads && !list_empty(&s->waiting) && lease_holds(r))
        index_known(r, &s->waiting, raft_commit_index(&r->raft));
    if (list_empty(&s->waiting))
        return;
    int64_t now = clock_steady_ms();
    if (leads) {
        if (!committed_in_term(r))
            return;
        waiting_confirm(r);
        if (!list_empty(&s->waiting) && round_is_due(r))
            round_start(r, now);
        return;
    }
    leaders_refuse(r);
    uint64_t leader = core_leader(r);
    if (leader != 0 && !list_empty(&s->waiting) && now >= s->not_before_ms && round_is_due(r))
        index_ask(r, leader);
}

void reads_tick(struct replication *r, int64_t now)
{
    struct reads *s = &r->reads;
    struct list *all[] = {&s->waiting, &s->asked, &s->known};
    for (int i = 0; i < 3; i++) {
        LIST_EACH_OF(struct read_wait, w, all[i], item)
            if (w->deadline_ms <= now ||
                client_is_refused(r->refuses_clients, w->b && w->b->for_client, now - w->asked_ms))
                read_done(r, w, ERR_UNAVAILABLE);
    }
    /* A round that found no majority: a new one, for all. */
    if (!list_empty(&s->asked) && now - oldest_round_us(s) / 1000 > CORE_ROUND_MS)
        move_all(&s->asked, &s->waiting);
    if (!lease_round_is_open(r, now) && core_is_leader(r) && lease_wants_round(r, now) && committed_in_term(r))
        round_start(r, now);
}

void reads_applied(struct replication *r)
{
    if (list_empty(&r->reads.known))
        return;
    uint64_t applied = applier_applied(r->applier);
    LIST_EACH_OF(struct read_wait, w, &r->reads.known, item)
        if (w->index <= applied && !r->syncing)
            read_done(r, w, 0);
}

void reads_leader_changed(struct replication *r)
{
    struct reads *s = &r->reads;
    s->not_before_ms = 0;
    move_all(&s->asked, &s->waiting);
    internal_refuse(r);
    if (!core_is_leader(r))
        leaders_refuse(r);
}

void reads_cancel(struct replication *r)
{
    struct list *all[] = {&r->reads.waiting, &r->reads.asked, &r->reads.known};
    for (int i = 0; i < 3; i++)
        while (!list_empty(all[i]))
            read_done(r, container_of(all[i]->next, struct read_wait, item), ERR_CANCELED);
}

bool reads_open(const struct replication *r)
{
    const struct reads *s = &r->reads;
    return !list_empty(&s->waiting) || !list_empty(&s->asked) || !list_empty(&s->known) ||
           atomic_load(&r->lease.until_ms) != 0 || r->lease.promised_ms != 0;
}
