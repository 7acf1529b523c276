/* QUESTION_DRAIN: u8 1 to drain or 0 to undrain, then the node's name. The named node answers with one byte, the others with none. */
#include "node/admin/cluster/drain.h"

#include "node/admin/common/preview.h"
#include "node/admin/dry_run.h"
#include "node/admin/steps.h"
#include "node/core/cluster/disruption.h"
#include "node/core/cluster/stop_risks.h"

#include <stdio.h>

enum { ANSWER_WAIT_MS = 3000, STATUS_WAIT_MS = 1000 };

/* The help of ok-to-stop explains them. The code of STOP_LOCK is the lock's kind. */
static const char *const codes[STOP_RISKS] = {[STOP_QUORUM] = "quorum",
                                              [STOP_ZONES] = "zones",
                                              [STOP_CLIENTS] = "clients",
                                              [STOP_BODIES] = "bodies",
                                              [STOP_BALANCER] = "balancer"};

/* A repack takes nothing away, and a maintenance turn is its holder's right to stop. */
static bool is_at_risk(const struct disruption *lock, const struct member_status *m)
{
    return disruption_is_busy(lock) &&
           (lock->kind != DISRUPTION_MAINTENANCE || json_get_u64(lock->held, "id") != m->id);
}

/* After admin_status. Adds ok_to_stop, risks and notes to admin_result, for the member that the argument "name" names, or this one.
 * False: there is no such member, and nothing is added. */
static bool stop_verdict_add(struct admin_call *c, struct stop_risks *risks_r)
{
    DISRUPTION(lock);
    const struct member_status *m = stop_member_find(&c->status, admin_arg_string(&c->request, "name"));
    if (!m)
        return false;
    *risks_r = stop_risks_now(c->host->services, &c->status, m);
    if (disruption_read(c->host->services, &lock) == 0 && is_at_risk(&lock, m))
        (void)snprintf(risks_r->texts[STOP_LOCK], sizeof risks_r->texts[0],
                       "Another node may stop too, because %.200s; see mailctl cluster lock status", lock.why.text);
    bool is_ok = stop_risks_first(risks_r) == NULL;
    json_t *result = admin_result(c);
    json_object_update_new(result, json_pack("{s:s, s:b, s:[]}", "name", m->name, "ok_to_stop", is_ok, "risks"));
    admin_note(result, json_sprintf(is_ok ? "It is safe to stop %s." : "WARNING: it is not safe to stop %s.", m->name));
    for (unsigned i = 0; i < STOP_RISKS; i++) {
        const char *text = risks_r->texts[i];
        if (!text[0])
            continue;
        const char *code = i == STOP_LOCK ? json_get_text(lock.held, "kind") : codes[i];
        json_array_append_new(json_object_get(result, "risks"), json_pack("{s:s, s:s}", "code", code, "text", text));
        admin_note(result, json_sprintf("%s.", text));
    }
    return true;
}

static void set_draining(const struct admin_host *host, bool draining)
{
    (draining ? host->drain : host->undrain)(host->node);
}

static void succeed(struct admin_call *c, const char *name)
{
    json_object_set_new(admin_result(c), "name", json_string(name));
    admin_done(c);
}

void admin_drain_answer(void *arg, struct asked *asked)
{
    const struct admin_host *host = arg;
    bool named = asked->n > 1 && slice_eq(slice_make(asked->bytes + 1, asked->n - 1), slice_str(host->config->name));
    bool draining = named && asked->bytes[0];
    asked_answer(&asked, slice_str(named ? "1" : ""));
    if (named)
        set_draining(host, draining);
}

static void remote_run(struct admin_call *c, const char *name, bool draining)
{
    AUTO(question) q = {.kind = QUESTION_DRAIN, .wait_ms = ANSWER_WAIT_MS};
    bool done = false, silent = false;
    buf_put_u8(&q.ask, draining);
    buf_append_slice(&q.ask, slice_first(slice_str(name), ADMIN_ADDRESS_MAX));
    (void)admin_ask(c, &q);
    for (unsigned i = 0; i < q.answer_n; i++) {
        done |= buf_len(&q.answers[i].bytes) > 0;
        silent |= !q.answers[i].heard;
    }
    if (done)
        succeed(c, name);
    else if (silent)
        admin_fail(c, ERR_UNAVAILABLE, "see: mailctl status", "no node named %s has answered; it may be down", name);
    else
        admin_fail(c, ERR_NOTFOUND, "see: mailctl node list", "no such node: %s", name);
}

static void run(struct admin_call *c, bool draining)
{
    const char *name = admin_arg_string(&c->request, "name");
    if (!name || strcmp(name, c->host->config->name) == 0) {
        set_draining(c->host, draining);
        succeed(c, c->host->config->name);
    } else if (admin_needs_member(c)) {
        remote_run(c, name, draining);
    }
}

ADMIN_COROUTINE(drain)
{
    if (admin_is_member(c->host)) {
        if (!admin_status_wait(c, STATUS_WAIT_MS))
            return;
        (void)stop_verdict_add(c, &(struct stop_risks){});
    }
    run(c, true);
}

ADMIN_COROUTINE(undrain)
{
    run(c, false);
}

ADMIN_COROUTINE(ok_to_stop)
{
    if (!admin_status_wait(c, STATUS_WAIT_MS))
        return;
    if (c->status.status)
        admin_fail(c, ERR_UNAVAILABLE, "see: mailctl status", "this node is joining or stopping");
    else if (stop_verdict_add(c, &(struct stop_risks){}))
        admin_done(c);
    else
        admin_fail(c, ERR_NOTFOUND, "see: mailctl node list", "no such node: %s",
                   admin_arg_string(&c->request, "name"));
}

/* A drain locks all users out if no other node serves clients. The other risks arise only when the node is then stopped. */
static void outage_count(struct preview *p)
{
    static const struct effect e = {"no-node-serves", "No other node serves clients, so all logins and mail stop",
                                    "user", "users"};
    if (*(const bool *)p->arg)
        preview_add_users(p, owner_cluster(), &e);
}

ADMIN_COROUTINE(drain_preview)
{
    struct stop_risks risks;
    if (!admin_status_wait(c, STATUS_WAIT_MS))
        return;
    const char *name = admin_arg_string(&c->request, "name");
    const bool is_known = stop_verdict_add(c, &risks);
    if (!is_known && c->status.status == 0 && name && strcmp(name, c->host->config->name) != 0) {
        admin_fail(c, ERR_NOTFOUND, "see: mailctl node list", "no such node: %s", name);
        return;
    }
    const struct member_status *m = stop_member_find(&c->status, name);
    preview_refusal_set(c, m && !m->self && !m->reachable ? "the node does not answer" : nullptr,
                        "see: mailctl status");
    bool *is_last = mem_alloc(sizeof *is_last);
    *is_last = is_known && risks.is_last_server;
    preview_start(c, outage_count, is_last);
}

admin_handler *const admin_preview_drain = drain_preview;

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

ADMIN_OPERATION(node_ok_to_stop, 1605, ok_to_stop,
    .name = "node ok-to-stop",
    .looks = true,
    .summary = "Check whether a node can be stopped without an outage",
    .about = "Exits with 0 if the other nodes can do without this one now, and with 1 if stopping it has one of these risks:\n\n"
             "  quorum       no voter that can lead would have links to a majority of the voters\n"
             "  zones        writes need two zones (`acknowledge.zones`), and no second one would be left\n"
             "  clients      no other node serves clients, or only one that fails its self-test\n"
             "  bodies       no other node is up to date and has all message bodies\n"
             "  balancer     no other load balancer can take over from the one on its machine, or clients get to no other node\n"
             "  drill        a failover drill is running\n"
             "  restart      a rolling restart is running\n"
             "  maintenance  another node has the maintenance turn\n\n"
             "Nodes that are down, draining, syncing or out of disk space do not count, nor do those that this node cannot reach, or "
             "that would have no link to the leader. The answer reserves nothing, so stop one node at a time, and ask again before "
             "the next. `mailctl cluster restart` does that for a restart.",
    .manual = "guide/failover.md",
    .examples = "mailctl node ok-to-stop && systemctl stop maild\nmailctl node ok-to-stop n2 --json\n",
    .args = {{"name", ADMIN_STRING, .positional = true, .help = "the node to stop (default: this one)"}},
    .done = "",
    .fails_unless = "ok_to_stop",
    .route = {"GET", "/node/ok-to-stop", "{name, ok_to_stop:bool, risks:[{code, text}]}"},
    .access = {.roles = AUDITOR, .free = "name"})

ADMIN_OPERATION(node_drain, 1610, drain,
    .name = "node drain",
    .zones = ZONE_NEED_NONE,
    .destroys = NOTHING,
    .preview = PREVIEW(drain),
    .summary = "Drain a node of clients before maintenance",
    .about = "Transfers leadership, reports the node as not ready to load balancers, and closes sessions as they "
             "become idle. `mailctl node undrain` or a restart of maild returns the node to service.\n\n"
             "It also prints the answer of `mailctl node ok-to-stop`, which does not change its exit status.",
    .manual = "guide/failover.md",
    .examples = "mailctl node drain\nmailctl node drain n2\n",
    .args = {{"name", ADMIN_STRING, .positional = true, .help = "the node to drain (default: this one)"}},
    .done = "Draining: new clients go to other nodes.\n",
    .route = {"POST", "/node/drain", "{name, ok_to_stop?:bool, risks?:[{code, text}]}"},
    .access = {ADMINISTRATORS_ONLY})

ADMIN_OPERATION(node_undrain, 1620, undrain,
    .name = "node undrain",
    .zones = ZONE_NEED_NONE,
    .summary = "Return a drained node to service",
    .about = "The node serves clients and delivers mail again, and can become the leader. Right after a drain, it "
             "first waits up to 10 seconds for the sessions that are being closed.",
    .manual = "guide/failover.md",
    .examples = "mailctl node undrain\nmailctl node undrain n2\n",
    .args = {{"name", ADMIN_STRING, .positional = true, .help = "the drained node (default: this one)"}},
    .destroys = NOTHING,
    .done = "Serving clients again.\n",
    .route = {"POST", "/node/undrain", "{name}"},
    .access = {ADMINISTRATORS_ONLY})
