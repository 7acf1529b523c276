#include "protocol/itip/meeting.h"

#include "base/hash.h"
#include "protocol/ical/validate.h"

#include <stdio.h>
#include <stdlib.h>

enum { COPIED_MAX = 64 << 20, ADDRESS_MAX = 320, SHRINKABLE_MAX = 8 * ICAL_SIZE_MAX };

static size_t weight(const struct ical_node *node)
{
    size_t n = sizeof *node + node->name.n + node->params.n + node->value.n + (node->first ? 0 : node->raw.n);
    for (const struct ical_node *child = node->first; child; child = child->next)
        n += weight(child);
    return n;
}

bool itip_is_exhausted(const struct itip *t)
{
    return t->copied > COPIED_MAX;
}

struct ical_node *itip_copy(struct itip *t, const struct ical_node *node)
{
    if (itip_is_exhausted(t))
        return NULL;
    t->copied += weight(node);
    return ical_clone(t->arena, node);
}

static uint64_t folded_hash(struct slice text)
{
    uint8_t lower[ADDRESS_MAX] = {0};
    text = slice_first(text, sizeof lower);
    slice_lower(lower, text);
    return checksum64(slice_make(lower, text.n));
}

static uint64_t pair_hash(uint64_t a, uint64_t b)
{
    const uint64_t both[] = {a, b};
    return checksum64(slice_make(both, sizeof both));
}

/* ---- indexes ---- */

static void index_add(struct buf *slots, int64_t key, struct ical_node *node)
{
    buf_append(slots, &(struct itip_slot){key, node}, sizeof(struct itip_slot));
}

static int slot_compare(const void *a, const void *b)
{
    const struct itip_slot *x = a, *y = b;
    return (x->key > y->key) - (x->key < y->key);
}

static struct itip_index index_finish(struct itip *t, struct buf *slots)
{
    struct itip_index index = {arena_alloc(t->arena, buf_len(slots) + 1), buf_len(slots) / sizeof *index.slots};
    if (index.n > 0)
        memcpy(index.slots, slots->base, buf_len(slots));
    qsort(index.slots, index.n, sizeof *index.slots, slot_compare);
    buf_close(slots);
    return index;
}

struct ical_node *itip_find(const struct itip_index *index, int64_t key)
{
    const struct itip_slot wanted = {.key = key};
    const struct itip_slot *slot = bsearch(&wanted, index->slots, index->n, sizeof wanted, slot_compare);
    return slot ? slot->node : NULL;
}

void itip_reindex(struct itip *t, struct itip_meeting *m)
{
    struct buf slots = {0};
    m->master = ical_master(m->top);
    *(m->series = arena_alloc(t->arena, sizeof *m->series)) = (struct itip_series){0};
    ICAL_EACH_ENTRY(entry, m->top)
        index_add(&slots, itip_key(t, itip_id(entry)), entry);
    m->entries = index_finish(t, &slots);
    ICAL_EACH_PROPERTY(dates, m->master, "EXDATE") {
        for (struct slice rest = dates->value; rest.n > 0 && !itip_is_exhausted(t);) {
            struct ical_node *id = ical_clone(t->arena, dates);
            t->copied += sizeof *id + id->params.n;
            ical_value_set(id, ical_split(&rest, ','));
            ical_rename(id, "RECURRENCE-ID");
            index_add(&slots, itip_key(t, id), id);
        }
    }
    m->excluded = index_finish(t, &slots);
}

struct itip_meeting *itip_open(struct itip *t, struct ical_node *top)
{
    if (!top || !ical_entry_next(top, NULL))
        return NULL;
    struct itip_meeting *m = arena_alloc(t->arena, sizeof *m);
    m->top = top;
    itip_reindex(t, m);
    return m;
}

struct ical_node *itip_frame(struct itip *t, const struct itip_meeting *m)
{
    struct ical_node *top = ical_new(t->arena, "VCALENDAR");
    ical_add(top, "VERSION", SLICE_LITERAL("2.0"));
    ical_add(top, "PRODID", SLICE_LITERAL("-//Merlion//Scheduling//EN"));
    if (ical_property(m->top, "CALSCALE"))
        ical_add(top, "CALSCALE", ical_value(m->top, "CALSCALE"));
    ICAL_EACH_COMPONENT(zone, m->top, "VTIMEZONE")
        ical_append(top, ical_clone(t->arena, zone));
    return top;
}

/* ---- occurrences ---- */

uint64_t itip_time_key(struct slice zone, int64_t local_s)
{
    return pair_hash(folded_hash(zone), (uint64_t)local_s) | 1;
}

static struct ical_time time_of(const struct ical_node *property)
{
    struct ical_time time;
    return property && ical_time_read(slice_trim(property->value), &time) ? time : (struct ical_time){0};
}

static int64_t utc_of(const struct itip *t, const struct ical_node *property)
{
    struct ical_time time = time_of(property);
    uint64_t utc;
    if (time.form == ICAL_FORM_LOCAL &&
        number_map_get(t->times, itip_time_key(ical_param(property, "TZID"), time.s), &utc))
        return (int64_t)utc;
    return time.s;
}

struct ical_node *itip_id(const struct ical_node *entry)
{
    return ical_property(entry, "RECURRENCE-ID");
}

int64_t itip_key(const struct itip *t, const struct ical_node *id)
{
    return id ? utc_of(t, id) : ITIP_MASTER;
}

struct ical_node *itip_entry(const struct itip *t, const struct itip_meeting *m, const struct ical_node *id)
{
    return m ? itip_find(&m->entries, itip_key(t, id)) : NULL;
}

/* Adds the time of `id`, plus an offset, in the master's zone if `id` is in that zone, and otherwise in UTC. */
static void time_add(struct itip *t, struct ical_node *entry, const char *name, const struct ical_node *master,
                     const struct ical_node *id, int64_t offset_s)
{
    char text[ICAL_TIME_TEXT_SIZE];
    struct ical_time time = time_of(id);
    struct slice zone = ical_param(id, "TZID");
    if (time.form == ICAL_FORM_LOCAL && !slice_eq(zone, ical_param(ical_property(master, "DTSTART"), "TZID")))
        time = (struct ical_time){utc_of(t, id), ICAL_FORM_UTC};
    struct ical_node *added = ical_add(entry, name, ical_time_text(time.s + offset_s, time.form, text));
    if (time.form == ICAL_FORM_DATE)
        ical_param_set(added, "VALUE", SLICE_LITERAL("DATE"));
    if (time.form == ICAL_FORM_LOCAL && zone.n > 0) {
        ical_param_set(added, "TZID", zone);
        number_map_add(t->times, itip_time_key(zone, time.s + offset_s), (uint64_t)(utc_of(t, id) + offset_s));
    }
}

static const char *end_name(const struct ical_node *entry)
{
    return ical_is(entry, "VTODO") ? "DUE" : "DTEND";
}

static int64_t length_of(const struct itip *t, const struct ical_node *entry)
{
    const struct ical_node *end = ical_property(entry, end_name(entry));
    struct ical_duration d;
    if (end)
        return utc_of(t, end) - utc_of(t, ical_property(entry, "DTSTART"));
    return ical_duration_read(ical_value(entry, "DURATION"), &d) ? d.days * ICAL_DAY_S + d.s : 0;
}

struct ical_node *itip_derive(struct itip *t, const struct itip_meeting *m, const struct ical_node *id)
{
    static const char *const dropped[] = {"RRULE", "RDATE", "EXRULE", "EXDATE", "DTSTART", "DTEND", "DUE"};
    if (!m || !id || itip_is_exhausted(t) || itip_find(&m->excluded, itip_key(t, id)))
        return NULL;
    if (!itip_recurs(m->master))
        return NULL;
    struct ical_node *entry = itip_copy(t, m->master);
    for (size_t i = 0; i < sizeof dropped / sizeof *dropped; i++)
        ical_remove_all(entry, dropped[i]);
    time_add(t, entry, "RECURRENCE-ID", m->master, id, 0);
    time_add(t, entry, "DTSTART", m->master, id, 0);
    if (ical_property(m->master, end_name(entry)))
        time_add(t, entry, end_name(entry), m->master, id, length_of(t, m->master));
    return entry;
}

struct ical_node *itip_occurrence(struct itip *t, const struct itip_meeting *m, const struct ical_node *id)
{
    struct ical_node *entry = itip_entry(t, m, id);
    return entry ? entry : itip_derive(t, m, id);
}

void itip_exclude(struct itip *t, struct ical_node *master, const struct ical_node *id)
{
    time_add(t, master, "EXDATE", master, id, 0);
}

/* ---- entries ---- */

static uint64_t number_of(const struct ical_node *entry, const char *name, uint64_t otherwise)
{
    return slice_u64_or(ical_value(entry, name), UINT32_MAX, otherwise);
}

uint64_t itip_sequence(const struct ical_node *entry)
{
    return number_of(entry, "SEQUENCE", 0);
}

uint64_t itip_sent_sequence(const struct ical_node *entry)
{
    return number_of(entry, ITIP_SENT_SEQUENCE, itip_sequence(entry));
}

void itip_number_set(struct ical_node *entry, const char *name, uint64_t number)
{
    char text[24];
    snprintf(text, sizeof text, "%llu", (unsigned long long)number);
    ical_set(entry, name, slice_str(text));
}

bool itip_is_canceled(const struct ical_node *entry)
{
    return ical_value_is(entry, "STATUS", "CANCELLED");
}

bool itip_is_personal(const struct ical_node *node)
{
    return ical_is(node, "VALARM") || ical_is(node, "COLOR") || ical_is(node, "CATEGORIES") ||
           ical_is(node, ITIP_NO_REMINDER) || slice_istarts(node->name, SLICE_LITERAL("X-MOZ-")) ||
           slice_istarts(node->name, SLICE_LITERAL("X-APPLE-TRAVEL-"));
}

static unsigned aspect_of(const struct ical_node *property)
{
    static const char *const texts[] = {"SUMMARY", "LOCATION",   "DESCRIPTION", "STATUS",   "CLASS",     "URL",
                                        "ATTACH",  "CONFERENCE", "GEO",         "PRIORITY", "RESOURCES", "COMMENT"};
    if (ical_is(property, "ATTENDEE"))
        return ITIP_ATTENDEES;
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
        if (ical_is(property, texts[i]))
            return ITIP_TEXTS;
    return ical_is(property, "RRULE") || ical_is(property, "RDATE") || ical_is(property, "EXRULE") ? ITIP_TIMES : 0;
}

/* Clients reorder the parts of a rule, and add or drop defaults. */
static uint64_t rule_digest(const struct ical_node *property)
{
    uint64_t sum = 0;
    for (struct slice rest = property->value; rest.n > 0;) {
        struct slice part = ical_split(&rest, ical_is(property, "RDATE") ? ',' : ';');
        if (!slice_ieq(part, SLICE_LITERAL("INTERVAL=1")) && !slice_ieq(part, SLICE_LITERAL("WKST=MO")))
            sum += pair_hash(folded_hash(property->name), checksum64(part));
    }
    return sum;
}

static uint64_t digest(const struct itip *t, const struct ical_node *entry, unsigned aspects)
{
    uint64_t sum = aspects & ITIP_SEQUENCE ? itip_sent_sequence(entry) : 0;
    if (aspects & ITIP_TIMES)
        sum += pair_hash((uint64_t)utc_of(t, ical_property(entry, "DTSTART")), (uint64_t)length_of(t, entry));
    ICAL_EACH_PROPERTY(p, entry, NULL) {
        unsigned aspect = aspect_of(p) & aspects;
        if (aspect == ITIP_TIMES)
            sum += rule_digest(p);
        else if (aspect == ITIP_TEXTS && p->value.n > 0)
            sum += pair_hash(folded_hash(p->name), checksum64(ical_unescape(t->arena, p->value)));
        else if (aspect == ITIP_ATTENDEES)
            sum += pair_hash(folded_hash(p->value) + itip_is_server_agent(p),
                             aspects & ITIP_ANSWERS ? folded_hash(itip_answer(p)) : 0);
    }
    return sum;
}

bool itip_same(const struct itip *t, const struct ical_node *a, const struct ical_node *b, unsigned aspects)
{
    return a && b && digest(t, a, aspects) == digest(t, b, aspects);
}

bool itip_excludes_more(const struct itip_meeting *a, const struct itip_meeting *b)
{
    for (size_t i = 0; i < a->excluded.n; i++)
        if (!itip_find(&b->excluded, a->excluded.slots[i].key))
            return true;
    return false;
}

static bool is_within(struct itip *t, const struct itip_meeting *a, const struct itip_meeting *b, unsigned aspects)
{
    ICAL_EACH_ENTRY(entry, a->top)
        if (!itip_same(t, entry, itip_occurrence(t, b, itip_id(entry)), aspects))
            return false;
    return !itip_excludes_more(a, b);
}

bool itip_same_meeting(struct itip *t, const struct itip_meeting *a, const struct itip_meeting *b, unsigned aspects)
{
    return a && b && is_within(t, a, b, aspects) && is_within(t, b, a, aspects);
}

/* By local parts, and without the organizer, whose renames the server follows by itself. It also adds the members of lists. */
static uint64_t guests_digest(const struct itip_meeting *m)
{
    struct slice organizer = itip_address(itip_organizer(m));
    struct number_map seen = {0};
    uint64_t sum = 0;
    ITIP_EACH_ATTENDEE(attendee, m) {
        struct slice address = itip_address(attendee);
        uint64_t key = itip_address_key(slice_first(address, slice_find(address, '@')));
        if (!slice_ieq(address, organizer) && !ical_param(attendee, "MEMBER").p && number_map_add(&seen, key, 0))
            sum += key;
    }
    number_map_close(&seen);
    return sum;
}

uint64_t itip_digest(struct itip *t, const struct itip_meeting *m)
{
    const struct itip local = {.arena = t->arena, .times = &(struct number_map){0}}; /* tzdata differs between nodes */
    uint64_t sum = guests_digest(m);
    ICAL_EACH_ENTRY(entry, m->top)
        if (!itip_same(t, entry, itip_derive(t, m, itip_id(entry)), ITIP_TIMES | ITIP_TEXTS))
            sum +=
                pair_hash((uint64_t)itip_key(&local, itip_id(entry)), digest(&local, entry, ITIP_TIMES | ITIP_TEXTS));
    for (size_t i = 0; i < m->excluded.n; i++)
        sum += pair_hash((uint64_t)itip_key(&local, m->excluded.slots[i].node), 0);
    return sum | 1;
}

uint64_t itip_highest_sequence(const struct itip_meeting *m)
{
    uint64_t highest = 0;
    for (size_t i = 0; m && i < m->entries.n; i++)
        if (itip_sequence(m->entries.slots[i].node) > highest)
            highest = itip_sequence(m->entries.slots[i].node);
    return highest;
}

/* ---- people ---- */

struct ical_node *itip_attendee_next(const struct itip_meeting *m, const struct ical_node *previous)
{
    const struct ical_node *entry = previous ? previous->parent : NULL;
    struct ical_node *next = previous ? ical_next(previous, "ATTENDEE") : NULL;
    while (m && !next && (entry = ical_entry_next(m->top, entry)) != NULL)
        next = ical_property(entry, "ATTENDEE");
    return next;
}

struct slice itip_address(const struct ical_node *property)
{
    struct slice scheme = SLICE_LITERAL("mailto:"), value = property ? slice_trim(property->value) : (struct slice){0};
    if (slice_istarts(value, scheme))
        value = slice_from(value, scheme.n);
    else if (slice_find(value, '@') == value.n || slice_find(value, ':') < value.n || slice_find(value, '/') < value.n)
        value = ical_param(property, "EMAIL"); /* but Zoom gives a bare address */
    for (size_t i = 0; i < value.n; i++)
        if (value.p[i] <= ' ' || value.p[i] == '<' || value.p[i] == '>' || value.p[i] == ',')
            return (struct slice){0};
    return value.n <= ADDRESS_MAX && slice_find(value, '@') < value.n ? value : (struct slice){0};
}

uint64_t itip_address_key(struct slice address)
{
    return folded_hash(address) | 1;
}

struct ical_node *itip_organizer(const struct itip_meeting *m)
{
    struct ical_node *organizer = NULL;
    for (size_t i = 0; m && i < m->entries.n && !organizer; i++)
        organizer = ical_property(m->entries.slots[i].node, "ORGANIZER");
    return organizer;
}

bool itip_has_one_organizer(const struct itip_meeting *m)
{
    struct slice address = itip_address(itip_organizer(m));
    ICAL_EACH_ENTRY(entry, m->top)
        ICAL_EACH_PROPERTY(organizer, entry, "ORGANIZER")
            if (!slice_ieq(itip_address(organizer), address))
                return false;
    return true;
}

bool itip_is_server_agent(const struct ical_node *property)
{
    return !ical_param(property, "SCHEDULE-AGENT").p || ical_param_is(property, "SCHEDULE-AGENT", "SERVER");
}

bool itip_has_client_agent(const struct itip_meeting *m)
{
    ITIP_EACH_ATTENDEE(attendee, m)
        if (!itip_is_server_agent(attendee))
            return true;
    return false;
}

struct slice itip_answer(const struct ical_node *attendee)
{
    struct slice answer = ical_param(attendee, "PARTSTAT");
    return answer.n > 0 ? slice_first(answer, 64) : SLICE_LITERAL("NEEDS-ACTION");
}

bool itip_answer_is(const struct ical_node *attendee, const char *answer)
{
    return slice_ieq(itip_answer(attendee), slice_str(answer));
}

struct itip_index itip_attendees(struct itip *t, const struct ical_node *entry)
{
    struct buf slots = {0};
    ICAL_EACH_PROPERTY(attendee, entry, "ATTENDEE")
        index_add(&slots, (int64_t)itip_address_key(itip_address(attendee)), attendee);
    return index_finish(t, &slots);
}

static void attendee_shrink(struct ical_node *attendee, const struct itip_index *named)
{
    static const char *const needless[][2] = {
        {"CUTYPE", "INDIVIDUAL"}, {"ROLE", "REQ-PARTICIPANT"}, {"PARTSTAT", "NEEDS-ACTION"}, {"X-NUM-GUESTS", "0"},
        {"RSVP", NULL},           {"SCHEDULE-STATUS", NULL}};
    for (size_t i = 0; i < sizeof needless / sizeof *needless; i++)
        if (!needless[i][1] || ical_param_is(attendee, needless[i][0], needless[i][1]))
            ical_param_remove(attendee, needless[i][0]);
    if (itip_address(attendee).n > 0 && itip_find(named, (int64_t)itip_address_key(itip_address(attendee))))
        ical_param_remove(attendee, "CN");
}

struct slice itip_shrink(struct arena *a, struct slice text)
{
    const bool is_large = text.n > ICAL_SIZE_MAX && text.n <= SHRINKABLE_MAX;
    const struct ical_node *top = is_large ? ical_component(ical_parse(a, text), "VCALENDAR") : NULL;
    if (!top)
        return text;
    const struct itip_index named = itip_attendees(&(struct itip){.arena = a}, ical_master(top));
    ICAL_EACH_ENTRY(entry, top)
        ICAL_EACH_PROPERTY(attendee, itip_id(entry) ? entry : NULL, "ATTENDEE")
            attendee_shrink(attendee, &named);
    return ical_written(top);
}

bool itip_party_has(const struct itip_party *party, const struct ical_node *property, bool as_list)
{
    for (struct slice address = itip_address(property); party && address.n > 0; party = party->next)
        if (party->is_list == as_list && slice_ieq(party->address, address))
            return true;
    return false;
}

struct ical_node *itip_attendee(const struct ical_node *entry, const struct itip_party *party, bool as_list)
{
    ICAL_EACH_PROPERTY(attendee, entry, "ATTENDEE")
        if (itip_party_has(party, attendee, as_list))
            return attendee;
    return NULL;
}

struct slice itip_mailto(struct arena *a, struct slice address)
{
    size_t size = sizeof "mailto:" + address.n;
    char *text = arena_alloc(a, size);
    snprintf(text, size, "mailto:%.*s", (int)address.n, (const char *)address.p);
    return slice_str(text);
}

struct ical_node *itip_attendee_ensure(struct ical_node *entry, const struct itip_party *party)
{
    struct ical_node *own = itip_attendee(entry, party, false);
    const struct ical_node *list = own ? NULL : itip_attendee(entry, party, true);
    if (!list)
        return own;
    own = ical_add(entry, "ATTENDEE", itip_mailto(entry->arena, party->address));
    ical_param_set(own, "MEMBER", list->value);
    ical_param_set(own, "PARTSTAT", SLICE_LITERAL("NEEDS-ACTION"));
    ical_param_set(own, "RSVP", SLICE_LITERAL("TRUE"));
    return own;
}

void itip_answer_set(struct ical_node *entry, const struct itip_party *party, struct slice answer)
{
    ICAL_EACH_PROPERTY(attendee, entry, "ATTENDEE")
        if (itip_party_has(party, attendee, false) && !slice_ieq(itip_answer(attendee), answer))
            ical_param_set(attendee, "PARTSTAT", answer);
}
