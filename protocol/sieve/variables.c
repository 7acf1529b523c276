/* The variables extension (RFC 5229) at run time: storage, expansion, the commands set and extracttext (RFC 5703 7), and
 * the test string. */
#include "base/percent.h"
#include "protocol/sieve/compiler.h"
#include "protocol/sieve/run.h"

enum {
    OPERATOR_VARIABLE_SIZE_MAX = 32 * 1024, /* holds any header field of ordinary mail */
    EXPANSION_VARIABLES = 64, /* the arguments of one operation that refer to variables may be as long as so many */
};

/* One slot for each precedence of modifiers (RFC 5229 4.1), from the highest. */
enum { SLOT_CASE = SLOT_OWN, SLOT_FIRST_CASE, SLOT_QUOTE, SLOT_URL, SLOT_LENGTH, SLOT_VALUE, SLOT_FIRST };
enum { CASE_LOWER = 1, CASE_UPPER };
enum { QUOTE_WILDCARD = 1, QUOTE_REGEX };

struct value {
    struct buf text;
    bool truncated; /* it lacks the end of some text from the message */
};

struct global {
    const struct sieve_variable *declaration;
    struct value value;
};

struct sieve_values {
    struct buf match_text;
    uint32_t match_ends[SIEVE_MATCH_VALUES];
    bool match_truncated[SIEVE_MATCH_VALUES];
    struct {
        struct value local;
        size_t global; /* the index in run->stage.globals */
    } variables[];
};

static size_t value_max(const struct sieve_run *run)
{
    return sieve_by_operator(run) ? OPERATOR_VARIABLE_SIZE_MAX : SIEVE_VARIABLE_SIZE_MAX;
}

static struct global *globals_of(struct sieve_run *run, size_t *count_r)
{
    *count_r = buf_len(&run->stage.globals) / sizeof(struct global);
    return (struct global *)buf_slice(&run->stage.globals).p;
}

/* Finds the global variable, or adds it. */
static size_t global_resolve(struct sieve_run *run, const struct sieve_variable *v)
{
    size_t count;
    const struct global *globals = globals_of(run, &count);
    sieve_charge(run, 1 + count / 16);
    for (size_t i = 0; i < count; i++)
        if (globals[i].declaration->hash == v->hash && slice_eq(globals[i].declaration->name, v->name))
            return i;
    struct global added = {.declaration = v};
    buf_append(&run->stage.globals, &added, sizeof added);
    return count;
}

enum sieve_outcome sieve_variables_open(struct sieve_run *run)
{
    struct sieve_frame *frame = sieve_frame(run);
    const struct sieve_script *script = frame->script;
    if (script->variable_count == 0 && !script->reads_match_values)
        return SIEVE_TRUE;
    frame->values = mem_zalloc(sizeof *frame->values + script->variable_count * sizeof frame->values->variables[0]);
    sieve_charge(run, 2 + script->variable_count / 4);
    for (size_t i = 0; i < script->variable_count; i++) {
        if (script->variables[i].global)
            frame->values->variables[i].global = global_resolve(run, &script->variables[i]);
        if (frame->values->variables[i].global >= SIEVE_VARIABLES_MAX)
            return sieve_fail(run, "more than %d global variables", SIEVE_VARIABLES_MAX);
    }
    return SIEVE_TRUE;
}

void sieve_variables_close(struct sieve_run *run)
{
    struct sieve_frame *frame = sieve_frame(run);
    if (!frame->values)
        return;
    for (size_t i = 0; i < frame->script->variable_count; i++)
        buf_close(&frame->values->variables[i].local.text);
    buf_close(&frame->values->match_text);
    mem_free(frame->values);
}

void sieve_globals_close(struct sieve_run *run)
{
    size_t count;
    struct global *globals = globals_of(run, &count);
    for (size_t i = 0; i < count; i++)
        buf_close(&globals[i].value.text);
    buf_close(&run->stage.globals);
}

static struct value *value_of(struct sieve_run *run, uint32_t index)
{
    const struct sieve_frame *frame = sieve_frame(run);
    size_t count;
    if (frame->script->variables[index].global)
        return &globals_of(run, &count)[frame->values->variables[index].global].value;
    return &frame->values->variables[index].local;
}

struct buf *sieve_variable(struct sieve_run *run, uint32_t index)
{
    return &value_of(run, index)->text;
}

void sieve_match_values_set(struct sieve_run *run, struct slice text, const struct sieve_captures *captures)
{
    struct sieve_values *values = sieve_frame(run)->values;
    buf_clear(&values->match_text);
    memset(values->match_truncated, 0, sizeof values->match_truncated);
    run->stage.tainted = true;
    for (size_t i = 0; i < SIEVE_MATCH_VALUES; i++) {
        if (i < captures->count) {
            struct slice capture = slice_from(slice_first(text, captures->to[i]), captures->from[i]);
            buf_append_slice(&values->match_text, sieve_text_cut(capture, value_max(run)));
            values->match_truncated[i] = capture.n > value_max(run);
        }
        values->match_ends[i] = (uint32_t)buf_len(&values->match_text);
    }
    sieve_charge(run, 2 + buf_len(&values->match_text) / SIEVE_BYTES_PER_STEP);
}

/* ---- Expansion ---- */

static struct slice fragment_value(struct sieve_run *run, const struct sieve_fragment *fragment)
{
    if (fragment->kind == FRAGMENT_VARIABLE) {
        run->progress.truncated |= value_of(run, fragment->index)->truncated;
        return buf_slice(sieve_variable(run, fragment->index));
    }
    const struct sieve_values *values = sieve_frame(run)->values;
    run->progress.truncated |= values->match_truncated[fragment->index];
    struct slice text = slice_first(buf_slice(&values->match_text), values->match_ends[fragment->index]);
    return slice_from(text, fragment->index ? values->match_ends[fragment->index - 1] : 0);
}

/* Stops early once the text is longer than max. */
static struct slice item_expand(struct sieve_run *run, const struct sieve_fragment *fragment, size_t max)
{
    struct buf *out = &run->unfolded;
    buf_clear(out);
    for (; buf_len(out) <= max; fragment++) {
        sieve_charge(run, 1);
        buf_append_slice(out, slice_first(fragment->text, max + 1));
        if (fragment->kind == FRAGMENT_END)
            break;
        buf_append_slice(out, fragment_value(run, fragment));
    }
    return arena_copy(&run->scratch, buf_slice(out));
}

enum sieve_outcome sieve_arguments_expand(struct sieve_run *run)
{
    size_t most = EXPANSION_VARIABLES * value_max(run), left = most;
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++) {
        const struct sieve_arg *arg = sieve_op_arg(run->op, slot);
        if (!arg || !arg->fragments)
            continue;
        struct slice *items = run->expanded[slot] = arena_alloc(&run->scratch, arg->count * sizeof *items);
        for (size_t i = 0; i < arg->count; i++) {
            items[i] = arg->fragments[i] ? item_expand(run, arg->fragments[i], left) : arg->items[i];
            if (items[i].n > left)
                return sieve_fail(run, "the arguments are longer than %zu bytes with their variables", most);
            left -= items[i].n;
            sieve_charge(run, 1 + items[i].n / SIEVE_BYTES_PER_STEP);
        }
    }
    return SIEVE_TRUE;
}

/* ---- set ---- */

static void case_change(uint8_t *text, size_t n, unsigned change)
{
    for (size_t i = 0; change && text && i < n; i++)
        text[i] = change == CASE_LOWER ? ascii_lower(text[i]) : ascii_upper(text[i]);
}

/* Puts a backslash before the special characters or, without any, percent-encodes. Truncation leaves escapes whole. */
static void value_escape(struct buf *value, const char *special, size_t max)
{
    struct buf out = {0};
    struct slice in = buf_slice(value);
    for (size_t i = 0; i < in.n; i++) {
        size_t before = buf_len(&out);
        if (special && in.p[i] != 0 && strchr(special, in.p[i]))
            buf_append_byte(&out, '\\');
        if (special)
            buf_append_byte(&out, in.p[i]);
        else
            percent_encode(slice_make(in.p + i, 1), PERCENT_UNRESERVED, &out);
        if (buf_len(&out) > before + 1 && buf_len(&out) > max) {
            buf_truncate(&out, before);
            break;
        }
    }
    buf_truncate(&out, sieve_text_cut(buf_slice(&out), max).n);
    buf_close(value);
    *value = out;
}

static void value_measure(struct buf *value)
{
    struct slice text = buf_slice(value);
    size_t characters = 0;
    for (size_t i = 0; i < text.n; i++)
        characters += !utf8_is_continuation(text.p[i]);
    buf_clear(value);
    buf_append_u64(value, characters);
}

static bool set_compile(struct sieve_compiler *c, struct sieve_op *op)
{
    return sieve_variable_compile(c, sieve_op_arg(op, SLOT_NAMES), 0, &op->operand);
}

/* Stores the text in the operation's variable, and applies the modifiers. */
static enum sieve_outcome assign(struct sieve_run *run, const struct sieve_op *op, struct slice text)
{
    value_of(run, op->operand)->truncated =
        !sieve_op_has(op, SLOT_LENGTH) && (run->progress.truncated || (sieve_tainted(run) && text.n > value_max(run)));
    text = sieve_text_cut(text, value_max(run));
    struct buf *value = sieve_variable(run, op->operand);
    buf_set(value, text);
    case_change((uint8_t *)buf_slice(value).p, text.n, sieve_op_tag(op, SLOT_CASE));
    case_change((uint8_t *)buf_slice(value).p, text.n > 0, sieve_op_tag(op, SLOT_FIRST_CASE));
    if (sieve_op_has(op, SLOT_QUOTE))
        value_escape(value, sieve_op_tag(op, SLOT_QUOTE) == QUOTE_WILDCARD ? "*?\\" : "\\.[]()*+?{}|^$",
                     value_max(run));
    if (sieve_op_has(op, SLOT_URL))
        value_escape(value, NULL, value_max(run));
    if (sieve_op_has(op, SLOT_LENGTH))
        value_measure(value);
    bool escaped = sieve_op_has(op, SLOT_QUOTE) || sieve_op_has(op, SLOT_URL);
    sieve_charge(run, 1 + text.n / (escaped ? 2 : SIEVE_BYTES_PER_STEP));
    return SIEVE_TRUE;
}

static enum sieve_outcome set_run(struct sieve_run *run, const struct sieve_op *op)
{
    return assign(run, op, sieve_string(run, SLOT_VALUE));
}

/* ---- extracttext ---- */

static bool extracttext_compile(struct sieve_compiler *c, struct sieve_op *op)
{
    if (!c->loop)
        return sieve_compile_fail(c, op->at, "extracttext is not inside a foreverypart loop");
    return sieve_extension_check(c, EXT_VARIABLES, op->at, "", "extracttext") && set_compile(c, op);
}

static struct slice characters_first(struct slice text, uint64_t count)
{
    for (size_t i = 0; i < text.n; i++)
        if (!utf8_is_continuation(text.p[i]) && count-- == 0)
            return slice_first(text, i);
    return text;
}

enum sieve_outcome sieve_part_text(struct sieve_run *run)
{
    if (!run->body) {
        run->body = sieve_body_new_part(run->view, run->loops[run->loop_count - 1].part);
        buf_clear(&run->window);
    }
    struct sieve_piece piece;
    int err = sieve_body_next(run->body, &piece);
    if (err)
        return sieve_read_error(run, err);
    sieve_piece_charge(run, &piece);
    buf_append_slice(&run->window, piece.text);
    return piece.done || piece.last || buf_len(&run->window) > value_max(run) ? SIEVE_TRUE : SIEVE_AGAIN;
}

static enum sieve_outcome extracttext_run(struct sieve_run *run, const struct sieve_op *op)
{
    enum sieve_outcome outcome = run->env.helper ? sieve_helper_ask(run, op, TASK_EXTRACT) : sieve_part_text(run);
    if (outcome != SIEVE_TRUE)
        return outcome;
    struct slice text = buf_slice(&run->window);
    run->stage.tainted = true;
    const struct sieve_arg *first = sieve_op_arg(op, SLOT_FIRST);
    return assign(run, op, first ? characters_first(text, first->number) : text);
}

/* ---- string ---- */

static enum sieve_outcome string_next(struct sieve_run *run, const struct sieve_op *op, struct slice *value_r)
{
    struct sieve_strings sources = sieve_strings(run, SLOT_NAMES);
    if (run->progress.item == sources.count)
        return SIEVE_FALSE;
    *value_r = sources.items[run->progress.item++];
    return value_r->n == 0 && op->matching->type == MATCH_COUNT ? SIEVE_AGAIN : SIEVE_TRUE;
}

static const struct sieve_tag modifier_tags[] = {
    {"lower", EXT_BASE, SLOT_CASE, ARG_NONE, CASE_LOWER},
    {"upper", EXT_BASE, SLOT_CASE, ARG_NONE, CASE_UPPER},
    {"lowerfirst", EXT_BASE, SLOT_FIRST_CASE, ARG_NONE, CASE_LOWER},
    {"upperfirst", EXT_BASE, SLOT_FIRST_CASE, ARG_NONE, CASE_UPPER},
    {"quotewildcard", EXT_BASE, SLOT_QUOTE, ARG_NONE, QUOTE_WILDCARD},
    {"quoteregex", EXT_REGEX, SLOT_QUOTE, ARG_NONE, QUOTE_REGEX},
    {"encodeurl", EXT_ENOTIFY, SLOT_URL, ARG_NONE, 0},
    {"length", EXT_BASE, SLOT_LENGTH, ARG_NONE, 0},
    {0},
};

static const struct sieve_tag first_tags[] = {{"first", EXT_BASE, SLOT_FIRST, ARG_NUMBER, 0}, {0}};

const struct sieve_command sieve_variable_commands[] = {
    {"extracttext", EXT_EXTRACTTEXT, .needs = SIEVE_NEEDS_BODY, .tags = {modifier_tags, first_tags},
     .parameters = {{"variable name", SLOT_NAMES, ARG_NAME, false}}, .compile = extracttext_compile,
     .run = extracttext_run},
    {"set", EXT_VARIABLES, .tags = {modifier_tags},
     .parameters = {{"variable name", SLOT_NAMES, ARG_NAME, false}, {"value", SLOT_VALUE, ARG_STRING, false}},
     .compile = set_compile, .run = set_run},
    {"string", EXT_VARIABLES, .test = true, .tags = {sieve_match_tags},
     .parameters = {{"source", SLOT_NAMES, ARG_LIST, false}, {"key list", SLOT_KEYS, ARG_LIST, false}},
     .compile = sieve_matching_compile, .run = sieve_source_run, .source = string_next},
    {0},
};
