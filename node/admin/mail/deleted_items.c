/* Lists and undeletes events, tasks and contacts (deleted_items.h). The walk goes from the newest deletion back, so an item returns in
 * its last version. What has returned is no longer kept, so a repeated call resumes. Main loop. */
#include "node/admin/mail/deleted_items.h"

#include "node/admin/common/mail.h"
#include "node/admin/common/moment.h"
#include "node/admin/steps.h"
#include "node/core/runtime/frame.h"
#include "node/groupware/calendar/booking.h"
#include "node/groupware/scheduling/scheduling.h"
#include "protocol/ical/tree.h"
#include "store/dav_kept.h"
#include "store/dav_restore.h"
#include "store/meetings.h"

enum { TITLE_MAX = 100, TITLE_SEARCH_BYTES = 64 * 1024 };

struct walk {
    struct admin_call *call;
    struct store_view *view;
    uint64_t account, limit;
    int64_t since_ms, until_ms;
    bool is_list, is_paused, has_selected;
    int status;
    struct dav_kept after;   /* the last entry that is done */
    struct dav_kept removed; /* the last collection that was passed */
    struct buf properties;   /* of that */
    struct buf bytes;
    uint64_t matched;
    json_t *rows;
    json_t *conflicts; /* keys: the UIDs of bookings whose time is taken */

    struct arena arena; /* these four: one step */
    Merlion__Command *command;
    Merlion__DavChange *booking; /* in a room; the only change of the command */
    unsigned looks;
};

/* ---- the selection ---- */

static bool only_allows(const struct admin_call *c, const char *kind)
{
    const char *only = admin_arg_string(&c->request, "only");
    return !only || strcmp(only, kind) == 0;
}

bool deleted_is_list(const struct admin_call *c)
{
    return strcmp(c->request.verb->name, "undelete list") == 0;
}

bool deleted_selects_mail(const struct admin_call *c)
{
    return only_allows(c, "mail") && !admin_arg_string(&c->request, "uid");
}

bool deleted_selects_items(const struct admin_call *c)
{
    const struct admin_request *r = &c->request;
    return (only_allows(c, "calendars") || only_allows(c, "contacts")) && !admin_arg_string(r, "mailbox") &&
           !admin_arg_string(r, "message") && !admin_arg_string(r, "to") && !admin_arg_bool(r, "discarded");
}

static bool is_selected(const struct walk *w, const struct dav_kept *k)
{
    const char *uid = admin_arg_string(&w->call->request, "uid");
    /* An event that was reported as phishing returns only if it is named. */
    if (k->item.flags & (uid || w->is_list ? DAV_ITEM_PURGED : DAV_ITEM_WITHDRAWN))
        return false;
    return k->deleted_ms < w->until_ms && !k->is_replaced && (!uid || slice_eq(k->item.uid, slice_str(uid))) &&
           only_allows(w->call, k->from.kind == DAV_KIND_ADDRESSBOOK ? "contacts" : "calendars");
}

/* ---- one entry ---- */

static struct slice bytes_read(struct walk *w, const struct dav_item *item)
{
    buf_clear(&w->bytes);
    w->status = store_dav_item_read(w->view, item, &w->bytes);
    return buf_slice(&w->bytes);
}

static struct slice title_of(struct walk *w, const struct dav_item *item)
{
    if (item->flags & DAV_ITEM_PRIVATE)
        return SLICE_LITERAL("(private)");
    struct slice text = arena_copy(&w->arena, slice_first(bytes_read(w, item), TITLE_SEARCH_BYTES));
    const struct ical_node *top = ical_component(ical_parse(&w->arena, text), NULL);
    const struct ical_node *title =
        item->component == DAV_VCARD ? ical_property(top, "FN") : ical_property(ical_entry_next(top, NULL), "SUMMARY");
    return slice_first(ical_text(title), TITLE_MAX);
}

static void entry_list(struct walk *w, const struct dav_kept *k)
{
    if (k->item.name.n == 0 || w->matched++ >= w->limit)
        return;
    const char *kind = k->item.component == DAV_VCARD ? "contact" : k->item.component == DAV_VTODO ? "task" : "event";
    json_t *title = admin_text(title_of(w, &k->item));
    json_t *uid = admin_text(k->item.uid);
    admin_note(admin_result(w->call),
               json_sprintf("Deleted %s: %s (UID %s)", kind, json_string_value(title), json_string_value(uid)));
    json_array_append_new(w->rows,
                          json_pack("{s:I, s:s, s:o, s:o, s:o}", "deleted_ms", (json_int_t)k->deleted_ms, "kind", kind,
                                    "collection", admin_text(k->from.name), "uid", uid, "title", title));
}

static void consumes(Merlion__DavChange *change, const struct dav_kept *k)
{
    change->kept_ms = k->deleted_ms;
    change->kept_version = k->item.version;
}

static void collection_restore(struct walk *w, const struct dav_collection *c)
{
    bool is_known = w->removed.from.id == c->id;
    struct slice properties = is_known ? buf_slice(&w->properties) : SLICE_LITERAL("");
    Merlion__DavChange *change = dav_restore_collection(&w->arena, w->command->dav_write, c, properties);
    if (is_known)
        consumes(change, &w->removed);
}

static bool step_has(const Merlion__DavWrite *step, const struct dav_item *item)
{
    for (size_t i = 0; i < step->n_changes; i++)
        if (slice_eq(item->uid, slice_make(step->changes[i]->item->uid.data, step->changes[i]->item->uid.len)))
            return true;
    return false;
}

/* False: the entry has to wait for this step's command. */
static bool entry_restore(struct walk *w, const struct dav_kept *k)
{
    struct dav_collection to;
    bool is_dry = admin_arg_bool(&w->call->request, "dry_run");
    bool is_original = store_dav_collection_get(w->view, w->account, k->from.id, &to) == 0;
    bool exists = is_original || store_dav_collection_find(w->view, w->account, k->from.kind, k->from.name, &to) == 0;
    if (!exists && !is_dry) {
        collection_restore(w, &k->from);
        return false;
    }
    if (k->item.name.n == 0 || (exists && dav_restore_is_present(w->view, &to, &k->item, is_original)))
        return true;
    bool books_room = exists && dav_restore_books_room(w->view, w->account, to.id);
    if (books_room && json_object_getn(w->conflicts, (const char *)k->item.uid.p, k->item.uid.n))
        return true;
    if (step_has(w->command->dav_write, &k->item) || (books_room && w->command->dav_write->n_changes))
        return false;
    if (!is_dry || books_room)
        consumes(dav_restore_item(w->view, &w->arena, w->command->dav_write, &to, k->item, bytes_read(w, &k->item)), k);
    w->booking = books_room ? w->command->dav_write->changes[0] : NULL;
    w->matched++;
    return true;
}

static bool entry_visit(void *arg, const struct dav_kept *k)
{
    struct walk *w = arg;
    if (k->deleted_ms < w->since_ms)
        return false;
    if (k->item.name.n == 0) {
        w->removed = *k;
        buf_set(&w->properties, k->properties);
    }
    w->has_selected |= is_selected(w, k);
    if (w->is_list && is_selected(w, k))
        entry_list(w, k);
    bool is_done = w->is_list || !is_selected(w, k) || entry_restore(w, k);
    if (is_done)
        w->after = *k;
    w->is_paused =
        !is_done || w->booking || w->status || ++w->looks == DAV_CHANGES_MAX || w->arena.total >= DAV_RESTORE_BYTES;
    return !w->is_paused;
}

/* ---- steps ---- */

struct booking_job {
    const struct walk *walk;
    int status;
    bool is_taken;
};

static void booking_work(void *arg)
{
    struct booking_job *j = arg;
    j->status = booking_check(j->walk->call->host->services, j->walk->booking, &j->is_taken);
}

/* Takes the booking out of the command if it is not to be stored. */
static int booking_filter(struct walk *w)
{
    struct admin_call *c = w->call;
    struct booking_job j = {.walk = w, .status = ERR_CANCELED};
    store_view_close(&c->view);
    (void)frame_work(c->frame, c->host->services->behind, 1, booking_work, &j);
    if (j.is_taken || admin_arg_bool(&c->request, "dry_run"))
        w->command->dav_write->n_changes = 0;
    if (j.status || !j.is_taken)
        return j.status;
    const ProtobufCBinaryData *uid = &w->booking->item->uid;
    w->matched--;
    json_object_setn_new_nocheck(w->conflicts, (const char *)uid->data, uid->len, json_true());
    if (json_object_size(w->conflicts) <= DELETED_LIST_DEFAULT)
        admin_note(admin_result(c), json_sprintf("Not restored, because " BOOKING_CONFLICT ": UID %.*s", (int)uid->len,
                                                 (const char *)uid->data));
    return 0;
}

static void reviews_wait(void *services)
{
    scheduling_reviews_wait(services);
}

/* False: the call has failed. */
static bool step_run(struct walk *w)
{
    struct admin_outcome outcome = {0};
    Merlion__Upkeep upkeep = MERLION__UPKEEP__INIT;
    uint64_t before = w->matched;
    w->view = admin_view(w->call);
    if (!w->view)
        return false;
    arena_reset(&w->arena);
    w->command = dav_command_new(&w->arena, 0);
    w->looks = 0;
    w->booking = NULL;
    bool is_pending = w->is_paused = store_dav_kept_pending(w->view, w->account);
    if (is_pending) {
        w->command->op_case = MERLION__COMMAND__OP_UPKEEP;
        w->command->upkeep = &upkeep;
    } else {
        store_dav_kept_each(w->view, w->account, &w->after, entry_visit, w);
    }
    bool has_meetings = !is_pending && meetings_review_add(&w->arena, w->command, false);
    int rc = w->status == 0 && w->booking ? booking_filter(w) : w->status;
    if (rc == 0 && (is_pending || w->command->dav_write->n_changes))
        rc = admin_try(w->call, w->command, &outcome);
    else if (rc == 0 && w->is_paused)
        rc = admin_sleep(w->call, 1);
    if (rc == 0 && has_meetings)
        (void)frame_work(w->call->frame, w->call->host->services->behind, 1, reviews_wait, w->call->host->services);
    if (rc)
        admin_fail(w->call, rc,
                   rc == ERR_QUOTA ? "raise the quota (mailctl user quota), then run the command again to resume"
                                   : "run the command again to resume",
                   "%s; events, tasks and contacts before the error: %llu",
                   outcome.why.text[0] ? outcome.why.text : err_text(rc), (unsigned long long)before);
    return rc == 0;
}

static void result_send(const struct walk *w)
{
    struct admin_call *c = w->call;
    const char *what = w->is_list                               ? "retained"
                       : admin_arg_bool(&c->request, "dry_run") ? "that would be restored"
                                                                : "restored, without sending invitations";
    if (w->matched || !deleted_selects_mail(c))
        admin_note(admin_result(c),
                   json_sprintf("Events, tasks and contacts %s: %llu", what, (unsigned long long)w->matched));
    json_int_t conflicts = (json_int_t)json_object_size(w->conflicts);
    if (conflicts)
        admin_note(admin_result(c), json_sprintf("Room bookings that were not restored: %lld", conflicts));
    json_object_set_new(admin_result(c), "item_count", json_integer((json_int_t)w->matched));
    if (w->is_list)
        json_object_set(admin_result(c), "items", w->rows);
    else
        json_object_set_new(admin_result(c), "booking_conflicts", json_integer(conflicts));
    admin_ok(c, json_incref(admin_result(c)));
}

void deleted_items_answer(struct admin_call *c)
{
    const bool is_list = deleted_is_list(c);
    struct store_account a;
    struct walk w = {c, .since_ms = INT64_MIN, .until_ms = INT64_MAX, .is_list = is_list,
                     .after.deleted_ms = INT64_MAX};
    if (!admin_times(c, &w.since_ms, &w.until_ms) || !admin_account_view(c, "user", &a))
        return;
    w.account = a.id;
    w.limit = admin_arg_given(&c->request, "limit") ? admin_arg_size(&c->request, "limit") : DELETED_LIST_DEFAULT;
    w.rows = admin_own(c, json_array());
    w.conflicts = admin_own(c, json_object());
    bool is_well = true;
    for (w.is_paused = deleted_selects_items(c); is_well && w.is_paused;)
        is_well = step_run(&w);
    if (is_well && !is_list && !w.has_selected && admin_arg_given(&c->request, "uid"))
        admin_fail(c, ERR_NOTFOUND, "see: mailctl undelete list; a purged event returns only when its purge is undone",
                   "no deleted event, task or contact with that UID can be restored");
    else if (is_well)
        result_send(&w);
    arena_close(&w.arena);
    buf_close(&w.properties);
    buf_close(&w.bytes);
}
