/* The list of the messages that a restore or a drill could not read, as a CSV file in the data directory. One thread. */
#ifndef NODE_BACKUP_LOSSES_H
#define NODE_BACKUP_LOSSES_H

#include "store/store.h"

#include <limits.h>
#include <stdio.h>

#define LOSSES_OF_RESTORE "restore-losses.csv"
#define LOSSES_OF_DRILL "drill-losses.csv"

struct losses {
    char path[PATH_MAX];
    uint64_t messages;
    struct err_detail summary; /* after losses_end, for people: whose mail it is and where the list is. Empty: none */

    FILE *file;
    int error; /* errno */
    struct buf user, users;
    uint64_t user_messages, user_n;
};
/* Removes the previous list. The file is created with the first loss. */
void losses_begin(struct losses *l, const char *data, const char *name);
/* One message, with the view of the restore point. Those of a user must come together. */
void losses_add(struct losses *l, struct store_view *v, struct slice user, struct slice mailbox,
                const struct store_message *m);
/* All stored, deleted and queued messages that have one of these bodies. email_ids: u64 each, ascending. */
void losses_add_bodies(struct losses *l, struct store_view *v, struct slice email_ids);
void losses_end(struct losses *l);

#endif
