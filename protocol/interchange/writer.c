#include "protocol/interchange/writer.h"

#include "base/base64.h"
#include "base/hash.h"
#include "base/json.h"
#include "protocol/interchange/columns.h"
#include "protocol/interchange/internal.h"

#include <stdio.h>

const char *interchange_suffix(enum writer_format format)
{
    return format == WRITE_ICS ? ".ics" : format == WRITE_VCF ? ".vcf" : ".csv";
}

static unsigned dialect(const struct interchange_writer *w)
{
    return w->format == WRITE_OUTLOOK_CSV ? COLUMNS_OUTLOOK : w->format == WRITE_GOOGLE_CSV ? COLUMNS_GOOGLE : 0;
}

void interchange_write_begin(struct interchange_writer *w, struct slice name, struct slice color, struct buf *out)
{
    AUTO_ARENA a = {};
    if (dialect(w))
        contact_header_write(dialect(w), out);
    if (w->format != WRITE_ICS)
        return;
    struct ical_node *calendar = ical_new(&a, "VCALENDAR");
    buf_append_str(out, INTERCHANGE_CALENDAR_BEGIN);
    if (name.n)
        ical_write(ical_add_text(calendar, "X-WR-CALNAME", name), out);
    if (color.n)
        ical_write(ical_add_text(calendar, "X-APPLE-CALENDAR-COLOR", color), out);
}

static void lines_write(const struct ical_node *component, struct buf *out)
{
    for (struct csv_cursor at = {ical_written(component), 1}; at.rest.n;) {
        buf_append_slice(out, csv_line_take(&at));
        buf_append_str(out, "\r\n");
    }
}

static void zone_rename(struct ical_node *zone, struct slice name, uint64_t digest)
{
    char other[160];
    snprintf(other, sizeof other, "%.*s %08x", (int)slice_first(name, 128).n, (const char *)name.p, (unsigned)digest);
    ical_set_text(zone, "TZID", slice_str(other));
    ICAL_EACH_ENTRY(entry, zone->parent)
        ICAL_EACH_PROPERTY(p, entry, NULL)
            if (slice_eq(ical_param(p, "TZID"), name))
                ical_param_set(p, "TZID", slice_str(other));
}

/* A file defines each TZID once. Readers know the names of IANA and Windows, but Outlook calls any zone "Customized Time Zone". */
static void zone_write(struct interchange_writer *w, struct ical_node *zone, struct buf *out)
{
    const struct slice name = ical_text(ical_property(zone, "TZID"));
    uint64_t key = checksum64(name), digest = 0, first;
    ICAL_EACH_COMPONENT(rule, zone, NULL)
        digest += component_digest(rule);
    if (number_map_get(&w->zones, key | 1, &first) && first != digest && name.n && slice_find(name, '/') == name.n &&
        !memmem(name.p, name.n, " Standard Time", 14)) {
        zone_rename(zone, name, digest);
        key += digest;
    }
    if (number_map_add(&w->zones, key | 1, digest))
        lines_write(zone, out);
}

void interchange_write_item(struct interchange_writer *w, struct slice text, struct buf *out)
{
    AUTO_ARENA a = {};
    const struct ical_node *top = ical_component(ical_parse(&a, text), NULL);
    const bool is_group =
        ical_value_is(top, "KIND", "group") || ical_value_is(top, "X-ADDRESSBOOKSERVER-KIND", "group");
    if (!top || (dialect(w) && is_group)) {
        w->omitted++;
    } else if (dialect(w)) {
        contact_row_write(dialect(w), top, out);
    } else if (w->format == WRITE_VCF) {
        lines_write(top, out);
    } else {
        ICAL_EACH_COMPONENT(zone, top, "VTIMEZONE")
            zone_write(w, zone, out);
        ICAL_EACH_ENTRY(entry, top)
            lines_write(entry, out);
    }
}

void interchange_write_end(struct interchange_writer *w, struct buf *out)
{
    if (w->format == WRITE_ICS)
        buf_append_str(out, "END:VCALENDAR\r\n");
    number_map_close(&w->zones);
}

size_t interchange_write_page(struct interchange_writer *w, const json_t *page, struct buf *out)
{
    const json_t *items = json_object_get(page, "items");
    AUTO_BUF text = {};
    if (!dialect(w))
        w->format = json_get_bool(page, "contacts") ? WRITE_VCF : WRITE_ICS;
    if (json_get_bool(page, "first") && !w->is_one_file)
        interchange_write_begin(w, json_get_slice(page, "name"), json_get_slice(page, "color"), out);
    for (size_t i = 0; i < json_array_size(items); i++, buf_clear(&text)) {
        (void)base64_decode(json_slice_at(items, i), SIZE_MAX, &text);
        interchange_write_item(w, buf_slice(&text), out);
    }
    if (json_get_bool(page, "last") && !w->is_one_file)
        interchange_write_end(w, out);
    return json_array_size(items);
}
