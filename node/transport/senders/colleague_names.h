/* Finds the users of a domain by the forms of their names (name_forms.h). Each domain has a hash table, which is built when it is first
 * needed, and again after users have changed. Any thread. */
#ifndef NODE_SENDERS_COLLEAGUE_NAMES_H
#define NODE_SENDERS_COLLEAGUE_NAMES_H

#include "store/store.h"

enum { COLLEAGUE_NAMES_MAX = 100000 }; /* users of a domain, by address; further ones are not found */

struct colleague_names; /* the cache of a node's tables */
struct colleague_names *colleague_names_new(void);
void colleague_names_free(struct colleague_names **names); /* NULL is fine */

/* Sets *account_r to a user whose name is in `shown`, or to 0. Shared mailboxes and leavers do not count. ERR_BUSY: the table is not
 * complete; the call has spent about a millisecond on it, and must be repeated, with any view. */
int colleague_names_find(struct colleague_names *names, struct store_view *v, struct slice domain, struct slice shown,
                         uint64_t *account_r);

#endif
