/* When libraft looks at its timers. Every heartbeat_ms, but for the times at which it would find nothing to do:
 * - a leader whose members all have everything tells them half as often that it lives;
 * - a follower's time cannot be over while its leader was heard a moment ago. */
#include "replication/core/core.h"

#include "base/clock.h"

/* Never more than two fifths of the silence that anybody bears. */
static int64_t calm_ms(const struct replication *r)
{
    unsigned patience = r->c.election_ms < r->c.dead_after_ms / 2 ? r->c.election_ms : r->c.dead_after_ms / 2;
    return 2 * r->c.heartbeat_ms <= patience * 2 / 5 ? 2 * r->c.heartbeat_ms : r->c.heartbeat_ms;
}

static bool all_level(struct replication *r)
{
    for (unsigned i = 0; i < r->n_peers; i++) {
        const struct peer *p = r->peers[i];
        bool level = p->up && p->acked_term == raft_current_term(&r->raft) && p->acked == raft_last_index(&r->raft);
        if (p->in_config && p->role != RAFT_SPARE && !level)
            return false;
    }
    return true;
}

int64_t ticks_raft_due(struct replication *r, int64_t now)
{
    int64_t after = r->raft_ticked_ms;
    if (core_is_leader(r))
        return all_level(r) ? clock_beat_ms(after, calm_ms(r)) : after + r->c.heartbeat_ms;
    if (raft_state(&r->raft) == RAFT_FOLLOWER && core_leader(r) != 0) {
        int64_t until = now - raft_guard_silent_ms(&r->guard, &r->raft) + r->c.election_ms / 2;
        after = until > after ? until : after;
    }
    /* Counted from the own start: followers that count from the same heartbeat would stand for election together. */
    return r->started_ms + clock_beat_ms(after - r->started_ms, r->c.heartbeat_ms);
}
