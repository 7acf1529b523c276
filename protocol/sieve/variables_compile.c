/* Variable names and references in strings (RFC 5229 3, RFC 6609 3.4), resolved to indexes at compile time. */
#include "protocol/sieve/compiler.h"

#include "base/hash.h"

enum { NAME_LENGTH_MAX = 64 };

/* variable-ref = "${" [namespace] variable-name "}" */
struct reference {
    struct slice namespace; /* without its last dot */
    struct slice name;
};

/* The length of an identifier or a number at the start of the text, or 0. */
static size_t name_length(struct slice text)
{
    bool number = text.n > 0 && ascii_is_digit(text.p[0]);
    return number ? slice_span(text, ASCII_DIGITS) : slice_span_alnum(text, "_");
}

/* Returns the length of [namespace] variable-name at the start of the text, or 0. */
static size_t reference_parse(struct slice text, struct reference *reference_r)
{
    for (size_t at = 0;;) {
        size_t n = name_length(slice_from(text, at));
        if (n == 0)
            return 0;
        if (at + n == text.n || text.p[at + n] != '.' || ascii_is_digit(text.p[0])) {
            *reference_r = (struct reference){slice_first(text, at ? at - 1 : 0), slice_make(text.p + at, n)};
            return at + n;
        }
        at += n + 1;
    }
}

static struct sieve_variable *variables_of(struct sieve_compiler *c, size_t *count_r)
{
    *count_r = buf_len(&c->variables) / sizeof(struct sieve_variable);
    return (struct sieve_variable *)buf_slice(&c->variables).p;
}

static bool namespace_check(struct sieve_compiler *c, struct sieve_position at, struct reference r)
{
    if (r.namespace.n == 0)
        return true;
    if (!slice_ieq(r.namespace, SLICE_LITERAL("global")))
        return sieve_compile_fail(c, at, "unknown namespace \"%.*s\"", SHOWN(r.namespace));
    return sieve_extension_check(c, EXT_INCLUDE, at, "", "the namespace \"global\"");
}

/* Finds the variable, or adds it. */
static bool variable_resolve(struct sieve_compiler *c, struct sieve_position at, struct reference r, uint32_t *index_r)
{
    if (!namespace_check(c, at, r))
        return false;
    if (ascii_is_digit(r.name.p[0]))
        return sieve_compile_fail(c, at, "a variable name cannot be a number");
    if (r.name.n > NAME_LENGTH_MAX)
        return sieve_compile_fail(c, at, "the variable name is longer than %d characters", NAME_LENGTH_MAX);
    uint8_t lower[NAME_LENGTH_MAX];
    for (size_t i = 0; i < r.name.n; i++)
        lower[i] = ascii_lower(r.name.p[i]);
    struct sieve_variable v = {.name = slice_make(lower, r.name.n), .qualified = r.namespace.n > 0};
    v.hash = checksum64(v.name);
    v.global = v.qualified;
    size_t count;
    const struct sieve_variable *known = variables_of(c, &count);
    for (*index_r = 0; *index_r < count; ++*index_r, known++)
        if (known->hash == v.hash && known->qualified == v.qualified && slice_eq(known->name, v.name))
            return true;
    if (count == SIEVE_VARIABLES_MAX)
        return sieve_compile_fail(c, at, "the script has more than %d variables", SIEVE_VARIABLES_MAX);
    v.name = arena_copy(&c->script->arena, v.name);
    buf_append(&c->variables, &v, sizeof v);
    return true;
}

bool sieve_variable_compile(struct sieve_compiler *c, const struct sieve_arg *arg, size_t item, uint32_t *index_r)
{
    struct slice text = arg->items[item];
    struct reference r;
    if (text.n == 0 || reference_parse(text, &r) != text.n)
        return sieve_compile_fail(c, arg->positions[item], "\"%.*s\" is not a valid variable name", SHOWN(text));
    return variable_resolve(c, arg->positions[item], r, index_r);
}

bool sieve_global_declare(struct sieve_compiler *c, const struct sieve_arg *arg, size_t item)
{
    size_t before, count;
    uint32_t index = 0;
    variables_of(c, &before);
    if (!sieve_variable_compile(c, arg, item, &index))
        return false;
    struct sieve_variable *v = variables_of(c, &count) + index;
    if (v->qualified)
        return sieve_compile_fail(c, arg->positions[item], "global takes names without a namespace");
    if (index < before && !v->global)
        return sieve_compile_fail(c, arg->positions[item], "\"%.*s\" is already used as a local variable",
                                  SHOWN(v->name));
    v->global = true;
    return true;
}

static bool fragment_resolve(struct sieve_compiler *c, struct sieve_position at, struct reference r,
                             struct sieve_fragment *fragment)
{
    if (r.namespace.n > 0 || !ascii_is_digit(r.name.p[0])) {
        fragment->kind = FRAGMENT_VARIABLE;
        return variable_resolve(c, at, r, &fragment->index);
    }
    uint64_t index;
    if (slice_u64(r.name, SIEVE_MATCH_VALUES - 1, &index))
        return sieve_compile_fail(c, at, "match variables only go up to ${%d}", SIEVE_MATCH_VALUES - 1);
    fragment->kind = FRAGMENT_MATCH_VALUE;
    fragment->index = (uint32_t)index;
    c->script->reads_match_values = true;
    return true;
}

/* Appends the fragments, or nothing if the text has no references. What only looks like a reference is literal. */
static bool text_split(struct sieve_compiler *c, struct sieve_position at, struct slice text, struct buf *fragments)
{
    for (size_t i = 0; i + 1 < text.n;) {
        struct reference r;
        size_t n = text.p[i] == '$' && text.p[i + 1] == '{' ? reference_parse(slice_from(text, i + 2), &r) : 0;
        size_t closing = i + 2 + n;
        if (n == 0 || closing == text.n || text.p[closing] != '}') {
            i++;
            continue;
        }
        struct sieve_fragment fragment = {.text = slice_first(text, i)};
        if (!fragment_resolve(c, at, r, &fragment))
            return false;
        buf_append(fragments, &fragment, sizeof fragment);
        text = slice_from(text, closing + 1);
        i = 0;
    }
    struct sieve_fragment end = {.text = text, .kind = FRAGMENT_END};
    if (buf_len(fragments) > 0)
        buf_append(fragments, &end, sizeof end);
    return true;
}

static void fragments_set(struct sieve_compiler *c, struct sieve_arg *arg, size_t item, struct slice fragments)
{
    if (!arg->fragments)
        arg->fragments = arena_alloc(&c->script->arena, arg->count * sizeof(const struct sieve_fragment *));
    arg->fragments[item] = (const struct sieve_fragment *)arena_copy(&c->script->arena, fragments).p;
}

bool sieve_fragments_compile(struct sieve_compiler *c, struct sieve_arg *arg)
{
    AUTO_BUF fragments = {};
    bool ok = true;
    for (size_t i = 0; ok && sieve_enabled(c, EXT_VARIABLES) && i < arg->count; i++) {
        buf_clear(&fragments);
        ok = text_split(c, arg->positions[i], arg->items[i], &fragments);
        if (buf_len(&fragments) > 0)
            fragments_set(c, arg, i, buf_slice(&fragments));
    }
    return ok;
}

bool sieve_variable_values_compile(struct sieve_compiler *c, struct sieve_arg *arg)
{
    for (size_t i = 0; i < arg->count; i++) {
        struct sieve_fragment fragments[] = {{.kind = FRAGMENT_VARIABLE}, {.kind = FRAGMENT_END}};
        if (!sieve_variable_compile(c, arg, i, &fragments[0].index))
            return false;
        fragments_set(c, arg, i, slice_make(fragments, sizeof fragments));
    }
    return true;
}
