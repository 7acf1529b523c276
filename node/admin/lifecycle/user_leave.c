/* mailctl user leave and user reinstate: they check the order and write it into the record, which leaver_run.c carries out.
 * Main loop. */
#include "base/json.h"
#include "node/admin/common/mail.h"
#include "node/identity/access/access.h"
#include "node/admin/common/leaver_export.h"
#include "node/admin/lifecycle/leaver_run.h"
#include "node/admin/lifecycle/meetings.h"
#include "node/admin/accounts/removed_users.h"
#include "node/admin/accounts/user_credentials.h"
#include "node/admin/accounts/user_references.h"
#include "node/admin/common/memberships.h"
#include "node/identity/references/referrers.h"
#include "node/admin/roles/roles.h"
#include "node/admin/sieve/forward.h"
#include "node/admin/sieve/vacation.h"
#include "node/identity/auth/admission.h"
#include "node/identity/auth/session_credential.h"
#include "protocol/admin/result.h"
#include "store/account_names.h"
#include "store/secured.h"
#include "store/submission.h"

enum { REPLY_MAX = 8 * 1024, LEASE_BYTES = 100 };

static bool is_given(const struct admin_call *c, const char *name)
{
    return admin_arg_given(&c->request, name);
}

static json_t *todo_of(const struct lifecycle *l)
{
    return json_object_get(l->record, "todo");
}

/* ---- the parts of an order: 0, or an error with the reason in e ---- */

static int user_check(const struct admin_call *c, const struct lifecycle *l, struct err_detail *e)
{
    struct store_account now;
    if (!admin_account_find(l->view, arg(c, "address"), &now) || now.id != l->account.id)
        return err_set(e, ERR_CONFLICT, "the address has changed hands meanwhile");
    if (l->account.id == c->principal.account)
        return err_set(e, ERR_DENIED, "you cannot end your own access: ask another administrator");
    if (leaver_state_is(l->record, LEAVER_RETURNING))
        return err_set(e, ERR_BUSY, "the user is being reinstated: try again when that is complete");
    return 0;
}

/* The account keeps a copy, for the colleague, the export and a legal hold. */
static int forward_take(struct admin_call *c, struct lifecycle *l, struct err_detail *e)
{
    struct slice targets = {0};
    const json_t *given = json_object_get(c->request.args, "forward");
    if (!given)
        return 0;
    int rc = forward_targets_parse(&l->arena, arena_str(&l->arena, l->account.address), given, &targets, e);
    if (rc == 0)
        rc = forward_targets_check(l->view, &c->principal, targets, e);
    json_t *users = json_array();
    while (rc == 0 && targets.n)
        json_array_append_new(users, leaver_user_make(l->view, slice_str(forward_target_next(&targets))));
    json_object_set_new(todo_of(l), "forward", json_pack("{s:o, s:b}", "targets", users, "keep", true));
    json_object_set_new(l->record, "forwards", json_true());
    return rc;
}

static int reply_take(struct admin_call *c, struct lifecycle *l, struct err_detail *e)
{
    struct store_vacation checked = {0};
    if (!is_given(c, "reply"))
        return is_given(c, "subject") ? err_set(e, ERR_INVALID, "a subject needs a reply") : 0;
    if (strlen(arg(c, "reply")) > REPLY_MAX)
        return err_set(e, ERR_INVALID, "the reply is longer than 8 KiB");
    json_t *reply = json_pack("{s:s, s:s}", "text", arg(c, "reply"), "subject", arg(c, "subject"));
    json_object_set_new(todo_of(l), "reply", reply);
    json_object_set_new(l->record, "replies", json_true());
    return vacation_parse(reply, &checked, e);
}

static bool is_handed_to(const struct lifecycle *l, uint64_t colleague)
{
    JSON_EACH(item, json_object_get(l->record, "handed"))
        if (json_get_u64(item, "id") == colleague)
            return true;
    return false;
}

static int colleague_take(struct admin_call *c, struct lifecycle *l, struct err_detail *e)
{
    char address[ADMIN_ADDRESS_MAX];
    struct store_account colleague;
    if (!is_given(c, "hand_to"))
        return 0;
    if (store_account_find(l->view, admin_lower(arg(c, "hand_to"), address), &colleague) != 0)
        return err_set(e, ERR_NOTFOUND, "no such user to hand the mailbox to: %s", address);
    if (colleague.id == l->account.id || account_kind_get(l->view, colleague.id) != KIND_USER)
        return err_set(e, ERR_INVALID, "cannot hand the mailbox to %s, who will not be able to log in", address);
    if (!is_handed_to(l, colleague.id))
        json_array_append_new(json_object_get(l->record, "handed"), lifecycle_share_remember(l, &colleague));
    json_object_set_new(todo_of(l), "hand_to", leaver_user_make(l->view, colleague.address));
    return 0;
}

static int export_take(struct admin_call *c, struct lifecycle *l, struct err_detail *e)
{
    bool wanted = admin_arg_bool(&c->request, "export");
    bool waived = admin_arg_bool(&c->request, "no_export");
    if (wanted && waived)
        return err_set(e, ERR_INVALID, "specify --export or --no-export, not both");
    if (wanted || waived)
        json_object_set_new(l->record, "export", json_boolean(wanted));
    return 0;
}

/* A handover is a share, which ends with the account. */
static int handover_check(struct admin_call *c, struct lifecycle *l, struct err_detail *e)
{
    if (json_object_get(c->request.args, "delete_handed"))
        json_object_set_new(l->record, "delete_handed", json_boolean(admin_arg_bool(&c->request, "delete_handed")));
    if (!json_get_int(l->record, "delete_ms") || json_array_size(json_object_get(l->record, "handed")) == 0 ||
        json_get_bool(l->record, "export") || json_get_bool(l->record, "delete_handed"))
        return 0;
    return err_set(e, ERR_INVALID,
                   "the deletion would also destroy the mail that is handed over: require an export (--export), "
                   "accept the loss (--delete-handed), or keep it as a shared mailbox (share create --convert)");
}

/* A node knows only that it has sent the archive. */
static int download_confirm(struct admin_call *c, struct lifecycle *l, Merlion__Command *command, struct err_detail *e)
{
    struct slice download = lifecycle_attribute(l, LEAVER_DOWNLOADED_ATTRIBUTE);
    if (!admin_arg_bool(&c->request, "export_saved"))
        return 0;
    if (download.n == 0)
        return err_set(e, ERR_CONFLICT, "there is no download of this leaver's mail to confirm");
    if (!leaver_exports_get(l->view, l->account.id).downloaded_ms)
        return err_set(e, ERR_CONFLICT, "mail has arrived or moved since the download began: download it again");
    lifecycle_set(l, command, LEAVER_EXPORTED_ATTRIBUTE, download);
    lifecycle_unset(l, command, LEAVER_DOWNLOADED_ATTRIBUTE);
    return 0;
}

static int until_check(struct admin_call *c, const struct lifecycle *l, struct err_detail *e)
{
    int64_t until_ms = json_get_int(l->record, "until_ms");
    if (is_given(c, "until") && until_ms && !json_get_bool(l->record, "forwards") &&
        !json_get_bool(l->record, "replies"))
        return err_set(e, ERR_INVALID, "an end date needs a forward or a reply");
    if (!is_given(c, "until") && (is_given(c, "forward") || is_given(c, "reply")) && until_ms &&
        until_ms <= admin_now_ms(c))
        return err_set(e, ERR_INVALID, "the earlier end of the forward and reply has passed: give a new one");
    return 0;
}

static int order_take(struct admin_call *c, struct lifecycle *l, struct err_detail *e)
{
    static int (*const parts[])(struct admin_call *, struct lifecycle *, struct err_detail *) = {
        forward_take, reply_take, colleague_take, meetings_order_take, export_take, handover_check};
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < sizeof parts / sizeof *parts; i++)
        rc = parts[i](c, l, e);
    if (rc == 0 && json_dumpb(l->record, NULL, 0, JSON_COMPACT) + LEASE_BYTES > ATTRIBUTE_VALUE_MAX)
        rc = err_set(e, ERR_TOOBIG, "the user is on too many lists for an undo: take them off some first");
    return rc ? rc : until_check(c, l, e);
}

/* False: the call has failed. */
static bool time_take(struct admin_call *c, struct lifecycle *l, const char *argument, const char *key)
{
    int64_t ms = json_get_int(l->record, key);
    return admin_end_from_call(c, argument, admin_now_ms(c), &ms) &&
           json_object_set_new(l->record, key, json_integer(ms)) == 0;
}

/* ---- user leave ---- */

/* One of them may be a team's list, whose last member this is. */
static json_t *sole_target_warnings(const struct lifecycle *l, const json_t *referrers)
{
    json_t *aliases = admin_own(l->call, json_array());
    JSON_EACH(r, referrers)
        if (strcmp(json_get_text(r, "kind"), "alias") == 0 &&
            store_text_leads_only_to(l->view, slice_str(json_get_text(r, "name")), &l->account))
            json_array_append(aliases, r);
    return referrers_notes(aliases, "has no other target, so its mail is forwarded too");
}

static void warnings_prepare(struct admin_call *c, const struct lifecycle *l, const json_t *referrers)
{
    char name[DELAYED_DESTINATION_SIZE];
    struct store_queue_destination scheduled;
    json_t *notes = sole_target_warnings(l, referrers);
    json_auto_t *valid = user_credentials_describe(c, l->view, &l->account);
    int64_t delete_ms = json_get_int(l->record, "delete_ms");
    if (json_get_int(valid, "other_api_tokens"))
        admin_incomplete(admin_result(c), json_string("API tokens that the user has made still work. Ask an "
                                                      "administrator to revoke them."));
    if (delete_ms && json_array_size(json_object_get(l->record, "handed")) && !is_given(c, "export_saved"))
        json_array_append_new(notes,
                              json_string("The colleague must copy what they want to keep before the deletion."));
    if (delete_ms && json_get_int(l->record, "until_ms") > delete_ms)
        json_array_append_new(notes, json_string("The deletion also ends the forward and the reply."));
    if (store_queue_destination(l->view, delayed_destination(l->account.id, name), &scheduled) == 0 &&
        scheduled.waiting)
        json_array_append_new(
            notes, json_sprintf("Messages that the user has scheduled (%llu) are put on hold when they are due.",
                                (unsigned long long)scheduled.waiting));
    json_object_update_new(admin_result(c), json_pack("{s:o, s:o}", "warnings", notes, "notes", json_copy(notes)));
}

/* The command is refused if a `user secure` comes between, since the undo would revert that. */
static json_t *record_new(struct lifecycle *l, json_t *lists, Merlion__Command *command)
{
    json_t *was = json_object();
    lifecycle_profile_remember(l, was, command);
    lifecycle_scripts_remember(l, was, command);
    lifecycle_replace(l, command, SECURED_ATTRIBUTE, lifecycle_attribute(l, SECURED_ATTRIBUTE));
    return json_pack("{s:I, s:O, s:[], s:o, s:{s:b, s:b, s:{}, s:{}}}", "since_ms", (json_int_t)lifecycle_now_ms(l),
                     "lists", lists, "handed", "was", was, "todo", "script", true, "lists", true, "forward", "reply");
}

/* A repeated order changes only what it names, and keeps what an interrupted one has left to do. */
static Merlion__Command *record_prepare(struct admin_call *c, struct lifecycle *l, json_t *lists)
{
    Merlion__Command *command = lifecycle_attributes(l);
    if (!l->record)
        l->record = record_new(l, lists, command);
    if (!todo_of(l))
        json_object_set_new(l->record, "todo", json_object());
    if (c->principal.role == ROLE_ADMINISTRATOR)
        json_object_set_new(todo_of(l), "tokens", json_true());
    json_object_set_new(l->record, "state", json_string(LEAVER_LEAVING));
    command->attributes_set->notify = true;
    return command;
}

static json_t *lists_find(const struct admin_call *c, struct store_view *v)
{
    return memberships_find(v, &c->principal, arg(c, "address"));
}

static json_t *referrers_scan(const struct admin_call *c)
{
    return referrers_find(c->host->services->store, &c->principal, arg(c, "address"));
}

static void order_run(struct admin_call *c, struct lifecycle *l)
{
    struct err_detail e;
    const json_t *referrers = is_given(c, "forward") ? admin_scan(c, referrers_scan) : NULL;
    bool has_order = is_given(c, "hand_meetings_to") || admin_arg_bool(&c->request, "cancel_meetings");
    size_t meetings = has_order ? 0 : json_array_size(user_meetings_find(c));
    json_t *lists = admin_read(c, c->host->services->behind, lists_find);
    if (!leaver_read(l))
        return;
    if (!lists) {
        admin_fail(c, ERR_UNAVAILABLE, "use another node", "cannot read the user's lists");
        return;
    }
    int rc = user_check(c, l, &e);
    Merlion__Command *command = record_prepare(c, l, lists);
    if (rc == 0 && (!time_take(c, l, "until", "until_ms") || !time_take(c, l, "delete_after", "delete_ms")))
        return;
    if (rc || (rc = order_take(c, l, &e)) || (rc = download_confirm(c, l, command, &e))) {
        admin_fail(c, rc, "see: mailctl user leave --help", "%s", e.text);
        return;
    }
    warnings_prepare(c, l, referrers);
    if (meetings > 0 && !lifecycle_todo(l, "meetings"))
        admin_note(admin_result(c), json_sprintf("Future meetings that the user still organizes: %zu. See "
                                                 "--hand-meetings-to and --cancel-meetings.",
                                                 meetings));
    leaver_run(l, command);
}

ADMIN_COROUTINE(user_leave)
{
    AUTO(lifecycle) l = {.call = c};
    bool is_ready = leaver_read(&l);
    if (is_ready && is_given(c, "step"))
        leaver_duty_run(&l);
    else if (is_ready)
        order_run(c, &l);
}

/* ---- user reinstate ---- */

/* An administrator's order may have changed the lists and shares of other domains. */
static bool undo_is_within_reach(const struct principal *p, struct lifecycle *l)
{
    const json_t *lists = json_object_get(l->record, "lists");
    const json_t *handed = json_object_get(l->record, "handed");
    struct store_account colleague;
    bool within = p->role == ROLE_ADMINISTRATOR || !lifecycle_roles_reinstate(l);
    for (size_t i = 0; within && i < json_array_size(lists); i++)
        within = access_reaches(l->view, p, slice_str(json_get_text(json_array_get(lists, i), "alias")));
    for (size_t i = 0; within && i < json_array_size(handed); i++)
        within = !leaver_user_find(l->view, json_array_get(handed, i), &colleague) ||
                 access_reaches(l->view, p, colleague.address);
    return within;
}

/* `user secure` has replaced a local password. With any other, only the lock keeps the thief out. */
static void saved_withhold(struct lifecycle *l, Merlion__Command *command)
{
    json_t *result = admin_result(l->call);
    const json_t *targets = json_object_get(lifecycle_was(l, "forward"), "targets");
    struct slice reply = lifecycle_attribute(l, LEAVER_VACATION_ATTRIBUTE);
    admin_note(result, json_string("The account may have been secured after the user had left, so the user's forward, "
                                   "script, vacation reply and rights in single mailboxes are not restored."));
    for (size_t i = 0; i < json_array_size(targets); i++)
        admin_note(result, json_sprintf("The forward was to %s", json_get_text(json_array_get(targets, i), "address")));
    if (json_string_length(lifecycle_was(l, "script")))
        admin_note(result, json_sprintf("The active script was %s", json_string_value(lifecycle_was(l, "script"))));
    if (reply.n)
        admin_note(result, json_sprintf("The reply was: %s", json_string_value(admin_own(l->call, admin_text(reply)))));
    leaver_saved_erase(
        l, command, account_uses_directory(l->view, &l->account, NULL) || account_has_provider(l->view, &l->account));
}

static void undo_run(struct admin_call *c, struct lifecycle *l)
{
    if (!l->record) {
        admin_fail(c, ERR_CONFLICT, "see: mailctl user unlock", "%s is not a leaver", arg(c, "address"));
    } else if (!undo_is_within_reach(&c->principal, l)) {
        admin_fail(c, ERR_DENIED, NULL, "only an administrator can reinstate this user");
    } else {
        Merlion__Command *command = lifecycle_attributes(l);
        if (lifecycle_was(l, "forward") && lifecycle_may_be_secured(l))
            saved_withhold(l, command);
        if (!account_logs_in((enum account_state)json_integer_value(lifecycle_was(l, "state"))))
            admin_note(admin_result(c),
                       json_string("The user was locked or secured, and stays locked: see mailctl user unlock."));
        json_object_set_new(l->record, "state", json_string(LEAVER_RETURNING));
        leaver_run(l, command);
    }
}

ADMIN_COROUTINE(user_reinstate)
{
    struct store_account a;
    struct slice record;
    struct lifecycle l = {.call = c};
    struct store_view *v = admin_view(c);
    if (!v)
        return;
    if (is_given(c, "as") || is_given(c, "id") || !admin_account_find(v, arg(c, "address"), &a) ||
        store_attribute_get(v, owner_account(a.id), SLICE_LITERAL(LEAVER_ATTRIBUTE), &record))
        removed_user_reinstate(c);
    else if (leaver_read(&l))
        undo_run(c, &l);
    lifecycle_close(&l);
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

#define LEAVER_TIME "a duration (90d), the end of a day (2027-01-31), a time (\"2027-01-31 18:00\"), or `never`"

ADMIN_OPERATION(user_leave, 425, user_leave,
    .name = "user leave",
    .barrier = BARRIER_REQUIRED,
    .summary = "Offboard a user who has left: end access, hand over, forward, and delete later",
    .about = "Ends all of the user's access on all nodes, and takes them off their lists. Their own forward, vacation "
             "reply and Sieve script stop. The account keeps receiving mail, also a copy of what it forwards. Until the "
             "deletion, `mailctl user reinstate` undoes everything except what was done to meetings.\n\n"
             "The future meetings that the user organizes stay, unless --hand-meetings-to or --cancel-meetings is given. "
             "A handover cancels each meeting, and invites its guests to a copy that the colleague organizes and that "
             "keeps the rooms. Private meetings are canceled instead.\n\n"
             "The deletion waits for the release of a legal hold, for a complete `mailctl user export` if --export is "
             "given, and for the user's directory entry to be disabled. It is recorded in the audit log. An export "
             "counts only until more mail arrives, and a download in the console only after --export-saved.\n\n"
             "A handover is a share, which the deletion ends. Both together need --export or --delete-handed. To keep "
             "the mail for a colleague, use `mailctl share create --convert` instead.\n\n"
             "To change the order, run the command again with the options that change. If it is interrupted, the "
             "cluster completes it. `mailctl user show` has its state (JSON: `leaver`).",
    .manual = "guide/leavers.md",
    .examples = "mailctl user leave ann@example.org --hand-to bob@example.org --export --delete-after 90d\n"
                "mailctl user leave ann@example.org --forward bob@example.org --reply 'Ann has left.' --until 30d\n"
                "mailctl user leave ann@example.org --hand-meetings-to bob@example.org\n"
                "mailctl user leave ann@example.org --export --delete-after 2027-06-30\n",
    .args = {ADDRESS_ARG,
             {"hand_to", ADMIN_STRING, .idn = true, .help = "share all mailboxes, calendars and contacts with this colleague"},
             {"hand_meetings_to", ADMIN_STRING, .idn = true, .help = "make this colleague the organizer of the user's future meetings"},
             {"cancel_meetings", ADMIN_BOOL, .help = "cancel the user's future meetings, and free their rooms"},
             {"export", ADMIN_BOOL, .help = "do not delete the account before its mail has been exported"},
             {"no_export", ADMIN_BOOL, .help = "withdraw an earlier --export"},
             {"export_saved", ADMIN_BOOL, .help = "confirm that the archive of the last download is saved"},
             {"delete_handed", ADMIN_BOOL, .help = "accept that the deletion destroys the mail that is handed over"},
             {"forward", ADMIN_LIST, .idn = true, .help = "forward new mail to this address; may be repeated"},
             {"reply", ADMIN_STRING, .unaudited = true, .help = "the text of an automatic reply"},
             {"subject", ADMIN_STRING, .unaudited = true, .help = "the subject of that reply"},
             {"until", ADMIN_STRING, .time = true, .last_day = true,
              .help = "when forward and reply end: " LEAVER_TIME " (default)"},
             {"delete_after", ADMIN_STRING, .time = true, .last_day = true,
              .help = "when the account and its mail are deleted, in the same format (default: never)"},
             {"step", ADMIN_STRING, .inner = true, .choices = "timer", .help = "only do what is due"}},
    .destroys = "the meetings that the user organizes",
    .destroys_with = "cancel_meetings",
    .preview = PREVIEW(leave),
    .done = "%s is a leaver, and has no access. To undo this, use mailctl user reinstate.\n",
    .route = {"POST", "/users/{address}/leave", "{" USER_FIELDS ", " LEAVER_FIELDS ", warnings?:[string], "
              "meetings?:{handed_over:int, canceled:int}, " UNREACHED "}"},
    .access = {.roles = DOMAIN_ADMIN, .flags = RULE_SENSITIVE,
               ARGS(ARG("address", ADDRESS), ARG("hand_to", MEMBER), ARG("hand_meetings_to", MEMBER)),
               .free = "cancel_meetings export no_export export_saved delete_handed forward reply subject until delete_after"})

ADMIN_OPERATION(user_reinstate, 426, user_reinstate,
    .name = "user reinstate",
    .barrier = BARRIER_REQUIRED,
    .summary = "Undo `user remove` or `user leave`",
    .about = "A removed user, shared mailbox or room returns with all data, settings, shares, aliases and lists, as far as "
             "they are still free. Its role, API tokens and web logins stay ended. `mailctl user removed list` shows who can "
             "return.\n\n"
             "For a leaver, it cancels the deletion, and takes the mailboxes back from the colleague. The user gets back their lists, "
             "forward, vacation reply, Sieve script and API tokens, and can log in with the same credentials, unless "
             "they were locked before they left. What `mailctl user secure` has ended stays ended.\n\n"
             "Mail that was put on hold in the outbound queue stays on hold: see `mailctl queue list --sender`.",
    .manual = "guide/leavers.md",
    .examples = "mailctl user reinstate ann@example.org\nmailctl user reinstate ann@example.org --as ann.tan@example.org\n",
    .args = {ADDRESS_ARG,
             {"as", ADMIN_STRING, .idn = true, .help = "give the removed user this address, if the old one has a new owner"},
             {"id", ADMIN_COUNT, .help = "which removed account, if several had the address"}},
    .destroys = NOTHING,
    .done = "Reinstated %s.\n",
    .route = {"DELETE", "/users/{address}/leave", "{" USER_FIELDS ", " UNREACHED "}"},
    .access = {.roles = DOMAIN_ADMIN, .flags = RULE_SENSITIVE, ARGS(ARG("address", ADDRESS), ARG("as", ADDRESS)), .free = "id"})
