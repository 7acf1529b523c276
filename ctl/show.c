#include "ctl/show.h"

#include "base/err.h"
#include "base/escape.h"
#include "base/json.h"
#include "base/split.h"
#include "ctl/show_reports.h"
#include "ctl/show_uptime.h"
#include "ctl/table.h"
#include "ctl/time_zone.h"
#include "protocol/admin/readable.h"

static const char units[] = "KMGT";

void show_bytes(uint64_t n, struct buf *out)
{
    double value = (double)n;
    size_t unit = 0;

    if (n < 1024) {
        buf_printf(out, "%llu B", (unsigned long long)n);
        return;
    }
    for (value /= 1024; value >= 1023.95 && unit + 1 < sizeof(units) - 1; unit++)
        value /= 1024;
    buf_printf(out, "%.1f %ciB", value, units[unit]);
}

void show_duration(int64_t ms, struct buf *out)
{
    long long s = ms / 1000;

    if (s >= 86400)
        buf_printf(out, "%lldd %lldh", s / 86400, s / 3600 % 24);
    else if (s >= 3600)
        buf_printf(out, "%lldh %lldm", s / 3600, s / 60 % 60);
    else if (s >= 60)
        buf_printf(out, "%lldm %llds", s / 60, s % 60);
    else
        buf_printf(out, "%llds", s);
}

static void show_joined(const json_t *list, struct buf *out)
{
    for (size_t i = 0; i < json_array_size(list); i++) {
        const char *item = json_string_value(json_array_get(list, i));
        buf_printf(out, "%s%s", i > 0 ? ", " : "", item ? item : "?");
    }
}

/* What is of another type than the table of verbs promises is shown as it is. */
static void show_any(const json_t *value, struct buf *out)
{
    if (json_is_string(value)) {
        buf_append_str(out, json_string_value(value));
    } else if (json_is_boolean(value)) {
        buf_append_str(out, json_is_true(value) ? "yes" : "no");
    } else if (value && !json_is_null(value)) {
        json_append(out, value, JSON_COMPACT | JSON_ENCODE_ANY);
    }
}

/* One value; appended without a line end. */
static void show_value(enum admin_format format, const json_t *value, struct buf *out)
{
    int64_t n = json_integer_value(value);

    if (format == ADMIN_LIMIT)
        format = n ? ADMIN_NUMBER : ADMIN_QUOTA;
    if (format == ADMIN_SUBSET && json_array_size(value) == 0)
        buf_append_str(out, json_is_array(value) ? "(none)" : "(all)");
    else if ((format == ADMIN_JOINED || format == ADMIN_SUBSET) && json_is_array(value))
        show_joined(value, out);
    else if ((format == ADMIN_DATE || format == ADMIN_LAST_DAY) && json_is_string(value))
        time_zone_write_date(json_string_value(value), format == ADMIN_LAST_DAY, out);
    else if (!json_is_integer(value) || n < 0 || format == ADMIN_TEXT || format == ADMIN_NUMBER)
        show_any(value, out);
    else if (format == ADMIN_QUOTA && n == 0)
        buf_append_str(out, "none");
    else if (format == ADMIN_BYTES || format == ADMIN_QUOTA)
        show_bytes((uint64_t)n, out);
    else if (format == ADMIN_DURATION)
        show_duration(n, out);
    else
        time_zone_write(n, format == ADMIN_MOMENT, out);
}

/* The leader is marked with "*", the node that answers with "@". */
static void marks(const json_t *row, const char *key, struct buf *out)
{
    bool leader = json_get_bool(row, "leader"), self = json_get_bool(row, "self");

    if (strcmp(key, "name") != 0 || !(leader || self))
        return;
    buf_append_str(out, leader && self ? " *@" : leader ? " *" : " @");
}

/* The whole output is for a zone file or for another program, and keeps its A-labels. */
static bool verb_is_literal(const struct admin_verb *verb)
{
    return verb && split_has(SLICE_LITERAL("domain dns,domain check,domain sign,user client-setup"), ',',
                             slice_str(verb->name));
}

/* Members that may look like a domain name, but are found only as they are spelled. */
static bool member_is_literal(const char *key)
{
    static const char keys[] =
        "message_id subject mailbox script file path token bucket value default base audiences client_id";
    return split_has(slice_str(keys), ' ', slice_str(key));
}

void show_text(const struct admin_verb *verb, struct slice text, struct buf *out)
{
    if (verb_is_literal(verb))
        buf_append_slice(out, text);
    else
        readable_write(text, out);
}

void show_message(const struct admin_verb *verb, struct slice text, struct buf *out)
{
    AUTO_BUF zoned = {};

    time_zone_write_text(text, &zoned);
    show_text(verb, buf_slice(&zoned), out);
}

static void row_add(struct table *t, const struct admin_verb *verb, const struct admin_column *columns,
                    const json_t *row)
{
    AUTO_BUF cell = {}, value = {};

    for (unsigned i = 0; i < t->columns; i++) {
        const struct admin_column *c = &columns[i];
        buf_clear(&cell);
        buf_clear(&value);
        show_value(c->format, json_object_get(row, c->key), member_is_literal(c->key) ? &cell : &value);
        show_text(verb, buf_slice(&value), &cell);
        marks(row, c->key, &cell);
        if (strcmp(c->key, "value") == 0 && strncmp(verb->name, "settings ", strlen("settings ")) == 0)
            table_cell_lines(t, buf_terminate(&cell));
        else
            table_cell(t, buf_terminate(&cell));
    }
}

static void table_begin(struct table *t, const struct admin_column *columns)
{
    const char *titles[ADMIN_COLUMNS_MAX];
    bool right[ADMIN_COLUMNS_MAX];
    unsigned n = 0;

    for (; n < ADMIN_COLUMNS_MAX && columns[n].key; n++) {
        enum admin_format f = columns[n].format;
        titles[n] = columns[n].title;
        right[n] = f == ADMIN_NUMBER || f == ADMIN_BYTES || f == ADMIN_QUOTA;
    }
    table_init(t, n, titles, right);
}

static void status_head(const json_t *data, struct buf *out)
{
    const char *cluster = json_get_string(data, "cluster");
    const char *leader = json_get_string(data, "leader");
    json_int_t format = json_get_int(data, "format");

    buf_printf(out, "Cluster %s, term %lld, commit %lld, ", cluster ? cluster : "-",
               (long long)json_get_int(data, "term"), (long long)json_get_int(data, "commit"));
    if (format)
        buf_printf(out, "format %lld, ", (long long)format);
    if (leader && leader[0])
        buf_printf(out, "leader %s\n\n", leader);
    else
        buf_append_str(out, "no leader: writes wait until a quorum (a majority of the voters) is reachable\n\n");
    if (json_get_bool(data, "read_only"))
        buf_append_str(out, "This node lets users read without a quorum; see: mailctl node read-only\n\n");
}

static void age_foot(const char *title, const json_t *age, struct buf *out)
{
    if (json_is_null(age)) {
        buf_printf(out, "%s: none recorded\n", title);
    } else if (age) {
        buf_printf(out, "%s: ", title);
        show_duration(json_integer_value(age), out);
        buf_append_str(out, " ago\n");
    }
}

static void backup_foot(const json_t *data, struct buf *out)
{
    const char *drill_error = json_get_string(data, "drill_error");
    const char *damage = json_get_string(data, "backup_damage");
    age_foot("\nLast backup", json_object_get(data, "backup_age_ms"), out);
    age_foot("Last successful restore drill", json_object_get(data, "drill_age_ms"), out);
    if (drill_error)
        buf_printf(out, "The last restore drill FAILED: %s\n", drill_error);
    if (damage)
        buf_printf(out, "A backup found damage: %s\n", damage);
}

static void storage_foot(const json_t *storage, struct buf *out)
{
    if (!json_is_object(storage))
        return;
    buf_append_str(out, "\nObject storage: bucket ");
    show_any(json_object_get(storage, "bucket"), out);
    buf_append_str(out, " at ");
    show_any(json_object_get(storage, "endpoint"), out);
    buf_append_str(out, ", region ");
    show_any(json_object_get(storage, "region"), out);
    buf_append_str(out, json_get_bool(storage, "enabled") ? "\n" : " (tiering is off)\n");
}

/* "Last body scrub: n1 2d ago, n2 9d ago (current pass 42%), n3 none yet" */
static void scrub_foot(const json_t *data, struct buf *out)
{
    size_t shown = 0;

    JSON_EACH(member, json_object_get(data, "members")) {
        const json_t *scrub = json_object_get(member, "scrub"), *age = json_object_get(scrub, "age_ms");
        const char *name = json_get_string(member, "name");
        double total = json_number_value(json_object_get(scrub, "total"));
        if (!name || !json_is_object(scrub))
            continue;
        buf_printf(out, "%s%s ", shown++ ? ", " : "\nLast body scrub: ", name);
        if (json_is_integer(age))
            show_duration(json_integer_value(age), out);
        buf_append_str(out, json_is_integer(age) ? " ago" : "none yet");
        if (total > 0)
            buf_printf(out, " (current pass %.0f%%)",
                       100 * json_number_value(json_object_get(scrub, "checked")) / total);
    }
    if (shown)
        buf_append_byte(out, '\n');
}

/* "Behind: n4 by 12s (3.1 MiB)" */
static void lag_foot(const json_t *data, struct buf *out)
{
    size_t shown = 0;

    JSON_EACH(member, json_object_get(data, "members")) {
        json_int_t ms = json_get_int(member, "lag_ms");
        if (ms <= 0)
            continue;
        buf_append_str(out, shown++ ? ", " : "\nBehind: ");
        show_any(json_object_get(member, "name"), out);
        buf_append_str(out, " by ");
        show_duration(ms, out);
        buf_append_str(out, " (");
        show_bytes((uint64_t)json_get_int(member, "lag_bytes"), out);
        buf_append_byte(out, ')');
    }
    if (shown)
        buf_append_byte(out, '\n');
}

/* "n5 serves no clients, sends no mail, hands leadership on" */
static void duties_foot(const json_t *data, struct buf *out)
{
    static const char *const duties[][2] = {
        {"clients", "serves no clients"}, {"deliveries", "sends no mail"}, {"lead", "hands leadership on"}};

    JSON_EACH(member, json_object_get(data, "members")) {
        unsigned shown = 0;
        for (size_t k = 0; k < sizeof duties / sizeof duties[0]; k++) {
            if (!json_is_false(json_object_get(json_object_get(member, "duties"), duties[k][0])))
                continue;
            buf_append_str(out, shown ? "," : "\n");
            if (!shown++)
                show_any(json_object_get(member, "name"), out);
            buf_printf(out, " %s", duties[k][1]);
        }
        if (shown)
            buf_append_byte(out, '\n');
    }
}

static void zones_foot(const json_t *zones, struct buf *out)
{
    json_int_t count = json_get_int(zones, "count");
    bool two = json_get_int(zones, "required") == 2;

    if (count > 1 || two)
        buf_printf(out, "\nZones: %lld, and a write must be in %d (acknowledge.zones)\n", (long long)count,
                   two ? 2 : 1);
    if (count == 2 && two)
        buf_append_str(out,
                       "Each write waits for both zones, and mail is deferred while either is away. A tiebreaker in "
                       "a third zone avoids these pauses.\n");
}

static void status_foot(const json_t *data, struct buf *out)
{
    const json_t *problems = json_object_get(data, "problems");

    lag_foot(data, out);
    duties_foot(data, out);
    zones_foot(json_object_get(data, "zones"), out);
    backup_foot(data, out);
    scrub_foot(data, out);
    storage_foot(json_object_get(data, "storage"), out);
    if (json_array_size(problems) > 0)
        buf_append_str(out, "\n");
    for (size_t i = 0; i < json_array_size(problems); i++) {
        const char *problem = json_string_value(json_array_get(problems, i));
        const json_t *condition = json_array_get(json_object_get(data, "conditions"), i);
        const json_t *advice = json_object_get(condition, "advice"), *fix = json_object_get(condition, "fix");
        const json_t *runbook = json_object_get(condition, "runbook");
        buf_append_str(out, "! ");
        show_message(NULL, slice_str(problem ? problem : "?"), out);
        buf_append_byte(out, '\n');
        if (json_string_length(advice) > 0)
            buf_printf(out, "  %s\n", json_string_value(advice));
        if (json_string_length(fix) > 0)
            buf_printf(out, "  Fix: %s\n", json_string_value(fix));
        if (json_string_length(runbook) > 0)
            buf_printf(out, "  See /usr/share/doc/merlion/%s\n", json_string_value(runbook));
    }
    if (json_string_length(json_object_get(data, "upgrade")) > 0)
        buf_printf(out, "\n%s\n", json_get_string(data, "upgrade"));
}

static void verify_foot(const json_t *data, struct buf *out)
{
    const char *text = "\nREPLICAS DIFFER: leave the nodes unchanged and report this as a bug.\n";

    if (json_get_bool(data, "same"))
        text = "\nAll replicas are the same.\n";
    else if (json_is_false(json_object_get(data, "differ")))
        text = "\nNot all replicas could be compared; those that were compared are the same. See mailctl status, then "
               "try again.\n";
    buf_append_str(out, text);
    json_int_t lost = json_get_int(data, "lost");
    if (lost)
        buf_printf(
            out,
            "MESSAGE BODIES ARE LOST: no reachable node has %lld of them. Repair them with mailctl backup restore.\n",
            (long long)lost);
}

/* One row, a line for each column. */
static void list_write(const struct admin_verb *verb, const struct admin_column *columns, const json_t *row,
                       struct buf *out)
{
    AUTO(table) t;

    table_begin(&t, columns);
    row_add(&t, verb, columns, row);
    table_write_list(&t, out);
}

/* Above rows. A list of what is not so (NO ANSWER FROM) is shown when it has something. */
static void head_write(const struct admin_verb *verb, const json_t *data, struct buf *out)
{
    const struct admin_column *head = verb->head;
    struct admin_column shown[ADMIN_COLUMNS_MAX + 1] = {{0}};
    unsigned n = 0;

    for (unsigned i = 0; i < ADMIN_COLUMNS_MAX && head[i].key; i++)
        if (head[i].format != ADMIN_JOINED || json_array_size(json_object_get(data, head[i].key)) > 0)
            shown[n++] = head[i];
    if (n == 0)
        return;
    list_write(verb, shown, data, out);
    buf_append_byte(out, '\n');
}

static void rows_write(const struct admin_verb *verb, const json_t *rows, struct buf *out)
{
    AUTO(table) t;

    table_begin(&t, verb->columns);
    JSON_EACH(row, rows)
        row_add(&t, verb, verb->columns, row);
    table_write(&t, out);
}

static void backup_status_foot(const struct admin_verb *verb, const json_t *data, struct buf *out)
{
    static const struct admin_column columns[ADMIN_COLUMNS_MAX] = {{"destination", "BUCKET", ADMIN_TEXT},
                                                                   {"endpoint", "ENDPOINT", ADMIN_TEXT},
                                                                   {"state", "STATE", ADMIN_TEXT},
                                                                   {"next_ms", "NEXT BACKUP", ADMIN_TIME},
                                                                   {"locked_until_ms", "LOCKED UNTIL", ADMIN_TIME}};
    if (json_is_object(json_object_get(data, "bucket"))) {
        buf_append_byte(out, '\n');
        list_write(verb, columns, json_object_get(data, "bucket"), out);
    }
    backup_foot(data, out);
}

static void more_foot(const json_t *data, struct buf *out)
{
    json_int_t shown = json_get_int(data, "shown");
    json_int_t matched = json_get_int(data, "matched");

    if (matched > shown)
        buf_printf(out, "\n%lld of %lld shown: see --limit\n", (long long)shown, (long long)matched);
}

static void growth_foot(const json_t *data, struct buf *out)
{
    static const struct admin_verb table = {.name = "",
                                            .columns = {{"address", "ACCOUNT", ADMIN_TEXT},
                                                        {"growth_bytes", "GROWTH", ADMIN_BYTES},
                                                        {"used_bytes", "USED", ADMIN_BYTES},
                                                        {"retained_bytes", "RETAINED", ADMIN_BYTES}}};
    if (json_array_size(json_object_get(data, "accounts")) == 0)
        return;
    buf_append_str(out, "\nAccounts that grew most in the last ");
    show_duration(json_get_int(data, "growth_ms"), out);
    buf_append_str(out, ":\n");
    rows_write(&table, json_object_get(data, "accounts"), out);
}

void show_notes(const json_t *data, struct buf *out)
{
    JSON_EACH(note, json_object_get(data, "notes")) {
        escape_text(slice_str(json_string_value(note) ? json_string_value(note) : "?"), ESCAPE_LINE, out);
        buf_append_byte(out, '\n');
    }
}

void show_data(const struct admin_verb *verb, const json_t *data, struct buf *out)
{
    if (strcmp(verb->name, "status") == 0)
        status_head(data, out);
    head_write(verb, data, out);
    if (verb->rows)
        rows_write(verb, json_object_get(data, verb->rows), out);
    else if (verb->columns[0].key && (strcmp(verb->name, "alias remove") != 0 || json_object_get(data, "targets")))
        list_write(verb, verb->columns, data, out);
    if (strcmp(verb->name, "verify") == 0)
        verify_foot(data, out);
    if (strcmp(verb->name, "status") == 0)
        status_foot(data, out);
    if (strcmp(verb->name, "backup status") == 0)
        backup_status_foot(verb, data, out);
    if (strcmp(verb->name, "domain reports") == 0)
        show_reports(data, out);
    if (strcmp(verb->name, "uptime") == 0)
        show_uptime(data, out);
    if (strcmp(verb->name, "storage usage") == 0)
        growth_foot(data, out);
    if (strcmp(verb->name, "storage key export") == 0)
        show_any(json_object_get(data, "text"), out);
    more_foot(data, out);
}
