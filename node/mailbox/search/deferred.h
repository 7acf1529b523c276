/* The messages that the converter had to skip because they are blocked or the parser process failed. Searches know only the
 * attachment text that is stored, so these are tried again: a few times after each start of the node, and after a block is lifted.
 * The converter's thread. */
#ifndef NODE_SEARCH_DEFERRED_H
#define NODE_SEARCH_DEFERRED_H

#include "node/mailbox/search/texts/attached.h"

struct deferred {
    const struct attached *attached; /* stores the list */
    struct deferred_message *messages;
    size_t n;
};
void deferred_init(struct deferred *d, const struct attached *a);
void deferred_close(struct deferred *d); /* all zero is fine */

/* An error means that the list could not be stored. */
int deferred_add(struct deferred *d, const struct body_hash *hash);
/* Calls `convert` for messages that are due, until one fails. It returns as parsers_run does, and 0 removes the message. */
void deferred_retry(struct deferred *d, int (*convert)(void *arg, const struct body_hash *hash), void *arg);

#endif
