/* Builds a new object from the properties and parameters that are known to hold no content. Pure. */
#include "protocol/ical/redact.h"

static void property_copy(const struct ical_node *from, const char *name, struct ical_node *component)
{
    static const char *const parameters[] = {"TZID", "VALUE", "RANGE", "FBTYPE"};
    struct ical_node *copy = ical_add(component, name, from->value);
    for (size_t i = 0; i < sizeof parameters / sizeof *parameters; i++) {
        struct slice value = ical_param(from, parameters[i]);
        if (value.p)
            ical_param_set(copy, parameters[i], value);
    }
}

static void properties_copy(const struct ical_node *from, struct ical_node *to)
{
    static const char *const names[] = {"VERSION",  "PRODID",   "CALSCALE", "METHOD", "UID",
                                        "DTSTAMP",  "SEQUENCE", "DTSTART",  "DTEND",  "DURATION",
                                        "DUE",      "RRULE",    "RDATE",    "EXRULE", "EXDATE",
                                        "FREEBUSY", "TRANSP",   "STATUS",   "CLASS",  "RECURRENCE-ID"};
    ICAL_EACH_PROPERTY(property, from, NULL) {
        for (size_t i = 0; i < sizeof names / sizeof *names; i++)
            if (ical_is(property, names[i]))
                property_copy(property, names[i], to);
    }
}

void ical_redact(const struct ical_node *original, struct buf *out)
{
    AUTO_ARENA arena = {};
    struct ical_node *calendar = ical_new(&arena, "VCALENDAR");
    properties_copy(original, calendar);
    ICAL_EACH_COMPONENT(zone, original, "VTIMEZONE") {
        ical_append(calendar, ical_clone(&arena, zone));
    }
    ICAL_EACH_ENTRY(entry, original) {
        struct ical_node *copy = ical_add_component(calendar, arena_str(&arena, entry->name));
        properties_copy(entry, copy);
        if (!ical_is(entry, "VFREEBUSY"))
            ical_add(copy, "SUMMARY", SLICE_LITERAL("Busy"));
    }
    ical_write(calendar, out);
}

void ical_redact_people(struct ical_node *calendar, struct buf *out)
{
    ICAL_EACH_ENTRY(entry, calendar) {
        ical_remove_all(entry, "ORGANIZER");
        ical_remove_all(entry, "ATTENDEE");
        ical_remove_all(entry, "VALARM");
    }
    if (calendar)
        ical_write(calendar, out);
}
