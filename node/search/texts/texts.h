/* The index of texts on disk: which messages a search need not read (protocol/mime/grams.h). A node's own; it may be removed at any
 * time, and is made anew (node/search/indexer.h).
 *
 *   DIR/texts/MAILBOX   blocks in the order of UIDs, one every 256 KiB; what a block does not fill is a hole
 *   block               mark 8 │ checksum 8 │ first UID 4 │ last UID 4 │ messages up to its end 4 │ octets 4 │ entries
 *
 * A block is written once, its head last, and nothing waits for a sync. A file with anything in it that is not what was written, or that
 * another build made otherwise, is removed by whoever meets it.
 *
 * One thread writes, any may read meanwhile. Numbers are little-endian. */
#ifndef NODE_SEARCH_TEXTS_TEXTS_H
#define NODE_SEARCH_TEXTS_TEXTS_H

#include "base/buf.h"
#include "base/err.h"
#include "base/mem.h"

enum { TEXTS_BLOCK = 256 * 1024, TEXTS_HEAD = 32, TEXTS_ENTRIES_MAX = TEXTS_BLOCK - TEXTS_HEAD };

struct texts;
/* DIR/texts is made when something is written. */
struct texts *texts_open(const char *dir);
void texts_close(struct texts **t);

/* Entries of the block that has this UID, or of the next one; they lie in what is returned, a reference. NULL: there is none. Waits for
 * the disk. */
struct bytes *texts_read(struct texts *t, uint64_t mailbox, uint32_t uid, struct slice *entries_r);

/* Where a mailbox's index ends. All zero: there is none. */
struct texts_end {
    uint32_t blocks, last, messages; /* last: UID */
};
void texts_end(struct texts *t, uint64_t mailbox, struct texts_end *e_r);
/* Adds a block of messages, at most TEXTS_ENTRIES_MAX octets, and e is behind it. ERR_IO, ERR_NOSPACE: nothing is added. */
int texts_add(struct texts *t, uint64_t mailbox, struct texts_end *e, struct slice entries, uint32_t first,
              uint32_t last, uint32_t messages);
void texts_drop(struct texts *t, uint64_t mailbox);
/* All mailboxes that have one, and the octets on disk. Each may be dropped meanwhile. */
void texts_each(struct texts *t, void (*each)(void *arg, uint64_t mailbox, uint64_t octets), void *arg);
/* Removes DIR/texts, without opening it. */
void texts_remove(const char *dir);

#endif
