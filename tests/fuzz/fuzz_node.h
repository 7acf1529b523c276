/* A node in the fuzzer's process, with its real store and handlers. Commands are applied at once instead of through Raft. The work of
 * thread pools and parser processes runs on the main loop, the date and random numbers repeat, and no background job runs.
 * The process cannot open a network socket. The main thread. */
#ifndef FUZZ_NODE_H
#define FUZZ_NODE_H

#include "node/node_state.h"
#include "tests/fuzz/fuzz.h"

/* Declares real_NAME, and begins its replacement. CMakeLists.txt passes each NAME to --wrap. */
#define REPLACE(type, name, ...)                                                                                       \
    type real_##name(__VA_ARGS__) __asm__("__real_" #name);                                                            \
    type wrap_##name(__VA_ARGS__) FUZZ_WRAP(name);                                                                     \
    type wrap_##name(__VA_ARGS__)
#pragma clang diagnostic ignored "-Wunused-parameter"

/* Each of the first four is the status of the next such request, and then returns to 0. */
extern struct fuzz_faults {
    _Atomic int commit, result; /* result: the command is applied, but fails */
    _Atomic int body, barrier;
    _Atomic unsigned voter_changes;
    _Atomic bool disk_full;
    _Atomic int parser; /* the status of all parser jobs but the calendar's; at first PARSER_DOWN. 0: they run */
} fuzz_faults;

/* False in the parent of a merge: its children run the inputs, and could not start a node under its seccomp filter. */
bool fuzz_node_is_needed(char **argv);
/* adopted_loop: the name of a loop that the main thread runs too, instead of a thread of its own; or NULL. */
struct node *fuzz_node_start(const char *adopted_loop);
/* Runs what is ready, or else skips to the next timer. False: nothing is left to do, unless on other threads. */
bool fuzz_node_step(void);
/* Commits a command, which must succeed. */
void fuzz_node_commit(const Merlion__Command *command);
/* Runs one turn of the loop, or skips to its next timer, or else waits for other threads unless the turn has set *is_woken. */
void fuzz_node_wait(bool *is_woken);
/* The present state becomes the one that fuzz_node_restore returns to. */
void fuzz_node_save(void);
/* Ends the work under way. True: a command has been applied since the state was saved or restored. */
bool fuzz_node_settle(void);
void fuzz_node_restore(void);

static inline bool fuzz_has(struct slice text, const char *part)
{
    return text.n > 0 && memmem(text.p, text.n, part, strlen(part));
}

/* Removes the text up to and including `end`, and returns it without that. */
static inline struct slice fuzz_take(struct slice *text, const char *end)
{
    const uint8_t *at = text->n ? memmem(text->p, text->n, end, strlen(end)) : NULL;
    struct slice front = at ? slice_first(*text, (size_t)(at - text->p)) : *text;
    *text = slice_from(*text, front.n + strlen(end));
    return front;
}

#endif
