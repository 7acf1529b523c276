#include "ctl/show_uptime.h"

#include "base/json.h"
#include "ctl/show.h"

#include <stdlib.h>

/* Each is shown like the result of a command; `name` is its heading. */
static const struct admin_verb tables[] = {
    {.name = "",
     .head = {{"from_ms", "FROM", ADMIN_MOMENT}, {"to_ms", "TO", ADMIN_MOMENT}, {"target", "TARGET %", ADMIN_TEXT}},
     .rows = "protocols",
     .columns = {{"protocol", "PROTOCOL", ADMIN_TEXT},
                 {"availability", "AVAILABLE %", ADMIN_NUMBER},
                 {"met", "TARGET MET", ADMIN_TEXT},
                 {"down_ms", "DOWN", ADMIN_DURATION},
                 {"unmeasured_ms", "UNMEASURED", ADMIN_DURATION},
                 {"budget_ms", "ERROR BUDGET", ADMIN_DURATION},
                 {"budget_left_ms", "LEFT", ADMIN_DURATION}}},
    {.name = "\nRequests of clients:\n",
     .rows = "requests",
     .columns = {{"protocol", "PROTOCOL", ADMIN_TEXT},
                 {"availability", "SERVED %", ADMIN_NUMBER},
                 {"met", "TARGET MET", ADMIN_TEXT},
                 {"attempted", "ATTEMPTED", ADMIN_NUMBER},
                 {"failed", "FAILED", ADMIN_NUMBER}}},
    {.name = "\nIncidents:\n",
     .rows = "incidents",
     .columns = {{"start_ms", "START", ADMIN_MOMENT},
                 {"duration_ms", "LENGTH", ADMIN_DURATION},
                 {"kind", "KIND", ADMIN_TEXT},
                 {"protocols", "PROTOCOLS", ADMIN_JOINED},
                 {"cause", "CAUSE", ADMIN_TEXT}}},
    {.name = "\nOutages of outbound mail, which is not part of all:\n",
     .rows = "outbound_incidents",
     .columns = {{"start_ms", "START", ADMIN_MOMENT},
                 {"duration_ms", "LENGTH", ADMIN_DURATION},
                 {"cause", "CAUSE", ADMIN_TEXT}}},
    {.name = "\nFailovers, upgrades and drills:\n",
     .rows = "events",
     .columns = {{"time_ms", "TIME", ADMIN_MOMENT}, {"kind", "KIND", ADMIN_TEXT}, {"text", "EVENT", ADMIN_TEXT}}},
    {.name = "\nFailover drills:\n",
     .rows = "failover_drills",
     .columns = {{"started_ms", "START", ADMIN_MOMENT},
                 {"number", "DRILL", ADMIN_NUMBER},
                 {"by", "BY", ADMIN_TEXT},
                 {"zone", "ZONE", ADMIN_TEXT},
                 {"state", "RESULT", ADMIN_TEXT},
                 {"longest_wait_ms", "LONGEST WAIT MS", ADMIN_NUMBER},
                 {"sent", "SENT", ADMIN_NUMBER},
                 {"lost", "LOST", ADMIN_NUMBER},
                 {"error", "CAUSE", ADMIN_TEXT}}},
};

static void duration_reword(json_t *row, const char *key, const char *suffix)
{
    AUTO_BUF text = {};
    show_duration(llabs(json_get_int(row, key)), &text);
    buf_append_str(&text, suffix);
    json_object_set_new(row, key, json_stringn((const char *)buf_slice(&text).p, buf_len(&text)));
}

static void table_show(const struct admin_verb *table, json_t *data, struct buf *out)
{
    const json_t *rows = json_object_get(data, table->rows);
    JSON_EACH(row, rows) {
        if (json_get_int(row, "budget_left_ms") < 0)
            duration_reword(row, "budget_left_ms", " over");
        if (json_get_bool(row, "ongoing"))
            duration_reword(row, "duration_ms", " so far");
    }
    if (json_array_size(rows)) {
        buf_append_str(out, table->name);
        show_data(table, data, out);
    }
}

void show_uptime(const json_t *data, struct buf *out)
{
    json_auto_t *copy = json_deep_copy(data);
    json_t *outbound = json_object_get(copy, "outbound");
    if (outbound) {
        json_array_append(json_object_get(copy, "protocols"), outbound);
        json_object_set(copy, "outbound_incidents", json_object_get(outbound, "incidents"));
    }
    buf_append_slice(out, json_get_slice(data, "csv"));
    for (size_t i = 0; i < sizeof tables / sizeof tables[0]; i++)
        table_show(&tables[i], copy, out);
    if (buf_len(out) && json_array_size(json_object_get(data, "notes")))
        buf_append_byte(out, '\n');
}
