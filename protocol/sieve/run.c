/* The Sieve interpreter: runs a sequence of scripts in turns, and decides on the implicit keep (RFC 5228 2.10). */
#include "protocol/sieve/run.h"

/* Of run->arena. Only a loop that builds actions from variables comes near it. */
enum { RESULT_MEMORY_MAX = 16 * 1024 * 1024 };

struct sieve_strings sieve_strings(const struct sieve_run *run, unsigned slot)
{
    const struct sieve_arg *arg = sieve_op_arg(run->op, slot);
    if (!arg)
        return (struct sieve_strings){0};
    return (struct sieve_strings){arg->fragments ? run->expanded[slot] : arg->items, arg->count};
}

struct slice sieve_string_keep(struct sieve_run *run, unsigned slot)
{
    const struct sieve_arg *arg = sieve_op_arg(run->op, slot);
    struct slice text = sieve_string(run, slot);
    return arg && arg->fragments ? arena_copy(&run->arena, text) : text;
}

struct sieve_origin sieve_origin_here(struct sieve_run *run)
{
    struct sieve_origin origin = {.stage = run->stage.index};
    if (run->depth > 0)
        origin.script = sieve_frame(run)->name;
    if (run->op)
        origin.line = run->op->at.line;
    if (run->op && run->op->rule)
        origin.rule = *run->op->rule;
    return origin;
}

enum sieve_outcome sieve_fail(struct sieve_run *run, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    sieve_error_format(&run->result.error, run->op ? run->op->at : (struct sieve_position){0}, format, args);
    va_end(args);
    run->result.error_origin = sieve_origin_here(run);
    run->result.failed = true;
    return SIEVE_FAILED;
}

enum sieve_outcome sieve_read_error(struct sieve_run *run, int err)
{
    return err == ERR_BUSY ? SIEVE_BLOCKED_ON_BODY : sieve_fail(run, "cannot read the message: %s", err_text(err));
}

enum sieve_outcome sieve_answer(struct sieve_run *run, int answer, const char *what)
{
    if (answer == ERR_BUSY)
        return SIEVE_BLOCKED_ON_CALLBACK;
    if (answer < 0)
        return sieve_fail(run, "cannot look up the %s: %s", what, err_text(answer));
    sieve_charge(run, SIEVE_CALLBACK_STEPS);
    return answer ? SIEVE_TRUE : SIEVE_FALSE;
}

/* ---- Frames and stages ---- */

enum sieve_outcome sieve_frame_push(struct sieve_run *run, const struct sieve_script *script, struct slice name)
{
    run->frames[run->depth++] = (struct sieve_frame){
        .script = script,
        .name = name,
        .resume = run->op ? run->op->next[true] : NULL,
        .loops = run->loop_count,
    };
    run->op = script->first;
    return sieve_variables_open(run) == SIEVE_TRUE ? SIEVE_MOVED : SIEVE_FAILED;
}

static void frame_pop(struct sieve_run *run)
{
    sieve_variables_close(run);
    run->op = sieve_frame(run)->resume;
    run->loop_count = sieve_frame(run)->loops;
    run->depth--;
}

static void op_end(struct sieve_run *run)
{
    if (run->body) {
        sieve_body_free(&run->body);
        buf_clear(&run->unfolded);
        buf_close(&run->window);
    }
    if (run->scratch.total > 0)
        arena_reset(&run->scratch);
    if (buf_len(&run->keys) > 0)
        buf_clear(&run->keys);
    run->progress = (struct sieve_progress){0};
    run->op_started = false;
}

static void stage_close(struct sieve_run *run)
{
    while (run->depth > 0)
        frame_pop(run);
    sieve_globals_close(run);
}

static void implicit_keep_add(struct sieve_run *run, struct slice flags, uint32_t edits)
{
    struct sieve_action keep = {.kind = SIEVE_KEEP, .origin = {.stage = run->stage.index}, .edits = edits};
    keep.store.flags = sieve_flags_of_text(run, flags);
    keep.store.implicit = run->kept_by.line == 0;
    if (!keep.store.implicit)
        keep.origin = run->kept_by;
    buf_append(&run->actions, &keep, sizeof keep);
}

static void run_finish(struct sieve_run *run)
{
    run->result.actions = sieve_actions(run, &run->result.count);
    run->result.steps = run->searcher.steps;
    if (run->fallback_flags.n > 0)
        run->result.fallback.flags = sieve_flags_of_text(run, run->fallback_flags);
    run->done = true;
}

static void run_finish_failed(struct sieve_run *run)
{
    op_end(run);
    stage_close(run);
    buf_truncate(&run->actions, run->stage.first_action * sizeof(struct sieve_action));
    run->kept_by.line = 0;
    implicit_keep_add(run, run->stage.flags, run->stage.edits);
    run_finish(run);
}

static void stage_start(struct sieve_run *run, size_t index)
{
    run->stage.index = index;
    sieve_actions(run, &run->stage.first_action);
    uint64_t steps = run->env.steps_max ? run->env.steps_max : SIEVE_STEPS_MAX;
    run->stage.steps_max = steps > UINT64_MAX - run->searcher.steps ? UINT64_MAX : run->searcher.steps + steps;
    run->stage.edits = sieve_view_edits(run->view);
    run->stage.flags = buf_len(&run->flags) ? arena_copy(&run->arena, buf_slice(&run->flags)) : (struct slice){0};
    run->stage.keep_canceled = false;
    /* It cannot fail: one script has no more global variables than a stage may have. */
    sieve_frame_push(run, run->stages[index].script, run->stages[index].name);
}

/* An explicit keep passes the message to the next stage, with its flags. */
static void keep_defer(struct sieve_run *run, struct sieve_action *keep)
{
    size_t count;
    struct sieve_action *actions = sieve_actions(run, &count);
    run->kept_by = keep->origin;
    buf_clear(&run->flags);
    sieve_flags_write(keep->store.flags, &run->flags);
    memmove(keep, keep + 1, (size_t)(actions + count - (keep + 1)) * sizeof *keep);
    buf_truncate(&run->actions, (count - 1) * sizeof *keep);
}

/* A failed action restores the implicit keep. False: the callback cannot answer yet. */
static bool stage_actions_check(struct sieve_run *run)
{
    size_t count;
    struct sieve_action *actions = sieve_actions(run, &count);
    if (!run->env.action_check || run->stage.index + 1 >= run->stage_count)
        return true;
    for (size_t i = run->stage.first_action; i < count; i++) {
        struct sieve_action *a = &actions[i];
        if (a->failure || (a->kind != SIEVE_FILEINTO && (a->kind != SIEVE_REDIRECT || a->copy)))
            continue;
        if (run->env.action_check(run->env.arg, a, &a->failure) == ERR_BUSY)
            return false;
        if (!a->failure || !run->stage.keep_canceled)
            continue;
        run->stage.keep_canceled = false;
        if (!run->stages[run->stage.index].by_operator) { /* a flag such as \Seen was meant for the other mailbox */
            buf_clear(&run->flags);
            buf_append_slice(&run->flags, run->stage.flags);
        }
    }
    return true;
}

static void fallback_record(struct sieve_run *run)
{
    run->result.fallback.edits = sieve_view_edits(run->view);
    run->fallback_flags = buf_len(&run->flags) ? arena_copy(&run->arena, buf_slice(&run->flags)) : (struct slice){0};
}

static void stage_end(struct sieve_run *run)
{
    stage_close(run);
    struct sieve_action *keep = sieve_action_find(run, run->stage.first_action, SIEVE_KEEP);
    bool goes_on = run->stage.index + 1 < run->stage_count && (keep || !run->stage.keep_canceled);
    if (goes_on && keep)
        keep_defer(run, keep);
    if (run->stage_count > 0 && run->stages[run->stage.index].by_operator)
        fallback_record(run);
    if (goes_on) {
        stage_start(run, run->stage.index + 1);
        return;
    }
    if (!keep && !run->stage.keep_canceled)
        implicit_keep_add(run, buf_slice(&run->flags), sieve_view_edits(run->view));
    run_finish(run);
}

/* ---- Turns ---- */

static enum sieve_outcome op_call(struct sieve_run *run, const struct sieve_op *op)
{
    if (run->searcher.steps >= run->stage.steps_max)
        return sieve_fail(run, "the script exceeds its limit on processing steps");
    if (run->arena.total > RESULT_MEMORY_MAX)
        return sieve_fail(run, "the script exceeds its limit on memory");
    if (!run->op_started && op->dynamic && sieve_arguments_expand(run) == SIEVE_FAILED)
        return SIEVE_FAILED;
    run->op_started = true;
    return op->command->run(run, op);
}

enum sieve_run_status sieve_run_continue(struct sieve_run *run, uint64_t steps)
{
    for (uint64_t start = run->searcher.steps; !run->done; sieve_charge(run, 1)) {
        if (run->searcher.steps > start && run->searcher.steps - start >= steps)
            return SIEVE_RUN_PAUSED;
        const struct sieve_op *op = run->op;
        if (!op) {
            if (run->depth > 1)
                frame_pop(run);
            else if (stage_actions_check(run))
                stage_end(run);
            else
                return SIEVE_RUN_WAITING;
            continue;
        }
        enum sieve_outcome outcome = op_call(run, op);
        if (outcome == SIEVE_AGAIN)
            continue;
        if (outcome == SIEVE_BLOCKED_ON_BODY)
            return SIEVE_RUN_NEED_BODY;
        if (outcome == SIEVE_BLOCKED_ON_CALLBACK)
            return SIEVE_RUN_WAITING;
        op_end(run);
        if (outcome == SIEVE_FAILED)
            run_finish_failed(run);
        else if (outcome != SIEVE_MOVED)
            run->op = op->next[outcome == SIEVE_TRUE];
    }
    return SIEVE_RUN_DONE;
}

struct sieve_run *sieve_run_new(const struct sieve_stage *stages, size_t count, struct sieve_view *view,
                                const struct sieve_env *env)
{
    struct sieve_run *run = mem_zalloc(sizeof *run + count * sizeof *stages);
    run->env = *env;
    run->view = view;
    run->stage_count = count;
    if (count > 0) {
        memcpy(run->stages, stages, count * sizeof *stages);
        stage_start(run, 0);
    }
    return run;
}

void sieve_run_abort(struct sieve_run *run, const char *reason)
{
    if (run->done)
        return;
    sieve_fail(run, "%s", reason);
    run_finish_failed(run);
}

const struct sieve_result *sieve_run_result(const struct sieve_run *run)
{
    ENSURE(run->done);
    return &run->result;
}

void sieve_run_free(struct sieve_run **run_p)
{
    struct sieve_run *run = *run_p;
    *run_p = NULL;
    if (!run)
        return;
    sieve_body_free(&run->body);
    stage_close(run);
    struct sieve_included *included = (struct sieve_included *)buf_slice(&run->included).p;
    for (size_t i = 0; i < buf_len(&run->included) / sizeof *included; i++)
        sieve_script_unref(&included[i].script);
    struct buf *buffers[] = {&run->actions, &run->flags, &run->included, &run->keys, &run->window, &run->unfolded};
    for (size_t i = 0; i < COUNT_OF(buffers); i++)
        buf_close(buffers[i]);
    sieve_searcher_close(&run->searcher);
    arena_close(&run->scratch);
    arena_close(&run->arena);
    mem_free(run);
}
