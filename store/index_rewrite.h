/* Rewriting the LMDB index of a blob log in key order, into a file without free pages. The format stays the same.
 *
 * Any thread that may block, but not while the log is being closed. Appends and reads go on meanwhile; blob_index_flush, and so
 * the garbage collector, waits. After a crash or a power cut at any step, the old or the new file is in place, and both are complete. */
#ifndef STORE_INDEX_REWRITE_H
#define STORE_INDEX_REWRITE_H

#include "store/bodies.h"

/* Is more than a third of the file waste, and is there room for the copy? A busy index would soon grow again, so a small gain
 * is due only after some seconds without a change. Cheap. */
bool blob_index_rewrite_is_due(struct blob_log *b);

/* Rewrites it, due or not. watch may be NULL; it is called after every 300 KB, with rows in place of pages, and must
 * not rest for long.
 * ERR_NOSPACE: the copy, of 76 bytes a body, would use the log's reserve. ERR_BUSY: the index is being checked, needs a
 * check, or changes too fast. ERR_CANCELED, ERR_IO. The old file stays after an error, unless blob_failed has become true. */
int blob_index_rewrite(struct blob_log *b, const struct store_watch *watch, struct err_detail *e);

#endif
