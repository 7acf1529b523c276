/* The imap4flags extension (RFC 5232). A variable holds flags as words; words that are not flags are ignored. */
#include "protocol/sieve/compiler.h"
#include "protocol/sieve/run.h"

enum { SLOT_VARIABLE = SLOT_OWN };
enum {
    FLAGS_MAX = 128,      /* in a variable or an action; further ones are ignored */
    KEYWORD_LENGTH = 100, /* the longest that a mailbox accepts */
    WORDS_MAX = 4096,     /* in the argument of one command; likewise */
};

/* Without duplicates. As text it fits in a variable. */
struct flag_set {
    struct slice items[FLAGS_MAX];
    size_t count, length;
};

/* The usual spelling. Empty if the word is no flag that a script can set. */
static struct slice flag_canonical(struct slice word)
{
    static const char *const system_flags[] = {"\\Answered", "\\Deleted", "\\Draft", "\\Flagged", "\\Seen"};
    for (size_t i = 0; word.p[0] == '\\' && i < COUNT_OF(system_flags); i++)
        if (slice_ieq(word, slice_str(system_flags[i])))
            return slice_str(system_flags[i]);
    return word.n <= KEYWORD_LENGTH && sieve_text_is_atom(word) ? word : (struct slice){0};
}

static void set_clear(struct flag_set *set)
{
    set->count = set->length = 0;
}

static void set_change(struct flag_set *set, struct slice word, bool add)
{
    size_t i = 0;
    while (i < set->count && (set->items[i].n != word.n || !slice_ieq(set->items[i], word)))
        i++;
    if (!add && i < set->count) {
        memmove(&set->items[i], &set->items[i + 1], (--set->count - i) * sizeof set->items[0]);
        set->length -= word.n + 1;
    } else if (add && i == set->count && i < FLAGS_MAX && set->length + word.n <= SIEVE_VARIABLE_SIZE_MAX &&
               flag_canonical(word).n > 0) {
        set->items[set->count++] = word;
        set->length += word.n + 1;
    }
}

static void set_apply(struct sieve_run *run, struct flag_set *set, struct sieve_strings texts, bool add)
{
    size_t words = 0;
    for (size_t i = 0; i < texts.count; i++) {
        struct slice text = texts.items[i];
        sieve_charge(run, 1 + text.n / SIEVE_BYTES_PER_STEP);
        for (struct slice word; (word = sieve_word_take(&text)).n > 0;) {
            if (++words > WORDS_MAX)
                return;
            sieve_charge(run, 1 + set->length / SIEVE_BYTES_PER_STEP);
            set_change(set, word, add);
        }
    }
}

static void set_parse(struct sieve_run *run, struct flag_set *set, struct slice text)
{
    set_clear(set);
    set_apply(run, set, (struct sieve_strings){&text, 1}, true);
}

static struct sieve_strings set_keep(struct sieve_run *run, const struct flag_set *set)
{
    if (set->count == 0)
        return (struct sieve_strings){0};
    struct slice *flags = arena_alloc(&run->arena, set->count * sizeof *flags);
    for (size_t i = 0; i < set->count; i++)
        flags[i] = arena_copy(&run->arena, flag_canonical(set->items[i]));
    return (struct sieve_strings){flags, set->count};
}

struct sieve_strings sieve_flags_of_text(struct sieve_run *run, struct slice text)
{
    struct flag_set set;
    set_parse(run, &set, text);
    return set_keep(run, &set);
}

struct sieve_strings sieve_flags_of_op(struct sieve_run *run)
{
    struct flag_set set;
    set_parse(run, &set, sieve_op_has(run->op, SLOT_FLAGS) ? (struct slice){0} : buf_slice(&run->flags));
    set_apply(run, &set, sieve_strings(run, SLOT_FLAGS), true);
    return set_keep(run, &set);
}

void sieve_flags_write(struct sieve_strings flags, struct buf *out)
{
    for (size_t i = 0; i < flags.count; i++) {
        if (i > 0)
            buf_append_byte(out, ' ');
        buf_append_slice(out, flags.items[i]);
    }
}

/* ---- setflag, addflag and removeflag ---- */

static bool variables_check(struct sieve_compiler *c, const struct sieve_arg *names)
{
    return sieve_extension_check(c, EXT_VARIABLES, names->positions[0], "", "a variable name before the flags");
}

static bool change_compile(struct sieve_compiler *c, struct sieve_op *op)
{
    const struct sieve_arg *name = sieve_op_arg(op, SLOT_VARIABLE);
    return !name || (variables_check(c, name) && sieve_variable_compile(c, name, 0, &op->operand));
}

static enum sieve_outcome change_run(struct sieve_run *run, const struct sieve_op *op, bool replace, bool add)
{
    struct buf *variable = sieve_op_has(op, SLOT_VARIABLE) ? sieve_variable(run, op->operand) : &run->flags;
    struct flag_set set;
    set_parse(run, &set, replace ? (struct slice){0} : buf_slice(variable));
    set_apply(run, &set, sieve_strings(run, SLOT_FLAGS), add);
    struct buf text = {0};
    sieve_flags_write((struct sieve_strings){set.items, set.count}, &text);
    buf_close(variable);
    *variable = text;
    return SIEVE_TRUE;
}

static enum sieve_outcome setflag_run(struct sieve_run *run, const struct sieve_op *op)
{
    return change_run(run, op, true, true);
}

static enum sieve_outcome addflag_run(struct sieve_run *run, const struct sieve_op *op)
{
    return change_run(run, op, false, true);
}

static enum sieve_outcome removeflag_run(struct sieve_run *run, const struct sieve_op *op)
{
    return change_run(run, op, false, false);
}

/* ---- hasflag ---- */

static bool hasflag_compile(struct sieve_compiler *c, struct sieve_op *op)
{
    struct sieve_arg *names = sieve_op_has(op, SLOT_VARIABLE) ? &op->args[op->slots[SLOT_VARIABLE] - 1] : NULL;
    if (names && (!variables_check(c, names) || !sieve_variable_values_compile(c, names)))
        return false;
    return sieve_matching_compile_with(c, op, MATCHING_WORDS);
}

static enum sieve_outcome flag_next(struct sieve_run *run, const struct sieve_op *op, struct slice *value_r)
{
    struct sieve_progress *p = &run->progress;
    struct flag_set *set = p->own = p->own ? p->own : arena_alloc(&run->scratch, sizeof *set);
    if (p->subitem < set->count) {
        *value_r = set->items[p->subitem++];
        return SIEVE_TRUE;
    }
    struct slice internal = buf_slice(&run->flags);
    struct sieve_strings texts =
        sieve_op_has(op, SLOT_VARIABLE) ? sieve_strings(run, SLOT_VARIABLE) : (struct sieve_strings){&internal, 1};
    if (p->item == texts.count)
        return SIEVE_FALSE;
    set_parse(run, set, texts.items[p->item++]);
    p->subitem = 0;
    return SIEVE_AGAIN;
}

#define CHANGE_PARAMETERS                                                                                              \
    {                                                                                                                  \
        {"variable name", SLOT_VARIABLE, ARG_NAME, true},                                                              \
        {                                                                                                              \
            "flag list", SLOT_FLAGS, ARG_LIST, false                                                                   \
        }                                                                                                              \
    }

const struct sieve_command sieve_flag_commands[] = {
    {"setflag", EXT_IMAP4FLAGS, .parameters = CHANGE_PARAMETERS, .compile = change_compile, .run = setflag_run},
    {"addflag", EXT_IMAP4FLAGS, .parameters = CHANGE_PARAMETERS, .compile = change_compile, .run = addflag_run},
    {"removeflag", EXT_IMAP4FLAGS, .parameters = CHANGE_PARAMETERS, .compile = change_compile, .run = removeflag_run},
    {"hasflag", EXT_IMAP4FLAGS, .test = true, .tags = {sieve_match_tags},
     .parameters = {{"variable list", SLOT_VARIABLE, ARG_NAMES, true}, {"flag list", SLOT_KEYS, ARG_LIST, false}},
     .compile = hasflag_compile, .run = sieve_source_run, .source = flag_next},
    {0},
};
