/* Space that runs out: mail is refused before it is in the log, as what is committed must be applied everywhere.
 *
 *   a node whose disk is at its reserve, or whose state is at its limit    takes no mail of its own clients
 *   a leader without disk space                                            gives leadership to a node with more (serving_decide)
 *   a majority of voters without disk space                                the leader takes no mail from anybody
 *   the disks of a majority are physically almost full                     deleted mail goes before its time
 *
 * All else is taken on: deletions, flags, outcomes of the queue, what operators do. It is small, and the reserve is for it
 * and for what was in the log when the mark was reached. A node whose disk is full to the last byte all the same, as the
 * others had space and went on, waits with applying (replication/applier). */
#include "replication/core/core.h"

/* Deleted mail is purged early only below this much free space. A local setting can lower the threshold, never raise it: no
 * node's configuration may delete replicated data. */
enum { PURGE_FREE_MAX = 512 << 20 };
enum { INODES_RESERVE = 128 }; /* for the Raft log, compaction and the mail that is under way */

/* A little less than the mark before mail is taken again, so that one message does not flip it. */
static uint64_t eighth(uint64_t n, bool was)
{
    return was ? n / 8 : 0;
}

static void disk_look(struct replication *r)
{
    uint64_t reserve = r->c.disk_reserve_bytes, free_bytes = applier_disk_free(r->applier);
    uint64_t inodes = applier_inodes_free(r->applier);
    /* Space that statvfs does not know of may lack: a quota. */
    bool writes_fail = applier_refused(r->applier) > 0 || applier_waits(r->applier);
    bool lacks_bytes = (reserve != 0 && free_bytes < reserve + eighth(reserve, r->disk_full)) || writes_fail;
    bool lacks_inodes = reserve != 0 && inodes < INODES_RESERVE + eighth(INODES_RESERVE, r->disk_full);
    bool full = lacks_bytes || lacks_inodes;
    if (full)
        r->disk_level = writes_fail || lacks_inodes || free_bytes < reserve / 2 ? DISK_EXHAUSTED : DISK_FULL;
    else
        r->disk_level = free_bytes < reserve + reserve / 2 ? DISK_SHORT : DISK_AMPLE;
    if (full != r->disk_full)
        log_event(full ? LOG_ERROR : LOG_INFO, full ? "disk full: mail is refused" : "disk has space again",
                  LOG_U("free", free_bytes), LOG_U("reserve", reserve));
    r->disk_full = full;
    r->disk_near = free_bytes < PURGE_FREE_MAX && (lacks_bytes || free_bytes / 2 < reserve);
    atomic_store(&r->disk_full_now, full);
}

static void state_look(struct replication *r)
{
    uint64_t map, used = applier_state_used(r->applier, &map), most = map - map / 4;
    if (r->c.state_max_bytes != 0 && r->c.state_max_bytes < most)
        most = r->c.state_max_bytes;
    bool full = used > most - eighth(most, r->state_full);
    if (full != r->state_full)
        log_event(full ? LOG_ERROR : LOG_INFO,
                  full ? "the state has reached its limit: mail is refused" : "the state is below its limit again",
                  LOG_U("used", used), LOG_U("limit", most));
    r->state_full = full;
    atomic_store(&r->state_full_now, full);
}

/* As leader. Who is not there, or was not heard yet, is not what lacks space. near: or will soon. */
static bool majority_lacks(struct replication *r, bool near)
{
    bool votes = core_is_voter(r, r->identity.node_id), own = near ? r->disk_near : r->disk_full;
    unsigned with = votes && !own, without = votes && own;
    for (unsigned i = 0; i < r->n_peers; i++) {
        const struct peer *p = r->peers[i];
        bool lacks = near ? p->status.disk_near : p->status.disk_full;
        if (p->role != RAFT_VOTER || !p->up)
            continue;
        with += !lacks;
        without += lacks;
    }
    unsigned majority = core_majority(r);
    return with < majority && with + without >= majority;
}

void core_space_tick(struct replication *r)
{
    disk_look(r);
    state_look(r);
    atomic_store(&r->space_near, core_is_leader(r) && majority_lacks(r, true));
    if (core_is_leader(r))
        atomic_store(&r->others_full, majority_lacks(r, false));
}

uint8_t core_space_tell(struct replication *r)
{
    return !core_is_leader(r) ? SPACE_UNKNOWN : atomic_load(&r->others_full) ? SPACE_LACKS : SPACE_THERE;
}

void core_space_told(struct replication *r, uint8_t space)
{
    if (!core_is_leader(r) && space != SPACE_UNKNOWN)
        atomic_store(&r->others_full, space == SPACE_LACKS);
}

bool core_space_refuses(struct replication *r, struct slice command, bool forwarded)
{
    bool full = (!forwarded && (r->disk_full || r->state_full)) || (core_is_leader(r) && majority_lacks(r, false));
    return full && store_command_grows(command);
}
