/* Receives an account stream (store/account_stream.h). A new account goes through three steps:
 *
 *   "account"       create it hidden, or resume the one that an interrupted transfer has left
 *   other records   load them (store/account_load.h)
 *   "end"           activate it: one command sets password, lock and legal hold, and makes it visible
 *
 * One thread, which may block. */
#ifndef NODE_TRANSFER_TRANSFER_H
#define NODE_TRANSFER_TRANSFER_H

#include "store/account_load.h"

struct account_transfer {
    /* The caller fills it, except for is_new, and zeroes the rest. With account 0, the stream creates the account. */
    struct account_load load;
    struct stream_account head;
    struct arena arena; /* of head */
    char marker[IDENTITY_TEXT_SIZE];
    bool has_begun, activated;
};

/* Returns as account_load_record does. ERR_CONFLICT: the address of a new account is taken. */
int account_transfer_record(struct account_transfer *t, struct stream_record record);
/* A new account that has not been activated stays, for a later transfer or for `mailctl user remove`. */
void account_transfer_close(struct account_transfer *t);

#endif
