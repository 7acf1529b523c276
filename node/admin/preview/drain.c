/* The preview of `node drain`: it locks all users out if no other node serves clients. The other risks arise only when the
 * node is then stopped, so they are no effects, and cause no question. */
#include "node/admin/common/preview.h"
#include "node/admin/dry_run.h"
#include "node/admin/preview/stop_verdict.h"
#include "node/admin/steps.h"

enum { STATUS_WAIT_MS = 1000 };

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
