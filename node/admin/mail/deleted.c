/* Deleted mail that can be had back: what there is, and the way back.
 *
 *        ┌───────────── a look at it, on the compute pool, until it has found mail for one command ◄─────────────┐
 *        │                                                                                                       │
 *        ├─ a deleted mailbox is still being put there ─► a step of that (Upkeep.keep) ──────────────────────────┤
 *        ├─ found some ─► Undelete ──────────────────────────────────────────────────────────────────────────────┘
 *        └─ came to the end ─► the answer
 *
 * What came back is not there any more, so who runs it again goes on where it ended. */
#include "base/clock.h"
#include "base/json.h"
#include "base/message_index.h"
#include "node/admin/admin.h"
#include "node/admin/common/commands.h"
#include "node/admin/common/moment.h"
#include "node/admin/mail/deleted_folders.h"
#include "node/admin/mail/deleted_items.h"
#include "node/admin/refusal.h"
#include "node/admin/steps.h"
#include "node/core/runtime/frame.h"
#include "node/core/trace/trace.h"
#include "protocol/admin/result.h"
#include "node/identity/access/access.h"
#include "protocol/mime/opaque.h"
#include "protocol/mime/summary.h"
#include "store/command_of.h"
#include "store/deleted_folders.h"

enum { LIST_MAX = 2000, LOOKS = 500, TELL_MS = 1000, RUN_MAX = 100 /* messages of one note */ };

struct found {
    Merlion__Kept which;
    uint64_t mailbox; /* where it was */
    json_t *row;      /* of its mailbox */
    uint64_t size;
};
struct deleted {
    struct admin_call *call;
    uint64_t account;
    bool is_list, dry_run;
    char address[ADMIN_ADDRESS_MAX];
    const char *mailbox, *message, *to; /* NULL: any, where it was */
    bool mailbox_known;                 /* there is one of that name, or mail that was in one */
    int64_t since_ms, until_ms;
    uint64_t limit;
    bool with_deleted, with_discarded, with_purged;

    struct message_index target; /* what `to` and its subfolders held at the start, tagged with INTERNALDATE */
    struct store_kept after;     /* looked at last */
    bool at_end;
    int status;
    uint64_t left; /* store_kept_left */
    unsigned looks, n;
    struct found found[STORE_STEP];
    char into[DELETED_TARGET_SIZE]; /* where those go, with --to */
    json_t *rows, *by_name;
    uint64_t matched, came, came_bytes, full, present, discarded_left, purged_left;
    int64_t told_ms;
    uint64_t wanted_bytes; /* of a dry run */
    bool exceeds_quota;
};

struct look {
    struct deleted *d;
    struct store_view *v;
};

/* ---- the target of --to: a thread of the low-priority pool ---- */

static bool target_add(void *arg, const struct store_message *m)
{
    message_index_add(arg, (struct message_entry){.email_id = m->email_id, .tag = (uint64_t)m->internal_ms});
    return true;
}

static bool target_folder_add(void *arg, const struct store_mailbox *m)
{
    const struct look *l = arg;
    if (m->id && (l->d->mailbox ? folder_is_within(m->name, l->d->to) : slice_eq(m->name, slice_str(l->d->to))))
        store_message_each(l->v, m->id, 1, UINT32_MAX, target_add, &l->d->target);
    return true;
}

/* A restore consumes the retained copies of mail that it puts back where it was (store/account/retained_copies.h), but not of mail that it
 * puts elsewhere with --to. So the target may hold that mail already. */
static bool target_index(void *arg, struct store_view *v)
{
    struct deleted *d = arg;
    struct store_account a;
    if (store_account_find(v, slice_str(d->address), &a) == 0)
        store_mailbox_each(v, a.id, target_folder_add, &(struct look){d, v});
    message_index_sort(&d->target);
    return false;
}

/* ---- the look: a thread of the pool ---- */

static bool matches(const struct deleted *d, struct store_view *v, const struct store_kept *k)
{
    struct slice summary;
    if (k->deleted_ms < d->since_ms || k->deleted_ms >= d->until_ms)
        return false;
    CRASH_MESSAGE(.content = k->email_id);
    return !d->message ||
           (store_summary(v, k->email_id, &summary) == 0 && mime_guarded_message_id_is(summary, slice_str(d->message)));
}

static bool is_wanted(struct deleted *d, struct store_view *v, const struct store_kept *k)
{
    bool there = folder_is_within(k->mailbox, d->mailbox);
    d->mailbox_known |= there;
    return there && matches(d, v, k);
}

/* Users see nothing that an administrator has kept from them, or that only a legal hold retains. */
static bool reason_is_selected(struct deleted *d, const struct store_kept *k)
{
    if ((k->purge || k->reason >= KEPT_POLICY) && !access_sees_hold(&d->call->principal, d->account))
        return false;
    bool is_discarded = kept_is_discarded(k->reason);
    if (is_discarded ? !d->with_discarded : !d->with_deleted) {
        d->discarded_left += is_discarded && !k->purge;
        return false;
    }
    d->purged_left += k->purge && !d->with_purged;
    return !k->purge || d->with_purged;
}

static json_t *field_text(struct slice summary, enum mime_field field)
{
    AUTO_BUF b = {};
    bool there = mime_summary_check(summary) == 0 && mime_summary_field(summary, field, &b);
    json_t *value = there ? admin_text(buf_slice(&b)) : NULL;
    return value ? value : json_string("");
}

static void row_list(struct deleted *d, struct store_view *v, const struct store_kept *k)
{
    static const char *const reasons[KEPT_REASONS] = {"deleted", "purged",    "filter", "blocked",
                                                      "policy",  "forwarded", "bounced"};
    struct slice summary = {0};
    if (d->matched++ >= d->limit || store_summary(v, k->email_id, &summary) != 0)
        return;
    CRASH_MESSAGE(.content = k->email_id);
    AUTO_ARENA arena = {};
    summary = mime_summary_guarded(&arena, summary, k->size);
    json_array_append_new(
        d->rows, json_pack("{s:I, s:s, s:o, s:I, s:I, s:o, s:o, s:o}", "deleted_ms", (json_int_t)k->deleted_ms,
                           "reason", reasons[k->purge ? KEPT_PURGED : k->reason], "mailbox", admin_text(k->mailbox),
                           "size", (json_int_t)k->size, "received_ms", (json_int_t)k->internal_ms, "from",
                           field_text(summary, MIME_FROM), "subject", field_text(summary, MIME_SUBJECT), "message_id",
                           field_text(summary, MIME_MESSAGE_ID)));
}

static json_t *row_of(struct deleted *d, struct slice mailbox)
{
    AUTO_FREE char *name = mem_strndup(mailbox);
    json_t *row = json_object_get(d->by_name, name);
    if (!row) {
        row = json_pack("{s:o, s:i, s:i}", "mailbox", admin_text(mailbox), "messages", 0, "size", 0);
        json_object_set_new_nocheck(d->by_name, name, row);
    }
    return row;
}

static void row_count(json_t *row, uint64_t size)
{
    json_t *messages = json_object_get(row, "messages"), *bytes = json_object_get(row, "size");
    json_integer_set(messages, json_integer_value(messages) + 1);
    json_integer_set(bytes, json_integer_value(bytes) + (json_int_t)size);
}

static bool look_at(void *arg, const struct store_kept *k)
{
    const struct look *l = arg;
    struct deleted *d = l->d;
    char into[DELETED_TARGET_SIZE] = "";
    const bool wanted = is_wanted(d, l->v, k) && reason_is_selected(d, k);
    if (wanted && d->to && strcmp(deleted_target(d->call, k->mailbox, into), d->into) != 0) {
        if (d->n) /* a command has one target */
            return d->at_end = false;
        memcpy(d->into, into, sizeof into);
    }
    d->after.modseq = k->modseq;
    d->after.uid = k->uid;
    if (!wanted) {
        d->at_end = ++d->looks < LOOKS;
        return d->at_end;
    }
    if (d->is_list) {
        row_list(d, l->v, k);
    } else if (!slice_eq(k->mailbox, slice_str(into)) &&
               message_index_take(&d->target, k->email_id, (uint64_t)k->internal_ms)) {
        d->present++;
    } else if (d->dry_run) {
        d->wanted_bytes += k->size;
        row_count(row_of(d, k->mailbox), k->size);
        d->matched++;
    } else {
        struct found *f = &d->found[d->n++];
        *f = (struct found){MERLION__KEPT__INIT, k->mailbox_id, row_of(d, k->mailbox), k->size};
        f->which.modseq = k->modseq;
        f->which.uid = k->uid;
    }
    d->at_end = ++d->looks < LOOKS && d->n < STORE_STEP;
    return d->at_end;
}

static bool look(void *arg, struct store_view *v)
{
    struct deleted *d = arg;
    struct store_account a = {0};
    struct store_mailbox m;
    d->status = store_account_find(v, slice_str(d->address), &a);
    d->left = d->status ? 0 : store_kept_left(v, &a);
    d->mailbox_known |= !d->mailbox || store_mailbox_find(v, a.id, slice_str(d->mailbox), &m) == 0;
    d->account = a.id;
    d->looks = 0;
    d->at_end = true;
    if (d->status == 0 && !d->left)
        store_kept_each(v, &a, &d->after, d->is_list, look_at, &(struct look){d, v});
    d->exceeds_quota = d->wanted_bytes && a.quota_bytes && a.used_bytes + d->wanted_bytes > a.quota_bytes;
    d->exceeds_quota |= d->wanted_bytes && a.quota_messages && a.messages + d->matched > a.quota_messages;
    return !d->at_end && d->n == 0;
}

/* ---- main loop ---- */

static void finish(struct deleted *d)
{
    const size_t folders = json_array_size(json_object_get(admin_result(d->call), "folders"));
    JSON_EACH_MEMBER(name, row, d->by_name)
        if (json_get_int(row, "messages"))
            json_array_append(d->rows, row);
    json_t *data = json_pack("{s:O}", "mail", d->rows);
    if (d->is_list) {
        json_object_set_new(data, "shown", json_integer((json_int_t)json_array_size(d->rows)));
        json_object_set_new(data, "matched", json_integer((json_int_t)d->matched));
    }
    if (d->present)
        admin_note(data, json_sprintf("Messages skipped because %s already has them: %llu", d->to,
                                      (unsigned long long)d->present));
    if (folders)
        admin_note(data, json_sprintf("Folders %s: %zu",
                                      d->is_list || d->dry_run ? "that can be re-created" : "re-created", folders));
    if (json_array_size(d->rows) == 0 && !d->present && !folders && deleted_selects_mail(d->call))
        admin_note(data, json_string("No matching deleted mail is retained."));
    if (d->exceeds_quota)
        admin_incomplete(admin_result(d->call),
                         json_string("This would be refused: over quota; raise it with mailctl user quota"));
    if (d->full)
        admin_incomplete(admin_result(d->call), json_string("Some messages were not restored because their mailbox is "
                                                            "full. Restore them into another one with --to."));
    if (d->message && d->purged_left && !d->is_list && json_array_size(d->rows) == 0)
        admin_incomplete(admin_result(d->call), json_string("The message was purged. See mailctl mail purge list."));
    if (d->discarded_left && !d->is_list)
        admin_note(data, json_sprintf("Discarded messages that were left out: %llu. To restore them, add --discarded.",
                                      (unsigned long long)d->discarded_left));
    if (d->purged_left && !d->is_list)
        admin_note(data, json_sprintf("Purged messages that were left out: %llu. Only undoing the purge restores them.",
                                      (unsigned long long)d->purged_left));
    if (d->came)
        log_event(LOG_INFO, "deleted mail brought back", LOG_S("user", d->address), LOG_U("messages", d->came));
    json_object_update_new(admin_result(d->call), data);
    deleted_items_answer(d->call);
}

static const char *hint_of(const struct deleted *d, int status)
{
    return status == ERR_NOTFOUND
               ? d->account ? "see: mailctl mailbox list, mailctl undelete list" : "see: mailctl user list"
           : status == ERR_QUOTA || status == ERR_MESSAGES
               ? "raise the quota (mailctl user quota), then run the command again to resume"
               : "run the command again to resume";
}

static void end(struct deleted *d, int status, const char *why)
{
    if (status == 0 && d->message && !d->is_list && json_object_size(d->by_name) + d->present + d->purged_left == 0)
        admin_fail(d->call, ERR_NOTFOUND, "see: mailctl undelete list", "no such deleted message: %s", d->message);
    else if (status == 0)
        finish(d);
    else if (d->came)
        admin_fail(d->call, status, hint_of(d, status), "%s; %llu messages were restored before the error", why,
                   (unsigned long long)d->came);
    else
        admin_fail(d->call, status, hint_of(d, status), "%s", why);
}

/* For mailctl trace. Messages `from` to `to` of those found came from one mailbox into one, and keep their order. */
static void run_note(const struct deleted *d, const Merlion__Result *r, unsigned from, unsigned to)
{
    AUTO(uid_set) was = {}, is = {};
    struct note n;
    for (unsigned i = from; i < to; i++) {
        uid_set_add(&was, d->found[i].which.uid, d->found[i].which.uid);
        uid_set_add(&is, r->account_uid[i], r->account_uid[i]);
    }
    note_begin(&n, NOTE_CHANGED);
    note_number(&n, NOTE_CHANGE, CHANGE_UNDELETED);
    note_number(&n, NOTE_MAILBOX, d->found[from].mailbox);
    note_text(&n, NOTE_USER, slice_str(d->address));
    note_text(&n, NOTE_BY, slice_str(d->call->principal.name));
    note_uids(&n, NOTE_UIDS, &was);
    note_number(&n, NOTE_TARGET, r->account_mailbox[from]);
    note_uids(&n, NOTE_UIDS_TO, &is);
    trace_add(d->call->host->services->trace, &n);
}

static bool goes_on(const struct deleted *d, const Merlion__Result *r, unsigned from, unsigned i)
{
    return r->account_status[i] == 0 && i - from < RUN_MAX && d->found[i].mailbox == d->found[from].mailbox &&
           r->account_mailbox[i] == r->account_mailbox[from] && d->found[i].which.uid > d->found[i - 1].which.uid &&
           r->account_uid[i] > r->account_uid[i - 1];
}

static void result_note(const struct deleted *d, const Merlion__Result *r)
{
    unsigned n = d->n < r->n_account_status ? d->n : (unsigned)r->n_account_status;
    if (!trace_wants(d->call->host->services->trace) || r->n_account_uid < n || r->n_account_mailbox < n)
        return;
    for (unsigned from = 0, to; from < n; from = to) {
        for (to = from + 1; r->account_status[from] == 0 && to < n && goes_on(d, r, from, to);)
            to++;
        if (r->account_status[from] == 0)
            run_note(d, r, from, to);
    }
}

static void result_count(struct deleted *d, const Merlion__Result *r)
{
    for (unsigned i = 0; i < d->n && i < r->n_account_status; i++) {
        if (r->account_status[i] == 0) {
            row_count(d->found[i].row, d->found[i].size);
            d->came++;
            d->came_bytes += d->found[i].size;
        }
        d->full += r->account_status[i] == ERR_TOOBIG;
    }
}

static int step(struct deleted *d, const Merlion__Command *command, struct err_detail *why)
{
    const Merlion__Result *r;
    int rc = frame_propose(d->call->frame, command, 0, &r);
    if (rc)
        return err_set(why, rc, "%s", r && r->text && r->text[0] ? admin_refusal_text(r->text) : err_text(rc));
    result_count(d, r);
    result_note(d, r);
    d->n = 0;
    return 0;
}

static int mailbox_step(struct deleted *d, struct err_detail *why)
{
    COMMAND(Upkeep, upkeep, UPKEEP);
    op.keep = d->left;
    return step(d, &command, why);
}

static int undelete_step(struct deleted *d, struct err_detail *why)
{
    COMMAND(Undelete, undelete, UNDELETE);
    Merlion__Kept *list[STORE_STEP];
    for (unsigned i = 0; i < d->n; i++)
        list[i] = &d->found[i].which;
    op.account = d->account;
    op.kept = list;
    op.n_kept = d->n;
    op.mailbox = d->into;
    return step(d, &command, why);
}

/* False: the client has left. */
static bool progress_tell(struct deleted *d)
{
    int64_t now = clock_steady_ms();
    if (now - d->told_ms < TELL_MS)
        return true;
    d->told_ms = now;
    return admin_progress(d->call, json_pack("{s:s, s:I, s:I}", "what", "restoring deleted mail", "bodies",
                                             (json_int_t)d->came, "bytes", (json_int_t)d->came_bytes));
}

static int mail_walk(struct deleted *d, struct err_detail *why)
{
    const struct services *s = d->call->host->services;
    int rc = d->to ? admin_try_pieces(d->call, s->behind, 0, target_index, d) : 0;
    if (rc)
        return err_set(why, rc, "%s", err_text(rc));
    do {
        if (!progress_tell(d))
            return err_set(why, ERR_CANCELED, "stopped");
        rc = admin_try_pieces(d->call, s->compute, 0, look, d);
        rc = rc ? rc : d->status;
        if (rc)
            return err_set(why, rc, "%s", rc == ERR_NOTFOUND ? "no such user" : err_text(rc));
        if (d->left)
            rc = mailbox_step(d, why);
        else if (d->n)
            rc = undelete_step(d, why);
        else if (!d->mailbox_known)
            rc = err_set(why, ERR_NOTFOUND, "no such mailbox, and no deleted mail from a mailbox of that name");
    } while (rc == 0 && (!d->at_end || d->left));
    return rc;
}

/* ---- what is wanted ---- */

/* False: the call has failed. What is deleted from now on is not looked at, or a client that deletes it again would keep us here. */
static bool times_take(struct deleted *d)
{
    struct store_position p;
    store_position(d->call->host->services->store, &p);
    d->since_ms = INT64_MIN;
    d->until_ms = p.time_ms + 1;
    return admin_times(d->call, &d->since_ms, &d->until_ms);
}

ADMIN_COROUTINE(undelete)
{
    const bool is_list = deleted_is_list(c);
    json_object_set_new(admin_result(c), "folders", json_array());
    /* The folders come first: restoring a message would create its folder without the old subscription. */
    if (deleted_selects_mail(c) && !admin_arg_bool(&c->request, "discarded") &&
        !deleted_folders_restore(c, is_list || admin_arg_bool(&c->request, "dry_run")))
        return;
    uint64_t limit =
        admin_arg_given(&c->request, "limit") ? admin_arg_size(&c->request, "limit") : DELETED_LIST_DEFAULT;
    if (limit > LIST_MAX) {
        admin_fail(c, ERR_TOOBIG, NULL, "at most %d rows can be listed: filter by mailbox or time", LIST_MAX);
        return;
    }
    if (!deleted_selects_mail(c) && !deleted_selects_items(c)) {
        admin_fail(c, ERR_INVALID, NULL,
                   "options that select mail cannot be combined with those for calendars and contacts");
        return;
    }
    struct deleted d = {.call = c, .is_list = is_list, .limit = limit};
    if (!times_take(&d))
        return;
    d.dry_run = admin_arg_bool(&c->request, "dry_run");
    d.mailbox = admin_mailbox(admin_arg_string(&c->request, "mailbox"));
    d.mailbox_known = json_array_size(json_object_get(admin_result(c), "folders")) > 0;
    d.message = admin_arg_string(&c->request, "message");
    d.to = admin_mailbox(admin_arg_string(&c->request, "to"));
    const bool chooses = admin_arg_given(&c->request, "discarded");
    d.with_deleted = !admin_arg_bool(&c->request, "discarded");
    d.with_discarded = chooses ? !d.with_deleted : is_list || d.message;
    d.with_purged = is_list && !chooses;
    d.rows = admin_own(c, json_array());
    d.by_name = admin_own(c, json_object());
    d.told_ms = clock_steady_ms();
    admin_lower(admin_arg_string(&c->request, "user"), d.address);
    struct err_detail why = {};
    int rc = deleted_selects_mail(c) ? mail_walk(&d, &why) : 0;
    end(&d, rc, why.text);
    message_index_close(&d.target);
}

/* ---- how long it stays ---- */

static void user_set(struct admin_call *c, Merlion__UserSet *op)
{
    op->address = (char *)(uintptr_t)admin_arg_string(&c->request, "address");
    Merlion__Command command = COMMAND_OF(USER_SET, user_set, op);
    admin_propose(c, &command, "address", "see: mailctl user list");
}

static void user_hold(struct admin_call *c)
{
    Merlion__UserSet op = MERLION__USER_SET__INIT;
    op.has_held = op.held = true;
    user_set(c, &op);
}

static void user_release(struct admin_call *c)
{
    Merlion__UserSet op = MERLION__USER_SET__INIT;
    op.has_held = true;
    user_set(c, &op);
}

static void user_retention(struct admin_call *c)
{
    Merlion__UserSet op = MERLION__USER_SET__INIT;
    const char *days = admin_arg_string(&c->request, "days");
    uint64_t n = 0;
    op.has_keep_days = true;
    op.keep_as_all = strcmp(days, "default") == 0;
    if (!op.keep_as_all && slice_u64(slice_str(days), STORE_KEEP_MAX, &n)) {
        admin_fail(c, ERR_INVALID, NULL, "%s: expected a number of days up to %d, or \"default\"", days,
                   STORE_KEEP_MAX);
        return;
    }
    op.keep_days = (uint32_t)n;
    user_set(c, &op);
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

ADMIN_OPERATION(user_hold, 440, user_hold,
    .name = "user hold",
    .zones = ZONE_NEED_ONE,
    .summary = "Place a user on legal hold",
    .about = "Until `mailctl user release`, everything that is deleted from the account or moved out of it is "
             "retained, and so is mail that a filter discards or forwards without a copy. The user cannot be removed.\n\n"
             "The user notices nothing until the retained mail exceeds twice the quota. Saving and copying then fail "
             "as over quota, while inbound mail is still accepted. `mailctl user show` shows the retained amount.",
    .manual = "runbooks/undelete-and-legal-hold.md",
    .examples = "mailctl user hold ann@example.org\n",
    .args = {ADDRESS_ARG},
    .destroys = NOTHING,
    .done = "%s is on legal hold: all deleted mail is retained.\n",
    .route = {"PUT", "/users/{address}/legal-hold", "{" USER_FIELDS "}"},
    .access = {ADMINISTRATORS_ONLY})

ADMIN_OPERATION(user_release, 450, user_release,
    .name = "user release",
    .destroys = "the deleted mail that only the hold has retained",
    .preview = PREVIEW(hold_release),
    .summary = "Release a user from legal hold",
    .about = "Deleted mail that is past its retention period is purged now.",
    .manual = "runbooks/undelete-and-legal-hold.md",
    .examples = "mailctl user release ann@example.org\n",
    .args = {ADDRESS_ARG},
    .confirm = "Release the legal hold on %s and purge deleted mail that is past its retention period?",
    .done = "Released the legal hold on %s: deleted mail is purged after its retention period.\n",
    .route = {"DELETE", "/users/{address}/legal-hold", "{" USER_FIELDS "}"},
    .access = {.flags = RULE_SENSITIVE})

ADMIN_OPERATION(user_retention, 460, user_retention,
    .name = "user retention",
    .destroys = "the deleted mail that a shorter period no longer covers",
    .preview = PREVIEW(retention),
    .summary = "Set the retention period for a user's deleted mail",
    .about = "During this period, `mailctl undelete` can restore the mail. Users without their own period follow the "
             "setting `deleted.days`.\n\n"
             "The period also applies to mail that is already deleted: shortening it permanently purges older deleted "
             "mail at once, unless the user is under legal hold.",
    .manual = "runbooks/undelete-and-legal-hold.md",
    .examples = "mailctl user retention ann@example.org 90\nmailctl user retention ann@example.org default\n",
    .args = {ADDRESS_ARG,
             {"days", ADMIN_STRING, REQUIRED, .unit_s = 86400,
              .help = "a number of days (0: purge immediately), or \"default\" for the setting deleted.days"}},
    .columns = {{"address", "ADDRESS", ADMIN_TEXT}, {"days", "DAYS", ADMIN_TEXT}},
    .route = {"PUT", "/users/{address}/retention", "{" USER_FIELDS ", days}"},
    .access = {.flags = RULE_SENSITIVE})

#define MAILBOX_SELECTION {"mailbox", ADMIN_STRING, .help = "only this mailbox and its subfolders"}
#define DISCARDED {"discarded", ADMIN_BOOL, .help = "only mail that a filter or a block discarded, or that a legal hold retained although it never reached a mailbox"}
#define ITEM_SELECTION \
    {"only", ADMIN_STRING, .choices = "mail calendars contacts", .help = "only `mail`, `calendars` or `contacts`"}, \
    {"uid", ADMIN_STRING, .help = "only the event, task or contact with this UID"}

ADMIN_OPERATION(undelete, 1580, undelete,
    .name = "undelete",
    .barrier = BARRIER_REQUIRED,
    .fails_if = "booking_conflicts",
    .audit = AUDIT_FIRST,
    .summary = "Restore deleted mail, events, tasks and contacts",
    .about = "Each message returns to its original mailbox with its flags and date, and clients see it as new mail. A "
             "deleted mailbox is recreated with its subfolders, also the empty ones, and with their subscriptions.\n\n"
             "Mail that a filter discarded returns only with --discarded or --message. Purged mail returns only when its purge is undone.\n\n"
             "Calendars and contacts return too, unless --mailbox, --message, --discarded or --to is given. Nobody is invited again. "
             "A room's bookings whose time is taken are named instead, and the exit status is 1.\n\n"
             "Deleted mail is retained for 14 days by default (see the setting `deleted.days`, and `mailctl user "
             "retention`). Backups may have older mail: see `mailctl backup restore`.\n\n"
             "An interrupted or repeated run resumes where it stopped. Mail that `mailctl backup restore` has already "
             "restored is not added again, and --to skips messages that the target mailbox already has.",
    .manual = "runbooks/undelete-and-legal-hold.md",
    .examples = "mailctl undelete ann@example.org --since 2h\n"
                "mailctl undelete ann@example.org --mailbox Projects\n"
                "mailctl undelete ann@example.org --mailbox Projects --to Found\n"
                "mailctl undelete ann@example.org --message '<20261218.4711@example.com>'\n",
    .args = {{"user", ADMIN_STRING, REQUIRED, .idn = true, .help = "the user's email address"},
             MAILBOX_SELECTION,
             SINCE_UNTIL("messages deleted"),
             {"message", ADMIN_STRING, .help = "only the message with this Message-ID"},
             {"to", ADMIN_STRING, .help = "restore into this mailbox, with the subfolders of --mailbox below it (default: the original mailbox)"},
             {"dry_run", ADMIN_BOOL, .help = "show what would be restored, and change nothing"},
             DISCARDED,
             ITEM_SELECTION},
    .rows = "mail",
    .columns = {{"mailbox", "MAILBOX", ADMIN_TEXT},
                {"messages", "MESSAGES", ADMIN_NUMBER},
                {"size", "SIZE", ADMIN_BYTES}},
    .destroys = NOTHING,
    .route = {"POST", "/users/{user}/deleted-mail/restore",
              "{mail:[{mailbox, messages:int, size:int}], folders:[string], item_count:int, booking_conflicts:int}"},
    .access = {.roles = DOMAIN_ADMIN | HELPDESK | USER, BY_USER, .free = "mailbox since until message to dry_run discarded only uid"})

ADMIN_OPERATION(undelete_list, 1590, undelete,
    .name = "undelete list",
    .barrier = BARRIER_REQUIRED,
    .audit = AUDIT_FIRST,
    .zones = ZONE_NEED_NONE,
    .summary = "List deleted mail, events, tasks and contacts that can be restored",
    .about = "The most recently deleted message is listed first. REASON is `deleted`, `purged`, or why the message was discarded: `filter` "
             "(the user's), `blocked`, `policy` (an administrator's script, or a restricted list), and under legal hold `forwarded` or `bounced`.",
    .manual = "runbooks/undelete-and-legal-hold.md",
    .examples =
        "mailctl undelete list ann@example.org\nmailctl undelete list ann@example.org --mailbox INBOX --since 1d\n",
    .args = {{"user", ADMIN_STRING, REQUIRED, .idn = true, .help = "the user's email address"},
             MAILBOX_SELECTION,
             SINCE_UNTIL("messages deleted"),
             {"message", ADMIN_STRING, .help = "only the message with this Message-ID"},
             {"limit", ADMIN_COUNT, .help = "maximum number of rows (default 100, at most 2000)"},
             DISCARDED,
             ITEM_SELECTION},
    .rows = "mail",
    .columns = {{"deleted_ms", "DELETED", ADMIN_TIME},
                {"reason", "REASON", ADMIN_TEXT},
                {"mailbox", "MAILBOX", ADMIN_TEXT},
                {"size", "SIZE", ADMIN_BYTES},
                {"received_ms", "RECEIVED", ADMIN_TIME},
                {"from", "FROM", ADMIN_TEXT},
                {"subject", "SUBJECT", ADMIN_TEXT}},
    .destroys = NOTHING,
    .route = {"GET", "/users/{user}/deleted-mail",
              "{mail:[{deleted_ms:int, reason, " MESSAGE_FIELDS "}], shown:int, matched:int, folders:[string], "
              "items:[{deleted_ms:int, kind, collection, uid, title}], item_count:int}"},
    .access = {.roles = DOMAIN_ADMIN | USER, BY_USER, .free = "mailbox since until message limit discarded only uid"})
