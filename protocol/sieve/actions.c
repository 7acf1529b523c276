/* The list of actions of a Sieve run, with its conflicts and limits, and the actions keep, discard, redirect (RFC 5228 4),
 * reject and ereject (RFC 5429). */
#include "protocol/sieve/compiler.h"
#include "protocol/sieve/compose_address.h"
#include "protocol/sieve/run.h"

enum { SLOT_TEXT = SLOT_OWN, SLOT_COPY };
enum { ACTION_STEPS = 10 };

struct sieve_action *sieve_action_find(struct sieve_run *run, size_t from, enum sieve_action_kind kind)
{
    size_t count;
    struct sieve_action *actions = sieve_actions(run, &count);
    for (size_t i = from; i < count; i++)
        if (actions[i].kind == kind)
            return &actions[i];
    return NULL;
}

/* RFC 5429 2.4, RFC 5230 4.7. */
bool sieve_action_kinds_conflict(enum sieve_action_kind a, enum sieve_action_kind b)
{
    if (a != SIEVE_REJECT && b != SIEVE_REJECT)
        return a == SIEVE_VACATION && b == SIEVE_VACATION;
    enum sieve_action_kind other = a == SIEVE_REJECT ? b : a;
    return other != SIEVE_DISCARD && other != SIEVE_NOTIFY && other != SIEVE_DUPLICATE;
}

static unsigned kind_limit(const struct sieve_run *run, enum sieve_action_kind kind)
{
    if (kind == SIEVE_REDIRECT)
        return run->env.redirects_max ? run->env.redirects_max : SIEVE_REDIRECTS_DEFAULT;
    return kind == SIEVE_NOTIFY      ? SIEVE_NOTIFICATIONS_MAX
           : kind == SIEVE_DUPLICATE ? SIEVE_DUPLICATE_KEYS_MAX
                                     : SIEVE_ACTIONS_MAX;
}

enum sieve_outcome sieve_action_add(struct sieve_run *run, struct sieve_action action)
{
    size_t count, total = 0, same = 0;
    const struct sieve_action *actions = sieve_actions(run, &count);
    const char *name = sieve_action_name(&action);
    /* If a test or a loop chose this action, the sender can provoke the error by matching more rules than expected. */
    enum sieve_outcome (*fail)(struct sieve_run *, const char *, ...) =
        run->stage.branched ? sieve_fail_limit : sieve_fail;
    for (size_t i = run->stage.first_action; i < count; i++) {
        if (sieve_action_kinds_conflict(action.kind, actions[i].kind))
            return fail(run, "%s cannot be combined with the %s in line %u", name, sieve_action_name(&actions[i]),
                        actions[i].origin.line);
        total += actions[i].kind != SIEVE_DUPLICATE;
        same += actions[i].kind == action.kind;
    }
    if (action.kind != SIEVE_DUPLICATE && total == SIEVE_ACTIONS_MAX)
        return fail(run, "more than %d actions for one message", SIEVE_ACTIONS_MAX);
    if (same >= kind_limit(run, action.kind))
        return fail(run, "more than %u uses of %s for one message", kind_limit(run, action.kind), name);
    action.origin = sieve_origin_here(run);
    action.edits = sieve_view_edits(run->view);
    buf_append(&run->actions, &action, sizeof action);
    run->stage.branched = false;
    return SIEVE_TRUE;
}

static const char *restriction(const struct sieve_run *run, enum sieve_action_kind kind)
{
    if (kind == SIEVE_KEEP || kind == SIEVE_DISCARD || kind == SIEVE_DUPLICATE)
        return NULL;
    if (run->result.quarantined)
        return "a domain or cluster script could not check the message";
    return kind == SIEVE_FILEINTO ? NULL : "a domain or cluster script has failed";
}

/* A discard does not count as passing the message on: `redirect "a@example.net"; discard;` must not lose it. */
bool sieve_actions_restrict(struct sieve_run *run)
{
    size_t count;
    struct sieve_action *actions = sieve_actions(run, &count);
    bool failed = false, passed_on = false;
    for (size_t i = run->stage.first_action; i < count; i++) {
        struct sieve_action *a = &actions[i];
        if (!a->failure && run->operator_failed)
            a->failure = restriction(run, a->kind);
        bool disposes = a->kind == SIEVE_FILEINTO || a->kind == SIEVE_REDIRECT || a->kind == SIEVE_REJECT;
        failed |= disposes && a->failure;
        passed_on |= disposes && !a->failure;
    }
    return failed && !passed_on;
}

enum sieve_outcome sieve_forward_check(struct sieve_run *run, struct slice address)
{
    const char *reason = run->env.forward_denied ? run->env.forward_denied(run->env.arg, address) : NULL;
    sieve_charge(run, SIEVE_CALLBACK_STEPS);
    return reason ? sieve_fail(run, "cannot %s to %.*s: %s", run->op->command->name, SHOWN(address), reason)
                  : SIEVE_TRUE;
}

/* ---- keep and discard ---- */

/* A second action for a mailbox replaces the flags of the first (RFC 5232 3), unless that is an earlier stage's. */
enum sieve_outcome sieve_store_add(struct sieve_run *run, struct sieve_action action)
{
    action.store.flags = sieve_flags_of_op(run);
    run->stage.keep_canceled |= !action.copy;
    size_t count;
    struct sieve_action *actions = sieve_actions(run, &count);
    sieve_charge(run, ACTION_STEPS + count * (action.store.mailbox.n / SIEVE_BYTES_PER_STEP));
    for (size_t i = 0; i < count; i++) {
        struct sieve_action *other = &actions[i];
        if (other->failure || other->kind != action.kind || !slice_eq(other->store.mailbox, action.store.mailbox))
            continue;
        if (i >= run->stage.first_action) {
            other->store.flags = action.store.flags;
            other->store.create |= action.store.create;
            other->copy &= action.copy;
        }
        return SIEVE_TRUE;
    }
    return sieve_action_add(run, action);
}

static bool keep_compile(struct sieve_compiler *c, struct sieve_op *op)
{
    sieve_action_note(c, op, SIEVE_KEEP, (struct slice){0});
    return true;
}

static enum sieve_outcome keep_run(struct sieve_run *run, const struct sieve_op *)
{
    return sieve_store_add(run, (struct sieve_action){.kind = SIEVE_KEEP});
}

static enum sieve_outcome discard_run(struct sieve_run *run, const struct sieve_op *)
{
    run->stage.keep_canceled = true;
    if (sieve_action_find(run, run->stage.first_action, SIEVE_DISCARD))
        return SIEVE_TRUE;
    return sieve_action_add(run, (struct sieve_action){.kind = SIEVE_DISCARD});
}

/* ---- redirect ---- */

static bool redirect_compile(struct sieve_compiler *c, struct sieve_op *op)
{
    const struct sieve_arg *arg = sieve_op_arg(op, SLOT_TEXT);
    struct sieve_mailbox target = {.address = arg->items[0]};
    if (!arg->fragments && !sieve_mailbox_parse(arg->items[0], &c->script->arena, &target))
        return sieve_compile_fail(c, arg->positions[0], "\"%.*s\" is not a valid address", SHOWN(arg->items[0]));
    if (!arg->fragments)
        sieve_action_note(c, op, SIEVE_REDIRECT, target.address);
    sieve_reference_add(c, op,
                        (struct sieve_reference){.kind = SIEVE_REFERENCE_REDIRECT,
                                                 .value = target.address,
                                                 .variable = arg->fragments != NULL,
                                                 .copy = sieve_op_has(op, SLOT_COPY)});
    return true;
}

static enum sieve_outcome redirect_run(struct sieve_run *run, const struct sieve_op *op)
{
    struct slice text = sieve_string(run, SLOT_TEXT);
    struct sieve_mailbox target;
    sieve_charge(run, ACTION_STEPS + text.n);
    struct sieve_action action = {.kind = SIEVE_REDIRECT, .copy = sieve_op_has(op, SLOT_COPY)};
    if (!sieve_mailbox_parse(text, &run->scratch, &target)) {
        if (!sieve_tainted(run) || (sieve_by_operator(run) && !action.copy))
            return sieve_fail(run, "cannot redirect to \"%.*s\": not a valid address", SHOWN(text));
        action.redirect.address = arena_copy(&run->arena, sieve_text_cut(text, SIEVE_ADDRESS_MAX));
        action.failure = "not a valid address";
        return sieve_action_add(run, action);
    }
    run->stage.keep_canceled |= !action.copy;
    size_t count;
    struct sieve_action *actions = sieve_actions(run, &count);
    for (size_t i = 0; i < count; i++) {
        if (actions[i].failure || actions[i].kind != SIEVE_REDIRECT ||
            !slice_eq(actions[i].redirect.address, target.address))
            continue;
        if (i >= run->stage.first_action)
            actions[i].copy &= action.copy;
        return SIEVE_TRUE;
    }
    if (sieve_forward_check(run, target.address) == SIEVE_FAILED)
        return SIEVE_FAILED;
    action.redirect.address = arena_copy(&run->arena, target.address);
    return sieve_action_add(run, action);
}

/* ---- reject and ereject ---- */

static bool reject_compile(struct sieve_compiler *c, struct sieve_op *op)
{
    sieve_action_note(c, op, SIEVE_REJECT, (struct slice){0});
    return true;
}

static enum sieve_outcome reject_run(struct sieve_run *run, const struct sieve_op *op)
{
    struct sieve_action action = {.kind = SIEVE_REJECT};
    action.reject.reason = sieve_string_keep(run, SLOT_TEXT);
    action.reject.extended = op->command->extension == EXT_EREJECT;
    run->stage.keep_canceled = true;
    return sieve_action_add(run, action);
}

static const struct sieve_tag keep_tags[] = {{"flags", EXT_IMAP4FLAGS, SLOT_FLAGS, ARG_LIST, 0}, {0}};
static const struct sieve_tag redirect_tags[] = {{"copy", EXT_COPY, SLOT_COPY, ARG_NONE, 0}, {0}};

const struct sieve_command sieve_action_commands[] = {
    {"keep", .tags = {keep_tags}, .compile = keep_compile, .run = keep_run},
    {"discard", .run = discard_run},
    {"redirect", .needs = SIEVE_NEEDS_REDIRECT, .tags = {redirect_tags},
     .parameters = {{"address", SLOT_TEXT, ARG_STRING, false}}, .compile = redirect_compile, .run = redirect_run},
    {"reject", EXT_REJECT, .parameters = {{"reason", SLOT_TEXT, ARG_STRING, false}}, .compile = reject_compile,
     .run = reject_run},
    {"ereject", EXT_EREJECT, .parameters = {{"reason", SLOT_TEXT, ARG_STRING, false}}, .compile = reject_compile,
     .run = reject_run},
    {0},
};
