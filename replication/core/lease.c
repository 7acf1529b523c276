/* A leader's lease: while it holds, the leader answers linearizable reads without asking anybody.
 *
 *   leader, a round (readindex.c)        voters                        who stands for election
 *   begins at s ───── "your term?" ────► still the same: answer, and
 *   a majority promised:                 a promise of PROMISE_MS  ◄─── "your vote?" waits here until it is over
 *   lease until s + LEASE_MS
 *
 * Why nobody else can have been elected while it holds:
 * 1. To elect somebody takes a majority, which shares a member with the one that promised. No members change while there
 *    is a lease, so both go by the same ones, or by committed ones and those right before, whose majorities share one, too.
 * 2. That member promised after s, and until PROMISE_MS later it gives no vote and asks for none. Nothing else counts: not
 *    libraft's timers, nor a leader whose address refuses connections (gone.c). A member that starts has forgotten what it
 *    promised, so it waits that long before it takes part.
 * 3. Only rates of steady clocks matter, not what they show. LEASE_MS is a tenth less, a thousand times what clocks drift.
 * 4. A leader that hands over tells its heir to stand at once, and the others to vote: nobody waits. So its lease ends before
 *    it says that, and in this term there is no other: the word may arrive late. The heir may use it for one election, of the
 *    next term; libraft would go on saying it.
 *
 * Why a process that stands still (SIGSTOP) does no harm: the clock is read after the request came (lease_read). At that
 * moment, the request being under way, nobody else led; what was acknowledged before is committed here. However long the
 * answer then takes, it says what was true meanwhile.
 *
 * What a steady clock must not do is stand still while others go on. A virtual machine that is halted, and does not notice,
 * has such a clock. So there are no leases unless the operator rules that out: [peer] read_lease = yes. */
#include "replication/core/core.h"

#include "base/clock.h"
#include "replication/raft/message.h"

#include <unistd.h>

/* The promise holds up an election after the leader's death, when there were reads right before; so it is short. */
enum { PROMISE_MS = 150, LEASE_MS = PROMISE_MS * 9 / 10, RENEW_MS = LEASE_MS / 2 };

/* ---- voters ---- */

void lease_start_wait(const struct replication *r)
{
    int64_t rest = r->started_ms + PROMISE_MS - clock_steady_ms();
    if (!r->mark.fresh && rest >= 0)
        usleep((unsigned)(rest + 1) * 1000);
}

/* A candidate is about to break its promise: its answer says only where it is. */
bool lease_promise(struct replication *r, uint64_t term)
{
    if (term != raft_current_term(&r->raft) || raft_state(&r->raft) == RAFT_CANDIDATE)
        return false;
    r->lease.promised_ms = clock_steady_ms() + PROMISE_MS;
    return true;
}

bool lease_promised(const struct replication *r, int64_t now)
{
    return now <= r->lease.promised_ms;
}

/* libraft's pre-votes are no votes, and go on. */
bool lease_may_ask(struct replication *r, struct raft_request_vote *v)
{
    v->disrupt_leader = v->disrupt_leader && v->term == r->lease.told_term + 1;
    return v->pre_vote || v->disrupt_leader || !lease_promised(r, clock_steady_ms());
}

bool lease_vote_waits(struct replication *r, struct peer *p, struct slice payload)
{
    struct message_head h;
    if (!message_head_read(payload, &h))
        return false;
    if (h.type == RAFT_TIMEOUT_NOW)
        r->lease.told_term = h.term;
    if (h.type != RAFT_REQUEST_VOTE || h.pre_vote || h.disrupt || !lease_promised(r, clock_steady_ms()))
        return false;
    if (p) {
        bytes_unref(&p->vote);
        p->vote = bytes_copy(payload);
    }
    return true;
}

static void votes_go_on(struct replication *r)
{
    for (unsigned i = 0; i < r->n_peers; i++) {
        struct bytes *vote = PTR_TAKE(r->peers[i]->vote);
        if (vote)
            core_raft_receive(r, r->peers[i]->id, r->peers[i]->address, bytes_slice(vote));
        bytes_unref(&vote);
    }
}

/* ---- the leader ---- */

void lease_end(struct replication *r)
{
    atomic_store(&r->lease.until_ms, 0);
    r->lease.round = false;
}

void lease_handing_over(struct replication *r)
{
    lease_end(r);
    r->lease.over_term = raft_current_term(&r->raft);
}

/* The state is level, and no members change: a read then only has to compare two numbers. */
static bool may_have(struct replication *r)
{
    return !r->c.no_read_lease && core_is_leader(r) && r->lease.over_term != raft_current_term(&r->raft) &&
           raft_transferee(&r->raft) == 0 && !membership_changes(r) && !r->syncing &&
           core_is_voter(r, r->identity.node_id);
}

/* The leader is one of the voters, and promises like them. */
bool lease_round_begins(struct replication *r)
{
    r->lease.round = may_have(r) && lease_promise(r, raft_current_term(&r->raft));
    return r->lease.round;
}

void lease_begin(struct replication *r, int64_t asked_ms)
{
    bool open = r->lease.round;
    r->lease.round = false;
    if (!open || !may_have(r))
        return;
    lease_committed(r, raft_commit_index(&r->raft));
    atomic_store(&r->lease.until_ms, asked_ms + LEASE_MS);
}

void lease_committed(struct replication *r, uint64_t index)
{
    if (index > atomic_load(&r->lease.committed))
        atomic_store(&r->lease.committed, index);
}

bool lease_holds(struct replication *r)
{
    if (!atomic_load(&r->lease.used))
        atomic_store(&r->lease.used, true);
    return clock_steady_ms() < atomic_load(&r->lease.until_ms);
}

bool lease_read(struct replication *r)
{
    return lease_holds(r) && applier_applied(r->applier) >= atomic_load(&r->lease.committed);
}

bool lease_wants_round(struct replication *r, int64_t now)
{
    if (atomic_load(&r->lease.until_ms) - now > RENEW_MS || !may_have(r))
        return false;
    return atomic_exchange(&r->lease.used, false);
}

void lease_tick(struct replication *r, int64_t now)
{
    if (atomic_load(&r->lease.until_ms) <= now)
        atomic_store(&r->lease.until_ms, 0);
    if (r->lease.promised_ms != 0 && !lease_promised(r, now)) {
        r->lease.promised_ms = 0;
        votes_go_on(r);
    }
}
