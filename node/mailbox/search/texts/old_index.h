/* The n-gram filters that releases up to 0.5.0 kept for cold messages, in DIR/cold-index/search. After an upgrade they spare searches
 * the bucket, until the indexer has read that mail. They are never written. Any thread that may wait for the disk. */
#ifndef NODE_SEARCH_TEXTS_OLD_INDEX_H
#define NODE_SEARCH_TEXTS_OLD_INDEX_H

#include "node/core/runtime/services.h"

#define OLD_INDEX_DIRECTORY "cold-index/search"
enum { OLD_INDEX_FORMAT = 4 }; /* up to this store format, a rollback would need them */

struct old_index;
struct old_index *old_index_open(const char *data);
void old_index_close(struct old_index **x);
/* Deletes the filters. False: there were none. */
bool old_index_remove(struct old_index *x);

/* True: the text is neither in the header nor in the body of that message. Says nothing about the text of attachments. */
bool old_index_lacks(const struct services *s, const struct body_hash *hash, struct slice text);

/* Identifies the libraries that decoded text, as those releases did. */
uint64_t old_index_mark(void);

#endif
