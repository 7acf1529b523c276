/* `maild restore`: a new cluster's first node out of a backup, in a data folder that has no cluster. Returns an exit code. */
#ifndef NODE_OFFLINE_RESTORE_H
#define NODE_OFFLINE_RESTORE_H

#include "node/core/config/config.h"
#include "node/transfer/offline/restore_source.h"

enum {
    RESTORE_DONE = 0,
    RESTORE_FAILED = 1,
    RESTORE_USAGE = 2,
    /* The node can start after these two. */
    RESTORE_INCOMPLETE = 3, /* mail or secrets are lost */
    RESTORE_TAMPERED = 4,   /* the point is whole, but whoever deleted or overwrote objects may also have written it */
};

/* Becomes the owner of the data directory once it has read the keys. */
int restore_command(const struct config *c, const struct restore_options *o);
/* One was cut short there: the folder has no whole cluster. */
bool restore_is_unfinished(const char *data);

#endif
