#include "ctl/audit_dump.h"

#include "base/escape.h"
#include "ctl/connection.h"

#include <errno.h>
#include <stdio.h>
#include <time.h>

/* After the column "time". */
static const char *const columns[] = {"seq",     "time_ms", "logged_ms", "operation",   "node",     "who", "client",
                                      "command", "outcome", "detail",    "detail_hash", "previous", "hash"};
enum { COLUMN_N = sizeof columns / sizeof columns[0] };

/* A spreadsheet that splits at semicolons ignores the quotes of all cells but the first, so a formula may also begin after one. */
static void cell_write(struct slice text)
{
    struct buf line = {0};
    bool at_start = true;
    escape_text(text, ESCAPE_LINE, &line);
    text = buf_slice(&line);
    (void)fputs(",\"", stdout);
    for (size_t i = 0; i < text.n; i++) {
        int c = text.p[i];
        if (at_start && strchr("=+-@", c))
            putchar('\'');
        if (c == '"')
            putchar('"');
        putchar(c);
        at_start = c == ';' || (at_start && (c == ' ' || c == '"'));
    }
    putchar('"');
    buf_close(&line);
}

static void csv_head_write(void)
{
    (void)fputs("time", stdout);
    for (size_t i = 0; i < COLUMN_N; i++)
        printf(",%s", columns[i]);
    (void)fputs("\r\n", stdout);
}

/* RFC 4180. */
static void csv_write(const json_t *record)
{
    time_t seconds = (time_t)(json_integer_value(json_object_get(record, "time_ms")) / 1000);
    struct tm tm = {0};
    char text[32] = "";
    gmtime_r(&seconds, &tm);
    (void)strftime(text, sizeof text, "%Y-%m-%dT%H:%M:%SZ", &tm);
    (void)fputs(text, stdout);
    for (size_t i = 0; i < COLUMN_N; i++) {
        const json_t *value = json_object_get(record, columns[i]);
        if (json_is_integer(value))
            printf(",%" JSON_INTEGER_FORMAT, json_integer_value(value));
        else
            cell_write(slice_make(json_string_value(value), json_string_length(value)));
    }
    (void)fputs("\r\n", stdout);
}

static void page_write(const json_t *records, bool csv)
{
    for (size_t i = 0; i < json_array_size(records); i++) {
        if (csv) {
            csv_write(json_array_get(records, i));
        } else {
            (void)json_dumpf(json_array_get(records, i), stdout, JSON_COMPACT | JSON_ENSURE_ASCII);
            putchar('\n');
        }
    }
}

static enum ctl_exit pages_write(const struct options *o, struct connection *c, json_t *args)
{
    struct err_detail detail;
    bool csv = slice_eq(slice_str(json_string_value(json_object_get(args, "format"))), SLICE_LITERAL("csv"));
    for (bool first = true, more = true; more; first = false) {
        struct admin_answer answer;
        int rc = connection_ask(c, o->verb->name, args, &answer, &detail);
        if (rc)
            return ctl_fail(o, rc, detail.text, NULL);
        if (answer.kind == ADMIN_ERROR) {
            enum ctl_exit code = ctl_fail(o, answer.code, answer.text, answer.hint);
            admin_answer_close(&answer);
            return code;
        }
        if (first && csv)
            csv_head_write();
        page_write(json_object_get(answer.data, "records"), csv);
        more = json_object_set(args, "after", json_object_get(answer.data, "after")) == 0;
        admin_answer_close(&answer);
        if (fflush(stdout) != 0 || ferror(stdout)) {
            err_set(&detail, ERR_IO, "cannot write the audit log: %s", strerror(errno));
            return ctl_fail(o, ERR_IO, detail.text, NULL);
        }
    }
    return CTL_OK;
}

enum ctl_exit ctl_audit_dump(const struct options *o)
{
    struct connection c;
    struct err_detail detail;
    int rc = connection_open(&c, o, o->timeout_s, &detail);
    if (rc)
        return ctl_fail(o, rc, detail.text, NULL);
    json_t *args = json_copy(o->args);
    enum ctl_exit code = pages_write(o, &c, args);
    json_decref(args);
    connection_close(&c);
    return code;
}
