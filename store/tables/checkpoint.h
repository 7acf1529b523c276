/* What a power cut leaves of an LMDB environment that commits without syncing: its last checkpoint.
 *
 *   a view of the newest commit ─► sync the file ─► its meta page into the file "checkpoint", sync that ─► the view before ends
 *
 * LMDB writes over no page that a reader sees. So as long as a view stays on the commit of the last checkpoint, all of it
 * is on disk, whatever was written since; all that can be lost is its meta page, which says where its trees begin. That is
 * kept beside, in two places in turn, and put back at every start. Later commits are never trusted: after a power cut they may
 * lack pages, and after a failed sync the kernel may show pages that are not on disk. The Raft log replays them. */
#ifndef STORE_TABLES_CHECKPOINT_H
#define STORE_TABLES_CHECKPOINT_H

#include "store/tables/env.h"

struct checkpoint; /* the open file; one thread at a time */

/* Puts the last checkpoint back, if there is one. Nobody has the environment in the directory `path` open. */
int checkpoint_restore(const char *path, struct err_detail *e);
/* The space that checkpoint_open will need there, for who cannot go back by then. */
int checkpoint_reserve(const char *path, struct err_detail *e);
/* Before LMDB opens it for writing without syncs: all that is there becomes durable, and the first checkpoint. */
int checkpoint_open(const char *path, struct checkpoint **c_r, struct err_detail *e);
/* The commit that v shows. Then v stays open until the next one is made, and the view of the last one may end. Slow: it
 * syncs. ERR_STALE: there was a commit meanwhile, take another view. ERR_NOSPACE: the last one still holds. Anything else:
 * what was committed since the last one may be lost, and the process must end; its next start goes back. */
int checkpoint_make(struct checkpoint *c, const struct store_view *v);
void checkpoint_close(struct checkpoint **c);
/* An environment that is written without syncs and checkpoints (tests) has none to go back to. */
void checkpoint_remove(const char *path);

#endif
