/* A client's PUT or DELETE of a scheduling object (RFC 6638 3.2), or in a room's calendar. On a scheduler. */
#include "base/arena_take.h"
#include "node/groupware/scheduling/internal.h"

#include <stdio.h>

enum {
    RESPONSE_WAIT_MS = 3000, /* for the steps after the commit */
    USER_JOBS_MAX = 100,     /* no quota counts them */
};

struct change {
    struct scheduler *scheduler;
    struct scheduling_write *write;
    struct copy old, now;
    struct dav_item target;      /* as it is stored; `old` is another item if the write moves the meeting here */
    bool merges, is_answer_sent; /* the client may not have seen all answers; it mails its answer itself */
    const struct itip_party *party;
    struct schedule_job job;
};

bool scheduling_concerns(struct slice content)
{
    for (struct slice rest = content; rest.n > 0; rest = slice_from(rest, slice_find(rest, '\n') + 1))
        if (slice_istarts(rest, SLICE_LITERAL("ORGANIZER")))
            return true;
    return false;
}

static bool refuse(struct change *c, const char *condition, const char *reason)
{
    if (c->scheduler->error == 0) {
        c->write->condition = condition;
        c->write->reason = reason;
    }
    return plan_check(c->scheduler, ERR_DENIED);
}

static void as_organizer(struct change *c, const struct itip_meeting *before, struct itip_meeting *after)
{
    struct scheduler *s = c->scheduler;
    struct schedule_job *job = &c->job;
    struct store_account actor;
    job->kind = SCHEDULE_CHANGE;
    job->organizer = job->owner;
    job->from = itip_address(itip_organizer(after ? after : before));
    organize(s, (struct itip_edit){.before = before, .after = after, .owner = c->party, .merges = c->merges}, &c->old,
             c->write->may_mail, job);
    if (after && (job->accounts.n || job->mails.n) &&
        (store_account_get(s->view, job->actor, &actor) != 0 || actor.state != ACCOUNT_ACTIVE))
        refuse(c, "D:need-privileges", "the user is suspended, and cannot send invitations");
    s->bytes = 2 * (c->old.text.n + c->now.text.n) + job->accounts.n + job->mails.n;
    deliver_copies(s, job, after, &c->old.bindings);
    job->accounts = slice_from(job->accounts, s->step.progress * sizeof(uint64_t));
    s->step.progress = 0;
    if (before && job->mails.n)
        job->before = ical_written(before->top);
    if (after && job->mails.n)
        job->after = ical_written(after->top);
}

static bool force_take(const struct itip_meeting *m)
{
    bool is_forced = false;
    ICAL_EACH_ENTRY(entry, m->top) {
        ICAL_EACH_PROPERTY(organizer, entry, "ORGANIZER") {
            is_forced |= ical_param_is(organizer, "SCHEDULE-FORCE-SEND", "REPLY");
            ical_param_remove(organizer, "SCHEDULE-FORCE-SEND");
        }
    }
    return is_forced;
}

/* The client has stored a copy of its own, as an undo does. The job brings it up to date with what the organizer has sent since. */
static void copy_catch_up(struct change *c, uint64_t organizer, const struct itip_meeting *sent)
{
    struct scheduler *s = c->scheduler;
    struct record record = record_read(s, organizer, c->job.uid);
    struct buf accounts = {0};
    if (!record.item.version || (sent ? !record_matches(s, &record, sent) : record.digest != 0))
        return;
    buf_put_u64(&accounts, c->job.owner | ACCOUNT_FORCED);
    buf_append_slice(&accounts, c->job.accounts);
    c->job.kind = SCHEDULE_REPLY;
    c->job.organizer = organizer;
    c->job.accounts = arena_take(&s->arena, &accounts);
}

/* If the organizer's copy is elsewhere, the client may apply updates that the server could not verify. */
static void as_attendee(struct change *c, const struct itip_meeting *before, struct itip_meeting *after)
{
    struct scheduler *s = c->scheduler;
    struct itip *t = &s->itip;
    const struct ical_node *line = itip_organizer(after ? after : before);
    struct itip_party named = {.address = itip_address(line)};
    struct store_account account;
    struct copy organizer;
    bool is_colleague = colleague_find(s->view, c->job.owner, named.address, &account);
    bool is_here = is_colleague && copy_find(s, account.id, c->job.uid, 0, &organizer) &&
                   copy_is_organized_by(s, &organizer, &account);
    bool is_room = room_get(s->view, c->job.owner, NULL); /* its organizer must always be told */
    if (named.address.n == 0 || (!is_room && (!itip_is_server_agent(line) || (!after && !c->write->replies))))
        return;
    bool is_gone = is_colleague ? !copy_is_organized_by(s, &c->old, &account) /* the address has a new owner */
                                : c->old.organizer_id.n > 0 && !copy_organizer_find(s, &c->old, &account);
    if (before && is_gone) {
        status_set(after, "ORGANIZER", &named, STATUS_UNKNOWN_USER);
        return;
    }
    if (before && after && itip_is_moved(t, before, after) &&
        (is_room ||
         (is_here && itip_is_moved(t, organizer.meeting, after) && itip_view(t, organizer.meeting, c->party))))
        refuse(c, "C:allowed-attendee-scheduling-object-change", "only the organizer can move a meeting");
    itip_sequences_keep(t, before, after);
    if (after)
        itip_attendee_edit(
            t, &(struct itip_edit){.before = before, .after = after, .owner = c->party, .merges = c->merges});
    if (is_room && before && after && itip_is_canceled(after->master))
        after = NULL;
    const struct itip_meeting *reply = itip_reply(t, after && force_take(after) ? NULL : before, after, c->party);
    bool answers = reply && !itip_is_exhausted(t);
    bool is_delivered =
        answers && is_here && deliver_reply(s, &organizer, reply, c->job.owner, (struct slice){0}, &c->job);
    if (!before && is_colleague && !is_room)
        copy_catch_up(c, account.id, is_here ? organizer.meeting : NULL);
    if (!answers)
        return;
    c->job.kind = SCHEDULE_REPLY;
    if (c->write->may_mail && !c->is_answer_sent)
        outgoing_reply_add(s, &c->job, reply, !is_delivered);
    status_set(after, "ORGANIZER", &named,
               is_delivered                              ? STATUS_DELIVERED
               : c->write->may_mail || c->is_answer_sent ? STATUS_SENT
                                                         : STATUS_REJECTED);
}

static bool is_invitation(const struct change *c, const struct itip_meeting *m)
{
    for (size_t i = 0; m && i < m->entries.n; i++)
        if (itip_attendee(m->entries.slots[i].node, c->party, false))
            return itip_organizer(m) != NULL;
    return false;
}

static bool has_attendees(const struct itip_meeting *m)
{
    for (size_t i = 0; m && i < m->entries.n; i++)
        if (ical_property(m->entries.slots[i].node, "ATTENDEE"))
            return true;
    return false;
}

/* ---- which meeting a write is about ---- */

static bool has_guests(const struct itip_meeting *m, const struct itip_party *organizer)
{
    for (size_t i = 0; m && i < m->entries.n; i++)
        ICAL_EACH_PROPERTY(attendee, m->entries.slots[i].node, "ATTENDEE")
            if (itip_is_server_agent(attendee) && !itip_party_has(organizer, attendee, false))
                return true;
    return false;
}

/* Thunderbird names its user as the organizer, also in somebody else's calendar. The meeting is the owner's. */
static void organizer_assume(struct change *c)
{
    struct scheduler *s = c->scheduler;
    struct itip_meeting *m = c->now.meeting;
    struct store_account actor;
    struct copy own;
    if (c->job.actor == c->job.owner || !m || store_account_get(s->view, c->job.actor, &actor) != 0 ||
        !calendar_address_is(s->view, &actor, itip_address(itip_organizer(m))) ||
        (itip_organizer(c->old.meeting) && !copy_is_organized_by(s, &c->old, &c->old.account)))
        return;
    const struct itip_party *party = party_make(s, &actor, m, NULL, NULL);
    if (!has_guests(m, party))
        return;
    if (copy_find(s, actor.id, c->job.uid, 0, &own) && copy_is_organized_by(s, &own, &actor)) {
        if (!is_invitation(c, m))
            refuse(c, "C:allowed-organizer-scheduling-object-change",
                   "a meeting cannot be handed to another organizer");
        return;
    }
    struct slice name = colleague_name(s->view, &c->old.account);
    ICAL_EACH_ENTRY(entry, m->top) {
        struct ical_node *chair = itip_attendee(entry, party, false);
        struct ical_node *lines[] = {ical_property(entry, "ORGANIZER"), NULL};
        if (itip_answer_is(chair, "ACCEPTED") && !itip_attendee(entry, c->party, false))
            lines[1] = chair;
        for (size_t i = 0; i < 2 && lines[i]; i++) {
            ical_value_set(lines[i], itip_mailto(&s->arena, c->old.account.address));
            ical_param_set(lines[i], "CN", name);
            ical_param_set(lines[i], "SENT-BY", itip_mailto(&s->arena, actor.address));
            ical_param_remove(lines[i], "EMAIL");
        }
    }
    c->now.organizer_id = c->old.organizer_id;
}

/* A second copy that lacks attendees, or is older, is a stale duplicate. It must not cancel anything. */
static bool is_same_meeting(struct itip *t, const struct itip_meeting *stored, const struct itip_meeting *given)
{
    struct itip_index named = itip_attendees(t, given->entries.slots[0].node);
    ICAL_EACH_PROPERTY(attendee, stored->entries.slots[0].node, "ATTENDEE")
        if (!ical_param(attendee, "MEMBER").p && !itip_find(&named, (int64_t)itip_address_key(itip_address(attendee))))
            return false;
    return itip_highest_sequence(given) >= itip_highest_sequence(stored) ||
           itip_same_meeting(t, stored, given, ITIP_TIMES);
}

/* A client stores as new what the account already has: it moves the meeting to another calendar, or answers a mailed invitation
 * before it has seen the server's copy. The write then changes that copy. False: it is a different or outdated meeting. */
static bool copy_take_over(struct change *c, const struct copy *stored)
{
    struct scheduler *s = c->scheduler;
    struct itip_meeting *m = c->now.meeting;
    const struct ical_node *organizer = itip_organizer(m);
    bool is_elsewhere = stored->item.collection != c->target.collection;
    renames_apply(s, stored, m);
    if (!organizer || !slice_ieq(itip_address(organizer), itip_address(itip_organizer(stored->meeting))))
        return false;
    c->party = party_make(s, &stored->account, stored->meeting, m, NULL);
    if (copy_is_organized_by(s, stored, &stored->account)) {
        bool is_mailed = ical_property(stored->meeting->entries.slots[0].node, ITIP_MAIL_STAMP) != NULL;
        if (!is_same_meeting(&s->itip, stored->meeting, m) || (c->target.version && !is_mailed))
            return false;
    } else {
        c->is_answer_sent = !itip_is_server_agent(organizer) && itip_is_server_agent(itip_organizer(stored->meeting));
        if (!is_elsewhere || c->is_answer_sent || !itip_same_meeting(&s->itip, stored->meeting, m, ITIP_TIMES))
            m = itip_sequence(m->entries.slots[0].node) > itip_highest_sequence(stored->meeting)
                    ? m /* an update that the server could not verify */
                    : itip_answers_adopt(&s->itip, stored->meeting, m, c->party);
    }
    if (!m)
        return false;
    c->old = *stored;
    c->now.meeting = m;
    c->now.organizer_id = stored->organizer_id;
    c->merges = true;
    return true;
}

static void schedule(struct change *c, const struct copy *twin)
{
    struct scheduler *s = c->scheduler;
    struct itip_meeting *before = c->old.meeting, *after = c->now.meeting;
    bool organized = copy_is_organized_by(s, &c->old, &c->old.account),
         organizes = copy_is_organized_by(s, &c->now, &c->old.account);
    bool attended = !organized && is_invitation(c, before), attends = !organizes && is_invitation(c, after);
    bool has_twin = itip_organizer(twin->meeting) != NULL;
    if (after && !itip_has_one_organizer(after))
        refuse(c, "C:same-organizer-in-all-components", "all occurrences must have the same organizer");
    else if (has_twin && (organizes || attends) && !organized && !attended)
        refuse(c, "C:unique-scheduling-object-resource", "another calendar has a meeting with this UID");
    else if (attended && itip_organizer(after) &&
             !slice_ieq(itip_address(itip_organizer(before)), itip_address(itip_organizer(after))))
        refuse(c, "C:allowed-attendee-scheduling-object-change", "an attendee cannot change the organizer");
    else if (organized && !organizes && itip_organizer(after) && has_attendees(before))
        refuse(c, "C:allowed-organizer-scheduling-object-change", "a meeting cannot be handed to another organizer");
    else if (has_twin && !after)
        return; /* the meeting stays in another calendar */
    else if (organized || organizes)
        as_organizer(c, organized ? before : NULL, organizes ? after : NULL);
    else if (attended || attends)
        as_attendee(c, attended ? before : NULL, attends ? after : NULL);
}

static bool target_read(struct change *c)
{
    struct scheduler *s = c->scheduler;
    const struct dav_item *target = &c->write->target;
    struct dav_collection collection;
    struct dav_item found;
    c->old.item = *target;
    if (store_account_get(s->view, target->account, &c->old.account) != 0 ||
        store_dav_collection_get(s->view, target->account, target->collection, &collection) != 0 ||
        (store_dav_item_find(s->view, &collection, target->name, &found) == 0 ? found.version : 0) != target->version)
        return false;
    if (target->version)
        c->old.item = found;
    c->target = c->old.item;
    c->merges = c->write->merges;
    copy_read(s, &c->old);
    c->now.text = c->write->content;
    c->now.meeting = meeting_parse(s, c->now.text);
    renames_apply(s, &c->old, c->now.meeting);
    if (slice_ieq(itip_address(itip_organizer(c->old.meeting)), itip_address(itip_organizer(c->now.meeting))))
        c->now.organizer_id = c->old.organizer_id;
    c->job.uid = c->now.meeting ? ical_value(c->now.meeting->entries.slots[0].node, "UID") : c->old.item.uid;
    c->party = party_make(s, &c->old.account, c->old.meeting, c->now.meeting, NULL);
    return true;
}

/* False: the calendar's own item with this UID is in the way. */
static bool meeting_place(struct change *c, struct copy *twin)
{
    struct scheduler *s = c->scheduler;
    struct copy target = c->old;
    if (c->target.version && c->write->creates)
        return copy_take_over(c, &target);
    if (c->target.version || !twin->meeting) {
        organizer_assume(c);
        return true;
    }
    c->old = *twin;
    organizer_assume(c);
    c->old = target;
    if (!copy_take_over(c, twin))
        return twin->item.collection != c->target.collection;
    Merlion__DavChange *source = copy_change(s, twin, DAV_ACTION(DELETE));
    source->moved = true;
    source->by_server = false;
    twin->meeting = NULL;
    return true;
}

static void change_plan(struct change *c)
{
    struct scheduler *s = c->scheduler;
    struct scheduling_write *w = c->write;
    const struct itip_meeting *any = c->now.meeting ? c->now.meeting : c->old.meeting;
    bool is_event = any && ical_component(any->top, "VEVENT");
    struct copy twin;
    (void)copy_find(s, c->job.owner, c->job.uid, w->target.version, &twin);
    bool is_room = room_get(s->view, c->job.owner, NULL);
    if (w->schedules && !is_room && c->now.meeting && !meeting_place(c, &twin)) {
        plan_check(s, ERR_EXISTS);
        return;
    }
    struct itip_meeting *after = c->now.meeting;
    if ((w->schedules || (is_room && w->target.version)) && any && (is_event || ical_component(any->top, "VTODO")))
        schedule(c, &twin);
    if (after && is_event && is_room && !room_admits(s, &c->old, after, c->party))
        refuse(c, NULL,
               w->target.collection == DAV_ID_CALENDAR ? "the room is already booked at that time"
                                                       : "a room is booked only in its default calendar");
    if (after && c->job.mails.n && jobs_count(s, w->actor) >= USER_JOBS_MAX)
        plan_check(s, ERR_BUSY);
    plan_job_add(s, &c->job);
    c->old.item = c->target;
    c->old.organizer_id = c->now.organizer_id;
    c->old.item.uid = twin.item.version ? SLICE_LITERAL("") : c->job.uid; /* for if_no_uid */
    Merlion__DavChange *own = w->content.n == 0 ? copy_change(s, &c->old, DAV_ACTION(DELETE))
                              : after           ? copy_put(s, &c->old, after, false)
                                                : NULL;
    if (!own) {
        refuse(c, "C:max-resource-size", "the meeting is too large to be scheduled");
        return;
    }
    /* A user who is over quota can still answer, within the allowance that let the invitation in. */
    own->by_server = c->job.kind == SCHEDULE_REPLY && after && w->target.version && w->actor == c->job.owner;
    snprintf(w->etag, sizeof w->etag, "%s",
             own->item && after->top->parent && !copy_is_edited(&c->now) ? own->item->etag : "");
    snprintf(w->schedule_tag, sizeof w->schedule_tag, "%s", own->item ? own->item->schedule_tag : "");
}

static void write_run(struct scheduler *s)
{
    struct scheduling_write *w = s->arg;
    uint64_t key = 0;
    s->peer = *w->peer;
    s->peer_account = s->client.account = w->actor;
    w->status = ERR_CONFLICT;
    for (unsigned i = 0; i < ATTEMPTS_MAX && w->status == ERR_CONFLICT; i++) {
        struct change c = {.scheduler = s, .write = w, .job = {.owner = w->target.account, .actor = w->actor}};
        if (plan_begin(s, w->actor) != 0 || !target_read(&c)) {
            w->status = s->error ? s->error : ERR_CONFLICT;
            return;
        }
        change_plan(&c);
        key = imip_key(c.job.uid);
        w->status = plan_commit(s);
    }
    if (w->status == 0 && s->step.add.len > 0) {
        scheduler_release_after(s, RESPONSE_WAIT_MS);
        jobs_run(s, key);
    }
}

void scheduling_write(struct worker_backend *worker, struct scheduling_write *w)
{
    scheduler_start(worker, write_run, w, &w->done);
}
