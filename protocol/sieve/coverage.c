/* Notices when the outcome of a Sieve operation depends on content that a limit hides from it. An operator's script then
 * fails, and the message is quarantined. A user's script continues with what it sees. */
#include "protocol/sieve/run.h"

enum { PART_CHECK_STEPS = 200 };

static bool reads_structure(const struct sieve_op *op)
{
    return (op->command->needs & SIEVE_NEEDS_PARTS) || sieve_op_has(op, SLOT_MIME);
}

bool sieve_reads_content(const struct sieve_op *op)
{
    return reads_structure(op) || (op->command->needs & SIEVE_NEEDS_BODY);
}

enum sieve_outcome sieve_coverage_prepare(struct sieve_run *run, const struct sieve_op *op)
{
    if (run->parts_checked || !sieve_reads_content(op))
        return SIEVE_TRUE;
    if (run->env.helper) /* other tasks include the check */
        return op->command == &sieve_loop_begin ? sieve_helper_ask(run, op, TASK_CHECK) : SIEVE_TRUE;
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
    bool decoded = run->progress.helper.decoded_body || (run->body && !sieve_body_is_raw(run->body));
    return reads_structure(op) || decoded ? run->parts_hidden : NULL;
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
