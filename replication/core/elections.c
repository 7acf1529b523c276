/* Elections among slow disks. Core thread.
 *
 * libraft writes the term and the vote synchronously. If that takes longer than the election timeout, a candidate begins a new term
 * before any vote for the last one arrives, and no leader is ever elected. So the timeout starts after the own write, and grows
 * with the voters' disk latency and with each failed round. A voter that was blocked for so long that its links timed out sends its
 * vote again.
 *
 * Two candidates split the vote if they begin within those two writes of each other. libraft's random timeouts differ by less than
 * that, so they would do it again in every term. The one with the worse log, or else the higher ID, therefore lets the other go
 * first. */
#include "replication/core/core.h"

enum { WRITES_WAITED = 3, BACKOFF_SHIFT_MAX = 3, EXTRA_MAX_MS = 15000 };

static uint64_t backoff_ms(const struct replication *r, unsigned failed)
{
    return failed < 2 ? 0 : (uint64_t)r->c.election_ms << (failed < BACKOFF_SHIFT_MAX ? failed : BACKOFF_SHIFT_MAX);
}

static uint64_t writes_ms(const struct replication *r)
{
    uint64_t ms = WRITES_WAITED * (uint64_t)slow_disks_ms(r);
    return ms < EXTRA_MAX_MS ? ms : EXTRA_MAX_MS;
}

static void timeout_start(struct replication *r, uint64_t delay_ms)
{
    uv_update_time(&r->loop.uv);
    r->raft.election_timer_start = uv_now(&r->loop.uv) + delay_ms;
}

static void vote_written(struct replication *r, uint64_t term)
{
    struct elections *e = &r->elections;
    bool restarted = e->voted_term == 0; /* the vote is one from before the start */
    e->voted_term = term;
    if (restarted && !e->has_vote && raft_state(&r->raft) != RAFT_CANDIDATE)
        return;
    uint64_t extra = writes_ms(r);
    if (r->raft.voted_for == r->identity.node_id && !core_defers_candidacy(r)) /* else it may not have asked */
        extra += backoff_ms(r, e->rounds++);
    timeout_start(r, extra);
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
    if (r->raft.voted_for != 0 && e->voted_term != term)
        vote_written(r, term);
    if (e->yield_term != 0 && e->yield_term == term) { /* the rival's longest timeout, and then its writes */
        e->yield_term = 0;
        timeout_start(r, 2 * writes_ms(r) + backoff_ms(r, e->rounds) + r->c.election_ms);
    }
}

void elections_heard(struct replication *r, const struct raft_message *m)
{
    const struct raft_request_vote *v = &m->request_vote;
    if (m->type != RAFT_REQUEST_VOTE || v->pre_vote || v->term != raft_current_term(&r->raft) ||
        r->raft.voted_for != r->identity.node_id)
        return;
    struct log_end own = core_log_end(r);
    struct log_end rival = {.term = v->last_log_term, .index = v->last_log_index};
    if (log_end_is_behind(own, rival) || (!log_end_is_behind(rival, own) && m->server_id < r->identity.node_id))
        r->elections.yield_term = v->term;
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
