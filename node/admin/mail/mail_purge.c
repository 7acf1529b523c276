/* mailctl mail purge, its reverse, mailctl undelete matching, and mailctl expire run. Main loop.
 *
 *   scan step (low-priority pool) ──► one Expunge or Undelete for each mailbox with hits ──► results
 *        ▲                                  │
 *        └── while few messages wait ◄──────┘
 *
 * The calendars change before the mail does. What is done no longer matches, so running the command again resumes it.
 *
 * A purge marks the retained mail with its id: what it removes, and matching mail that was deleted before. Only its undo restores the
 * first and unmarks the second. Before format 8 there are no marks, and the undo command repeats the criteria and names the range of
 * log indexes in which the purge ran: the MODSEQ of each retained message tells the index that deleted it. */
#include "base/clock.h"
#include "base/json.h"
#include "node/admin/common/commands.h"
#include "node/admin/dry_run.h"
#include "node/identity/access/access.h"
#include "node/admin/common/moment.h"
#include "node/admin/mail/invitations.h"
#include "node/admin/mail/mail_tools.h"
#include "node/admin/mail/purge_list.h"
#include "node/admin/refusal.h"
#include "node/core/runtime/proposal.h"
#include "node/core/trace/trace.h"
#include "protocol/admin/result.h"
#include "store/modseq.h"
#include "store/safe_defaults.h"

enum {
    IN_FLIGHT_MAX = STORE_STEP, /* messages in unanswered commands, above which the scan waits */
    COMMIT_WAIT_MS = 60 * 1000, /* outlasts an election */
    COMMAND_MESSAGES_MAX = 100, /* as many UIDs as fit into a trace record */
    RETAINED_OVERHEAD = 1024,   /* bytes that a retained message counts besides its size (store/apply/kept.c) */
    EVENTS_STEP_MS = 100,
    USERS_NAMED_MAX = 100,
    USERS_IN_NOTE_MAX = 5,
};

enum purge_kind { PURGE_MATCHING, PURGE_UNDO, PURGE_EXPIRED };
static const char *const outcomes[] = {
    [PURGE_MATCHING] = "purged", [PURGE_UNDO] = "restored", [PURGE_EXPIRED] = "expired"};

/* Users whom a note is about. */
struct user_group {
    json_t *named; /* the first USERS_NAMED_MAX */
    uint64_t count, last_account;
};

struct purge {
    struct admin_call *call;
    struct compute_job job;
    enum purge_kind kind;
    struct mail_scan scan;
    bool dry_run, is_scanning, with_events;
    struct invitations invitations;
    unsigned hits_left; /* of the scan's step, whose events are still to be changed */
    int scan_status, status;
    struct err_detail error;
    unsigned in_flight;
    int64_t reported_ms;

    uint64_t id;     /* of this purge, or the one that is undone; 0: it has no marks */
    json_t *record;  /* in the list of purges (purge_list.h); NULL: none yet, or it needs no further change */
    bool was_listed; /* at the end */
    bool may_remain; /* after an undo, in the accounts of removed users */
    struct proposal recording;
    uint64_t longest_account; /* of the hits, the one that retains them longest */
    int longest_days;

    uint64_t first_index, last_index; /* of its commands, with the offset of store/modseq.h; last_index 0: none yet */
    uint64_t first_entry, last_entry; /* the same without the offset */
    bool is_uncertain;                /* a command timed out, and may still be applied */
    struct mail_position previous;    /* hit */
    uint64_t user_bytes;              /* for an undo: what that account would use afterwards */
    uint64_t retained_weight;         /* of that hit's account, with its hits so far */
    uint64_t matched, bytes, mailboxes, users, changed;
    uint64_t already_deleted; /* hits that the purge has not taken out of a mailbox */
    struct user_group held, unretained, over_bound, full;
};

/* One replicated command: messages of one mailbox, by ascending UID. */
struct change {
    struct proposal proposal;
    struct purge *purge;
    char *address;
    unsigned n;
    struct mail_position at[];
};

static void purge_continue(struct purge *p);

static void group_add(struct user_group *g, uint64_t account, struct slice address)
{
    if (g->last_account == account)
        return;
    g->last_account = account;
    if (g->count++ < USERS_NAMED_MAX)
        json_array_append_new(g->named, admin_text(address));
}

/* ---- commands ---- */

static proposal_callback change_done;

static void command_propose(struct change *c, const Merlion__Command *command)
{
    const struct admin_host *host = c->purge->call->host;
    proposal_send(&c->proposal, host->services->replication, &host->loop->queue, command,
                  clock_steady_ms() + COMMIT_WAIT_MS, change_done);
}

static void expunge_propose(struct change *c, uint32_t first_uid)
{
    COMMAND(Expunge, expunge, EXPUNGE);
    Merlion__UidRange ranges[COMMAND_MESSAGES_MAX], *list[COMMAND_MESSAGES_MAX];
    for (unsigned i = 0; i < c->n; i++) {
        if (c->at[i].uid < first_uid)
            continue;
        merlion__uid_range__init(&ranges[i]);
        ranges[i].first = ranges[i].last = c->at[i].uid;
        list[op.n_uids++] = &ranges[i];
    }
    op.mailbox = c->at[0].mailbox;
    op.uids = list;
    op.even_undeleted = true;
    op.purge = c->purge->id;
    command_propose(c, &command);
}

static void undelete_propose(struct change *c)
{
    COMMAND(Undelete, undelete, UNDELETE);
    Merlion__Kept kept[COMMAND_MESSAGES_MAX], *list[COMMAND_MESSAGES_MAX];
    for (unsigned i = 0; i < c->n; i++) {
        merlion__kept__init(&kept[i]);
        kept[i].modseq = c->at[i].modseq;
        kept[i].uid = c->at[i].uid;
        list[i] = &kept[i];
    }
    op.account = c->at[0].account;
    op.kept = list;
    op.n_kept = c->n;
    op.purge = c->purge->id;
    op.mark = c->purge->kind == PURGE_MATCHING;
    command_propose(c, &command);
}

static void change_begin(struct purge *p, const struct mail_hit *hits, unsigned n)
{
    struct change *c = mem_zalloc(sizeof *c + n * sizeof c->at[0]);
    c->purge = p;
    c->address = mem_strndup(hits[0].account.address);
    c->n = n;
    for (unsigned i = 0; i < n; i++)
        c->at[i] = hits[i].at;
    p->in_flight += n;
    if (c->at[0].modseq)
        undelete_propose(c);
    else
        expunge_propose(c, 0);
}

/* For mailctl trace. target: the mailbox into which `before` was restored as `after`; 0: it was expunged. */
static void change_trace(const struct change *c, const struct uid_set *before, uint64_t target,
                         const struct uid_set *after)
{
    const struct admin_call *call = c->purge->call;
    struct note n;
    if (before->n == 0 || !call->client || !trace_wants(call->host->services->trace))
        return;
    note_begin(&n, NOTE_CHANGED);
    note_number(&n, NOTE_CHANGE, target ? CHANGE_UNDELETED : CHANGE_EXPUNGED);
    note_number(&n, NOTE_MAILBOX, c->at[0].mailbox);
    note_text(&n, NOTE_USER, slice_str(c->address));
    note_text(&n, NOTE_BY, slice_str(call->principal.name));
    note_uids(&n, NOTE_UIDS, before);
    if (target) {
        note_number(&n, NOTE_TARGET, target);
        note_uids(&n, NOTE_UIDS_TO, after);
    }
    trace_add(call->host->services->trace, &n);
}

static void result_count(struct change *c, const Merlion__Result *r)
{
    AUTO(uid_set) before = {}, after = {};
    uint64_t target = 0;
    for (size_t i = 0; i < r->n_uids; i++)
        uid_set_add(&before, r->uids[i]->first, r->uids[i]->last);
    for (size_t i = 0; i < c->n && i < r->n_account_status && i < r->n_account_uid && i < r->n_account_mailbox; i++) {
        if (r->account_status[i] == ERR_TOOBIG)
            group_add(&c->purge->full, c->at[0].account, slice_str(c->address));
        if (r->account_status[i] || r->account_uid[i] == 0) /* 0: only its mark has changed */
            continue;
        uid_set_add(&before, c->at[i].uid, c->at[i].uid);
        uid_set_add(&after, r->account_uid[i], r->account_uid[i]);
        target = r->account_mailbox[i];
    }
    c->purge->changed += uid_set_count(&before);
    change_trace(c, &before, target, &after);
}

static void purge_stop(struct purge *p, int status, const char *why)
{
    if (p->status == 0)
        p->status = err_set(&p->error, status, "%s", why && why[0] ? admin_refusal_text(why) : err_text(status));
}

static void change_done(struct proposal *proposal, int status, const Merlion__Result *r)
{
    struct change *c = container_of(proposal, struct change, proposal);
    struct purge *p = c->purge;
    uint32_t next_uid = r && r->status == 0 ? r->next : 0;
    p->is_uncertain |= proposal->propose.status == ERR_TIMEOUT;
    if (r && proposal->propose.modseq / ENTRY_COMMANDS_MAX > p->last_index) {
        p->last_index = proposal->propose.modseq / ENTRY_COMMANDS_MAX;
        p->last_entry = proposal->propose.index;
    }
    if (!r)
        purge_stop(p, status, NULL);
    else if (r->status == 0)
        result_count(c, r);
    else if (r->status == ERR_QUOTA || r->status == ERR_MESSAGES)
        group_add(&p->full, c->at[0].account, slice_str(c->address));
    else if (r->status != ERR_NOTFOUND) /* the mailbox or the user is gone, and the mail with it */
        purge_stop(p, r->status, r->text);
    if (next_uid && p->call->client) {
        expunge_propose(c, next_uid);
        return;
    }
    p->in_flight -= c->n;
    mem_free(c->address);
    mem_free(c);
    purge_continue(p);
}

/* ---- the list of purges ---- */

static void criteria_write(const struct purge *p, struct buf *out)
{
    const json_t *users = json_object_get(p->call->request.args, "user");
    mail_query_write(&p->scan.query, out);
    shell_option_write("--domain", p->scan.domain, out);
    for (size_t i = 0; i < json_array_size(users); i++)
        shell_option_write("--user", json_string_value(json_array_get(users, i)), out);
}

/* What `undelete matching --purge` takes. */
static json_t *id_json(const struct purge *p)
{
    unsigned long long id = p->id, first = p->first_index, last = p->last_index;
    return id                ? json_sprintf("%llu", id)
           : p->is_uncertain ? json_sprintf("%llu-", first)
                             : json_sprintf("%llu-%llu", first, last);
}

static void record_done(struct proposal *proposal, int status, const Merlion__Result *)
{
    struct purge *p = container_of(proposal, struct purge, recording);
    if (status)
        purge_stop(p, status, NULL);
    p->in_flight--;
    purge_continue(p);
}

static void record_propose(struct purge *p, const json_t *record)
{
    const struct admin_host *host = p->call->host;
    Merlion__Command command;
    purge_record_command(p->call, p->id, record, &command);
    p->in_flight++;
    proposal_send(&p->recording, host->services->replication, &host->loop->queue, &command,
                  clock_steady_ms() + COMMIT_WAIT_MS, record_done);
}

/* Before the first change of mail, so that a purge whose node dies is listed too. */
static void record_begin(struct purge *p)
{
    AUTO_BUF criteria = {};
    criteria_write(p, &criteria);
    p->record = purge_record_new(p->call, slice_trim(buf_slice(&criteria)));
    json_object_set_new(p->record, "purge", id_json(p));
    record_propose(p, p->record);
}

/* An undo with criteria, or by a principal that manages fewer users than the purge's, may have left some of it. */
static bool is_wholly_undone(const struct purge *p)
{
    const struct admin_call *c = p->call;
    bool is_narrowed = mail_query_has_criterion(&p->scan.query) || p->scan.query.mailbox || p->scan.domain ||
                       admin_arg_given(&c->request, "user") || admin_arg_given(&c->request, "deleted_since");
    bool reaches_all =
        c->principal.role == ROLE_ADMINISTRATOR || strcmp(c->principal.name, json_get_text(p->record, "who")) == 0;
    bool has_restored_all = p->changed && p->changed == json_get_u64(p->record, "messages");
    return (has_restored_all || (!is_narrowed && reaches_all)) && p->status == 0 && p->full.count == 0;
}

static void record_end(struct purge *p)
{
    p->was_listed = true;
    if (p->kind == PURGE_MATCHING) {
        json_object_update_new(p->record, json_pack("{s:I, s:I, s:I, s:I}", "messages", (json_int_t)p->changed, "users",
                                                    (json_int_t)p->users, "events", (json_int_t)p->invitations.events,
                                                    "account", (json_int_t)p->longest_account));
        record_propose(p, p->longest_days || p->already_deleted ? p->record : NULL);
    } else if (is_wholly_undone(p)) {
        p->may_remain =
            p->changed != json_get_u64(p->record, "messages") && purge_may_have_removed_users(p->call, p->record);
        if (!p->may_remain)
            record_propose(p, NULL);
    }
    json_decref(PTR_TAKE(p->record));
}

/* ---- the scan ---- */

static void step_run(struct compute_job *job)
{
    struct purge *p = container_of(job, struct purge, job);
    int64_t deadline_ms = clock_steady_ms() + EVENTS_STEP_MS;
    if (p->hits_left == 0) {
        p->scan_status = mail_scan_step(&p->scan);
        p->hits_left = p->with_events && !p->dry_run ? p->scan.hit_n : 0;
        for (unsigned i = 0; i < p->scan.hit_n && p->kind == PURGE_MATCHING; i++)
            p->invitations.messages += invitation_is(p->scan.hit[i].summary);
    }
    while (p->hits_left > 0 && p->scan_status == 0 && clock_steady_ms() < deadline_ms) {
        p->scan_status = invitations_apply(&p->invitations, &p->scan.hit[p->scan.hit_n - p->hits_left]);
        if (invitations_are_waiting(&p->invitations))
            return;
        p->hits_left--;
    }
}

static void hit_count(struct purge *p, const struct mail_hit *h)
{
    const struct store_account *a = &h->account;
    if ((a->held ? INT_MAX : a->keep_days) > p->longest_days) {
        p->longest_days = a->held ? INT_MAX : a->keep_days;
        p->longest_account = a->id;
    }
    if (p->kind == PURGE_UNDO ? p->id && h->retained.reason != KEPT_PURGED : h->at.modseq != 0) {
        p->already_deleted++;
        return;
    }
    if (a->id != p->previous.account) {
        p->users++;
        p->user_bytes = a->used_bytes;
        p->retained_weight =
            a->kept_bytes - a->discarded_bytes + (a->kept_messages - a->discarded_messages) * RETAINED_OVERHEAD;
    }
    p->mailboxes += h->at.mailbox != p->previous.mailbox;
    p->previous = h->at;
    p->matched++;
    p->bytes += h->size;
    p->retained_weight += h->size + RETAINED_OVERHEAD;
    if (p->kind == PURGE_UNDO && p->dry_run && a->quota_bytes && (p->user_bytes += h->size) > a->quota_bytes)
        group_add(&p->full, a->id, a->address);
    if (a->held && access_sees_hold(&p->call->principal, a->id))
        group_add(&p->held, a->id, a->address);
    else if (a->keep_days == 0)
        group_add(&p->unretained, a->id, a->address);
    else if (a->quota_bytes && p->retained_weight > a->quota_bytes)
        group_add(&p->over_bound, a->id, a->address);
}

static bool continues_change(const struct mail_position *last, const struct mail_position *next)
{
    return next->account == last->account && next->mailbox == last->mailbox && !next->modseq == !last->modseq &&
           next->uid > last->uid;
}

static void hits_change(struct purge *p)
{
    const struct mail_hit *hit = p->scan.hit;
    if (p->kind == PURGE_MATCHING && p->id && p->scan.hit_n && !p->record)
        record_begin(p);
    for (unsigned first = 0, end = 1; first < p->scan.hit_n; first = end++) {
        while (end < p->scan.hit_n && end - first < COMMAND_MESSAGES_MAX &&
               continues_change(&hit[end - 1].at, &hit[end].at))
            end++;
        if (p->id || p->kind == PURGE_UNDO || !hit[first].at.modseq)
            change_begin(p, hit + first, end - first);
    }
}

static void step_done(struct task *t)
{
    struct purge *p = container_of(t, struct purge, job.task);
    p->is_scanning = false;
    if (p->scan_status)
        purge_stop(p, p->scan_status, NULL);
    for (unsigned i = 0; i < p->scan.hit_n && p->hits_left == 0; i++)
        hit_count(p, &p->scan.hit[i]);
    if (!p->dry_run && p->status == 0 && p->call->client && p->hits_left == 0)
        hits_change(p);
    purge_continue(p);
}

/* ---- the result ---- */

static bool has_changed(const struct purge *p)
{
    return p->changed || (p->id && p->already_deleted && !p->dry_run);
}

static void undo_write(const struct purge *p, struct buf *out)
{
    json_auto_t *id = id_json(p);
    buf_printf(out, "mailctl undelete matching --purge %s", json_string_value(id));
    if (!p->id)
        criteria_write(p, out);
}

static void events_report(const struct purge *p, json_t *data)
{
    const unsigned long long invitations = p->invitations.messages, deleted = p->already_deleted;
    json_object_set_new(data, "already_deleted", json_integer((json_int_t)deleted));
    if (deleted)
        admin_note(data, json_sprintf("Matching messages that are already deleted: %llu. %s", deleted,
                                      p->id ? "They stay retained, but only an undo of the purge lets them be restored."
                                            : "They stay retained."));
    if (invitations > p->invitations.unreadable)
        admin_note(data, json_sprintf("Invitations and other calendar mail: %llu. Their events %s.",
                                      invitations - p->invitations.unreadable,
                                      p->with_events ? "are removed from the calendars, without an answer to the sender"
                                                     : "stay in the calendars, because the purge selects only by age"));
}

static void group_write(const struct user_group *g, struct buf *out)
{
    for (size_t i = 0; i < g->count && i < USERS_IN_NOTE_MAX; i++)
        buf_printf(out, "%s%s", i ? ", " : "", json_string_value(json_array_get(g->named, i)));
    if (g->count > USERS_IN_NOTE_MAX)
        buf_printf(out, " and %llu more", (unsigned long long)(g->count - USERS_IN_NOTE_MAX));
}

static void group_report(json_t *data, const char *key, const struct user_group *g, const char *text)
{
    AUTO_BUF note = {};
    json_object_set_new(data, key, json_pack("{s:I, s:O}", "count", (json_int_t)g->count, "users", g->named));
    buf_append_str(&note, text);
    group_write(g, &note);
    if (g->count)
        json_array_append_new(json_object_get(data, "notes"), admin_text(buf_slice(&note)));
}

static void purge_report(const struct purge *p, json_t *data)
{
    AUTO_BUF undo = {};
    json_object_set_new(data, "waiting_copies", json_integer((json_int_t)p->scan.waiting));
    group_report(data, "held", &p->held,
                 "On legal hold, so purged mail leaves their mailboxes but stays recoverable until the hold ends: ");
    group_report(data, "unretained", &p->unretained,
                 "Warning: the purge CANNOT BE UNDONE for these users, whose retention period is 0 days: ");
    group_report(data, "over_retention_limit", &p->over_bound,
                 "Warning: the purge MAY BE FINAL for these users. Their deleted mail exceeds their quota with it, so "
                 "the oldest is removed permanently, which may include this mail: ");
    events_report(p, data);
    undo_write(p, &undo);
    json_object_set_new(data, "purge", has_changed(p) ? id_json(p) : json_null());
    json_object_set_new(data, "undo", has_changed(p) ? admin_text(buf_slice(&undo)) : json_null());
    if (has_changed(p) && (p->unretained.count < p->users || p->already_deleted))
        admin_note(data, json_sprintf("To undo: %s", json_string_value(json_object_get(data, "undo"))));
}

static void succeed(const struct purge *p)
{
    json_t *notes = json_array();
    json_t *data = json_pack("{s:I, s:I, s:I, s:I, s:I, s:b, s:o}", "messages", (json_int_t)p->matched, "size",
                             (json_int_t)p->bytes, "mailboxes", (json_int_t)p->mailboxes, "users", (json_int_t)p->users,
                             outcomes[p->kind], (json_int_t)p->changed, "dry_run", p->dry_run, "notes", notes);
    mail_scan_gaps_report(&p->scan, data);
    if (p->may_remain)
        admin_note(data, json_string("The purge stays listed, because users who were removed since may have its mail. "
                                     "After mailctl user reinstate, undo it again."));
    if (p->scan.arrived)
        json_array_append_new(notes, json_string("Mail that was deleted before its domain moved here was skipped. If "
                                                 "the purge included such a domain, name it with --domain."));
    if (p->matched + p->already_deleted == 0 && p->kind == PURGE_UNDO && p->id && !p->was_listed && !p->dry_run)
        admin_incomplete(data, json_string("No matching mail of this purge is retained: the ID is wrong, the purge has "
                                           "been undone, or its time is over. See mailctl mail purge list."));
    else if (p->matched + p->already_deleted == 0)
        admin_note(data, json_string(
                             p->kind == PURGE_UNDO
                                 ? "No matching deleted mail is retained. For purged mail, see mailctl mail purge list."
                                 : "No message matches."));
    if (!p->dry_run && p->kind == PURGE_MATCHING && p->changed < p->matched)
        admin_incomplete(data, json_string("Some messages were moved or deleted during the purge. Run it again."));
    if (p->kind != PURGE_EXPIRED)
        invitations_report(&p->invitations, outcomes[p->kind], data);
    if (p->kind == PURGE_MATCHING)
        purge_report(p, data);
    if (p->status)
        admin_incomplete(data, json_sprintf("This would be refused for some users: %s", p->error.text));
    admin_ok(p->call, data);
}

static void fail(const struct purge *p)
{
    AUTO_BUF hint = {};
    buf_append_str(&hint, "run the command again to resume");
    if (p->kind == PURGE_MATCHING && (has_changed(p) || p->is_uncertain)) {
        buf_append_str(&hint, ". To undo this run: ");
        undo_write(p, &hint);
    }
    admin_fail(p->call, p->status, buf_terminate(&hint), "%s; messages %s before that: %llu", p->error.text,
               outcomes[p->kind], (unsigned long long)p->changed);
}

static void purge_free(struct purge *p)
{
    mail_scan_close(&p->scan);
    invitations_close(&p->invitations);
    json_decref(p->held.named);
    json_decref(p->unretained.named);
    json_decref(p->over_bound.named);
    json_decref(p->full.named);
    json_decref(p->record);
    mem_free(p);
}

static void purge_end(struct purge *p)
{
    if (p->status == 0 && p->full.count) {
        AUTO_BUF users = {};
        group_write(&p->full, &users);
        p->status = err_set(&p->error, ERR_QUOTA, "over quota, or the mailbox is full (see mailctl user quota): %.*s",
                            (int)buf_len(&users), (const char *)buf_slice(&users).p);
    }
    json_auto_t *id = id_json(p);
    if (p->changed)
        log_event(LOG_INFO, "matching mail changed", LOG_S("verb", p->call->request.verb->name),
                  LOG_U("messages", p->changed), LOG_U("first_index", p->first_entry),
                  LOG_U("last_index", p->last_entry), LOG_S("purge", json_string_value(id)));
    if (p->status && !(p->dry_run && p->status == ERR_QUOTA))
        fail(p);
    else
        succeed(p);
    purge_free(p);
}

static void purge_continue(struct purge *p)
{
    if (!p->call->client) /* also at shutdown, when the pool and replication are gone */
        purge_stop(p, ERR_CANCELED, NULL);
    if (p->is_scanning)
        return;
    mail_scan_progress(p->call, &p->scan, "messages examined", &p->reported_ms);
    if (p->status == 0 && p->hits_left > 0) {
        p->is_scanning = true;
        body_range_submit(&p->invitations.range, p->scan.services, &p->job);
    } else if (p->status == 0 && !p->scan.done && p->in_flight < IN_FLIGHT_MAX) {
        p->is_scanning = true;
        mail_scan_submit(&p->scan, &p->job);
    } else if (p->in_flight == 0) {
        if (p->record && p->call->client)
            record_end(p);
        if (p->in_flight == 0)
            purge_end(p);
    }
}

/* ---- arguments ---- */

/* "FIRST-LAST", or "FIRST-" from a purge that does not know its end. */
static bool purge_range_parse(struct slice text, struct retained_range *r)
{
    size_t dash = slice_find(text, '-');
    struct slice last = slice_from(text, dash + 1);
    uint64_t max = INT64_MAX / ENTRY_COMMANDS_MAX;
    return dash < text.n && slice_u64(slice_first(text, dash), max, &r->first_index) == 0 &&
           (last.n == 0 || (slice_u64(last, max, &r->last_index) == 0 && r->first_index <= r->last_index));
}

/* Mail that is deleted from now on is left alone, or a client that deletes it again would keep the scan going. */
static bool range_take(struct purge *p, struct store_view *v)
{
    struct admin_call *c = p->call;
    const char *id = admin_arg_string(&c->request, "purge");
    p->scan.range.last_index = p->first_index - 1;
    if (id && slice_u64(slice_str(id), INT64_MAX, &p->id) == 0 && p->id) {
        p->scan.purge = p->id;
        p->record = p->dry_run ? NULL : purge_record_get(v, p->id);
        return admin_time(c, "deleted_since", &p->scan.range.since_ms);
    }
    /* The MODSEQs of one domain are unambiguous, wherever it has been. */
    p->scan.range.only_deleted_here =
        id && !admin_arg_given(&c->request, "domain") && !admin_arg_given(&c->request, "user");
    if (!id && !admin_arg_given(&c->request, "deleted_since"))
        return admin_refuse(c, ERR_INVALID, "see: mailctl undelete matching --help",
                            "specify --purge or --deleted-since");
    if (id && !purge_range_parse(slice_str(id), &p->scan.range))
        return admin_refuse(c, ERR_INVALID, "see: mailctl mail purge list", "--purge: %s is not the ID of a purge", id);
    return admin_time(c, "deleted_since", &p->scan.range.since_ms);
}

static bool criterion_check(struct purge *p)
{
    if (p->scan.purge || mail_query_has_criterion(&p->scan.query))
        return true;
    return admin_refuse(p->call, ERR_INVALID,
                        "specify at least one of --from, --message-id, --subject, --text, --since, --until",
                        "no criterion is given, so all mail would match");
}

/* A purge by age alone is housekeeping: it leaves the calendars and the deleted mail alone. */
static void reach_set(struct purge *p, struct store_view *v)
{
    bool is_by_content = p->kind == PURGE_MATCHING && mail_query_names_content(&p->scan.query);
    if (p->kind == PURGE_MATCHING && store_view_format(v) >= STORE_FORMAT_SAFE_DEFAULTS)
        p->id = purge_id_new(p->call);
    else if (p->kind == PURGE_MATCHING)
        p->scan.range.last_index = p->first_index - 1; /* no mark tells its own deletions */
    p->scan.matches_waiting = p->kind == PURGE_MATCHING;
    p->scan.source = p->kind == PURGE_UNDO ? MAIL_RESTORABLE : is_by_content ? MAIL_ALSO_DELETED : MAIL_IN_MAILBOXES;
    p->with_events = is_by_content || admin_arg_given(&p->call->request, "purge");
    p->invitations =
        (struct invitations){.services = p->scan.services, .is_undo = p->kind == PURGE_UNDO, .is_purge = p->id != 0};
}

static void begin(struct admin_call *c, enum purge_kind kind)
{
    struct store_view *v = admin_view(c);
    if (!v)
        return;
    struct purge *p = mem_zalloc(sizeof *p);
    p->first_entry = store_view_index(v) + 1;
    p->first_index = store_modseq_at(v, p->first_entry) / ENTRY_COMMANDS_MAX;
    p->call = c;
    p->kind = kind;
    p->scan.expiry_ms = kind == PURGE_EXPIRED ? replication_trusted_ms(c->host->services->replication) : 0;
    p->dry_run = admin_arg_bool(&c->request, "dry_run");
    p->reported_ms = clock_steady_ms();
    p->held.named = json_array();
    p->unretained.named = json_array();
    p->over_bound.named = json_array();
    p->full.named = json_array();
    p->job = (struct compute_job){.task.run = step_done, .home = &c->host->loop->queue, .work = step_run};
    if (!mail_scan_from_call(c, &p->scan) || (kind == PURGE_UNDO && !range_take(p, v)) ||
        (kind != PURGE_EXPIRED && !criterion_check(p)) || admin_dry_run_ends(c)) {
        purge_free(p);
        return;
    }
    reach_set(p, v);
    purge_continue(p);
}

static void mail_purge(struct admin_call *c)
{
    begin(c, PURGE_MATCHING);
}

static void undelete_matching(struct admin_call *c)
{
    begin(c, PURGE_UNDO);
}

static void expire_run(struct admin_call *c)
{
    begin(c, PURGE_EXPIRED);
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

#define MAIL_TOTALS \
    {"messages", "MATCHING MESSAGES", ADMIN_NUMBER}, {"size", "SIZE", ADMIN_BYTES}, \
        {"users", "USERS", ADMIN_NUMBER}
#define MATCHED_FIELDS "messages:int, size:int, mailboxes:int, users:int, dry_run:bool"
#define USER_GROUP_RESULT "{count:int, users:[string]}"

ADMIN_OPERATION(mail_purge, 1530, mail_purge,
    .name = "mail purge",
    .barrier = BARRIER_REQUIRED,
    .audit = AUDIT_FIRST,
    .summary = "Remove matching messages from all or some accounts",
    .about = "Removes from the mailboxes what `mailctl mail search` finds with the same criteria. It needs at least one besides --user, "
             "--domain and --mailbox. It shows how many messages match and asks for confirmation, unless --yes is given.\n\n"
             "The events of matching invitations leave the calendars, also for users who have already deleted the message. The "
             "sender gets no answer. A purge that selects only by age leaves the calendars alone.\n\n"
             "Purged mail is retained like other deleted mail, but only the `mailctl undelete matching` command in the output "
             "restores it; see also `mailctl mail purge list`. The output warns about users for whom the purge is final, and names "
             "those on legal hold, whose mail stays recoverable.\n\n"
             "If the command is interrupted, run it again on any node.",
    .manual = "guide/find-and-export-mail.md",
    .examples = "mailctl mail purge --from billing@example.net --subject 'Your invoice' --preview\n"
                "mailctl mail purge --text payroll-update.example --since 2d\n"
                "mailctl mail purge --message-id '<20261218.4711@example.net>' --yes\n",
    .args = {MAIL_CRITERIA, ALL_LINKS,
             {"dry_run", ADMIN_BOOL, .help = "show the count and the warnings, and change nothing"}},
    .columns = {MAIL_TOTALS, {"mailboxes", "MAILBOXES", ADMIN_NUMBER}, {"purged", "PURGED", ADMIN_NUMBER}},
    .destroys = "the matching messages and their events",
    .undo = "undelete matching",
    .confirm = "Purge the matching messages?",
    .unasked = "dry_run",
    .route = {"POST", "/mail/purge",
              "{" MATCHED_FIELDS ", purged:int, already_deleted:int, events:int, unreadable_invitations:int, held:" USER_GROUP_RESULT ", unretained:" USER_GROUP_RESULT ", over_retention_limit:" USER_GROUP_RESULT ", "
              "waiting_copies:int, purge:string|null, undo:string|null}"},
    .access = {.roles = DOMAIN_ADMIN, .flags = RULE_FILTERED | RULE_SENSITIVE, BY_USER_OR_DOMAIN,
               .free = MAIL_CRITERIA_NAMES " all_links dry_run"})

ADMIN_OPERATION(expire_run, 1570, expire_run,
    .name = "expire run",
    .barrier = BARRIER_REQUIRED,
    .audit = AUDIT_FIRST,
    .destroys = "the mail that is older than its rule allows",
    .undo = "undelete",
    .preview = PREVIEW(expiry_run),
    .summary = "Apply the expiry rules now",
    .about = "The leader does this once an hour.",
    .manual = "guide/users-and-quotas.md",
    .examples = "mailctl expire run --preview\nmailctl expire run --user ann@example.org\n",
    .args = {{"user", ADMIN_LIST, .idn = true, .help = "only this user's mail; may be repeated (default: all users)"},
             {"domain", ADMIN_STRING, .help = "only the mail of this domain's users"},
             {"dry_run", ADMIN_BOOL, .help = "count all that would expire, and change nothing"},
             {"step", ADMIN_STRING, .inner = true, .choices = "timer", .help = "set by the node's hourly run"}},
    .columns = {MAIL_TOTALS, {"mailboxes", "MAILBOXES", ADMIN_NUMBER}, {"expired", "EXPIRED", ADMIN_NUMBER}},
    .route = {"POST", "/mail/expire", "{" MATCHED_FIELDS ", expired:int}"},
    .access = {.flags = RULE_SENSITIVE})

ADMIN_OPERATION(undelete_matching, 1600, undelete_matching,
    .name = "undelete matching",
    .barrier = BARRIER_REQUIRED,
    .audit = AUDIT_FIRST,
    .summary = "Undo a purge, or restore matching deleted mail of many users",
    .about = "--purge restores the mail and the events that a purge has removed, but not what users had deleted themselves. Criteria "
             "limit it to a part of the purge. --deleted-since needs a criterion, and leaves out purged and discarded mail.\n\n"
             "Messages return as with `mailctl undelete`. Users who are over quota are named, and the others are "
             "restored. An interrupted or repeated run resumes where it stopped.",
    .manual = "guide/find-and-export-mail.md",
    .examples = "mailctl undelete matching --purge 460671234567890\n"
                "mailctl undelete matching --deleted-since 2h --subject 'Your invoice' --preview\n",
    .args = {{"purge", ADMIN_STRING, .help = "undo the purge with this ID, from its output or from `mailctl mail purge list`"},
             {"deleted_since", ADMIN_STRING, .time = true, .help = "only mail deleted since this time, in the format of --since"},
             MAIL_CRITERIA,
             ALL_LINKS,
             {"dry_run", ADMIN_BOOL, .help = "show how much would be restored, and change nothing"}},
    .columns = {MAIL_TOTALS, {"restored", "RESTORED", ADMIN_NUMBER}},
    .destroys = NOTHING,
    .route = {"POST", "/mail/undelete", "{" MATCHED_FIELDS ", restored:int, events:int, unreadable_invitations:int}"},
    .access = {.roles = DOMAIN_ADMIN, .flags = RULE_FILTERED, BY_USER_OR_DOMAIN,
               .free = MAIL_CRITERIA_NAMES " all_links purge deleted_since dry_run"})
