/* QUESTION_DRAIN: u8 1 to drain or 0 to undrain, then the node's name. The named node answers with one byte, the others with none. */
#include "node/admin/cluster/drain.h"

enum { ANSWER_WAIT_MS = 3000 };

struct remote_drain {
    struct question question;
    struct admin_call *call;
};

static void set_draining(const struct admin_host *host, bool draining)
{
    (draining ? host->drain : host->undrain)(host->node);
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

static void answered(struct task *t)
{
    struct remote_drain *d = container_of(t, struct remote_drain, question.task);
    const char *name = admin_arg_string(&d->call->request, "name");
    bool done = false, silent = false;
    for (unsigned i = 0; i < d->question.answer_n; i++) {
        done |= buf_len(&d->question.answers[i].bytes) > 0;
        silent |= !d->question.answers[i].heard;
    }
    if (done)
        admin_ok(d->call, json_pack("{s:s}", "name", name));
    else if (silent)
        admin_fail(d->call, ERR_UNAVAILABLE, "see: mailctl status",
                   "no node named %s has answered; it may be down, or run an older release", name);
    else
        admin_fail(d->call, ERR_NOTFOUND, "see: mailctl member list", "no such node: %s", name);
    question_close(&d->question);
    mem_free(d);
}

static void run(struct admin_call *c, bool draining)
{
    const char *name = admin_arg_string(&c->request, "name");
    if (!name || strcmp(name, c->host->config->name) == 0) {
        set_draining(c->host, draining);
        admin_ok(c, json_pack("{s:s}", "name", c->host->config->name));
        return;
    }
    if (!admin_needs_member(c))
        return;
    struct remote_drain *d = mem_zalloc(sizeof *d);
    d->call = c;
    d->question = (struct question){
        .task.run = answered, .home = &c->host->loop->queue, .kind = QUESTION_DRAIN, .wait_ms = ANSWER_WAIT_MS};
    buf_put_u8(&d->question.ask, draining);
    buf_append_slice(&d->question.ask, slice_first(slice_str(name), ADMIN_ADDRESS_MAX));
    questions_ask(c->host->questions, &d->question);
}

static void drain(struct admin_call *c)
{
    run(c, true);
}

static void undrain(struct admin_call *c)
{
    run(c, false);
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

ADMIN_OPERATION(node_drain, 1610, drain,
    .name = "node drain",
    .zones = ZONE_NEED_NONE,
    .preview = PREVIEW(drain),
    .summary = "Drain a node of clients before maintenance",
    .about = "Transfers leadership, reports the node as not ready to load balancers, and closes sessions as they "
             "become idle. `mailctl node undrain` or a restart of maild returns the node to service.",
    .manual = "guide/failover.md",
    .examples = "mailctl node drain\nmailctl node drain n2\n",
    .args = {{"name", ADMIN_STRING, .positional = true, .help = "the node to drain (default: this one)"}},
    .done = "Draining: new clients go to other nodes.\n",
    .route = {"POST", "/node/drain", "{name}"},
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
    .done = "Serving clients again.\n",
    .route = {"POST", "/node/undrain", "{name}"},
    .access = {ADMINISTRATORS_ONLY})
