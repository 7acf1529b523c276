/* libraft in its loop: opening it, its state machine callbacks, the guards' events, noticing what changed. */
#include "base/file.h"
#include "replication/core/core.h"
#include "replication/raft/fail_fast.h"
#include "replication/raft/leftovers.h"
#include "replication/raft/message.h"
#include "replication/raft/segments.h"

#include "base/clock.h"

#include <dirent.h>
#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum {
    INFLIGHT_ENTRIES = 128,
    INSTALL_TIMEOUT_MS = 5000,
    UNFIT_WAIT_MS = 5000,
    STALLED_FREE_BYTES = 32 * 1024 * 1024,
    SPACELESS_MS = 5000, /* after space has returned */
    DISK_RETRY_MS = 1000 /* a new segment of the log, for which there was no space */
};

uint64_t core_term_of(const struct replication *r, uint64_t index)
{
    return raft_guard_term_of(&r->raft, index);
}

struct log_end core_log_end(struct replication *r)
{
    uint64_t last = raft_last_index(&r->raft);
    return (struct log_end){.term = core_term_of(r, last), .index = last};
}

uint64_t core_leader(struct replication *r)
{
    raft_id id = 0;
    const char *address;
    if (r->started)
        raft_leader(&r->raft, &id, &address);
    return id;
}

bool core_awaits_upgrade(const struct replication *r)
{
    return r->c.format_min && store_format(r->store) < r->c.format_min;
}

bool core_is_out_of_service(const struct replication *r)
{
    return r->syncing || atomic_load(&r->draining) || r->life != CORE_RUNNING;
}

/* If most disks are below their reserve there is no better candidate to wait for, and only a leader can free space. A node
 * with no_lead does not wait either: it may be the only survivor that has the whole log. */
bool core_defers_candidacy(const struct replication *r)
{
    bool disk_is_worse = r->disk_full && (!atomic_load(&r->others_full) || applier_waits(r->applier));
    return disk_is_worse || r->slow.is_outpaced || core_is_out_of_service(r);
}

/* ---- state machine ---- */

static void fresh_add(struct replication *r, uint64_t index, struct slice entry)
{
    struct applier_entry *e = mem_alloc(sizeof *e + entry.n);
    *e = (struct applier_entry){.index = index, .term = core_term_of(r, index), .n = entry.n};
    memcpy(e->p, entry.p, entry.n);
    *r->fresh_last = e;
    r->fresh_last = &e->next;
}

/* The applier detects that the cluster has lost changes by a newer term at an index that the state already contains. It is
 * given only commands, so a barrier or configuration entry at the state's index is passed on as an empty entry. */
static void start_position_check(struct replication *r, uint64_t committed)
{
    if (r->start.index == 0 || committed < r->start.index)
        return;
    if (r->start.term != 0 && core_term_of(r, r->start.index) > r->start.term)
        fresh_add(r, r->start.index, SLICE_LITERAL(""));
    r->start.index = 0;
}

/* libraft's buffer goes back to it: the entry is copied. Its index is the one after the last applied at this moment. */
static int fsm_apply(struct raft_fsm *fsm, const struct raft_buffer *buf, void **result)
{
    struct replication *r = fsm->data;
    uint64_t index = raft_last_applied(&r->raft) + 1;
    *result = NULL;
    start_position_check(r, index - 1);
    if (index == r->start.index)
        r->start.index = 0; /* the applier checks this one */
    fresh_add(r, index, slice_make(buf->base, buf->len));
    core_log_noted(r, index, buf->len);
    return 0;
}

/* ---- events of the guards ---- */

static int refuse(struct replication *r, int status, const char *what, uint64_t have, uint64_t want)
{
    r->load_status =
        err_set(&r->load_error, status,
                "%s (the log ends at %llu, %llu is needed): this node must not vote. To rejoin, run `maild reset` here "
                "and `mailctl node replace` on another node, which prints the next steps",
                what, (unsigned long long)have, (unsigned long long)want);
    return status;
}

static int loaded(void *arg, uint64_t last, uint64_t last_term, uint64_t bytes)
{
    struct replication *r = arg;
    struct store_position p;
    store_position(r->store, &p);
    r->start = p;
    core_log_loaded(r, bytes);
    if (last < r->mark.index)
        return refuse(r, ERR_CORRUPT, "the Raft log lost entries that were acknowledged", last, r->mark.index);
    if (last == r->mark.index && r->mark.term != 0 && last_term != r->mark.term)
        return refuse(r, ERR_CORRUPT, "the Raft log's last entry differs from the one that was acknowledged", last,
                      r->mark.index);
    if (r->mark.fresh && last > 1)
        return refuse(r, ERR_CORRUPT, "the acknowledged-index watermark (raft.mark) is missing", last, last);
    if (p.index > last)
        return refuse(r, ERR_CORRUPT, "the metadata store is ahead of the Raft log", last, p.index);
    r->level_index = last;
    int rc = mark_raise(&r->mark, last, last_term);
    if (rc == 0 && r->mark.synchronous)
        rc = mark_flush(&r->mark);
    return rc ? err_set(&r->load_error, r->load_status = rc, "cannot write %s/raft.mark: %s", r->data_dir, err_text(rc))
              : 0;
}

static void persisted(void *arg, uint64_t index)
{
    (void)arg, (void)index; /* given to the applier at the end of the turn */
}

static bool answered(void *arg, uint64_t id, const struct raft_append_entries_result *a)
{
    struct replication *r = arg;
    r->agreed = a->rejected == 0 ? id : 0;
    return acked_take(r, id, a);
}

static void torn(void *arg)
{
    torn_log_found(arg);
}

static bool admits_vote(void *arg, const struct raft_message *m)
{
    if (!torn_log_admits(arg, m))
        return false;
    elections_heard(arg, m);
    return true;
}

static void send_message(void *arg, const struct raft_message *m)
{
    struct replication *r = arg;
    /* Not to win an election that would be given away at once; after a while anybody is better than nobody. */
    if (m->type == RAFT_REQUEST_VOTE && core_defers_candidacy(r) && r->leader_since_ms != 0 &&
        clock_steady_ms() - r->leader_since_ms < UNFIT_WAIT_MS)
        return;
    if (r->hushed && m->type == RAFT_APPEND_ENTRIES_RESULT && m->append_entries_result.rejected == 0)
        return;
    struct raft_message corrected = *m;
    if (m->type == RAFT_REQUEST_VOTE && !lease_may_ask(r, &corrected.request_vote))
        return;
    if (m->type == RAFT_TIMEOUT_NOW)
        lease_handing_over(r);
    raft_guard_vote_correct(&r->raft, &corrected);
    elections_sent(r, &corrected);
    /* With a heartbeat timeout of 1 ms (core_raft_start) libraft meets an answer that took as long with heartbeats, which
     * are answered in turn; commits.c tells what they would. */
    if (m->type != RAFT_APPEND_ENTRIES || m->append_entries.n_entries > 0 || m->server_id != r->agreed)
        core_send(r, &corrected);
}

static void snapshot_wanted(void *arg, uint64_t index)
{
    struct replication *r = arg;
    applier_snapshot(r->applier, index, core_term_of(r, index));
}

static void guard_fatal(void *arg, int status, const char *why)
{
    core_fatal(arg, status, why);
}

int core_raft_receive(struct replication *r, uint64_t from, const char *address, struct slice payload)
{
    uint64_t leader = core_leader(r);
    if (lost_asks(r) || atomic_load(&r->admission_pending))
        return 0;
    if (lease_vote_waits(r, core_peer(r, from), payload))
        return 0;
    r->guard.leader_lost = leader != 0 && leader != r->identity.node_id && !core_link(r, leader);
    struct message_head h;
    r->hushed = message_head_read(payload, &h) && h.hushed;
    int rc = raft_guard_receive(&r->guard, &r->raft, from, address, payload);
    r->hushed = false;
    r->agreed = 0;
    return rc;
}

/* ---- opening ---- */

static int raft_error(struct replication *r, struct err_detail *e, const char *what, int rc)
{
    if (r->load_status != 0)
        return err_set(e, r->load_status, "%s", r->load_error.text);
    const char *detail = r->raft.errmsg[0] ? r->raft.errmsg : r->guard.io.errmsg;
    int status = rc == RAFT_CORRUPT || rc == RAFT_MALFORMED ? ERR_CORRUPT : rc == RAFT_NOSPACE ? ERR_NOSPACE : ERR_IO;
    return err_set(e, status, "cannot %s in %s: %s (%s)%s", what, r->raft_dir, raft_strerror(rc), detail,
                   status == ERR_CORRUPT ? ": run maild reset, and join the cluster again (maild join)" : "");
}

/* Only a cluster's first node, before its first entry: a first node that lost its log must not start over. */
static int bootstrap(struct replication *r, struct err_detail *e)
{
    struct store_position p;
    store_position(r->store, &p);
    if (!identity_is_first(r->data_dir) || r->mark.index != 0 || p.index != 0)
        return 0;
    struct raft_configuration c;
    raft_configuration_init(&c);
    int rc = raft_configuration_add(&c, r->identity.node_id, r->advertise, RAFT_VOTER);
    if (rc == 0)
        rc = raft_bootstrap(&r->raft, &c);
    raft_configuration_close(&c);
    return rc == 0 || rc == RAFT_CANTBOOTSTRAP ? 0 : raft_error(r, e, "create the initial Raft configuration", rc);
}

int core_mark_open(struct replication *r, struct err_detail *e)
{
    char path[1024];
    snprintf(path, sizeof path, "%s/raft.mark", r->data_dir);
    return mark_open(&r->mark, path, e);
}

/* Nothing but what raft_bootstrap leaves when it dies between its term and its first entry. (metadata2 comes with the
 * first vote, so a node that ever led is never taken for this.) */
static bool bootstrap_half_done(const char *dir)
{
    bool term = false, more = false;
    DIR *d = opendir(dir);
    for (struct dirent *f = d ? readdir(d) : NULL; f; f = readdir(d)) {
        if (strcmp(f->d_name, "metadata1") == 0)
            term = true;
        else if (f->d_name[0] != '.' && strncmp(f->d_name, "open-", 5) != 0 && strncmp(f->d_name, "tmp-", 4) != 0)
            more = true;
    }
    if (d)
        closedir(d);
    return term && !more;
}

/* A first node that died while it made the cluster has acknowledged nothing: libraft would say for ever that it is
 * bootstrapped, and have no configuration. */
static int bootstrap_again(struct replication *r, struct err_detail *e)
{
    char path[1100];
    struct store_position p;
    store_position(r->store, &p);
    if (!identity_is_first(r->data_dir) || r->mark.index != 0 || p.index != 0 || !bootstrap_half_done(r->raft_dir))
        return 0;
    snprintf(path, sizeof path, "%s/metadata1", r->raft_dir);
    log_event(LOG_WARN, "the cluster was half made: once more", LOG_S("file", path));
    return unlink(path) == 0 ? 0 : err_set(e, err_from_errno(errno), "cannot remove %s: %s", path, strerror(errno));
}

/* libraft syncs what it makes in its folder, but the folder's own name is ours to make durable: each time, because a
 * life that ended between the two leaves a name without it. */
static int folder_make(struct replication *r, struct err_detail *e)
{
    if (mkdir(r->raft_dir, 0700) != 0 && errno != EEXIST)
        return err_set(e, err_from_errno(errno), "cannot create %s: %s", r->raft_dir, strerror(errno));
    int error = file_sync_directory(r->data_dir);
    return error ? err_set(e, err_from_errno(error), "cannot sync %s: %s", r->data_dir, strerror(error)) : 0;
}

int core_raft_open(struct replication *r, struct err_detail *e)
{
    const struct raft_leftovers leftovers = {.dir = r->raft_dir, .acknowledged = r->mark.index, .torn = torn, .arg = r};
    int rc;
    if ((rc = folder_make(r, e)) != 0 || (rc = bootstrap_again(r, e)) != 0 ||
        (rc = raft_segments_prepare(r->raft_dir, e)) != 0 ||
        (!r->mark.fresh && (rc = raft_leftovers_remove(&leftovers, e)) != 0))
        return rc;
    raft_fail_fast();
    raft_guard_transport(&r->transport);
    if ((rc = raft_uv_init(&r->guard.io, &r->loop.uv, r->raft_dir, &r->transport)) != 0)
        return raft_error(r, e, "open the Raft log", rc);
    /* Off: it would rename a damaged segment away and go on with a shorter log. */
    raft_uv_set_auto_recovery(&r->guard.io, false);
    raft_uv_set_disk_retry(&r->guard.io, DISK_RETRY_MS);
    struct raft_guard_events ev = {.arg = r,
                                   .home = &r->loop.queue,
                                   .loaded = loaded,
                                   .torn = torn,
                                   .admits_vote = admits_vote,
                                   .send = send_message,
                                   .persisted = persisted,
                                   .answered = answered,
                                   .snapshot_wanted = snapshot_wanted,
                                   .fatal = guard_fatal};
    raft_guard_init(&r->guard, &r->mark, &ev);
    raft_guard_watch(&r->guard);
    r->fsm = (struct raft_fsm){
        .version = 1, .data = r, .apply = fsm_apply, .snapshot = core_fsm_snapshot, .restore = core_fsm_restore};
    if ((rc = raft_init(&r->raft, &r->guard.io, &r->fsm, r->identity.node_id, r->advertise)) != 0) {
        rc = raft_error(r, e, "open the Raft log", rc);
        raft_uv_close(&r->guard.io);
        return rc;
    }
    r->raft_ready = true;
    return bootstrap(r, e);
}

/* The state is behind the log's snapshot, as when it was damaged and set aside; somebody else must have a copy. */
static int copy_check(struct replication *r, struct err_detail *e)
{
    const struct raft_configuration *c = &r->raft.configuration;
    for (unsigned i = 0; i < c->n; i++)
        if (c->servers[i].id != r->identity.node_id && c->servers[i].role != RAFT_SPARE)
            return 0;
    return err_set(e, ERR_CORRUPT,
                   "the metadata store in %s is lost, the Raft log is too short to rebuild it, and no other member has "
                   "a copy: restore %s from a backup%s",
                   r->data_dir, r->data_dir,
                   r->healing ? " (the corrupt store is in its subdirectory state.damaged)" : "");
}

/* libraft lets a sole voter lead again in its old term. A standby may have entries of that term that never reached this disk, and
 * would take them for the new ones at the same indexes. No link is open yet. */
static int sole_voter_term_begin(struct replication *r)
{
    struct raft_io *io = &r->guard.io;
    if (raft_state(&r->raft) != RAFT_LEADER || r->raft.configuration.n == 1)
        return 0;
    r->raft.voted_for = r->identity.node_id;
    int rc = io->set_term(io, ++r->raft.current_term);
    return rc ? rc : io->set_vote(io, r->raft.voted_for);
}

int core_raft_start(struct replication *r, struct err_detail *e)
{
    raft_set_election_timeout(&r->raft, r->c.election_ms);
    raft_set_heartbeat_timeout(&r->raft, r->c.heartbeat_ms);
    raft_set_install_snapshot_timeout(&r->raft, INSTALL_TIMEOUT_MS);
    raft_set_pre_vote(&r->raft, true);
    raft_set_max_inflight_entries(&r->raft, INFLIGHT_ENTRIES);
    /* Whether there is space is asked before (disk_reserve_bytes). libraft's own limit (4 MB of made segments on a
     * majority) is in the way of the entry that a new leader begins its term with: it would lead without the half of
     * libraft that answers requests knowing, commit nothing, and answer nobody after it lost the term. */
    raft_set_capacity_threshold(&r->raft, 0);
    core_log_tick(r);
    lease_start_wait(r);
    int rc = raft_start(&r->raft);
    if (rc != 0)
        return raft_error(r, e, "start Raft", rc);
    torn_log_start(r);
    if ((rc = sole_voter_term_begin(r)) != 0)
        return raft_error(r, e, "begin a new term", rc);
    if (r->sync_min != 0 && (rc = copy_check(r, e)) != 0)
        return rc;
    /* The log says whether the recovery went through to its end. */
    atomic_store(&r->alone, identity_alone(r->data_dir) && r->raft.configuration.n == 1);
    applier_log_loaded(r->applier, raft_last_index(&r->raft));
    applier_go(r->applier);
    /* An idle connection falls back to probing, one message a heartbeat: a write after a pause would wait for the next
     * one. Ticks keep heartbeats apart (ticks.c); a dead peer costs nothing, its link takes no messages. */
    raft_set_heartbeat_timeout(&r->raft, 1);
    r->started = true;
    r->leader_since_ms = r->raft_ticked_ms = clock_steady_ms();
    return 0;
}

/* ---- each turn and tick ---- */

static void leader_noticed(struct replication *r, uint64_t leader, unsigned short state)
{
    uint64_t term = raft_current_term(&r->raft);
    bool was_leader = r->seen_state == RAFT_LEADER, is_leader = state == RAFT_LEADER;
    if (leader == r->seen_leader && term == r->seen_term && was_leader == is_leader)
        return;
    if ((leader != r->seen_leader || was_leader != is_leader) &&
        !(is_leader && leader == 0)) /* it shows none while it hands over */
        log_event(LOG_INFO, "leader", LOG_U("leader", leader), LOG_U("term", term), LOG_U("self", is_leader));
    if (was_leader && (!is_leader || term != r->seen_term)) {
        lease_end(r);
        membership_lost(r);
    }
    if (is_leader && (!was_leader || term != r->seen_term)) {
        contact_leads(r);
        membership_leads(r);
        status_count(r, &r->now.elections);
    }
    commits_untold(r);
    /* A new term must not restart the wait: a candidate whose requests are withheld begins one at every timeout. */
    if (leader || r->leader_since_ms == 0)
        r->leader_since_ms = leader ? 0 : clock_steady_ms();
    r->seen_leader = leader;
    r->seen_term = term;
    r->seen_state = state;
    proposals_leader_changed(r);
    reads_leader_changed(r);
    status_now_update(r);
}

void core_raft_turn(struct replication *r)
{
    leader_noticed(r, core_leader(r), (unsigned short)raft_state(&r->raft));
    uint64_t config = r->raft.configuration_committed_index, uncommitted = r->raft.configuration_uncommitted_index;
    if (config != r->seen_config || uncommitted != r->seen_config_uncommitted) {
        r->seen_config = config;
        r->seen_config_uncommitted = uncommitted;
        core_peers_refresh(r);
    }
    raft_guard_flush(&r->guard);
    uint64_t committed = raft_last_applied(&r->raft);
    start_position_check(r, committed);
    if (r->fresh || committed != r->given_committed || r->guard.persisted != r->given_persisted) {
        struct applier_entry *first = PTR_TAKE(r->fresh);
        r->fresh_last = &r->fresh;
        r->given_committed = committed;
        lease_committed(r, raft_commit_index(&r->raft));
        r->given_persisted = r->guard.persisted;
        r->commits.given |=
            applier_give(r->applier, first, committed, committed ? core_term_of(r, committed) : 0, r->guard.persisted);
    }
}

/* Without space raft_uv waits for a new segment by itself: the disk is not stalled then. */
static void spaceless_look(struct replication *r)
{
    int64_t now = clock_steady_ms();
    if (applier_disk_free(r->applier) < STALLED_FREE_BYTES || applier_waits(r->applier))
        r->spaceless_ms = now;
    atomic_store(&r->slow.spaceless, r->spaceless_ms != 0 && now - r->spaceless_ms < SPACELESS_MS);
}

void core_raft_tick(struct replication *r)
{
    spaceless_look(r);
    core_log_tick(r);
    core_space_tick(r);
}
