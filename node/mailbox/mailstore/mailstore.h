/* The mailbox access operations of protocol/backend_mailbox.h and protocol/backend.h, which document them.
 * On the worker's loop, unless stated otherwise. */
#ifndef NODE_MAILSTORE_MAILSTORE_H
#define NODE_MAILSTORE_MAILSTORE_H

#include "node/core/runtime/worker_backend.h"

struct backend_view *backend_view_open(struct backend *b, uint64_t account);
void backend_write(struct backend *b, struct write *w);
uint64_t backend_durable_modseq(struct backend *b);
void backend_durable_wait(struct backend *b, struct backend_op *op);

void backend_body_get(struct backend *b, struct backend_body *op);
struct bytes *backend_body_here(struct backend *b, const struct body_hash *hash, uint64_t from, uint64_t count,
                                struct slice *octets_r);
void backend_parse(struct backend *b, struct backend_parse *op);
struct text_lookup *backend_text_lookup(struct backend *b, uint64_t account, const struct fts_term *terms, unsigned n);
struct bytes *backend_attached(struct backend *b, const struct body_hash *hash, struct slice *text_r);

struct backend_memory *backend_memory_begin(struct backend *b, const struct backend_client *client,
                                            void (*revoked)(void *arg), void *arg);
bool backend_memory_take(struct backend_memory *m, uint64_t octets);
void backend_memory_end(struct backend_memory **m);

void backend_watch(struct backend *b, struct backend_watch *watch);
void backend_unwatch(struct backend *b, struct backend_watch *watch);
void backend_listen(struct backend *b, struct backend_listener *l);
void backend_unlisten(struct backend *b, struct backend_listener *l);
/* Notifies the watchers of the mailbox and the listeners of its accounts, on every worker. Any thread. */
void services_changed(struct services *s, const struct store_change *c);

#endif
