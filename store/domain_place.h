/* Whether a domain is in this cluster, in a paired one, or outside. Any thread, within one view.
 *
 * A paired domain has no users or settings here. But it is not a stranger's: mail in its name needs a login, and mail for it
 * does not leave the installation. */
#ifndef STORE_DOMAIN_PLACE_H
#define STORE_DOMAIN_PLACE_H

#include "store/store.h"

enum domain_place { DOMAIN_OUTSIDE, DOMAIN_HERE, DOMAIN_PAIRED };

/* name: a domain or domain alias, as A-labels in any case. store/pair_route.h tells which cluster has a paired one. */
enum domain_place store_domain_place(struct store_view *v, struct slice name);

#endif
