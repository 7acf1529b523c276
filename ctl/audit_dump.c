#include "ctl/audit_dump.h"

#include "base/json.h"
#include "ctl/connection.h"
#include "ctl/csv_rows.h"

#include <errno.h>
#include <stdio.h>

/* After the column "time". */
static const char *const columns[] = {"seq",     "time_ms", "logged_ms", "operation",   "node",     "who",  "client",
                                      "command", "outcome", "detail",    "detail_hash", "previous", "hash", nullptr};

static void page_write(const json_t *records, bool csv)
{
    if (csv)
        csv_rows_print(columns, records);
    for (size_t i = 0; i < json_array_size(records) && !csv; i++) {
        (void)json_dumpf(json_array_get(records, i), stdout, JSON_COMPACT | JSON_ENSURE_ASCII);
        putchar('\n');
    }
}

static enum ctl_exit pages_write(const struct options *o, struct connection *c, json_t *args)
{
    struct err_detail detail;
    bool csv = slice_eq(json_get_slice(args, "format"), SLICE_LITERAL("csv"));
    for (bool first = true, more = true; more; first = false) {
        AUTO(admin_answer) answer = {};
        int rc = connection_ask(c, o->verb->name, args, &answer, &detail);
        enum ctl_exit code = ctl_answer_check(o, rc, &detail, &answer);
        if (code != CTL_OK)
            return code;
        if (first && csv)
            csv_head_print(columns);
        page_write(json_object_get(answer.data, "records"), csv);
        more = json_object_set(args, "after", json_object_get(answer.data, "after")) == 0;
        if (fflush(stdout) != 0 || ferror(stdout)) {
            err_set(&detail, ERR_IO, "cannot write the audit log: %s", strerror(errno));
            return ctl_fail(o, ERR_IO, detail.text, NULL);
        }
    }
    return CTL_OK;
}

enum ctl_exit ctl_audit_dump(const struct options *o)
{
    AUTO(connection) c;
    struct err_detail detail;
    int rc = connection_open(&c, o, o->timeout_s, &detail);
    json_auto_t *args = json_copy(o->args);
    return rc ? ctl_fail(o, rc, detail.text, NULL) : pages_write(o, &c, args);
}
