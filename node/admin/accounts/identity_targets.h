/* The Bcc and Reply-To addresses of a user's JMAP identities. Clients add them to every new message, so they serve a thief as a
 * forward does. Any thread. */
#ifndef NODE_ADMIN_ACCOUNTS_IDENTITY_TARGETS_H
#define NODE_ADMIN_ACCOUNTS_IDENTITY_TARGETS_H

#include "base/mem.h"
#include "store/command.pb-c.h"
#include "store/store.h"

#include <jansson.h>

/* A new array of the first 100 distinct ones. */
json_t *identity_targets_list(struct store_view *v, uint64_t account);
/* The command that removes those of one identity. NULL: there are none. */
Merlion__Command *identity_targets_command(struct store_view *v, struct arena *arena, uint64_t account);

#endif
