/* The files of the full-text index, DIR/texts/accounts/ID (node/mailbox/search/fts/fts.h), and what the indexer's thread shares with others.
 * Any thread, unless noted. */
#ifndef NODE_SEARCH_TEXTS_TEXTS_H
#define NODE_SEARCH_TEXTS_TEXTS_H

#include "node/mailbox/search/fts/fts.h"

#include <limits.h>
#include <stdatomic.h>

struct texts {
    const char *data;
    _Atomic uint64_t searched; /* a large account that was searched while its index was incomplete */
    _Atomic uint64_t indexed;  /* up to this content id, the indexer needs no local body any more */
    _Atomic uint64_t awaited;  /* the highest content id that the garbage collector has wanted to drop */
};
struct texts *texts_open(const char *data);
void texts_close(struct texts **t); /* NULL is fine */
/* Deletes the indexes of all releases, without opening them. */
void texts_remove(const char *data);
/* Deletes the n-gram indexes of releases up to 0.5.0, which may have words of deleted mail. */
void texts_remove_ngrams(const char *data);

enum { TEXTS_INCOMING = 0 }; /* in place of an account: the file that is being copied from another node */
void texts_path(const struct texts *t, uint64_t account, char path_r[PATH_MAX]);
uint64_t texts_size(const struct texts *t, uint64_t account); /* 0: it has no file */
void texts_each(const struct texts *t, void (*each)(void *arg, uint64_t account), void *arg);

/* May the local copy of this cold body be dropped? If not, the indexer makes haste. `t` may be NULL. */
bool texts_release(struct texts *t, uint64_t content);

/* ---- events for the indexer ---- */

enum texts_event { TEXTS_CHANGED, TEXTS_CORRUPT, TEXTS_WANTED, TEXTS_EVENTS };
/* Never waits for the disk. `t` may be NULL. */
void texts_notify(struct texts *t, uint64_t account, enum texts_event event);
/* Each distinct one since the last call. */
void texts_events_take(struct texts *t, void (*each)(void *arg, uint64_t account, enum texts_event event), void *arg);

/* ---- reading ---- */

struct texts_reader {
    struct texts *texts;
    uint64_t account;
    struct fts *fts; /* opened by texts_read; the caller closes it */
    uint64_t inode;
};
/* Returns the result of `read`, an error of fts_open, or ERR_STALE if the file was replaced since the last call. Reports corruption. */
int texts_read(struct texts_reader *r, int (*read)(void *arg, struct fts *f), void *arg);

/* Asks the indexer not to change the file for the next seconds. False: it is being changed now. */
bool texts_pin(struct texts *t, uint64_t account);

/* ---- writing: the indexer's thread ---- */

bool texts_write_begin(struct texts *t, uint64_t account); /* false: it is pinned */
void texts_write_end(struct texts *t);
void texts_directory_make(const struct texts *t);
void texts_drop(struct texts *t, uint64_t account);
/* Replaces the account's file with TEXTS_INCOMING. */
int texts_install(struct texts *t, uint64_t account);

#endif
