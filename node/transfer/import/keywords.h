/* The fallback of an import for a mailbox that has no room for more keywords. On the import's thread. */
#ifndef NODE_IMPORT_KEYWORDS_H
#define NODE_IMPORT_KEYWORDS_H

#include "store/store.h"

/* Moves the names that the mailbox already has to the front, in order, and returns their number. 0 if it cannot be read. */
size_t import_keywords_known(struct store *s, uint64_t mailbox, char **names, size_t n);

#endif
