/* Account attributes that a node keeps in memory while it serves without a quorum: web logins, used TOTP codes and the like. They
 * hide the stored ones until the quorum returns. There is one set for the process. Any thread. */
#ifndef NODE_RUNTIME_LOCAL_ATTRIBUTES_H
#define NODE_RUNTIME_LOCAL_ATTRIBUTES_H

#include "base/mem.h"
#include "store/store.h"

void local_attributes_open(void);
void local_attributes_close(void); /* forgets all */

/* The local value, in the arena, or else the stored one. Empty if there is neither. */
struct slice local_attribute_get(struct store_view *v, struct arena *a, uint64_t account, const char *name);
/* ERR_CONFLICT: there is a local value other than `before`. ERR_UNAVAILABLE: the set is not open. */
int local_attribute_replace(uint64_t account, const char *name, struct slice before, struct slice after);

#endif
