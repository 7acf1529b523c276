/* One sync of one domain: reads the directory, plans, and writes the changes in batches. Blocks; needs a thread of its own. */
#ifndef NODE_DIRECTORY_SYNC_RUN_H
#define NODE_DIRECTORY_SYNC_RUN_H

#include "node/identity/directory/sync/plan.h"
#include "node/core/runtime/services.h"

enum { SYNC_SKIPS_KEPT = 100 };

enum sync_stage { SYNC_WAITING, SYNC_READING, SYNC_WRITING };

struct sync_run {
    /* Set by the caller. */
    struct services *services;
    struct sync_options options; /* but for password; `preview` makes it a dry run */
    const char *actor;           /* for the audit log */
    json_t *rows; /* if not NULL, gets {"action", "object", "detail"} for each change and skipped entry */
    /* Any thread, while it runs. */
    struct ldap_cancel cancel;
    _Atomic enum sync_stage stage;
    _Atomic size_t done, total; /* entries or changes; total is 0 while reading */
    /* Results. */
    struct err_detail error;
    size_t users, groups, ignored, changes, skipped;
    json_t *skips;      /* the first SYNC_SKIPS_KEPT, as sentences; the caller's */
    json_t *notes;      /* sentences about references that new addresses do not inherit; the caller's */
    json_t *held_locks; /* sentences about the users whose locks are held; the caller's */
    bool held;
    struct sync_removals removals, managed;
};

/* Returns 0, also if some entries were skipped or removals are held; or an error, explained in run->error. After ERR_NOTLEADER,
 * ERR_CANCELED and errors of replication, a part of the changes may have been made. After a failed search, the disabled entries that
 * it has returned are locked. */
int sync_run(struct sync_run *run);

/* Text from a directory as a JSON string, with invalid UTF-8 and control characters escaped. */
json_t *sync_text(const char *text);

#endif
