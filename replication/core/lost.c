/* Members that were lost for ever, and come back. Two of three with their old disks are a majority by themselves, and would
 * serve mail beside the cluster that was made of the third.
 *
 *   the survivor        has kept their certificates (recover.c), and answers whoever shows one that he was given up:
 *                       ERR_STALE, and no more (links/link.c)
 *   one of the lost     dials all members, and so hears that. It notes it in DIR/node/given-up and ends; from its next start on it
 *                       takes part in nothing (replication_given_up)
 *
 * A node that starts asks first: Raft's messages come and go when all members have answered, or after a second.
 *
 * The word of a member counts, known by its certificate: no stranger can say it, and nobody who was removed. A node that was
 * away may not have heard of a removal yet. So one without a leader, which serves nobody, waits for what others say of who is a
 * member (roster.c).
 *
 * A cluster that was restored from a backup has none of the members' keys. If it has a member's address, the node that dials it sees
 * the time of the restore in its certificate (identity/cert.c). That counts as the member's word if the node was out of service at that
 * time. A cluster that was running then has been copied, as for a rehearsal, and goes on. */
#include "replication/core/core.h"
#include "replication/replication.h"

#include "base/clock.h"

enum { ASK_MS = 1000 };

void lost_ask(struct replication *r)
{
    r->ask_until_ms = clock_steady_ms() + ASK_MS;
}

bool lost_asks(const struct replication *r)
{
    return r->ask_until_ms != 0;
}

static bool is_believed(struct replication *r, const struct peer *p)
{
    return p->gave_up && p->in_config && core_roster_names(r, p->id);
}

/* What cannot be written is asked for again at the next start. */
static void end(struct replication *r, const struct peer *by)
{
    struct err_detail e = {""};
    if (identity_given_up_set(r->data_dir, by->address, &e) != 0)
        log_event(LOG_WARN, "that this node was given up is not written down", LOG_S("why", e.text));
    log_event(LOG_ERROR, "this node was given up as lost", LOG_S("by", by->address));
    core_fatal(r, ERR_STALE, REPLICATION_FENCED);
}

static void downtime_note(struct replication *r)
{
    struct store_position p;
    if (r->down_until_ms != 0)
        return;
    store_position(r->store, &p);
    if (core_leader(r) != 0)
        r->down_until_ms = clock_wall_ms();
    else
        r->down_from_ms = p.time_ms;
}

bool lost_is_replaced(struct replication *r, int64_t restored_ms)
{
    downtime_note(r);
    return r->down_from_ms != 0 && r->down_from_ms < restored_ms &&
           (r->down_until_ms == 0 || restored_ms < r->down_until_ms);
}

void lost_told(struct replication *r, struct peer *by)
{
    by->gave_up = true;
    if (lost_asks(r) || !is_believed(r, by))
        return;
    if (core_leader(r) != 0)
        end(r, by);
    else
        lost_ask(r);
}

void lost_tick(struct replication *r, int64_t now)
{
    const struct peer *by = NULL;
    bool open = false;
    downtime_note(r);
    if (!lost_asks(r))
        return;
    for (unsigned i = 0; i < r->n_peers; i++) {
        const struct peer *p = r->peers[i];
        by = is_believed(r, p) ? p : by;
        open = open || (p->in_config && p->out && !p->asked);
    }
    if ((by || open) && now < r->ask_until_ms)
        return;
    r->ask_until_ms = 0;
    if (by)
        end(r, by);
}
