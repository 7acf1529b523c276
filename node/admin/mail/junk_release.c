/* mailctl junk release. It is the command of a client's MOVE, so every node trains its spam filter with it
 * (store/apply/judged.c). Main loop. */
#include "node/admin/audit.h"
#include "node/admin/common/commands.h"
#include "node/admin/common/mail.h"
#include "node/admin/refusal.h"
#include "node/core/trace/trace.h"
#include "protocol/backend.h"

#define RELEASE_HINT "it may have been moved or deleted; see: mailctl junk list"

struct release {
    struct proposal proposal;
    struct admin_call *call;
    char *address;
    uint64_t junk, inbox;
    uint32_t uid;
};

static void release_free(struct release *r)
{
    mem_free(r->address);
    mem_free(r);
}

static void move_trace(const struct release *r, uint32_t new_uid)
{
    struct trace *trace = r->call->host->services->trace;
    struct uid_range before = {r->uid, r->uid};
    struct uid_range after = {new_uid, new_uid};
    struct note n;
    if (!r->call->client || !trace_wants(trace))
        return;
    note_begin(&n, NOTE_CHANGED);
    note_number(&n, NOTE_CHANGE, CHANGE_MOVED);
    note_number(&n, NOTE_MAILBOX, r->junk);
    note_text(&n, NOTE_USER, slice_str(r->address));
    note_text(&n, NOTE_BY, slice_str(r->call->principal.name));
    note_uids(&n, NOTE_UIDS, &(struct uid_set){.ranges = &before, .n = 1});
    note_number(&n, NOTE_TARGET, r->inbox);
    note_uids(&n, NOTE_UIDS_TO, &(struct uid_set){.ranges = &after, .n = 1});
    trace_add(trace, &n);
}

static void moved(struct proposal *proposal, int status, const Merlion__Result *result)
{
    struct release *r = container_of(proposal, struct release, proposal);
    struct admin_call *c = r->call;
    if (status == 0)
        audit_call_applied(c);
    if (status == ERR_TIMEOUT) {
        admin_fail(c, status, "see: mailctl status", "the command timed out, and may or may not have taken effect");
    } else if (status) {
        admin_fail(c, status, NULL, "the message was not moved: %s",
                   result && result->text[0] ? admin_refusal_text(result->text) : err_text(status));
    } else if (result->n_uids_to == 0) {
        admin_fail(c, ERR_NOTFOUND, RELEASE_HINT, "the message has left Junk meanwhile");
    } else {
        move_trace(r, result->uids_to[0]->first);
        admin_ok(c, json_pack("{s:o, s:s, s:I}", "user", admin_text(slice_str(r->address)), "mailbox", "INBOX", "uid",
                              (json_int_t)result->uids_to[0]->first));
    }
    release_free(r);
}

static void move_propose(struct release *r)
{
    COMMAND(Copy, copy, COPY);
    Merlion__UidRange range = MERLION__UID_RANGE__INIT;
    Merlion__UidRange *ranges[] = {&range};
    range.first = range.last = r->uid;
    op.source = r->junk;
    op.uids = ranges;
    op.n_uids = 1;
    op.target = r->inbox;
    op.move = true;
    audit_call_propose(r->call, &r->proposal, &command, moved);
}

static bool junk_find(void *arg, const struct store_mailbox *m)
{
    struct release *r = arg;
    const char *name = admin_arg_string(&r->call->request, "mailbox");
    if (m->use == USE_JUNK && m->selectable && (!name || slice_eq(m->name, slice_str(name))))
        r->junk = m->id;
    return r->junk == 0;
}

static void junk_release(struct admin_call *c)
{
    struct store_account a;
    struct store_message m;
    uint64_t uid = admin_arg_size(&c->request, "uid");
    struct store_view *v = admin_account_view(c, "user", &a);
    if (!v)
        return;
    struct release *r = mem_alloc(sizeof *r);
    *r = (struct release){.call = c, .address = mem_strndup(a.address), .inbox = a.inbox, .uid = (uint32_t)uid};
    store_mailbox_each(v, a.id, junk_find, r);
    bool exists = r->junk && uid <= UINT32_MAX && store_message_get(v, r->junk, r->uid, &m) == 0;
    if (exists) {
        move_propose(r);
        return;
    }
    admin_fail(c, ERR_NOTFOUND, RELEASE_HINT, "the Junk folder of %s has no message with UID %llu", r->address,
               (unsigned long long)uid);
    release_free(r);
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

ADMIN_OPERATION(junk_release, 1526, junk_release,
    .name = "junk release",
    .barrier = BARRIER_REQUIRED,
    .summary = "Move a message from a user's Junk folder to INBOX",
    .about = "The spam filter learns that the message is not spam, as when the user moves it. Sieve scripts do not run "
             "again. To keep the sender's later mail out of Junk, use `mailctl sender allow`.",
    .manual = "guide/inbound-checks.md",
    .examples = "mailctl junk release ann@example.org 17\n",
    .args = {{"user", ADMIN_STRING, REQUIRED, .idn = true, .help = "the user's email address"},
             {"uid", ADMIN_COUNT, REQUIRED, .help = "the message's UID, from `mailctl junk list`"},
             {"mailbox", ADMIN_STRING, .help = "the name of the Junk folder, if the user has several"}},
    .destroys = NOTHING,
    .done = "Moved the message to the INBOX of %s.\n",
    .route = {"POST", "/users/{user}/junk/release", "{user, mailbox, uid:int}"},
    .access = {.roles = DOMAIN_ADMIN | HELPDESK, BY_USER, .free = "uid mailbox"})
