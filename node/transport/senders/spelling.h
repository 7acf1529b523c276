/* Sender entries are stored as they were typed, and match an address in either Unicode normal form. Any thread. */
#ifndef NODE_SENDERS_SPELLING_H
#define NODE_SENDERS_SPELLING_H

#include "store/attributes.h"

/* Replaces the attribute name of an entry with the spelling under which the owner has it, if there is one. */
void sender_entry_respell(struct store_view *v, struct attribute_owner owner, struct buf *name);
/* store_attribute_get for any spelling of the name. */
int sender_entry_get(struct store_view *v, struct attribute_owner owner, struct slice name, struct slice *value_r);

#endif
