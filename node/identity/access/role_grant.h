/* A role and the domains in which it holds, as stored for a user or in an API token. Any thread.
 *
 * A grant refers to a domain by a random id, which is an attribute of the domain: it moves with a rename, and a domain that is
 * removed and added again does not have it. A user's grant is a cluster attribute named after the account id, which is never
 * reused. */
#ifndef NODE_ADMIN_ROLE_GRANT_H
#define NODE_ADMIN_ROLE_GRANT_H

#include "base/buf.h"
#include "node/identity/access/principal.h"
#include "node/identity/auth/account_role.h"
#include "store/domains.h"

#include <jansson.h>

#define RENAMED_PREFIX "domain-renamed/" /* of the cluster; followed by a domain's id: its recent names */

enum { ROLES_MAX = 10000 };

struct grant_domain {
    uint64_t id; /* 0: the domain has none yet */
    char name[PRINCIPAL_DOMAIN_SIZE];
};
struct grant {
    enum admin_role role;
    bool confined;
    unsigned domain_n;
    struct grant_domain domains[PRINCIPAL_DOMAINS_MAX];
};

/* Sets the role, by name, of a grant that will have domain_n domains. NULL: administrator, or domain-administrator if there are
 * domains. 0, or ERR_INVALID with the reason. */
int grant_init(struct grant *g, const char *role, size_t domain_n, struct err_detail *e);
/* Adds a primary domain by its canonical name, unless the grant has it. */
void grant_add_domain(struct grant *g, struct store_view *v, struct slice name);

void grant_encode(const struct grant *g, struct buf *out);
/* The result has the domains' present names, and lacks those that were removed. False: unreadable. */
bool grant_decode(struct store_view *v, struct slice stored, struct grant *g_r);
/* Sets the role and the domains of p. */
void grant_to_principal(const struct grant *g, struct principal *p);
/* A new array of names, or JSON null if the grant is not confined. */
json_t *grant_domains_json(const struct grant *g);
/* Does the grant hold only in domains in which the principal's role holds? */
bool grant_is_within(const struct grant *g, const struct principal *p);
/* May the principal make or revoke this grant? */
bool grant_is_managed_by(const struct grant *g, const struct principal *p);

/* ---- for proposers ---- */

/* Gives the domain this id, which is not 0, unless it has one by then. */
void domain_id_propose(struct arena *a, struct Merlion__AttributesSet *set, struct slice domain, uint64_t id);
/* Adds the change that must be applied before a domain is renamed, so that grants find it afterwards. False: none is needed. */
bool domain_id_prepare_rename(struct store_view *v, struct arena *a, struct Merlion__AttributesSet *set,
                              struct slice from, struct slice to);

#endif
