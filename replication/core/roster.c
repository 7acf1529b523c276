/* Who gets in: the members as this node's state has them, with their certificates. One that was away may lack those who
 * joined meanwhile, and one of them may lead: so members tell each other what their own states say (LINK_ROSTER: the text of
 * identity/trust.h), and what is newer than the own state counts until that has caught up. */
#include "replication/core/core.h"

enum { BELIEVED_MS = 3000 };

static bool member_take(void *arg, const struct store_member *m)
{
    roster_add(arg, m->id, m->address, m->pins);
    return true;
}

static bool own_roster(struct replication *r, struct roster *out)
{
    AUTO_VIEW v = nullptr;
    struct store_position p;
    *out = (struct roster){0};
    store_position(r->store, &p); /* before the view: that one may be newer, not older */
    if (store_view_open(r->store, &v) != 0)
        return false;
    out->index = p.index;
    store_member_each(v, member_take, out);
    return out->n > 0;
}

/* Who votes is heard until the configuration says otherwise, too: else a leader could not take its own leave. */
static void voters_keep(struct replication *r, struct roster *next)
{
    struct roster now;
    trust_get(r->identity.trust, &now);
    for (unsigned i = 0; i < r->raft.configuration.n; i++) {
        const struct roster_member *m = roster_find(&now, r->raft.configuration.servers[i].id);
        if (m)
            roster_add(next, m->id, slice_str(m->address), slice_make(m->pins[0].sha256, m->pin_n * sizeof m->pins[0]));
    }
}

static void roster_tell(struct replication *r, const struct roster *own, struct link *to)
{
    AUTO_BUF b = {};
    roster_write(own, &b);
    for (unsigned i = 0; i < r->n_peers && !to; i++) {
        struct link *l = core_link(r, r->peers[i]->id);
        if (l)
            link_send(l, LINK_ROSTER, buf_slice(&b), (struct slice){NULL, 0});
    }
    if (to)
        link_send(to, LINK_ROSTER, buf_slice(&b), (struct slice){NULL, 0});
}

void core_roster_refresh(struct replication *r)
{
    struct roster own, next;
    bool known = own_roster(r, &own);
    if (!known && r->told.index == 0)
        return; /* no state yet: what init or join left holds */
    next = r->told.index > own.index ? r->told : own;
    bool changed = known && !roster_same(&own, &r->own_roster);
    if (known)
        r->own_roster = own;
    voters_keep(r, &next);
    trust_set(r->identity.trust, &next);
    if (changed)
        roster_tell(r, &own, NULL);
}

bool core_roster_names(struct replication *r, uint64_t id)
{
    struct roster *newest = r->told.index > 0 ? &r->told : &r->own_roster;
    return newest->n == 0 || roster_find(newest, id) != NULL;
}

/* For a start without a state. A state that is being rebuilt from the log passes through old rosters, which must not replace the
 * kept one: after a crash the node would refuse the peers that it needs in order to finish. */
void core_roster_keep(struct replication *r)
{
    struct roster own;
    struct err_detail e = {0};
    if (!own_roster(r, &own) || own.index < r->kept_roster.index || roster_same(&own, &r->kept_roster))
        return;
    if (identity_roster_keep(r->data_dir, &own, &e) == 0)
        r->kept_roster = own;
    else
        log_event(LOG_WARN, "who is a member was not written down", LOG_S("why", e.text));
}

void core_roster_greet(struct replication *r, struct link *l)
{
    if (r->own_roster.n > 0)
        roster_tell(r, &r->own_roster, l);
}

void core_roster_told(struct replication *r, struct slice text)
{
    struct roster told;
    struct store_position p;
    store_position(r->store, &p);
    if (roster_read(text, &told) != 0 || told.index <= p.index || told.index <= r->told.index ||
        !roster_find(&told, r->identity.node_id))
        return;
    r->told = told;
    core_peers_refresh(r);
}

/* The leader says twice a second up to where it has the log (acked.c). */
static uint64_t committed(struct replication *r)
{
    const struct peer *leader = core_peer(r, core_leader(r));
    uint64_t own = raft_commit_index(&r->raft);
    return leader && leader->kept > own ? leader->kept : own;
}

/* What was told ends when the own state is as new. Nobody's state is ahead of the leader's: who says so for longer than the
 * leader's word takes makes it up, as a member may that is about to be removed, and would stay by it. */
void core_roster_tick(struct replication *r, int64_t now)
{
    struct store_position p;
    if (r->told.index == 0)
        return;
    store_position(r->store, &p);
    bool made_up = core_leader(r) != 0 && r->told.index > committed(r);
    r->doubted_ms = !made_up ? 0 : r->doubted_ms ? r->doubted_ms : now;
    if (p.index < r->told.index && (r->doubted_ms == 0 || now - r->doubted_ms < BELIEVED_MS))
        return;
    r->told = (struct roster){0};
    r->doubted_ms = 0;
    core_peers_refresh(r);
}
