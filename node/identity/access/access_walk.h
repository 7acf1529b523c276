/* Walks over what lies in a principal's domains, at a cost that does not depend on the other domains. Any thread. */
#ifndef NODE_ADMIN_ACCESS_WALK_H
#define NODE_ADMIN_ACCESS_WALK_H

#include "node/identity/access/access.h"
#include "store/attributes.h"

/* store_domain_each, limited to the principal's domains and their domain aliases. */
void access_domain_each(struct store_view *v, const struct principal *p, struct slice after,
                        bool (*each)(void *arg, const struct store_domain *d), void *arg);

/* Each of those domains, followed by its users. name: the domain or the address; a walk resumes behind it if it is passed as
 * `after`, which may be any text. each() returns false to stop. */
void access_owner_each(struct store_view *v, const struct principal *p, struct slice after,
                       bool (*each)(void *arg, struct attribute_owner owner, struct slice name), void *arg);

/* store_alias_each, limited to those domains. It stops at the first alias behind each domain. */
void access_alias_each(struct store_view *v, const struct principal *p, struct slice after,
                       bool (*each)(void *arg, struct slice address, struct slice targets), void *arg);

#endif
