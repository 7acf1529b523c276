/* An attendee's side of scheduling (RFC 6638 3.2.2, 4.1). Pure. */
#include "protocol/itip/itip.h"

#define DECLINED SLICE_LITERAL("DECLINED")

/* ---- an edit ---- */

static void answer_spread(struct itip *t, const struct itip_edit *e, struct ical_node *entry)
{
    struct itip_index stored = itip_attendees(t, itip_occurrence(t, e->before, itip_id(entry)));
    ICAL_EACH_PROPERTY(own, entry, "ATTENDEE") {
        const struct ical_node *was = itip_find(&stored, (int64_t)itip_address_key(itip_address(own)));
        if (itip_party_has(e->owner, own, false) && !slice_ieq(itip_answer(own), itip_answer(was))) {
            itip_answer_set(entry, e->owner, itip_answer(own));
            return;
        }
    }
}

void itip_answers_spread(struct itip *t, const struct itip_edit *e)
{
    ICAL_EACH_ENTRY(entry, e->after->top)
        answer_spread(t, e, entry);
}

void itip_attendee_edit(struct itip *t, const struct itip_edit *e)
{
    for (size_t i = 0; e->merges && i < e->after->entries.n; i++) {
        struct ical_node *entry = e->after->entries.slots[i].node;
        struct itip_index stored = itip_attendees(t, itip_occurrence(t, e->before, itip_id(entry)));
        ICAL_EACH_PROPERTY(attendee, entry, "ATTENDEE") {
            const struct ical_node *was = itip_find(&stored, (int64_t)itip_address_key(itip_address(attendee)));
            if (was && !itip_party_has(e->owner, attendee, false) &&
                !slice_ieq(itip_answer(attendee), itip_answer(was)))
                ical_param_set(attendee, "PARTSTAT", itip_answer(was));
        }
    }
}

void itip_sequences_keep(struct itip *t, const struct itip_meeting *before, const struct itip_meeting *after)
{
    for (size_t i = 0; after && i < after->entries.n; i++) {
        struct ical_node *entry = after->entries.slots[i].node;
        const struct ical_node *old = itip_occurrence(t, before, itip_id(entry));
        if (itip_sequence(entry) < itip_sequence(old) && itip_same(t, entry, old, ITIP_TIMES))
            itip_number_set(entry, "SEQUENCE", itip_sequence(old));
    }
}

bool itip_is_moved(struct itip *t, const struct itip_meeting *before, const struct itip_meeting *after)
{
    ICAL_EACH_ENTRY(entry, after->top)
        if (!itip_same(t, entry, itip_occurrence(t, before, itip_id(entry)), ITIP_TIMES))
            return true;
    return false;
}

bool itip_is_attending(const struct itip_meeting *m, const struct itip_party *party)
{
    ICAL_EACH_ENTRY(entry, m->top)
        if (!itip_is_canceled(entry) && !itip_answer_is(itip_attendee(entry, party, false), "DECLINED"))
            return true;
    return false;
}

/* Adds the answer for one occurrence, if it has changed. To remove an occurrence is to decline it. */
static void answer_add(struct itip *t, struct ical_node *top, const struct ical_node *old, const struct ical_node *now,
                       const struct itip_party *party)
{
    static const char *const kept[] = {"UID",      "RECURRENCE-ID", "SEQUENCE", "DTSTART", "DTEND",
                                       "DURATION", "DUE",           "SUMMARY",  "CLASS",   "ORGANIZER"};
    now = itip_attendee(now, party, false) && !itip_is_canceled(now) ? now : NULL;
    const struct ical_node *source = now ? now : old, *attendee = itip_attendee(source, party, false);
    if (now && !itip_same(t, old, now, ITIP_TIMES)) /* the client has applied an update itself */
        old = NULL;
    struct slice answer = now ? itip_answer(attendee) : DECLINED;
    if (!attendee || itip_is_canceled(old) || slice_ieq(answer, itip_answer(itip_attendee(old, party, false))))
        return;
    struct ical_node *entry = ical_add_component(top, ical_is(source, "VTODO") ? "VTODO" : "VEVENT");
    for (size_t i = 0; i < sizeof kept / sizeof *kept; i++)
        if (ical_property(source, kept[i]))
            ical_append(entry, ical_clone(t->arena, ical_property(source, kept[i])));
    if (ical_value(now, "COMMENT").n > 0 && !slice_eq(ical_value(now, "COMMENT"), ical_value(old, "COMMENT")))
        ical_set(entry, "COMMENT", ical_value(now, "COMMENT"));
    struct ical_node *line = ical_append(entry, ical_clone(t->arena, attendee));
    ical_param_set(line, "PARTSTAT", answer);
    ical_param_remove(line, "RSVP");
    ical_add(entry, "REQUEST-STATUS", SLICE_LITERAL("2.0;Success"));
}

struct itip_meeting *itip_reply(struct itip *t, const struct itip_meeting *before, const struct itip_meeting *after,
                                const struct itip_party *party)
{
    if (after && itip_is_canceled(after->master))
        return NULL;
    struct ical_node *top = itip_frame(t, after ? after : before);
    for (size_t i = 0; after && i < after->entries.n; i++) {
        const struct ical_node *now = after->entries.slots[i].node;
        answer_add(t, top, itip_occurrence(t, before, itip_id(now)), now, party);
    }
    for (size_t i = 0; before && i < before->entries.n; i++) {
        const struct ical_node *old = before->entries.slots[i].node;
        if (!itip_entry(t, after, itip_id(old)))
            answer_add(t, top, old, itip_derive(t, after, itip_id(old)), party);
    }
    for (size_t i = 0; after && i < after->excluded.n; i++) {
        const struct ical_node *id = after->excluded.slots[i].node;
        if (!itip_entry(t, before, id) && !itip_entry(t, after, id))
            answer_add(t, top, itip_derive(t, before, id), NULL, party);
    }
    return itip_open(t, top);
}

/* ---- the organizer's changes ---- */

/* Appends the organizer's entry, with what is personal in the attendee's `old` one. */
static struct ical_node *entry_adopt(struct itip *t, struct ical_node *top, const struct ical_node *given,
                                     const struct ical_node *old, const struct itip_party *party)
{
    struct ical_node *entry = ical_append(top, ical_clone(t->arena, given));
    const struct ical_node *was = itip_attendee(old, party, false);
    itip_strip(entry);
    itip_attendee_ensure(entry, party);
    for (const struct ical_node *node = old ? old->first : NULL; node; node = node->next)
        if (itip_is_personal(node))
            ical_append(entry, ical_clone(t->arena, node));
    if (ical_property(old, "TRANSP") && !itip_answer_is(was, "NEEDS-ACTION") && itip_same(t, entry, old, ITIP_TIMES))
        ical_set(entry, "TRANSP", ical_value(old, "TRANSP"));
    if (ical_property(old, "CLASS") && !ical_value_is(old, "CLASS", "PUBLIC"))
        ical_set(entry, "CLASS", ical_value(old, "CLASS"));
    struct slice status = ical_param(ical_property(old, "ORGANIZER"), "SCHEDULE-STATUS");
    if (status.n > 0 && ical_property(entry, "ORGANIZER"))
        ical_param_set(ical_property(entry, "ORGANIZER"), "SCHEDULE-STATUS", status);
    return entry;
}

/* If the attendee made this override, for an alarm or an answer: the same occurrence of the new series. */
static struct ical_node *own_override_renew(struct itip *t, const struct itip_meeting *copy,
                                            const struct ical_node *old, const struct itip_meeting *series)
{
    const struct ical_node *id = itip_id(old);
    if (itip_entry(t, series, id) || !itip_same(t, old, itip_derive(t, copy, id), ITIP_TIMES | ITIP_TEXTS))
        return NULL;
    struct ical_node *renewed = itip_derive(t, series, id);
    return renewed && itip_keeps(t, copy, series, itip_key(t, id)) ? renewed : NULL;
}

struct itip_meeting *itip_copy_update(struct itip *t, const struct itip_meeting *copy, const struct itip_meeting *view,
                                      const struct itip_party *party)
{
    struct ical_node *top = itip_frame(t, view);
    for (size_t i = 0; i < view->entries.n; i++) {
        const struct itip_slot *given = &view->entries.slots[i];
        bool is_removed = copy && view->master && itip_find(&copy->excluded, given->key);
        if (is_removed && itip_answer_is(itip_attendee(given->node, party, false), "DECLINED"))
            itip_exclude(t, ical_master(top), itip_id(given->node));
        else
            entry_adopt(t, top, given->node, itip_occurrence(t, copy, itip_id(given->node)), party);
    }
    for (size_t i = 0; copy && i < copy->entries.n; i++) {
        const struct ical_node *old = copy->entries.slots[i].node, *renewed = own_override_renew(t, copy, old, view);
        if (renewed && ical_component(old, "VALARM"))
            entry_adopt(t, top, renewed, old, party);
    }
    return itip_open(t, top);
}

/* ---- mail, which may arrive in any order and may hold only some occurrences ---- */

/* RFC 5546 2.1.5. In a tie, a cancellation stands. */
static bool is_outdated(const struct ical_node *given, const struct ical_node *old)
{
    if (!old || itip_sequence(given) != itip_sequence(old))
        return itip_sequence(given) < itip_sequence(old);
    int order = slice_cmp(ical_value(given, "DTSTAMP"), ical_value(old, ITIP_MAIL_STAMP));
    return order < 0 || (order == 0 && itip_is_canceled(old));
}

bool itip_precedes_end(const struct itip *t, const struct itip_meeting *request, const struct itip_meeting *last,
                       int64_t ended_s)
{
    char ended[ICAL_TIME_TEXT_SIZE];
    if (!last || !slice_ieq(itip_address(itip_organizer(request)), itip_address(itip_organizer(last))))
        return false;
    bool is_message = ical_property(last->top, "METHOD") != NULL;
    ICAL_EACH_ENTRY(given, request->top) {
        const struct ical_node *old = itip_entry(t, last, itip_id(given));
        old = old ? old : last->master;
        struct slice stamp = ical_value(old, is_message ? "DTSTAMP" : ITIP_MAIL_STAMP);
        bool is_later = slice_cmp(ical_value(given, "DTSTAMP"),
                                  stamp.n > 0 ? stamp : ical_time_text(ended_s, ICAL_FORM_UTC, ended)) > 0;
        if (!old || (itip_sequence(given) == itip_sequence(old) ? is_later : itip_sequence(given) > itip_sequence(old)))
            return false;
    }
    return !is_message || itip_method_of(last->top) == ITIP_CANCEL;
}

static void stamp_record(struct ical_node *entry, const struct ical_node *given)
{
    if (ical_property(given, "DTSTAMP"))
        ical_set(entry, ITIP_MAIL_STAMP, slice_first(ical_value(given, "DTSTAMP"), ICAL_TIME_TEXT_SIZE));
}

/* The sender cannot answer for the attendee, who stays on the list even if the update names only the sender's own mailing list. */
static void request_add(struct itip *t, struct ical_node *top, const struct ical_node *given,
                        const struct ical_node *old, const struct itip_party *party, bool is_shortened)
{
    struct ical_node *entry = entry_adopt(t, top, given, old, party);
    bool stands = (is_shortened || itip_same(t, entry, old, ITIP_TIMES)) && !itip_is_canceled(old);
    if (!itip_attendee(entry, party, false) && itip_attendee(old, party, false))
        ical_append(entry, ical_clone(t->arena, itip_attendee(old, party, false)));
    itip_answer_set(entry, party, itip_answer(stands ? itip_attendee(old, party, false) : NULL));
    stamp_record(entry, given);
}

static void cancel_add(struct ical_node *top, const struct ical_node *given, const struct ical_node *old)
{
    struct ical_node *entry = ical_append(top, ical_clone(top->arena, old));
    ical_set(entry, "STATUS", SLICE_LITERAL("CANCELLED"));
    if (itip_sequence(given) > itip_sequence(old))
        itip_number_set(entry, "SEQUENCE", itip_sequence(given));
    stamp_record(entry, given);
}

/* A CANCEL that names attendees and has no STATUS removes only those (RFC 5546 3.2.5). */
static bool concerns(const struct ical_node *given, const struct ical_node *old, const struct itip_party *party,
                     bool cancels)
{
    if (!party || (cancels ? itip_is_canceled(given) || !ical_property(given, "ATTENDEE")
                           : itip_attendee(old, party, false) && !itip_is_canceled(old)))
        return true;
    return itip_attendee(given, party, false) || itip_attendee(given, party, true);
}

/* Outlook names the organizer and the attendees only in the master. */
static const struct ical_node *people_inherit(struct itip *t, const struct ical_node *given,
                                              const struct ical_node *master)
{
    if (!master || !itip_id(given) || ical_property(given, "ATTENDEE"))
        return given;
    struct ical_node *entry = ical_clone(t->arena, given);
    struct ical_node *first = entry->first;
    bool has_organizer = ical_property(given, "ORGANIZER") != NULL;
    ICAL_EACH_PROPERTY(p, master, NULL)
        if (!itip_is_exhausted(t) && (ical_is(p, "ATTENDEE") || (!has_organizer && ical_is(p, "ORGANIZER"))))
            ical_insert_before(first, itip_copy(t, p));
    return entry;
}

static void zones_keep(struct ical_node *top, const struct ical_node *from)
{
    struct number_map present = {0};
    ICAL_EACH_COMPONENT(zone, top, "VTIMEZONE")
        number_map_add(&present, itip_time_key(ical_value(zone, "TZID"), 0), 0);
    ICAL_EACH_COMPONENT(zone, from, "VTIMEZONE")
        if (number_map_add(&present, itip_time_key(ical_value(zone, "TZID"), 0), 0))
            ical_append(top, ical_clone(top->arena, zone));
    number_map_close(&present);
}

/* Outlook and Gmail send a series and its overrides in separate messages, so only a later revision ends an override, and not one
 * that just shortens the series. */
static bool outlasts(struct itip *t, const struct itip_meeting *copy, const struct ical_node *old,
                     const struct itip_meeting *series)
{
    uint64_t sequence = itip_sequence(series->master);
    if (itip_find(&series->excluded, itip_key(t, itip_id(old))) || itip_is_canceled(copy->master))
        return false;
    return !copy->master || (itip_keeps(t, copy, series, itip_key(t, itip_id(old))) &&
                             (sequence <= itip_sequence(old) || sequence == itip_sequence(copy->master) ||
                              itip_is_shortened(t, copy, series)));
}

/* Within one revision of a series, further exclusions are the attendee's. */
static void exclusions_carry(struct itip *t, struct itip_meeting *result, const struct itip_meeting *copy)
{
    if (!itip_same(t, copy->master, result->master, ITIP_TIMES | ITIP_SEQUENCE) && !itip_is_shortened(t, copy, result))
        return;
    for (size_t i = 0; i < copy->excluded.n; i++)
        if (!itip_find(&result->excluded, copy->excluded.slots[i].key) &&
            !itip_find(&result->entries, copy->excluded.slots[i].key))
            itip_exclude(t, result->master, copy->excluded.slots[i].node);
}

/* Carries over an entry that the message has not replaced. */
static void entry_carry(struct itip *t, struct itip_meeting *result, const struct itip_meeting *copy,
                        const struct ical_node *old, const struct itip_meeting *message, const struct itip_party *party)
{
    const struct ical_node *renewed = own_override_renew(t, copy, old, message);
    if (old == copy->master)
        ical_insert_before(result->entries.slots[0].node, ical_clone(t->arena, old));
    else if (result->master && itip_method_of(message->top) == ITIP_CANCEL)
        cancel_add(result->top, message->master, old);
    else if (result->master && renewed)
        request_add(t, result->top, renewed, old, party, false);
    else if (!result->master || outlasts(t, copy, old, result))
        ical_append(result->top, ical_clone(t->arena, old));
}

/* "This and all following" (RFC 5546 3.2.5). Few clients understand RANGE, so the series gets an end instead. */
static struct itip_meeting *future_cancel(struct itip *t, const struct itip_meeting *copy,
                                          const struct ical_node *given)
{
    int64_t key = itip_key(t, itip_id(given));
    struct itip_meeting *m = itip_open(t, ical_clone(t->arena, copy->top));
    if (m->master && itip_end_before(t, m, key)) {
        if (itip_sequence(given) > itip_sequence(m->master))
            itip_number_set(m->master, "SEQUENCE", itip_sequence(given));
        stamp_record(m->master, given);
        return m;
    }
    for (size_t i = 0; i < m->entries.n; i++) {
        if (m->master || m->entries.slots[i].key >= key) {
            cancel_add(m->top, given, m->entries.slots[i].node);
            ical_remove(m->entries.slots[i].node);
        }
    }
    return itip_open(t, m->top);
}

struct itip_meeting *itip_answers_adopt(struct itip *t, const struct itip_meeting *copy,
                                        const struct itip_meeting *given, const struct itip_party *party)
{
    struct itip_meeting *m = itip_open(t, ical_clone(t->arena, copy->top));
    bool is_answered = false;
    ICAL_EACH_ENTRY(entry, given->top) {
        const struct ical_node *attendee = itip_attendee(entry, party, false);
        struct ical_node *own = itip_occurrence(t, m, itip_id(entry));
        bool stands =
            entry == given->master ? own && !itip_adds(t, given, copy, false) : itip_same(t, own, entry, ITIP_TIMES);
        if (itip_answer_is(attendee, "NEEDS-ACTION") || !own || itip_is_canceled(own) || !stands)
            continue;
        itip_answer_set(own, party, itip_answer(attendee));
        if (!ical_component(own, "VALARM"))
            ICAL_EACH_COMPONENT(alarm, entry, "VALARM")
                ical_append(own, ical_clone(t->arena, alarm));
        if (!own->parent)
            ical_append(m->top, own);
        is_answered = true;
    }
    return is_answered ? itip_open(t, m->top) : NULL;
}

struct itip_meeting *itip_mail_apply(struct itip *t, const struct itip_meeting *copy,
                                     const struct itip_meeting *message, const struct itip_party *party)
{
    bool cancels = itip_method_of(message->top) == ITIP_CANCEL;
    struct ical_node *top = itip_frame(t, cancels && copy ? copy : message);
    zones_keep(top, copy ? copy->top : NULL);
    for (size_t i = 0; i < message->entries.n; i++) {
        const struct ical_node *given = people_inherit(t, message->entries.slots[i].node, message->master);
        const struct ical_node *old = itip_occurrence(t, copy, itip_id(given));
        if (!concerns(given, old, party, cancels) || is_outdated(given, old || !copy ? old : copy->master))
            continue;
        if (!cancels) {
            request_add(t, top, given, old, party, !itip_id(given) && itip_is_shortened(t, copy, message));
        } else if (copy && ical_param_is(itip_id(given), "RANGE", "THISANDFUTURE")) {
            return future_cancel(t, copy, given);
        } else if (old) {
            cancel_add(top, given, old);
        } else if (copy && given == message->master) { /* the party has only single occurrences */
            ICAL_EACH_ENTRY(single, copy->top)
                if (!is_outdated(given, single))
                    cancel_add(top, given, single);
            break;
        }
    }
    struct itip_meeting *result = itip_open(t, top);
    if (result && copy)
        exclusions_carry(t, result, copy);
    for (size_t i = 0; result && copy && i < copy->entries.n; i++)
        if (!itip_find(&result->entries, copy->entries.slots[i].key))
            entry_carry(t, result, copy, copy->entries.slots[i].node, message, party);
    return itip_open(t, top);
}
