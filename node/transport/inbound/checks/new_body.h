/* The body that a milter sends to replace a message's own (SMFIR_REPLBODY). It is held in memory, within the node's memory
 * budget. Bare CR and LF become CRLF and NUL becomes '?', so that the result is valid SMTP content. One thread at a time. */
#ifndef NODE_INBOUND_CHECKS_NEW_BODY_H
#define NODE_INBOUND_CHECKS_NEW_BODY_H

#include "base/slice.h"
#include "node/core/runtime/budget.h"

enum { NEW_BODY_PIECE = 64 * 1024 };

struct new_body {
    uint64_t size;
    bool eight;  /* it has bytes above 127 */
    bool failed; /* the budget was exhausted: it is incomplete */
    /* private */
    struct budget *budget;
    struct budget_claim claim;
    uint8_t **pieces;
    size_t piece_n;
    bool after_cr, line_open;
};

/* account: who is charged for the memory. */
struct new_body *new_body_new(struct budget *budget, uint64_t account);
void new_body_append(struct new_body *b, struct slice in);
void new_body_end(struct new_body *b); /* terminates the last line */
/* Up to NEW_BODY_PIECE bytes from offset `at` on; empty at the end. Valid until the body is freed. */
struct slice new_body_read(const struct new_body *b, uint64_t at);
void new_body_free(struct new_body **b); /* NULL is allowed */

#endif
