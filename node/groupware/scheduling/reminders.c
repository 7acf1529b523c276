/* Gives a meeting that an attendee accepts their default reminder, which webmail's settings store. On a scheduler. */
#include "node/groupware/scheduling/internal.h"
#include "store/attributes.h"
#include "store/preferences.h"

#include <stdio.h>

enum { MINUTE_MS = 60 * 1000, DEFAULT_MS = 10 * MINUTE_MS, DATE_LENGTH = 8 };

/* The preference is a JSON string of milliseconds (web/mail/calendar/options.js). False: the user wants no reminder. */
static bool default_get(struct scheduler *s, uint64_t account, uint64_t *ms_r)
{
    struct slice json;
    *ms_r = DEFAULT_MS;
    (void)store_attribute_get(s->view, owner_account(account), SLICE_LITERAL(PREFERENCE_ATTRIBUTE_PREFIX "reminder"),
                              &json);
    if (json.n < 2 || json.p[0] != '"')
        return true;
    return slice_u64(slice_make(json.p + 1, json.n - 2), UINT32_MAX, ms_r) == 0;
}

static void alarm_add(struct ical_node *entry, uint64_t before_ms)
{
    char trigger[32];
    snprintf(trigger, sizeof trigger, "-PT%uM", (unsigned)(before_ms / MINUTE_MS));
    struct ical_node *alarm = ical_add_component(entry, "VALARM");
    ical_add(alarm, "ACTION", SLICE_LITERAL("DISPLAY"));
    ical_add(alarm, "DESCRIPTION", SLICE_LITERAL("Reminder"));
    ical_add(alarm, "TRIGGER", slice_str(trigger));
}

static bool attends(const struct ical_node *entry, const struct itip_party *party)
{
    const struct ical_node *attendee = itip_attendee(entry, party, false);
    return itip_answer_is(attendee, "ACCEPTED") || itip_answer_is(attendee, "TENTATIVE");
}

void reminders_add(struct scheduler *s, uint64_t account, const struct itip_meeting *before,
                   const struct itip_meeting *after, const struct itip_party *party)
{
    uint64_t before_ms = 0;
    if (!after || room_get(s->view, account, NULL) || !default_get(s, account, &before_ms))
        return;
    ICAL_EACH_COMPONENT(entry, after->top, "VEVENT") {
        if (ical_component(entry, "VALARM") || ical_property(entry, ITIP_NO_REMINDER) || itip_is_canceled(entry) ||
            ical_value(entry, "DTSTART").n == DATE_LENGTH)
            continue;
        const struct ical_node *old = itip_occurrence(&s->itip, before, itip_id(entry));
        if (ical_component(old, "VALARM") || ical_property(old, ITIP_NO_REMINDER))
            ical_add(entry, ITIP_NO_REMINDER, SLICE_LITERAL("TRUE"));
        else if (attends(entry, party) && !attends(old, party))
            alarm_add(entry, before_ms);
    }
}
