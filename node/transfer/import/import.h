/* Mail out of another server: mailctl reads it, and hands it in over the admin socket (protocol/admin/import.h has what they
 * say). Each import has a thread that may wait; its commands are as small as clients' own, and it works for half of the time at most. */
#ifndef NODE_IMPORT_IMPORT_H
#define NODE_IMPORT_IMPORT_H

#include "io/loop.h"
#include "node/core/runtime/services.h"

enum { IMPORTS_MAX = 8 }; /* at once, on one node */

/* Main loop, all of it. */
struct imports;
struct imports *imports_new(struct loop *loop, struct services *s, uint64_t message_max);
/* Ends them, and waits until they have. Before replication ends. */
void imports_stop(struct imports *im);
void imports_free(struct imports **im); /* after the loop has ended */
bool imports_full(const struct imports *im);
bool imports_have(struct imports *im, uint64_t account);
/* fd: the connection, which is the import's from now on, with what was read from it already (taken over). It gets the answer to its
 * request first. account: 0 for a dry run for a user who does not exist yet.
 * term: if not 0, its writes take effect only during this Raft term.
 * refusal_text: rewords a refusal of the state machine for the operator; runs on the import's thread. */
void import_begin(struct imports *im, int fd, struct buf *read, uint64_t account, uint64_t term,
                  const char *(*refusal_text)(const char *text));

#endif
