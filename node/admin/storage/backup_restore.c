/* The commands that restore mail from a backup into the running cluster. */
#include "base/json.h"
#include "base/utc.h"
#include "node/admin/common/mail.h"
#include "node/admin/storage/backup_sources.h"
#include "node/transfer/stream/restore.h"
#include "protocol/admin/result.h"

enum { SKIPPED_LISTED_MAX = 200 }; /* keeps the answer below ADMIN_LINE_MAX */

/* ---- on the job's thread ---- */

struct skipped {
    json_t *notes;
    json_int_t n, removed, kept, over_quota, conflicts, withheld;
};

static void skipped_add(void *context, struct slice address)
{
    struct skipped *s = context;
    if (s->n++ < SKIPPED_LISTED_MAX)
        json_array_append_new(
            s->notes,
            json_pack("s+%+", "Skipped ", (const char *)address.p, address.n,
                      ": the address now belongs to a different account or to an alias, or its domain has moved."));
}

static void removed_add(void *context, struct slice address)
{
    struct skipped *s = context;
    if (s->removed++ < SKIPPED_LISTED_MAX)
        json_array_append_new(s->notes, json_sprintf("Skipped %.*s: no such user here. --user re-creates the user.",
                                                     (int)address.n, (const char *)address.p));
}

static void kept_add(void *context, struct slice address)
{
    struct skipped *s = context;
    s->kept++;
    if (s->removed++ < SKIPPED_LISTED_MAX)
        json_array_append_new(s->notes, json_sprintf("Skipped %.*s: the user is kept as a removed user.",
                                                     (int)address.n, (const char *)address.p));
}

static void over_quota_add(void *context, struct slice address, const char *why)
{
    struct skipped *s = context;
    if (s->over_quota++ < SKIPPED_LISTED_MAX)
        json_array_append_new(s->notes, json_sprintf("%.*s was not restored completely: %s.", (int)address.n,
                                                     (const char *)address.p, why));
}

static void conflict_add(void *context, struct slice room, struct slice uid)
{
    struct skipped *s = context;
    if (s->conflicts++ < SKIPPED_LISTED_MAX)
        json_array_append_new(s->notes,
                              json_sprintf("Not restored, because %.*s is already booked at that time: UID %.*s",
                                           (int)room.n, (const char *)room.p, (int)uid.n, (const char *)uid.p));
}

static void withheld_add(void *context, struct slice address, const char *what, struct slice name)
{
    struct skipped *s = context;
    if (s->withheld++ < SKIPPED_LISTED_MAX)
        json_array_append_new(s->notes,
                              json_sprintf("Withheld from %.*s: %s%s%.*s.", (int)address.n, (const char *)address.p,
                                           what, name.n ? " " : "", (int)name.n, (const char *)name.p));
}

static const char quota_hint[] = "Raise the quota or limit of the user or the domain, and run the restore again.";
static const char unfinished_hint[] = "A re-created user cannot be used until their restore is complete. Run it again, "
                                      "or discard the user with mailctl user remove.";
static const char kept_hint[] = "Bring the user back with mailctl user reinstate. To create a second account from the "
                                "backup instead, restore with --user ADDRESS --into-new-account.";
static const char reused_hint[] = "If the user was removed and added again, and is the same person, restore with "
                                  "--user ADDRESS --into-new-account. An alias must be removed first.";

static void result_explain(struct flow *f, const struct restore_order *o, const struct restore_result *r,
                           const struct skipped *s)
{
    bool skipped = s->n + s->removed + s->over_quota + s->conflicts > 0;
    if (r->account_made)
        flow_note(f, json_sprintf("Re-created %s.", o->account ? o->account : "removed users"));
    if (s->withheld)
        flow_note(f,
                  json_string("What is withheld was revoked after the backup. To give access again, use mailctl user "
                              "passwd, user unlock, user forward or share add."));
    if (r->unfinished) {
        admin_incomplete(f->answer, json_string(unfinished_hint));
        f->hint = unfinished_hint;
    }
    if (s->over_quota)
        flow_note(f, json_string(quota_hint));
    if (f->status == ERR_QUOTA || f->status == ERR_MESSAGES)
        f->hint = quota_hint;
    if (s->n)
        admin_incomplete(f->answer, json_pack("s+", "Some users were skipped. ", reused_hint));
    if (s->kept)
        admin_incomplete(f->answer, json_pack("s+", "Removed users were skipped. ", kept_hint));
    if (r->loaded.lists_left)
        flow_note(f, json_sprintf("The user has not been put back on their lists (%u): %s. See: mailctl alias add",
                                  r->loaded.lists_left, r->loaded.list_names));
    if (r->loaded.items)
        flow_note(f, json_sprintf("Events, tasks and contacts restored: %llu. No invitations were sent.",
                                  (unsigned long long)r->loaded.items));
    if (s->conflicts)
        flow_note(f, json_sprintf("Room bookings that were not restored: %lld", (long long)s->conflicts));
    if (r->loaded.purged)
        flow_note(f, json_sprintf("Purged messages that were left out: %llu. Only undoing the purge restores them.",
                                  (unsigned long long)r->loaded.purged));
    if (r->retained)
        flow_note(f,
                  json_sprintf("Retained deleted messages that were left out: %llu.", (unsigned long long)r->retained));
    if (r->held)
        admin_incomplete(f->answer, json_sprintf("Deleted messages on legal hold that were left out: %llu. Keep this "
                                                 "backup: they return only with the whole cluster.",
                                                 (unsigned long long)r->held));
    if (r->queued)
        admin_incomplete(f->answer, json_sprintf("Queued messages that were left out: %llu. Keep this backup, and see "
                                                 "runbooks/quorum-loss.md to find their senders.",
                                                 (unsigned long long)r->queued));
    if (r->salvaged)
        flow_note(f,
                  json_string("The restore point is damaged. Other copies were used: older versions of objects, other "
                              "files or cold mail."));
    if (r->losses.messages)
        flow_note(f, json_string(r->losses.summary.text));
    if (r->lost && r->refers_to_cold)
        flow_note(f, json_string("This restore point only refers to cold mail, and packs may be missing. See: mailctl "
                                 "storage test --packs"));
    if (!o->point && !o->retained_domain && r->loaded.added + r->loaded.present + r->lost + r->repaired == 0 &&
        !r->loaded.items && !r->account_made && !skipped)
        flow_note(f, json_string("The newest restore point has no such mail. Select an earlier one with --point."));
    if (f->status == ERR_CONFLICT)
        f->hint = r->is_kept ? kept_hint : reused_hint;
    if (f->status == ERR_UNAVAILABLE && r->refers_to_cold)
        f->hint = "this restore point also needs the bucket for cold mail; see: mailctl storage test";
}

static void unmerged_report(struct flow *f, const struct restore_order *o, const struct restore_result *r,
                            const struct skipped *s)
{
    char newest[UTC_TEXT_SIZE];
    const json_int_t messages = (json_int_t)r->unmerged.messages;
    const json_int_t items = (json_int_t)r->loaded.older_items;
    const json_int_t held = (json_int_t)r->unmerged.held;
    json_object_update_new(f->answer,
                           json_pack("{s:I, s:I, s:I, s:I}", "unmerged_users", s->n + s->removed, "unmerged_messages",
                                     messages, "unmerged_items", items, "unmerged_held_messages", held));
    if (!restore_selects_dav(o)) {
        json_object_del(f->answer, "unmerged_items");
        flow_note(f,
                  json_string("Events, tasks and contacts were not compared. To merge them, omit --mailbox, --message, "
                              "--to and --until."));
    }
    if (messages)
        flow_note(f, json_sprintf("Messages that only the copy has: %lld. The newest was saved at %s.", messages,
                                  utc_text(r->unmerged.newest_ms, UTC_SECOND, newest)));
    if (items)
        flow_note(f, json_sprintf("Events, tasks and contacts that only the copy has: %lld.", items));
    if (messages + items > (json_int_t)r->lost)
        flow_note(f, json_string(
                         "Unless users have deleted them here, restore a wider selection before you purge the copy."));
    if (held)
        flow_note(f, json_sprintf("Deleted messages on legal hold that only the copy has: %lld. They cannot be merged: "
                                  "keep this backup.",
                                  held));
}

static void restore_run(struct flow *f, bool mail_only)
{
    char address[ADMIN_ADDRESS_MAX] = "", domain[ADMIN_ADDRESS_MAX] = "";
    const char *retained = flow_arg(f, "retained_domain");
    struct skipped skipped = {.notes = json_array()};
    if (flow_arg(f, "user"))
        admin_lower(flow_arg(f, "user"), address);
    if (retained)
        admin_lower(retained, domain);
    const struct restore_order o = {.place = &f->place.place,
                                    .point = flow_arg(f, "point"),
                                    .account = address[0] ? address : NULL,
                                    .retained_domain = retained ? domain : NULL,
                                    .mailbox = admin_mailbox(flow_arg(f, "mailbox")),
                                    .message = flow_arg(f, "message"),
                                    .to = flow_arg(f, "to"),
                                    .since_ms = f->since_ms,
                                    .until_ms = f->until_ms,
                                    .scratch = f->scratch,
                                    .mail_only = mail_only,
                                    .into_new_account = flow_flag(f, "into_new_account"),
                                    .skipped = skipped_add,
                                    .removed = removed_add,
                                    .kept = kept_add,
                                    .over_quota = over_quota_add,
                                    .conflict = conflict_add,
                                    .withheld = withheld_add,
                                    .arg = &skipped};
    struct restore_result r;
    f->place.place.salvage = &f->place.reading;
    f->status = restore_in(f->services, &o, &f->place.reading, &r, &f->e);
    log_event(LOG_INFO, "restored from a backup", LOG_S("user", address), LOG_U("messages", r.loaded.added),
              LOG_E("status", f->status));
    f->answer =
        json_pack("{s:I, s:I, s:I, s:I, s:b, s:I, s:s?, s:o}", "restored", (json_int_t)r.loaded.added, "present",
                  (json_int_t)r.loaded.present, "repaired", (json_int_t)r.repaired, "lost", (json_int_t)r.lost,
                  "account_made", r.account_made, "skipped_users", skipped.n + skipped.removed, "losses_file",
                  r.losses.messages ? r.losses.path : NULL, "notes", skipped.notes);
    json_object_set_new(f->answer, "over_quota_users", json_integer(skipped.over_quota));
    json_object_set_new(f->answer, "withheld", json_integer(skipped.withheld));
    if (!mail_only)
        json_object_update_new(f->answer, json_pack("{s:I, s:I}", "item_count", (json_int_t)r.loaded.items,
                                                    "booking_conflicts", (json_int_t)skipped.conflicts));
    if (retained)
        unmerged_report(f, &o, &r, &skipped);
    result_explain(f, &o, &r, &skipped);
}

static void restore_work(struct flow *f)
{
    restore_run(f, false);
}

static void user_restore_work(struct flow *f)
{
    restore_run(f, true);
    const json_int_t lost = json_get_int(f->answer, "lost");
    if (f->status || lost == 0)
        return;
    f->status = err_set(&f->e, ERR_CORRUPT, "the backup lacks %lld messages, which %s lists. Restored: %lld", lost,
                        json_get_string(f->answer, "losses_file"), json_get_int(f->answer, "restored"));
    f->hint = "try another restore point or backup";
}

/* ---- main loop ---- */

static void user_restore_synced(struct admin_call *c)
{
    struct store_account a;
    if (admin_account_view(c, "user", &a))
        flow_begin_at_source(c, user_restore_work);
}

static void restore_synced(struct admin_call *c)
{
    flow_begin(c, restore_work, NULL);
}

/* The HTTP API may only restore from a source. */
static void restore(struct admin_call *c)
{
    const struct admin_request *r = &c->request;
    const bool has_source = admin_arg_given(r, "source");
    if (!has_source && !c->principal.local)
        admin_fail(c, ERR_INVALID, "see: mailctl backup sources", "source is missing");
    else if ((has_source || admin_arg_given(r, "mailbox") || admin_arg_given(r, "message")) &&
             !admin_arg_given(r, "user"))
        admin_fail(c, ERR_INVALID, "add --user ADDRESS", "%s --user",
                   has_source ? "--source requires" : "--mailbox and --message require");
    else
        admin_synced(c, has_source ? user_restore_synced : restore_synced);
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

/* Without --source, the result also has item_count and booking_conflicts, and with --retained-domain the unmerged_* counts. */
ADMIN_OPERATION(backup_restore, 1290, restore,
    .name = "backup restore",
    .audit = AUDIT_FIRST,
    .fails_if = "lost over_quota_users booking_conflicts "
                "unmerged_users unmerged_messages unmerged_items unmerged_held_messages",
    .summary = "Restore users, a mailbox or a message from a backup",
    .about = "Adds missing mail, calendars and contacts to the running cluster and changes nothing that exists. Messages that are already in "
             "the mailbox are not duplicated. Erased users and deleted mailboxes are recreated. During the restore, the node "
             "needs free disk space for the backup's metadata (STATE in `mailctl backup list`).\n\n"
             "What was revoked after the backup does not return, such as a changed password, an app password or a forward, "
             "and a later lock stays. The output names each (JSON: `withheld` counts them).\n\n"
             "A recreated user stays hidden until they are complete. If the restore is interrupted, run it again.\n\n"
             "--since and --until select by the time a message was saved to its mailbox, not by its date.\n\n"
             "The exit status is 1 if a message could not be restored. `restore-losses.csv` in the node's data directory "
             "then lists them. It is also 1 if a restore of all users has named users who are over quota, and continued with "
             "the others, or if a room's booking conflicts with a present one.\n\n"
             "Mail belongs to an account, not to its address. If the address now belongs to a different account, a "
             "restore of all users skips it and exits with 1, and --user is refused. --into-new-account overrides that.\n\n"
             "The same holds for a removed user who is still kept: use `mailctl user reinstate`. With --user and --into-new-account, "
             "the backup becomes a second account, which lacks later mail and has the mail that was purged since.\n\n"
             "In a versioned bucket, objects that were deleted or overwritten are read from their kept versions. If the "
             "list of restore points itself was replaced, use --as-of.\n\n"
             "The console and the HTTP API restore with --source. That reads only a backup that the cluster has written, and adds only "
             "mailboxes and mail to an existing --user. It fails if a message could not be restored.\n\n"
             "To restore a whole cluster, see `maild restore` in maild(8).",
    .manual = "runbooks/backup-and-restore.md",
    .examples = "mailctl backup restore --user ann@example.org\n"
                "mailctl backup restore --user ann@example.org --mailbox INBOX --to Restored\n"
                "mailctl backup restore --user ann@example.org --mailbox Projects\n"
                "mailctl backup restore /var/lib/merlion-backup --user ann@example.org --message '<20261218.4711@example.com>'\n",
    .args = {BACKUP_FOLDER,
             BACKUP_SOURCE("; the API requires it"),
             {"user", ADMIN_STRING, .idn = true, .help = "the user's email address (default: all users)"},
             {"mailbox", ADMIN_STRING, .help = "only this mailbox and its subfolders"},
             {"message", ADMIN_STRING, .help = "only the message with this Message-ID"},
             SINCE_UNTIL("messages saved to their mailbox"),
             {"to", ADMIN_STRING, .help = "restore into this mailbox; for a whole user, it becomes the parent of all restored mailboxes"},
             BACKUP_POINT,
             {"into_new_account", ADMIN_BOOL, .local = true,
              .help = "restore even if the address now belongs to a different account, or if --user is kept as a removed user"},
             {"retained_domain", ADMIN_STRING, .idn = true, .local = true,
              .help = "only the copy of this domain that the backup's cluster has given up; the exit status is 1 if users or mail remain unmerged"},
             BACKUP_AS_OF},
    .destroys = NOTHING,
    .confirm = "Without --user, this restores the mail of all users, and can re-create erased ones. Continue?",
    .unasked = "user",
    .columns = {{"restored", "RESTORED", ADMIN_NUMBER}, {"present", "THERE ALREADY", ADMIN_NUMBER},
                {"repaired", "BODIES REPAIRED", ADMIN_NUMBER}, {"lost", "NOT IN THE BACKUP", ADMIN_NUMBER},
                {"skipped_users", "USERS SKIPPED", ADMIN_NUMBER}, {"over_quota_users", "USERS OVER QUOTA", ADMIN_NUMBER}},
    .route = {"POST", "/users/{user}/restore",
              "{restored:int, present:int, repaired:int, lost:int, account_made:bool, skipped_users:int, "
              "over_quota_users:int, withheld:int, losses_file:string|null}"},
    .access = {ADMINISTRATORS_ONLY})
