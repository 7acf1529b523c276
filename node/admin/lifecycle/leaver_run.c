#include "node/admin/lifecycle/leaver_run.h"

#include "base/hash.h"
#include "base/json.h"
#include "node/admin/accounts/rooms.h"
#include "node/admin/common/commands.h"
#include "node/admin/common/leaver_export.h"
#include "node/admin/common/mail.h"
#include "node/admin/lifecycle/meetings.h"
#include "node/admin/logins/session.h"
#include "node/identity/auth/link_attribute.h"
#include "node/identity/auth/web_login.h"
#include "store/binary.h"

#define SHOW_HINT "see: mailctl user show ADDRESS"

enum {
    LEASE_MS = 15 * 1000,
    LEASE_LEFT_MS = 12 * 1000, /* with less, it is renewed before the next step */
    RETRY_MS = 60 * 1000,      /* after a step that the store keeps refusing */
    STEPS_MAX = 5000,          /* more than a record can hold lists */
};

/* ---- the lease ---- */

int64_t leaver_lease_left_ms(const struct lifecycle *l)
{
    return json_get_int(l->record, "lease_ms") - lifecycle_now_ms(l);
}

bool leaver_read(struct lifecycle *l)
{
    if (!lifecycle_read(l))
        return false;
    int64_t wait_ms = leaver_lease_left_ms(l);
    if (wait_ms > 0)
        admin_fail(l->call, ERR_BUSY, SHOW_HINT,
                   "another change to this leaver is in progress: try again in %d seconds", (int)(wait_ms / 1000 + 1));
    return wait_ms <= 0;
}

/* lifecycle_read for the holder of the lease. */
static bool holder_read(struct lifecycle *l)
{
    int64_t lease = json_get_int(l->record, "lease");
    if (!lifecycle_read(l))
        return false;
    if (json_get_int(l->record, "lease") == lease && l->call->tries++ < STEPS_MAX)
        return true;
    return admin_refuse(l->call, ERR_CONFLICT, SHOW_HINT, "the account was changed at the same time");
}

static bool lease_take(struct lifecycle *l, Merlion__Command *command)
{
    uint32_t random;
    random_bytes(&random, sizeof random);
    json_object_update_new(l->record, json_pack("{s:I, s:I}", "lease", (json_int_t)random + 1, "lease_ms",
                                                (json_int_t)lifecycle_now_ms(l) + LEASE_MS));
    return admin_commit_step(l->call, lifecycle_record_write(l, command), NULL) && holder_read(l);
}

/* After a step. */
static bool lease_keep(struct lifecycle *l)
{
    return holder_read(l) && (leaver_lease_left_ms(l) >= LEASE_LEFT_MS || lease_take(l, lifecycle_attributes(l)));
}

static void lease_drop(struct lifecycle *l)
{
    json_object_del(l->record, "lease");
    json_object_del(l->record, "lease_ms");
}

/* ---- the steps ---- */

/* Web logins and links end as they do with any lock. */
static Merlion__Command *last_command(struct lifecycle *l)
{
    Merlion__Command *command = lifecycle_attributes(l);
    lifecycle_unset(l, command, WEB_LOGINS_ATTRIBUTE);
    lifecycle_unset(l, command, LINK_ATTRIBUTE);
    if (leaver_state_is(l->record, LEAVER_RETURNING)) {
        lifecycle_unset(l, command, LEAVER_VACATION_ATTRIBUTE);
        lifecycle_unset(l, command, LEAVER_EXPORTED_ATTRIBUTE);
        lifecycle_unset(l, command, LEAVER_DOWNLOADED_ATTRIBUTE);
        json_decref(PTR_TAKE(l->record));
    } else {
        json_object_set_new(l->record, "state", json_string(LEAVER_LEFT));
        json_object_del(l->record, "todo");
        json_object_del(l->record, "retry_ms");
        lease_drop(l);
    }
    return lifecycle_record_write(l, command);
}

static void finish(struct lifecycle *l)
{
    struct admin_call *c = l->call;
    if (!admin_commit(c, last_command(l), "address", NULL) || !lifecycle_read(l))
        return;
    json_object_update_new(admin_result(c), json_pack("{s:o, s:o}", "address", admin_text(l->account.address), "id",
                                                      number(l->account.id)));
    leaver_show(l->view, &c->principal, &l->account, admin_result(c));
    admin_done_on_all(c);
}

/* The lease is given up, so that the order can be changed or undone. */
static void postpone(struct lifecycle *l, const char *why)
{
    lease_drop(l);
    json_object_set_new(l->record, "retry_ms", json_integer(lifecycle_now_ms(l) + RETRY_MS));
    if (admin_commit_step(l->call, lifecycle_record_write(l, lifecycle_attributes(l)), NULL))
        admin_fail(l->call, ERR_CONFLICT, "the leader tries again every minute; " SHOW_HINT,
                   "the user has no access, but a step is refused: %s", why);
}

void leaver_run(struct lifecycle *l, Merlion__Command *command)
{
    enum lifecycle_event event = leaver_state_is(l->record, LEAVER_RETURNING) ? LIFECYCLE_REINSTATE : LIFECYCLE_LEAVE;
    struct admin_outcome outcome;
    struct admin_outcome obstacle = {0};
    if (!lease_take(l, command))
        return;
    for (const Merlion__Command *step; (step = lifecycle_next(l, event));) {
        int rc = admin_try(l->call, step, &outcome);
        if (rc && !outcome.refused) {
            admin_fail(l->call, rc, "the cluster completes it; " SHOW_HINT, "the command was interrupted: %s",
                       outcome.why.text);
            return;
        }
        if (rc && ++l->parts[l->part].refusals == LIFECYCLE_REFUSALS_MAX)
            obstacle = outcome;
        if (!lease_keep(l))
            return;
    }
    struct leaver_meetings meetings = {0};
    while (event == LIFECYCLE_LEAVE && lifecycle_todo(l, "meetings") && !meetings.is_complete && !obstacle.refused) {
        obstacle.refused = meetings_order_step(l, &meetings, &obstacle.why) != 0;
        if (!lease_keep(l))
            return;
    }
    if (obstacle.refused)
        postpone(l, obstacle.why.text);
    else
        finish(l);
}

void leaver_saved_erase(struct lifecycle *l, Merlion__Command *command, bool lock)
{
    const json_t *handed = json_object_get(l->record, "handed");
    json_int_t state = json_integer_value(lifecycle_was(l, "state"));
    json_object_set_new(l->record, "was",
                        json_pack("{s:I}", "state", lock && state != ACCOUNT_LOCKED ? ACCOUNT_NO_LOGIN : state));
    for (size_t i = 0; i < json_array_size(handed); i++)
        json_object_del(json_array_get(handed, i), "acl");
    lifecycle_unset(l, command, LEAVER_VACATION_ATTRIBUTE);
}

Merlion__Command *lifecycle_leaver_secure(struct lifecycle *l)
{
    if (!l->record)
        return NULL;
    json_auto_t *before = json_deep_copy(l->record);
    Merlion__Command *command = lifecycle_attributes(l);
    leaver_saved_erase(l, command, true);
    json_object_set_new(l->record, "forwards", json_false());
    json_object_del(json_object_get(l->record, "todo"), "forward");
    bool is_same = json_equal(before, l->record);
    return is_same ? NULL : lifecycle_record_write(l, command);
}

/* ---- the leader's duties ---- */

/* The store refuses the removal if the address, the record or, with an export, the amount of mail is no longer as in the view. */
static void removal_conditions_set(struct lifecycle *l, Merlion__UserRemove *op)
{
    struct slice record = lifecycle_attribute(l, LEAVER_ATTRIBUTE);
    op->if_account = l->account.id;
    op->if_attribute = PROTO_NEW(&l->arena, Attribute, attribute);
    op->if_attribute->name = (ProtobufCBinaryData){strlen(LEAVER_ATTRIBUTE), (uint8_t *)LEAVER_ATTRIBUTE};
    op->if_attribute->value = (ProtobufCBinaryData){record.n, (uint8_t *)arena_str(&l->arena, record)};
    op->has_if_usage = json_get_bool(l->record, "export");
    op->if_messages = l->account.messages;
    op->if_bytes = l->account.used_bytes;
}

/* The call becomes a `user remove`, and is audited as one. The store itself refuses it for a user on legal hold. The lease spaces the
 * attempts at a removal that is refused. */
static void account_remove(struct lifecycle *l)
{
    struct admin_call *c = l->call;
    if (!lease_take(l, lifecycle_attributes(l)))
        return;
    if (room_get(l->view, l->account.id, NULL) &&
        (!room_vacate(c, arena_str(admin_arena(c), l->account.address)) || !holder_read(l)))
        return;
    const char *obstacle = leaver_deletion_obstacle(l->view, &l->account, l->record);
    if (obstacle) {
        admin_fail(c, ERR_CONFLICT, NULL, "the deletion is postponed: %s", obstacle);
        return;
    }
    COMMAND(UserRemove, user_remove, USER_REMOVE);
    op.address = arena_str(&l->arena, l->account.address);
    removal_conditions_set(l, &op);
    admin_request_close(&c->request);
    c->request = (struct admin_request){.verb = admin_verb_find("user remove"),
                                        .args = json_pack("{s:o}", "address", admin_text(l->account.address))};
    admin_propose(c, &command, "address", NULL);
}

static void forward_end(json_t *record)
{
    json_t *todo = json_object();
    if (json_get_bool(record, "forwards"))
        json_object_set_new(todo, "forward", json_object());
    if (json_get_bool(record, "replies"))
        json_object_set_new(todo, "reply", json_object());
    json_object_update_new(record, json_pack("{s:s, s:o, s:b, s:b}", "state", LEAVER_LEAVING, "todo", todo, "forwards",
                                             false, "replies", false));
}

void leaver_duty_run(struct lifecycle *l)
{
    const char *what = leaver_state_is(l->record, LEAVER_RETURNING) ? "(undo continued)" : "(continued)";
    enum leaver_duty duty = leaver_duty(l->view, &l->account, l->record, lifecycle_now_ms(l));
    if (duty == LEAVER_NOTHING) {
        admin_ok(l->call, NULL);
    } else if (duty == LEAVER_DELETE) {
        account_remove(l);
    } else {
        if (duty == LEAVER_END_FORWARD)
            forward_end(l->record);
        l->call->audit.words = json_pack("[s]", duty == LEAVER_END_FORWARD ? "(forward and reply end)" : what);
        leaver_run(l, lifecycle_attributes(l));
    }
}
