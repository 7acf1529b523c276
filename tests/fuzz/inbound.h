/* The parts of the fuzz target `inbound` (fuzz_inbound.c). The main thread. */
#ifndef FUZZ_INBOUND_H
#define FUZZ_INBOUND_H

#include "protocol/session.h"
#include "tests/fuzz/fuzz_node.h"

extern bool inbound_is_verbose;

static inline bool inbound_is(struct slice name, const char *text)
{
    return slice_eq(name, slice_str(text));
}

static inline unsigned inbound_number_take(struct slice *line)
{
    uint64_t n;
    return slice_u64(slice_word(line), 1000000, &n) == 0 ? (unsigned)n : 0;
}

/* ---- inbound_node.c ---- */

struct node *inbound_node_start(void);
/* Runs a directive that concerns the node. Others are ignored. */
void inbound_node_direct(struct slice name, struct slice arguments);
/* After all sessions are freed and the node has settled: checks that it holds nothing of them, and restores its state. */
void inbound_node_reset(void);

/* ---- inbound_filters.c: as the three above ---- */

void inbound_filters_start(struct checks *c);
void inbound_filters_direct(struct slice name, struct slice arguments);
void inbound_filters_reset(void);

/* ---- inbound_ledger.c ---- */

/* Makes the backend report its deliveries to the ledger. */
void ledger_attach(struct backend *b, struct services *s);
/* The bits of the watched users that an address, which ends with '>', leads to. */
unsigned ledger_users_of(struct slice address);
/* The client was told that these watched users, if any, have the message with this queue ID. */
void ledger_acknowledge(struct slice id, unsigned users);
/* Compares the mailboxes with what clients were told, and empties the ledger. */
void ledger_check(void);

#endif
