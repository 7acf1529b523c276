/* Keeps the calendar of an organizer who sends invitations by mail, as Outlook does, in line with that mail. On a scheduler. */
#include "base/arena_take.h"
#include "node/groupware/scheduling/internal.h"

/* Outlook takes people off a meeting with a CANCEL that names only them. NULL: it names everybody, or nobody. */
static struct itip_meeting *guests_remove(struct itip *t, const struct itip_meeting *copy,
                                          const struct itip_meeting *message, const struct itip_party *owner)
{
    const struct ical_node *given = message->entries.slots[0].node;
    struct itip_index named = itip_attendees(t, given);
    struct itip_meeting *m = itip_open(t, ical_clone(t->arena, copy->top));
    struct ical_node *own = itip_occurrence(t, m, itip_id(given));
    bool is_partial = false;
    ICAL_EACH_PROPERTY(attendee, own, "ATTENDEE")
        is_partial |= !itip_party_has(owner, attendee, false) && !ical_param(attendee, "MEMBER").p &&
                      !itip_find(&named, (int64_t)itip_address_key(itip_address(attendee)));
    if (!is_partial || named.n == 0)
        return NULL;
    if (!own->parent)
        ical_append(m->top, own);
    ICAL_EACH_ENTRY(entry, m->top)
        for (struct ical_node *p = ical_property(entry, "ATTENDEE"); p && (entry == own || own == m->master);
             p = ical_next(p, "ATTENDEE"))
            if (!itip_party_has(owner, p, false) && itip_find(&named, (int64_t)itip_address_key(itip_address(p))))
                ical_remove(p);
    return itip_open(t, m->top);
}

/* The guests whom neither roster has any more, and so no mail of the client reaches. */
static void former_guests_cancel(struct scheduler *s, const struct schedule_job *mail, const struct copy *c,
                                 const struct record *record, const struct roster *before, const struct roster *after)
{
    struct schedule_job job = {.owner = c->account.id,
                               .actor = mail->actor,
                               .organizer = c->account.id,
                               .uid = mail->uid,
                               .from = c->account.address};
    struct buf accounts = {0}, mails = {0};
    struct store_account a;
    for (struct slice rest = record->guests; record_guest_next(s, &rest, &a);) {
        if (roster_has(before, a.id) || roster_has(after, a.id))
            continue;
        buf_put_u64(&accounts, a.id);
        outgoing_copy_add(s, &a, &mails);
    }
    job.accounts = arena_take(&s->arena, &accounts);
    job.mails = arena_take(&s->arena, &mails);
    plan_job_add(s, &job);
}

/* What a CalDAV client has written counts as sent at that time. */
static void stamps_default(const struct copy *c)
{
    char text[ICAL_TIME_TEXT_SIZE];
    for (size_t i = 0; c->meeting && i < c->meeting->entries.n; i++)
        if (!ical_property(c->meeting->entries.slots[i].node, ITIP_MAIL_STAMP))
            ical_add(c->meeting->entries.slots[i].node, ITIP_MAIL_STAMP,
                     ical_time_text(c->item.modified_ms / 1000, ICAL_FORM_UTC, text));
}

void mailed_apply(struct scheduler *s, const struct schedule_job *job, struct copy *c,
                  const struct itip_meeting *message)
{
    struct itip *t = &s->itip;
    struct record record = record_read(s, c->account.id, job->uid);
    uint64_t sequence = itip_highest_sequence(message);
    bool cancels = itip_method_of(message->top) == ITIP_CANCEL;
    bool is_hidden = c->item.flags & DAV_ITEM_PRIVATE && job->actor != c->account.id; /* from a delegate */
    if (is_hidden || !copy_is_writable(s, c) || itip_has_client_agent(c->meeting) ||
        (c->item.version ? !copy_is_organized_by(s, c, &c->account) : sequence < record.sequence))
        return;
    const struct itip_party *owner = party_make(s, &c->account, message, c->meeting, NULL);
    record.is_mailed = true;
    stamps_default(c);
    struct itip_meeting *m = cancels && c->meeting ? guests_remove(t, c->meeting, message, owner) : NULL;
    m = m ? m : itip_mail_apply(t, c->meeting, message, NULL);
    if (!m && cancels && !c->meeting && message->master) /* it may have overtaken its invitation */
        record_write(s, &record, NULL, sequence, NULL);
    if (!m || itip_is_exhausted(t))
        return;
    if (!itip_is_attending(m, NULL)) {
        struct roster reached = roster_make(s, message, &c->bindings);
        if (c->item.version)
            copy_change(s, c, DAV_ACTION(DELETE));
        former_guests_cancel(s, job, c, &record, &reached, &reached);
        record_write(s, &record, NULL, sequence, NULL);
        return;
    }
    itip_organizer_edit(t, &(struct itip_edit){.before = c->meeting,
                                               .after = m,
                                               .owner = owner,
                                               .merges = true,
                                               .colleagues = &(struct number_map){0},
                                               .is_sent = true});
    struct roster before = roster_make(s, c->meeting, &c->bindings), after = roster_make(s, m, &c->bindings);
    if (!copy_put(s, c, m, false))
        return;
    former_guests_cancel(s, job, c, &record, &before, &after);
    record.guests = SLICE_LITERAL("");
    record_write(s, &record, m, sequence, &after);
}
