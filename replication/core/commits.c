/* Who hears of a commit, and when. Where somebody waits for it, at once: the leader's applier, and a follower that has
 * a write or a read under way. The others hear of the first one at once, too, and of those that follow closely every
 * few milliseconds together: a message, a wake and a transaction for several entries.
 *
 * Nothing that was promised depends on it: it is as if a network or a thread were that much slower. */
#include "replication/core/core.h"

#include "base/clock.h"

enum {
    TOGETHER_MS = 4,
    WAITS_MS = 100, /* a follower that asked for something counts as waiting for so long */
};

void commits_untold(struct replication *r)
{
    for (unsigned i = 0; i < r->n_peers; i++)
        r->peers[i]->told_commit = 0;
}

/* libraft tells followers of a commit with the next entries or heartbeat: up to 100 ms later. So there is a heartbeat of
 * ours for what nothing else told them: an AppendEntries without entries, right after what the peer is known to have.
 * False: nothing is to be told. */
static bool message_make(struct replication *r, const struct peer *p, struct raft_message *m_r)
{
    uint64_t commit = raft_commit_index(&r->raft);
    raft_index match = 0;
    if (!p->in_config || !p->up || p->told_commit >= commit || raft_match_index(&r->raft, p->id, &match) != 0)
        return false;
    uint64_t told = commit < match ? commit : match;
    uint64_t term = match ? core_term_of(r, match) : 0;
    *m_r = (struct raft_message){.type = RAFT_APPEND_ENTRIES,
                                 .server_id = p->id,
                                 .append_entries = {.term = raft_current_term(&r->raft),
                                                    .prev_log_index = match,
                                                    .prev_log_term = term,
                                                    .leader_commit = told}};
    return told > p->told_commit && term != 0;
}

/* The turn follows by itself. */
static void time_came(uv_timer_t *t)
{
    container_of(t, struct replication, commits.timer)->commits.due_ms = 0;
}

/* For what nobody waits for. If not now, there is another turn when it is. */
static bool is_time(struct replication *r, int64_t now, int64_t *last_ms)
{
    int64_t left = *last_ms + TOGETHER_MS - now;
    if (left <= 0)
        *last_ms = now;
    else if (r->commits.due_ms == 0 || now + left < r->commits.due_ms) {
        r->commits.due_ms = now + left;
        uv_timer_start(&r->commits.timer, time_came, (uint64_t)left, 0);
    }
    return left <= 0;
}

static void followers_tell(struct replication *r)
{
    struct raft_message m;
    for (unsigned i = 0; i < r->n_peers; i++) {
        struct peer *p = r->peers[i];
        if (!message_make(r, p, &m))
            continue;
        int64_t now = clock_steady_ms();
        if (now - p->wanted_ms < WAITS_MS || is_time(r, now, &p->told_ms))
            core_send_hushed(r, &m); /* what it would answer is known */
    }
}

static void applier_tell(struct replication *r)
{
    bool waited =
        core_is_leader(r) || proposals_open(r) || !list_empty(&r->reads.asked) || !list_empty(&r->reads.known);
    if (!waited && !is_time(r, clock_steady_ms(), &r->commits.woken_ms))
        return;
    r->commits.given = false;
    applier_wake(r->applier);
}

void commits_turn(struct replication *r)
{
    if (r->commits.given)
        applier_tell(r);
    if (core_is_leader(r))
        followers_tell(r);
}
