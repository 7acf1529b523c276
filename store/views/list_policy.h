/* What alias expansion (resolve.c) and sender permissions (sender.c) share with the rules of lists (list_policy.c). */
#ifndef STORE_VIEWS_LIST_POLICY_H
#define STORE_VIEWS_LIST_POLICY_H

#include "store/lists.h"
#include "store/views/address.h"

/* In both, `address` is any spelling for which address_find has found an alias. */
bool list_gate_admits(struct list_gate *gate, struct store_view *v, struct arena *a, struct slice address);
/* The addresses whose users may send as the alias, in the form of its targets. */
struct slice list_send_as_targets(struct store_view *v, struct arena *a, struct slice address, struct slice targets);

/* resolve.c. Does a local address lead to the gate's sender, through any aliases? For a pending sender: to any remote address?
 * Catch-alls and the postmaster setting do not count. Uses up gate->lookups. */
bool list_contains_sender(struct store_view *v, struct slice address, struct list_gate *gate);

#endif
