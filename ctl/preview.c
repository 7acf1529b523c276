#include "ctl/preview.h"

#include "base/json.h"
#include "ctl/commands.h"
#include "ctl/connection.h"
#include "ctl/prompt.h"
#include "ctl/run.h"
#include "ctl/show.h"
#include "protocol/admin/result.h"
#include "protocol/admin/loss.h"

#include <stdlib.h>

/* "7 users (a, b, c, d, e and 2 more)" */
static void names_write(const json_t *effect, struct buf *out)
{
    const json_t *names = json_object_get(effect, "names");
    long long more = json_get_int(effect, "count") - (long long)json_array_size(names);

    buf_printf(out, "%lld ", json_get_int(effect, "count"));
    buf_append_slice(out, json_get_slice(effect, "unit"));
    for (size_t i = 0; i < json_array_size(names); i++) {
        buf_append_str(out, i ? ", " : " (");
        show_text(NULL, json_slice_at(names, i), out);
    }
    if (more > 0)
        buf_printf(out, " and %lld more", more);
    buf_append_byte(out, ')');
}

static void effect_write(const json_t *effect, bool complete, struct buf *out)
{
    long long messages = json_get_int(effect, "messages");

    buf_append_slice(out, json_get_slice(effect, "title"));
    if (messages || json_get_int(effect, "count"))
        buf_append_str(out, complete ? ": " : ": at least ");
    if (messages) {
        buf_printf(out, "%lld message%s (", messages, messages == 1 ? "" : "s");
        show_bytes(json_get_u64(effect, "bytes"), out);
        buf_append_str(out, json_get_int(effect, "count") ? ") of " : ")");
    }
    if (json_get_int(effect, "count"))
        names_write(effect, out);
    buf_append_str(out, ".\n");
}

bool preview_write(const json_t *preview, struct buf *out)
{
    const json_t *effects = json_object_get(preview, "effects");
    bool complete = !json_is_false(json_object_get(preview, "complete"));

    for (size_t i = 0; i < json_array_size(effects); i++)
        effect_write(json_array_get(effects, i), complete, out);
    if (!complete)
        buf_append_str(out, "There is too much to count: more mail and more users may be affected.\n");
    return !complete || json_array_size(effects) > 0;
}

static bool preview_print_to(FILE *to, const json_t *preview)
{
    AUTO_BUF out = {};
    bool warns = preview_write(preview, &out);

    ctl_print_escaped(to, buf_slice(&out));
    return warns;
}

bool preview_print(const json_t *preview)
{
    return preview_print_to(stdout, preview);
}

/* `cluster time` needs no quorum. */
static int cluster_wants_questions(const struct options *o, struct err_detail *e)
{
    AUTO(admin_answer) answer = {};
    int rc = connection_ask_once(o, o->timeout_s, "cluster time", NULL, &answer, e);

    if (rc == 0 && answer.kind == ADMIN_OK)
        rc = !json_is_false(json_object_get(answer.data, "confirm"));
    else if (rc == 0 && exit_of_error(answer.code) == CTL_UNAVAILABLE)
        rc = err_set(e, answer.code, "%s", answer.text);
    return rc;
}

int preview_wanted(const struct options *o, bool asks_anyway, struct err_detail *e)
{
    const char *choice = getenv("MERLION_CONFIRM");

    if (o->yes || o->json || !prompt_is_interactive())
        return 0;
    if (!choice || !*choice)
        return asks_anyway ? 1 : cluster_wants_questions(o, e);
    if (strcmp(choice, "yes") != 0 && strcmp(choice, "no") != 0)
        return err_set(e, ERR_INVALID, "MERLION_CONFIRM must be yes or no");
    return asks_anyway || strcmp(choice, "yes") == 0;
}

static int preview_ask(const struct options *o, struct admin_answer *answer_r, struct err_detail *e)
{
    char verb[96];

    (void)snprintf(verb, sizeof verb, ADMIN_PREVIEW_PREFIX "%s", o->verb->name);
    return connection_ask_once(o, o->timeout_s, verb, o->args, answer_r, e);
}

static bool has_preview(const struct options *o)
{
    const struct admin_request request = {.verb = o->verb, .args = o->args};

    return o->verb->preview && !admin_request_only_looks(&request) && !admin_arg_bool(&request, "dry_run");
}

/* A failed preview must not let the command through unasked, nor keep the operator from running it. */
static bool warning_print(const struct options *o)
{
    AUTO(admin_answer) answer = {};
    struct err_detail why;
    bool warns = true;
    FILE *to = o->json ? stderr : stdout;
    int rc = preview_ask(o, &answer, &why);

    if (rc == 0 && answer.kind == ADMIN_OK) {
        warns = preview_print_to(to, answer.data);
        if (json_get_slice(answer.data, "refusal").n > 0) {
            ctl_print_escaped(to, SLICE_LITERAL("This would be refused: "));
            ctl_print_lines(to, json_get_slice(answer.data, "refusal"));
        }
    } else {
        ctl_print_escaped(to, SLICE_LITERAL("Cannot tell what this command affects: "));
        ctl_print_lines(to, slice_str(rc                            ? why.text
                                      : answer.code == ERR_NOTFOUND ? "the node runs an earlier release"
                                                                    : answer.text));
    }
    return warns;
}

int preview_question(const struct options *o, const char *question, struct err_detail *e)
{
    AUTO_BUF text = {};

    if (admin_loss_is_final(o->verb, o->args))
        admin_loss_write(o->verb, "", " ", &text);
    buf_printf(&text, "%s%c", question, '\0');
    return o->yes ? 0 : confirm((const char *)buf_slice(&text).p, e);
}

int preview_confirm(const struct options *o, const char *question, struct err_detail *e)
{
    bool is_final = admin_loss_is_final(o->verb, o->args) && !json_get_bool(o->args, "dry_run");
    int wanted = has_preview(o) || is_final ? preview_wanted(o, question != NULL, e) : 0;

    if (wanted < 0)
        return wanted;
    bool warns = !has_preview(o) || ((wanted || command_of(o)->always_previews) && warning_print(o));
    return question || (wanted && warns) ? preview_question(o, question ? question : "Continue?", e) : 0;
}

void preview_print_whole(const json_t *preview)
{
    AUTO_BUF out = {};

    if (!preview_write(preview, &out) && !json_is_false(json_object_get(preview, "ok_to_stop")) &&
        !admin_is_incomplete(preview))
        buf_append_str(&out, "This would destroy no mail and lock out no user.\n");
    show_notes(preview, &out);
    ctl_print_escaped(stdout, buf_slice(&out));
}

int preview_effects_add(const struct options *o, json_t *data, struct err_detail *e)
{
    AUTO(admin_answer) answer = {};
    struct options real = *o;

    real.args = json_copy(o->args);
    json_object_del(real.args, "dry_run");
    int rc = preview_ask(&real, &answer, e);
    if (rc == 0 && answer.kind == ADMIN_ERROR)
        rc = err_set(e, answer.code, "%s", answer.text);
    json_object_update_missing(data, answer.data);
    json_decref(real.args);
    return rc;
}

enum ctl_exit preview_show(const struct options *o)
{
    AUTO(admin_answer) answer = {};
    struct err_detail why;
    enum ctl_exit code = CTL_OK;
    int rc = preview_ask(o, &answer, &why);

    if (rc)
        return ctl_fail(o, rc, why.text, NULL);
    if (json_get_slice(answer.data, "refusal").n > 0 && !admin_is_incomplete(answer.data)) /* from 0.8.0 */
        admin_incomplete(answer.data, json_incref(json_object_get(answer.data, "refusal")));
    if (answer.kind == ADMIN_ERROR) {
        code = ctl_fail(o, answer.code, answer.text, answer.hint ? answer.hint : "");
    } else if (o->json) {
        code = ctl_data_print(o, answer.data);
    } else {
        preview_print_whole(answer.data);
        code = ctl_incomplete_print(o, answer.data);
    }
    return code;
}
