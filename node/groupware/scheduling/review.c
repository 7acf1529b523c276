/* Reconciles a meeting that was undeleted, restored or imported with its record. Nobody is invited: rooms are asked again, an attendee
 * gets what the organizer has sent since, and an organizer is told if the attendees have something else. On a scheduler. */
#include "base/arena_take.h"
#include "node/groupware/scheduling/internal.h"

static void attendees_doubt(struct scheduler *s, struct copy *c, const struct record *record)
{
    const struct itip_party *owner = party_make(s, &c->account, c->meeting, NULL, NULL);
    AUTO(number_map) seen = {}; /* the value: it is a room */
    struct store_account a;
    ITIP_EACH_ATTENDEE(attendee, c->meeting) {
        struct slice address = itip_address(attendee);
        uint64_t is_room = 0;
        frame_yield(&s->frame);
        if (address.n == 0 || !itip_is_server_agent(attendee) || itip_party_has(owner, attendee, false))
            continue;
        if (!number_map_get(&seen, itip_address_key(address), &is_room)) {
            is_room = colleague_find(s->view, c->account.id, address, &a) && room_get(s->view, a.id, NULL);
            number_map_add(&seen, itip_address_key(address), is_room);
            if (!is_room)
                notice_add(s, c->account.id, 0, c->meeting, address, ITIP_RESTORED, (struct slice){0});
        }
        if (!is_room)
            ical_param_set(attendee, "SCHEDULE-STATUS", SLICE_LITERAL(STATUS_FAILED));
        if (!is_room && record->digest == 0)
            ical_param_set(attendee, "PARTSTAT", SLICE_LITERAL("NEEDS-ACTION"));
    }
}

/* Those who were sent a later version, and whom this one does not name. */
static void dropped_report(struct scheduler *s, const struct copy *c, const struct record *record)
{
    struct roster roster = roster_make(s, c->meeting, &c->bindings);
    struct itip_meeting *all = itip_open(&s->itip, ical_clone(&s->arena, c->meeting->top));
    struct ical_node *first = all->entries.slots[0].node;
    struct store_account a;
    struct itip_index named = itip_attendees(&s->itip, first);
    record_outsiders_add(s, record, all);
    for (struct slice rest = record->guests; record_guest_next(s, &rest, &a);)
        if (!roster_has(&roster, a.id) && !room_get(s->view, a.id, NULL))
            notice_add(s, c->account.id, 0, all, a.address, ITIP_DROPPED, (struct slice){0});
    ICAL_EACH_PROPERTY(attendee, first, "ATTENDEE")
        if (!itip_find(&named, (int64_t)itip_address_key(itip_address(attendee))))
            notice_add(s, c->account.id, 0, all, itip_address(attendee), ITIP_DROPPED, (struct slice){0});
}

/* All that the meeting names now, or has booked before. */
static void rooms_list(struct scheduler *s, const struct copy *c, const struct record *record, struct buf *out)
{
    struct roster roster = roster_make(s, c->meeting, &c->bindings);
    AUTO(number_map) seen = {};
    struct store_account a;
    for (size_t i = 0; i < roster.n; i++)
        if (room_get(s->view, roster.members[i].account, NULL) && number_map_add(&seen, roster.members[i].account, 0))
            buf_put_u64(out, roster.members[i].account);
    for (struct slice rest = record->guests; record_guest_next(s, &rest, &a);)
        if (room_get(s->view, a.id, NULL) && number_map_add(&seen, a.id, 0))
            buf_put_u64(out, a.id);
}

/* Returns whether it has planned something for a room, whose next decision must see that. */
static bool meeting_review(struct scheduler *s, uint64_t account, struct slice uid, bool needs_record)
{
    struct copy own, c;
    struct store_account organizer;
    struct buf accounts = {0};
    if (!copy_find(s, account, uid, 0, &own) || !own.meeting || !copy_organizer_find(s, &own, &organizer) ||
        !colleague_is(s->view, account, organizer.id) || !copy_find(s, organizer.id, uid, 0, &c))
        return false;
    struct record record = record_read(s, organizer.id, uid);
    struct itip_meeting *m = copy_is_organized_by(s, &c, &organizer) ? c.meeting : NULL;
    bool is_sent = record_matches(s, &record, m), is_room = room_get(s->view, account, NULL);
    if ((!record.item.version && (needs_record || !m)) || itip_has_client_agent(m))
        return false;
    if (organizer.id == account)
        rooms_list(s, &c, &record, &accounts);
    else if (is_sent || is_room || record.digest == 0)
        buf_put_u64(&accounts, account);
    if (organizer.id == account && m && !is_sent && itip_is_attending(m, NULL))
        attendees_doubt(s, &c, &record);
    if (organizer.id == account && m && !is_sent)
        dropped_report(s, &c, &record);
    struct schedule_job job = {.organizer = organizer.id, .uid = uid, .accounts = arena_take(&s->arena, &accounts)};
    Merlion__ScheduleStep step = s->step;
    s->step.progress = 0;
    deliver_copies(s, &job, is_sent || is_room || organizer.id == account ? m : NULL, &c.bindings);
    job.accounts = slice_from(job.accounts, s->step.progress * sizeof(uint64_t));
    bool has_rooms = is_room || (organizer.id == account && s->step.progress > 0);
    s->step = step;
    if (copy_is_edited(&c) && copy_is_writable(s, &c))
        copy_put(s, &c, c.meeting, true);
    else if (s->command->dav_write->n_changes > 0)
        copy_change(s, &c, DAV_ACTION(CHECK));
    job.owner = organizer.id;
    if (job.accounts.n > 0) /* more rooms than one command holds */
        plan_job_add(s, &job);
    return has_rooms;
}

void review_step(struct scheduler *s, const struct schedule_job *job)
{
    struct reader uids = {.in = job->after};
    s->is_withdrawn = true;
    for (size_t i = 0; i < job_account_count(job) && !plan_is_full(s); i++) {
        struct slice uid = read_bytes(&uids, DAV_UID_MAX);
        if (i < s->step.progress)
            continue;
        s->itip.copied = 0;
        s->step.progress++;
        if (meeting_review(s, job->owner, uid, !(job_account(job, i) & ACCOUNT_FORCED)))
            return;
        frame_yield(&s->frame);
    }
}

static void reviews_run(struct scheduler *s)
{
    jobs_run(s, imip_key(SLICE_LITERAL("")));
}

void scheduling_reviews_wait(struct services *services)
{
    (void)scheduling_wait(services, reviews_run, NULL);
}
