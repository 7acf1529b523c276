/* Runs Sieve scripts against a message in memory, for the unit tests, the fuzz target and the cost shapes. */
#ifndef SIEVE_RIG_H
#define SIEVE_RIG_H

#include "base/err.h"
#include "protocol/mime/summary.h"
#include "protocol/sieve/helper.h"
#include "protocol/sieve/message.h"
#include "protocol/sieve/sieve.h"

/* A reader that gives `piece` bytes at a time, and is busy before each. */
struct slow_reader {
    struct slice text;
    size_t piece;
    bool ready;
};

static inline int slow_read(void *arg, uint64_t at, struct slice *bytes_r)
{
    struct slow_reader *r = arg;
    *bytes_r = slice_first(slice_from(r->text, at), r->piece);
    r->ready = !r->ready;
    return r->ready ? ERR_BUSY : 0;
}

/* Appends "action; action", and "; error LINE: text" for each runtime error. */
static inline void rig_describe(const struct sieve_result *result, struct buf *out)
{
    for (size_t i = 0; i < result->count; i++) {
        buf_append_str(out, i ? "; " : "");
        sieve_action_describe(&result->actions[i], out);
        buf_append_str(out, result->actions[i].failure ? " (failed)" : "");
    }
    for (size_t i = 0; i < result->fault_count; i++)
        buf_printf(out, "; error %u: %s", result->faults[i].error.line, result->faults[i].error.text);
}

/* Compiles the text after a `require` of all extensions, on line 1. Returns NULL if that fails. */
static inline struct sieve_script *rig_compile(const char *text, struct sieve_error *error_r)
{
    struct buf source = {0};
    struct sieve_script *script = NULL;
    struct slice names = slice_str(sieve_capabilities());
    for (struct slice name; (name = slice_word(&names)).n > 0;)
        buf_printf(&source, "require \"%.*s\"; ", (int)name.n, (const char *)name.p);
    buf_append_str(&source, text);
    (void)sieve_compile(buf_slice(&source), &script, error_r);
    buf_close(&source);
    return script;
}

/* A sieve_env.helper in the same process. Its argument points to the state. */
static inline int rig_helper(void *state, struct slice request, struct buf *reply)
{
    buf_clear(reply);
    sieve_helper_step(state, request, reply);
    return 0;
}

static bool rig_uses_helper; /* as deliveries do; `mailctl sieve test` does not */

struct rig {
    void *helper;
    struct buf summary;
    struct slow_reader reader;
    struct sieve_message *message;
    struct sieve_view *view;
    struct sieve_run *run;
    const struct sieve_result *result;
};

static inline void rig_run(struct rig *rig, const struct sieve_stage *stages, size_t count, const struct sieve_env *env,
                           struct slice text, uint64_t turn, size_t piece)
{
    *rig = (struct rig){.reader = {text, piece, false}};
    mime_summary_build(text, &rig->summary);
    rig->message = sieve_message_new(text, text.n, buf_slice(&rig->summary));
    rig->view = sieve_view_new(rig->message, (struct sieve_reader){slow_read, &rig->reader});
    struct sieve_env own = *env;
    if (rig_uses_helper) {
        own.helper = rig_helper;
        own.helper_arg = (void *)&rig->helper;
    }
    rig->run = sieve_run_new(stages, count, rig->view, &own);
    while (sieve_run_continue(rig->run, turn) != SIEVE_RUN_DONE)
        continue;
    rig->result = sieve_run_result(rig->run);
}

static inline void rig_close(struct rig *rig)
{
    sieve_run_free(&rig->run);
    sieve_helper_end(rig->helper);
    sieve_view_free(&rig->view);
    sieve_message_free(&rig->message);
    buf_close(&rig->summary);
}

#endif
