#include "ctl/audit_dump.h"

#include "base/json.h"
#include "base/utc.h"
#include "ctl/connection.h"
#include "protocol/csv/csv_cell.h"

#include <errno.h>
#include <stdio.h>

/* After the column "time". */
static const char *const columns[] = {"seq",     "time_ms", "logged_ms", "operation",   "node",     "who", "client",
                                      "command", "outcome", "detail",    "detail_hash", "previous", "hash"};
enum { COLUMN_N = sizeof columns / sizeof columns[0] };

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
    struct buf line = {0};
    char time[UTC_TEXT_SIZE];
    buf_append_str(&line, utc_text(json_get_int(record, "time_ms"), UTC_RFC3339, time));
    for (size_t i = 0; i < COLUMN_N; i++) {
        const json_t *value = json_object_get(record, columns[i]);
        buf_append_byte(&line, ',');
        if (json_is_integer(value))
            buf_printf(&line, "%" JSON_INTEGER_FORMAT, json_integer_value(value));
        else
            csv_cell_write(slice_make(json_string_value(value), json_string_length(value)), &line);
    }
    buf_append_str(&line, "\r\n");
    (void)fwrite(buf_slice(&line).p, 1, buf_len(&line), stdout);
    buf_close(&line);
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
    bool csv = slice_eq(json_get_slice(args, "format"), SLICE_LITERAL("csv"));
    for (bool first = true, more = true; more; first = false) {
        struct admin_answer answer = {0};
        int rc = connection_ask(c, o->verb->name, args, &answer, &detail);
        enum ctl_exit code = ctl_answer_check(o, rc, &detail, &answer);
        if (code != CTL_OK) {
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
