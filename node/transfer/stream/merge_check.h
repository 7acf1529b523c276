/* Counts the mail of a diverged copy that its owner still lacks after a merge, and that a purge would therefore destroy. Any thread. */
#ifndef NODE_TRANSFER_MERGE_CHECK_H
#define NODE_TRANSFER_MERGE_CHECK_H

#include "store/store.h"

struct unmerged {
    uint64_t messages;
    int64_t newest_ms; /* when the last of these was saved */
    uint64_t held;     /* deleted messages of users who are on legal hold in either cluster */
};

/* Adds one account to *total. The owner has a message if it is in any of the account's mailboxes, or in its retained mail. */
void merge_check(struct store_view *copy, const struct store_account *in_copy, struct store_view *owner,
                 const struct store_account *at_owner, struct unmerged *total);

#endif
