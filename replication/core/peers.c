/* Members, the links to them, and what comes over those. Whoever gets in (roster.c) is dialled. */
#include "replication/core/core.h"

#include "base/clock.h"
#include "replication/addresses.h"
#include "replication/raft/message.h"

#include <stdlib.h>

enum { CONTROL_DEAD_MS = 2000, RESEND_MS = 10000 };

struct peer *core_peer(struct replication *r, uint64_t id)
{
    for (unsigned i = 0; i < r->n_peers; i++)
        if (r->peers[i]->id == id)
            return r->peers[i];
    return NULL;
}

/* Both prefer the one that the lower id dialled: an answer then carries TCP's acknowledgement, which else is a packet. */
struct link *core_link(struct replication *r, uint64_t id)
{
    struct peer *p = core_peer(r, id);
    struct link *l = p && p->out && link_is_up(p->out) ? p->out : NULL;
    if (l && r->identity.node_id < id)
        return l;
    LIST_EACH_OF(struct inbound, in, &r->inbounds, item) {
        if (in->peer == id && link_is_up(in->link))
            l = in->link; /* the newest */
    }
    return l;
}

unsigned core_voters(struct replication *r)
{
    unsigned n = 0;
    for (unsigned i = 0; i < r->raft.configuration.n; i++)
        n += r->raft.configuration.servers[i].role == RAFT_VOTER;
    return n;
}

unsigned core_majority(struct replication *r)
{
    return core_voters(r) / 2 + 1;
}

uint64_t core_voters_sum(struct replication *r)
{
    uint64_t sum = 0;
    for (unsigned i = 0; i < r->raft.configuration.n; i++) {
        uint64_t id = r->raft.configuration.servers[i].id;
        if (r->raft.configuration.servers[i].role == RAFT_VOTER)
            sum += checksum64(slice_make(&id, sizeof id));
    }
    return sum;
}

bool core_is_voter(struct replication *r, uint64_t id)
{
    for (unsigned i = 0; i < r->raft.configuration.n; i++)
        if (r->raft.configuration.servers[i].id == id)
            return r->raft.configuration.servers[i].role == RAFT_VOTER;
    return false;
}

/* ---- sending ---- */

/* What a peer knows to be committed once it has this message. */
static void told_note(struct replication *r, uint64_t id, const struct raft_append_entries *a)
{
    struct peer *p = core_peer(r, id);
    uint64_t end = a->prev_log_index + a->n_entries, told = a->leader_commit < end ? a->leader_commit : end;
    if (!p || told <= p->told_commit)
        return;
    p->told_commit = told;
    p->told_ms = clock_steady_ms();
}

/* While libraft probes, it repeats its entries at every heartbeat. On a narrow link the repeats would crowd out everything else. */
static bool is_repeat(struct replication *r, const struct raft_message *m)
{
    struct peer *p = core_peer(r, m->server_id);
    const struct raft_append_entries *a = &m->append_entries;
    if (m->type != RAFT_APPEND_ENTRIES || a->n_entries == 0 || !p || p->role != RAFT_STANDBY)
        return false;
    int64_t now = clock_steady_ms();
    uint64_t end = a->prev_log_index + a->n_entries;
    if (end <= p->sent_end && now - p->sent_ms < RESEND_MS && peer_is_distant_standby(p, now))
        return true;
    p->sent_end = end;
    p->sent_ms = now;
    return false;
}

/* A peer that is down or slow costs nothing: its messages are dropped, Raft sends them again. hushed: of an AppendEntries
 * without entries, only a refusal is answered. */
static void message_send(struct replication *r, const struct raft_message *m, bool hushed)
{
    struct link *l = core_link(r, m->server_id);
    if (!l || lost_asks(r) || atomic_load(&r->admission_pending) || is_repeat(r, m))
        return;
    if (m->type == RAFT_APPEND_ENTRIES)
        lease_committed(r, m->append_entries.leader_commit);
    unsigned first = 0, total = m->type == RAFT_APPEND_ENTRIES ? m->append_entries.n_entries : 0;
    do {
        if (link_queued(l) > CORE_RAFT_SEND_MAX)
            return;
        unsigned n = total ? message_chunk(&m->append_entries, first) : 0;
        struct buf b = {0};
        int rc = message_encode(m, first, n, &b);
        if (rc == 0 && hushed)
            message_hush(&b);
        if (rc == 0)
            rc = link_send(l, LINK_RAFT, buf_slice(&b), (struct slice){NULL, 0});
        buf_close(&b);
        if (rc != 0)
            return; /* what follows a part that is missing would be refused, and no commit was told */
        first += n;
    } while (first < total);
    if (m->type == RAFT_APPEND_ENTRIES)
        told_note(r, m->server_id, &m->append_entries);
}

void core_send_hushed(struct replication *r, const struct raft_message *m)
{
    message_send(r, m, true);
}

void core_send(struct replication *r, const struct raft_message *m)
{
    message_send(r, m, false);
}

void core_answer(struct replication *r, struct origin o, struct slice a, struct slice b)
{
    LIST_EACH_OF(struct inbound, in, &r->inbounds, item) {
        if (in->serial == o.inbound) {
            link_answer(in->link, o.request, a, b);
            return;
        }
    }
    for (unsigned i = 0; i < r->n_peers; i++)
        if (r->peers[i]->out && r->peers[i]->serial == o.inbound && o.inbound != 0)
            link_answer(r->peers[i]->out, o.request, a, b);
}

void core_answer_status(struct replication *r, struct origin o, int status, uint64_t index)
{
    uint8_t a[12];
    put_le32(a, (uint32_t)status);
    put_le64(a + 4, index);
    core_answer(r, o, slice_make(a, sizeof a), (struct slice){NULL, 0});
}

/* ---- receiving ---- */

static void raft_received(struct replication *r, struct link *l, struct slice payload)
{
    struct peer *p = core_peer(r, link_peer(l));
    if (core_raft_receive(r, link_peer(l), p ? p->address : "peer", payload) != 0)
        log_event(LOG_WARN, "malformed raft message", LOG_U("peer", link_peer(l)));
    else if (p)
        contact_raft_heard(r, p);
}

void core_frame(struct replication *r, struct link *l, uint64_t serial, uint8_t type, uint64_t request,
                struct slice payload)
{
    struct origin o = {serial, request};
    if (r->life == CORE_CLOSING || atomic_load(&r->failed))
        return;
    struct peer *p = core_peer(r, link_peer(l));
    if (p) {
        p->seen_ms = clock_steady_ms();
        contact_heard(r, p);
        if (type == LINK_FORWARD || type == LINK_READ_INDEX)
            p->wanted_ms = p->seen_ms;
    }
    switch (type) {
    case LINK_RAFT:
        raft_received(r, l, payload);
        break;
    case LINK_FORWARD:
        proposals_forwarded(r, o, payload);
        break;
    case LINK_READ_INDEX:
        reads_asked(r, o, link_peer(l), payload);
        break;
    case LINK_TERM:
        if (!atomic_load(&r->admission_pending))
            reads_term_asked(r, o, payload);
        break;
    case LINK_STATUS:
        status_asked(r, l, o, payload);
        break;
    case LINK_DIGEST:
        status_digest_asked(r, o, payload);
        break;
    case LINK_MEMBER:
        membership_asked(r, o, payload);
        break;
    case LINK_KEPT:
        if (p)
            kept_heard(r, p, payload);
        break;
    case LINK_ROSTER:
        core_roster_told(r, payload);
        break;
    case LINK_KEYS:
        keys_told(r, o, link_peer(l), payload);
        break;
    case LINK_TELL:
        tell_heard(r, link_peer(l), payload);
        break;
    case LINK_MEMBER_REPORT:
        if (tell_is_heard(r, link_peer(l)))
            member_report_heard(r, link_peer(l), payload);
        break;
    case LINK_RIVAL:
        duplicate_rival_told(r, o, payload);
        break;
    case LINK_REPORT:
        if (p)
            report_heard(r, p, payload);
        break;
    case LINK_ZONE_INDEX:
        if (p && p->in_config)
            zone_rule_index_told(r, read_u64(&(struct reader){.in = payload}));
        break;
    default:
        break; /* of a newer build */
    }
}

/* ---- dialled links ---- */

/* One link is enough, whoever dialled it: a firewall may let connections through one way only. */
static void peer_up(struct peer *p, struct link *l, const struct link_hello *hello)
{
    p->up = true;
    p->hello = *hello;
    p->seen_ms = clock_steady_ms();
    p->r->refused = 0;
    p->rejects = false;
    contact_heard(p->r, p);
    kept_tell(p->r, p, l);
    core_roster_greet(p->r, l);
    reports_peer_up(p->r, p, l, hello->incarnation);
    elections_peer_up(p->r, p->id);
    p->sent_end = 0;
    membership_poll_soon(p->r);
}

static void peer_down(struct peer *p)
{
    if (p->up)
        p->seen_ms = clock_steady_ms();
    p->up = core_link(p->r, p->id) != NULL;
    p->kept_told = 0; /* it may have been on its way */
}

static void out_up(void *arg, struct link *l, const struct link_hello *hello)
{
    struct peer *p = arg;
    p->serial = ++p->r->inbound_serial;
    p->asked = true;
    p->gave_up = false;
    duplicate_dialled(p->r, p, 0);
    peer_up(p, l, hello);
}

static void out_frame(void *arg, struct link *l, uint8_t type, uint64_t request, struct slice payload)
{
    struct peer *p = arg;
    core_frame(p->r, l, p->serial, type, request, payload);
}

static void out_down(void *arg, struct link *l, int status, const char *why)
{
    (void)l, (void)status, (void)why;
    peer_down(arg);
}

/* One that is let in by somebody is a member: who says otherwise lags behind, or another node has its address by now. */
static void refusal_note(struct replication *r, int status)
{
    bool up = false;
    for (unsigned i = 0; i < r->n_peers; i++)
        up = up || r->peers[i]->up;
    if (!up && (status == ERR_DENIED || status == ERR_CONFLICT || status == ERR_VERSION))
        r->refused = status;
}

static void out_failed(void *arg, struct link *l, int status, const char *why)
{
    struct peer *p = arg;
    struct replication *r = p->r;
    (void)why;
    p->asked = true;
    p->rejects |= status == ERR_DENIED;
    refusal_note(r, status);
    duplicate_dialled(r, p, status);
    if (status == ERR_STALE || lost_is_replaced(r, link_restored_ms(l)))
        lost_told(r, p);
    /* ERR_IO: the network's answer, as "connection refused"; not silence, nor a peer's own words. */
    if (status == ERR_IO) {
        contact_refused(r, p);
        gone_refused(r, p->id, clock_steady_ms());
    }
}

static const struct link_events out_events = {.up = out_up, .frame = out_frame, .down = out_down};

/* ---- accepted links ---- */

static void in_frame(void *arg, struct link *l, uint8_t type, uint64_t request, struct slice payload)
{
    struct inbound *in = arg;
    if (!in->joins)
        core_frame(in->r, l, in->serial, type, request, payload);
    else if (type == LINK_JOIN && in->r->life == CORE_RUNNING)
        core_join_asked(in->r, (struct origin){in->serial, request}, in->joins, payload);
}

static void in_down(void *arg, struct link *l, int status, const char *why)
{
    struct inbound *in = arg;
    struct peer *p = core_peer(in->r, in->peer);
    (void)l, (void)status, (void)why;
    list_remove(&in->item);
    link_close(&in->link);
    mem_free(in);
    if (p)
        peer_down(p);
}

static const struct link_events in_events = {.frame = in_frame, .down = in_down};

static void accepted(void *arg, struct link *l, const struct link_hello *hello)
{
    struct replication *r = arg;
    struct inbound *in = mem_zalloc(sizeof *in);
    *in = (struct inbound){.r = r,
                           .link = l,
                           .serial = ++r->inbound_serial,
                           .peer = hello->joins ? 0 : hello->node_id,
                           .joins = hello->joins ? hello->node_id : 0};
    list_append(&r->inbounds, &in->item);
    link_set_events(l, &in_events, in);
    struct peer *p = core_peer(r, in->peer);
    if (p)
        peer_up(p, l, hello);
    else if (in->peer)
        core_roster_greet(r, l);
}

/* Its certificate is a member's already, or it has proved a join token. */
int core_hello_ok(void *arg, const struct link_hello *hello)
{
    struct replication *r = arg;
    AUTO_VIEW v = nullptr;
    struct store_member m;
    struct store_position p;
    if (atomic_load(&r->alone))
        return hello->joins ? ERR_DENIED : ERR_STALE;
    store_position(r->store, &p);
    if (hello->format_max < p.format)
        return ERR_VERSION; /* it could not apply what is in the log */
    if (hello->format_max < r->c.format_min)
        return ERR_PROTOCOL; /* after ERR_VERSION, it would take itself for rejected by its cluster, and leave service */
    if (hello->joins)
        return hello->class == LINK_CONTROL ? 0 : ERR_DENIED;
    if (!trust_has(r->identity.trust, hello->node_id))
        return ERR_DENIED;
    if (hello->class == LINK_BULK && atomic_load(&r->admission_pending))
        return ERR_UNAVAILABLE;
    if (store_view_open(r->store, &v) != 0)
        return ERR_UNAVAILABLE;
    bool known = store_member_get(v, hello->node_id, &m) == 0 && m.instance != 0;
    return known && m.instance != hello->instance ? ERR_CONFLICT : 0;
}

static int accepted_hello_ok(void *arg, const struct link_hello *hello)
{
    int rc = core_hello_ok(arg, hello);
    struct peer *p = rc == ERR_PROTOCOL ? core_peer(arg, hello->node_id) : NULL;
    if (p && !p->up) {
        p->hello = *hello;
        p->too_old_ms = clock_steady_ms();
    }
    return rc ? rc : duplicate_hello_ok(arg, hello);
}

/* out_failed must not take this node's own refusal of a rival for the peer's verdict on this node. */
static int dialled_hello_ok(void *arg, const struct link_hello *hello)
{
    int rc = accepted_hello_ok(arg, hello);
    return rc == ERR_BUSY || rc == ERR_EXISTS ? ERR_UNAVAILABLE : rc;
}

/* ---- who there is ---- */

static void peer_free(struct peer *p)
{
    member_parts_forget(p->r, p->id);
    conditions_close(&p->conditions);
    bytes_unref(&p->vote);
    mem_free(p);
}

static struct peer *peer_get(struct replication *r, uint64_t id, struct slice address)
{
    if (id == r->identity.node_id || id == 0 || address.n == 0 || address.n >= sizeof((struct peer *)0)->address)
        return NULL;
    struct peer *p = core_peer(r, id);
    if (!p) {
        if (r->n_peers == REPLICATION_MEMBERS_MAX)
            return NULL;
        p = r->peers[r->n_peers++] = mem_zalloc(sizeof *p);
        *p = (struct peer){.r = r, .id = id, .role = -1, .seen_ms = clock_steady_ms()};
    }
    if (!slice_eq(slice_str(p->address), address)) {
        memcpy(p->address, address.p, address.n);
        p->address[address.n] = 0;
        if (p->out)
            link_close(&p->out);
        peer_down(p);
    }
    return p;
}

static bool member_seen(void *arg, const struct store_member *m)
{
    struct replication *r = arg;
    struct peer *p = peer_get(r, m->id, peer_address(r->c.addresses, m->name, m->address));
    if (p) {
        p->is_member = true;
        snprintf(p->name, sizeof p->name, "%.*s", (int)m->name.n, (const char *)m->name.p);
    }
    return true;
}

void core_bulk_tell(struct replication *r)
{
    struct bulk_peer b[REPLICATION_MEMBERS_MAX];
    size_t n = 0;
    if (atomic_load(&r->admission_pending) || r->life == CORE_CLOSING)
        return;
    for (unsigned i = 0; i < r->n_peers; i++) {
        struct peer *p = r->peers[i];
        const char *colon = strrchr(p->address, ':');
        if (!p->in_config || !colon)
            continue;
        b[n] = (struct bulk_peer){.id = p->id, .voter = p->role == RAFT_VOTER};
        snprintf(b[n].address, sizeof b[n].address, "%.*s:%d", (int)(colon - p->address), p->address,
                 atoi(colon + 1) + 1);
        if (peer_is_replica(p))
            memcpy(b[n].zone, p->status.zone, sizeof b[n].zone);
        n++;
    }
    bulk_peers_set(r->bulk, b, n, core_is_voter(r, r->identity.node_id));
    atomic_store(&r->voters, zone_rule_token(r));
}

/* Who has no longer a certificate of ours is cut off, not only kept from coming back. */
static void links_recheck(struct replication *r)
{
    for (unsigned i = 0; i < r->n_peers; i++)
        if (r->peers[i]->out)
            link_recheck(r->peers[i]->out);
    LIST_EACH(it, tmp, &r->inbounds)
        link_recheck(container_of(it, struct inbound, item)->link);
}

static void roster_seen(struct replication *r)
{
    struct roster now;
    trust_get(r->identity.trust, &now);
    for (unsigned i = 0; i < now.n; i++) {
        const struct roster_member *m = &now.members[i];
        struct peer *p = core_peer(r, m->id);
        p = peer_get(r, m->id, peer_address(r->c.addresses, slice_str(p ? p->name : ""), slice_str(m->address)));
        if (p)
            p->trusted = true;
    }
}

void core_peers_refresh(struct replication *r)
{
    for (unsigned i = 0; i < r->n_peers; i++) {
        r->peers[i]->in_config = r->peers[i]->is_member = r->peers[i]->trusted = false;
        r->peers[i]->role = -1;
    }
    struct store_view *v;
    core_roster_refresh(r);
    if (store_view_open(r->store, &v) == 0) {
        store_member_each(v, member_seen, r);
        for (unsigned i = 0; i < r->n_peers; i++)
            zone_rule_recall(r, v, r->peers[i]);
        zone_rule_load(r, v);
        lag_load(r, v);
        store_view_close(&v);
    }
    roster_seen(r);
    for (unsigned i = 0; i < r->raft.configuration.n; i++) {
        const struct raft_server *s = &r->raft.configuration.servers[i];
        struct peer *p = core_peer(r, s->id);
        if (!p)
            p = peer_get(r, s->id, slice_str(s->address));
        if (p) {
            p->in_config = true;
            p->role = s->role;
        }
    }
    for (unsigned i = 0; i < r->n_peers;) {
        struct peer *p = r->peers[i];
        if (!p->in_config && !p->is_member && !p->trusted) {
            if (p->out)
                link_close(&p->out);
            r->peers[i] = r->peers[--r->n_peers];
            peer_free(p);
            continue;
        }
        if (p->out && !p->trusted)
            link_close(&p->out);
        if (!p->out && p->trusted) {
            p->out =
                link_dial(&r->loop.uv, &r->identity, LINK_CONTROL, p->id, p->address, CONTROL_DEAD_MS, &out_events, p);
            link_set_ok(p->out, dialled_hello_ok, r);
            link_set_failed(p->out, out_failed, p);
        }
        i++;
    }
    links_recheck(r);
    core_bulk_tell(r);
    reports_refresh(r);
}

void core_peers_init(struct replication *r)
{
    list_init(&r->inbounds);
}

int core_peers_start(struct replication *r, struct err_detail *e)
{
    static const struct link_listener_events events = {accepted_hello_ok, accepted};
    int rc = link_listen(&r->loop.uv, &r->identity, r->listen, LINK_CONTROL, &events, r, &r->listener, e);
    if (rc == 0)
        core_peers_refresh(r);
    return rc;
}

void core_peers_close(struct replication *r)
{
    if (r->listener)
        link_listener_close(&r->listener);
    while (r->n_peers > 0) {
        struct peer *p = r->peers[--r->n_peers];
        if (p->out)
            link_close(&p->out);
        peer_free(p);
    }
    while (!list_empty(&r->inbounds)) {
        struct inbound *in = container_of(r->inbounds.next, struct inbound, item);
        list_remove(&in->item);
        link_close(&in->link);
        mem_free(in);
    }
}
