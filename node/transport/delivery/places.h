/* Where mail goes that is not for INBOX: the names of the mailboxes that an account keeps for a use. Found on the compute pool,
 * as an account may have very many. */
#ifndef NODE_DELIVERY_PLACES_H
#define NODE_DELIVERY_PLACES_H

#include "base/mem.h"
#include "node/core/runtime/services.h"
#include "protocol/backend.h"

struct places {
    struct compute_job job; /* its task.run and home are the caller's to set */
    struct store *store;
    const struct write *write; /* of it: accounts and places */
    struct arena arena;
    char **names; /* a name each; "": INBOX */
    unsigned n;   /* found so far */
};
void places_find(struct places *p, struct compute *c);
void places_close(struct places *p);

#endif
