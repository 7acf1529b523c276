/* The commands that change the flow of a Sieve script at run time: stop (RFC 5228 3.3), error (RFC 5463 5), and
 * foreverypart and break (RFC 5703 3). The parser connects the loops (compile.c). */
#include "protocol/sieve/compiler.h"
#include "protocol/sieve/run.h"

static enum sieve_outcome stop_run(struct sieve_run *run, const struct sieve_op *)
{
    for (unsigned i = 0; i < run->depth; i++)
        run->frames[i].resume = NULL;
    run->op = NULL;
    return SIEVE_MOVED;
}

static enum sieve_outcome error_run(struct sieve_run *run, const struct sieve_op *)
{
    struct slice text = sieve_text_cut(sieve_string(run, SLOT_NAMES), sizeof run->result.error.text);
    return sieve_fail(run, "error command: %.*s", (int)text.n, text.n ? (const char *)text.p : "");
}

/* The outermost loop visits the message and all its parts, an inner one the parts below the current one. */
static enum sieve_outcome loop_begin_run(struct sieve_run *run, const struct sieve_op *)
{
    if (run->loop_count == SIEVE_LOOPS_MAX)
        return sieve_fail(run, "loops are nested more than %d deep", SIEVE_LOOPS_MAX);
    uint32_t outer = run->loop_count > 0 ? run->loops[run->loop_count - 1].part : 0;
    struct sieve_loop loop = {
        .part = run->loop_count > 0 ? outer + 1 : 0,
        .end = sieve_part_end(run, outer),
    };
    if (loop.part >= loop.end)
        return SIEVE_FALSE;
    run->loops[run->loop_count++] = loop;
    return SIEVE_TRUE;
}

static enum sieve_outcome loop_end_run(struct sieve_run *run, const struct sieve_op *)
{
    struct sieve_loop *loop = &run->loops[run->loop_count - 1];
    if (++loop->part < loop->end)
        return SIEVE_TRUE;
    run->loop_count--;
    return SIEVE_FALSE;
}

static enum sieve_outcome break_run(struct sieve_run *run, const struct sieve_op *op)
{
    run->loop_count -= op->operand;
    return SIEVE_FALSE;
}

static const struct sieve_tag name_tags[] = {{"name", EXT_BASE, SLOT_NAMES, ARG_NAME, 0}, {0}};

const struct sieve_command sieve_loop_begin = {
    "foreverypart", EXT_FOREVERYPART, .needs = SIEVE_NEEDS_PARTS, .tags = {name_tags}, .run = loop_begin_run,
};
const struct sieve_command sieve_loop_end = {"foreverypart", EXT_FOREVERYPART, .run = loop_end_run};
const struct sieve_command sieve_loop_break = {
    "break", EXT_FOREVERYPART, .tags = {name_tags}, .compile = sieve_end_compile, .run = break_run,
};

const struct sieve_command sieve_control_commands[] = {
    {"stop", .compile = sieve_end_compile, .run = stop_run},
    {"error", EXT_IHAVE, .parameters = {{"message", SLOT_NAMES, ARG_STRING, false}}, .compile = sieve_end_compile,
     .run = error_run},
    {0},
};
