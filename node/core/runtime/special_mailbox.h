/* Finds an account's mailbox by its special use (RFC 6154). Any thread, in a view. Names are allocated in the arena. */
#ifndef NODE_RUNTIME_SPECIAL_MAILBOX_H
#define NODE_RUNTIME_SPECIAL_MAILBOX_H

#include "base/mem.h"
#include "protocol/backend.h"
#include "store/store.h"

/* NULL: the account has none. */
char *special_mailbox_find(struct store_view *v, struct arena *a, uint64_t account, enum special_use use);
/* The same, or else the name with which a delivery creates it. Empty for INBOX. v may be NULL. */
char *special_mailbox_name(struct store_view *v, struct arena *a, uint64_t account, enum special_use use);

#endif
