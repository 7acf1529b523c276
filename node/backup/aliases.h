/* What a restore does about the aliases of an account that it has re-created. Blocks. */
#ifndef NODE_BACKUP_ALIASES_H
#define NODE_BACKUP_ALIASES_H

#include "node/backup/scripts.h"

/* The lists that named the account in the backup, and do not now. */
struct lists_left {
    unsigned n;
    char names[400]; /* the first ones, separated by commas */
};

/* Gives the account back its other addresses: the aliases that led only to it, and have had no target since its removal. It does
 * not rejoin lists, because it may have been taken off them on purpose since the backup. `was` is the account in the backup. */
int aliases_restore(const struct scripts_restore *x, const struct store_account *was, uint64_t account,
                    struct lists_left *left);

#endif
