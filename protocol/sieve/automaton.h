/* Regular expressions in linear time: a nondeterministic automaton by Thompson's construction, which runs either as a lazy
 * DFA, or as a Pike VM that also finds the captures. Internal to regex.c. One thread at a time.
 *
 * A search must pause after any number of steps, and keep its state from one window of a body to the next. PCRE2's DFA
 * matcher can do that, but for each character it takes time quadratic in the number of alternatives.
 *
 * PCRE2 still decides which characters an atom matches, so that both engines agree on case and on classes. */
#ifndef SIEVE_AUTOMATON_H
#define SIEVE_AUTOMATON_H

#include "protocol/sieve/key.h"

/* ---- automaton_program.c ---- */

enum {
    PROGRAM_SIZE_MAX = 100 * 1000, /* instructions */
    PROGRAM_ATOMS_MAX = 4096,      /* different ones */
};

enum program_anchor { ANCHOR_START, ANCHOR_END, ANCHOR_EDGE, ANCHOR_NO_EDGE, ANCHOR_WORD_START, ANCHOR_WORD_END };

/* Jumps are relative, so that code can be moved and copied. */
enum program_op {
    OP_ATOM,    /* consumes a character that atom `arg` matches */
    OP_ANCHOR,  /* goes on if enum program_anchor `arg` holds */
    OP_SAVE,    /* notes the position: group g starts in slot 2g and ends in slot 2g + 1 */
    OP_SPLIT,   /* goes on, or else jumps */
    OP_BOUNDED, /* the same, before each optional copy of the atom in x{m,n} */
    OP_LOOP,    /* jumps, or else goes on */
    OP_JUMP,
    OP_MATCH,
};

struct program_instruction {
    enum program_op op;
    int32_t arg;
};

/* A program under construction. All zero is an empty one. The functions do nothing if it is NULL or too large. */
struct regex_program {
    struct buf code;
    struct buf atom_text; /* in PCRE2's syntax, one after another */
    uint32_t atom_ends[PROGRAM_ATOMS_MAX];
    uint16_t atom_table[2 * PROGRAM_ATOMS_MAX]; /* 1 + an index, by hash */
    unsigned atom_count, groups;
    bool word_anchors, too_large;
};

/* The branches of a group. */
struct program_branches {
    size_t start; /* of the current one */
    size_t jump;  /* the end of the previous one; 0 if there is none */
};

size_t regex_program_size(const struct regex_program *p);
struct slice regex_program_atom_text(const struct regex_program *p, unsigned index);
void regex_program_add(struct regex_program *p, enum program_op op, unsigned arg);
void regex_program_atom_add(struct regex_program *p, struct slice text);
/* Repeats the code from `start` on. A negative `max` is no limit. */
void regex_program_repeat(struct regex_program *p, size_t start, int min, int max);
/* At a "|", and after the last branch. */
void regex_program_branch(struct regex_program *p, struct program_branches *b);
void regex_program_branches_end(struct regex_program *p, const struct program_branches *b);
void regex_program_close(struct regex_program *p);

/* ---- automaton_nfa.c ---- */

enum { NFA_WORK_PER_STEP = 6 };

/* What is on one side of a position in the text. */
enum nfa_side { SIDE_NOTHING, SIDE_WORD, SIDE_OTHER };

struct nfa_position {
    enum nfa_side before, after;
    struct slice character; /* the next one; empty at the end of the text */
    uint32_t offset;
};

/* In order of priority. Each thread is the index of an instruction, followed by `slot_count` slots. */
struct nfa_threads {
    uint32_t *words;
    size_t count, slot_count;
};

/* It lives in its arena, and so does everything that a search adds. */
struct regex_nfa {
    struct arena *arena;
    const struct program_instruction *code;
    size_t size;
    size_t threads_max;
    unsigned groups;
    bool utf8;
    uint64_t work;                          /* not yet counted as steps */
    uint32_t match[2 * SIEVE_MATCH_VALUES]; /* the slots of the latest match */
    struct nfa_internal *internal;
};

/* The program must end with OP_MATCH. `options` are PCRE2's, for the atoms. */
struct regex_nfa *regex_nfa_new(const struct regex_program *p, uint32_t options, struct arena *arena);
/* The length of the character that starts with this byte. The text is valid UTF-8 if the pattern is. */
size_t regex_nfa_character_length(const struct regex_nfa *nfa, uint8_t first);
enum nfa_side regex_nfa_side(struct regex_nfa *nfa, struct slice character);
/* Moves the threads past the character, and a new one too if `start`. True: one of them matches before the character. */
bool regex_nfa_advance(struct regex_nfa *nfa, const struct nfa_threads *from, bool start, const struct nfa_position *at,
                       struct nfa_threads *to);
/* Adds the work so far to *steps. */
void regex_nfa_charge(struct regex_nfa *nfa, uint64_t *steps);

/* ---- automaton_dfa.c: whether there is a match ---- */

struct regex_dfa *regex_dfa_new(struct regex_nfa *nfa);
/* Begins a search at an offset in the whole text. The window must have the character before it, if there is one. */
void regex_dfa_begin(struct regex_dfa *dfa, const struct sieve_window *w, uint64_t at);
/* Goes on at *at. */
enum sieve_found regex_dfa_search(struct regex_dfa *dfa, const struct sieve_window *w, uint64_t *at, uint64_t *steps);

/* ---- automaton_captures.c: the longest of the leftmost matches ---- */

/* NULL if it would need too much memory. */
struct regex_vm *regex_vm_new(struct regex_nfa *nfa);
/* Goes on at *at, where 0 begins a new text. Sets s->captures after a match. */
enum sieve_found regex_vm_search(struct regex_vm *vm, struct slice text, uint64_t *at, struct sieve_searcher *s);

#endif
