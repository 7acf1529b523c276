/* Works out whom an organizer's change concerns (RFC 6638 3.2.1). On a scheduler. */
#include "base/arena_take.h"
#include "node/groupware/scheduling/internal.h"

#include <stdlib.h>

enum { FROM_COPY_MAX = 1000 }; /* mails; further calendars are still updated */

struct invitees {
    struct scheduler *scheduler;
    struct number_map colleagues, lists; /* by itip_address_key; a colleague's value is the account */
    struct number_map lost;              /* the same: addresses that no longer lead to who was invited */
    struct number_map places;            /* the same, in `mails` */
    struct buf mails;                    /* struct schedule_mail, one for each address */
    struct number_map listed[2];         /* the members of lists that are invited to all occurrences: now, and before */
    size_t named_before;                 /* these come first in `mails` */
    uint64_t entries;
    const struct schedule_job *job;
    struct roster rosters[2]; /* now, and before */
    struct record record;
    bool is_changed, is_resent, may_mail; /* is_resent: the attendees do not have the earlier version */
};

static struct schedule_mail *invitee_of(struct invitees *v, struct slice address)
{
    uint64_t key = itip_address_key(address), place = v->places.n;
    if (!number_map_get(&v->places, key, &place)) {
        struct schedule_mail mail = {.to = address,
                                     .is_outside = !number_map_get(&v->colleagues, key, NULL) &&
                                                   !number_map_get(&v->lists, key, NULL)};
        number_map_add(&v->places, key, place);
        buf_append(&v->mails, &mail, sizeof mail);
    }
    return (struct schedule_mail *)v->mails.base + place;
}

/* Of the lost addresses, those with SCHEDULE-FORCE-SEND invite their new owner, who has not answered yet. */
static void lost_renew(const struct itip_meeting *m, const struct bindings *b)
{
    AUTO(number_map) forced = {}; /* the value: it was lost */
    ITIP_EACH_ATTENDEE(attendee, m) {
        uint64_t key = itip_address_key(itip_address(attendee));
        if (ical_param_is(attendee, "SCHEDULE-FORCE-SEND", "REQUEST") && !number_map_get(&forced, key, NULL))
            number_map_add(&forced, key, binding_is_lost(b, itip_address(attendee)));
    }
    ITIP_EACH_ATTENDEE(attendee, m) {
        uint64_t was_lost = 0;
        if (!number_map_get(&forced, itip_address_key(itip_address(attendee)), &was_lost) || !was_lost)
            continue;
        binding_drop(b, itip_address(attendee));
        ical_param_set(attendee, "SCHEDULE-FORCE-SEND", SLICE_LITERAL("REQUEST"));
        ical_param_set(attendee, "PARTSTAT", SLICE_LITERAL("NEEDS-ACTION"));
    }
}

/* They count as colleagues without an account, so that the organizer's client cannot apply a mailed answer either. */
static void lost_find(struct invitees *v, const struct bindings *b)
{
    for (size_t i = 0; i < b->lines.n; i++) {
        struct slice address = itip_address(b->lines.slots[i].node);
        if (binding_is_lost(b, address)) {
            number_map_add(&v->lost, itip_address_key(address), 0);
            number_map_add(&v->colleagues, itip_address_key(address), 0);
        }
        frame_yield(&v->scheduler->frame);
    }
}

static bool is_unreachable(const struct invitees *v, struct slice address)
{
    return address.n == 0 || number_map_get(&v->lost, itip_address_key(address), NULL);
}

/* A step that fails corrects this. */
static const char *status_expected(struct invitees *v, const struct schedule_mail *mail)
{
    if (is_unreachable(v, mail->to))
        return STATUS_UNKNOWN_USER;
    return !mail->is_outside ? STATUS_DELIVERED : v->may_mail ? STATUS_SENT : STATUS_REJECTED;
}

static void invitees_add(struct invitees *v, const struct itip_meeting *m, const struct itip_party *owner, bool is_new)
{
    for (size_t i = 0; m && i < m->entries.n; i++) {
        AUTO(number_map) seen = {};
        v->entries++;
        ICAL_EACH_PROPERTY(attendee, m->entries.slots[i].node, "ATTENDEE") {
            if (!itip_is_server_agent(attendee) || itip_party_has(owner, attendee, false))
                continue;
            struct schedule_mail *mail = invitee_of(v, itip_address(attendee));
            if (number_map_add(&seen, itip_address_key(mail->to), 0))
                mail->group += checksum64(slice_make(&v->entries, sizeof v->entries));
            if (!is_new)
                continue;
            /* An invitation that did not go out is tried again with the next change. */
            bool has_failed =
                mail->is_outside && slice_cmp(ical_param(attendee, "SCHEDULE-STATUS"), SLICE_LITERAL("3")) > 0;
            mail->is_forced |= v->is_resent || ical_param_is(attendee, "SCHEDULE-FORCE-SEND", "REQUEST") ||
                               (has_failed && v->is_changed);
            ical_param_remove(attendee, "SCHEDULE-FORCE-SEND");
            if (mail->is_forced || v->is_changed)
                ical_param_set(attendee, "SCHEDULE-STATUS", slice_str(status_expected(v, mail)));
        }
        frame_yield(&v->scheduler->frame);
    }
}

static void listed_find(struct scheduler *s, const struct itip_meeting *m, const struct roster *roster,
                        struct number_map *accounts)
{
    AUTO(number_map) counts = {}; /* of the entries that name a list */
    for (size_t i = 0; m && i < roster->n; i++) {
        const struct roster_member *member = &roster->members[i];
        uint64_t key = itip_address_key(member->address);
        uint64_t n = 0;
        if (member->is_list && !number_map_get(&counts, key, &n)) {
            ICAL_EACH_ENTRY(entry, m->top)
                n += itip_attendee(entry, &(struct itip_party){.address = member->address}, false) != NULL;
            number_map_add(&counts, key, n);
        }
        if (n == m->entries.n)
            number_map_add(accounts, member->account, 0);
        frame_yield(&s->frame);
    }
}

/* Rooms come first, so that the others' copies have their answers. */
static struct slice accounts_list(struct invitees *v)
{
    const struct roster *rosters = v->rosters;
    struct store_account guest;
    AUTO(number_map) seen = {};
    struct buf rooms = {0}, people = {0};
    for (size_t k = 0; k < 2; k++) {
        for (size_t i = 0; i < rosters[k].n; i++) {
            uint64_t account = rosters[k].members[i].account;
            bool is_forced = invitee_of(v, rosters[k].members[i].address)->is_forced;
            if ((v->is_changed || is_forced) && number_map_add(&seen, account, 0))
                buf_put_u64(room_get(v->scheduler->view, account, NULL) ? &rooms : &people,
                            account | (is_forced ? ACCOUNT_FORCED : 0));
        }
    }
    for (struct slice rest = v->record.guests; v->is_changed && record_guest_next(v->scheduler, &rest, &guest);)
        if (number_map_add(&seen, guest.id, 0))
            buf_put_u64(room_get(v->scheduler->view, guest.id, NULL) ? &rooms : &people, guest.id);
    buf_append_slice(&rooms, buf_slice(&people));
    buf_close(&people);
    return arena_take(&v->scheduler->arena, &rooms);
}

/* Colleagues come first, as no rate limit holds up their mail. A series is canceled before its remaining occurrences are sent. */
static int mail_compare(const void *a, const void *b)
{
    const struct schedule_mail *x = a, *y = b;
    if (x->is_outside != y->is_outside)
        return x->is_outside - y->is_outside;
    if (x->method != y->method)
        return x->method == ITIP_CANCEL ? -1 : 1;
    if (x->group != y->group)
        return x->group < y->group ? -1 : 1;
    return x->is_forced != y->is_forced ? x->is_forced - y->is_forced : slice_cmp(x->to, y->to);
}

/* Those who have left an invited list, and those who have lost the address by which they were invited. */
static void unreached_list(struct invitees *v, const struct itip_edit *edit, struct buf *out)
{
    struct scheduler *s = v->scheduler;
    AUTO(number_map) seen = {};
    struct store_account guest;
    bool is_news = v->is_resent || !itip_same_meeting(&s->itip, edit->before, edit->after, ITIP_CONTENT);
    for (size_t k = 0; k < 2; k++) {
        for (size_t i = 0; i < v->rosters[k].n; i++) {
            const struct roster_member *m = &v->rosters[k].members[i];
            if (is_unreachable(v, m->address) && (is_news || !roster_has(&v->rosters[0], m->account)) &&
                store_account_get(s->view, m->account, &guest) == 0 && number_map_add(&seen, guest.id, 0))
                outgoing_copy_add(s, &guest, out);
        }
    }
    for (struct slice rest = v->record.guests; seen.n < FROM_COPY_MAX && record_guest_next(s, &rest, &guest);)
        if (!roster_has(&v->rosters[0], guest.id) && !roster_has(&v->rosters[1], guest.id) &&
            number_map_add(&seen, guest.id, 0))
            outgoing_copy_add(s, &guest, out);
}

/* What no step will even try. */
static void failures_report(struct invitees *v, const struct itip_edit *edit)
{
    const struct itip_meeting *m = edit->after ? edit->after : edit->before;
    for (size_t i = 0; i < v->places.n; i++) {
        const struct schedule_mail *mail = (struct schedule_mail *)v->mails.base + i;
        uint64_t key = itip_address_key(mail->to);
        bool is_lost = number_map_get(&v->lost, key, NULL) && !number_map_get(&v->lists, key, NULL) && edit->after &&
                       itip_view(&v->scheduler->itip, m, &(struct itip_party){.address = mail->to});
        if ((v->is_changed || mail->is_forced) && mail->to.n > 0 && (is_lost || (mail->is_outside && !v->may_mail)))
            notice_add(v->scheduler, v->job->owner, v->job->actor, m, mail->to,
                       is_lost ? ITIP_ADDRESS_LOST : ITIP_MAY_NOT_SEND, (struct slice){0});
    }
}

/* A step finds out whether a listed mail has anything to say. A list's mail also serves the members who are named. If the list
 * is removed, they get its cancellation, and so need a new invitation. */
static struct slice mails_list(struct invitees *v, const struct itip_edit *edit)
{
    struct schedule_mail *mails = arena_alloc(&v->scheduler->arena, 2 * buf_len(&v->mails) + 1);
    struct buf out = {0};
    size_t n = 0;
    bool is_resent = v->is_resent || !edit->before || !edit->after ||
                     !itip_same(&v->scheduler->itip, edit->before->master, edit->after->master, ITIP_CONTENT);
    for (size_t i = 0; v->may_mail && i < v->places.n; i++) {
        struct schedule_mail mail = ((struct schedule_mail *)v->mails.base)[i];
        uint64_t account = 0;
        bool is_room = number_map_get(&v->colleagues, itip_address_key(mail.to), &account) &&
                       room_get(v->scheduler->view, account, NULL);
        if (is_room || is_unreachable(v, mail.to) || !(v->is_changed || mail.is_forced))
            continue;
        bool is_listed = account && number_map_get(&v->listed[0], account, NULL);
        bool was_listed = account && number_map_get(&v->listed[1], account, NULL);
        bool is_served = is_listed && (is_resent || !was_listed || i < v->named_before);
        mail.mark = binding_mark(v->scheduler->view, &v->scheduler->arena, mail.to);
        mail.is_forced |= was_listed && !is_listed;
        if (edit->after && (mail.is_forced || !is_served))
            mails[n++] = mail;
        mail.method = ITIP_CANCEL;
        if (edit->before && !is_listed && !was_listed)
            mails[n++] = mail;
    }
    qsort(mails, n, sizeof *mails, mail_compare);
    if (v->may_mail && v->is_changed)
        unreached_list(v, edit, &out);
    for (size_t i = 0; i < n; i++)
        schedule_mail_write(&mails[i], &out);
    return arena_take(&v->scheduler->arena, &out);
}

/* After an undelete, a restore or an import, the attendees have another version than the organizer, or a cancellation. Whatever they
 * are sent next must outrank that. */
static void sequence_catch_up(struct invitees *v, struct itip_edit *edit)
{
    v->is_resent = true;
    edit->least_sequence = v->record.sequence + 1;
    if (edit->before) /* so that those whom it does not name are sent a cancellation */
        record_outsiders_add(v->scheduler, &v->record, edit->before);
    for (size_t i = 0; edit->before && i < edit->before->entries.n; i++)
        if (itip_sequence(edit->before->entries.slots[i].node) < v->record.sequence)
            itip_number_set(edit->before->entries.slots[i].node, "SEQUENCE", v->record.sequence);
}

/* An undo sends back what the server has stored. */
static bool was_stored(const struct itip_meeting *m)
{
    ITIP_EACH_ATTENDEE(attendee, m)
        if (ical_param(attendee, "SCHEDULE-STATUS").p)
            return true;
    return false;
}

static void record_update(struct invitees *v, const struct itip_edit *edit)
{
    struct record kept = v->record;
    uint64_t sequence = edit->after ? itip_highest_sequence(edit->after) : itip_highest_sequence(edit->before) + 1;
    for (size_t i = 0; i < v->places.n; i++)
        kept.is_mailed |= ((struct schedule_mail *)v->mails.base)[i].is_outside;
    if (v->is_changed) /* the others are sent a cancellation */
        kept.guests = SLICE_LITERAL("");
    if (kept.item.version ? v->is_changed || record_matches(v->scheduler, &kept, edit->before) : v->places.n > 0)
        record_write(v->scheduler, &kept, edit->after, sequence, &v->rosters[0]);
}

void organize(struct scheduler *s, struct itip_edit edit, const struct copy *old, bool may_mail,
              struct schedule_job *job)
{
    const struct bindings *b = &old->bindings;
    struct invitees v = {.scheduler = s, .job = job, .may_mail = may_mail};
    const struct roster *rosters = v.rosters;
    v.record = record_read(s, job->owner, job->uid);
    bool is_over = edit.before && old->item.end_s < s->itip.now_s &&
                   itip_same_meeting(&s->itip, edit.before, edit.after, ITIP_TIMES);
    bool is_new = !edit.before && !v.record.is_mailed && !was_stored(edit.after); /* it only reuses the UID */
    if (!is_over && !is_new && !record_matches(s, &v.record, edit.before))
        sequence_catch_up(&v, &edit);
    if (edit.after)
        lost_renew(edit.after, b);
    lost_find(&v, b);
    v.rosters[0] = roster_make(s, edit.after, b);
    v.rosters[1] = roster_make(s, edit.before, b);
    for (size_t k = 0; k < 2; k++) {
        for (size_t i = 0; i < rosters[k].n; i++) {
            const struct roster_member *m = &rosters[k].members[i];
            number_map_add(m->is_list ? &v.lists : &v.colleagues, itip_address_key(m->address), m->account);
        }
    }
    listed_find(s, edit.after, &rosters[0], &v.listed[0]);
    listed_find(s, edit.before, &rosters[1], &v.listed[1]);
    edit.colleagues = &v.colleagues;
    if (edit.after)
        itip_organizer_edit(&s->itip, &edit);
    v.is_changed = v.is_resent ||
                   !itip_same_meeting(&s->itip, edit.before, edit.after, ITIP_CONTENT | ITIP_ATTENDEES | ITIP_ANSWERS);
    invitees_add(&v, edit.before, edit.owner, false);
    v.named_before = v.places.n;
    invitees_add(&v, edit.after, edit.owner, true);
    job->accounts = accounts_list(&v);
    if (edit.after || !v.record.item.version || v.record.digest) { /* otherwise only rooms have yet to be freed */
        job->mails = mails_list(&v, &edit);
        failures_report(&v, &edit);
        record_update(&v, &edit);
    }
    number_map_close(&v.colleagues);
    number_map_close(&v.lists);
    number_map_close(&v.lost);
    number_map_close(&v.listed[0]);
    number_map_close(&v.listed[1]);
    number_map_close(&v.places);
    buf_close(&v.mails);
}
