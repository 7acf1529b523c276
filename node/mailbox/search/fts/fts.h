/* The full-text index of one account: one SQLite file, and PATH-journal during a write or after a crash (docs/internals/search.md).
 * Messages are named by their content id, which is below 2^59 and not 0. Between writes, a copy of the file is a valid index.
 *
 * A handle belongs to one thread at a time, and every call may wait for the disk. A file may have one writing handle and any number
 * of reading ones. Errors: ERR_CORRUPT and ERR_VERSION (delete the file and rebuild it), ERR_STALE (the file was deleted or
 * replaced), ERR_BUSY, ERR_NOSPACE, ERR_IO. After an error, every call on the handle returns it. */
#ifndef NODE_SEARCH_FTS_FTS_H
#define NODE_SEARCH_FTS_FTS_H

#include "base/buf.h"
#include "base/err.h"
#include "protocol/fts/term.h"

struct fts;
enum fts_mode { FTS_READ, FTS_WRITE };
/* FTS_WRITE creates a missing file; FTS_READ returns ERR_NOTFOUND. */
int fts_open(const char *path, enum fts_mode mode, struct fts **fts_r);
void fts_close(struct fts **f); /* discards what is not committed; NULL is fine */
void fts_unlink(const char *path);

/* A content has up to two documents, which are added and removed independently. */
enum fts_part { FTS_MESSAGE, FTS_ATTACHED };

/* 1, 0, or an error. */
int fts_has(struct fts *f, uint64_t content, enum fts_part part);
/* Lists up to `max` contents above `after` that have the part, in ascending order. Returns their number, or an error. */
int fts_list(struct fts *f, enum fts_part part, uint64_t after, uint64_t *contents_r, int max);
/* Appends what fts_state_set stored. */
int fts_state(struct fts *f, struct buf *out);

/* ---- writing ----
 * The first change begins a transaction, which stays in memory: commit after a few megabytes. */

/* document: of protocol/fts/document.h, or ERR_INVALID. It replaces an earlier one. Ascending contents make searches cheaper. */
int fts_add(struct fts *f, uint64_t content, enum fts_part part, struct slice document);
/* Erases the text, if there is one. Its words stay in the file, without being found, until FTS_PURGE. Removing in the order of
 * adding is many times faster than in random order. */
int fts_remove(struct fts *f, uint64_t content, enum fts_part part);
/* The caller's own bytes, such as its position in the store. */
int fts_state_set(struct fts *f, struct slice state);
int fts_commit(struct fts *f); /* atomic, also in a power failure */

enum fts_work {
    FTS_INVERT, /* inverts and merges what was added: due after each commit, and mostly there is nothing to do */
    FTS_TIDY, /* also inverts a shard again if it has lost a quarter of its documents, or has postings that cannot be read */
    FTS_PURGE, /* and every other shard that has words of removed documents */
};
/* Does one bounded step and commits. 1: call it again; 0: nothing is left; or an error. Searches are right at any point. */
int fts_maintain(struct fts *f, enum fts_work work);
/* Has FTS_PURGE anything to do? 1, 0, or an error. */
int fts_needs_purge(struct fts *f);
/* Does the file have documents of 0.6.0? They lack link targets, so searches ignore them. 1, 0, or an error. */
int fts_has_outdated(struct fts *f);
/* Deletes them, and commits after each shard. Call it before any other change of documents. */
int fts_discard_outdated(struct fts *f);

/* ---- searching ---- */

/* Takes 16 bytes a document, and one more for each term. */
struct fts_search;
struct fts_search *fts_search_new(const struct fts_term *terms, unsigned n); /* copies them */
void fts_search_free(struct fts_search **s);
size_t fts_search_bytes(const struct fts_search *s); /* of memory, so far */
/* Works for some milliseconds, and holds no lock afterwards. 1: call it again with the same handle; 0: done; or an error. */
int fts_search_step(struct fts_search *s, struct fts *f);

/* Before the first step, for a caller that may stop after a few results: text that must be scanned is left to fts_search_verify. */
void fts_search_defer(struct fts_search *s);
/* After the last step, with the same handle. Scans the message's block of text, which decides its neighbors too. */
int fts_search_verify(struct fts_search *s, struct fts *f, uint64_t content);

/* The rest needs no handle and no disk. Unless the search is done, all is FTS_UNKNOWN. */

/* FTS_ATTACHED without such a document: FTS_NO if the message has no attachments that could have text, else FTS_UNKNOWN. */
enum fts_verdict fts_search_verdict(const struct fts_search *s, unsigned term, uint64_t content, enum fts_part part);
bool fts_search_is_deferred(const struct fts_search *s, uint64_t content); /* fts_search_verify can tell more */
/* fts_state at the first step. The search covers all documents of that moment that have not been removed since. */
struct slice fts_search_state(const struct fts_search *s);

#endif
