#include "store/postmaster.h"

#include "store/domain_limits.h"
#include "store/domains.h"
#include "store/grants.h"
#include "store/tables/text.h"

constexpr unsigned FIRST_USERS_MAX = 4000;

enum rank : uint8_t { RANK_HAS_ROOM, RANK_FULL, RANK_LOCKED, RANK_NOBODY };

struct choice {
    struct store_view *view;
    const char *role;
    struct slice domain_id; /* empty for a role that is not confined */
    bool skips_customers;
    uint64_t id;
    enum rank rank;
    unsigned seen;
};

static void consider(struct choice *c, const struct store_account *a)
{
    const enum rank rank = !account_logs_in(a->state) ? RANK_LOCKED : store_account_full(a) ? RANK_FULL : RANK_HAS_ROOM;
    if (rank < c->rank) {
        c->rank = rank;
        c->id = a->id;
    }
}

static bool grant_see(void *arg, struct slice name, struct slice grant)
{
    struct choice *c = arg;
    struct store_account a;
    const struct grant_scope scope = grant_scope_of(grant, c->domain_id);
    if (slice_eq(scope.role, slice_str(c->role)) && (scope.has_domain || c->domain_id.n == 0) &&
        store_account_get(c->view, role_key_account(name), &a) == 0 && account_logs_in(a.state))
        consider(c, &a);
    return c->rank != RANK_HAS_ROOM;
}

static uint64_t role_holder(struct store_view *v, const char *role, struct slice domain_id)
{
    struct choice c = {.view = v, .role = role, .domain_id = domain_id, .rank = RANK_NOBODY};
    store_attribute_each(v, owner_cluster(), SLICE_LITERAL(ROLE_PREFIX), SLICE_LITERAL(""), grant_see, &c);
    return c.id;
}

uint64_t store_postmaster_administrator(struct store_view *v, struct slice domain)
{
    struct slice domain_id;
    uint64_t id = 0;
    if (domain.n > 0 &&
        store_attribute_get(v, owner_domain(domain), SLICE_LITERAL(DOMAIN_ID_ATTRIBUTE), &domain_id) == 0)
        id = role_holder(v, "domain-administrator", domain_id);
    return id ? id : role_holder(v, "administrator", SLICE_LITERAL(""));
}

static bool user_see(void *arg, const struct store_account *a)
{
    struct choice *c = arg;
    if (!c->skips_customers || !store_domain_is_hosted(c->view, address_domain(a->address)))
        consider(c, a);
    return c->rank != RANK_HAS_ROOM && ++c->seen < FIRST_USERS_MAX;
}

uint64_t store_postmaster_first_user(struct store_view *v, struct slice domain)
{
    struct choice c = {.view = v, .skips_customers = domain.n == 0, .rank = RANK_NOBODY};
    store_account_each(v, domain, SLICE_LITERAL(""), user_see, &c);
    return c.id;
}

struct survey {
    struct store_view *view;
    unsigned domains_left;
    bool has_domains;
    void (*each)(void *arg, struct slice address);
    void *arg;
};

static bool domain_see(void *arg, const struct store_domain *d)
{
    struct survey *s = arg;
    s->has_domains = true;
    if (slice_eq(store_domain_primary(s->view, d->name), d->name) && store_postmaster_is_missing(s->view, d->name)) {
        AUTO_BUF address = {};
        buf_append_str(&address, "postmaster@");
        buf_append_slice(&address, d->name);
        s->each(s->arg, buf_slice(&address));
    }
    return --s->domains_left > 0;
}

void store_postmasters_missing(struct store_view *v, unsigned domains_max,
                               void (*each)(void *arg, struct slice address), void *arg)
{
    struct survey s = {.view = v, .domains_left = domains_max, .each = each, .arg = arg};
    if (!store_postmaster_is_missing(v, SLICE_LITERAL(""))) /* the cluster's postmaster serves every domain */
        return;
    store_domain_each(v, SLICE_LITERAL(""), domain_see, &s);
    if (s.has_domains)
        each(arg, SLICE_LITERAL("postmaster"));
}
