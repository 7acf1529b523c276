/* Sieve's comparators (RFC 4790, 5051) and the search for one key in one text. Pure; internal to protocol/sieve.
 *
 * Keys and texts are first folded into a form in which the comparator only has to compare bytes. A search does a
 * bounded amount of work in one call, and can follow a text of any length through a window. */
#ifndef SIEVE_KEY_H
#define SIEVE_KEY_H

#include "base/err.h"
#include "protocol/sieve/script.h"

enum {
    SIEVE_QUANTUM = 1000,      /* steps after which a search returns to its caller */
    SIEVE_BYTES_PER_STEP = 32, /* that are copied or scanned */
};

struct regex_program;
struct sieve_regex;

struct sieve_key {
    struct slice text; /* folded; for :matches also without backslashes */
    union {
        const uint8_t *wildcards; /* :matches: for each byte of the text '*', '?', or 0 if it is literal */
        const struct sieve_regex *regex;
    };
};

/* A part of a folded text. */
struct sieve_window {
    struct slice text;
    uint64_t base; /* its offset in the whole */
    bool last;     /* it extends to the end */
};

/* The progress of a search. All zero at the start of a text. */
struct sieve_search {
    uint64_t at;        /* the first offset at which a match, or the current segment of a pattern, can still start */
    uint64_t star;      /* :matches: where the previous "*" started */
    uint32_t segment;   /* :matches: the offset in the key */
    uint32_t wildcards; /* :matches: how many precede the segment */
    uint8_t phase;      /* :regex */
    bool failed;
};

/* Ranges of the folded text. Those from `count` on are empty. */
struct sieve_captures {
    size_t from[SIEVE_MATCH_VALUES], to[SIEVE_MATCH_VALUES];
    size_t count;
};

enum sieve_found {
    FOUND_NO,
    FOUND_YES,
    FOUND_NEEDS_TEXT, /* call again with the next window */
    FOUND_NEEDS_TIME, /* call again with the same window */
    FOUND_LIMIT,      /* a regular expression needs too much time or memory */
};

/* What a :regex test keeps for one key, from one window or value to the next. All zero at the start of the test. */
struct sieve_regex_state {
    int64_t overdraft;      /* steps of backtracking beyond its allowance */
    uint64_t capture_steps; /* of backtracking, once there is a match */
    bool built;             /* the automaton, if the pattern has one */
    struct regex_nfa *nfa;
    struct regex_dfa *dfa;
    struct regex_vm *vm;
};

/* What the searches of one run share. All zero is a new one. */
struct sieve_searcher {
    uint64_t steps; /* searches add to it */
    struct sieve_captures
        *captures; /* filled in by a match if it is not NULL; then the window must be the whole text */
    struct sieve_regex_state *regex_state; /* of the key to search for */
    struct arena *arena;                   /* for what regex_state points to */
    void *regex_data, *regex_context;
};

/* ---- comparator.c ---- */

/* Appends the folded text and returns the number of bytes consumed. Unless `last`, an incomplete character is left. */
size_t sieve_fold(const struct sieve_matching *m, struct slice text, bool last, struct buf *out, uint64_t *steps);
/* Converts captures to offsets in the text from which the folded one was made. */
void sieve_captures_unfold(const struct sieve_matching *m, struct slice text, struct sieve_captures *captures);
/* One of the RELATION_ bits. */
unsigned sieve_compare(enum sieve_comparator comparator, struct slice value, struct slice key, uint64_t *steps);

/* ---- key.c ---- */

/* Appends the keys that one string gives to `keys`; their contents are in the arena. *regex_memory is the total so far of
 * the regular expressions, which is limited. Returns 0, ERR_INVALID or ERR_TOOBIG. */
int sieve_keys_prepare(const struct sieve_matching *m, struct slice text, struct arena *arena, size_t *regex_memory,
                       struct buf *keys, struct err_detail *e);
/* How many bytes at the end of one window must be at the start of the next. */
size_t sieve_key_overlap(const struct sieve_matching *m, const struct sieve_key *key);
enum sieve_found sieve_key_search(const struct sieve_matching *m, const struct sieve_key *key,
                                  const struct sieve_window *w, struct sieve_search *search, struct sieve_searcher *s);

/* ---- regex.c, regex_backtrack.c, regex_syntax.c ---- */

enum {
    SIEVE_REGEX_WINDOW = 256 * 1024,        /* a longer body part is searched in windows of this size... */
    SIEVE_REGEX_OVERLAP = 32 * 1024,        /* ...so without an automaton, a longer match is FOUND_LIMIT */
    SIEVE_REGEX_ATTEMPT_STEPS = 400 * 1000, /* of backtracking that cannot be interrupted */
};

struct sieve_regex {
    struct slice pattern;
    const void *code;       /* PCRE2's */
    uint32_t options;       /* likewise */
    unsigned callout_steps; /* covers what can happen unseen between two callouts */
    unsigned repeat_max;
    bool back_references, utf8;
};

int sieve_regex_compile(const struct sieve_matching *m, struct slice pattern, struct arena *arena, size_t *memory,
                        const struct sieve_regex **regex_r, struct err_detail *e);
enum sieve_found sieve_regex_search(const struct sieve_regex *regex, const struct sieve_window *w,
                                    struct sieve_search *search, struct sieve_searcher *s);
void sieve_searcher_close(struct sieve_searcher *s);
/* Gives up with FOUND_LIMIT after `steps_max` at one position. No match starts before search->at. */
enum sieve_found sieve_regex_backtrack(const struct sieve_regex *regex, const struct sieve_window *w,
                                       struct sieve_search *search, struct sieve_searcher *s, uint64_t steps_max);
/* A pcre2_general_context and a pcre2_code, in the arena. */
void *sieve_regex_allocator(struct arena *arena);
int sieve_regex_code(struct slice source, uint32_t options, struct arena *arena, const void **code_r,
                     struct err_detail *e);

/* A POSIX extended regular expression in PCRE2's syntax, with callouts at which to count the work. */
enum { CALLOUT_WORK = 0, CALLOUT_END = 1 };
struct sieve_regex_source {
    struct buf text;
    struct regex_program *program; /* if the caller sets it, it gets the same expression (automaton.h) */
    unsigned repeat_max;           /* the largest minimum of a {m,n} */
    bool back_references;
};
int sieve_regex_translate(struct slice pattern, bool utf8, struct sieve_regex_source *source, struct err_detail *e);

#endif
