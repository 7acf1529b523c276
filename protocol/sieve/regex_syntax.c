/* Translates a POSIX extended regular expression (XBD 9.4) into PCRE2's syntax. Pigeonhole uses glibc's regcomp, so the
 * GNU escapes work too (\w \W \s \S \b \B \< \> \` \' \1), any other escaped character stands for itself, and a backslash
 * in brackets is literal. None of PCRE2's own constructs can be reached. The same pass builds the program of an
 * automaton, if the caller wants one. */
#include "protocol/sieve/automaton.h"

enum {
    REPEAT_MAX = 32767,
    STACKED_REPEATS_MAX = 8,
    GROUP_DEPTH_MAX = 32,
    ATOMS_PER_CALLOUT = 16,
};

#define CALLOUT "(?C)"

struct translator {
    struct slice rest;
    bool utf8;
    struct sieve_regex_source *source;
    struct buf *out;
    struct regex_program *program;
    unsigned groups, atoms;
    struct err_detail *e;
};

static int alternatives_translate(struct translator *t, unsigned depth);

static bool skip(struct translator *t, const char *text)
{
    struct slice wanted = slice_str(text);
    bool found = slice_eq(slice_first(t->rest, wanted.n), wanted);
    t->rest = slice_from(t->rest, found ? wanted.n : 0);
    return found;
}

static bool at_any(const struct translator *t, const char *set)
{
    return t->rest.n > 0 && t->rest.p[0] != 0 && strchr(set, t->rest.p[0]);
}

/* Copies one character, which must exist, so that it means itself both inside and outside brackets. */
static void literal_translate(struct translator *t)
{
    ENSURE(t->rest.n > 0);
    uint8_t c = t->rest.p[0];
    size_t n = 1;
    while (t->utf8 && c >= 0x80 && n < t->rest.n && utf8_is_continuation(t->rest.p[n]))
        n++;
    if (c < 0x80 && !ascii_is_letter(c) && !ascii_is_digit(c))
        buf_append_byte(t->out, '\\');
    buf_append(t->out, t->rest.p, n);
    t->rest = slice_from(t->rest, n);
}

/* After "[:". */
static int class_translate(struct translator *t)
{
    static const char *const names[] = {"alnum:]", "alpha:]", "blank:]", "cntrl:]", "digit:]", "graph:]",
                                        "lower:]", "print:]", "punct:]", "space:]", "upper:]", "xdigit:]"};
    for (size_t i = 0; i < COUNT_OF(names); i++) {
        if (skip(t, names[i])) {
            buf_printf(t->out, "[:%s", names[i]);
            return 0;
        }
    }
    return err_set(t->e, ERR_INVALID, "unknown character class");
}

/* A character, "[.c.]" or "[=c=]". */
static int bracket_character_translate(struct translator *t)
{
    const char *closing = skip(t, "[.") ? ".]" : skip(t, "[=") ? "=]" : NULL;
    if (t->rest.n == 0)
        return err_set(t->e, ERR_INVALID, "[ has no closing ]");
    literal_translate(t);
    return closing && !skip(t, closing) ? err_set(t->e, ERR_INVALID, "invalid collating element") : 0;
}

static bool at_range(const struct translator *t)
{
    return t->rest.n > 1 && t->rest.p[0] == '-' && t->rest.p[1] != ']';
}

/* After "[". */
static int bracket_translate(struct translator *t)
{
    buf_append_str(t->out, skip(t, "^") ? "[^" : "[");
    do {
        bool class = skip(t, "[:");
        int err = class ? class_translate(t) : bracket_character_translate(t);
        if (!err && !class && at_range(t)) {
            skip(t, "-");
            buf_append_byte(t->out, '-');
            err = bracket_character_translate(t);
        }
        if (err)
            return err;
        if (at_range(t))
            return err_set(t->e, ERR_INVALID, "invalid range in brackets");
    } while (!skip(t, "]"));
    buf_append_byte(t->out, ']');
    return 0;
}

/* Anchors cannot be repeated. */
static bool anchor_translate(struct translator *t)
{
    static const struct {
        const char *posix, *pcre2;
        enum program_anchor anchor;
    } anchors[] = {
        {"^", "^", ANCHOR_START},
        {"$", "$", ANCHOR_END},
        {"\\`", "^", ANCHOR_START},
        {"\\'", "$", ANCHOR_END},
        {"\\b", "\\b", ANCHOR_EDGE},
        {"\\B", "\\B", ANCHOR_NO_EDGE},
        {"\\<", "\\b(?=\\w)", ANCHOR_WORD_START},
        {"\\>", "\\b(?<=\\w)", ANCHOR_WORD_END},
    };
    for (size_t i = 0; at_any(t, "^$\\") && i < COUNT_OF(anchors); i++) {
        if (skip(t, anchors[i].posix)) {
            buf_append_str(t->out, anchors[i].pcre2);
            regex_program_add(t->program, OP_ANCHOR, anchors[i].anchor);
            return true;
        }
    }
    return false;
}

/* After a backslash. */
static int escape_translate(struct translator *t)
{
    if (t->rest.n == 0)
        return err_set(t->e, ERR_INVALID, "it ends with a backslash");
    uint8_t c = t->rest.p[0];
    if (at_any(t, "wWsS")) {
        buf_printf(t->out, "\\%c", c);
    } else if (at_any(t, "123456789")) {
        if ((unsigned)(c - '0') > t->groups)
            return err_set(t->e, ERR_INVALID, "\\%c does not refer to an earlier group", c);
        buf_printf(t->out, "(?:" CALLOUT "\\g{%c})", c);
        t->source->back_references = true;
    } else {
        literal_translate(t);
        return 0;
    }
    t->rest = slice_from(t->rest, 1);
    return 0;
}

/* After "(". */
static int group_translate(struct translator *t, unsigned depth)
{
    if (depth > GROUP_DEPTH_MAX)
        return err_set(t->e, ERR_INVALID, "groups are nested more than %d deep", GROUP_DEPTH_MAX);
    unsigned group = ++t->groups;
    regex_program_add(t->program, OP_SAVE, 2 * group);
    buf_append_byte(t->out, '(');
    int err = alternatives_translate(t, depth);
    buf_append_byte(t->out, ')');
    regex_program_add(t->program, OP_SAVE, 2 * group + 1);
    return err || skip(t, ")") ? err : err_set(t->e, ERR_INVALID, "( has no closing )");
}

static int atom_translate(struct translator *t, unsigned depth)
{
    if (at_any(t, "*+?{"))
        return err_set(t->e, ERR_INVALID, "%c follows nothing that it could repeat", t->rest.p[0]);
    if (skip(t, "("))
        return group_translate(t, depth + 1);
    size_t start = buf_len(t->out);
    int err = 0;
    if (skip(t, "["))
        err = bracket_translate(t);
    else if (skip(t, "\\"))
        err = escape_translate(t);
    else if (skip(t, "."))
        buf_append_byte(t->out, '.');
    else
        literal_translate(t);
    regex_program_atom_add(t->program, slice_from(buf_slice(t->out), start));
    return err;
}

/* -1 if there are no digits. Large values are only known to exceed REPEAT_MAX. */
static int count_read(struct translator *t)
{
    int count = -1;
    for (; at_any(t, "0123456789"); t->rest = slice_from(t->rest, 1))
        if (count <= REPEAT_MAX)
            count = (count < 0 ? 0 : count * 10) + (t->rest.p[0] - '0');
    return count;
}

/* "*", "+", "?", "{m}", "{m,}", "{,n}" or "{m,n}". What it repeats is at `code_start` in the program. */
static int repeat_translate(struct translator *t, size_t code_start)
{
    if (!skip(t, "{")) {
        regex_program_repeat(t->program, code_start, at_any(t, "+"), at_any(t, "?") ? 1 : -1);
        buf_append_byte(t->out, t->rest.p[0]);
        t->rest = slice_from(t->rest, 1);
        return 0;
    }
    int min = count_read(t);
    bool comma = skip(t, ",");
    int max = comma ? count_read(t) : min;
    if (!skip(t, "}") || (min < 0 && !comma) || (max >= 0 && max < min) || min > REPEAT_MAX || max > REPEAT_MAX)
        return err_set(t->e, ERR_INVALID, "invalid count in {}");
    min = min < 0 ? 0 : min;
    regex_program_repeat(t->program, code_start, min, max);
    if ((unsigned)min > t->source->repeat_max)
        t->source->repeat_max = (unsigned)min;
    if (max < 0)
        buf_printf(t->out, "{%d,}", min);
    else
        buf_printf(t->out, "{%d,%d}", min, max);
    return 0;
}

/* Wraps the output from `start` on in a group that does not capture. */
static void output_wrap(struct translator *t, size_t start)
{
    const struct slice open = SLICE_LITERAL("(?:");
    size_t n = buf_len(t->out) - start;
    uint8_t *wrapped = buf_reserve(t->out, open.n) - n;
    memmove(wrapped + open.n, wrapped, n);
    memcpy(wrapped, open.p, open.n);
    buf_commit(t->out, open.n);
    buf_append_str(t->out, CALLOUT ")");
}

/* An atom with its repeats. "a+?" repeats "a+"; it is not a lazy repeat. Backtracking always passes a callout. */
static int piece_translate(struct translator *t, unsigned depth)
{
    if (++t->atoms % ATOMS_PER_CALLOUT == 0)
        buf_append_str(t->out, CALLOUT);
    if (anchor_translate(t))
        return 0;
    size_t start = buf_len(t->out), code_start = regex_program_size(t->program);
    int err = atom_translate(t, depth);
    unsigned repeats = 0;
    for (; !err && at_any(t, "*+?{"); repeats++) {
        if (repeats == STACKED_REPEATS_MAX)
            return err_set(t->e, ERR_INVALID, "too many repeats in a row");
        if (repeats > 0)
            output_wrap(t, start);
        err = repeat_translate(t, code_start);
    }
    if (repeats > 0)
        buf_append_str(t->out, CALLOUT);
    return err;
}

/* Up to the ")" of the group, or the end. At the top level a ")" is literal. */
static int alternatives_translate(struct translator *t, unsigned depth)
{
    struct program_branches branches = {.start = regex_program_size(t->program)};
    buf_append_str(t->out, CALLOUT);
    while (t->rest.n > 0 && !(depth > 0 && at_any(t, ")"))) {
        if (skip(t, "|")) {
            buf_append_str(t->out, "|" CALLOUT);
            regex_program_branch(t->program, &branches);
        } else if (piece_translate(t, depth)) {
            return ERR_INVALID;
        }
    }
    regex_program_branches_end(t->program, &branches);
    return 0;
}

int sieve_regex_translate(struct slice pattern, bool utf8, struct sieve_regex_source *source, struct err_detail *e)
{
    struct translator t = {.rest = pattern, .utf8 = utf8, .source = source, .out = &source->text, .e = e};
    t.program = source->program;
    buf_append_str(t.out, "(?:");
    regex_program_add(t.program, OP_SAVE, 0);
    int err = alternatives_translate(&t, 0);
    buf_printf(t.out, ")(?C%d)", CALLOUT_END);
    regex_program_add(t.program, OP_SAVE, 1);
    regex_program_add(t.program, OP_MATCH, 0);
    return err;
}
