/* Re-creates deleted folders with their subscriptions and special use. An event leaves the log last, so a repeated call resumes.
 * Main loop. */
#include "node/admin/mail/deleted_folders.h"

#include "base/json.h"
#include "node/admin/common/commands.h"
#include "node/admin/common/mail.h"
#include "node/admin/common/moment.h"
#include "node/admin/steps.h"
#include "node/identity/access/access.h"
#include "protocol/admin/duration.h"
#include "protocol/admin/result.h"
#include "store/attributes.h"
#include "store/deleted_folders.h"

#include <stdio.h>

/* A folder that is deleted so soon after UNSUBSCRIBE counts as subscribed. */
constexpr int64_t UNSUBSCRIBE_MS = 10'000;

struct selection {
    struct admin_call *call;
    int64_t since_ms;
    int64_t until_ms;
    json_t *unsubscribed; /* by name: the time */
    json_t *deletions;    /* the newest first, so that a parent is usually made before its children */
};

static const char *folder_arg(const struct admin_call *c, const char *name)
{
    return admin_mailbox(admin_arg_string(&c->request, name));
}

char *deleted_target(const struct admin_call *c, struct slice folder, char target_r[DELETED_TARGET_SIZE])
{
    const char *to = folder_arg(c, "to");
    const char *top = admin_arg_given(&c->request, "message") ? nullptr : folder_arg(c, "mailbox");
    const struct slice rest = to ? slice_from(folder, top ? strlen(top) : folder.n) : folder;
    (void)snprintf(target_r, DELETED_TARGET_SIZE, "%s%.*s", to ? to : "", (int)rest.n, (const char *)rest.p);
    return target_r;
}

static bool event_take(void *arg, struct slice attribute, struct slice value)
{
    const struct selection *s = arg;
    char name[DELETED_TARGET_SIZE];
    struct reader in = {.in = value};
    const json_int_t time_ms = (json_int_t)read_u64(&in);
    const uint8_t event = read_u8(&in);
    const uint8_t use = read_u8(&in);
    if (in.failed || !folder_is_within(in.in, folder_arg(s->call, "mailbox")))
        return true;
    deleted_target(s->call, in.in, name);
    const bool was_subscribed =
        event == FOLDER_DELETED_SUBSCRIBED || time_ms < json_get_int(s->unsubscribed, name) + UNSUBSCRIBE_MS;
    if (event == FOLDER_UNSUBSCRIBED)
        json_object_set_new(s->unsubscribed, name, json_integer(time_ms));
    else if (time_ms >= s->since_ms && time_ms < s->until_ms)
        json_array_insert_new(s->deletions, 0,
                              json_pack("{s:o, s:s, s:i, s:b}", "attribute", admin_text(attribute), "name", name, "use",
                                        folder_arg(s->call, "to") ? 0 : use, "subscribed", was_subscribed));
    return true;
}

[[nodiscard]] static int folder_restore(struct admin_call *c, uint64_t account, const json_t *deletion,
                                        struct admin_outcome *outcome_r)
{
    char *name = arena_str(admin_arena(c), json_get_slice(deletion, "name"));
    COMMAND(MailboxCreate, mailbox_create, MAILBOX_CREATE);
    op.account = account;
    op.name = name;
    op.use = (uint32_t)json_get_int(deletion, "use");
    int rc = admin_try(c, &command, outcome_r);
    rc = rc == ERR_EXISTS ? 0 : rc;
    Merlion__Subscribe subscribe = MERLION__SUBSCRIBE__INIT;
    subscribe.account = account;
    subscribe.name = name;
    subscribe.on = true;
    command.op_case = MERLION__COMMAND__OP_SUBSCRIBE;
    command.subscribe = &subscribe;
    if (rc == 0 && json_get_bool(deletion, "subscribed"))
        rc = admin_try(c, &command, outcome_r);
    struct slice record = json_get_slice(deletion, "attribute");
    attributes_command_add(admin_arena(c), attributes_command(admin_arena(c), &command), owner_account(account), record,
                           SLICE_LITERAL(""));
    return rc ? rc : admin_try(c, &command, outcome_r);
}

bool deleted_folders_restore(struct admin_call *c, bool is_listed)
{
    struct store_account a;
    struct selection s = {c, .since_ms = INT64_MIN, .until_ms = INT64_MAX, .unsubscribed = admin_own(c, json_object()),
                          .deletions = admin_own(c, json_array())};
    struct store_view *v = admin_times(c, &s.since_ms, &s.until_ms) ? admin_account_view(c, "user", &a) : nullptr;
    if (!v)
        return false;
    const int64_t days = a.keep_days == STORE_KEEP_AS_ALL ? store_keep_days(v) : (unsigned)a.keep_days;
    const int64_t expired_ms = admin_now_ms(c) - days * DURATION_DAY_MS;
    if (s.since_ms < expired_ms && !(a.held && access_sees_hold(&c->principal, a.id)))
        s.since_ms = expired_ms;
    if (!admin_arg_given(&c->request, "message") && (folder_arg(c, "mailbox") || !folder_arg(c, "to")))
        store_attribute_each(v, owner_account(a.id), SLICE_LITERAL(DELETED_FOLDER_PREFIX), SLICE_LITERAL(""),
                             event_take, &s);

    json_t *missing = admin_own(c, json_object());
    for (size_t i = 0; i < json_array_size(s.deletions); i++) {
        const char *name = json_get_text(json_array_get(s.deletions, i), "name");
        struct store_mailbox m;
        if (!json_object_get(missing, name) && (store_mailbox_find(v, a.id, slice_str(name), &m) || !m.selectable)) {
            json_object_set_new(missing, name, json_true());
            json_array_append_new(json_object_get(admin_result(c), "folders"), json_string(name));
        }
    }
    for (size_t i = 0; !is_listed && i < json_array_size(s.deletions); i++) {
        struct admin_outcome outcome;
        const json_t *deletion = json_array_get(s.deletions, i);
        int rc = folder_restore(c, a.id, deletion, &outcome);
        if (rc && !outcome.refused)
            return admin_refuse(c, rc, "run the command again to resume", "%s", outcome.why.text);
        if (rc) {
            admin_incomplete(admin_result(c),
                             json_sprintf("The folder %s and those deleted before it were not re-created: %s.",
                                          json_get_text(deletion, "name"), outcome.why.text));
            break;
        }
    }
    return admin_view(c) != nullptr;
}
