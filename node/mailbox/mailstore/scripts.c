/* A user's Sieve scripts, as ManageSieve sessions read and write them. Writes run on the worker's loop. */
#include "node/mailbox/mailstore/scripts.h"

#include "node/transport/delivery/sieve/operator.h"
#include "node/mailbox/mailstore/pace.h"
#include "node/core/runtime/proposal.h"
#include "node/core/runtime/worker_backend.h"
#include "node/mailbox/mailstore/user_audit.h"
#include "protocol/sieve/sieve.h"
#include "store/sieve.h"

#include <stdio.h>

/* ---- reads ---- */

/* On success the caller closes the view. */
static int scripts_open(struct backend *b, uint64_t account, struct store_view **view_r, struct store_sieve *sieve_r)
{
    if (store_view_open(worker_of(b)->services->store, view_r))
        return ERR_UNAVAILABLE;
    const struct script_owner owner = {.kind = SCRIPT_OWNER_ACCOUNT, .account = account};
    (void)store_sieve_get(*view_r, &owner, sieve_r); /* empty if the user has none */
    return 0;
}

int backend_scripts_list(struct backend *b, uint64_t account, void (*each)(void *arg, struct slice name, bool active),
                         void *arg)
{
    AUTO_VIEW v = nullptr;
    struct store_sieve sieve;
    struct store_script script;
    int rc = scripts_open(b, account, &v, &sieve);
    if (rc)
        return rc;
    while (store_script_next(&sieve.scripts, &script))
        each(arg, script.name, script.role == SCRIPT_ACTIVE);
    return 0;
}

int backend_script_get(struct backend *b, uint64_t account, struct slice name,
                       void (*found)(void *arg, struct slice text), void *arg)
{
    AUTO_VIEW v = nullptr;
    struct store_sieve sieve;
    struct store_script script;
    struct slice text;
    int rc = scripts_open(b, account, &v, &sieve);
    if (rc)
        return rc;
    rc = store_script_find(&sieve, name, &script);
    if (rc == 0 && found) {
        rc = store_script_text(v, script.version, &text);
        if (rc == 0)
            found(arg, text);
    }
    return rc;
}

int backend_script_room(struct backend *b, uint64_t account, struct slice name, uint64_t size, const char **reason_r)
{
    AUTO_VIEW v = nullptr;
    struct store_sieve sieve;
    int rc = scripts_open(b, account, &v, &sieve);
    return rc ? rc : store_script_room(&sieve, name, size, reason_r);
}

const char *backend_script_forward_denied(struct backend *b, struct slice address)
{
    AUTO_VIEW v = nullptr;
    if (store_view_open(worker_of(b)->services->store, &v))
        return NULL; /* delivery checks again */
    return sieve_forward_denied(v, address);
}

unsigned backend_script_redirects_max(struct backend *b)
{
    AUTO_VIEW v = nullptr;
    if (store_view_open(worker_of(b)->services->store, &v))
        return SIEVE_REDIRECTS_DEFAULT;
    return sieve_redirects_max(v);
}

bool backend_script_mailbox_accepts(struct backend *b, uint64_t account, struct slice name)
{
    AUTO_VIEW v = nullptr;
    if (store_view_open(worker_of(b)->services->store, &v))
        return true;
    return sieve_mailbox_accepts(v, account, name);
}

/* ---- writes ---- */

struct script_proposal {
    struct proposal proposal;
    struct pace pace;
    struct script_write *write;
};

static int result_read(const struct propose *p, const Merlion__Result *result, struct script_write *w)
{
    if (p->status)
        return p->status == ERR_TIMEOUT || p->status == ERR_NOSPACE ? p->status : ERR_UNAVAILABLE;
    if (!result)
        return ERR_TIMEOUT;
    snprintf(w->reason, sizeof w->reason, "%s", result->text);
    /* ERR_STALE: it was resent so late that the outcome of the first attempt is unknown. */
    return result->status == ERR_STALE ? ERR_TIMEOUT : result->status;
}

static void proposed(struct proposal *proposal, int, const Merlion__Result *result)
{
    struct script_proposal *p = container_of(proposal, struct script_proposal, proposal);
    struct script_write *w = p->write;

    pace_step_end(&p->pace);
    pace_close(&p->pace);
    w->op.status = result_read(&proposal->propose, result, w);
    mem_free(p);
    w->op.done(&w->op);
}

static void command_prepare(struct script_proposal *p, struct worker_backend *worker)
{
    const struct script_write *w = p->write;
    Merlion__Command c = MERLION__COMMAND__INIT;
    Merlion__ScriptOwner owner = MERLION__SCRIPT_OWNER__INIT;
    Merlion__ScriptPut put = MERLION__SCRIPT_PUT__INIT;
    Merlion__ScriptActivate activate = MERLION__SCRIPT_ACTIVATE__INIT;
    Merlion__ScriptDelete deletion = MERLION__SCRIPT_DELETE__INIT;
    Merlion__ScriptRename renaming = MERLION__SCRIPT_RENAME__INIT;
    AUTO_ARENA a = {};
    char *name = arena_str(&a, w->name);
    char *new_name = arena_str(&a, w->new_name);

    c.actor = owner.account = w->op.client->account;
    switch (w->kind) {
    case SCRIPT_WRITE_PUT:
        put.owner = &owner;
        put.name = name;
        put.text = (ProtobufCBinaryData){w->text.n, (uint8_t *)w->text.p};
        c.op_case = MERLION__COMMAND__OP_SCRIPT_PUT;
        c.script_put = &put;
        break;
    case SCRIPT_WRITE_ACTIVATE:
        activate.owner = &owner;
        activate.name = name;
        activate.role = MERLION__SCRIPT_ROLE__SCRIPT_ACTIVE;
        c.op_case = MERLION__COMMAND__OP_SCRIPT_ACTIVATE;
        c.script_activate = &activate;
        break;
    case SCRIPT_WRITE_DELETE:
        deletion.owner = &owner;
        deletion.name = name;
        c.op_case = MERLION__COMMAND__OP_SCRIPT_DELETE;
        c.script_delete = &deletion;
        break;
    case SCRIPT_WRITE_RENAME:
        renaming.owner = &owner;
        renaming.from = name;
        renaming.to = new_name;
        c.op_case = MERLION__COMMAND__OP_SCRIPT_RENAME;
        c.script_rename = &renaming;
        break;
    }
    user_audit_attach(worker->services, w->op.client, &a, &c);
    proposal_prepare(&p->proposal, home_of(worker), &c, backend_deadline(worker), proposed);
}

void backend_script_write(struct backend *b, struct script_write *op)
{
    struct worker_backend *worker = worker_of(b);
    struct script_proposal *p = mem_zalloc(sizeof *p);

    p->write = op;
    command_prepare(p, worker);
    /* An account's large scripts enter the log one at a time, however many connections it has. */
    p->pace = (struct pace){.services = worker->services, .account = op->op.client->account};
    pace_propose(&p->pace, &p->proposal.propose);
}
