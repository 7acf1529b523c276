/* Domain aliases and the renaming of domains. Any thread; slices are valid until the view closes. Names are canonical.
 *
 * A domain alias is a local domain without users, aliases, catch-all, scripts or attributes of its own: those of its primary
 * domain apply. A primary domain is never an alias. Every lookup by address accepts both spellings.
 *
 * DomainRename makes the new name the primary domain and the old name its alias at once. Upkeep then moves the addresses and
 * rewrites the references to them. Until a user has been moved, store_account.address has the old name, and the user is listed
 * under it. One domain is renamed at a time. */
#ifndef STORE_DOMAINS_H
#define STORE_DOMAINS_H

#include "store/store.h"

enum {
    STORE_FORMAT_RENAME = 3,
    STORE_FORMAT_TENURE = 4, /* store_domain_since_ms, and the rule below */
};
/* An attribute of a domain to which a role or a token has been confined (node/identity/access/role_grant.h). Its aliases, catch-all and
 * forwards do not follow the rename of another domain's user, because its staff would learn the new address. */
#define DOMAIN_ID_ATTRIBUTE "domain-id"
enum {
    DOMAIN_ALIASES_MAX = 100,    /* of one domain */
    RENAME_REFERRERS_MAX = 1000, /* UserRename.aliases and .catch_alls together */
};

/* The domain that `name` is an alias of; otherwise `name` itself. One lookup. */
struct slice store_domain_primary(struct store_view *v, struct slice name);
bool store_domain_is_alias(struct store_view *v, struct slice name);
/* The same local part in the primary domain: `address` itself, or a string in the arena. */
struct slice store_address_primary(struct store_view *v, struct arena *a, struct slice address);
/* The aliases of a domain, separated by spaces. */
struct slice store_domain_aliases(struct store_view *v, struct slice name);
/* The state time at which a domain or domain alias got this name. 0: it is not recorded. */
int64_t store_domain_since_ms(struct store_view *v, struct slice name);

/* In this order. The numbers are stored. */
enum rename_phase { RENAME_ADDRESSES = 1, RENAME_TARGETS, RENAME_CATCH_ALLS, RENAME_FORWARDS };
struct store_domain_rename {
    struct slice from, to;
    bool no_alias; /* the old name is removed at the end */
    enum rename_phase phase;
    uint64_t moved;      /* users and aliases */
    struct slice cursor; /* the key at which the phase continues */
};
/* False: no domain is being renamed. */
bool store_domain_rename_get(struct store_view *v, struct store_domain_rename *r_r);

#endif
