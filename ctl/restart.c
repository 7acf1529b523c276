#include "ctl/restart.h"

#include "base/clock.h"
#include "base/json.h"
#include "ctl/connection.h"
#include "ctl/run.h"

#include <unistd.h>

enum { POLL_US = 300 * 1000 };

enum ctl_exit restart_exit(const json_t *run)
{
    if (strcmp(json_get_text(run, "state"), "running") == 0)
        return CTL_UNAVAILABLE;
    return strcmp(json_get_text(run, "state"), "done") == 0 ? CTL_OK : CTL_FAILED;
}

static void changes_print(const json_t *before, const json_t *run)
{
    const json_t *rows = json_object_get(run, "nodes");
    struct buf out = {0};

    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i), *old = json_array_get(json_object_get(before, "nodes"), i);
        const char *detail = json_get_text(row, "detail");
        if (strcmp(json_get_text(row, "state"), json_get_text(old, "state")) != 0 ||
            (*detail && strcmp(detail, json_get_text(old, "detail")) != 0))
            buf_printf(&out, "%s: %s%s%s\n", json_get_text(row, "name"), json_get_text(row, "state"),
                       *detail ? ": " : "", detail);
    }
    ctl_print_escaped(stderr, buf_slice(&out));
    buf_close(&out);
}

/* Keeps *run up to date until it has ended. False: there has been no news of it for --timeout seconds. */
static bool follow(const struct options *o, json_t **run)
{
    for (int64_t heard_ms = clock_steady_ms(); restart_exit(*run) == CTL_UNAVAILABLE;) {
        struct admin_answer a = {0};
        struct err_detail ignored;
        if (clock_steady_ms() - heard_ms > (int64_t)o->timeout_s * 1000)
            return false;
        usleep(POLL_US);
        if (connection_ask_once(o, o->timeout_s, "cluster restart status", NULL, &a, &ignored) == 0 &&
            a.kind == ADMIN_OK &&
            json_equal(json_object_get(a.data, "started_ms"), json_object_get(*run, "started_ms"))) {
            heard_ms = clock_steady_ms();
            if (!o->json)
                changes_print(*run, a.data);
            json_decref(*run);
            *run = json_incref(a.data);
        }
        admin_answer_close(&a);
    }
    return true;
}

enum ctl_exit restart_run(const struct options *o)
{
    struct admin_answer a;
    struct err_detail e;
    enum ctl_exit code;
    int rc = connection_ask_once(o, o->timeout_s, o->verb->name, o->args, &a, &e);

    if (rc)
        return ctl_fail(o, rc, e.text, NULL);
    json_t *run = a.kind == ADMIN_OK ? json_incref(a.data) : NULL;
    if (run && !o->json)
        (void)fputs("Started. If you interrupt mailctl, the restart continues: see mailctl cluster restart status.\n",
                    stderr);
    if (!run) {
        code = ctl_fail(o, a.code, a.text, a.hint);
    } else if (!follow(o, &run)) {
        code = ctl_fail(o, ERR_TIMEOUT, "this node no longer reports on the restart, which may still be running",
                        "Run mailctl cluster restart status on another node.");
    } else {
        ctl_data_print(o, run);
        code = restart_exit(run);
    }
    json_decref(run);
    admin_answer_close(&a);
    return code;
}
