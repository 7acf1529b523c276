/* mailctl leader transfer, and the check of leader.prefer. Main loop. */
#include "node/admin/cluster/leader.h"

#include "base/clock.h"

enum { STATUS_WAIT_MS = 250, ELECTION_WAIT_MS = 5000, RETRY_MS = 50 };

/* ---- leader transfer ---- */

static void transfer_answer(struct admin_call *c, const char *leader)
{
    json_t *data = json_pack("{s:s}", "leader", leader);
    if (!leader[0])
        admin_note(data, json_string("The new leader is not known yet: see mailctl status."));
    admin_ok(c, data);
}

static void leader_found(struct task *t)
{
    struct admin_call *c = container_of(t, struct admin_call, status.task);
    const char *name = "";
    for (unsigned i = 0; i < c->status.n; i++)
        if (c->status.members[i].id == c->status.leader)
            name = c->status.members[i].name;
    transfer_answer(c, name);
}

static void leader_await(struct admin_call *c);

/* After a read barrier, this node knows the leader that has confirmed it. */
static void leader_awaited(struct admin_call *c)
{
    if (c->barrier.status == 0)
        admin_status(c, false, STATUS_WAIT_MS, leader_found);
    else if (clock_steady_ms() < c->deadline_ms)
        admin_later(c, RETRY_MS, leader_await);
    else
        transfer_answer(c, "");
}

static void leader_await(struct admin_call *c)
{
    admin_synced_if_possible(c, leader_awaited);
}

static void transferred(struct task *t)
{
    struct admin_call *c = container_of(t, struct admin_call, member.task);
    const struct member_request *m = &c->member;
    c->deadline_ms = clock_steady_ms() + ELECTION_WAIT_MS;
    if (m->status)
        admin_fail(c, m->status, "see: mailctl status", "%s", m->detail.text[0] ? m->detail.text : err_text(m->status));
    else if (m->name)
        transfer_answer(c, m->name);
    else
        leader_await(c);
}

static void leader_transfer(struct admin_call *c)
{
    if (!admin_needs_member(c))
        return;
    c->member = (struct member_request){.task.run = transferred,
                                        .home = &c->host->loop->queue,
                                        .action = LEADER_TRANSFER,
                                        .name = admin_arg_string(&c->request, "to")};
    replication_member(c->host->services->replication, &c->member);
}

/* ---- leader.prefer ---- */

static bool is_known(const struct replication_status *s, struct slice name)
{
    for (unsigned i = 0; i < s->n; i++)
        if (slice_eq(name, slice_str(s->members[i].name)) || slice_eq(name, slice_str(s->members[i].zone)))
            return true;
    return false;
}

static void names_compare(struct task *t)
{
    struct admin_call *c = container_of(t, struct admin_call, status.task);
    struct slice rest = slice_str(admin_arg_string(&c->request, "value"));
    for (struct slice name = slice_word(&rest); name.n > 0; name = slice_word(&rest))
        if (!is_known(&c->status, name))
            admin_note(c->answer, json_sprintf("Warning: no node or zone is named %.*s, so that name has no "
                                               "effect. See: mailctl node list",
                                               (int)name.n, (const char *)name.p));
    admin_ok(c, c->answer);
}

void admin_preferred_leaders_check(struct admin_call *c)
{
    if (admin_is_member(c->host))
        admin_status(c, false, STATUS_WAIT_MS, names_compare);
    else
        admin_ok(c, c->answer);
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

ADMIN_OPERATION(leader_transfer, 140, leader_transfer,
    .name = "leader transfer",
    .audit = AUDIT_FIRST,
    .zones = ZONE_NEED_NONE,
    .summary = "Transfer leadership to another node (manual failover)",
    .about = "Without a name, the most suitable voter is chosen. Clients see only a pause of a few milliseconds.",
    .manual = "guide/failover.md",
    .examples = "mailctl leader transfer\nmailctl leader transfer n2\n",
    .args = {{"to", ADMIN_STRING, .positional = true, .help = "the voter to become leader"}},
    .columns = {{"leader", "LEADER", ADMIN_TEXT}},
    .wait = "until another node is the leader",
    .destroys = NOTHING,
    .route = {"POST", "/cluster/leader/transfer", "{leader}"},
    .access = {ADMINISTRATORS_ONLY})
