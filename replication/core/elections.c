/* Elections among slow disks. Core thread.
 *
 * libraft writes the term and the vote synchronously. If that takes longer than the election timeout, a candidate begins a new term
 * before any vote for the last one arrives, and no leader is ever elected. So the timeout starts after the own write, and grows
 * with the voters' disk latency and with each failed round. A voter that was blocked for so long that its links timed out sends its
 * vote again. */
#include "replication/core/core.h"

enum { WRITES_WAITED = 3, BACKOFF_SHIFT_MAX = 3, EXTRA_MAX_MS = 15000 };

static uint64_t backoff_ms(const struct replication *r)
{
    unsigned failed = r->elections.rounds - 1;
    return failed < 2 ? 0 : (uint64_t)r->c.election_ms << (failed < BACKOFF_SHIFT_MAX ? failed : BACKOFF_SHIFT_MAX);
}

void elections_turn(struct replication *r)
{
    struct elections *e = &r->elections;
    uint64_t term = raft_current_term(&r->raft);
    if (core_leader(r) != 0 || core_is_leader(r)) {
        e->rounds = 0;
        e->voted_term = r->raft.voted_for != 0 ? term : e->voted_term;
        return;
    }
    if (r->raft.voted_for == 0 || e->voted_term == term)
        return;
    bool restarted = e->voted_term == 0; /* the vote is one from before the start */
    e->voted_term = term;
    if (restarted && !e->has_vote && raft_state(&r->raft) != RAFT_CANDIDATE)
        return;
    uint64_t extra = WRITES_WAITED * (uint64_t)slow_disks_ms(r);
    extra = extra < EXTRA_MAX_MS ? extra : EXTRA_MAX_MS;
    if (r->raft.voted_for == r->identity.node_id && !core_defers_candidacy(r)) { /* else it may not have asked */
        e->rounds++;
        extra += backoff_ms(r);
    }
    uv_update_time(&r->loop.uv);
    r->raft.election_timer_start = uv_now(&r->loop.uv) + extra;
}

void elections_sent(struct replication *r, const struct raft_message *m)
{
    const struct raft_request_vote_result *v = &m->request_vote_result;
    if (m->type != RAFT_REQUEST_VOTE_RESULT || v->pre_vote || !v->vote_granted)
        return;
    r->elections.vote = *m;
    r->elections.vote.server_address = NULL;
    r->elections.has_vote = true;
}

void elections_peer_up(struct replication *r, uint64_t id)
{
    const struct raft_message *m = &r->elections.vote;
    if (r->elections.has_vote && m->server_id == id && m->request_vote_result.term == raft_current_term(&r->raft) &&
        core_leader(r) == 0)
        core_send(r, m);
}
