/* Rules that expire mail after a number of days in a mailbox. Each is an attribute (store/attributes.h) of the cluster, a domain or
 * an account: EXPIRY_PREFIX and a mailbox name, with the days in decimal or "never". Any thread. */
#ifndef NODE_ADMIN_EXPIRY_RULES_H
#define NODE_ADMIN_EXPIRY_RULES_H

#include "store/attributes.h"

#include <jansson.h>

#define EXPIRY_PREFIX "expire."
enum { EXPIRY_RULES_MAX = 100 /* of one owner */, EXPIRY_DAYS_MAX = 36500 };

/* As attribute_field.entry_read and value_read: they append the stored form, and return NULL or what is expected. */
const char *expiry_mailbox_read(const char *given, struct buf *out);
const char *expiry_days_read(const json_t *given, struct buf *out);
json_t *expiry_days_write(struct slice stored);

/* The days after which mail in this mailbox expires; 0: never. The account's rule wins over its domain's, and that over the
 * cluster's. A rule for Trash, Junk, Sent, Drafts or Archive also covers the mailbox with that special use, unless the same owner has
 * one for its name. Nothing expires during a legal hold. */
unsigned expiry_days(struct store_view *v, const struct store_account *a, const struct store_mailbox *m);

/* One rule of the account, its domain or the cluster gets this stored value; an empty one removes it. */
struct expiry_change {
    enum attribute_owner_kind owner;
    struct slice mailbox, value;
};
/* The same once the change is made. change may be NULL. */
unsigned expiry_days_after(struct store_view *v, const struct store_account *a, const struct store_mailbox *m,
                           const struct expiry_change *change);

#endif
