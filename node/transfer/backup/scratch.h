/* A restore point's metadata as a temporary store in the node's data directory. One thread; calls block. */
#ifndef NODE_BACKUP_SCRATCH_H
#define NODE_BACKUP_SCRATCH_H

#include "store/backup.h"

#include <limits.h>

/* One of each can exist at a time: an operator's command, and a scheduled drill. */
enum scratch_user { SCRATCH_COMMAND, SCRATCH_SCHEDULE, SCRATCH_USERS };

struct scratch_order {
    const char *data;       /* the node's data directory */
    uint64_t reserve_bytes; /* disk_reserve_mb. Twice as much stays free, so that the node keeps accepting mail */
    enum scratch_user user;
};
struct scratch {
    char path[PATH_MAX];
    struct store *store;
    struct store_view *view;
};
/* ERR_NOSPACE, or as backup_state. Call scratch_close also after a failure. */
int scratch_open(struct scratch *s, const struct scratch_order *o, struct backup *b, const struct backup_watch *w,
                 struct err_detail *e);
void scratch_close(struct scratch *s); /* all zero is a closed one */
/* Removes what was left when the node died. */
void scratch_clean(const char *data);

#endif
