/* What followers told this leader to be on their disks, in its term.
 *
 * A refusal of what a follower has acknowledged came late: of entries that had overtaken others. libraft takes it for a
 * new one while it probes, goes back behind what it knows to be there, and then sends that follower no entry any more.
 *
 * A log that ends before what it acknowledged is found at the start, by the mark. But the mark is synced about once a
 * second: after a power cut it may be behind, and when the last entries are damaged then, too, libraft takes them for a
 * write that was torn, and goes on with a shorter log. Its leader never looks back behind what was acknowledged, so
 * such a follower would get no entry any more as long as that term lasts, and say nothing. So the leader tells what it
 * was told, with each question for the state; who has less knows that its log cannot be trusted. Until then,
 * torn_log.c keeps it from deciding an election.
 *
 * A whole disk that is put back from an old copy (a machine's snapshot) has an old log, vote and mark that agree with each other.
 * So members tell each other, twice a second while it moves, up to where their own disks have what is committed, and remind each other of
 * it: with the first frame of each link, so before any question for a vote on it. A node that has less than it once told
 * ends, and has to join anew. */
#include "replication/core/core.h"

bool acked_take(struct replication *r, uint64_t id, const struct raft_append_entries_result *a)
{
    struct peer *p = core_peer(r, id);
    if (!p || !core_is_leader(r) || a->term != raft_current_term(&r->raft))
        return true;
    if (p->acked_term != a->term)
        p->acked = 0;
    p->acked_term = a->term;
    if (a->rejected != 0)
        p->sent_end = 0;
    if (a->rejected == 0 && a->last_log_index > p->acked)
        p->acked = a->last_log_index;
    return a->rejected == 0 || a->rejected > p->acked;
}

void acked_encode(struct replication *r, const struct peer *p, uint8_t out[ACKED_BYTES])
{
    bool known = core_is_leader(r) && p->acked_term == raft_current_term(&r->raft);
    put_le64(out, known ? p->acked_term : 0);
    put_le64(out + 8, known ? p->acked : 0);
}

enum { KEPT_MS = 500 };

/* The next start says what to do, and does not vote. */
static void lost_end(struct replication *r, uint64_t last, uint64_t told)
{
    char why[200];
    snprintf(why, sizeof why,
             "the Raft log lacks entries that this node acknowledged: it ends at %llu, expected %llu. The disk was "
             "rolled back to an old copy, or lost data",
             (unsigned long long)last, (unsigned long long)told);
    int rc = mark_raise(&r->mark, told, 0);
    if (rc == 0)
        rc = mark_sync(&r->mark);
    if (rc != 0)
        log_event(LOG_ERROR, "the mark was not written", LOG_E("error", rc));
    core_fatal(r, ERR_CORRUPT, why);
}

/* An index of another term than ours proves nothing, because its leader may have cut our log since. */
void acked_check(struct replication *r, struct slice payload)
{
    struct reader in = {.in = payload};
    uint64_t term = read_u64(&in), acked = read_u64(&in), last = raft_last_index(&r->raft);
    if (in.failed || term != raft_current_term(&r->raft) || raft_state(&r->raft) != RAFT_FOLLOWER)
        return;
    if (last < acked)
        lost_end(r, last, acked);
    else
        torn_log_acked(r, term, acked);
}

/* ---- before any vote ---- */

static uint64_t kept(struct replication *r)
{
    uint64_t commit = raft_commit_index(&r->raft), disk = r->guard.persisted;
    return commit < disk ? commit : disk;
}

void kept_tell(struct replication *r, struct peer *p, struct link *l)
{
    uint8_t frame[16];
    put_le64(frame, kept(r));
    put_le64(frame + 8, p->kept);
    if (link_send(l, LINK_KEPT, slice_make(frame, sizeof frame), (struct slice){NULL, 0}) == 0)
        p->kept_told = kept(r);
}

void kept_heard(struct replication *r, struct peer *p, struct slice payload)
{
    struct reader in = {.in = payload};
    uint64_t theirs = read_u64(&in), ours = read_u64(&in), last = raft_last_index(&r->raft);
    if (in.failed)
        return;
    if (theirs > p->kept)
        p->kept = theirs;
    if (ours > last)
        lost_end(r, last, ours);
}

void kept_tick(struct replication *r, int64_t now)
{
    if (now < r->kept_ms)
        return;
    r->kept_ms = now + KEPT_MS;
    for (unsigned i = 0; i < r->n_peers; i++) {
        struct link *l = core_link(r, r->peers[i]->id);
        if (l && r->peers[i]->kept_told != kept(r))
            kept_tell(r, r->peers[i], l);
    }
}
