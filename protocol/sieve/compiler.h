/* The state of one compilation, for the parser and the checks of individual commands. Internal to protocol/sieve.
 * Unless stated otherwise, a function that returns false has reported an error. */
#ifndef SIEVE_COMPILER_H
#define SIEVE_COMPILER_H

#include "protocol/sieve/script.h"

enum sieve_token_kind {
    TOKEN_END,
    TOKEN_IDENTIFIER,
    TOKEN_TAG,
    TOKEN_NUMBER,
    TOKEN_STRING,
    /* Punctuation is its own character. */
};

struct sieve_token {
    int kind;
    struct sieve_position at;
    struct slice text; /* of an identifier or tag: in the source. Of a string: its value, until the next token */
    uint64_t number;
    struct slice rule; /* from a "# rule:[name]" comment since the previous token; p is NULL if there is none */
};

struct sieve_lexer {
    struct slice rest;
    struct sieve_position at;
    struct buf string;
};

struct sieve_loop_scope;

/* What is certain about every run that gets to the current command (warnings.c). */
struct sieve_flow {
    size_t actions; /* it has taken this many of sieve_compiler.actions */
    bool ended;     /* there is no such run */
};

struct sieve_compiler {
    struct sieve_script *script;
    struct sieve_lexer lexer;
    struct sieve_token token; /* the next one to parse */
    struct sieve_error *error;
    struct arena temporary;
    uint64_t extensions; /* a bit for each one that is enabled */
    bool past_requires;
    const struct slice *rule;
    struct sieve_loop_scope *loop; /* the innermost one */
    struct buf variables;          /* struct sieve_variable */
    struct buf references;         /* struct sieve_reference */
    size_t regex_memory;
    struct sieve_flow flow;
    struct buf actions;  /* warnings.c */
    struct buf findings; /* struct sieve_finding */
    size_t failures;     /* among them */
};

/* Always returns false. */
bool sieve_compile_fail(struct sieve_compiler *c, struct sieve_position at, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

static inline bool sieve_enabled(const struct sieve_compiler *c, enum sieve_extension extension)
{
    return c->extensions >> extension & 1;
}

/* Fails if the script has not required the extension. `prefix` and `name` say what needs it. */
bool sieve_extension_check(struct sieve_compiler *c, enum sieve_extension extension, struct sieve_position at,
                           const char *prefix, const char *name);
/* Fills in the position and the rule. */
void sieve_reference_add(struct sieve_compiler *c, const struct sieve_op *op, struct sieve_reference reference);

/* warnings.c. The operation is a runtime error; files into a mailbox that must exist; takes an action. The slices must
 * live as long as the script. */
void sieve_failure_note(struct sieve_compiler *c, const struct sieve_op *op, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
void sieve_mailbox_note(struct sieve_compiler *c, const struct sieve_op *op, struct slice mailbox);
void sieve_action_note(struct sieve_compiler *c, const struct sieve_op *op, enum sieve_action_kind kind,
                       struct slice target);
/* The compile function of a command after which the block does not go on. */
bool sieve_end_compile(struct sieve_compiler *c, struct sieve_op *op);

/* lexer.c. Reads the next token into c->token. */
bool sieve_token_next(struct sieve_compiler *c);
/* Reports that the current token is not what is described. */
bool sieve_token_unexpected(struct sieve_compiler *c, const char *expected);

/* arguments.c. Parses the arguments of op->command into op, or only checks their syntax. */
bool sieve_arguments_parse(struct sieve_compiler *c, struct sieve_op *op);
bool sieve_arguments_skip(struct sieve_compiler *c);

/* encoded_character.c. Replaces ${hex:...} and ${unicode:...} in *text, which then lives in c->temporary. */
bool sieve_encoded_characters_decode(struct sieve_compiler *c, struct sieve_position at, struct slice *text);

/* variables_compile.c. Sets arg->fragments if the strings refer to variables. */
bool sieve_fragments_compile(struct sieve_compiler *c, struct sieve_arg *arg);
/* The index of the variable that an item of an argument names. */
bool sieve_variable_compile(struct sieve_compiler *c, const struct sieve_arg *arg, size_t item, uint32_t *index_r);
/* Makes an argument that lists the names of variables expand to their values. */
bool sieve_variable_values_compile(struct sieve_compiler *c, struct sieve_arg *arg);
bool sieve_global_declare(struct sieve_compiler *c, const struct sieve_arg *arg, size_t item);

/* match_compile.c. Builds op->matching from the match type, the comparator and the keys. */
enum { MATCHING_NO_CAPTURES = 1, MATCHING_WORDS = 2 };
bool sieve_matching_compile_with(struct sieve_compiler *c, struct sieve_op *op, unsigned options);
bool sieve_matching_compile(struct sieve_compiler *c, struct sieve_op *op);
/* fields.c. Checks :index, :last, :mime and :anychild, and calls sieve_matching_compile. */
bool sieve_fields_compile(struct sieve_compiler *c, struct sieve_op *op);

#endif
