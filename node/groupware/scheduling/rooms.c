/* A room's decisions. Every booking goes into its default calendar, on the condition that this calendar has not changed since
 * it was searched. On a scheduler. */
#include "base/arena_take.h"
#include "node/groupware/calendar/booking.h"
#include "node/groupware/scheduling/internal.h"

/* For each entry, in the order of the text: whether one of its occurrences cannot be had. */
static const bool *conflicts_find(struct scheduler *s, const struct copy *c, const struct itip_meeting *m,
                                  uint32_t max_minutes, struct booking_refusal *refusal_r)
{
    struct booking b = {.caller = scheduler_caller(s),
                        .view = s->view,
                        .replaced = c->item.version,
                        .now_s = s->itip.now_s,
                        .longest_s = (int64_t)max_minutes * 60,
                        .is_taken = arena_alloc(&s->arena, m->entries.n),
                        .entry_n = m->entries.n,
                        .refusal = refusal_r};
    struct calendar_analysis a;
    if (itip_is_exhausted(&s->itip) ||
        !plan_check(s, store_dav_collection_get(s->view, c->account.id, DAV_ID_CALENDAR, &b.calendar)) ||
        !plan_check(s, calendar_analyze(&b.caller, ical_written(m->top), 0, &a)) || a.object.verdict != ICAL_VALID ||
        a.object.type != ICAL_EVENT || c->item.collection != DAV_ID_CALENDAR)
        return memset(b.is_taken, true, b.entry_n);
    b.summary = a.summary;
    b.span = a.span;
    plan_check(s, booking_search(&b));
    Merlion__DavChange *check = dav_change_add(&s->arena, s->command->dav_write, DAV_ACTION(CHECK), c->account.id,
                                               DAV_ID_CALENDAR, SLICE_LITERAL(""));
    check->by_server = check->check_collection = true;
    check->if_collection = b.calendar.version;
    return b.is_taken;
}

/* A meeting holds the room unless the room has declined it, even if it leaves its organizer free. */
static void transparency_settle(struct ical_node *entry, const struct itip_party *party)
{
    const struct ical_node *attendee = itip_attendee(entry, party, false);
    bool is_free = itip_answer_is(attendee, "DECLINED");
    if (attendee && is_free != ical_value_is(entry, "TRANSP", "TRANSPARENT"))
        ical_set(entry, "TRANSP", slice_str(is_free ? "TRANSPARENT" : "OPAQUE"));
}

/* Those who manage a room must be able to answer a private meeting, without reading it. */
static void details_remove(const struct itip_meeting *m, const struct itip_party *party)
{
    static const char *const kept[] = {"UID",    "DTSTAMP",  "SEQUENCE",  "RECURRENCE-ID", "DTSTART",
                                       "DTEND",  "DURATION", "RRULE",     "RDATE",         "EXRULE",
                                       "EXDATE", "STATUS",   "ORGANIZER", ITIP_MAIL_STAMP};
    bool is_private = false;
    ICAL_EACH_ENTRY(entry, m->top)
        is_private |= ical_property(entry, "CLASS") && !ical_value_is(entry, "CLASS", "PUBLIC");
    for (size_t k = 0; is_private && k < m->entries.n; k++) {
        for (struct ical_node *node = m->entries.slots[k].node->first, *next; node; node = next) {
            bool is_kept = ical_is(node, "ATTENDEE") && itip_party_has(party, node, false);
            for (size_t i = 0; i < sizeof kept / sizeof *kept; i++)
                is_kept |= ical_is(node, kept[i]);
            next = node->next;
            if (!is_kept)
                ical_remove(node);
        }
        ical_add(m->entries.slots[k].node, "SUMMARY", SLICE_LITERAL("Private"));
    }
}

/* For an entry whose time is free. */
static const char *answer_choose(struct scheduler *s, enum room_booking policy, const struct copy *c,
                                 const struct itip_meeting *m, const struct ical_node *entry,
                                 const struct itip_party *party)
{
    const struct ical_node *old = itip_occurrence(&s->itip, c->meeting, itip_id(entry));
    bool stands =
        old && !itip_is_canceled(old) &&
        (entry == m->master ? !itip_adds(&s->itip, c->meeting, m, true) : itip_same(&s->itip, old, entry, ITIP_TIMES));
    if (policy == ROOM_AUTO || (stands && itip_answer_is(itip_attendee(old, party, false), "ACCEPTED")))
        return "ACCEPTED";
    return policy == ROOM_CLOSED || itip_answer_is(itip_attendee(entry, party, false), "DECLINED") ? "DECLINED"
                                                                                                   : "NEEDS-ACTION";
}

static struct refusal refusal_make(struct scheduler *s, const struct room *room, const struct itip_meeting *m,
                                   const struct booking_refusal *found)
{
    struct buf detail = {0};
    if (room->booking == ROOM_CLOSED)
        return (struct refusal){.failure = ITIP_ROOM_CLOSED};
    if (found->is_too_long) {
        buf_printf(&detail, "%u", room->max_minutes);
        return (struct refusal){ITIP_ROOM_TOO_LONG, arena_take(&s->arena, &detail)};
    }
    const struct ical_node *entry = ical_entry_next(m->top, NULL);
    for (uint32_t i = 0; entry && i < found->conflict.entry; i++)
        entry = ical_entry_next(m->top, entry);
    if (found->has_conflict)
        itip_time_write(ical_property(entry, "DTSTART"), found->conflict.local_start, &detail);
    return (struct refusal){found->has_conflict ? ITIP_ROOM_TAKEN : ITIP_ROOM_UNAVAILABLE,
                            arena_take(&s->arena, &detail)};
}

struct refusal room_book(struct scheduler *s, const struct copy *c, struct itip_meeting *m,
                         const struct itip_party *party)
{
    struct room room = {0};
    struct booking_refusal found = {0};
    bool is_writable = copy_is_writable(s, c);
    (void)room_get(s->view, c->account.id, &room);
    details_remove(m, party);
    ICAL_EACH_ENTRY(entry, m->top)
        ical_remove_all(entry, "TRANSP");
    const bool *is_taken = conflicts_find(s, c, m, room.max_minutes, &found);
    struct refusal refusal = refusal_make(s, &room, m, &found);
    ICAL_EACH_ENTRY(entry, m->top) {
        itip_answer_set(
            entry, party,
            slice_str(*is_taken++ || !is_writable ? "DECLINED" : answer_choose(s, room.booking, c, m, entry, party)));
        transparency_settle(entry, party);
    }
    if (itip_is_attending(m, party) && copy_put(s, c, m, false))
        return refusal;
    ICAL_EACH_ENTRY(entry, m->top)
        itip_answer_set(entry, party, SLICE_LITERAL("DECLINED"));
    if (c->item.version)
        copy_change(s, c, DAV_ACTION(DELETE));
    return refusal;
}

bool room_admits(struct scheduler *s, const struct copy *c, struct itip_meeting *m, const struct itip_party *party)
{
    ICAL_EACH_ENTRY(entry, m->top)
        transparency_settle(entry, party);
    return !memchr(conflicts_find(s, c, m, 0, NULL), true, m->entries.n);
}
