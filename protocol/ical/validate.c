#include "protocol/ical/validate.h"

#include "base/hash.h"
#include "base/number_map.h"
#include "base/order.h"
#include "base/utf8.h"
#include "protocol/ical/rule.h"

#include <stdlib.h>

const char *ical_precondition(enum ical_verdict verdict, bool is_card)
{
    static const char *const names[ICAL_VERDICTS] = {
        [ICAL_VALID] = "",
        [ICAL_INVALID_DATA] = "valid-calendar-data",
        [ICAL_INVALID_OBJECT] = "valid-calendar-object-resource",
        [ICAL_UNSUPPORTED_DATA] = "supported-calendar-data",
        [ICAL_UNSUPPORTED_COMPONENT] = "supported-calendar-component",
        [ICAL_TOO_LARGE] = "max-resource-size",
        [ICAL_TOO_MANY_ATTENDEES] = "max-attendees-per-instance",
        [ICAL_TOO_MANY_INSTANCES] = "max-instances",
    };
    if (!is_card || verdict == ICAL_TOO_LARGE)
        return names[verdict];
    return verdict == ICAL_UNSUPPORTED_DATA ? "supported-address-data" : "valid-address-data";
}

static bool refuse(struct ical_object *o, enum ical_verdict verdict, const char *reason)
{
    *o = (struct ical_object){.verdict = verdict, .reason = reason};
    return false;
}

static size_t count(const struct ical_node *component, const char *name)
{
    size_t n = 0;
    ICAL_EACH_PROPERTY(property, component, name)
        n++;
    return n;
}

/* ---- syntax ---- */

static bool size_check(struct slice text, struct ical_object *o)
{
    if (text.n > ICAL_SIZE_MAX)
        return refuse(o, ICAL_TOO_LARGE, "The item is larger than 1 MiB");
    for (size_t lines = 0; text.n > 0; text = slice_from(text, slice_find(text, '\n') + 1))
        if (++lines > ICAL_LINES_MAX)
            return refuse(o, ICAL_TOO_LARGE, "The item has more than 50,000 lines");
    return true;
}

/* A carriage return within a line is refused, because some clients would start a new property there. */
static bool characters_check(struct slice text, struct ical_object *o)
{
    for (size_t at = 0; at < text.n; at++) {
        int32_t c = text.p[at];
        if (c >= 0x80) {
            int n = utf8_step(text.p + at, text.n - at, &c);
            if (n <= 0)
                n = (int)ical_folded_character(slice_from(text, at), (char[5]){0});
            if (n <= 0 || c == 0xfffe || c == 0xffff)
                return refuse(o, ICAL_INVALID_DATA, "The item is not valid UTF-8");
            at += (size_t)n - 1;
        } else if (c < ' ' && c != '\t' && c != '\n' &&
                   (c != '\r' || (at + 1 < text.n && text.p[at + 1] != '\n' && text.p[at + 1] != '\r'))) {
            return refuse(o, ICAL_INVALID_DATA, "The item contains a control character");
        }
    }
    return true;
}

/* Phones write the base64 of vCard 2.1 without indenting it. */
static bool lines_check(const struct ical_node *component, struct ical_object *o)
{
    bool may_have_junk = ical_is(component, "VCARD") && ical_value_is(component, "VERSION", "2.1");
    if (component->is_unclosed)
        return refuse(o, ICAL_INVALID_DATA, "A component has no END line");
    for (const struct ical_node *node = component->first; node; node = node->next) {
        if (node->kind == ICAL_NODE_JUNK && slice_trim(node->value).n > 0 && !may_have_junk)
            return refuse(o, ICAL_INVALID_DATA, "A line is not of the form NAME:VALUE");
        if (node->kind == ICAL_NODE_COMPONENT && (ical_type_of(node->name) & ~(unsigned)ICAL_CARD) &&
            !ical_is(component, "VCALENDAR"))
            return refuse(o, ICAL_INVALID_DATA, "An event or task is inside another component");
        if (node->kind == ICAL_NODE_COMPONENT && !lines_check(node, o))
            return false;
    }
    return true;
}

static bool top_check(const struct ical_node *root, bool is_card, struct ical_object *o)
{
    if (!root)
        return refuse(o, ICAL_INVALID_DATA, "Components are nested more than 8 deep");
    o->top = ical_component(root, NULL);
    if (!ical_is(o->top, is_card ? "VCARD" : "VCALENDAR") || ical_next(o->top, NULL) || ical_property(root, NULL))
        return refuse(o, ICAL_INVALID_DATA,
                      is_card ? "The item must be exactly one VCARD" : "The item must be exactly one VCALENDAR");
    return lines_check(root, o);
}

/* ---- content ---- */

static bool uid_check(const struct ical_node *component, struct ical_object *o)
{
    o->uid = ical_value(component, "UID");
    return o->uid.n <= ICAL_UID_MAX || refuse(o, ICAL_INVALID_DATA, "The UID is longer than 1,024 bytes");
}

static bool card_check(struct ical_object *o)
{
    o->type = ICAL_CARD;
    if (!ical_property(o->top, "VERSION"))
        return refuse(o, ICAL_INVALID_DATA, "The vCard has no VERSION");
    if (!ical_value_is(o->top, "VERSION", "2.1") && !ical_value_is(o->top, "VERSION", "3.0") &&
        !ical_value_is(o->top, "VERSION", "4.0"))
        return refuse(o, ICAL_UNSUPPORTED_DATA, "The vCard's version is not 2.1, 3.0 or 4.0");
    return uid_check(o->top, o);
}

static bool rules_check(const struct ical_node *entry, const char *name, struct ical_object *o)
{
    ICAL_EACH_PROPERTY(property, entry, name) {
        struct ical_rule rule = {0};
        if (property->value.n > 0 && !ical_rule_read(entry->arena, property->value, &rule))
            return refuse(o, ICAL_INVALID_DATA, "A recurrence rule is malformed");
        if (rule.count > ICAL_INSTANCES_MAX)
            return refuse(o, ICAL_TOO_MANY_INSTANCES, "A recurrence rule has a COUNT above 100,000");
    }
    return true;
}

static bool times_check(const struct ical_node *entry, struct ical_object *o)
{
    static const char *const names[] = {"DTSTART", "DTEND", "DUE", "RECURRENCE-ID"};
    struct ical_duration duration;
    struct ical_time time;
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        const struct ical_node *property = ical_property(entry, names[i]);
        if (property && (!ical_time_read(property->value, &time) || ical_next(property, names[i])))
            return refuse(o, ICAL_INVALID_DATA, "DTSTART, DTEND, DUE or RECURRENCE-ID is malformed or repeated");
    }
    if (ical_property(entry, "DURATION") && !ical_duration_read(ical_value(entry, "DURATION"), &duration))
        return refuse(o, ICAL_INVALID_DATA, "DURATION is malformed");
    if (count(entry, "RRULE") + count(entry, "EXRULE") > ICAL_RULES_MAX)
        return refuse(o, ICAL_TOO_MANY_INSTANCES, "A component has more than 4 recurrence rules");
    return rules_check(entry, "RRULE", o) && rules_check(entry, "EXRULE", o);
}

static bool entry_check(const struct ical_node *entry, unsigned flags, struct ical_object *o)
{
    if (ical_type_of(entry->name) != o->type)
        return refuse(o, ICAL_INVALID_OBJECT, "The item has components of different types");
    if (count(entry, "UID") != 1 || o->uid.n == 0)
        return refuse(o, ICAL_INVALID_DATA, "Each component needs exactly one UID");
    if (!slice_eq(ical_value(entry, "UID"), o->uid))
        return refuse(o, ICAL_INVALID_OBJECT, "The item has components with different UIDs");
    if (count(entry, "ORGANIZER") > 1)
        return refuse(o, ICAL_INVALID_DATA, "A component has more than one ORGANIZER");
    if (count(entry, "ATTENDEE") > ICAL_ATTENDEES_MAX)
        return refuse(o, ICAL_TOO_MANY_ATTENDEES, "A component has more than 1,000 attendees");
    if (o->type == ICAL_EVENT && !(flags & ICAL_ALLOW_METHOD) && !ical_property(entry, "DTSTART") &&
        !ical_property(entry, "RECURRENCE-ID"))
        return refuse(o, ICAL_INVALID_DATA, "The event has no DTSTART");
    ICAL_EACH_PROPERTY(access, entry, "CLASS")
        o->is_private |= !slice_ieq(slice_trim(access->value), SLICE_LITERAL("PUBLIC"));
    return times_check(entry, o);
}

static bool ids_check(size_t n, struct ical_object *o)
{
    struct slice *ids = arena_alloc(o->top->arena, n * sizeof *ids), *id = ids;
    ICAL_EACH_ENTRY(entry, o->top)
        *id++ = ical_value(entry, "RECURRENCE-ID");
    qsort(ids, n, sizeof *ids, order_slice);
    for (size_t i = 1; i < n; i++)
        if (slice_eq(ids[i - 1], ids[i]))
            return refuse(o, ICAL_INVALID_OBJECT, "Two components have the same RECURRENCE-ID, or both have none");
    return true;
}

static bool addresses_check(struct ical_object *o)
{
    struct number_map seen = {0};
    ICAL_EACH_ENTRY(entry, o->top)
        ICAL_EACH_PROPERTY(attendee, entry, "ATTENDEE")
            if (seen.n <= ICAL_ADDRESSES_MAX)
                number_map_add(&seen, checksum64(attendee->value) | 1, 0);
    bool fits = seen.n <= ICAL_ADDRESSES_MAX;
    number_map_close(&seen);
    return fits || refuse(o, ICAL_TOO_MANY_ATTENDEES, "The item has more than 5,000 different attendees");
}

static bool calendar_check(unsigned flags, struct ical_object *o)
{
    const struct ical_node *first = ical_entry_next(o->top, NULL);
    size_t n = 0;
    if (ical_property(o->top, "VERSION") && !ical_value_is(o->top, "VERSION", "2.0"))
        return refuse(o, ICAL_UNSUPPORTED_DATA, "The iCalendar version is not 2.0");
    if (ical_property(o->top, "METHOD") && !(flags & ICAL_ALLOW_METHOD))
        return refuse(o, ICAL_INVALID_OBJECT, "A stored item must not have a METHOD");
    if (!first || ical_is(first, "VCARD"))
        return refuse(o, ICAL_UNSUPPORTED_COMPONENT, "The item has no event, task or journal entry");
    o->type = ical_type_of(first->name);
    if (!uid_check(first, o))
        return false;
    ICAL_EACH_ENTRY(entry, o->top) {
        if (++n > ICAL_ENTRIES_MAX)
            return refuse(o, ICAL_TOO_MANY_INSTANCES, "The item has more than 2,000 components");
        if (!entry_check(entry, flags, o))
            return false;
    }
    return ids_check(n, o) && addresses_check(o);
}

enum ical_verdict ical_validate(struct arena *a, struct slice text, unsigned flags, struct ical_object *object_r)
{
    bool is_card = flags & ICAL_EXPECT_CARD;
    *object_r = (struct ical_object){0};
    if (size_check(text, object_r) && characters_check(text, object_r) &&
        top_check(ical_parse(a, text), is_card, object_r))
        (void)(is_card ? card_check(object_r) : calendar_check(flags, object_r));
    return object_r->verdict;
}
