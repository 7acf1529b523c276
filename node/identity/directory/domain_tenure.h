/* Since when a domain name has belonged to its present owner. Trace records, audit records and queued mail refer to domains by name,
 * so those from before that time may be another customer's. Any thread.
 *
 * Each name has its own time: that of the command that added it as a domain or a domain alias, or gave it to a domain by a rename.
 * A name that stays with its domain through a rename keeps its time. */
#ifndef NODE_DIRECTORY_DOMAIN_TENURE_H
#define NODE_DIRECTORY_DOMAIN_TENURE_H

#include "store/store.h"

/* State time in milliseconds, for a domain or an address in any letter case and either form of an international name. 0 if the name
 * is not local, and in 1970 if it was added before format 4. */
int64_t domain_tenure_start_ms(struct store_view *v, struct slice address_or_domain);
/* Is a record of that time the present owner's? stored_ms: when this cluster stored it, which is later if a move has brought it. */
bool domain_tenure_covers(struct store_view *v, struct slice address_or_domain, int64_t time_ms, int64_t stored_ms);

#endif
