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

struct node *fuzz_node_start(void);
/* Commits a command, which must succeed. */
void fuzz_node_commit(const Merlion__Command *command);
/* Runs one turn of the loop, or skips to its next timer, or else waits for other threads unless the turn has set *is_woken. */
void fuzz_node_wait(bool *is_woken);
/* The present state becomes the one that fuzz_node_restore returns to. */
void fuzz_node_save(void);
/* Ends the work under way. True: a command has been applied since the state was saved or restored. */
bool fuzz_node_settle(void);
void fuzz_node_restore(void);

#endif
