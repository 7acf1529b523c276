/* The match type, comparator and keys of a Sieve test (RFC 5228 2.7), at compile time. */
#include "protocol/sieve/compiler.h"

#include "protocol/sieve/key.h"

const struct sieve_tag sieve_match_tags[] = {
    {"is", EXT_BASE, SLOT_MATCH, ARG_NONE, MATCH_IS},
    {"contains", EXT_BASE, SLOT_MATCH, ARG_NONE, MATCH_CONTAINS},
    {"matches", EXT_BASE, SLOT_MATCH, ARG_NONE, MATCH_MATCHES},
    {"regex", EXT_REGEX, SLOT_MATCH, ARG_NONE, MATCH_REGEX},
    {"value", EXT_RELATIONAL, SLOT_MATCH, ARG_NAME, MATCH_VALUE},
    {"count", EXT_RELATIONAL, SLOT_MATCH, ARG_NAME, MATCH_COUNT},
    {"comparator", EXT_BASE, SLOT_COMPARATOR, ARG_NAME, 0},
    {0},
};

static bool comparator_compile(struct sieve_compiler *c, const struct sieve_arg *arg, struct sieve_matching *m)
{
    static const struct {
        const char *name;
        enum sieve_extension extension;
    } comparators[] = {
        [COMPARE_ASCII_CASEMAP] = {"i;ascii-casemap", EXT_BASE},
        [COMPARE_OCTET] = {"i;octet", EXT_BASE},
        [COMPARE_ASCII_NUMERIC] = {"i;ascii-numeric", EXT_ASCII_NUMERIC},
        [COMPARE_UNICODE_CASEMAP] = {"i;unicode-casemap", EXT_BASE},
    };
    struct sieve_position at = arg->positions[0];
    for (size_t i = 0; i < COUNT_OF(comparators); i++) {
        if (!slice_ieq(arg->items[0], slice_str(comparators[i].name)))
            continue;
        m->comparator = (uint8_t)i;
        if (i == COMPARE_ASCII_NUMERIC && m->relation == 0)
            return sieve_compile_fail(c, at, "i;ascii-numeric only works with :is, :value and :count");
        return sieve_extension_check(c, comparators[i].extension, at, "", comparators[i].name);
    }
    return sieve_compile_fail(c, at, "unknown comparator \"%.*s\"", SHOWN(arg->items[0]));
}

static bool relation_compile(struct sieve_compiler *c, const struct sieve_arg *arg, struct sieve_matching *m)
{
    static const char *const names[] = {
        [RELATION_LESS] = "lt",    [RELATION_LESS | RELATION_EQUAL] = "le",
        [RELATION_GREATER] = "gt", [RELATION_GREATER | RELATION_EQUAL] = "ge",
        [RELATION_EQUAL] = "eq",   [RELATION_LESS | RELATION_GREATER] = "ne",
    };
    for (m->relation = 1; m->relation < (uint8_t)COUNT_OF(names); m->relation++)
        if (slice_ieq(arg->items[0], slice_str(names[m->relation])))
            return true;
    return sieve_compile_fail(c, arg->positions[0], "the relation must be gt, ge, lt, le, eq or ne, not \"%.*s\"",
                              SHOWN(arg->items[0]));
}

/* If any key refers to a variable, the constant ones are only checked here, and all are prepared at run time. */
static bool keys_compile(struct sieve_compiler *c, const struct sieve_arg *arg, struct sieve_matching *m)
{
    struct arena *arena = arg->fragments ? &c->temporary : &c->script->arena;
    AUTO_BUF keys = {};
    struct err_detail e;
    bool ok = true;
    for (size_t i = 0; ok && i < arg->count; i++)
        if (sieve_arg_constant(arg, i) && sieve_keys_prepare(m, arg->items[i], arena, &c->regex_memory, &keys, &e))
            ok = sieve_compile_fail(c, arg->positions[i], "invalid regular expression: %s", e.text);
    if (!arg->fragments) {
        m->keys = (const struct sieve_key *)arena_copy(arena, buf_slice(&keys)).p;
        m->key_count = (uint32_t)(buf_len(&keys) / sizeof *m->keys);
    }
    return ok;
}

bool sieve_matching_compile_with(struct sieve_compiler *c, struct sieve_op *op, unsigned options)
{
    struct sieve_matching *m = op->matching = arena_alloc(&c->script->arena, sizeof *m);
    m->type = (uint8_t)sieve_op_tag(op, SLOT_MATCH);
    if (m->type == MATCH_REGEX)
        c->script->needs |= SIEVE_NEEDS_REGEX;
    m->relation = m->type == MATCH_IS ? RELATION_EQUAL : 0;
    m->captures = (m->type == MATCH_MATCHES || m->type == MATCH_REGEX) && sieve_enabled(c, EXT_VARIABLES) &&
                  !(options & MATCHING_NO_CAPTURES);
    m->words = (m->type == MATCH_IS || m->type == MATCH_CONTAINS) && (options & MATCHING_WORDS);
    if ((m->type == MATCH_VALUE || m->type == MATCH_COUNT) && !relation_compile(c, sieve_op_arg(op, SLOT_MATCH), m))
        return false;
    if (sieve_op_has(op, SLOT_COMPARATOR) && !comparator_compile(c, sieve_op_arg(op, SLOT_COMPARATOR), m))
        return false;
    return !sieve_op_has(op, SLOT_KEYS) || keys_compile(c, sieve_op_arg(op, SLOT_KEYS), m);
}

bool sieve_matching_compile(struct sieve_compiler *c, struct sieve_op *op)
{
    return sieve_matching_compile_with(c, op, 0);
}
