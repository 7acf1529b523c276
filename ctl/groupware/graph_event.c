/* Graph's event resource as iCalendar. A series is written in its own time zone, so that it follows daylight saving time. */
#include "base/hash.h"
#include "base/json.h"
#include "ctl/groupware/graph_convert.h"

#include <ctype.h>

struct series {
    struct ical_node *calendar;
    const struct graph_user *user;
    const char *zone_name; /* "": UTC */
    struct tzif zone;
    struct slice uid;
    bool is_all_day;
    int64_t clock_s; /* the time of day at which its occurrences start */
    const char *remark, *refusal;
};

static bool is(const json_t *object, const char *name, const char *value)
{
    return strcasecmp(json_get_text(object, name), value) == 0;
}

static int number(const json_t *object, const char *name)
{
    return (int)json_get_int(object, name);
}

/* ---- times ---- */

bool graph_time_read(const char *text, int64_t *s_r)
{
    char basic[15];
    size_t n = 0;
    struct ical_time time = {0};
    for (; *text && n < sizeof basic; text++)
        if (*text != '-' && *text != ':')
            basic[n++] = *text;
    const bool is_valid = ical_time_read(slice_make(basic, n), &time);
    *s_r = time.s;
    return is_valid;
}

static int64_t time_of(struct series *s, const char *text)
{
    int64_t time_s;
    if (!graph_time_read(text, &time_s))
        s->refusal = "it has an unreadable time";
    return time_s;
}

static int64_t local_time_of(struct series *s, const json_t *event, const char *name)
{
    const json_t *time = json_object_get(event, name);
    const int64_t utc_s = time_of(s, json_get_text(time, "dateTime"));
    if (json_get_bool(event, "isAllDay"))
        return graph_nearest_day(utc_s) * ICAL_DAY_S;
    if (!is(time, "timeZone", "UTC"))
        s->refusal = "Graph did not give its time in UTC";
    return tzif_to_local(&s->zone, utc_s);
}

/* The id is "OID.SERIES.2026-03-01". */
static int64_t occurrence_time(struct series *s, const char *id)
{
    const char *dot = id ? strrchr(id, '.') : NULL;
    return time_of(s, dot ? dot + 1 : "") + s->clock_s;
}

static void time_add(const struct series *s, struct ical_node *entry, const char *name, int64_t local_s, bool is_date)
{
    char text[ICAL_TIME_TEXT_SIZE];
    const enum ical_time_form form = is_date ? ICAL_FORM_DATE : s->zone_name[0] ? ICAL_FORM_LOCAL : ICAL_FORM_UTC;
    struct ical_node *p = ical_add(entry, name, ical_time_text(local_s, form, text));
    if (form != ICAL_FORM_UTC)
        ical_param_set(p, is_date ? "VALUE" : "TZID", slice_str(is_date ? "DATE" : s->zone_name));
}

/* ---- recurrence ---- */

static void weekday_write(const char *name, struct buf *rule)
{
    for (size_t i = 0; name && i < 2 && name[i]; i++)
        buf_append_byte(rule, (uint8_t)toupper((unsigned char)name[i]));
}

static void weekdays_write(const json_t *pattern, struct buf *rule)
{
    const json_t *days = json_object_get(pattern, "daysOfWeek");
    const bool is_weekly = is(pattern, "type", "weekly");
    const int position = is(pattern, "index", "last")
                             ? -1
                             : 1 + is(pattern, "index", "second") + 2 * is(pattern, "index", "third") +
                                   3 * is(pattern, "index", "fourth");
    buf_append_str(rule, ";BYDAY=");
    if (!is_weekly && json_array_size(days) == 1)
        buf_printf(rule, "%d", position);
    for (size_t i = 0; i < json_array_size(days); i++) {
        buf_append_str(rule, i ? "," : "");
        weekday_write(json_string_value(json_array_get(days, i)), rule);
    }
    if (is_weekly) {
        buf_append_str(rule, json_get_text(pattern, "firstDayOfWeek")[0] ? ";WKST=" : ";WKST=SU");
        weekday_write(json_get_text(pattern, "firstDayOfWeek"), rule);
    } else if (json_array_size(days) > 1) {
        buf_printf(rule, ";BYSETPOS=%d", position);
    }
}

/* In a month that is too short, Outlook takes the last day, where iCalendar would skip the month. */
static void month_day_write(int day, bool includes_february, struct buf *rule)
{
    if (day >= 31 || day < 29 || !includes_february)
        buf_printf(rule, ";BYMONTHDAY=%d", day >= 31 ? -1 : day);
    else
        buf_printf(rule, ";BYMONTHDAY=28,29%s;BYSETPOS=-1", day == 30 ? ",30" : "");
}

static void rule_add(struct series *s, struct ical_node *entry, const json_t *recurrence)
{
    const json_t *pattern = json_object_get(recurrence, "pattern"), *range = json_object_get(recurrence, "range");
    const char *type = json_get_text(pattern, "type");
    const bool is_yearly = strstr(type, "Yearly");
    const char *frequency = is_yearly                       ? "YEARLY"
                            : strstr(type, "Monthly")       ? "MONTHLY"
                            : is(pattern, "type", "weekly") ? "WEEKLY"
                                                            : "DAILY";
    char text[ICAL_TIME_TEXT_SIZE];
    AUTO_BUF rule = {};
    buf_printf(&rule, "FREQ=%s", frequency);
    if (number(pattern, "interval") > 1)
        buf_printf(&rule, ";INTERVAL=%d", number(pattern, "interval"));
    if (is_yearly)
        buf_printf(&rule, ";BYMONTH=%d", number(pattern, "month"));
    if (strstr(type, "absolute"))
        month_day_write(number(pattern, "dayOfMonth"), !is_yearly || number(pattern, "month") == 2, &rule);
    else if (frequency[0] != 'D')
        weekdays_write(pattern, &rule);
    else if (!is(pattern, "type", "daily"))
        s->refusal = "its recurrence pattern is unknown";
    if (is(range, "type", "numbered"))
        buf_printf(&rule, ";COUNT=%d", number(range, "numberOfOccurrences"));
    if (is(range, "type", "endDate")) {
        const int64_t end_s = tzif_to_utc(&s->zone, time_of(s, json_get_text(range, "endDate")) + ICAL_DAY_S - 1);
        buf_printf(&rule, ";UNTIL=%s",
                   (const char *)ical_time_text(end_s, s->is_all_day ? ICAL_FORM_DATE : ICAL_FORM_UTC, text).p);
    }
    ical_add(entry, "RRULE", buf_slice(&rule));
}

/* ---- one entry ---- */

const char *graph_own_address(const struct graph_user *user, const char *address)
{
    const json_t *addresses = json_object_get(user->known, "addresses");
    for (size_t i = 0; i < json_array_size(addresses); i++)
        if (slice_ieq(slice_str(address), json_slice_at(addresses, i)))
            return address;
    const bool is_own = strcasecmp(address, user->account) == 0 || strcasecmp(address, user->primary) == 0;
    return is_own && address[0] ? user->account : NULL;
}

static struct ical_node *person_add(struct ical_node *entry, const char *property, const char *address,
                                    const char *name)
{
    AUTO_BUF uri = {};
    buf_printf(&uri, "mailto:%s", address);
    struct ical_node *p =
        ical_add(entry, property, strchr(address, '@') ? buf_slice(&uri) : SLICE_LITERAL("invalid:nomail"));
    if (name[0])
        ical_param_set(p, "CN", slice_str(name));
    return p;
}

static const char *participation(const json_t *status)
{
    if (is(status, "response", "accepted") || is(status, "response", "organizer"))
        return "ACCEPTED";
    return is(status, "response", "declined")              ? "DECLINED"
           : is(status, "response", "tentativelyAccepted") ? "TENTATIVE"
                                                           : "NEEDS-ACTION";
}

/* An attendee's own answer is in responseStatus, not in the list. That lacks a user who was invited through a group. */
static void people_add(const struct series *s, struct ical_node *entry, const json_t *event)
{
    const json_t *attendees = json_object_get(event, "attendees"), *answer = json_object_get(event, "responseStatus");
    const json_t *who = json_object_get(json_object_get(event, "organizer"), "emailAddress");
    const char *own = graph_own_address(s->user, json_get_text(who, "address"));
    const bool is_guest = json_is_false(json_object_get(event, "isOrganizer"));
    bool is_missing = is_guest && !own && json_array_size(attendees);
    if (!own && json_get_bool(event, "isOrganizer"))
        own = s->user->account;
    if (json_array_size(attendees) || is_guest)
        person_add(entry, "ORGANIZER", own ? own : json_get_text(who, "address"), json_get_text(who, "name"));
    JSON_EACH(attendee, attendees) {
        who = json_object_get(attendee, "emailAddress");
        own = graph_own_address(s->user, json_get_text(who, "address"));
        is_missing &= !own;
        struct ical_node *p =
            person_add(entry, "ATTENDEE", own ? own : json_get_text(who, "address"), json_get_text(who, "name"));
        ical_param_set(p, "PARTSTAT",
                       slice_str(participation(own && answer ? answer : json_object_get(attendee, "status"))));
        if (is(attendee, "type", "optional"))
            ical_param_set(p, "ROLE", SLICE_LITERAL("OPT-PARTICIPANT"));
        if (is(attendee, "type", "resource"))
            ical_param_set(p, "CUTYPE", SLICE_LITERAL("RESOURCE"));
    }
    if (is_missing)
        ical_param_set(person_add(entry, "ATTENDEE", s->user->account, ""), "PARTSTAT",
                       slice_str(participation(answer)));
}

static void text_add(struct ical_node *entry, const char *name, const char *text)
{
    if (slice_str(text).n)
        (strcmp(name, "URL") == 0 ? ical_add : ical_add_text)(entry, name, slice_str(text));
}

static void details_add(const struct series *s, struct ical_node *entry, const json_t *event)
{
    AUTO_BUF text = {};
    buf_printf(&text, "%s%s%s%c", json_get_text(json_object_get(event, "body"), "content"), s->remark,
               json_get_bool(event, "hasAttachments") ? "\n[Attachments were not copied from Microsoft 365.]" : "", 0);
    text_add(entry, "SUMMARY", json_get_text(event, "subject"));
    text_add(entry, "DESCRIPTION", (const char *)buf_slice(&text).p);
    text_add(entry, "LOCATION", json_get_text(json_object_get(event, "location"), "displayName"));
    text_add(entry, "URL", json_get_text(json_object_get(event, "onlineMeeting"), "joinUrl"));
    text_add(entry, "CLASS",
             is(event, "sensitivity", "confidential")                                      ? "CONFIDENTIAL"
             : is(event, "sensitivity", "private") || is(event, "sensitivity", "personal") ? "PRIVATE"
                                                                                           : "");
    text_add(entry, "STATUS",
             json_get_bool(event, "isCancelled") ? "CANCELLED"
             : is(event, "showAs", "tentative")  ? "TENTATIVE"
                                                 : "");
    text_add(entry, "TRANSP",
             is(event, "showAs", "free") || is(event, "showAs", "workingElsewhere") ? "TRANSPARENT" : "");
    text_add(entry, "PRIORITY", is(event, "importance", "high") ? "1" : is(event, "importance", "low") ? "9" : "");
    graph_categories_add(entry, event);
    if (json_get_bool(event, "isReminderOn")) {
        const long minutes = number(event, "reminderMinutesBeforeStart");
        struct ical_node *alarm = ical_add_component(entry, "VALARM");
        buf_clear(&text);
        buf_printf(&text, "%sPT%ldM", minutes > 0 ? "-" : "", labs(minutes));
        text_add(alarm, "ACTION", "DISPLAY");
        text_add(alarm, "DESCRIPTION", "Reminder");
        ical_add(alarm, "TRIGGER", buf_slice(&text));
    }
}

static struct ical_node *entry_add(struct series *s, const json_t *event)
{
    struct ical_node *entry = ical_add_component(s->calendar, "VEVENT");
    char text[ICAL_TIME_TEXT_SIZE];
    const struct slice sequence = json_get_slice(json_array_get(json_object_get(event, GRAPH_SEQUENCE), 0), "value");
    uint64_t revision;
    int64_t modified_s;
    (void)graph_time_read(json_get_text(event, "lastModifiedDateTime"), &modified_s);
    ical_add(entry, "UID", s->uid);
    ical_add(entry, "DTSTAMP", ical_time_text(modified_s, ICAL_FORM_UTC, text));
    if (slice_u64(sequence, INT32_MAX, &revision) == 0 && revision > 0)
        ical_add(entry, "SEQUENCE", sequence);
    time_add(s, entry, "DTSTART", local_time_of(s, event, "start"), json_get_bool(event, "isAllDay"));
    time_add(s, entry, "DTEND", local_time_of(s, event, "end"), json_get_bool(event, "isAllDay"));
    people_add(s, entry, event);
    details_add(s, entry, event);
    return entry;
}

/* ---- the whole ---- */

/* Exchange wraps the UID of another system's invitation (MS-OXCICAL 2.1.3.1.1.20.26). Later updates name the inner one. */
static struct slice uid_of(struct arena *a, const json_t *event)
{
    static const char marker[] = "7643616C2D55696401000000";
    const char *uid = json_get_text(event, "iCalUId"), *found = strcasestr(uid, marker);
    const struct slice hex = slice_str(found ? found + strlen(marker) : "");
    char *inner = arena_alloc(a, hex.n / 2 + 1);
    if (hex_decode(hex, (uint8_t *)inner, hex.n / 2) == 0 && inner[0])
        return slice_str(inner);
    return arena_copy(a, slice_str(uid[0] ? uid : json_get_text(event, "id")));
}

/* Whether the series begins on its first day in this zone, and the instances that were not moved are at its time of day. */
static bool zone_fits(struct slice name, const json_t *event, const json_t *instances)
{
    const json_t *range = json_object_get(json_object_get(event, "recurrence"), "range");
    struct series s = {0};
    bool fits = tzif_open(name, &s.zone);
    const int64_t first_s = local_time_of(&s, event, "start");
    fits &= ical_floor_div(first_s - time_of(&s, json_get_text(range, "startDate")), ICAL_DAY_S) == 0;
    for (size_t i = 0; i < json_array_size(instances) && fits; i++) {
        const json_t *instance = json_array_get(instances, i);
        fits =
            !is(instance, "type", "occurrence") || (local_time_of(&s, instance, "start") - first_s) % ICAL_DAY_S == 0;
    }
    tzif_close(&s.zone);
    return fits && !s.refusal;
}

/* Any zone that fits gives the same times, so one for each rule of daylight saving time will do. "": none fits. */
static const char *zone_infer(struct arena *a, const json_t *event, const json_t *instances)
{
    struct slice name,
        rest = SLICE_LITERAL("UTC Etc/GMT-8 Etc/GMT-14 Etc/GMT+8 Etc/GMT+12 Europe/Berlin Europe/London Europe/Athens "
                             "America/New_York America/Chicago America/Denver America/Los_Angeles Australia/Sydney "
                             "Pacific/Auckland Asia/Jerusalem Africa/Cairo America/Santiago");
    do
        name = slice_word(&rest);
    while (name.n > 0 && !zone_fits(name, event, instances));
    return arena_str(a, name);
}

static void zone_choose(struct series *s, const json_t *event, const char *name)
{
    const json_t *instances = json_object_get(event, "instances");
    const int64_t utc_s = local_time_of(s, event, "start");
    if (!name[0] && json_array_size(instances))
        name = zone_infer(s->calendar->arena, event, instances);
    if (!name[0]) {
        name = zone_infer(s->calendar->arena, event, NULL);
        s->remark = "\n[The time zone of this series is unknown. It does not follow daylight saving time.]";
    }
    if (tzif_open(slice_str(name), &s->zone)) {
        s->zone_name = name;
        vtimezone_add(s->calendar, name, &s->zone, utc_s);
    } else {
        s->refusal = "its time zone is unknown: choose a standard one in Outlook";
    }
    const int64_t local_s = local_time_of(s, event, "start");
    s->clock_s = local_s - ical_floor_div(local_s, ICAL_DAY_S) * ICAL_DAY_S;
}

/* It has from the series what it does not state. */
static void exception_add(struct series *s, json_t *series, json_t *exception)
{
    json_auto_t *event = json_copy(series);
    json_object_update(event, exception);
    const char *id = json_get_text(exception, "occurrenceId");
    const int64_t original_s =
        id[0] ? occurrence_time(s, id) : tzif_to_local(&s->zone, time_of(s, json_get_text(exception, "originalStart")));
    time_add(s, entry_add(s, event), "RECURRENCE-ID",
             s->is_all_day ? graph_nearest_day(original_s) * ICAL_DAY_S : original_s, s->is_all_day);
}

void graph_event_convert(struct arena *a, json_t *event, const struct graph_user *user, const char *zone,
                         struct interchange_item *item)
{
    const json_t *recurrence = json_object_get(event, "recurrence");
    const json_t *canceled = json_object_get(event, "cancelledOccurrences"),
                 *exceptions = json_object_get(event, "exceptionOccurrences");
    struct series s = {.calendar = ical_new(a, "VCALENDAR"),
                       .user = user,
                       .zone_name = "",
                       .uid = uid_of(a, event),
                       .is_all_day = json_get_bool(event, "isAllDay"),
                       .remark = ""};
    text_add(s.calendar, "VERSION", "2.0");
    text_add(s.calendar, "PRODID", INTERCHANGE_PRODUCT);
    if (json_is_object(recurrence) && !s.is_all_day)
        zone_choose(&s, event, zone);
    struct ical_node *master = entry_add(&s, event);
    if (json_is_object(recurrence))
        rule_add(&s, master, recurrence);
    else if (is(event, "type", "seriesMaster"))
        s.refusal = "Graph did not give its recurrence pattern";
    for (size_t i = 0; i < json_array_size(canceled); i++)
        time_add(&s, master, "EXDATE", occurrence_time(&s, json_string_value(json_array_get(canceled, i))),
                 s.is_all_day);
    for (size_t i = 0; i < json_array_size(exceptions); i++)
        exception_add(&s, event, json_array_get(exceptions, i));
    item->text = ical_written(s.calendar);
    item->uid = s.uid;
    item->refusal = s.refusal;
    tzif_close(&s.zone);
}
