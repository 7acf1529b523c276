/* Finds the commands of a script that are sure to fail whenever they are reached, for the warnings of an upload.
 *
 * The parser keeps a list of the actions that every way to the current command has taken: those before it in its block
 * and in the blocks around it. */
#include "protocol/sieve/compiler.h"
#include "protocol/sieve/run.h"

#include <stdio.h>

enum { MAILBOXES_MAX = 200 }; /* each costs a lookup */

struct taken_action {
    enum sieve_action_kind kind;
    const char *name;
    struct slice target; /* two actions of one kind with the same target count as one */
    uint32_t line;
};

void sieve_failure_note(struct sieve_compiler *c, const struct sieve_op *op, const char *format, ...)
{
    struct sieve_error error;
    va_list args;
    bool wanted = !c->flow.ended && c->failures < SIEVE_WARNINGS_MAX;
    c->flow.ended = true;
    if (!wanted)
        return;
    c->failures++;
    va_start(args, format);
    sieve_error_format(&error, op->at, format, args);
    va_end(args);
    struct sieve_finding finding = {.line = op->at.line,
                                    .failure = arena_str(&c->script->arena, slice_str(error.text))};
    buf_append(&c->findings, &finding, sizeof finding);
}

bool sieve_end_compile(struct sieve_compiler *c, struct sieve_op *op)
{
    (void)op;
    c->flow.ended = true;
    return true;
}

void sieve_mailbox_note(struct sieve_compiler *c, const struct sieve_op *op, struct slice mailbox)
{
    struct sieve_finding finding = {.line = op->at.line, .mailbox = mailbox};
    const struct sieve_finding *findings = (const struct sieve_finding *)buf_slice(&c->findings).p;
    size_t count = buf_len(&c->findings) / sizeof finding;
    if (c->flow.ended || count - c->failures == MAILBOXES_MAX)
        return;
    for (size_t i = 0; findings && i < count; i++)
        if (slice_eq(findings[i].mailbox, mailbox))
            return;
    buf_append(&c->findings, &finding, sizeof finding);
}

void sieve_action_note(struct sieve_compiler *c, const struct sieve_op *op, enum sieve_action_kind kind,
                       struct slice target)
{
    struct taken_action action = {kind, op->command->name, target, op->at.line};
    buf_truncate(&c->actions, c->flow.actions * sizeof action);
    const struct taken_action *taken = (const struct taken_action *)buf_slice(&c->actions).p;
    unsigned same = 0;
    for (size_t i = 0; taken && i < c->flow.actions && !c->flow.ended; i++) {
        if (sieve_action_kinds_conflict(kind, taken[i].kind))
            sieve_failure_note(c, op, "%s cannot be combined with the %s in line %u", action.name, taken[i].name,
                               taken[i].line);
        if (taken[i].kind == kind && slice_eq(taken[i].target, target))
            return;
        same += taken[i].kind == kind;
    }
    if (c->flow.actions == SIEVE_ACTIONS_MAX)
        sieve_failure_note(c, op, "more than %d actions for one message", SIEVE_ACTIONS_MAX);
    if (kind == SIEVE_NOTIFY && same == SIEVE_NOTIFICATIONS_MAX)
        sieve_failure_note(c, op, "more than %u uses of %s for one message", same, action.name);
    if (c->flow.ended)
        return;
    if (kind == SIEVE_REDIRECT && c->script->redirect_lines[same] == 0) /* their limit is a setting */
        c->script->redirect_lines[same] = op->at.line;
    buf_append(&c->actions, &action, sizeof action);
    c->flow.actions++;
}

void sieve_script_warn(const struct sieve_script *script, const struct sieve_upload *upload)
{
    /* A script that asks about mailboxes may have taken care. */
    bool mailboxes = upload->mailbox_accepts && !(script->needs & SIEVE_NEEDS_MAILBOXES);
    unsigned redirects = upload->redirects_max ? upload->redirects_max : SIEVE_REDIRECTS_DEFAULT;
    char text[400];
    if (redirects < SIEVE_ACTIONS_MAX && script->redirect_lines[redirects]) {
        snprintf(text, sizeof text, "the script fails here: more than %u uses of redirect for one message", redirects);
        upload->warn(upload->arg, script->redirect_lines[redirects], text);
    }
    for (size_t i = 0; i < script->finding_count; i++) {
        if (!script->findings[i].failure)
            continue;
        snprintf(text, sizeof text, "the script fails here: %s", script->findings[i].failure);
        upload->warn(upload->arg, script->findings[i].line, text);
    }
    for (size_t i = 0; mailboxes && i < script->finding_count; i++) {
        const struct sieve_finding *finding = &script->findings[i];
        if (finding->failure || upload->mailbox_accepts(upload->arg, finding->mailbox))
            continue;
        snprintf(text, sizeof text, "the mailbox \"%.*s\" does not exist, or does not accept messages",
                 SHOWN(finding->mailbox));
        upload->warn(upload->arg, finding->line, text);
    }
}
