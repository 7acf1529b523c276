/* What the leader does for an operator: invites, removes, sets a role, hands leadership over. It decides from its own
 * state, which is level with the cluster's (membership_request.c), and its decisions end with its term (propose.c). */
#include "replication/core/membership.h"

#include "base/clock.h"
#include "replication/condition.h"
#include "store/command.pb-c.h"
#include "store/setting_read.h"

enum { TEXT_MAX = 511, INVITE_MS = 24 * 3600 * 1000, TRANSFERS_MAX = 4 };

/* 0, or why not: of getting it committed, or the command's own result. */
static int result_status(int status, struct slice result, char *text, size_t n)
{
    text[0] = 0;
    if (status == ERR_NOTLEADER)
        snprintf(text, n, "%s", member_leader_changed);
    else if (status == ERR_TIMEOUT)
        snprintf(text, n,
                 "the leader changed during the operation, or no majority confirmed it: check the member list, then "
                 "try again");
    if (status != 0)
        return status;
    Merlion__Result *res = merlion__result__unpack(NULL, result.n, result.p);
    if (!res)
        return ERR_PROTOCOL;
    status = res->status;
    snprintf(text, n, "%s", res->text ? res->text : "");
    merlion__result__free_unpacked(res, NULL);
    return status;
}

/* Decided in this term, as all of a request: a result may come when its node has lost the lead, and has it again. */
static bool term_lasts(struct member_wait *w)
{
    if (w->term == raft_current_term(&w->r->raft))
        return true;
    member_request_finish(w, ERR_NOTLEADER, member_leader_changed, NULL);
    return false;
}

static void propose(struct member_wait *w, const Merlion__Command *c, proposal_cb cb)
{
    if (term_lasts(w))
        membership_propose(w->r, c, w->deadline_ms, cb, member_ask_new(w));
}

static void committed(struct replication *r, void *arg, int status, struct slice result)
{
    struct member_wait *w = member_ask_take(arg);
    char text[TEXT_MAX + 1];
    (void)r;
    status = result_status(status, result, text, sizeof text);
    if (w)
        member_request_finish(w, status, text, NULL);
}

/* ---- invite ---- */

enum { TOKEN_ADDRESSES = 3 };
struct addresses {
    struct replication *r;
    struct buf text;
    unsigned n;
};

/* Of those who can be asked: this node is first. */
static bool address_append(void *arg, const struct store_member *m)
{
    struct addresses *a = arg;
    if (m->instance != 0 && m->id != a->r->identity.node_id) {
        buf_append_byte(&a->text, ',');
        buf_append_slice(&a->text, m->address);
        a->n++;
    }
    return a->n < TOKEN_ADDRESSES;
}

static int token_make(struct member_wait *w, char **token_r)
{
    struct addresses a = {.r = w->r, .n = 1};
    struct identity_token t = {0};
    struct store_member own;
    struct store_view *v;
    int rc = store_view_open(w->r->store, &v);
    if (rc != 0)
        return rc;
    if ((rc = store_member_get(v, w->r->identity.node_id, &own)) == 0) {
        buf_append_slice(&a.text, own.address);
        store_member_each(v, address_append, &a);
        snprintf(t.addresses, sizeof t.addresses, "%.*s", (int)buf_len(&a.text), (const char *)buf_slice(&a.text).p);
        memcpy(t.secret, w->secret, sizeof t.secret);
        buf_clear(&a.text);
        identity_token_write(&t, &a.text);
        *token_r = mem_strndup(buf_slice(&a.text));
    }
    store_view_close(&v);
    mem_wipe(&t, sizeof t);
    buf_close(&a.text);
    return rc;
}

static void invited(struct replication *r, void *arg, int status, struct slice result)
{
    struct member_wait *w = member_ask_take(arg);
    char text[TEXT_MAX + 1], *token = NULL;
    (void)r;
    status = result_status(status, result, text, sizeof text);
    if (!w)
        return;
    if (status == 0)
        status = token_make(w, &token);
    member_request_finish(w, status, text, token);
    identity_secret_free(token);
}

static void setting_propose(struct member_wait *w, const char *name, const char *value, proposal_cb cb)
{
    if (term_lasts(w))
        membership_setting_propose(w->r, name, value, w->deadline_ms, cb, member_ask_new(w));
}

static void last_propose(struct member_wait *w, proposal_cb cb)
{
    char value[32];
    if (w->id > w->last)
        w->last = w->id;
    snprintf(value, sizeof value, "%llu", (unsigned long long)w->last);
    setting_propose(w, "member.last", value, cb);
}

/* Noted once the record is there, and again before it goes: whose id is noted and who has no record was removed
 * (peers.c). In the other order a node whose state ends between the two would take a new member for a removed
 * one, and if that one leads by now, shut out whom it needs to get any further. */
static void recorded(struct replication *r, void *arg, int status, struct slice result)
{
    struct member_wait *w = member_ask_take(arg);
    char text[TEXT_MAX + 1];
    (void)r;
    status = result_status(status, result, text, sizeof text);
    if (w && status == 0)
        last_propose(w, invited);
    else if (w)
        member_request_finish(w, status, text, NULL);
}

static void record_propose(struct member_wait *w)
{
    Merlion__MemberSet m = MERLION__MEMBER_SET__INIT;
    Merlion__Command c = MERLION__COMMAND__INIT;
    m.id = w->id;
    m.name = w->name;
    m.address = w->address;
    m.invited_until_ms = replication_time_ms(w->r) + INVITE_MS;
    AUTO_BUF sealed = {};
    identity_secret_make(w->secret);
    seal_close(w->r->identity.seal, SLICE_LITERAL("join"), slice_make(w->secret, TOKEN_SECRET_N), &sealed);
    m.invitation = (ProtobufCBinaryData){buf_len(&sealed), (uint8_t *)(uintptr_t)buf_slice(&sealed).p};
    c.op_case = MERLION__COMMAND__OP_MEMBER_SET;
    c.member_set = &m;
    propose(w, &c, recorded);
}

/* ---- join: the token was proved to the member that asks ---- */

static void join(struct member_wait *w, struct store_view *v)
{
    Merlion__MemberSet set = MERLION__MEMBER_SET__INIT;
    Merlion__Command c = MERLION__COMMAND__INIT;
    struct store_member m;
    char text[TEXT_MAX + 1];
    if (store_member_get(v, w->id, &m) != 0 || m.invitation.n == 0) {
        member_request_finish(w, ERR_DENIED, JOIN_TOKEN_UNKNOWN, NULL);
    } else if (!slice_eq(m.name, slice_str(w->name))) {
        snprintf(text, sizeof text,
                 "the join token is for %.*s, but this node is named %s: change the name in the configuration, or "
                 "create a token for it with `mailctl node add`",
                 (int)m.name.n, (const char *)m.name.p, w->name);
        member_request_finish(w, ERR_INVALID, text, NULL);
    } else {
        set.id = w->id;
        set.invited_until_ms = m.invited_until_ms;
        set.pins = (ProtobufCBinaryData){w->pins_n, w->pins};
        c.op_case = MERLION__COMMAND__OP_MEMBER_SET;
        c.member_set = &set;
        propose(w, &c, committed);
    }
}

struct search {
    struct member_wait *w;
    uint64_t id, id_max;
    bool invited, self_known;
    struct slice address_user; /* the name of who has the address; of the view */
};

static bool search_one(void *arg, const struct store_member *m)
{
    struct search *s = arg;
    if (slice_eq(m->name, slice_str(s->w->name))) {
        s->id = m->id;
        s->invited = m->instance == 0;
    } else if (*s->w->address && slice_eq(m->address, slice_str(s->w->address))) {
        s->address_user = m->name;
    }
    s->self_known = s->self_known || m->id == s->w->r->identity.node_id;
    if (m->id > s->id_max)
        s->id_max = m->id;
    return true;
}

/* An id is never used again, not even of a removed member: Raft knows voters by it. */
static uint64_t id_last(struct member_wait *w, struct store_view *v, const struct search *s)
{
    uint64_t last = s->id_max;
    for (unsigned i = 0; i < w->r->raft.configuration.n; i++)
        if (w->r->raft.configuration.servers[i].id > last)
            last = w->r->raft.configuration.servers[i].id;
    const uint64_t noted = store_setting_u64(v, "member.last", UINT64_MAX / 2);
    return noted > last ? noted : last;
}

/* Also somebody invited who never came, by a request whose answer was lost: who asks must learn its name. */
static void address_refuse(struct member_wait *w, struct slice name)
{
    char text[TEXT_MAX + 1];
    snprintf(text, sizeof text, "member %.*s already has that address: remove it first", (int)name.n,
             (const char *)name.p);
    member_request_finish(w, ERR_EXISTS, text, NULL);
}

static void invite(struct member_wait *w, const struct search *s)
{
    if (!*w->name || !strchr(w->address, ':')) {
        member_request_finish(w, ERR_INVALID, "a name and an address (HOST:PORT) are required", NULL);
    } else if (s->id != 0 && !s->invited) {
        member_request_finish(w, ERR_EXISTS, "a member with that name already exists", NULL);
    } else if (s->address_user.n > 0) {
        address_refuse(w, s->address_user);
    } else if (!s->self_known) { /* a cluster that was just made, or restored: its own record comes first */
        w->r->membership.turn = 0;
        w->waits = true;
    } else if (w->r->n_peers + 1 >= REPLICATION_MEMBERS_MAX && s->id == 0) {
        member_request_finish(w, ERR_TOOBIG, "the cluster has reached the maximum number of members", NULL);
    } else {
        w->id = s->id ? s->id : w->last + 1;
        record_propose(w);
    }
}

/* ---- a member's address and certificates ---- */

static void change(struct member_wait *w, const struct search *s)
{
    Merlion__MemberSet set = MERLION__MEMBER_SET__INIT;
    Merlion__Command c = MERLION__COMMAND__INIT;
    if (s->address_user.n > 0) {
        address_refuse(w, s->address_user);
    } else if (s->invited) {
        member_request_finish(w, ERR_CONFLICT, "the member has not joined yet: invite it again with the new address",
                              NULL);
    } else if (w->action == MEMBER_ADDRESS && !strchr(w->address, ':')) {
        member_request_finish(w, ERR_INVALID, "an address (HOST:PORT) is required", NULL);
    } else {
        set.id = w->id;
        set.address = w->address;
        set.pins = (ProtobufCBinaryData){w->pins_n, w->pins};
        c.op_case = MERLION__COMMAND__OP_MEMBER_SET;
        c.member_set = &set;
        propose(w, &c, committed);
    }
}

/* ---- remove, role, transfer ---- */

static const char no_successor[] = "the cluster would lose its quorum, because none of the other voters has links to a "
                                   "majority of them: repair the network first, and see mailctl status";

/* Whether the voters other than this node could elect a leader among themselves. */
static bool has_successor(const struct replication *r)
{
    for (unsigned i = 0; i < r->n_peers; i++) {
        const struct peer *heir = r->peers[i];
        unsigned voters = 0, reached = 0;
        for (unsigned k = 0; k < r->n_peers; k++) {
            const struct peer *p = r->peers[k];
            voters += p->role == RAFT_VOTER;
            reached += p->role == RAFT_VOTER && p->up &&
                       (p == heir || (member_links_have(&heir->last_status.links, p->id) &&
                                      member_links_have(&p->last_status.links, heir->id)));
        }
        if (heir->role == RAFT_VOTER && heir->up && reached > voters / 2)
            return true;
    }
    return false;
}

/* Every body must stay on a majority of the voters that remain. What nobody has may still be on a member that is down: it
 * counts, unless the one that goes could say that it has it not. */
static const char *removal_objection(struct member_wait *w)
{
    struct replication *r = w->r;
    unsigned voters = 0, whole = 0, up = 0;
    bool self_stays = w->id != r->identity.node_id;
    const struct peer *leaving = core_peer(r, w->id);
    bool asked = !self_stays || (leaving && leaving->up);
    if (self_stays && core_is_voter(r, r->identity.node_id)) {
        voters++;
        up++;
        whole += blob_missing_count(r->blobs) == (asked ? status_lost(r) : 0);
    }
    for (unsigned i = 0; i < r->n_peers; i++) {
        struct peer *p = r->peers[i];
        if (p->id == w->id || p->role != RAFT_VOTER)
            continue;
        voters++;
        up += p->up;
        whole += p->up && p->status.known && p->status.missing == (asked ? p->status.lost : 0);
    }
    if (voters == 0)
        return "the last voter cannot be removed";
    if (up < voters / 2 + 1)
        return "the cluster would lose its quorum, because too many of the remaining voters are down: bring them back, "
               "or remove them first";
    if (!self_stays && !has_successor(r))
        return no_successor;
    if (whole < voters / 2 + 1 && !w->force)
        return "message bodies would remain on less than a majority of the voters: members are down or still fetching "
               "bodies (--force removes the member anyway)";
    return NULL;
}

static void removal_propose(struct replication *r, void *arg, int status, struct slice result)
{
    struct member_wait *w = member_ask_take(arg);
    char text[TEXT_MAX + 1];
    (void)r;
    status = result_status(status, result, text, sizeof text);
    if (!w || status != 0) {
        if (w)
            member_request_finish(w, status, text, NULL);
        return;
    }
    Merlion__MemberRemove m = MERLION__MEMBER_REMOVE__INIT;
    Merlion__Command c = MERLION__COMMAND__INIT;
    m.id = w->id;
    c.op_case = MERLION__COMMAND__OP_MEMBER_REMOVE;
    c.member_remove = &m;
    propose(w, &c, committed);
}

static void remove_member(struct member_wait *w)
{
    const char *why = core_is_voter(w->r, w->id) ? removal_objection(w) : NULL;
    if (why) {
        member_request_finish(w, ERR_CONFLICT, why, NULL);
        return;
    }
    last_propose(w, removal_propose);
}

static void role_set(struct member_wait *w, struct store_view *v, bool invited)
{
    static const char *const names[] = {"standby", "voter", "spare"};
    char name[64];
    if (invited) {
        member_request_finish(w, ERR_CONFLICT, "the member has not joined yet", NULL);
        return;
    }
    if (w->role < 0 || w->role > 2) {
        member_request_finish(w, ERR_INVALID, "the role must be standby, voter or spare", NULL);
        return;
    }
    if (w->role != 1 && !membership_role_spared(w->r, v, w->id)) {
        member_request_finish(w, ERR_CONFLICT,
                              "too few voters would remain: first add a member, or make another member a voter", NULL);
        return;
    }
    if (w->role != 1 && w->id == w->r->identity.node_id && core_voters(w->r) > 1 && !has_successor(w->r)) {
        member_request_finish(w, ERR_CONFLICT, no_successor, NULL);
        return;
    }
    snprintf(name, sizeof name, "member.%llu.role", (unsigned long long)w->id);
    setting_propose(w, name, names[w->role], committed);
}

void member_transferred(struct replication *r, struct list *transfer)
{
    struct member_wait *w = container_of(transfer, struct member_wait, transfer);
    bool ok = w->id == core_leader(r) || !core_is_leader(r);
    /* libraft gives the heir one election timeout to have the whole log on its disk, and asks it to stand once only. */
    if (!ok && ++w->transfers < TRANSFERS_MAX && membership_transfer(r, w->id, &w->transfer) == 0)
        return;
    member_request_finish(w, ok ? 0 : ERR_TIMEOUT, "the other node did not take over leadership", NULL);
}

static void transfer(struct member_wait *w)
{
    if (!*w->name)
        w->id = membership_best_heir(w->r);
    if (w->id == w->r->identity.node_id) {
        member_request_finish(w, 0, NULL, NULL);
        return;
    }
    const struct peer *p = core_peer(w->r, w->id);
    if (p && (p->health.report.no_lead || (p->up && p->health.report.cause != SLOW_NONE))) {
        member_request_finish(
            w, ERR_CONFLICT,
            p->health.report.no_lead
                ? "that node would hand leadership back at once: it has lead = no in maild.conf"
                : "that node would hand leadership back at once, because it is slow or is checking its data",
            NULL);
        return;
    }
    if (p && conditions_find(&p->conditions, CONDITION_LINK_BROKEN) &&
        !slow_is_well_connected(w->r, p, clock_steady_ms())) {
        member_request_finish(
            w, ERR_CONFLICT,
            "that node has a broken link, and reaches fewer voters than the leader: see mailctl status", NULL);
        return;
    }
    int rc = membership_transfer(w->r, w->id, &w->transfer);
    if (rc != 0)
        member_request_finish(w, rc, rc == ERR_UNAVAILABLE ? "no other voter can take over leadership" : "", NULL);
}

void member_action_begin(struct member_wait *w)
{
    struct search s = {.w = w};
    AUTO_VIEW v = nullptr;
    if (w->action != LEADER_TRANSFER && !membership_known(w->r)) {
        member_request_finish(w, ERR_UNAVAILABLE, "an earlier membership change is not committed yet, try again", NULL);
        return;
    }
    if (store_view_open(w->r->store, &v) != 0) {
        member_request_finish(w, ERR_UNAVAILABLE, NULL, NULL);
        return;
    }
    store_member_each(v, search_one, &s);
    w->last = id_last(w, v, &s);
    if (w->action != MEMBER_INVITE && w->action != MEMBER_JOIN)
        w->id = s.id;
    if (w->action == MEMBER_INVITE)
        invite(w, &s);
    else if (w->action == MEMBER_JOIN)
        join(w, v);
    else if (s.id == 0 && !(w->action == LEADER_TRANSFER && !*w->name))
        member_request_finish(w, ERR_NOTFOUND, "no such member", NULL);
    else if (w->action == MEMBER_ADDRESS || w->action == MEMBER_REFRESH)
        change(w, &s);
    else if (w->action == MEMBER_REMOVE)
        remove_member(w);
    else if (w->action == MEMBER_ROLE)
        role_set(w, v, s.invited);
    else
        transfer(w);
}
