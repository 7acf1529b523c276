/* The networks from which a user may log in, like Dovecot's allow_nets. Any thread.
 *
 * A list is "any", "none", or addresses and networks with spaces between them. The limits of an account or a domain are a line
 * "SCOPE LIST" for each scope that has one. A scope is the name of a login protocol, "web" for web logins, or "all". */
#ifndef NODE_AUTH_NETWORKS_H
#define NODE_AUTH_NETWORKS_H

#include "base/buf.h"
#include "store/attributes.h"

#define NETWORKS_ATTRIBUTE "login-networks" /* of an account or a domain: its limits */
#define NETWORKS_WEB "web"
enum { NETWORKS_MAX = 500 /* in a list */, NETWORK_SCOPES = 8 };

/* "all", the names of login_protocols in their order, "web" and NULL. */
extern const char *const network_scopes[NETWORK_SCOPES + 1];
/* session: session_ops.protocol, or NULL for a web login. */
const char *network_scope_of(const char *session);

/* Appends the list for a text in Dovecot's syntax, or for "any" or "none". False: it is invalid, or longer than NETWORKS_MAX. */
bool networks_parse(struct slice text, struct buf *out);
/* Is each address of `inner` in a network of `outer`? For one client, `inner` is its address. */
bool networks_cover(struct slice outer, struct slice inner);
/* Is any address in both lists? `a` is not "any". */
bool networks_overlap(struct slice a, struct slice b);
/* The list on a scope's own line; empty if there is none. */
struct slice network_limits_line(struct slice limits, const char *scope);

struct network_limits {
    struct slice user, domain;
};
struct network_limits network_limits_of_user(struct store_view *v, const struct store_account *a);
/* Of an account or a domain. */
struct network_limits network_limits_of_owner(struct store_view *v, struct attribute_owner owner);
/* The list that applies to a scope: its own, or that of the protocol that it follows, or that of "all". The user's limits override
 * the domain's. *set_by_r, unless NULL, becomes "user", "domain" or "default". */
struct slice network_limits_find(struct network_limits limits, const char *scope, const char **set_by_r);
/* Do the limits of the account and its domain allow this client? */
bool account_allows_client(struct store_view *v, const struct store_account *a, const char *scope, struct slice client);

#endif
