/* Texts of attachments, as a converter made them (convert.h): beside the index of texts, and like it a node's own. Searches see what is here,
 * and nothing else, whether they go by the index or read all.
 *
 *   DIR/texts/attached/AB/HASH   of the message with that hash: mark 8 │ checksum 8 │ octets of bits 4 │ bits │ text
 *                                Only files of earlier releases have bits, which are skipped.
 *   DIR/texts/attached/done      up to which email id all messages were looked at
 *   DIR/texts/attached/done-cold the same for those that had to be read from the bucket
 *   DIR/texts/attached/deferred  the hashes of messages among these that could not be parsed (node/mailbox/search/deferred.h)
 *
 * A message whose attachments have no text has a file without one, so that nobody tries again. Another program, or other libraries, make
 * another mark: then all is made anew. The packaged program keeps the mark that it finds. One thread writes, any may read meanwhile. */
#ifndef NODE_SEARCH_TEXTS_ATTACHED_H
#define NODE_SEARCH_TEXTS_ATTACHED_H

#include "base/buf.h"
#include "base/err.h"
#include "base/hash.h"
#include "base/mem.h"

struct attached;
/* program: the converter; NULL: to see whether there are any, and to remove them. */
struct attached *attached_open(const char *dir, const char *program);
void attached_close(struct attached **a);
uint64_t attached_mark(const struct attached *a); /* 0 for NULL */

/* What a message has; the text lies in what is returned, a reference. NULL: nothing is known, or there is none. Waits for the disk. */
struct bytes *attached_read(const struct attached *a, const struct body_hash *hash, struct slice *text_r);
bool attached_has(const struct attached *a, const struct body_hash *hash); /* also one without a text */
int attached_add(const struct attached *a, const struct body_hash *hash, struct slice text);

bool attached_any(const struct attached *a); /* of any mark */
uint64_t attached_done(const struct attached *a);
void attached_done_set(const struct attached *a, uint64_t email_id);
uint64_t attached_cold_done(const struct attached *a);
void attached_cold_done_set(const struct attached *a, uint64_t email_id);
void attached_deferred(const struct attached *a, struct buf *hashes); /* appends them */
int attached_deferred_set(const struct attached *a, struct slice hashes);
void attached_end(const struct attached *a); /* after all were removed */

/* Removes those of a 256th of the messages that are not wanted any more; NULL: none are. part: 0 … 255. */
void attached_sweep(const struct attached *a, unsigned part, bool (*wanted)(void *arg, const struct body_hash *hash),
                    void *arg);

#endif
