/* mailctl user leave and user reinstate: they check the order and write it into the record, which leaver_run.c carries out.
 * Main loop. */
#include "node/admin/access/access.h"
#include "node/admin/common/leaver_export.h"
#include "node/admin/accounts/leaver_run.h"
#include "node/admin/accounts/user_credentials.h"
#include "node/admin/common/attributes.h"
#include "node/admin/common/mail.h"
#include "node/admin/common/memberships.h"
#include "node/admin/common/rename.h"
#include "node/admin/roles/roles.h"
#include "node/admin/sieve/forward.h"
#include "node/admin/sieve/vacation.h"

enum { REPLY_MAX = 8 * 1024, LEASE_BYTES = 100 };

/* Kept with the arguments: the account whose lists are searched. */
#define LISTS_OF "lists_of"

static bool is_given(const struct admin_call *c, const char *name)
{
    return admin_arg_given(&c->request, name);
}

static int64_t now_ms(const struct admin_call *c)
{
    return replication_clock_ms(c->host->services->replication);
}

static json_t *todo_of(const struct leaver *l)
{
    return json_object_get(l->record, "todo");
}

/* ---- the parts of an order: 0, or an error with the reason in e ---- */

static int user_check(const struct admin_call *c, const struct leaver *l, struct err_detail *e)
{
    if (l->account.id != (uint64_t)leaver_number(c->request.args, LISTS_OF))
        return err_set(e, ERR_CONFLICT, "the address has changed hands meanwhile");
    if (l->account.id == c->principal.account)
        return err_set(e, ERR_DENIED, "you cannot end your own access: ask another administrator");
    if (leaver_state_is(l->record, LEAVER_RETURNING))
        return err_set(e, ERR_BUSY, "the user is being reinstated: try again when that is complete");
    return 0;
}

/* The account keeps a copy, for the colleague, the export and a legal hold. */
static int forward_take(struct admin_call *c, struct leaver *l, struct err_detail *e)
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

static int reply_take(struct admin_call *c, struct leaver *l, struct err_detail *e)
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

static bool is_handed_to(const struct leaver *l, uint64_t colleague)
{
    const json_t *handed = json_object_get(l->record, "handed");
    for (size_t i = 0; i < json_array_size(handed); i++)
        if ((uint64_t)leaver_number(json_array_get(handed, i), "id") == colleague)
            return true;
    return false;
}

static int colleague_take(struct admin_call *c, struct leaver *l, struct err_detail *e)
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
        json_array_append_new(json_object_get(l->record, "handed"), leaver_share_snapshot(l, &colleague));
    json_object_set_new(todo_of(l), "hand_to", leaver_user_make(l->view, colleague.address));
    return 0;
}

static int export_take(struct admin_call *c, struct leaver *l, struct err_detail *e)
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
static int handover_check(struct admin_call *c, struct leaver *l, struct err_detail *e)
{
    if (json_object_get(c->request.args, "delete_handed"))
        json_object_set_new(l->record, "delete_handed", json_boolean(admin_arg_bool(&c->request, "delete_handed")));
    if (!leaver_number(l->record, "delete_ms") || json_array_size(json_object_get(l->record, "handed")) == 0 ||
        leaver_flag(l->record, "export") || leaver_flag(l->record, "delete_handed"))
        return 0;
    return err_set(e, ERR_INVALID,
                   "the deletion would also destroy the mail that is handed over: require an export (--export), "
                   "accept the loss (--delete-handed), or keep it as a shared mailbox (share create --convert)");
}

/* A node knows only that it has sent the archive. */
static int download_confirm(struct admin_call *c, struct leaver *l, Merlion__AttributesSet *set, struct err_detail *e)
{
    struct slice download;
    struct attribute_owner owner = owner_account(l->account.id);
    if (!admin_arg_bool(&c->request, "export_saved"))
        return 0;
    if (store_attribute_get(l->view, owner, SLICE_LITERAL(LEAVER_DOWNLOADED_ATTRIBUTE), &download) != 0)
        return err_set(e, ERR_CONFLICT, "there is no download of this leaver's mail to confirm");
    if (!leaver_exports_get(l->view, l->account.id).downloaded_ms)
        return err_set(e, ERR_CONFLICT, "mail has arrived or moved since the download began: download it again");
    attributes_command_add(&l->arena, set, owner, SLICE_LITERAL(LEAVER_EXPORTED_ATTRIBUTE), download);
    attributes_command_add(&l->arena, set, owner, SLICE_LITERAL(LEAVER_DOWNLOADED_ATTRIBUTE), SLICE_LITERAL(""));
    return 0;
}

static int until_check(struct admin_call *c, const struct leaver *l, struct err_detail *e)
{
    int64_t until_ms = leaver_number(l->record, "until_ms");
    if (is_given(c, "until") && until_ms && !leaver_flag(l->record, "forwards") && !leaver_flag(l->record, "replies"))
        return err_set(e, ERR_INVALID, "an end date needs a forward or a reply");
    if (!is_given(c, "until") && (is_given(c, "forward") || is_given(c, "reply")) && until_ms && until_ms <= now_ms(c))
        return err_set(e, ERR_INVALID, "the earlier end of the forward and reply has passed: give a new one");
    return 0;
}

static int order_take(struct admin_call *c, struct leaver *l, struct err_detail *e)
{
    static int (*const parts[])(struct admin_call *, struct leaver *, struct err_detail *) = {
        forward_take, reply_take, colleague_take, export_take, handover_check};
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < sizeof parts / sizeof *parts; i++)
        rc = parts[i](c, l, e);
    if (rc == 0 && json_dumpb(l->record, NULL, 0, JSON_COMPACT) + LEASE_BYTES > ATTRIBUTE_VALUE_MAX)
        rc = err_set(e, ERR_TOOBIG, "the user is on too many lists for an undo: take them off some first");
    return rc ? rc : until_check(c, l, e);
}

/* False: the call has failed. */
static bool time_take(struct admin_call *c, struct leaver *l, const char *argument, const char *key)
{
    int64_t ms = leaver_number(l->record, key);
    return admin_end_from_call(c, argument, now_ms(c), &ms) &&
           json_object_set_new(l->record, key, json_integer(ms)) == 0;
}

/* ---- user leave ---- */

static void warnings_prepare(struct admin_call *c, const struct leaver *l)
{
    json_t *notes = json_array();
    json_t *valid = user_credentials_describe(c, l->view, &l->account);
    int64_t delete_ms = leaver_number(l->record, "delete_ms");
    if (leaver_number(valid, "other_api_tokens"))
        json_array_append_new(notes, json_string("API tokens that the user has made still work. Ask an administrator "
                                                 "to revoke them."));
    if (delete_ms && json_array_size(json_object_get(l->record, "handed")) && !is_given(c, "export_saved"))
        json_array_append_new(notes,
                              json_string("The colleague must copy what they want to keep before the deletion."));
    if (delete_ms && leaver_number(l->record, "until_ms") > delete_ms)
        json_array_append_new(notes, json_string("The deletion also ends the forward and the reply."));
    json_object_set_new(c->request.args, LEAVER_CALL_WARNINGS, notes);
    json_decref(valid);
}

/* A repeated order changes only what it names, and keeps what an interrupted one has left to do. */
static void record_prepare(struct admin_call *c, struct leaver *l, json_t *lists, Merlion__AttributesSet *set)
{
    if (!l->record)
        l->record =
            json_pack("{s:I, s:O, s:[], s:o, s:{s:b, s:b, s:{}, s:{}}}", "since_ms",
                      (json_int_t)replication_trusted_ms(c->host->services->replication), "lists", lists, "handed",
                      "was", leaver_snapshot(l, set), "todo", "script", true, "lists", true, "forward", "reply");
    if (!todo_of(l))
        json_object_set_new(l->record, "todo", json_object());
    if (c->principal.role == ROLE_ADMINISTRATOR)
        json_object_set_new(todo_of(l), "tokens", json_true());
    json_object_set_new(l->record, "state", json_string(LEAVER_LEAVING));
    set->notify = true;
}

static void order_begin(struct admin_call *c, json_t *lists)
{
    struct leaver l;
    struct err_detail e;
    Merlion__Command command;
    if (!leaver_open(c, &l))
        return;
    int rc = user_check(c, &l, &e);
    record_prepare(c, &l, lists, attributes_command(&l.arena, &command));
    if (rc == 0 && (!time_take(c, &l, "until", "until_ms") || !time_take(c, &l, "delete_after", "delete_ms"))) {
        leaver_close(&l);
        return;
    }
    rc = rc ? rc : order_take(c, &l, &e);
    rc = rc ? rc : download_confirm(c, &l, command.attributes_set, &e);
    if (rc) {
        leaver_close(&l);
        admin_fail(c, rc, "see: mailctl user leave --help", "%s", e.text);
        return;
    }
    warnings_prepare(c, &l);
    leaver_run(c, &l, &command);
}

static json_t *lists_find(const struct admin_call *c)
{
    char address[ADMIN_ADDRESS_MAX];
    admin_lower(rename_argument(c, "address"), address);
    return memberships_find(c->host->services->store, &c->principal, address);
}

static void lists_found(struct admin_call *c, json_t *lists)
{
    if (lists)
        order_begin(c, lists);
    else
        admin_fail(c, ERR_UNAVAILABLE, "use another node", "cannot read the user's lists");
    json_decref(lists);
}

static void leave_synced(struct admin_call *c)
{
    struct leaver l;
    if (!admin_format_available(c, STORE_FORMAT_ACCOUNT_KINDS) || !leaver_open(c, &l))
        return;
    json_object_set_new(c->request.args, LISTS_OF, number(l.account.id));
    leaver_close(&l);
    rename_scan(c, lists_find, lists_found);
}

static void user_leave(struct admin_call *c)
{
    admin_synced(c, is_given(c, "step") ? leaver_duty_run : leave_synced);
}

/* ---- user reinstate ---- */

/* An administrator's order may have changed the lists and shares of other domains. */
static bool undo_is_within_reach(const struct principal *p, struct leaver *l)
{
    const json_t *lists = json_object_get(l->record, "lists");
    const json_t *handed = json_object_get(l->record, "handed");
    struct store_account colleague;
    bool within = p->role == ROLE_ADMINISTRATOR || !leaver_has_tokens(l);
    for (size_t i = 0; within && i < json_array_size(lists); i++)
        within = access_reaches(l->view, p, slice_str(leaver_text(json_array_get(lists, i), "alias")));
    for (size_t i = 0; within && i < json_array_size(handed); i++)
        within = !leaver_user_find(l->view, json_array_get(handed, i), &colleague) ||
                 access_reaches(l->view, p, colleague.address);
    return within;
}

static void reinstate_synced(struct admin_call *c)
{
    struct leaver l;
    Merlion__Command command;
    if (!leaver_open(c, &l))
        return;
    bool is_leaver = l.record != NULL;
    if (is_leaver && undo_is_within_reach(&c->principal, &l)) {
        json_object_set_new(l.record, "state", json_string(LEAVER_RETURNING));
        attributes_command(&l.arena, &command);
        leaver_run(c, &l, &command);
        return;
    }
    leaver_close(&l);
    if (is_leaver)
        admin_fail(c, ERR_DENIED, NULL, "only an administrator can reinstate this user");
    else
        admin_fail(c, ERR_CONFLICT, "see: mailctl user unlock", "%s is not a leaver", arg(c, "address"));
}

static void user_reinstate(struct admin_call *c)
{
    admin_synced(c, reinstate_synced);
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

#define LEAVER_TIME "a duration (90d), the end of a day (2027-01-31), a time (\"2027-01-31 18:00\", UTC), or `never`"

ADMIN_OPERATION(user_leave, 425, user_leave,
    .name = "user leave",
    .summary = "Offboard a user who has left: end access, hand over, forward, and delete later",
    .about = "Ends all of the user's access on all nodes, and takes them off their lists. Their own forward, vacation "
             "reply and Sieve script stop. The account keeps receiving mail, also a copy of what it forwards. Until the "
             "deletion, `mailctl user reinstate` undoes everything.\n\n"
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
                "mailctl user leave ann@example.org --export --delete-after 2027-06-30\n",
    .args = {ADDRESS_ARG,
             {"hand_to", ADMIN_STRING, .idn = true, .help = "share all mailboxes with this colleague"},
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
    .preview = PREVIEW(leave),
    .done = "%s is a leaver, and has no access. To undo this, use mailctl user reinstate.\n",
    .route = {"POST", "/users/{address}/leave", "{" USER_FIELDS ", " LEAVER_FIELDS ", warnings?:[string], " UNREACHED "}"},
    .access = {.roles = DOMAIN_ADMIN, .flags = RULE_SENSITIVE, ARGS(ARG("address", ADDRESS), ARG("hand_to", MEMBER)),
               .free = "export no_export export_saved delete_handed forward reply subject until delete_after"})

ADMIN_OPERATION(user_reinstate, 426, user_reinstate,
    .name = "user reinstate",
    .summary = "Undo `user leave`",
    .about = "Cancels the deletion, and takes the mailboxes back from the colleague. The user gets back their lists, "
             "forward, vacation reply, Sieve script and API tokens, and can log in with the same credentials, unless "
             "they were locked before they left.\n\n"
             "Mail that was put on hold in the outbound queue stays on hold: see `mailctl queue list --sender`.",
    .manual = "guide/leavers.md",
    .examples = "mailctl user reinstate ann@example.org\n",
    .args = {ADDRESS_ARG},
    .done = "Reinstated %s.\n",
    .route = {"DELETE", "/users/{address}/leave", "{" USER_FIELDS ", " UNREACHED "}"},
    .access = {.roles = DOMAIN_ADMIN, .flags = RULE_SENSITIVE, BY_ADDRESS})
