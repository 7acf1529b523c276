/* The Sieve interpreter: runs a sequence of scripts in turns, and decides on the implicit keep (RFC 5228 2.10). */
#include "protocol/sieve/run.h"

enum { MEMO_STEPS = 10 };
/* Of run->arena, for each stage. Only a loop that builds actions from variables comes near it. */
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

/* A sender can provoke the error of a comparison, or of a command with its text, but `error` is the script's own choice. */
enum sieve_outcome sieve_fail(struct sieve_run *run, const char *format, ...)
{
    const struct sieve_op *op = run->op;
    bool tainted = sieve_tainted(run);
    va_list args;
    run->fault = (struct sieve_fault){
        .origin = sieve_origin_here(run),
        .quotes_message = tainted,
        .quarantines = op && (op->matching || (tainted && op->command->extension != EXT_IHAVE)),
    };
    va_start(args, format);
    sieve_error_format(&run->fault.error, op ? op->at : (struct sieve_position){0}, format, args);
    va_end(args);
    return SIEVE_FAILED;
}

enum sieve_outcome sieve_fail_limit(struct sieve_run *run, const char *format, ...)
{
    va_list args;
    run->fault = (struct sieve_fault){.origin = sieve_origin_here(run), .quarantines = true};
    va_start(args, format);
    sieve_error_format(&run->fault.error, run->op->at, format, args);
    va_end(args);
    return SIEVE_FAILED;
}

enum sieve_outcome sieve_read_error(struct sieve_run *run, int err)
{
    return err == ERR_BUSY ? SIEVE_BLOCKED_ON_BODY
                           : sieve_fail_limit(run, "cannot read the message: %s", err_text(err));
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
    struct sieve_action *actions = sieve_actions(run, &run->result.count);
    for (size_t i = 0; i < run->result.count; i++)
        if (actions[i].kind == SIEVE_KEEP)
            actions[i].store.quarantine = run->result.quarantined;
    run->result.actions = actions;
    run->result.faults = (const struct sieve_fault *)buf_slice(&run->faults).p;
    run->result.fault_count = buf_len(&run->faults) / sizeof(struct sieve_fault);
    run->result.failed = run->result.fault_count > 0;
    if (run->result.faults && run->result.failed) {
        run->result.error = run->result.faults[0].error;
        run->result.error_origin = run->result.faults[0].origin;
    }
    run->result.steps = run->searcher.steps;
    if (run->fallback_flags.n > 0)
        run->result.fallback.flags = sieve_flags_of_text(run, run->fallback_flags);
    run->done = true;
}

static void stage_flags_restore(struct sieve_run *run)
{
    buf_set(&run->flags, run->stage.flags);
}

/* Undoes the stage because of run->fault. It then ends like an empty script. */
static void stage_fail(struct sieve_run *run)
{
    stage_close(run);
    run->op = NULL;
    buf_truncate(&run->actions, run->stage.first_action * sizeof(struct sieve_action));
    stage_flags_restore(run);
    sieve_view_edits_undo(run->view, run->stage.edits);
    run->stage.keep_canceled = false;
    run->kept_by.line = 0;
    run->fault.quarantines &= sieve_by_operator(run);
    run->operator_failed |= sieve_by_operator(run);
    run->result.quarantined |= run->fault.quarantines;
    buf_append(&run->faults, &run->fault, sizeof run->fault);
}

static uint64_t stage_steps(const struct sieve_run *run)
{
    uint64_t steps = SIEVE_STEPS_MAX + SIEVE_STEPS_PER_BYTE * sieve_view_size(run->view);
    uint64_t most = sieve_by_operator(run) ? run->env.operator_steps_max : run->env.steps_max;
    return most && most < steps ? most : steps;
}

static void stage_start(struct sieve_run *run, size_t index)
{
    const struct sieve_stage *stage = &run->stages[index];
    run->stage.index = index;
    sieve_actions(run, &run->stage.first_action);
    run->stage.steps_max = run->searcher.steps + stage_steps(run);
    run->stage.memory_max = run->arena.total + RESULT_MEMORY_MAX;
    run->stage.edits = sieve_view_edits(run->view);
    run->stage.flags = buf_len(&run->flags) ? arena_copy(&run->arena, buf_slice(&run->flags)) : (struct slice){0};
    run->stage.keep_canceled = run->stage.tainted = run->stage.branched = false;
    if (stage->script) {
        /* It cannot fail: one script has no more global variables than a stage may have. */
        sieve_frame_push(run, stage->script, stage->name);
        return;
    }
    run->fault = (struct sieve_fault){.error = *stage->error,
                                      .origin = {.stage = index, .script = stage->name, .line = stage->error->line}};
    stage_fail(run);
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

static void keep_restore(struct sieve_run *run)
{
    if (run->stage.keep_canceled && !sieve_by_operator(run)) /* a flag such as \Seen was meant for the other mailbox */
        stage_flags_restore(run);
    run->stage.keep_canceled = false;
}

/* A failed action restores the implicit keep. False: the callback cannot answer yet. */
static bool stage_actions_check(struct sieve_run *run)
{
    size_t count;
    struct sieve_action *actions = sieve_actions(run, &count);
    if (sieve_actions_restrict(run))
        keep_restore(run);
    if (!run->env.action_check || run->stage.index + 1 >= run->stage_count)
        return true;
    for (size_t i = run->stage.first_action; i < count; i++) {
        struct sieve_action *a = &actions[i];
        if (a->failure || (a->kind != SIEVE_FILEINTO && (a->kind != SIEVE_REDIRECT || a->copy)))
            continue;
        if (run->env.action_check(run->env.arg, a, &a->failure) == ERR_BUSY)
            return false;
        if (a->failure)
            keep_restore(run);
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
    if (run->stage_count > 0 && sieve_by_operator(run))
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

/* An operator's script runs for every recipient, and these tests have the same outcome for all. */
static bool is_memoized(const struct sieve_run *run, const struct sieve_op *op)
{
    return op->command->test && (op->command->needs & SIEVE_NEEDS_BODY) && !op->dynamic && sieve_by_operator(run);
}

static enum sieve_outcome op_run(struct sieve_run *run, const struct sieve_op *op)
{
    if (run->env.helper && op->command->test && sieve_reads_content(op))
        return sieve_helper_ask(run, op, TASK_TEST);
    return op->command->run(run, op);
}

static enum sieve_outcome op_call(struct sieve_run *run, const struct sieve_op *op)
{
    if (run->searcher.steps >= run->stage.steps_max)
        return sieve_fail_limit(run, "the script exceeds its limit on processing steps");
    if (run->arena.total > run->stage.memory_max)
        return sieve_fail_limit(run, "the script exceeds its limit on memory");
    if (run->op_started)
        return op_run(run, op);
    bool matched;
    if (is_memoized(run, op) && sieve_view_memo_get(run->view, op, &matched)) {
        sieve_charge(run, MEMO_STEPS);
        return matched ? SIEVE_TRUE : SIEVE_FALSE;
    }
    enum sieve_outcome outcome = sieve_coverage_prepare(run, op);
    if (outcome == SIEVE_TRUE && op->dynamic)
        outcome = sieve_arguments_expand(run);
    if (outcome != SIEVE_TRUE)
        return outcome;
    run->op_started = true;
    return op_run(run, op);
}

static void op_finish(struct sieve_run *run, const struct sieve_op *op, enum sieve_outcome outcome)
{
    outcome = sieve_coverage_check(run, op, outcome);
    if (outcome != SIEVE_FAILED && run->op_started && is_memoized(run, op))
        sieve_view_memo_put(run->view, sieve_frame(run)->script, op, outcome == SIEVE_TRUE);
    run->stage.branched |= op->command->test || op->command == &sieve_loop_end;
    op_end(run);
    if (outcome == SIEVE_FAILED)
        stage_fail(run);
    else if (outcome != SIEVE_MOVED)
        run->op = op->next[outcome == SIEVE_TRUE];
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
        op_finish(run, op, outcome);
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

bool sieve_run_by_operator(const struct sieve_run *run)
{
    return sieve_by_operator(run);
}

const struct sieve_result *sieve_run_result(const struct sieve_run *run)
{
    ENSURE(run->done);
    return &run->result;
}

void sieve_run_free(struct sieve_run **run_p)
{
    struct sieve_run *run = PTR_TAKE(*run_p);
    if (!run)
        return;
    sieve_body_free(&run->body);
    stage_close(run);
    struct sieve_included *included = (struct sieve_included *)buf_slice(&run->included).p;
    for (size_t i = 0; i < buf_len(&run->included) / sizeof *included; i++)
        sieve_script_unref(&included[i].script);
    struct buf *buffers[] = {&run->actions, &run->faults,   &run->flags,          &run->included,    &run->keys,
                             &run->window,  &run->unfolded, &run->helper.request, &run->helper.reply};
    for (size_t i = 0; i < COUNT_OF(buffers); i++)
        buf_close(buffers[i]);
    sieve_searcher_close(&run->searcher);
    arena_close(&run->scratch);
    arena_close(&run->arena);
    mem_free(run);
}
