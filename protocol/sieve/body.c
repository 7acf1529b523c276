/* The body test (RFC 5173). */
#include "protocol/sieve/compiler.h"
#include "protocol/sieve/run.h"

enum { SLOT_TRANSFORM = SLOT_OWN };
enum { OPEN_STEPS = 20 };

static bool body_compile(struct sieve_compiler *c, struct sieve_op *op)
{
    const struct sieve_arg *transform = sieve_op_arg(op, SLOT_TRANSFORM);
    if (transform && transform->count > SIEVE_BODY_TYPES_MAX)
        return sieve_compile_fail(c, op->at, ":content has more than %d types", SIEVE_BODY_TYPES_MAX);
    return sieve_matching_compile_with(c, op, MATCHING_NO_CAPTURES); /* RFC 5173 6 */
}

/* For :count. */
static enum sieve_outcome part_next(struct sieve_run *run, const struct sieve_op *, struct slice *value_r)
{
    struct sieve_piece piece;
    int err = sieve_body_next(run->body, &piece);
    if (err)
        return sieve_read_error(run, err);
    sieve_piece_charge(run, &piece);
    if (!piece.done && !piece.last)
        sieve_body_skip(run->body);
    *value_r = (struct slice){0};
    return piece.done ? SIEVE_FALSE : SIEVE_TRUE;
}

static enum sieve_outcome body_run(struct sieve_run *run, const struct sieve_op *op)
{
    if (!run->body) {
        struct sieve_strings types = sieve_strings(run, SLOT_TRANSFORM);
        unsigned transform = sieve_op_has(op, SLOT_TRANSFORM) ? sieve_op_tag(op, SLOT_TRANSFORM) : SIEVE_BODY_TEXT;
        run->body = sieve_body_new(run->view, transform, types.items, types.count);
        /* The stream looks at the type of every part, also of those that it skips. */
        sieve_charge(run, OPEN_STEPS + (1 + types.count / 4) * sieve_part_end(run, 0));
    }
    return op->matching->type == MATCH_COUNT ? sieve_match_values(run, op, part_next) : sieve_match_body(run, op);
}

static const struct sieve_tag transform_tags[] = {
    {"raw", EXT_BASE, SLOT_TRANSFORM, ARG_NONE, SIEVE_BODY_RAW},
    {"content", EXT_BASE, SLOT_TRANSFORM, ARG_LIST, SIEVE_BODY_CONTENT},
    {"text", EXT_BASE, SLOT_TRANSFORM, ARG_NONE, SIEVE_BODY_TEXT},
    {0},
};

const struct sieve_command sieve_body_commands[] = {
    {"body", EXT_BODY, .test = true, .needs = SIEVE_NEEDS_BODY, .tags = {sieve_match_tags, transform_tags},
     .parameters = {{"key list", SLOT_KEYS, ARG_LIST, false}}, .compile = body_compile, .run = body_run},
    {0},
};
