/* The directory: which account a login name means, and which accounts and remote addresses a recipient means. Accounts,
 * aliases and groups are always read from the replicated metadata store. Any thread; results are valid while the view is. */
#ifndef NODE_DIRECTORY_DIRECTORY_H
#define NODE_DIRECTORY_DIRECTORY_H

#include "store/store.h"

/* name: in a buffer of `size` bytes. It is replaced with its canonical spelling, whether or not the account exists: a name without
 * a domain is completed with the setting logins.domain, and a domain alias is replaced with its primary domain. An old
 * address that still logs in (old_login.h) is replaced with the present one. Returns 0 or ERR_NOTFOUND. */
int directory_login_find(struct store_view *v, char *name, size_t size, int64_t now_ms,
                         struct store_account *account_r);

/* Expands a recipient, whose domain may be a U-label, to at most `max` accounts and to the remote addresses in remote_r,
 * which may be NULL. */
enum resolve directory_resolve(struct store_view *v, struct slice address, uint64_t *accounts_r, unsigned max,
                               unsigned *n_r, struct resolve_foreign *remote_r);
/* The same in bounded steps, for large groups. Continue with store_list_go_on and finish with store_list_end. */
struct store_list *directory_list_begin(struct store_view *v, struct slice address, unsigned max,
                                        struct resolve_foreign *remote_r);

/* Is the directory sync of this recipient's domain failing? An unknown address may then be that of a new user. */
bool directory_is_outdated(struct store_view *v, struct slice address);

#endif
