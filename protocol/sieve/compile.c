/* The Sieve parser (RFC 5228 8.2) and its control structures. It builds the graph of operations in one pass.
 *
 * Code that cannot be reached because of a constant test (`if false`, a failed `ihave`) only needs valid syntax, as in
 * Pigeonhole. Mail clients disable rules in this way, and RFC 5463 depends on it. */
#include "protocol/sieve/compiler.h"

#include "base/err.h"
#include "base/hash.h"

enum { RULE_NAME_MAX = 200 };

/* The successor pointers that will lead to whatever is compiled next. Empty: that code is unreachable. */
struct exits {
    struct exit {
        const struct sieve_op **target;
        struct exit *next;
    } * first, *last;
};

/* The exits of a test, by its result. */
struct branches {
    struct exits on[2];
};

struct sieve_loop_scope {
    struct sieve_loop_scope *outer;
    const struct sieve_arg *name;
    struct exits breaks;
};

static const struct sieve_command require_command = {
    "require",
    .parameters = {{"extension list", SLOT_NAMES, ARG_NAMES, false}},
};
static const struct sieve_command ihave_test = {
    "ihave",
    EXT_IHAVE,
    .parameters = {{"extension list", SLOT_NAMES, ARG_NAMES, false}},
};

static bool test_parse(struct sieve_compiler *c, unsigned depth, struct exits in, struct branches *out_r);
static bool commands_parse(struct sieve_compiler *c, unsigned depth, struct exits *flow);

bool sieve_compile_fail(struct sieve_compiler *c, struct sieve_position at, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    sieve_error_format(c->error, at, format, args);
    va_end(args);
    return false;
}

bool sieve_extension_check(struct sieve_compiler *c, enum sieve_extension extension, struct sieve_position at,
                           const char *prefix, const char *name)
{
    return sieve_enabled(c, extension) ||
           sieve_compile_fail(c, at, "%s%s needs require \"%s\" at the top of the script", prefix, name,
                              sieve_extension_name(extension));
}

void sieve_reference_add(struct sieve_compiler *c, const struct sieve_op *op, struct sieve_reference reference)
{
    reference.line = op->at.line;
    if (op->rule)
        reference.rule = *op->rule;
    buf_append(&c->references, &reference, sizeof reference);
}

/* ---- Building the graph ---- */

static struct exits exits_of(struct sieve_compiler *c, const struct sieve_op **target)
{
    struct exit *e = arena_alloc(&c->temporary, sizeof *e);
    e->target = target;
    return (struct exits){e, e};
}

static void exits_add(struct exits *to, struct exits more)
{
    if (!more.first)
        return;
    *(to->first ? &to->last->next : &to->first) = more.first;
    to->last = more.last;
}

static void exits_link(struct exits exits, const struct sieve_op *op)
{
    for (const struct exit *e = exits.first; e; e = e->next)
        *e->target = op;
}

static struct sieve_op *op_new(struct sieve_compiler *c, const struct sieve_command *command, struct sieve_position at)
{
    struct sieve_op *op = arena_alloc(&c->script->arena, sizeof *op);
    *op = (struct sieve_op){.command = command, .at = at, .rule = c->rule};
    c->script->needs |= command->needs;
    return op;
}

/* Parses the name at the current token, and the arguments. NULL after an error. */
static struct sieve_op *op_parse(struct sieve_compiler *c, const struct sieve_command *command)
{
    struct sieve_op *op = op_new(c, command, c->token.at);
    bool ok = sieve_extension_check(c, command->extension, op->at, "", command->name) && sieve_token_next(c) &&
              sieve_arguments_parse(c, op) && (!command->compile || command->compile(c, op));
    for (unsigned slot = 0; ok && slot < SLOT_COUNT; slot++)
        op->dynamic |= sieve_op_has(op, slot) && sieve_op_arg(op, slot)->fragments;
    return ok ? op : NULL;
}

static bool at_word(const struct sieve_compiler *c, const char *word)
{
    return c->token.kind == TOKEN_IDENTIFIER && slice_ieq(c->token.text, slice_str(word));
}

static bool token_expect(struct sieve_compiler *c, int kind, const char *expected)
{
    return c->token.kind == kind ? sieve_token_next(c) : sieve_token_unexpected(c, expected);
}

static const struct sieve_command *command_lookup(struct sieve_compiler *c, bool test)
{
    const struct sieve_command *command = sieve_command_find(c->token.text);
    const char *wanted = test ? "test" : "command";
    if (!command)
        sieve_compile_fail(c, c->token.at, "unknown %s \"%.*s\"", wanted, SHOWN(c->token.text));
    else if (command->test != test)
        sieve_compile_fail(c, c->token.at, "%s is a %s, not a %s", command->name, test ? "command" : "test", wanted);
    return command && command->test == test ? command : NULL;
}

/* ---- Extensions ---- */

static void extension_enable(struct sieve_compiler *c, enum sieve_extension extension)
{
    c->extensions |= (uint64_t)1 << extension;
    if (extension == EXT_VACATION_SECONDS)
        c->extensions |= (uint64_t)1 << EXT_VACATION;
    if (extension == EXT_SPAMTESTPLUS)
        c->extensions |= (uint64_t)1 << EXT_SPAMTEST;
}

static bool require_parse(struct sieve_compiler *c)
{
    if (c->past_requires)
        return sieve_compile_fail(c, c->token.at, "require must come before all other commands");
    const struct sieve_op *op = op_parse(c, &require_command);
    if (!op)
        return false;
    const struct sieve_arg *names = sieve_op_arg(op, SLOT_NAMES);
    for (size_t i = 0; i < names->count; i++) {
        enum sieve_extension extension = sieve_extension_find(names->items[i]);
        bool is_obsolete = slice_ieq(names->items[i], SLICE_LITERAL("imapflags"));
        if (extension == EXT_BASE)
            return sieve_compile_fail(c, names->positions[i], "the extension \"%.*s\" is not supported%s",
                                      SHOWN(names->items[i]), is_obsolete ? "; use \"imap4flags\"" : "");
        extension_enable(c, extension);
    }
    return token_expect(c, ';', "\";\"");
}

/* RFC 5463 4. It cannot enable the extensions that change the meaning of strings. */
static bool ihave_parse(struct sieve_compiler *c, struct exits in, struct branches *out_r)
{
    const struct sieve_op *op = op_parse(c, &ihave_test);
    if (!op)
        return false;
    const struct sieve_arg *names = sieve_op_arg(op, SLOT_NAMES);
    uint64_t before = c->extensions;
    bool available = true;
    for (size_t i = 0; i < names->count && available; i++) {
        enum sieve_extension extension = sieve_extension_find(names->items[i]);
        available = extension != EXT_BASE && extension != EXT_VARIABLES && extension != EXT_ENCODED_CHARACTER;
        extension_enable(c, extension);
    }
    if (!available)
        c->extensions = before;
    out_r->on[available] = in;
    return true;
}

/* ---- Tests ---- */

/* test-list = "(" test *("," test) ")". Evaluation goes on to the next test while the results equal `all`. */
static bool test_list_parse(struct sieve_compiler *c, unsigned depth, bool all, struct exits in, struct branches *out_r)
{
    if (c->token.kind != '(')
        return sieve_token_unexpected(c, "a list of tests in parentheses");
    do {
        struct branches one;
        if (!sieve_token_next(c) || !test_parse(c, depth + 1, in, &one))
            return false;
        exits_add(&out_r->on[!all], one.on[!all]);
        in = one.on[all];
    } while (c->token.kind == ',');
    out_r->on[all] = in;
    return token_expect(c, ')', "\",\" or \")\"");
}

/* identifier *argument [test / test-list], whatever the identifier. */
static bool unreachable_parse(struct sieve_compiler *c, unsigned depth)
{
    struct branches none = {0};
    if (!sieve_token_next(c) || !sieve_arguments_skip(c))
        return false;
    if (c->token.kind == '(')
        return test_list_parse(c, depth, true, (struct exits){0}, &none);
    return c->token.kind != TOKEN_IDENTIFIER || test_parse(c, depth + 1, (struct exits){0}, &none);
}

static bool test_parse(struct sieve_compiler *c, unsigned depth, struct exits in, struct branches *out_r)
{
    *out_r = (struct branches){0};
    if (c->token.kind != TOKEN_IDENTIFIER)
        return sieve_token_unexpected(c, "a test");
    if (depth > SIEVE_NESTING_MAX)
        return sieve_compile_fail(c, c->token.at, "tests are nested more than %d deep", SIEVE_NESTING_MAX);
    if (!in.first)
        return unreachable_parse(c, depth);
    if (at_word(c, "true") || at_word(c, "false")) {
        out_r->on[at_word(c, "true")] = in;
        return sieve_token_next(c);
    }
    if (at_word(c, "allof") || at_word(c, "anyof")) {
        bool all = at_word(c, "allof");
        return sieve_token_next(c) && test_list_parse(c, depth, all, in, out_r);
    }
    if (at_word(c, "not")) {
        struct branches inner;
        if (!sieve_token_next(c) || !test_parse(c, depth + 1, in, &inner))
            return false;
        *out_r = (struct branches){{inner.on[true], inner.on[false]}};
        return true;
    }
    if (at_word(c, "ihave"))
        return ihave_parse(c, in, out_r);
    const struct sieve_command *command = command_lookup(c, true);
    struct sieve_op *op = command ? op_parse(c, command) : NULL;
    if (!op)
        return false;
    exits_link(in, op);
    *out_r = (struct branches){{exits_of(c, &op->next[false]), exits_of(c, &op->next[true])}};
    return true;
}

/* ---- Commands ---- */

static bool block_parse(struct sieve_compiler *c, unsigned depth, struct exits *flow)
{
    struct sieve_position at = c->token.at;
    if (depth >= SIEVE_NESTING_MAX)
        return sieve_compile_fail(c, at, "blocks are nested more than %d deep", SIEVE_NESTING_MAX);
    if (!token_expect(c, '{', "\"{\"") || !commands_parse(c, depth + 1, flow))
        return false;
    if (c->token.kind == TOKEN_END)
        return sieve_compile_fail(c, at, "the block has no closing brace");
    return token_expect(c, '}', "a command or \"}\"");
}

/* Unless the block always runs, nothing in it is certain for the commands after it. */
static bool branch_parse(struct sieve_compiler *c, unsigned depth, bool always, struct exits *flow)
{
    struct sieve_flow before = c->flow;
    bool ok = block_parse(c, depth, flow);
    if (!always)
        c->flow = before;
    return ok;
}

/* A rule's name holds until the next name or the end of a top-level `if`. */
static void rule_update(struct sieve_compiler *c, unsigned depth)
{
    if (depth > 0 || !c->token.rule.p)
        return;
    struct slice *rule = arena_alloc(&c->script->arena, sizeof *rule);
    *rule = arena_copy(&c->script->arena, sieve_text_cut(c->token.rule, RULE_NAME_MAX));
    c->rule = rule;
}

/* if test block *(elsif test block) [else block] */
static bool if_parse(struct sieve_compiler *c, unsigned depth, struct exits *flow)
{
    struct exits after = {0};
    do {
        struct branches branches;
        if (!sieve_token_next(c) || !test_parse(c, 1, *flow, &branches) ||
            !branch_parse(c, depth, !after.first && !branches.on[false].first, &branches.on[true]))
            return false;
        exits_add(&after, branches.on[true]);
        *flow = branches.on[false];
        rule_update(c, depth);
    } while (at_word(c, "elsif"));
    if (at_word(c, "else") && (!sieve_token_next(c) || !branch_parse(c, depth, !after.first, flow)))
        return false;
    exits_add(flow, after);
    if (depth == 0)
        c->rule = NULL;
    return true;
}

static bool loop_parse(struct sieve_compiler *c, unsigned depth, struct exits *flow)
{
    struct sieve_op *begin = op_parse(c, &sieve_loop_begin);
    if (!begin)
        return false;
    unsigned loops = 1;
    for (const struct sieve_loop_scope *s = c->loop; s; s = s->outer)
        loops++;
    if (loops > SIEVE_LOOPS_MAX)
        return sieve_compile_fail(c, begin->at, "loops are nested more than %d deep", SIEVE_LOOPS_MAX);
    exits_link(*flow, begin);
    *flow = exits_of(c, &begin->next[true]);
    struct sieve_loop_scope scope = {.outer = c->loop, .name = sieve_op_arg(begin, SLOT_NAMES)};
    c->loop = &scope;
    bool ok = branch_parse(c, depth, false, flow);
    c->loop = scope.outer;
    if (!ok)
        return false;
    struct sieve_op *end = op_new(c, &sieve_loop_end, begin->at);
    exits_link(*flow, end);
    end->next[true] = begin->next[true];
    *flow = scope.breaks;
    exits_add(flow, exits_of(c, &begin->next[false]));
    exits_add(flow, exits_of(c, &end->next[false]));
    return true;
}

/* The operation is always false, which leaves the loop. Its other exit makes the code after it count as reachable. */
static bool break_parse(struct sieve_compiler *c, struct exits *flow)
{
    struct sieve_op *op = op_parse(c, &sieve_loop_break);
    if (!op)
        return false;
    const struct sieve_arg *name = sieve_op_arg(op, SLOT_NAMES);
    struct sieve_loop_scope *s = c->loop;
    for (op->operand = 1; s && name && !(s->name && slice_eq(s->name->items[0], name->items[0])); op->operand++)
        s = s->outer;
    if (!s)
        return sieve_compile_fail(c, op->at, "break is not inside a foreverypart loop%s", name ? " of that name" : "");
    exits_link(*flow, op);
    exits_add(&s->breaks, exits_of(c, &op->next[false]));
    *flow = exits_of(c, &op->next[true]);
    return token_expect(c, ';', "\";\"");
}

static bool command_parse(struct sieve_compiler *c, unsigned depth, struct exits *flow)
{
    if (!flow->first) {
        if (!unreachable_parse(c, 0))
            return false;
        return c->token.kind == '{' ? block_parse(c, depth, flow) : token_expect(c, ';', "\";\"");
    }
    if (at_word(c, "require"))
        return require_parse(c);
    c->past_requires = true;
    rule_update(c, depth);
    if (at_word(c, "if"))
        return if_parse(c, depth, flow);
    if (at_word(c, "elsif") || at_word(c, "else"))
        return sieve_compile_fail(c, c->token.at, "%.*s must follow the block of an if", SHOWN(c->token.text));
    if (at_word(c, "foreverypart"))
        return loop_parse(c, depth, flow);
    if (at_word(c, "break"))
        return break_parse(c, flow);
    const struct sieve_command *command = command_lookup(c, false);
    struct sieve_op *op = command ? op_parse(c, command) : NULL;
    if (!op)
        return false;
    if (command->run) {
        exits_link(*flow, op);
        *flow = exits_of(c, &op->next[true]);
    }
    return token_expect(c, ';', "\";\"");
}

static bool commands_parse(struct sieve_compiler *c, unsigned depth, struct exits *flow)
{
    while (c->token.kind == TOKEN_IDENTIFIER)
        if (!command_parse(c, depth, flow))
            return false;
    return true;
}

/* ---- Scripts ---- */

static bool script_parse(struct sieve_compiler *c)
{
    struct sieve_script *s = c->script;
    struct exits flow = exits_of(c, &s->first);
    if (!sieve_token_next(c) || !commands_parse(c, 0, &flow))
        return false;
    if (c->token.kind != TOKEN_END)
        return sieve_token_unexpected(c, "a command");
    s->variables = (const struct sieve_variable *)arena_copy(&s->arena, buf_slice(&c->variables)).p;
    s->variable_count = buf_len(&c->variables) / sizeof *s->variables;
    s->references = (const struct sieve_reference *)arena_copy(&s->arena, buf_slice(&c->references)).p;
    s->reference_count = buf_len(&c->references) / sizeof *s->references;
    s->findings = (const struct sieve_finding *)arena_copy(&s->arena, buf_slice(&c->findings)).p;
    s->finding_count = buf_len(&c->findings) / sizeof *s->findings;
    return true;
}

int sieve_compile(struct slice source, struct sieve_script **script_r, struct sieve_error *error_r)
{
    struct sieve_compiler c = {.lexer = {.rest = source, .at = {1, 1}}, .error = error_r};
    *script_r = NULL;
    *error_r = (struct sieve_error){0};
    if (source.n > SIEVE_SCRIPT_SIZE_MAX) {
        sieve_compile_fail(&c, (struct sieve_position){0}, "the script is larger than %d bytes", SIEVE_SCRIPT_SIZE_MAX);
        return ERR_TOOBIG;
    }
    (void)slice_iskip(&c.lexer.rest, "\xef\xbb\xbf"); /* a byte order mark */
    c.script = mem_zalloc(sizeof *c.script);
    atomic_init(&c.script->refs, 1);
    c.script->checksum = checksum64(source);
    extension_enable(&c, EXT_BASE);
    if (!script_parse(&c))
        sieve_script_unref(&c.script);
    buf_close(&c.lexer.string);
    buf_close(&c.variables);
    buf_close(&c.references);
    buf_close(&c.actions);
    buf_close(&c.findings);
    arena_close(&c.temporary);
    *script_r = c.script;
    return c.script ? 0 : ERR_INVALID;
}

struct sieve_script *sieve_script_ref(struct sieve_script *script)
{
    atomic_fetch_add_explicit(&script->refs, 1, memory_order_relaxed);
    return script;
}

void sieve_script_unref(struct sieve_script **script)
{
    struct sieve_script *s = PTR_TAKE(*script);
    if (s && atomic_fetch_sub_explicit(&s->refs, 1, memory_order_acq_rel) == 1) {
        arena_close(&s->arena);
        mem_free(s);
    }
}

size_t sieve_script_memory(const struct sieve_script *script)
{
    enum { ARENA_SLACK = 4096 }; /* the unused rest of the last block */
    return sizeof *script + script->arena.total + script->arena.total / 16 + ARENA_SLACK;
}

unsigned sieve_script_needs(const struct sieve_script *script)
{
    return script->needs;
}

const struct sieve_reference *sieve_script_references(const struct sieve_script *script, size_t *count_r)
{
    *count_r = script->reference_count;
    return script->references;
}
