/* When no majority comes back: `maild recover` makes one survivor the cluster, `maild reset` makes a node ready to join
 * anew. Both on a node that does not run; both say what they would do, and do it only when told to. Return exit codes. */
#ifndef NODE_OFFLINE_RECOVER_H
#define NODE_OFFLINE_RECOVER_H

#include "node/core/config/config.h"

/* SHOWN: the command has only said what it would do. INCOMPLETE: the node is recovered, but may lack message bodies. */
enum { RECOVER_DONE = 0, RECOVER_REFUSED = 1, RECOVER_SHOWN = 2, RECOVER_INCOMPLETE = 3 };

int recover_command(const struct config *c, bool lead);
int reset_command(const struct config *c, bool yes);

#define RECOVER_RENEWED "Every mailbox has a new UIDVALIDITY: mail clients will download their mail again.\n"
#define RECOVER_UNFINISHED                                                                                             \
    "a recovery of this node was interrupted: run maild recover --lead again, or, if the cluster works without "       \
    "this node, maild reset --yes"
/* Then the node must not start. */
bool recover_is_unfinished(const char *data);

struct buf;
struct store;
/* Appends notes for the operator: on delayed mail that is on hold, and if acknowledge.zones will make the new single-node cluster
 * refuse mail. */
void recover_notes_make(struct store *s, struct buf *out);

#endif
