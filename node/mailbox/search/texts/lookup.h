/* One search in the full-text index of one account. It cannot fail: without a usable index, every verdict is FTS_UNKNOWN. Corruption
 * is reported to the indexer. One thread at a time. */
#ifndef NODE_SEARCH_TEXTS_LOOKUP_H
#define NODE_SEARCH_TEXTS_LOOKUP_H

#include "node/core/runtime/services.h"
#include "protocol/text_lookup.h"

/* account: the owner of the mail. The terms are copied. Does not wait. */
struct text_lookup *text_lookup_new(struct services *s, uint64_t account, const struct fts_term *terms, unsigned n);

#endif
