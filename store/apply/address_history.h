/* Records the history of store/address_history.h, from its format on. Applier thread, inside a batch. */
#ifndef STORE_APPLY_ADDRESS_HISTORY_H
#define STORE_APPLY_ADDRESS_HISTORY_H

#include "store/address_history.h"

/* Call before the address ceases to lead where it does now. */
void address_history_end(struct store *s, struct slice address);
/* Call before an alias with one target becomes a list that includes it. */
void address_history_share(struct store *s, struct slice address);
/* Call before the name of a domain or domain alias is dropped. */
void address_history_name_end(struct store *s, struct slice domain);
/* Records a struct freed_name. successor: empty if the owner is gone. */
void address_history_free(struct store *s, struct slice name, struct slice successor);
void address_history_rename(struct store *s, struct slice from_domain, struct slice to_domain);

#endif
