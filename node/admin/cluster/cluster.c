/* The cluster: init, join, members, verify. */
#include "base/clock.h"
#include "node/core/cluster/setting.h"
#include "node/admin/admin.h"
#include "node/admin/cluster/balancer.h"
#include "node/admin/cluster/invitation.h"
#include "node/admin/cluster/settings.h"
#include "node/core/cluster/problems.h"
#include "node/operations/balancers/ways.h"
#include "node/core/cluster/srs_setting.h"
#include "node/core/cluster/stop_risks.h"
#include "node/core/cluster/zones.h"
#include "node/pairing/routes.h"
#include "protocol/admin/result.h"
#include "replication/keys.h"
#include "store/command.pb-c.h"

#include <stdio.h>

/* ---- init and join ---- */

static json_t *identity_json(struct admin_call *c)
{
    struct replication_now now;
    char id[17];
    replication_now(c->host->services->replication, &now);
    snprintf(id, sizeof id, "%016llx", (unsigned long long)now.cluster_id);
    return json_pack("{s:s, s:s}", "cluster", id, "name", c->host->config->name);
}

static bool is_member_already(struct admin_call *c)
{
    if (c->host->services->given_up)
        return !admin_needs_member(c);
    if (!admin_is_member(c->host))
        return false;
    admin_fail(c, ERR_EXISTS, "see: mailctl status", "this node is already a member of a cluster");
    return true;
}

static void init_answer(struct admin_call *c, json_t *data)
{
    json_object_clear(data);
    json_object_update_new(data, identity_json(c));
}

static bool own_record_exists(struct admin_call *c)
{
    struct replication_now now;
    struct store_view *v = admin_view_if_possible(c);
    replication_now(c->host->services->replication, &now);
    return v && store_member_get(v, now.id, &(struct store_member){0}) == 0;
}

/* A leader answers a read: the cluster takes writes. It has the oldest format until the leader has recorded itself as the first
 * member. SRS is turned on here rather than by the setting's default, which would change existing clusters. */
static void init_done(struct admin_call *c)
{
    enum { RECORD_POLL_MS = 10, RECORD_POLLS_MAX = 1000 };
    if (!admin_needs_member(c))
        return;
    if (!own_record_exists(c)) {
        if (c->tries++ < RECORD_POLLS_MAX)
            admin_later(c, RECORD_POLL_MS, init_done);
        else
            admin_fail(c, ERR_TIMEOUT, "see: mailctl status",
                       "the cluster was created, but has not recorded its first member");
        return;
    }
    const struct setting *srs = setting_find("queue.srs");
    struct setting_command set;
    AUTO_BUF value = {};
    setting_keep(c->host->services->replication, srs, SLICE_LITERAL(SRS_SETTING_AUTO), &value);
    setting_command(&set, srs->name, buf_slice(&value));
    c->after = init_answer;
    admin_propose(c, &set.command, "name", NULL);
}

static void cluster_init(struct admin_call *c)
{
    const struct config *config = c->host->config;
    struct err_detail e = {0};
    if (is_member_already(c))
        return;
    int r = replication_cluster_init(config->data, config->name, &e);
    if (r == 0)
        r = c->host->become_member(c->host->node, &e);
    if (r)
        admin_fail(c, r, NULL, "%s", e.text);
    else
        admin_synced(c, init_done);
}

/* Other nodes are asked, which may take a while: on a thread of libuv's pool, which nobody else uses before a node is a
 * member. */
struct join_flow {
    uv_work_t work;
    struct admin_call *call;
    char *token;
    int status;
    struct err_detail e;
};

static void join_work(uv_work_t *w)
{
    struct join_flow *f = container_of(w, struct join_flow, work);
    const struct config *config = f->call->host->config;
    f->status = replication_join(config->data, config->name, f->token, STORE_FORMAT_LIVE, &f->e);
}

static void join_done(uv_work_t *w, int canceled)
{
    struct join_flow *f = container_of(w, struct join_flow, work);
    struct admin_call *c = f->call;
    int r = canceled ? ERR_CANCELED : f->status;
    if (r == 0)
        r = c->host->become_member(c->host->node, &f->e);
    json_t *data = r ? NULL : identity_json(c);
    if (data && c->host->config->zone && c->host->config->zone[0]) /* the others' zones are not known here yet */
        admin_note(data, json_string(ZONES_IF_TWO));
    if (r)
        admin_fail(c, r, "create a new token with: mailctl node add", "%s", f->e.text);
    else
        admin_ok(c, data);
    mem_wipe(f->token, strlen(f->token));
    mem_free(f->token);
    mem_free(f);
}

static void cluster_join(struct admin_call *c)
{
    if (is_member_already(c))
        return;
    struct join_flow *f = mem_zalloc(sizeof *f);
    f->call = c;
    f->token = mem_strdup(arg(c, "token"));
    if (uv_queue_work(&c->host->loop->uv, &f->work, join_work, join_done) != 0)
        join_done(&f->work, 1);
}

static void zones_note(struct admin_call *c, json_t *data, const char *role)
{
    const char *note = zones_change_note(c->host->services, arg(c, "name"), role);
    if (note)
        admin_note(data, json_string(note));
}

static bool is_removal(const struct admin_call *c)
{
    return strcmp(c->request.verb->name, "node remove") == 0;
}

static void renewal_note(struct admin_call *c, json_t *data)
{
    json_object_del(data, "renew");
    if (pair_any(c->host->services))
        admin_note(data, json_string("The keys shared with paired clusters stay valid. To replace them, pair again: "
                                     "mailctl pair invite NAME."));
    if (!is_removal(c))
        return;
    admin_note(
        data,
        json_string("The remaining nodes are renewing their certificates; mailctl status reports any that has not."));
    admin_note(data, json_string("Next steps: change the smarthost passwords (settings set queue.routes) "
                                 "and rotate the DKIM keys (domain sign DOMAIN --rotate)."));
    balancer_note(c, data);
    zones_note(c, data, "spare");
}

static void removal_await(struct admin_call *c);

/* Until the new key is in use, a secret that the operator sets would be encrypted with the exposed one. A node that has removed
 * itself is not told the key. */
static void key_await(struct admin_call *c)
{
    enum { KEY_POLL_MS = 100, KEY_POLLS_MAX = 600 };
    if (is_removal(c) && strcmp(arg(c, "name"), c->host->config->name) == 0) {
        admin_note(c->answer,
                   json_string("Before you set new secrets, run mailctl cluster renew on a remaining node."));
        removal_await(c);
    } else if (admin_is_member(c->host) && replication_key_is_renewed(c->host->services->replication)) {
        if (is_removal(c))
            removal_await(c);
        else
            admin_ok(c, c->answer);
    } else if (admin_is_member(c->host) && c->tries++ < KEY_POLLS_MAX) {
        admin_later(c, KEY_POLL_MS, key_await);
    } else {
        json_decref(PTR_TAKE(c->answer));
        admin_fail(
            c, ERR_TIMEOUT, "see mailctl status and the leader's log, then run: mailctl cluster renew",
            "%sthe nodes are renewing their certificates, but new secrets would still be encrypted with the old key",
            is_removal(c) ? "the node was removed, and " : "");
    }
}

/* Every node looks at that (replication_refresh). */
static void cluster_renew(struct admin_call *c)
{
    struct setting_command renew;
    char since[24];
    snprintf(since, sizeof since, "%lld", (long long)replication_time_ms(c->host->services->replication));
    setting_command(&renew, "member.renew", slice_str(since));
    c->after = renewal_note;
    c->finish = key_await;
    admin_propose(c, &renew.command, is_removal(c) ? "name" : "renew", "see: mailctl status");
}

/* ---- verify ---- */

static void verify_got(struct task *t)
{
    struct admin_call *c = container_of(t, struct admin_call, status.task);
    struct replication_status *s = &c->status;
    if (s->status) {
        admin_fail(c, s->status, "see: mailctl status", "the digests could not be compared: %s", err_text(s->status));
        return;
    }
    json_t *members = json_array();
    bool same = true, complete = true;
    uint64_t lost = 0;
    const struct member_status *first = NULL;
    for (unsigned i = 0; i < s->n; i++) {
        const struct member_status *m = &s->members[i];
        if (m->role < 0 || m->role == 2)
            continue; /* invited ones and spares hold no replica that could be asked */
        bool here = m->digest_index != 0;
        char digest[33] = "";
        if (here) {
            snprintf(digest, sizeof digest, "%016llx%016llx", (unsigned long long)m->digest.hi,
                     (unsigned long long)m->digest.lo);
            if (!first)
                first = m;
            bool comparable = m->digest_index == first->digest_index;
            same = same && (!comparable || (m->digest.hi == first->digest.hi && m->digest.lo == first->digest.lo));
            complete = complete && comparable;
        }
        complete = complete && here;
        lost = m->lost > lost ? m->lost : lost;
        json_array_append_new(members, json_pack("{s:s, s:s, s:I, s:s}", "name", m->name, "digest", digest, "index",
                                                 (json_int_t)m->digest_index, "state", here ? m->state : "no answer"));
    }
    admin_ok(c, json_pack("{s:b, s:b, s:b, s:I, s:I, s:o}", "same", same && complete, "differ", !same, "complete",
                          complete, "index", (json_int_t)(first ? first->digest_index : 0), "lost", (json_int_t)lost,
                          "members", members));
}

static void verify(struct admin_call *c)
{
    admin_status(c, true, 10000, verify_got);
}

/* ---- members ---- */

static void invite(struct admin_call *c);

static bool is_replacement(const struct admin_call *c)
{
    return strcmp(c->request.verb->name, "node replace") == 0;
}

enum { REMOVAL_WAIT_MS = 5000, REMOVAL_POLL_MS = 50 };

static void removal_poll(struct admin_call *c);

static void removal_end(struct admin_call *c, bool is_committed)
{
    if (!is_committed) {
        json_object_set_new(c->answer, "reconfiguring", json_true());
        admin_incomplete(c->answer,
                         json_sprintf("%s is being removed, but may still count toward the quorum. Keep it running "
                                      "until the other nodes reject it; --wait waits for that.",
                                      arg(c, "name")));
    }
    admin_ok(c, c->answer);
}

/* A node is not told that its own removal is committed. */
static void removal_polled(struct task *t)
{
    struct admin_call *c = container_of(t, struct admin_call, status.task);
    const struct member_status *m = stop_member_find(&c->status, arg(c, "name"));
    if (c->status.status == 0 && !m && !c->status.reconfiguring)
        removal_end(c, true);
    else if (c->status.status || (m && m->self) || clock_steady_ms() >= c->deadline_ms)
        removal_end(c, false);
    else
        admin_later(c, REMOVAL_POLL_MS, removal_poll);
}

static void removal_poll(struct admin_call *c)
{
    if (admin_is_member(c->host))
        admin_status(c, false, REMOVAL_POLL_MS, removal_polled);
    else
        removal_end(c, false);
}

/* The node votes until Raft's configuration has followed the member records. Ends the call with c->answer. */
static void removal_await(struct admin_call *c)
{
    c->deadline_ms = clock_steady_ms() + REMOVAL_WAIT_MS;
    removal_poll(c);
}

static void member_done(struct task *t)
{
    struct admin_call *c = container_of(t, struct admin_call, member.task);
    struct member_request *m = &c->member;
    if (m->status && m->action == MEMBER_INVITE && is_replacement(c)) {
        admin_fail(c, m->status, "invite the new node with: mailctl node add",
                   "%s was removed, but %s could not be invited: %s", arg(c, "old"), arg(c, "name"),
                   m->detail.text[0] ? m->detail.text : err_text(m->status));
        return;
    }
    if (m->action == MEMBER_REMOVE && m->status == 0 && is_replacement(c)) {
        invite(c);
        return;
    }
    if (m->status) {
        admin_fail(c, m->status, "see: mailctl status", "%s", m->detail.text[0] ? m->detail.text : err_text(m->status));
        return;
    }
    if (m->action == MEMBER_REMOVE && admin_arg_bool(&c->request, "compromised")) {
        cluster_renew(c);
        return;
    }
    json_t *data = json_object();
    json_object_set_new(data, "name", json_string(m->name));
    if (m->address)
        json_object_set_new(data, "address", json_string(m->address));
    if (arg(c, "role")[0])
        json_object_set_new(data, "role", json_string(arg(c, "role")));
    if (m->token)
        invitation_describe(c, m, data);
    if (m->action != MEMBER_ADDRESS)
        zones_note(c, data, m->action == MEMBER_REMOVE ? "spare" : arg(c, "role"));
    if (m->action != MEMBER_ROLE)
        balancer_note(c, data);
    mem_free(m->token);
    c->answer = data;
    if (m->action == MEMBER_REMOVE)
        removal_await(c);
    else
        admin_ok(c, data);
}

static void member_ask(struct admin_call *c, struct member_request m)
{
    if (!admin_needs_member(c))
        return;
    c->member = m;
    c->member.task.run = member_done;
    c->member.home = &c->host->loop->queue;
    replication_member(c->host->services->replication, &c->member);
}

/* HOST:PORT, as far as can be told from here. */
static bool address_right(struct admin_call *c)
{
    const char *address = arg(c, "address"), *colon = strrchr(address, ':');
    uint64_t port = 0;
    bool right = colon && colon > address && !strpbrk(address, "/ ") &&
                 slice_u64(slice_str(colon + 1), 65534, &port) == 0 && port > 0;
    if (!right)
        admin_fail(c, ERR_INVALID, "example: mail2.example.org:7450", "%s: expected HOST:PORT, with a port below 65535",
                   address);
    return right;
}

static void invite(struct admin_call *c)
{
    member_ask(c,
               (struct member_request){.action = MEMBER_INVITE, .name = arg(c, "name"), .address = arg(c, "address")});
}

static void member_add(struct admin_call *c)
{
    if (address_right(c))
        invite(c);
}

/* Who would keep the new node from being invited once the old one is out; NULL: nobody. */
static const struct member_status *namesake(struct admin_call *c)
{
    for (unsigned i = 0; i < c->status.n; i++) {
        const struct member_status *m = &c->status.members[i];
        /* One without a name was removed a moment ago. */
        if (m->name[0] && strcmp(m->name, arg(c, "old")) != 0 &&
            (strcmp(m->name, arg(c, "name")) == 0 || strcmp(m->address, arg(c, "address")) == 0))
            return m;
    }
    return NULL;
}

/* A dead voter helps no majority: the rest needs as many of its nodes without it as with it, or fewer. So it goes first, and the
 * new one may have its name and address. */
static void replace_looked(struct task *t)
{
    struct admin_call *c = container_of(t, struct admin_call, status.task);
    const struct member_status *old = stop_member_find(&c->status, arg(c, "old")), *other = namesake(c);
    if (!old)
        admin_fail(c, ERR_NOTFOUND, "see: mailctl node list; if the old node is already removed, use mailctl node add",
                   "no such member: %s", arg(c, "old"));
    else if (problems_member_answers(old))
        admin_fail(c, ERR_CONFLICT,
                   "to replace a running node, add the new one with mailctl node add, then remove the old one with "
                   "mailctl node remove",
                   "%s is still running", old->name);
    else if (other)
        admin_fail(c, ERR_EXISTS, "see: mailctl node list", "%s already has that name or address", other->name);
    else
        member_ask(c, (struct member_request){.action = MEMBER_REMOVE,
                                              .name = arg(c, "old"),
                                              .force = admin_arg_bool(&c->request, "force")});
}

static void member_replace(struct admin_call *c)
{
    if (address_right(c))
        admin_status(c, false, 3000, replace_looked);
}

static void member_readdress(struct admin_call *c)
{
    if (!address_right(c))
        return;
    member_ask(c,
               (struct member_request){.action = MEMBER_ADDRESS, .name = arg(c, "name"), .address = arg(c, "address")});
}

static bool has_last_balancer(const struct admin_call *c)
{
    return member_has_last_balancer(c->host->services, ways_member(c->host->services->ways, arg(c, "name")));
}

static void member_remove(struct admin_call *c)
{
    if (!admin_arg_bool(&c->request, "force") && !admin_arg_bool(&c->request, "compromised") && has_last_balancer(c)) {
        admin_fail(c, ERR_CONFLICT,
                   "repair another one first: mailctl balancer status. To remove the node anyway, first run on it: "
                   "systemctl stop merlion-balancer",
                   "clients could not connect without %s, because no other load balancer can take over from its own",
                   arg(c, "name"));
        return;
    }
    member_ask(c, (struct member_request){
                      .action = MEMBER_REMOVE, .name = arg(c, "name"), .force = admin_arg_bool(&c->request, "force")});
}

static void member_role(struct admin_call *c)
{
    const char *role = arg(c, "role");
    int number = role && strcmp(role, "voter") == 0 ? 1 : role && strcmp(role, "spare") == 0 ? 2 : 0;
    member_ask(c, (struct member_request){.action = MEMBER_ROLE, .name = arg(c, "name"), .role = number});
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

#define INVITATION_RESULT "{name, address, token, command, notes:[string]}"

/* Result: {cluster, name}. */
ADMIN_OPERATION(cluster_init, 10, cluster_init,
    .name = "cluster init",
    .zones = ZONE_NEED_NONE,
    .summary = "Create a new cluster with this node as its only member",
    .about = "Creates this node's certificate and starts serving clients. Run it once, on the first node. All other "
             "nodes join with a token: see `mailctl node add`.",
    .manual = "guide/installation.md",
    .examples = "mailctl cluster init\n",
    .columns = {{"cluster", "CLUSTER", ADMIN_TEXT}, {"name", "NODE", ADMIN_TEXT}},
    .destroys = NOTHING,
    .access = {.flags = RULE_LOCAL})

/* Result: {cluster, name}. */
ADMIN_OPERATION(cluster_join, 20, cluster_join,
    .name = "cluster join",
    .zones = ZONE_NEED_NONE,
    .summary = "Join this node to a cluster with a join token",
    .about = "Run it on the new node, with maild running. It prompts for the token that `mailctl node add` printed "
             "on an existing member, or reads it from standard input. The node then copies all metadata and mail; "
             "follow its progress with `mailctl status --watch`.\n\n"
             "`merlion-setup --join` runs this command for you.",
    .manual = "guide/installation.md",
    .examples = "mailctl cluster join\nssh n1 mailctl node add n2 mail2.example.org:7450 --json | jq -r .token | "
                "mailctl cluster join\n",
    .args = {{"token", ADMIN_TOKEN, REQUIRED, .help = "prompted for, or read from standard input"}},
    .columns = {{"cluster", "CLUSTER", ADMIN_TEXT}, {"name", "NODE", ADMIN_TEXT}},
    .wait = "until this node has caught up",
    .destroys = NOTHING,
    .access = {.flags = RULE_LOCAL})

ADMIN_OPERATION(cluster_renew, 30, cluster_renew,
    .name = "cluster renew",
    .audit = AUDIT_FIRST,
    .zones = ZONE_NEED_ONE,
    .summary = "Rotate node certificates and the key that encrypts secrets",
    .about = "Every node creates a new certificate, as it does automatically once a month, and secrets that are set "
             "from then on are encrypted with a new key. The command waits until that key is in use, usually for 5 to 20 seconds.\n\n"
             "Run it when a disk, a backup or a copy of a node's data directory may be compromised. The keys in that "
             "copy then give no access to any node, and cannot decrypt secrets that are set later. Storage keys "
             "are an exception until every member has the new key; see `mailctl storage status`.\n\n"
             "A node that is down renews when it returns, and its old certificate stays valid until then. If that "
             "node is the compromised one, use `mailctl node remove --compromised`.",
    .manual = "runbooks/compromised-node.md",
    .examples = "mailctl cluster renew\n",
    .destroys = NOTHING,
    .done = "The nodes are renewing their certificates; mailctl status reports any node that has not. A node's old "
            "certificate stays valid until it has renewed.\n",
    .route = {"POST", "/cluster/renew", "{}"},
    .access = {.flags = RULE_SENSITIVE})

ADMIN_OPERATION(node_add, 90, member_add,
    .name = "node add",
    .audit = AUDIT_FIRST,
    .zones = ZONE_NEED_ONE,
    .summary = "Invite a new node and print its join token",
    .about = "The token can be used once and expires after a day. On the new node, run the printed command, "
             "`merlion-setup --join --inherit`, and enter the token. It configures maild with the listeners, PROXY and "
             "filter settings of the other nodes, starts it, and then runs `mailctl cluster join`. Where maild "
             "is set up in another way, start it and run that command yourself.\n\n"
             "The node joins as a standby and copies all data. It is promoted when it has caught up and the cluster "
             "needs another voter.",
    .manual = "guide/installation.md",
    .examples = "mailctl node add n2 mail2.example.org:7450\n",
    .args = {{"name", ADMIN_STRING, REQUIRED, .help = "the new node's name, as in its configuration"},
             {"address", ADMIN_STRING, REQUIRED,
              .help = "the new node's peer address, HOST:PORT, reachable from the other nodes"}},
    .columns = {{"name", "NODE", ADMIN_TEXT}, {"address", "ADDRESS", ADMIN_TEXT}, {"token", "TOKEN", ADMIN_TEXT}},
    .wait = "until the node has joined and caught up",
    .destroys = NOTHING,
    .route = {"POST", "/members", INVITATION_RESULT},
    .access = {.flags = RULE_SENSITIVE})

ADMIN_OPERATION(node_remove, 100, member_remove,
    .name = "node remove",
    .audit = AUDIT_FIRST,
    .zones = ZONE_NEED_ONE,
    .summary = "Permanently remove a node from the cluster",
    .about = "Refused if any message would be left on fewer than a majority of the nodes. --force overrides this "
             "check and can lose mail. Also refused for the node with the last load balancer that works. A removed node can return only as a new node, with a new token.\n\n"
             "The removed node's disk holds all mail up to now, the password hashes, and the secrets in the settings. "
             "With --compromised, the other nodes get new certificates and secrets that are set from then on are "
             "encrypted with a new key, as with `mailctl cluster renew`. Afterwards, replace the exposed secrets:\n\n"
             "  Smarthosts  set their passwords again: `mailctl settings set queue.routes`\n"
             "  SRS         set `queue.srs` again, to `auto` or its domain\n"
             "  ACME EAB    set `certificates.eab` again\n"
             "  Webhooks    set new URLs in `alert.webhooks` and `heartbeat.url`\n"
             "  DKIM        `mailctl domain sign --rotate`\n"
             "  TLS         `mailctl certificate renew --new-account`",
    .manual = "runbooks/replace-a-node.md",
    .examples = "mailctl node remove n3\nmailctl node remove n3 --yes\nmailctl node remove n3 --compromised\n",
    .args = {{"name", ADMIN_STRING, REQUIRED, .help = "the node's name"},
             {"force", ADMIN_BOOL, .help = "remove the node even if mail may be lost"},
             {"compromised", ADMIN_BOOL,
              .help = "the node's disk may be compromised: also run mailctl cluster renew"}},
    .destroys = "the messages that only this node has",
    .destroys_with = "force",
    .confirm = "Remove node %s from the cluster?",
    .done = "Removed node %s.\n",
    .wait = "until the node no longer votes, and can be switched off",
    .route = {"DELETE", "/members/{name}", "{name, reconfiguring?:bool, notes?:[string]}"},
    .access = {.flags = RULE_SENSITIVE})

ADMIN_OPERATION(node_replace, 110, member_replace,
    .name = "node replace",
    .audit = AUDIT_FIRST,
    .zones = ZONE_NEED_ONE,
    .summary = "Replace a failed node with a new machine",
    .about = "Removes the failed node and invites the new one, which can have the same name and address. The other "
             "nodes keep serving meanwhile: a node that is down does not contribute to the quorum anyway. On the new "
             "node, run the printed `merlion-setup` command and enter the token, as after `mailctl node add`.\n\n"
             "Refused while the old node is running. To move a running node, add the new machine and then remove the "
             "old one. Also refused if any message would be left on fewer than a majority of the nodes; --force "
             "overrides this check and can lose mail.",
    .manual = "runbooks/replace-a-node.md",
    .examples = "mailctl node replace n2 n2 mail2.example.org:7450\nmailctl node replace n2 n4 "
                "mail4.example.org:7450\n",
    .args = {{"old", ADMIN_STRING, REQUIRED, .help = "the failed node's name"},
             {"name", ADMIN_STRING, REQUIRED, .help = "the new node's name, as in its configuration"},
             {"address", ADMIN_STRING, REQUIRED,
              .help = "the new node's peer address, HOST:PORT, reachable from the other nodes"},
             {"force", ADMIN_BOOL, .help = "replace the node even if mail may be lost"}},
    .columns = {{"name", "NODE", ADMIN_TEXT}, {"address", "ADDRESS", ADMIN_TEXT}, {"token", "TOKEN", ADMIN_TEXT}},
    .destroys = "the messages that only the old node has",
    .destroys_with = "force",
    .confirm = "Has %s failed permanently? It will be removed from the cluster, and can return only as a new node.",
    .done = "Removed node %s.\n",
    .wait = "until the node has joined and caught up",
    .route = {"POST", "/members/{old}/replace", INVITATION_RESULT},
    .access = {.flags = RULE_SENSITIVE})

ADMIN_OPERATION(node_readdress, 120, member_readdress,
    .name = "node readdress",
    .audit = AUDIT_FIRST,
    .zones = ZONE_NEED_ONE,
    .summary = "Change a node's peer address",
    .about = "A node that can reach the others announces its new address itself, when it restarts with a different "
             "`[peer] advertise`. Use this command for a node that cannot.",
    .manual = "runbooks/replace-a-node.md",
    .examples = "mailctl node readdress n2 mail2.example.net:7450\n",
    .args = {{"name", ADMIN_STRING, REQUIRED, .help = "the node's name"},
             {"address", ADMIN_STRING, REQUIRED, .help = "the node's new peer address, HOST:PORT"}},
    .columns = {{"name", "NODE", ADMIN_TEXT}, {"address", "ADDRESS", ADMIN_TEXT}},
    .destroys = NOTHING,
    .route = {"PUT", "/members/{name}/address", "{name, address, notes?:[string]}"},
    .access = {.flags = RULE_SENSITIVE})

ADMIN_OPERATION(node_role, 130, member_role,
    .name = "node role",
    .audit = AUDIT_FIRST,
    .zones = ZONE_NEED_ONE,
    .summary = "Make a node a voter, standby or spare",
    .about = "  voter    counts toward the quorum\n"
             "  standby  replicates and serves clients, but does not vote\n"
             "  spare    does not vote, replicate or serve clients\n\n"
             "A voter is demoted as soon as another member has taken its place. The command is refused if no member "
             "is eligible. A standby or spare is not promoted automatically until you make it a voter again.",
    .manual = "guide/failover.md",
    .examples = "mailctl node role n3 voter\n",
    .args = {{"name", ADMIN_STRING, REQUIRED, .help = "the node's name"},
             {"role", ADMIN_STRING, REQUIRED, .choices = "voter standby spare", .help = "the node's new role"}},
    .columns = {{"name", "NODE", ADMIN_TEXT}, {"role", "ROLE", ADMIN_TEXT}},
    .wait = "until the node has the role",
    .destroys = NOTHING,
    .route = {"PUT", "/members/{name}/role", "{name, role, notes?:[string]}"},
    .access = {.flags = RULE_SENSITIVE})

ADMIN_OPERATION(verify, 1110, verify,
    .name = "verify",
    .fails_if = "lost",
    .looks = true,
    .summary = "Check that all replicas are consistent",
    .about = "Every node computes a digest of its replica at the same log index. The digests must be equal.\n\n"
             "The exit status is 1 if they differ or if message bodies are lost, and 4 if some replicas could not be "
             "compared.",
    .manual = "runbooks/corruption.md",
    .examples = "mailctl verify\n",
    .rows = "members",
    .columns = {{"name", "NODE", ADMIN_TEXT},
                {"digest", "DIGEST", ADMIN_TEXT},
                {"index", "INDEX", ADMIN_NUMBER},
                {"state", "STATE", ADMIN_TEXT}},
    .route = {"GET", "/cluster/consistency",
              "{same:bool, differ:bool, complete:bool, index:int, lost:int, members:[{name, digest, index:int, state}]}"},
    .access = {.roles = AUDITOR})
