/* Everything that refers to one account, for `user references` and for the operations that end an account's use. Any thread but a
 * loop's: it reads all aliases, scripts and attributes. */
#ifndef NODE_ADMIN_REFERENCES_H
#define NODE_ADMIN_REFERENCES_H

#include "node/admin/access/principal.h"
#include "store/store.h"

#include <jansson.h>

#define REFERENCE_FIELDS "{kind, name, detail, on_removal}"

/* A new array of REFERENCE_FIELDS, REFERRERS_MAX at most; NULL if there is no such user. docs/guide/users-and-quotas.md has the kinds.
 * on_removal is "removed", "emptied" (removed, and it was the last entry) or "stays". A confined principal gets only what is in
 * its domains. */
json_t *references_find(struct store *s, const struct principal *p, const char *address);

#endif
