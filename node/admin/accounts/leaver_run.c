#include "node/admin/accounts/leaver_run.h"

#include "base/hash.h"
#include "node/admin/common/leaver_export.h"
#include "node/admin/common/attributes.h"
#include "node/admin/common/mail.h"
#include "node/admin/logins/session.h"
#include "node/admin/refusal.h"
#include "node/auth/link_attribute.h"
#include "node/auth/web_login.h"
#include "node/runtime/proposal.h"

#include <stdlib.h>

enum {
    LEASE_MS = 15 * 1000,
    LEASE_LEFT_MS = 12 * 1000, /* with less, it is renewed before the next step */
    RETRY_MS = 60 * 1000,      /* after a step that the store keeps refusing */
    REFUSALS_MAX = 3,          /* a concurrent change explains fewer */
    STEPS_MAX = 5000,          /* more than a record can hold lists */
};

/* The call's progress is kept with its arguments, which are freed however it ends. */
#define CALL_ACCOUNT "leaver_account"
#define CALL_LEASE "leaver_lease"
#define CALL_REFUSALS "leaver_refusals"
#define CALL_REASON "leaver_reason"

static int64_t now_ms(const struct admin_call *c)
{
    return replication_trusted_ms(c->host->services->replication);
}

bool leaver_open(struct admin_call *c, struct leaver *l_r)
{
    *l_r = (struct leaver){0};
    if (admin_account_open(c, "address", &l_r->view, &l_r->account))
        return false;
    l_r->record = leaver_record_get(l_r->view, l_r->account.id);
    int64_t wait_ms = leaver_number(l_r->record, "lease_ms") - now_ms(c);
    if (wait_ms <= 0)
        return true;
    leaver_close(l_r);
    admin_fail(c, ERR_BUSY, "see: mailctl user show ADDRESS",
               "another change to this leaver is in progress: try again in %d seconds", (int)(wait_ms / 1000 + 1));
    return false;
}

void leaver_close(struct leaver *l)
{
    store_view_close(&l->view);
    json_decref(l->record);
    arena_close(&l->arena);
}

/* Opens the call's leaver after one of its commands. False: the call has failed. */
static bool leaver_reopen(struct admin_call *c, struct leaver *l_r)
{
    *l_r = (struct leaver){.view = admin_view_open(c)};
    if (!l_r->view)
        return false;
    if (store_account_get(l_r->view, (uint64_t)leaver_number(c->request.args, CALL_ACCOUNT), &l_r->account) == 0)
        l_r->record = leaver_record_get(l_r->view, l_r->account.id);
    if (leaver_number(l_r->record, "lease") == leaver_number(c->request.args, CALL_LEASE) && c->tries++ < STEPS_MAX)
        return true;
    leaver_close(l_r);
    admin_fail(c, ERR_CONFLICT, "see: mailctl user show ADDRESS", "the account was changed at the same time");
    return false;
}

/* ---- writing the record ---- */

static Merlion__Command *attributes_new(struct leaver *l)
{
    Merlion__Command *command = arena_alloc(&l->arena, sizeof *command);
    attributes_command(&l->arena, command);
    return command;
}

static void attribute_remove(struct leaver *l, Merlion__Command *command, const char *name)
{
    attributes_command_add(&l->arena, command->attributes_set, owner_account(l->account.id), slice_str(name),
                           slice_str(""));
}

/* Replaces the record that the view has with l->record, which may be NULL. */
static void record_write(struct leaver *l, Merlion__Command *command)
{
    struct slice before;
    struct attribute_owner owner = owner_account(l->account.id);
    char *text = l->record ? json_dumps(l->record, JSON_COMPACT) : NULL;
    (void)store_attribute_get(l->view, owner, SLICE_LITERAL(LEAVER_ATTRIBUTE), &before);
    attribute_change_expect(&l->arena,
                            attributes_command_add(&l->arena, command->attributes_set, owner,
                                                   SLICE_LITERAL(LEAVER_ATTRIBUTE), slice_str(text ? text : "")),
                            before);
    free(text);
}

static void lease_write(struct admin_call *c, struct leaver *l, Merlion__Command *command, int64_t lease_ms)
{
    uint32_t random;
    random_bytes(&random, sizeof random);
    json_object_update_new(c->request.args, json_pack("{s:I, s:I}", CALL_ACCOUNT, (json_int_t)l->account.id, CALL_LEASE,
                                                      (json_int_t)random + 1));
    json_object_update_new(l->record, json_pack("{s:I, s:I}", "lease", (json_int_t)random + 1, "lease_ms",
                                                (json_int_t)now_ms(c) + lease_ms));
    record_write(l, command);
}

static void lease_drop(struct leaver *l)
{
    json_object_del(l->record, "lease");
    json_object_del(l->record, "lease_ms");
}

/* ---- the end ---- */

static void result_add(struct admin_call *c, json_t *data)
{
    struct store_view *v;
    struct store_account a;
    if (store_view_open(c->host->services->store, &v))
        return;
    if (store_account_get(v, (uint64_t)leaver_number(c->request.args, CALL_ACCOUNT), &a) == 0) {
        json_object_update_new(data, json_pack("{s:o, s:o}", "address", admin_text(a.address), "id", number(a.id)));
        json_t *warnings = json_object_get(c->request.args, LEAVER_CALL_WARNINGS);
        if (warnings)
            json_object_update_new(data, json_pack("{s:O, s:o}", "warnings", warnings, "notes", json_copy(warnings)));
        leaver_show(v, &c->principal, &a, data);
    }
    store_view_close(&v);
}

/* Web logins and links end as they do with any lock. */
static void finish(struct admin_call *c, struct leaver *l)
{
    Merlion__Command *command = attributes_new(l);
    attribute_remove(l, command, WEB_LOGINS_ATTRIBUTE);
    attribute_remove(l, command, LINK_ATTRIBUTE);
    if (leaver_state_is(l->record, LEAVER_RETURNING)) {
        attribute_remove(l, command, LEAVER_VACATION_ATTRIBUTE);
        attribute_remove(l, command, LEAVER_EXPORTED_ATTRIBUTE);
        attribute_remove(l, command, LEAVER_DOWNLOADED_ATTRIBUTE);
        json_decref(l->record);
        l->record = NULL;
    } else {
        json_object_set_new(l->record, "state", json_string(LEAVER_LEFT));
        json_object_del(l->record, "todo");
        json_object_del(l->record, "retry_ms");
        lease_drop(l);
    }
    record_write(l, command);
    c->after = result_add;
    c->finish = admin_confirm_on_all;
    c->audit.more_follows = false;
    admin_propose(c, command, "address", NULL);
}

static void refusal_report(struct admin_call *c)
{
    admin_fail(c, ERR_CONFLICT, "the leader tries again every minute; see: mailctl user show ADDRESS",
               "the user has no access, but a step is refused: %s", leaver_text(c->request.args, CALL_REASON));
}

/* The lease is given up, so that the order can be changed or undone. */
static void postpone(struct admin_call *c, struct leaver *l)
{
    Merlion__Command *command = attributes_new(l);
    lease_drop(l);
    json_object_set_new(l->record, "retry_ms", json_integer(now_ms(c) + RETRY_MS));
    record_write(l, command);
    admin_propose_first(c, command, "address", refusal_report);
}

/* ---- the steps ---- */

struct step {
    struct proposal proposal;
    struct admin_call *call;
};

static void step_next(struct admin_call *c, int64_t lease_needed_ms);

static void step_done(struct proposal *p, int status, const Merlion__Result *result)
{
    struct step *s = container_of(p, struct step, proposal);
    struct admin_call *c = s->call;
    if (result && status)
        json_object_update_new(c->request.args,
                               json_pack("{s:I, s:o}", CALL_REFUSALS,
                                         (json_int_t)leaver_number(c->request.args, CALL_REFUSALS) + 1, CALL_REASON,
                                         admin_text(slice_str(admin_refusal_text(result->text)))));
    if (result)
        step_next(c, LEASE_LEFT_MS);
    else
        admin_fail(c, status, "the cluster completes it; see: mailctl user show ADDRESS",
                   "the command was interrupted: %s", err_text(status));
    mem_free(s);
}

static void step_propose(struct admin_call *c, const Merlion__Command *command)
{
    struct step *s = mem_zalloc(sizeof *s);
    s->call = c;
    proposal_send(&s->proposal, c->host->services->replication, &c->host->loop->queue, command, 0, step_done);
}

static void step_next(struct admin_call *c, int64_t lease_needed_ms)
{
    struct leaver l;
    if (!leaver_reopen(c, &l))
        return;
    if (leaver_number(l.record, "lease_ms") - now_ms(c) < lease_needed_ms) {
        leaver_run(c, &l, attributes_new(&l));
        return;
    }
    const Merlion__Command *command =
        leaver_state_is(l.record, LEAVER_RETURNING) ? leaver_undo_next(&l) : leaver_leave_next(&l);
    if (!command)
        finish(c, &l);
    else if (leaver_number(c->request.args, CALL_REFUSALS) < REFUSALS_MAX)
        step_propose(c, command);
    else
        postpone(c, &l);
    leaver_close(&l);
}

/* A slow cluster must get further than from one renewal to the next. */
static void lease_taken(struct admin_call *c)
{
    step_next(c, 0);
}

void leaver_run(struct admin_call *c, struct leaver *l, Merlion__Command *command)
{
    lease_write(c, l, command, LEASE_MS);
    admin_propose_first(c, command, "address", lease_taken);
    leaver_close(l);
}

/* ---- the leader's duties ---- */

/* The store refuses the removal if the address, the record or, with an export, the amount of mail is no longer as in the view. */
static void removal_conditions_set(struct leaver *l, Merlion__UserRemove *op)
{
    struct slice record;
    (void)store_attribute_get(l->view, owner_account(l->account.id), SLICE_LITERAL(LEAVER_ATTRIBUTE), &record);
    op->if_account = l->account.id;
    op->if_attribute = arena_alloc(&l->arena, sizeof *op->if_attribute);
    merlion__attribute__init(op->if_attribute);
    op->if_attribute->name = (ProtobufCBinaryData){strlen(LEAVER_ATTRIBUTE), (uint8_t *)LEAVER_ATTRIBUTE};
    op->if_attribute->value = (ProtobufCBinaryData){record.n, (uint8_t *)arena_str(&l->arena, record)};
    op->has_if_usage = leaver_flag(l->record, "export");
    op->if_messages = l->account.messages;
    op->if_bytes = l->account.used_bytes;
}

/* From here on the call is a `user remove`, and is audited as one. The store itself refuses it for a user on legal hold. */
static void account_remove(struct admin_call *c)
{
    struct leaver l;
    if (!leaver_reopen(c, &l))
        return;
    const char *obstacle = leaver_deletion_obstacle(l.view, &l.account, l.record);
    if (obstacle) {
        admin_fail(c, ERR_CONFLICT, NULL, "the deletion is postponed: %s", obstacle);
    } else {
        COMMAND(UserRemove, user_remove, USER_REMOVE);
        op.address = arena_str(&l.arena, l.account.address);
        removal_conditions_set(&l, &op);
        c->request.verb = admin_verb_find("user remove");
        c->audit.more_follows = false;
        json_object_set_new(c->request.args, "address", admin_text(l.account.address));
        json_object_del(c->request.args, "step");
        admin_propose(c, &command, "address", NULL);
    }
    leaver_close(&l);
}

/* The lease spaces the attempts at a removal that is refused. */
static void deletion_begin(struct admin_call *c, struct leaver *l)
{
    Merlion__Command *command = attributes_new(l);
    lease_write(c, l, command, LEASE_MS);
    admin_propose_first(c, command, "address", account_remove);
    leaver_close(l);
}

static void forward_end(json_t *record)
{
    json_t *todo = json_object();
    if (leaver_flag(record, "forwards"))
        json_object_set_new(todo, "forward", json_object());
    if (leaver_flag(record, "replies"))
        json_object_set_new(todo, "reply", json_object());
    json_object_update_new(record, json_pack("{s:s, s:o, s:b, s:b}", "state", LEAVER_LEAVING, "todo", todo, "forwards",
                                             false, "replies", false));
}

void leaver_duty_run(struct admin_call *c)
{
    struct leaver l;
    if (!leaver_open(c, &l))
        return;
    enum leaver_duty duty = leaver_duty(l.view, &l.account, l.record, now_ms(c));
    if (duty == LEAVER_END_FORWARD)
        forward_end(l.record);
    if (duty == LEAVER_END_FORWARD || duty == LEAVER_RESUME)
        json_object_set_new(c->request.args, "audit_result",
                            json_pack("[s]", duty == LEAVER_END_FORWARD                    ? "(forward and reply end)"
                                             : leaver_state_is(l.record, LEAVER_RETURNING) ? "(undo continued)"
                                                                                           : "(continued)"));
    if (duty == LEAVER_DELETE) {
        deletion_begin(c, &l);
    } else if (duty != LEAVER_NOTHING) {
        leaver_run(c, &l, attributes_new(&l));
    } else {
        leaver_close(&l);
        admin_ok(c, NULL);
    }
}
