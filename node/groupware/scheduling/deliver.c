/* Delivers an organizer's changes and attendees' replies to colleagues' calendars (RFC 6638 4). A step reads the organizer's
 * present copy, so the order in which jobs run does not matter. On a scheduler. */
#include "base/arena_take.h"
#include "node/groupware/scheduling/internal.h"

enum { REFRESHED_MAX = 50 }; /* in larger meetings, attendees see others' answers with the next update */

struct delivery {
    struct scheduler *scheduler;
    const struct schedule_job *job;
    struct copy organizer; /* only its account, meeting and bindings */
    struct copy copy;
    const struct itip_party *party;
};

static void failure_report(struct delivery *d, enum itip_failure failure, struct slice detail)
{
    notice_add(d->scheduler, d->job->organizer, d->job->actor, d->organizer.meeting, d->copy.account.address, failure,
               detail);
}

static void cancel(struct delivery *d, bool is_room)
{
    struct scheduler *s = d->scheduler;
    const struct itip_meeting *message = itip_cancellations(&s->itip, d->copy.meeting, NULL, !d->organizer.meeting);
    if (is_room && d->copy.item.version)
        copy_change(s, &d->copy, DAV_ACTION(DELETE));
    if (is_room || !message || !copy_is_writable(s, &d->copy))
        return;
    ICAL_EACH_ENTRY(entry, d->copy.meeting->top) {
        char now[ICAL_TIME_TEXT_SIZE];
        ical_set(entry, "STATUS", SLICE_LITERAL("CANCELLED"));
        ical_set(entry, ITIP_MAIL_STAMP, ical_time_text(s->itip.now_s, ICAL_FORM_UTC, now));
        itip_number_set(entry, "SEQUENCE", itip_sequence(entry) + !d->organizer.meeting);
    }
    if (copy_put(s, &d->copy, d->copy.meeting, false))
        inbox_add(s, &d->copy, message, ITIP_CANCEL);
}

/* booked: the room's copy with its answers. What that lacks is declined. */
static void room_answers_record(struct delivery *d, const struct itip_meeting *booked, struct refusal refusal)
{
    struct itip *t = &d->scheduler->itip;
    bool is_lost = false;
    ICAL_EACH_ENTRY(entry, d->organizer.meeting->top) {
        const struct ical_node *given = itip_attendee(itip_entry(t, booked, itip_id(entry)), d->party, false);
        struct ical_node *attendee = itip_attendee_ensure(entry, d->party);
        bool had_declined = itip_answer_is(attendee, "DECLINED");
        itip_answer_set(entry, d->party, given ? itip_answer(given) : SLICE_LITERAL("DECLINED"));
        is_lost |= !had_declined && itip_answer_is(attendee, "DECLINED") && !itip_is_canceled(entry);
        if (itip_answer_is(attendee, "NEEDS-ACTION"))
            continue;
        ical_param_set(attendee, "SCHEDULE-STATUS", SLICE_LITERAL(STATUS_ANSWERED));
        ical_param_remove(attendee, "RSVP");
    }
    if (is_lost)
        failure_report(d, refusal.failure, refusal.detail);
}

static void book(struct delivery *d, const struct itip_meeting *view)
{
    struct scheduler *s = d->scheduler;
    struct itip_meeting *m = itip_copy_update(&s->itip, d->copy.meeting, view, d->party);
    room_answers_record(d, m, room_book(s, &d->copy, m, d->party));
    notice_delegates(s, &d->copy, m, d->party, d->job->actor);
    inbox_add(s, &d->organizer, itip_reply(&s->itip, view, m, d->party), ITIP_REPLY);
}

static void invite(struct delivery *d, const struct itip_meeting *view, bool is_forced)
{
    struct scheduler *s = d->scheduler;
    struct itip *t = &s->itip;
    const struct itip_meeting *old = d->copy.meeting, *m = itip_copy_update(t, old, view, d->party);
    if (!is_forced && (old ? itip_same_meeting(t, old, m, ITIP_CONTENT | ITIP_ATTENDEES | ITIP_ANSWERS)
                           : !itip_is_attending(m, d->party)))
        return;
    bool is_news = is_forced || !itip_same_meeting(t, old, m, ITIP_CONTENT | ITIP_ATTENDEES);
    if ((s->is_withdrawn && !old) || !copy_is_writable(s, &d->copy) || !copy_put(s, &d->copy, m, !is_news)) {
        status_set(d->organizer.meeting, "ATTENDEE", d->party, STATUS_FAILED);
        if (!s->is_withdrawn)
            failure_report(d, ITIP_NOT_STORED, (struct slice){0});
    } else if (is_news) {
        notice_delegates(s, &d->copy, m, d->party, d->job->actor);
        inbox_add(s, &d->copy, view, itip_is_canceled(view->master) ? ITIP_CANCEL : ITIP_REQUEST);
    }
}

static void refresh(struct delivery *d)
{
    struct scheduler *s = d->scheduler;
    if (!d->copy.meeting || !copy_is_writable(s, &d->copy))
        return;
    itip_attendee_edit(
        &s->itip, &(struct itip_edit){
                      .before = d->organizer.meeting, .after = d->copy.meeting, .owner = d->party, .merges = true});
    if (copy_is_edited(&d->copy))
        copy_put(s, &d->copy, d->copy.meeting, true);
}

/* A guest who has lost the address keeps the answer that they gave under it. */
static void answers_follow(struct delivery *d, const struct itip_meeting *view)
{
    for (size_t i = 0; view && i < view->entries.n; i++) {
        struct ical_node *entry = view->entries.slots[i].node;
        ICAL_EACH_PROPERTY(old, entry, "ATTENDEE")
            if (itip_party_has(d->party, old, true) && !itip_attendee(entry, d->party, false) &&
                binding_is_lost(&d->organizer.bindings, itip_address(old)))
                ical_param_set(itip_attendee_ensure(entry, d->party), "PARTSTAT", itip_answer(old));
    }
}

/* Another event with the same UID is left alone, and the organizer learns nothing of it. */
static void account_serve(struct delivery *d, const struct schedule_job *job, bool is_forced, bool is_invited)
{
    struct scheduler *s = d->scheduler;
    bool is_room = room_get(s->view, d->copy.account.id, NULL);
    bool collides = d->copy.item.version && !copy_is_organized_by(s, &d->copy, &d->organizer.account);
    if (collides && is_room && d->organizer.meeting)
        room_answers_record(d, NULL, (struct refusal){.failure = ITIP_ROOM_UNAVAILABLE});
    if (collides)
        return;
    if (job->kind == SCHEDULE_REPLY && !is_forced) {
        refresh(d);
        return;
    }
    const struct itip_meeting *view = is_invited ? itip_view(&s->itip, d->organizer.meeting, d->party) : NULL;
    answers_follow(d, view);
    if (view && is_room)
        book(d, view);
    else if (view)
        invite(d, view, is_forced && job->kind != SCHEDULE_REPLY);
    else if (job->kind != SCHEDULE_REPLY || !d->organizer.meeting) /* a forwarded invitation stays */
        cancel(d, is_room);
}

void deliver_copies(struct scheduler *s, const struct schedule_job *job, struct itip_meeting *m,
                    const struct bindings *b)
{
    struct delivery d = {.scheduler = s, .job = job, .organizer = {.meeting = m, .bindings = *b}};
    struct roster roster = roster_make(s, m, b);
    size_t copied = s->itip.copied;
    plan_check(s, store_account_get(s->view, job->organizer, &d.organizer.account));
    for (; s->step.progress < job_account_count(job) && !plan_is_full(s); s->step.progress++) {
        uint64_t listed = job_account(job, s->step.progress), account = listed & ~ACCOUNT_FORCED;
        s->itip.copied = 0; /* one attendee's copy must not spoil the others' */
        if (!colleague_is(s->view, job->organizer, account) || !copy_find(s, account, job->uid, 0, &d.copy))
            continue;
        room_inherit(s, &d.copy, &d.organizer.account);
        d.party = party_make(s, &d.copy.account, m, d.copy.meeting, &roster);
        account_serve(&d, job, listed != account, roster_has(&roster, account));
    }
    s->itip.copied = copied;
}

void deliver_step(struct scheduler *s, const struct schedule_job *job)
{
    struct copy c;
    if (!copy_find(s, job->organizer, job->uid, 0, &c)) {
        s->step.progress = (uint32_t)job_account_count(job);
        return;
    }
    deliver_copies(s, job, copy_is_organized_by(s, &c, &c.account) ? c.meeting : NULL, &c.bindings);
    if (!copy_is_edited(&c) || !copy_is_writable(s, &c) || !copy_put(s, &c, c.meeting, true))
        copy_change(s, &c, DAV_ACTION(CHECK));
}

/* ---- replies ---- */

/* An answer must not add an occurrence to the series, nor override one twice. */
static void unknown_occurrences_remove(struct scheduler *s, const struct copy *c, struct itip_meeting *reply)
{
    struct calendar_caller caller = scheduler_caller(s);
    struct calendar_item series = {.text = c->text};
    const struct itip_slot *slots = reply->entries.slots;
    size_t first = reply->master != NULL, n = reply->entries.n;
    AUTO(number_map) known = {};
    if (first == n)
        return;
    plan_check(s, calendar_instances(&caller, (struct ical_range){slots[first].key, slots[n - 1].key + 1}, &series, 1));
    for (size_t i = 0; i < series.instance_n; i++)
        number_map_add(&known, (uint64_t)(series.instances[i].recurrence_id - ICAL_TIME_MIN) + 1, 0);
    for (size_t i = first; i < n; i++) {
        bool exists = itip_find(&c->meeting->entries, slots[i].key) ||
                      number_map_get(&known, (uint64_t)(slots[i].key - ICAL_TIME_MIN) + 1, NULL);
        if (!exists || (i > 0 && slots[i].key == slots[i - 1].key))
            ical_remove(slots[i].node);
    }
    itip_reindex(&s->itip, reply);
}

bool reply_record(struct scheduler *s, struct copy *c, const struct itip_meeting *reply, const struct itip_party *party,
                  bool is_mailed)
{
    struct itip_meeting *valid = itip_open(&s->itip, ical_clone(&s->arena, reply->top));
    unknown_occurrences_remove(s, c, valid);
    return copy_is_writable(s, c) && itip_reply_apply(&s->itip, c->meeting, valid, party, is_mailed);
}

/* Nobody answers for the earlier owner of an address, unless a list invites them too. NULL: no address is left. */
static const struct itip_party *party_without_lost(const struct bindings *b, const struct itip_party *party)
{
    const struct itip_party *kept = NULL;
    for (const struct itip_party *p = party; p; p = p->next) {
        if (p->is_list)
            return party;
        if (binding_is_lost(b, p->address))
            continue;
        struct itip_party *added = arena_alloc(b->arena, sizeof *added);
        *added = (struct itip_party){.address = p->address, .next = kept};
        kept = added;
    }
    return kept;
}

bool deliver_reply(struct scheduler *s, struct copy *organizer, const struct itip_meeting *reply, uint64_t attendee,
                   struct slice mailed_by, struct schedule_job *job)
{
    struct roster roster = roster_make(s, organizer->meeting, &organizer->bindings);
    const struct itip_party *party = &(struct itip_party){.address = mailed_by};
    struct store_account account;
    struct buf others = {0};
    if (attendee && store_account_get(s->view, attendee, &account) == 0)
        party = party_make(s, &account, organizer->meeting, reply, &roster);
    party = party_without_lost(&organizer->bindings, party);
    if (!party || !reply_record(s, organizer, reply, party, mailed_by.n > 0) ||
        !copy_put(s, organizer, organizer->meeting, true))
        return false;
    inbox_add(s, organizer, reply, ITIP_REPLY);
    for (size_t i = 0; i < roster.n && roster.n <= REFRESHED_MAX; i++) {
        uint64_t other = roster.members[i].account;
        if (other != attendee && (i == 0 || other != roster.members[i - 1].account) && !room_get(s->view, other, NULL))
            buf_put_u64(&others, other);
    }
    job->organizer = organizer->account.id;
    job->accounts = arena_take(&s->arena, &others);
    return true;
}
