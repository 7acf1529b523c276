/* A node that dropped a damaged end of its log at startup. Core thread.
 *
 * The damage is either a write that a power cut tore, which was never acknowledged, or corruption of entries that were. The
 * mark (replication/raft/mark.h) tells them apart except for the last second before a power cut. So the node must assume
 * that it has lost committed entries, and that its own log is no measure for a candidate's.
 *
 * Until a leader has refilled its log, it therefore supports a candidate, itself included, only if the candidate's log
 * - is at least as up to date as that of every other voter: each committed entry is also on one of those, or
 * - ends in a term that this node had not reached: the leader of that term was elected without it.
 * Voters without a leader state their logs in their pre-vote requests, so this needs no message of its own.
 *
 * The condition is on disk before libraft removes the damaged bytes, and so outlasts a restart.
 *
 * None of this is needed with a synchronous mark, which costs a second sync for each write. A node uses one where a single power
 * cut can take the quorum, and writes wait for another zone anyway. */
#include "replication/core/core.h"
#include "replication/condition.h"
#include "replication/raft/segments.h"

#include <stdio.h>
#include <sysexits.h>
#include <unistd.h>

/* libraft has closed the open segments before the damaged one. It would load a later one at the wrong indexes. */
static int damage_record(const char *data_dir, bool mark_is_exact, struct err_detail *e)
{
    char dir[4200];
    (void)snprintf(dir, sizeof dir, "%s/raft", data_dir);
    int written = raft_segments_written(dir);
    if (written < 0)
        return err_set(e, written, "cannot read %s: %s", dir, err_text(written));
    if (written > 1)
        return err_set(e, ERR_CORRUPT,
                       "the Raft log in %s is corrupt before its last segment: run maild reset, and join the cluster "
                       "again (maild join)",
                       dir);
    return mark_is_exact ? 0 : identity_torn_log_set(data_dir, e);
}

void torn_log_found(struct replication *r)
{
    struct err_detail e;
    int rc = damage_record(r->data_dir, r->mark.exact, &e);
    if (rc != 0)
        core_fatal(r, rc, e.text);
    else if (r->mark.exact)
        log_event(LOG_INFO, "dropping an incomplete write from the Raft log", LOG_U("acknowledged", r->mark.index));
}

/* Only ending the process keeps libraft from removing the evidence. */
void torn_log_found_offline(const char *data_dir)
{
    struct err_detail e;
    if (damage_record(data_dir, false, &e) == 0)
        return;
    (void)fprintf(stderr, "maild: cannot drop the damaged end of the Raft log: %s\n", e.text);
    _exit(EX_IOERR);
}

void torn_log_start(struct replication *r)
{
    r->torn.active = identity_torn_log(r->data_dir);
    r->torn.term = r->guard.term;
    if (r->torn.active)
        log_event(LOG_WARN, "the end of the Raft log was damaged: voting is restricted until a leader has refilled it");
}

static bool may_support(struct replication *r, struct log_end candidate)
{
    const struct raft_configuration *c = &r->raft.configuration;
    if (candidate.term > r->torn.term)
        return true;
    for (unsigned i = 0; i < c->n; i++) {
        if (c->servers[i].role != RAFT_VOTER || c->servers[i].id == r->identity.node_id)
            continue;
        const struct peer *p = core_peer(r, c->servers[i].id);
        if (!p || p->log_end.index == 0 || log_end_is_behind(candidate, p->log_end))
            return false;
    }
    return c->n > 0;
}

bool torn_log_admits(struct replication *r, const struct raft_message *m)
{
    bool is_request = m->type == RAFT_REQUEST_VOTE;
    if (!r->torn.active || (!is_request && !m->request_vote_result.vote_granted))
        return true;
    /* Whoever supports this node has no better log than it has. */
    struct log_end candidate =
        is_request ? (struct log_end){.term = m->request_vote.last_log_term, .index = m->request_vote.last_log_index}
                   : core_log_end(r);
    struct peer *p = core_peer(r, m->server_id);
    if (p)
        p->log_end = candidate;
    return may_support(r, candidate);
}

static void refilled(struct replication *r)
{
    r->torn.active = false;
    identity_torn_log_clear(r->data_dir);
    log_event(LOG_INFO, "the Raft log is complete again");
}

/* An entry of the leader's term follows all of its entries of earlier terms. */
void torn_log_acked(struct replication *r, uint64_t term, uint64_t acked)
{
    if (r->torn.active && r->guard.persisted >= acked && core_term_of(r, r->guard.persisted) == term)
        refilled(r);
}

static bool quorum_needs_own_zone(struct replication *r)
{
    unsigned voters = core_voters(r), elsewhere = 0;
    for (unsigned i = 0; i < r->n_peers; i++)
        elsewhere += r->peers[i]->role == RAFT_VOTER && strcmp(r->peers[i]->status.zone, r->zone) != 0;
    return voters > 1 && elsewhere <= voters / 2;
}

static void mark_mode_update(struct replication *r)
{
    bool wanted = r->zone_rule.wanted && core_is_voter(r, r->identity.node_id) && quorum_needs_own_zone(r);
    /* Until the upgrade, a release before 0.6.0 may be put back, which would acknowledge entries while a seal is on disk. */
    if (wanted == r->mark.synchronous || (wanted && core_awaits_upgrade(r)))
        return;
    raft_guard_synchronous_set(&r->guard, wanted);
    log_event(LOG_INFO, "watermark mode changed", LOG_S("mode", wanted ? "synchronous" : "periodic"));
}

void torn_log_tick(struct replication *r)
{
    mark_mode_update(r);
    if (!r->torn.active)
        return;
    bool is_only_member = core_is_leader(r) && r->raft.configuration.n == 1; /* its term never rises */
    if (is_only_member || core_term_of(r, r->guard.persisted) > r->torn.term)
        refilled(r);
    for (unsigned i = 0; i < r->n_peers && core_leader(r) != 0; i++)
        r->peers[i]->log_end = (struct log_end){0}; /* under a leader, logs grow */
}

void torn_log_problems(struct replication *r, struct conditions *out)
{
    if (r->torn.active && core_leader(r) == 0)
        condition_add(out, CONDITION_TORN_LOG,
                      "the end of its Raft log was damaged, so it votes only when it has heard from every voter");
}
