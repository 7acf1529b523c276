/* The table of all problem codes, with the advice for each. Constant; any thread. */
#ifndef NODE_CLUSTER_PROBLEM_TABLE_H
#define NODE_CLUSTER_PROBLEM_TABLE_H

#include <stdbool.h>
#include <stddef.h>

/* See struct problem_advice for the members without a comment. Only `code` and `runbook` are required. */
struct problem_kind {
    const char *code;
    const char *says;   /* the title, after the node's name; NULL: the problem's text up to its colon */
    const char *advice; /* NULL: the problem's text after its colon */
    const char *command, *fix, *runbook;
    bool grave;
};

extern const struct problem_kind problem_kinds[];
extern const size_t problem_kind_count;

/* Replaces the row of "unreachable" while there is no leader: each node that returns may complete the majority. */
extern const struct problem_kind problem_unreachable_without_leader;

/* The row of "unknown" if this release does not know the code. */
const struct problem_kind *problem_kind_find(const char *code);

#endif
