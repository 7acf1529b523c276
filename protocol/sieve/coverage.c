/* Notices when the outcome of a Sieve operation depends on content that a limit hides from it. An operator's script then
 * fails, and the message is quarantined. A user's script continues with what it sees. */
#include "protocol/sieve/run.h"

enum { PART_CHECK_STEPS = 200 };

static bool reads_structure(const struct sieve_op *op)
{
    return (op->command->needs & SIEVE_NEEDS_PARTS) || sieve_op_has(op, SLOT_MIME);
}

enum sieve_outcome sieve_coverage_prepare(struct sieve_run *run, const struct sieve_op *op)
{
    if (run->parts_checked || !(reads_structure(op) || (op->command->needs & SIEVE_NEEDS_BODY)))
        return SIEVE_TRUE;
    int err = sieve_view_parts_check(run->view, &run->parts_checked, &run->parts_hidden);
    if (err)
        return sieve_read_error(run, err);
    if (run->parts_checked)
        return SIEVE_TRUE;
    sieve_charge(run, PART_CHECK_STEPS);
    return SIEVE_AGAIN;
}

/* Further fields or parts cannot undo a match, but they change a count and which field is the last. */
static bool is_match(const struct sieve_op *op, enum sieve_outcome outcome)
{
    return op->command->test && outcome == SIEVE_TRUE && !sieve_op_has(op, SLOT_LAST) &&
           (!op->matching || op->matching->type != MATCH_COUNT);
}

/* NULL, or the limit without which the outcome might differ. */
static const char *limit_reached(struct sieve_run *run, const struct sieve_op *op, enum sieve_outcome outcome)
{
    bool header_missed = sieve_view_header_missed(run->view), matched = is_match(op, outcome);
    if (run->progress.truncated && op->command->test && op->matching &&
        !(matched && op->matching->type == MATCH_CONTAINS))
        return "text from the message is too long for a variable";
    if (matched)
        return NULL;
    if (header_missed)
        return SIEVE_HEADER_CUT;
    return reads_structure(op) || (run->body && !sieve_body_is_raw(run->body)) ? run->parts_hidden : NULL;
}

enum sieve_outcome sieve_coverage_check(struct sieve_run *run, const struct sieve_op *op, enum sieve_outcome outcome)
{
    const char *limit = limit_reached(run, op, outcome);
    if (!limit || outcome == SIEVE_FAILED)
        return outcome;
    if (sieve_by_operator(run))
        return sieve_fail_limit(run, "cannot examine the whole message: %s", limit);
    if (!run->result.hidden) {
        run->result.hidden = limit;
        run->result.hidden_origin = sieve_origin_here(run);
    }
    return outcome;
}
