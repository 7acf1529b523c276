/* Text search of the configuration for an address or a domain that has been renamed or removed. Any thread but a loop's: it reads
 * all aliases, scripts and attributes. */
#ifndef NODE_ADMIN_MENTIONS_H
#define NODE_ADMIN_MENTIONS_H

#include "node/identity/access/principal.h"
#include "store/store.h"

#include <jansson.h>

/* Appends {"kind", "name"} as referrers_find does, without duplicates and up to REFERRERS_MAX in all. The kinds are "setting",
 * "script" and "options" (attributes, by their owner); for a domain also "alias", "catch-all" and "forward". */
void mentions_find(struct store *s, const char *name, json_t *found);
/* A new array of what referrers_find and mentions_find have in the principal's domains. */
json_t *mentions_find_with_referrers(struct store *store, const struct principal *p, const char *address);
/* Does the text have this address or domain, in any letter case, and not as a part of a longer one? A host name in the domain
 * counts. Pure. */
bool mentions_in(struct slice text, struct slice name);

#endif
