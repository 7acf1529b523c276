/* The first start of a node that was made its cluster's only one (recover.c). */
#include "replication/core/core.h"
#include "store/command.pb-c.h"

struct search {
    uint64_t self, other, last;
};

static bool search_one(void *arg, const struct store_member *m)
{
    struct search *s = arg;
    if (m->id != s->self)
        s->other = m->id;
    if (m->id > s->last)
        s->last = m->id;
    return true;
}

/* Ids only ascend: the highest one is noted before any record goes, or it could be given to another machine. */
static bool last_is_noted(struct store_view *v, uint64_t last)
{
    uint64_t noted = 0;
    struct slice value;
    return store_setting_get(v, SLICE_LITERAL("member.last"), &value) == 0 &&
           slice_u64(value, UINT64_MAX / 2, &noted) == 0 && noted >= last;
}

static void last_note(struct replication *r, uint64_t last, proposal_cb done)
{
    char value[32];
    snprintf(value, sizeof value, "%llu", (unsigned long long)last);
    membership_setting_propose(r, "member.last", value, 0, done, NULL);
}

static void other_remove(struct replication *r, uint64_t id, proposal_cb done)
{
    Merlion__MemberRemove m = MERLION__MEMBER_REMOVE__INIT;
    Merlion__Command c = MERLION__COMMAND__INIT;
    m.id = id;
    c.op_case = MERLION__COMMAND__OP_MEMBER_REMOVE;
    c.member_remove = &m;
    log_event(LOG_INFO, "a lost member is removed", LOG_U("member", id));
    membership_propose(r, &c, 0, done, NULL);
}

bool core_alone_step(struct replication *r, struct store_view *v, proposal_cb done)
{
    struct search s = {.self = r->identity.node_id};
    store_member_each(v, search_one, &s);
    if (s.other == 0) {
        identity_alone_clear(r->data_dir);
        atomic_store(&r->alone, false);
        log_event(LOG_INFO, "this node alone is the cluster: add others with mailctl node add");
        return false;
    }
    if (last_is_noted(v, s.last))
        other_remove(r, s.other, done);
    else
        last_note(r, s.last, done);
    return true;
}
