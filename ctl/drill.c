#include "ctl/drill.h"

#include "base/clock.h"
#include "base/json.h"
#include "ctl/connection.h"
#include "ctl/run.h"

#include <unistd.h>

enum { POLL_US = 300 * 1000, AWAY_S = 20 }; /* this node is silent for up to so long in its turn */

enum ctl_exit drill_exit(const json_t *run)
{
    if (strcmp(json_get_text(run, "state"), "running") == 0)
        return CTL_UNAVAILABLE;
    return strcmp(json_get_text(run, "state"), "passed") == 0 ? CTL_OK : CTL_FAILED;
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
    return NULL;
}

static void changes_print(const json_t *before, const json_t *run)
{
    const json_t *steps = json_object_get(run, "steps"), *step, *name;
    struct buf out = {0};

    for (size_t i = 0; (step = json_array_get(steps, i)); i++) {
        const char *state = json_get_text(step, "state"), *words = state_words(state);
        if (!words || strcmp(state, json_get_text(json_array_get(json_object_get(before, "steps"), i), "state")) == 0)
            continue;
        buf_printf(&out, "Step %zu of %zu: ", i + 1, json_array_size(steps));
        for (size_t k = 0; (name = json_array_get(json_object_get(step, "nodes"), k)); k++)
            buf_printf(&out, "%s%s", k ? "+" : "", json_string_value(name));
        buf_printf(&out, " %s", words);
        if (json_get_int(step, "wait_ms") && strcmp(state, "passed") == 0)
            buf_printf(&out, "; clients waited %.1f s", (double)json_get_int(step, "wait_ms") / 1000);
        buf_append_byte(&out, '\n');
    }
    ctl_print_escaped(stderr, buf_slice(&out));
    buf_close(&out);
}

/* Keeps *run up to date until it has ended. False: there has been no news of it for too long. */
static bool follow(const struct options *o, json_t **run)
{
    json_t *args = json_pack("{s:I}", "number", json_get_int(*run, "number"));

    for (int64_t heard_ms = clock_steady_ms();
         drill_exit(*run) == CTL_UNAVAILABLE &&
         clock_steady_ms() - heard_ms <= ((int64_t)o->timeout_s + AWAY_S) * 1000;) {
        struct admin_answer a = {0};
        struct err_detail ignored;
        usleep(POLL_US);
        if (connection_ask_once(o, o->timeout_s, "cluster drill status", args, &a, &ignored) == 0 &&
            a.kind == ADMIN_OK) {
            heard_ms = clock_steady_ms();
            if (!o->json)
                changes_print(*run, a.data);
            json_decref(*run);
            *run = json_incref(a.data);
        }
        admin_answer_close(&a);
    }
    json_decref(args);
    return drill_exit(*run) != CTL_UNAVAILABLE;
}

enum ctl_exit drill_run(const struct options *o)
{
    struct admin_answer a;
    struct err_detail e;
    enum ctl_exit code;
    int rc = connection_ask_once(o, o->timeout_s, o->verb->name, o->args, &a, &e);

    if (rc)
        return ctl_fail(o, rc, e.text, NULL);
    json_t *run = a.kind == ADMIN_OK ? json_incref(a.data) : NULL;
    if (run && !o->json)
        (void)fputs("Started. If you interrupt mailctl, the drill continues. To end it: mailctl cluster drill cancel\n",
                    stderr);
    if (!run) {
        code = ctl_fail(o, a.code, a.text, a.hint);
    } else if (!follow(o, &run)) {
        code = ctl_fail(o, ERR_TIMEOUT, "this node no longer reports on the drill, which ends by itself",
                        "Run mailctl cluster drill status on another node.");
    } else {
        ctl_data_print(o, run);
        code = drill_exit(run);
    }
    json_decref(run);
    admin_answer_close(&a);
    return code;
}
