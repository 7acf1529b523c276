#include "ctl/follow.h"

#include "base/clock.h"
#include "base/json_string.h"
#include "ctl/connection.h"
#include "ctl/run.h"

#include <unistd.h>

constexpr unsigned POLL_US = 300 * 1000;

struct run_kind {
    const char *status_verb;
    const char
        *selector; /* the member that tells status_verb which run is meant; nullptr: it reports on the last one */
    const char *identity; /* the member that differs if the report is on another run; nullptr: it never is */
    unsigned away_s;      /* how long this node may be silent beyond --timeout */
    const char *started, *lost, *lost_hint;
    enum ctl_exit (*exit)(const json_t *run); /* CTL_UNAVAILABLE while it runs */
    void (*changes_write)(const json_t *before, const json_t *run, struct buf *out);
};

static bool is_same_run(const struct run_kind *kind, const json_t *a, const json_t *b)
{
    return !kind->identity || json_equal(json_object_get(a, kind->identity), json_object_get(b, kind->identity));
}

/* Keeps *run up to date until it has ended. False: there has been no news of it for too long. */
static bool follow(const struct options *o, const struct run_kind *kind, json_t **run)
{
    json_auto_t *args =
        kind->selector ? json_pack("{s:I}", kind->selector, json_get_int(*run, kind->selector)) : nullptr;
    const int64_t patience_ms = ((int64_t)o->timeout_s + kind->away_s) * 1000;

    for (int64_t heard_ms = clock_steady_ms();
         kind->exit(*run) == CTL_UNAVAILABLE && clock_steady_ms() - heard_ms <= patience_ms;) {
        AUTO(admin_answer) a = {};
        struct err_detail ignored;
        AUTO_BUF changes = {};
        usleep(POLL_US);
        if (connection_ask_once(o, o->timeout_s, kind->status_verb, args, &a, &ignored) == 0 && a.kind == ADMIN_OK &&
            is_same_run(kind, a.data, *run)) {
            heard_ms = clock_steady_ms();
            if (!o->json)
                kind->changes_write(*run, a.data, &changes);
            ctl_print_escaped(stderr, buf_slice(&changes));
            json_decref(*run);
            *run = json_incref(a.data);
        }
    }
    return kind->exit(*run) != CTL_UNAVAILABLE;
}

static enum ctl_exit start_and_follow(const struct options *o, const struct run_kind *kind)
{
    AUTO(admin_answer) a = {};
    enum ctl_exit code = ctl_ask(o, o->verb->name, o->args, &a);

    if (code != CTL_OK)
        return code;
    json_auto_t *run = json_incref(a.data);
    if (!o->json)
        (void)fputs(kind->started, stderr);
    if (follow(o, kind, &run)) {
        ctl_data_print(o, run);
        code = kind->exit(run);
    } else {
        code = ctl_fail(o, ERR_TIMEOUT, kind->lost, kind->lost_hint);
    }
    return code;
}

/* ---- cluster drill ---- */

enum ctl_exit drill_exit(const json_t *run)
{
    if (json_member_is(run, "state", "running"))
        return CTL_UNAVAILABLE;
    return json_member_is(run, "state", "passed") ? CTL_OK : CTL_FAILED;
}

static const char *state_words(const char *state)
{
    static const char *const words[][2] = {{"moving", "gets the shared address"},
                                           {"using", "is tested with every protocol"},
                                           {"away", "is taken away"},
                                           {"returning", "returns"},
                                           {"passed", "has passed"}};
    for (size_t i = 0; i < sizeof words / sizeof words[0]; i++)
        if (strcmp(state, words[i][0]) == 0)
            return words[i][1];
    return nullptr;
}

static void drill_changes_write(const json_t *before, const json_t *run, struct buf *out)
{
    const json_t *steps = json_object_get(run, "steps"), *step, *name;

    for (size_t i = 0; (step = json_array_get(steps, i)); i++) {
        const char *state = json_get_text(step, "state"), *words = state_words(state);
        if (!words || strcmp(state, json_get_text(json_array_get(json_object_get(before, "steps"), i), "state")) == 0)
            continue;
        buf_printf(out, "Step %zu of %zu: ", i + 1, json_array_size(steps));
        for (size_t k = 0; (name = json_array_get(json_object_get(step, "nodes"), k)); k++)
            buf_printf(out, "%s%s", k ? "+" : "", json_string_value(name));
        buf_printf(out, " %s", words);
        if (json_get_int(step, "wait_ms") && strcmp(state, "passed") == 0)
            buf_printf(out, "; clients waited %.1f s", (double)json_get_int(step, "wait_ms") / 1000);
        buf_append_byte(out, '\n');
    }
}

enum ctl_exit drill_run(const struct options *o)
{
    static const struct run_kind drill = {
        .status_verb = "cluster drill status",
        .selector = "number",
        .away_s = 20, /* in its turn */
        .started = "Started. If you interrupt mailctl, the drill continues. To end it: mailctl cluster drill cancel\n",
        .lost = "this node no longer reports on the drill, which ends by itself",
        .lost_hint = "Run mailctl cluster drill status on another node.",
        .exit = drill_exit,
        .changes_write = drill_changes_write,
    };
    return start_and_follow(o, &drill);
}

/* ---- cluster restart ---- */

enum ctl_exit restart_exit(const json_t *run)
{
    if (json_member_is(run, "state", "running"))
        return CTL_UNAVAILABLE;
    return json_member_is(run, "state", "done") ? CTL_OK : CTL_FAILED;
}

static void restart_changes_write(const json_t *before, const json_t *run, struct buf *out)
{
    const json_t *rows = json_object_get(run, "nodes");

    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i), *old = json_array_get(json_object_get(before, "nodes"), i);
        const char *detail = json_get_text(row, "detail");
        if (strcmp(json_get_text(row, "state"), json_get_text(old, "state")) != 0 ||
            (*detail && strcmp(detail, json_get_text(old, "detail")) != 0))
            buf_printf(out, "%s: %s%s%s\n", json_get_text(row, "name"), json_get_text(row, "state"),
                       *detail ? ": " : "", detail);
    }
}

enum ctl_exit restart_run(const struct options *o)
{
    static const struct run_kind restart = {
        .status_verb = "cluster restart status",
        .identity = "started_ms",
        .started = "Started. If you interrupt mailctl, the restart continues: see mailctl cluster restart status.\n",
        .lost = "this node no longer reports on the restart, which may still be running",
        .lost_hint = "Run mailctl cluster restart status on another node.",
        .exit = restart_exit,
        .changes_write = restart_changes_write,
    };
    return start_and_follow(o, &restart);
}
