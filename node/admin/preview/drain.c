/* The preview of `node drain`: it locks all users out if no other node serves clients. */
#include "node/admin/common/preview.h"

enum { STATUS_WAIT_MS = 1000 };

static void outage_count(struct preview *p)
{
    static const struct effect e = {"no-node-serves", "No other node serves clients, so all logins and mail stop",
                                    "user", "users"};
    if (*(const bool *)p->arg)
        preview_add_users(p, owner_cluster(), &e);
}

static void status_got(struct task *t)
{
    struct admin_call *c = container_of(t, struct admin_call, status.task);
    const char *name = admin_arg_string(&c->request, "name");
    bool *is_last = mem_alloc(sizeof *is_last);
    *is_last = true;
    for (const struct member_status *m = c->status.members; m < c->status.members + c->status.n; m++) {
        bool is_drained = name ? strcmp(m->name, name) == 0 : m->self;
        if (!is_drained && strcmp(m->state, "ok") == 0 && !m->limits.no_clients)
            *is_last = false;
    }
    preview_start(c, outage_count, is_last);
}

static void drain_preview(struct admin_call *c)
{
    admin_status(c, false, STATUS_WAIT_MS, status_got);
}
admin_handler *const admin_preview_drain = drain_preview;
