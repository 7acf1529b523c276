/* The availability report as CSV: one table, whose first column says what each row is. Pure. */
#include "node/operations/monitor/uptime_report.h"

#include "base/json.h"
#include "protocol/csv/csv_cell.h"

/* After the column "record". A cell is the first of these members that the row has. */
static const struct {
    const char *title, *keys[2];
} columns[] = {
    {"kind", {"kind"}},
    {"protocols", {"protocol", "protocols"}},
    {"start", {"start", "time"}},
    {"duration_s", {"duration_ms"}},
    {"availability", {"availability"}},
    {"target", {"target"}},
    {"met", {"met"}},
    {"up_s", {"up_ms"}},
    {"down_s", {"down_ms"}},
    {"unmeasured_s", {"unmeasured_ms"}},
    {"budget_left_s", {"budget_left_ms"}},
    {"text", {"cause", "text"}},
};
enum { COLUMN_N = sizeof columns / sizeof columns[0] };

static void cell_write(const json_t *value, struct buf *out)
{
    json_int_t ms = json_integer_value(value);
    if (json_is_integer(value))
        buf_printf(out, "%lld", (ms < 0 ? ms - 999 : ms) / 1000);
    else if (json_is_boolean(value))
        buf_append_str(out, json_is_true(value) ? "yes" : "no");
    else if (json_is_string(value))
        csv_cell_write(slice_str(json_string_value(value)), out);
    for (size_t i = 0; i < json_array_size(value); i++) /* names of protocols */
        buf_printf(out, "%s%s", i ? " " : "", json_string_value(json_array_get(value, i)));
}

/* Takes the reference. */
static void row_write(const char *record, json_t *row, struct buf *out)
{
    buf_append_str(out, record);
    for (size_t i = 0; i < COLUMN_N; i++) {
        const json_t *value = json_object_get(row, columns[i].keys[0]);
        buf_append_byte(out, ',');
        cell_write(value || !columns[i].keys[1] ? value : json_object_get(row, columns[i].keys[1]), out);
    }
    buf_append_byte(out, '\n');
    json_decref(row);
}

/* The columns are fixed, so each number has a row. */
static void requests_write(const json_t *rows, struct buf *out)
{
    for (size_t i = 0; i < 2 * json_array_size(rows); i++) {
        const char *kind = i % 2 ? "served" : "attempted";
        json_t *row = json_copy(json_array_get(rows, i / 2));
        json_object_set_new(row, "kind", json_string(kind));
        json_object_set_new(row, "text", json_sprintf("%lld", json_get_int(row, kind)));
        row_write("requests", row, out);
    }
}

static void outbound_write(json_t *outbound, struct buf *out)
{
    const json_t *incidents = json_object_get(outbound, "incidents");
    if (outbound)
        row_write("outbound", json_incref(outbound), out);
    for (size_t i = 0; i < json_array_size(incidents); i++)
        row_write("outbound-incident", json_incref(json_array_get(incidents, i)), out);
}

void uptime_report_csv(const json_t *report, struct buf *out)
{
    static const char *const lists[][2] = {
        {"protocols", "protocol"}, {"days", "day"}, {"incidents", "incident"}, {"events", "event"}, {"notes", "note"}};
    json_int_t covered_ms = json_get_int(report, "to_ms") - json_get_int(report, "from_ms");
    buf_append_str(out, "record");
    for (size_t i = 0; i < COLUMN_N; i++)
        buf_printf(out, ",%s", columns[i].title);
    buf_append_byte(out, '\n');
    row_write("period",
              json_pack("{s:O*, s:I, s:O}", "start", json_object_get(report, "from"), "duration_ms", covered_ms,
                        "target", json_object_get(report, "target")),
              out);
    for (size_t k = 0; k < sizeof lists / sizeof lists[0]; k++) {
        const json_t *rows = json_object_get(report, lists[k][0]);
        JSON_EACH(row, rows)
            row_write(lists[k][1], json_is_string(row) ? json_pack("{s:O}", "text", row) : json_incref(row), out);
    }
    requests_write(json_object_get(report, "requests"), out);
    outbound_write(json_object_get(report, "outbound"), out);
}
