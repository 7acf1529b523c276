/* The compiled form of a Sieve script, and the tables that define commands and tests. Internal to protocol/sieve.
 *
 * A script is a graph of operations. Each is a command or a test and names its successor for either result, so `if`,
 * `not`, `allof` and `anyof` leave nothing behind, and the position of a run is one pointer. */
#ifndef SIEVE_SCRIPT_H
#define SIEVE_SCRIPT_H

#include "base/mem.h"
#include "base/utf8.h"
#include "protocol/sieve/sieve.h"

#include <stdarg.h>

#define COUNT_OF(array) (sizeof(array) / sizeof((array)[0]))

struct sieve_compiler;
struct sieve_op;
struct sieve_key;

enum {
    SIEVE_VARIABLES_MAX = 255,      /* of one script, and global ones of one stage */
    SIEVE_VARIABLE_SIZE_MAX = 4096, /* longer values are truncated (RFC 5229 6) */
    SIEVE_MATCH_VALUES = 33,        /* ${0} to ${32} */
    SIEVE_LOOPS_MAX = 4,            /* nested foreverypart loops */
};

enum sieve_extension {
    EXT_BASE,
#define EXTENSION(id, name) EXT_##id,
#include "protocol/sieve/extensions.def"
#undef EXTENSION
    EXT_COUNT
};

struct sieve_position {
    uint32_t line, column;
};

/* ---- Arguments ---- */

/* Part of a string that refers to variables: literal text, followed by a reference. */
struct sieve_fragment {
    struct slice text;
    enum { FRAGMENT_END, FRAGMENT_VARIABLE, FRAGMENT_MATCH_VALUE } kind;
    uint32_t index;
};

struct sieve_arg {
    struct slice *items; /* the strings, with variables not expanded */
    /* NULL if no item refers to a variable. Otherwise each item's fragments, or NULL for a constant item. */
    const struct sieve_fragment **fragments;
    union {
        uint64_t number;
        const struct sieve_position *positions; /* of the items; only during compilation */
    };
    uint32_t count;
    uint8_t value; /* that of the tag */
};

/* Where an operation has an argument. Tags that exclude each other share a slot. */
enum sieve_slot {
    SLOT_MATCH,
    SLOT_COMPARATOR,
    SLOT_KEYS,
    SLOT_NAMES, /* of header fields, or whatever else a test looks at */
    SLOT_INDEX,
    SLOT_LAST,
    SLOT_MIME,
    SLOT_ANYCHILD,
    SLOT_FLAGS,
    SLOT_OWN, /* the first of those that each command numbers for itself */
    SLOT_COUNT = 16
};

enum sieve_arg_type {
    ARG_NONE,
    ARG_NUMBER,
    ARG_STRING,
    ARG_LIST,
    ARG_NAME, /* a string in which variables are not expanded */
    ARG_NAMES,
};

struct sieve_tag {
    const char *name; /* without the colon; NULL ends a table */
    enum sieve_extension extension;
    uint8_t slot;
    enum sieve_arg_type type; /* of what follows the tag */
    uint8_t value;
};

struct sieve_parameter {
    const char *name; /* for error messages */
    uint8_t slot;
    enum sieve_arg_type type;
    bool optional; /* at most one of a command's */
};

/* ---- Operations ---- */

enum sieve_outcome {
    SIEVE_FALSE,
    SIEVE_TRUE,  /* also the normal end of a command */
    SIEVE_AGAIN, /* some of the work is done: call again */
    SIEVE_MOVED, /* the command has set the run's position itself */
    SIEVE_FAILED,
    SIEVE_BLOCKED_ON_BODY,
    SIEVE_BLOCKED_ON_CALLBACK,
};

enum { SIEVE_TAG_TABLES = 4, SIEVE_PARAMETERS_MAX = 3 };

/* Gives the next value of a test, which must stay valid until the next call (SIEVE_TRUE), or says that there are no more
 * (SIEVE_FALSE). Any other outcome is passed on. */
typedef enum sieve_outcome sieve_source(struct sieve_run *run, const struct sieve_op *op, struct slice *value_r);

struct sieve_command {
    const char *name; /* NULL ends a table */
    enum sieve_extension extension;
    bool test;
    unsigned needs; /* enum sieve_need */
    const struct sieve_tag *tags[SIEVE_TAG_TABLES];
    struct sieve_parameter parameters[SIEVE_PARAMETERS_MAX];
    /* Further checks, once the arguments have the right types. May be NULL. false: it has reported an error. */
    bool (*compile)(struct sieve_compiler *c, struct sieve_op *op);
    /* One call does a bounded amount of work. NULL for a declaration. */
    enum sieve_outcome (*run)(struct sieve_run *run, const struct sieve_op *op);
    sieve_source *source; /* for sieve_source_run */
};

enum sieve_match_type { MATCH_IS, MATCH_CONTAINS, MATCH_MATCHES, MATCH_REGEX, MATCH_VALUE, MATCH_COUNT };
enum sieve_comparator { COMPARE_ASCII_CASEMAP, COMPARE_OCTET, COMPARE_ASCII_NUMERIC, COMPARE_UNICODE_CASEMAP };
enum { RELATION_LESS = 1, RELATION_EQUAL = 2, RELATION_GREATER = 4 };

/* How a test compares its values with its keys. */
struct sieve_matching {
    uint8_t type;       /* enum sieve_match_type */
    uint8_t comparator; /* enum sieve_comparator */
    uint8_t relation;   /* the RELATION_ bits for which :is, :value or :count is true */
    bool captures;      /* a match may set ${0}... */
    bool words;         /* each key is a list of words */
    uint32_t key_count;
    const struct sieve_key *keys; /* NULL if they depend on variables */
};

struct sieve_op {
    const struct sieve_command *command;
    const struct sieve_op *next[2]; /* after SIEVE_FALSE and SIEVE_TRUE; NULL is the end of the script */
    struct sieve_position at;
    const struct slice *rule; /* may be NULL */
    struct sieve_arg *args;
    uint8_t slots[SLOT_COUNT]; /* 1 + the index in args, or 0 */
    struct sieve_matching *matching;
    uint32_t operand; /* the command's own: the index of a variable, a number of loops */
    bool dynamic;     /* some argument refers to variables */
};

/* NULL if the argument is absent. */
static inline const struct sieve_arg *sieve_op_arg(const struct sieve_op *op, unsigned slot)
{
    return op->slots[slot] ? &op->args[op->slots[slot] - 1] : NULL;
}

static inline bool sieve_op_has(const struct sieve_op *op, unsigned slot)
{
    return op->slots[slot] != 0;
}

/* The value of the tag in the slot, or 0. */
static inline unsigned sieve_op_tag(const struct sieve_op *op, unsigned slot)
{
    return sieve_op_has(op, slot) ? sieve_op_arg(op, slot)->value : 0;
}

static inline bool sieve_arg_constant(const struct sieve_arg *arg, size_t item)
{
    return !arg->fragments || !arg->fragments[item];
}

struct sieve_variable {
    struct slice name; /* in lower case, without a namespace */
    uint64_t hash;     /* of the name */
    bool qualified;    /* written as global.NAME */
    bool global;
};

/* A command that is sure to fail, or that fails unless the mailbox exists. */
struct sieve_finding {
    uint32_t line;
    const char *failure;
    struct slice mailbox; /* if `failure` is NULL */
};

struct sieve_script {
    _Atomic uint32_t refs;
    struct arena arena; /* holds everything below */
    const struct sieve_op *first;
    uint64_t checksum; /* of the source */
    unsigned needs;
    bool reads_match_values;
    const struct sieve_variable *variables;
    size_t variable_count;
    const struct sieve_reference *references;
    size_t reference_count;
    const struct sieve_finding *findings;
    size_t finding_count;
    uint32_t redirect_lines[SIEVE_ACTIONS_MAX]; /* [n]: the first redirect that always follows n others; 0: none */
};

/* ---- Tables (extensions.c, and one file for each group of commands) ---- */

extern const struct sieve_command sieve_action_commands[], sieve_body_commands[], sieve_control_commands[],
    sieve_date_commands[], sieve_duplicate_commands[], sieve_editheader_commands[], sieve_environment_commands[],
    sieve_flag_commands[], sieve_header_commands[], sieve_include_commands[], sieve_mailbox_commands[],
    sieve_notify_commands[], sieve_vacation_commands[], sieve_variable_commands[];
extern const struct sieve_tag sieve_match_tags[], sieve_index_tags[];
/* The two ends of a foreverypart loop. They are true if there is a part to run the block for. */
extern const struct sieve_command sieve_loop_begin, sieve_loop_end, sieve_loop_break;

const struct sieve_command *sieve_command_find(struct slice name); /* NULL: unknown */
enum sieve_extension sieve_extension_find(struct slice name);      /* EXT_BASE: unknown */
const char *sieve_extension_name(enum sieve_extension extension);

/* ---- Text (text.c) ---- */

/* The longest prefix of at most max bytes that does not end within a UTF-8 character. */
struct slice sieve_text_cut(struct slice text, size_t max);
/* Arguments for "%.*s" that show the start of a string from a script. */
#define SHOWN(text) (int)sieve_text_cut(text, 60).n, (text).n ? (const char *)(text).p : ""
void sieve_error_format(struct sieve_error *error_r, struct sieve_position at, const char *format, va_list args)
    __attribute__((format(printf, 3, 0)));
/* An IMAP atom (RFC 9051 9). */
bool sieve_text_is_atom(struct slice text);
/* Removes the next word from the text. Words are separated by spaces. Empty at the end. */
struct slice sieve_word_take(struct slice *text);
/* A key of the stated size that identifies this list of strings. */
void sieve_text_hash(const struct slice *texts, size_t count, uint8_t hash_r[SIEVE_HASH_SIZE]);

static inline bool utf8_is_continuation(uint8_t c)
{
    return (c & 0xc0) == 0x80;
}

#endif
