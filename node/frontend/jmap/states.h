/* The states that are pushed to clients (RFC 8620 section 7.1), by event streams and push subscriptions. Any thread. */
#ifndef NODE_JMAP_STATES_H
#define NODE_JMAP_STATES_H

#include "store/email.h"

enum { JMAP_PUSHED_TYPES = 8, JMAP_STATE_SIZE = 72 };

const char *jmap_pushed_name(unsigned type);
/* The bit of a type in a set of them; 0 for an unknown name, which never changes. */
unsigned jmap_pushed_bit(struct slice name);
/* In a view as `user`. False: the user does not see this type in that account. */
bool jmap_pushed_state(struct store_view *v, uint64_t user, uint64_t account, unsigned type,
                       char state_r[JMAP_STATE_SIZE]);

/* Of the types that the store keeps no state for: quota.c and vacation.c. */
void jmap_quota_state(struct store_view *v, uint64_t account, char state_r[JMAP_STATE_SIZE]);
void jmap_vacation_state(struct store_view *v, uint64_t account, char state_r[JMAP_STATE_SIZE]);

#endif
