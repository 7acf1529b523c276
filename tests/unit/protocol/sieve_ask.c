/* sieve_ask SCRIPT MESSAGE FROM TO DIRECTORY: runs a script for tests/sieve/run and prints the result as JSON. Included scripts are
 * in DIRECTORY/personal and DIRECTORY/global. The run is paused often, and the reader is busy at every other call. */
#include "protocol/mime/summary.h"
#include "protocol/sieve/compose.h"
#include "protocol/sieve/helper.h"
#include "protocol/sieve/message.h"

#include <jansson.h>
#include <stdio.h>
#include <time.h>

static bool file_read(const char *path, struct buf *out)
{
    FILE *f = fopen(path, "rb");
    if (!f)
        return false;
    for (size_t n; (n = fread(buf_reserve(out, 4096), 1, 4096, f)) > 0;)
        buf_commit(out, n);
    return fclose(f) == 0;
}

static int script_load(const char *path, struct sieve_script **script_r, struct sieve_error *error_r)
{
    struct buf source = {0};
    int status = file_read(path, &source) ? sieve_compile(buf_slice(&source), script_r, error_r) : ERR_NOTFOUND;
    buf_close(&source);
    return status;
}

static int include(void *directory, struct slice name, bool global, struct sieve_script **script_r)
{
    char path[4096];
    struct sieve_error error;
    snprintf(path, sizeof(path), "%s/%s/%.*s.sieve", (const char *)directory, global ? "global" : "personal",
             (int)name.n, (const char *)name.p);
    return script_load(path, script_r, &error);
}

static int mailbox_exists(void *arg, struct slice name, struct slice use)
{
    (void)arg;
    return use.n == 0 && slice_ieq(name, SLICE_LITERAL("INBOX"));
}

static int slow_read(void *message, uint64_t at, struct slice *bytes_r)
{
    static unsigned calls;
    *bytes_r = slice_first(slice_from(buf_slice(message), (size_t)at), 7);
    return calls++ % 2 ? 0 : ERR_BUSY;
}

static int helper(void *state, struct slice request, struct buf *reply)
{
    buf_clear(reply);
    sieve_helper_step(state, request, reply);
    return 0;
}

/* Bytes, as the code points U+0000 to U+00FF. */
static json_t *string(struct slice s)
{
    struct buf text = {0};
    for (size_t i = 0; i < s.n; i++) {
        if (s.p[i] >= 0x80)
            buf_append_byte(&text, (uint8_t)(0xc0 | s.p[i] >> 6));
        buf_append_byte(&text, s.p[i] >= 0x80 ? s.p[i] & 0xbf : s.p[i]);
    }
    json_t *result = json_stringn(s.n ? (const char *)buf_slice(&text).p : "", buf_len(&text));
    buf_close(&text);
    return result;
}

static void strings_add(json_t *array, struct sieve_strings list)
{
    for (size_t i = 0; i < list.count; i++)
        json_array_append_new(array, string(list.items[i]));
}

/* "text" is the mailbox, address or reason; "list" the flags or recipients; "mail" what is sent, which is only the header for a redirect. */
static json_t *action_json(const struct sieve_action *a, const struct sieve_compose *c, const struct sieve_view *view)
{
    struct sieve_mail mail = {0};
    struct slice text = {0};
    json_t *list = json_array();
    json_int_t number = 0;

    if (a->kind == SIEVE_KEEP || a->kind == SIEVE_FILEINTO) {
        text = a->store.mailbox;
        number = a->store.create;
        strings_add(list, a->store.flags);
    } else if (a->kind == SIEVE_REDIRECT) {
        text = a->redirect.address;
        if (!sieve_redirect_refusal(c, text)) {
            sieve_redirect_field_write(c->user, &mail.text);
            sieve_view_header_write(view, a->edits, &mail.text);
        }
    } else if (a->kind == SIEVE_REJECT) {
        text = a->reject.reason;
    } else if (a->kind == SIEVE_VACATION) {
        number = a->vacation.seconds;
        if (!sieve_vacation_refusal(c, &a->vacation))
            sieve_vacation_write(c, &a->vacation, &mail);
    } else if (a->kind == SIEVE_NOTIFY) {
        number = a->notify.importance;
        strings_add(list, a->notify.to);
        strings_add(list, a->notify.cc);
        if (!sieve_notify_refusal(c))
            sieve_notify_write(c, &a->notify, &mail);
    }
    json_t *result = json_pack("{ss so so sI so}", "name", sieve_action_name(a), "text", string(text), "list", list,
                               "number", number, "mail", string(buf_slice(&mail.text)));
    buf_close(&mail.text);
    return result;
}

static bool may_send_as(void *arg, struct slice address)
{
    (void)arg;
    return !slice_istarts(address, SLICE_LITERAL("ceo@"));
}

static json_t *run_json(struct sieve_script *script, struct buf *text, struct sieve_env *env)
{
    struct buf summary = {0};
    uint64_t percent = 0;

    mime_summary_build(buf_slice(text), &summary);
    struct sieve_message *m = sieve_message_new(buf_slice(text), buf_len(text), buf_slice(&summary));
    struct sieve_fields score = sieve_message_fields(m, SLICE_LITERAL("X-Spam-Score"));
    env->spam_tested = score.n > 0 && slice_u64(sieve_field_raw(score.v[0]), 100, &percent) == 0;
    env->spam_percent = (uint8_t)percent;
    struct sieve_compose c = {.message = m,
                              .from = env->from,
                              .to = env->to,
                              .user = env->user,
                              .host = "example.org",
                              .now_ms = env->now_ms,
                              .may_send_as = may_send_as};
    struct sieve_view *view = sieve_view_new(m, (struct sieve_reader){slow_read, text});
    struct sieve_run *run =
        sieve_run_new(&(struct sieve_stage){.script = script, .name = SLICE_LITERAL("main")}, 1, view, env);
    while (sieve_run_continue(run, 10) != SIEVE_RUN_DONE) {
    }
    const struct sieve_result *r = sieve_run_result(run);
    json_t *actions = json_array();
    for (size_t i = 0; i < r->count; i++)
        if (!r->actions[i].failure)
            json_array_append_new(actions, action_json(&r->actions[i], &c, view));
    json_t *result = json_pack("{ss ss so}", "verdict", r->failed ? "runtime error" : "ok", "error",
                               r->failed ? r->error.text : "", "actions", actions);
    sieve_run_free(&run);
    sieve_view_free(&view);
    sieve_message_free(&m);
    buf_close(&summary);
    return result;
}

int main(int argc, char **argv)
{
    struct sieve_script *script = NULL;
    struct sieve_error error = {0};
    struct buf text = {0};

    ENSURE(argc == 6 && file_read(argv[2], &text));
    void *state = NULL;
    struct sieve_env env = {.from = slice_str(argv[3]),
                            .to = slice_str(argv[4]),
                            .user = SLICE_LITERAL("user@example.org"),
                            .now_ms = (int64_t)time(NULL) * 1000,
                            .arg = argv[5],
                            .mailbox_exists = mailbox_exists,
                            .include = include,
                            .helper = helper,
                            .helper_arg = (void *)&state};
    json_t *result = script_load(argv[1], &script, &error)
                         ? json_pack("{ss ss s[]}", "verdict", "compile error", "error", error.text, "actions")
                         : run_json(script, &text, &env);
    int status = json_dumpf(result, stdout, 0);
    json_decref(result);
    sieve_helper_end(state);
    sieve_script_unref(&script);
    buf_close(&text);
    return status != 0;
}
