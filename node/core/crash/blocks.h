/* This node's copy of the cluster's crash records (records.h), which is kept in DIR/crashes and sets the blocks of base/crash.h.
 * It is not replicated state, because it is needed most when crashes have cost the quorum: node/core/cluster/crash_sync.h spreads it.
 * One per process. */
#ifndef NODE_CRASH_BLOCKS_H
#define NODE_CRASH_BLOCKS_H

#include "base/err.h"
#include "base/hash.h"

#include <jansson.h>

struct store;

/* ---- any thread ---- */

/* Whether the message must not be parsed. */
bool crash_blocks_message(const struct body_hash *hash);
/* The message has crashed the parser process: blocks it on all nodes. account: one that has it, or 0. */
void crash_report_message(const struct body_hash *hash, uint64_t account, const char *job);
/* The same for the thread's crash context: blocks its message or else its request, as if maild had crashed. */
void crash_report_context(void);
/* Whether what crash_report_context would block is blocked. */
bool crash_context_is_blocked(void);
/* A copy of the set. */
json_t *crashes_copy(void);

/* ---- main thread ---- */

/* Installs the signal handler, and loads the records, with that of this node's last crash. Before other threads start. */
int crashes_open(const char *data, const char *node, struct err_detail *e);
/* These two take the reference, which may be NULL. The blocks hold on return. */
void crashes_merge(json_t *set);
void crashes_add(json_t *record);
/* As crash_set_clear. ERR_NOTFOUND: there is no such record. */
int crashes_clear(const char *id, unsigned *cleared_r);
/* Ends temporary blocks, and looks up the messages that are known only by number or only by hash. */
void crashes_refresh(struct store *store);
/* Grows with each change of the set. */
uint64_t crashes_version(void);
/* Writes the set to disk if it has changed. */
int crashes_save(struct err_detail *e);

#endif
