/* Splits an iCalendar file into calendar objects (RFC 4791 4.1). */
#include "protocol/interchange/internal.h"

#include "base/hash.h"

struct entry {
    struct chunk chunk;
    struct slice uid, title;
    uint64_t digest, sequence;
    unsigned calendar;
    struct entry *next_object, *next, *last; /* next, last: with the same UID */
};

struct splitter {
    struct interchange_reader *reader;
    struct arena arena, scratch;
    struct buf entries;                          /* pointers. The maps have positions in it */
    struct number_map objects, instances, zones; /* by UID; with RECURRENCE-ID too; by TZID and calendar */
    struct entry *first, **tail;
    unsigned calendar; /* counts the VCALENDARs */
    bool is_vcalendar_1, is_cancellation;
};

static struct entry *entry_find(const struct splitter *s, const struct number_map *map, uint64_t key)
{
    uint64_t at;
    void *entry = NULL;
    if (number_map_get(map, key | 1, &at))
        memcpy(&entry, s->entries.base + at, sizeof entry);
    return entry;
}

static void entry_index(struct splitter *s, struct number_map *map, uint64_t key, void *entry)
{
    if (number_map_add(map, key | 1, buf_len(&s->entries)))
        buf_append(&s->entries, &entry, sizeof entry);
}

/* calendar 0: the first definition in the file. */
static uint64_t zone_key(struct slice name, unsigned calendar)
{
    return checksum64(name) + 2 * (uint64_t)calendar;
}

static void header_take(struct splitter *s, struct slice line)
{
    struct interchange_reader *r = s->reader;
    const struct ical_node *p = ical_property(ical_parse(&s->scratch, line), NULL);
    const struct slice value = slice_trim(ical_text(p));
    if (slice_istarts(line, SLICE_LITERAL("BEGIN:VCALENDAR"))) {
        s->calendar++;
        s->is_vcalendar_1 = s->is_cancellation = false;
        r->is_truncated = true;
    }
    r->is_truncated &= !slice_istarts(line, SLICE_LITERAL("END:VCALENDAR"));
    s->is_vcalendar_1 |= ical_is(p, "VERSION") && slice_eq(value, SLICE_LITERAL("1.0"));
    s->is_cancellation |= ical_is(p, "METHOD") && slice_ieq(value, SLICE_LITERAL("CANCEL"));
    if (ical_is(p, "X-WR-CALNAME") && !r->name[0] && value.n && value.n < sizeof r->name)
        memcpy(r->name, value.p, value.n);
    if (ical_is(p, "X-APPLE-CALENDAR-COLOR") && !r->color[0] && value.n && value.n < sizeof r->color)
        memcpy(r->color, value.p, value.n);
}

static void object_add(struct splitter *s, struct entry *e)
{
    e->last = *s->tail = e;
    s->tail = &e->next_object;
}

/* Of two revisions of an instance, the later one counts. Some programs give different events one UID: those are separated. */
static void entry_place(struct splitter *s, struct entry *e, struct slice recurrence_id)
{
    const uint64_t instance = checksum64(e->uid) + 3 * checksum64(recurrence_id);
    struct entry *object = entry_find(s, &s->objects, checksum64(e->uid)),
                 *twin = entry_find(s, &s->instances, instance);
    if (twin && twin->sequence < e->sequence) {
        twin->chunk = e->chunk;
        twin->sequence = e->sequence;
        twin->digest = e->digest;
    } else if (twin && twin->sequence == e->sequence && twin->digest != e->digest) {
        e->uid = uid_make(&s->arena, e->digest);
        object_add(s, e);
    } else if (!twin && object) {
        object->last = object->last->next = e;
    } else if (!twin) {
        entry_index(s, &s->objects, checksum64(e->uid), e);
        object_add(s, e);
    }
    entry_index(s, &s->instances, instance, e);
}

/* For an entry that has none. web/mail/transfer/read.js derives the same, so that each recognizes what the other imported. */
static struct slice uid_derive(struct splitter *s, const struct ical_node *c)
{
    struct body_hasher hasher = {0};
    if (s->reader->uid_seed.n)
        return uid_make(&s->arena, checksum64(s->reader->uid_seed));
    ICAL_EACH_PROPERTY(p, c, NULL) {
        if (ical_is(p, "DTSTAMP") || ical_is(p, "UID"))
            continue;
        body_hasher_feed(&hasher, p->params);
        body_hasher_feed(&hasher, slice_trim(p->value));
        body_hasher_feed(&hasher, SLICE_LITERAL("\n"));
    }
    const struct body_hash hash = body_hasher_end(&hasher);
    return uid_make(&s->arena, get_be64(hash.b));
}

static void component_take(struct splitter *s, struct chunk chunk)
{
    struct ical_node *c = chunk_parse(&s->scratch, &chunk);
    struct entry *e = arena_alloc(&s->arena, sizeof *e);
    const bool is_zone = ical_is(c, "VTIMEZONE");
    if (s->is_vcalendar_1)
        chunk.refusal = "vCalendar 1.0 is not supported: export it as iCalendar";
    if (s->is_cancellation && c && !is_zone)
        ical_set(c, "STATUS", SLICE_LITERAL("CANCELLED"));
    chunk.text = arena_copy(&s->arena, chunk.refusal ? SLICE_LITERAL("") : ical_written(c));
    *e = (struct entry){.chunk = chunk,
                        .uid = arena_copy(&s->arena, ical_value(c, "UID")),
                        .title = arena_copy(&s->arena, ical_text(ical_property(c, "SUMMARY"))),
                        .digest = component_digest(c),
                        .calendar = s->calendar};
    (void)slice_u64(ical_value(c, "SEQUENCE"), UINT64_MAX, &e->sequence);
    if (chunk.refusal) {
        object_add(s, e);
    } else if (is_zone) {
        const struct slice name = slice_trim(ical_text(ical_property(c, "TZID")));
        entry_index(s, &s->zones, zone_key(name, s->calendar), e);
        entry_index(s, &s->zones, zone_key(name, 0), e);
    } else {
        if (e->uid.n == 0)
            e->uid = uid_derive(s, c);
        entry_place(s, e, ical_value(c, "RECURRENCE-ID"));
    }
}

static void zones_write(struct splitter *s, const struct entry *e, const struct ical_node *c,
                        struct number_map *written, struct buf *out)
{
    ICAL_EACH_PROPERTY(p, c, NULL) {
        const struct slice name = ical_param(p, "TZID");
        const struct entry *zone = entry_find(s, &s->zones, zone_key(name, e->calendar));
        zone = zone ? zone : entry_find(s, &s->zones, zone_key(name, 0));
        if (name.n && zone && number_map_add(written, checksum64(name) | 1, 0))
            buf_append_slice(out, zone->chunk.text);
    }
}

static void object_emit(struct splitter *s, struct entry *first)
{
    AUTO_BUF text = {}, entries = {};
    struct number_map zones = {0};
    buf_append_str(&text, INTERCHANGE_CALENDAR_BEGIN);
    for (struct entry *e = first; e && !first->chunk.refusal; e = e->next) {
        struct ical_node *c = chunk_parse(&s->scratch, &e->chunk);
        if (!slice_eq(ical_value(c, "UID"), e->uid))
            ical_set(c, "UID", e->uid);
        if (!ical_property(c, "DTSTAMP"))
            ical_add(c, "DTSTAMP", SLICE_LITERAL("19700101T000000Z"));
        zones_write(s, e, c, &zones, &text);
        ical_write(c, &entries);
        arena_reset(&s->scratch);
    }
    buf_append_slice(&text, buf_slice(&entries));
    buf_append_str(&text, "END:VCALENDAR\r\n");
    s->reader->item(s->reader, &(struct interchange_item){buf_slice(&text), first->uid, first->title, first->chunk.line,
                                                          first->chunk.refusal});
    number_map_close(&zones);
}

void interchange_ics_read(struct interchange_reader *r, struct slice text)
{
    struct splitter s = {.reader = r, .tail = &s.first};
    struct chunk chunk;
    for (struct csv_cursor at = {text, 1}; chunk_next(&at, &s.scratch, &chunk); arena_reset(&s.scratch)) {
        if (!lines_recode(r, &s.scratch, &chunk.text))
            chunk.refusal = NEEDS_CHARSET;
        if (chunk.name.n)
            component_take(&s, chunk);
        else if (!chunk.refusal)
            header_take(&s, chunk.text);
    }
    r->is_single = s.first && !s.first->next_object;
    for (struct entry *e = s.first; e; e = e->next_object)
        object_emit(&s, e);
    number_map_close(&s.objects);
    number_map_close(&s.instances);
    number_map_close(&s.zones);
    buf_close(&s.entries);
    arena_close(&s.arena);
    arena_close(&s.scratch);
}
