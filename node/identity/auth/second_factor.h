/* Of whom a second factor is required, and what that means for a login. Any thread.
 *
 * The policy of the cluster or of the user's own domain can require one of all users; a domain cannot lift the cluster's. From
 * STORE_FORMAT_SAFE_DEFAULTS on, two more rules apply, which nothing lifts:
 *
 *   - The password of a user who has a second factor opens nothing by itself.
 *   - A web login needs a second factor to carry a role. The role holder's other logins are not affected.
 *
 * In earlier formats, a policy can also name single roles. */
#ifndef NODE_AUTH_SECOND_FACTOR_H
#define NODE_AUTH_SECOND_FACTOR_H

#include "node/identity/auth/web_login.h"
#include "protocol/admin/role.h"

/* Of the cluster or a domain: "all", or names of roles separated by spaces. */
#define SECOND_FACTOR_ATTRIBUTE "totp-required"

/* A requirement is a set of 1 << role. ROLE_USER is in it only together with all other roles. */
enum { SECOND_FACTOR_ALL = (1 << ROLE_COUNT) - (1 << ROLE_USER) };

/* "all", or a role other than "user". 0: neither. */
unsigned second_factor_word_parse(struct slice word);
/* Whom a stored policy covers in the active format. A word that this release does not know counts as "all". */
unsigned second_factor_roles_parse(struct store_view *v, struct slice words);
/* Appends the stored form; nothing for the empty set. */
void second_factor_roles_format(unsigned roles, struct buf *out);
/* What the cluster or a domain itself requires. */
unsigned second_factor_roles_of(struct store_view *v, struct attribute_owner owner);

/* The roles that need one whatever the policy says. */
unsigned second_factor_roles_always(struct store_view *v);

/* These use only the id and the address of the account. */
bool second_factor_required_by_policy(struct store_view *v, const struct store_account *a);
/* By a policy, or in order to use the account's role. */
bool second_factor_required(struct store_view *v, const struct store_account *a);
/* Must this login have one? Only login->privileged counts. */
bool second_factor_required_of_login(struct store_view *v, const struct store_account *a,
                                     const struct web_login *login);
/* Is the password alone refused, because the user has a second factor or a policy requires one? */
bool second_factor_guards_password(struct store_view *v, const struct store_account *a);
/* A second factor that cannot be read counts as one. An unconfirmed enrollment does not. */
bool second_factor_enrolled(struct store_view *v, uint64_t account);

enum second_factor_verdict {
    SECOND_FACTOR_SATISFIED, /* none is required, the login has presented it, or an OpenID provider vouches for the login */
    SECOND_FACTOR_ENROLL,   /* the user has none yet: the login may only set one up */
    SECOND_FACTOR_UNPROVEN, /* the user has one that this login never presented: it must be refused */
};
enum second_factor_verdict second_factor_of_login(struct store_view *v, uint64_t account,
                                                  const struct web_login *login);

#endif
