/* What is wrong, as far as this node can tell: it says so in its answer to LINK_STATUS, for people to read in mailctl status,
 * and whether a write through it would succeed. */
#include "replication/core/core.h"

#include "base/clock.h"
#include "replication/core/cluster_time.h"

__attribute__((format(printf, 2, 3))) static void say(struct buf *out, const char *format, ...)
{
    char text[256];
    va_list ap;
    va_start(ap, format);
    int n = vsnprintf(text, sizeof text, format, ap);
    va_end(ap);
    if (buf_len(out) > 0)
        buf_append_str(out, "; ");
    buf_append(out, text, n < (int)sizeof text ? (size_t)n : sizeof text - 1);
}

static void clock_say(struct replication *r, struct buf *out)
{
    int64_t ahead = clock_wall_ms() - replication_clock_ms(r);
    if (ahead > CLUSTER_TIME_SAY_MS || ahead < -CLUSTER_TIME_SAY_MS)
        say(out, "its clock is %lld s %s: set it, and keep it right with NTP", (long long)llabs(ahead) / 1000,
            ahead > 0 ? "ahead" : "behind");
}

static void bodies_say(struct replication *r, struct buf *out)
{
    uint64_t ids[REPLICATION_MEMBERS_MAX];
    unsigned n = r->bulk ? bulk_unreached(r->bulk, ids) : 0;
    for (unsigned i = 0; i < n; i++) {
        const struct peer *p = core_peer(r, ids[i]);
        if (p && p->in_config && core_link(r, p->id)) /* else it is gone altogether */
            say(out, "it cannot connect to the port after %s, where bodies go: is it blocked?", p->address);
    }
}

enum { ONE_WAY_MS = 3000 }; /* who has just come back is dialled a moment later */

static void links_say(struct replication *r, struct buf *out)
{
    for (unsigned i = 0; i < r->n_peers; i++) {
        struct peer *p = r->peers[i];
        bool dialled = p->out && link_is_up(p->out), one_way = p->in_config && !dialled && core_link(r, p->id);
        int64_t now = clock_steady_ms();
        if (!one_way || !p->one_way_ms)
            p->one_way_ms = one_way ? now : 0;
        if (one_way && now - p->one_way_ms >= ONE_WAY_MS)
            say(out, "it cannot connect to %s, which connects to it: is that address right, and open?", p->address);
    }
}

/* It looks like trouble with the network from here. */
static void refusal_say(struct replication *r, struct buf *out)
{
    if (core_leader(r) != 0 || !r->refused)
        return;
    if (r->refused == ERR_VERSION)
        say(out, "the others do not let it in, as they went over to a newer format: install the version that they "
                 "have, and restart it");
    else
        say(out, "the others do not let it in: it was removed, or has an old copy of its disk. To bring it back stop "
                 "it, run maild reset, and join "
                 "with a new token");
}

static bool has_other_replica(const struct replication *r)
{
    for (unsigned i = 0; i < r->n_peers; i++) {
        const struct peer *p = r->peers[i];
        if (p->in_config && p->role != RAFT_SPARE && !p->status.syncing)
            return true;
    }
    return false;
}

/* A cluster that was set up as a single node is not warned, nor one that is configured to have one voter. */
static void single_copy_say(struct replication *r, struct buf *out)
{
    if (r->c.voters_target > 1 && !has_other_replica(r) && identity_recovered(r->data_dir))
        say(out, "there is only one copy of the mail after the recovery or restore: add nodes with mailctl member add, "
                 "or set voters = 1 in [peer] of maild.conf to stay with a single node");
}

void problems_write(struct replication *r, struct buf *out)
{
    refusal_say(r, out);
    single_copy_say(r, out);
    clock_say(r, out);
    links_say(r, out);
    bodies_say(r, out);
    pthread_mutex_lock(&r->now_lock);
    if (r->problems[0])
        say(out, "%s", r->problems);
    pthread_mutex_unlock(&r->now_lock);
}

void replication_problems(struct replication *r, const char *text)
{
    pthread_mutex_lock(&r->now_lock);
    snprintf(r->problems, sizeof r->problems, "%s", text);
    pthread_mutex_unlock(&r->now_lock);
}

/* As leader: a majority was heard a moment ago. Else: the leader was, and there is a link that writes would go by. */
bool problems_writable(struct replication *r, int64_t now)
{
    int64_t patience = (int64_t)r->c.dead_after_ms;
    if (r->syncing || r->life != CORE_RUNNING)
        return false;
    if (core_is_leader(r))
        return now - contact_majority(r, now) <= patience;
    const struct peer *p = core_peer(r, core_leader(r));
    return p && core_link(r, p->id) && now - p->raft_ms <= patience;
}
