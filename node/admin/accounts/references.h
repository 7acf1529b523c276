/* Everything that refers to one account, for `user references` and `user remove`. Any thread but a loop's: it reads all aliases,
 * scripts and attributes. */
#ifndef NODE_ADMIN_REFERENCES_H
#define NODE_ADMIN_REFERENCES_H

#include "node/identity/access/principal.h"
#include "store/store.h"

#include <jansson.h>

/* A new array of {"kind", "name", "detail", "on_removal"}, REFERRERS_MAX at most. docs/guide/aliases.md has the kinds. on_removal is
 * "removed", "emptied" (removed, and it is the last entry) or "stays". The principal gets only what its role could list. */
json_t *references_find(struct store_view *v, const struct principal *p, const struct store_account *account);
json_t *references_find_for_alias(struct store_view *v, const struct principal *p, struct slice alias);
/* The same, but only from settings, the options of lists, and scripts. It does not read all aliases. */
json_t *references_find_in_options(struct store_view *v, const struct principal *p,
                                   const struct store_account *account);
/* Is this an alias postmaster@DOMAIN that loses its last target? Its mail is not rejected then. */
bool reference_empties_postmaster(const json_t *reference);

#endif
