#include "node/identity/access/access_walk.h"

#include "base/order.h"
#include "store/domains.h"

#include <stdlib.h>

enum { NAMES_MAX = PRINCIPAL_DOMAINS_MAX * (1 + DOMAIN_ALIASES_MAX) };

/* Returns how many there are, in the order of the store. */
static size_t names_collect(struct store_view *v, const struct principal *p, struct slice names[NAMES_MAX])
{
    size_t n = 0;
    for (unsigned i = 0; p->role > ROLE_USER && i < p->domain_n; i++) {
        struct slice rest = store_domain_aliases(v, slice_str(p->domains[i]));
        for (struct slice name = slice_str(p->domains[i]); name.n > 0 && n < NAMES_MAX; name = slice_word(&rest))
            names[n++] = name;
    }
    qsort(names, n, sizeof *names, order_slice);
    return n;
}

void access_domain_each(struct store_view *v, const struct principal *p, struct slice after,
                        bool (*each)(void *arg, const struct store_domain *d), void *arg)
{
    struct store_domain d;
    if (!access_is_confined(p)) {
        store_domain_each(v, after, each, arg);
        return;
    }
    struct slice *names = mem_alloc(NAMES_MAX * sizeof *names);
    for (size_t i = 0, n = names_collect(v, p, names); i < n; i++)
        if (slice_cmp(names[i], after) > 0 && store_domain_find(v, names[i], &d) == 0 && !each(arg, &d))
            break;
    mem_free(names);
}

/* A walk over addresses, domain by domain. */
struct walk {
    struct store_view *view;
    struct slice after, after_domain;
    struct slice domain; /* the present one */
    bool stopped;
    bool (*owner)(void *arg, struct attribute_owner owner, struct slice name);
    bool (*alias)(void *arg, struct slice address, struct slice targets);
    void *arg;
};

static struct walk walk_begin(struct store_view *v, struct slice after, void *arg)
{
    size_t at = slice_find(after, '@');
    return (struct walk){
        .view = v, .after = after, .after_domain = at < after.n ? slice_from(after, at + 1) : after, .arg = arg};
}

static bool account_visit(void *arg, const struct store_account *a)
{
    struct walk *w = arg;
    w->stopped = !w->owner(w->arg, owner_account(a->id), a->address);
    return !w->stopped;
}

static bool owners_visit(void *arg, const struct store_domain *d)
{
    struct walk *w = arg;
    int order = slice_cmp(d->name, w->after_domain);
    if (order > 0 && !store_domain_is_alias(w->view, d->name))
        w->stopped = !w->owner(w->arg, owner_domain(d->name), d->name);
    if (order >= 0 && !w->stopped)
        store_account_each(w->view, d->name, order == 0 ? w->after : SLICE_LITERAL(""), account_visit, w);
    return !w->stopped;
}

void access_owner_each(struct store_view *v, const struct principal *p, struct slice after,
                       bool (*each)(void *arg, struct attribute_owner owner, struct slice name), void *arg)
{
    struct walk w = walk_begin(v, after, arg);
    w.owner = each;
    access_domain_each(v, p, SLICE_LITERAL(""), owners_visit, &w);
}

static bool alias_visit(void *arg, struct slice address, struct slice targets)
{
    struct walk *w = arg;
    if (!slice_eq(slice_from(address, slice_find(address, '@') + 1), w->domain))
        return false;
    w->stopped = !w->alias(w->arg, address, targets);
    return !w->stopped;
}

static bool aliases_visit(void *arg, const struct store_domain *d)
{
    struct walk *w = arg;
    struct store_domain_rename rename;
    char start[1 + PRINCIPAL_DOMAIN_SIZE];
    int order = slice_cmp(d->name, w->after_domain);
    bool has_addresses = !store_domain_is_alias(w->view, d->name) ||
                         (store_domain_rename_get(w->view, &rename) && slice_eq(rename.from, d->name));
    if (order < 0 || !has_addresses)
        return true;
    snprintf(start, sizeof start, "@%.*s", (int)d->name.n, (const char *)d->name.p);
    bool resumes = order == 0 && w->after.n > w->after_domain.n;
    w->domain = d->name;
    store_alias_each(w->view, resumes ? w->after : slice_str(start), alias_visit, w);
    return !w->stopped;
}

void access_alias_each(struct store_view *v, const struct principal *p, struct slice after,
                       bool (*each)(void *arg, struct slice address, struct slice targets), void *arg)
{
    struct walk w = walk_begin(v, after, arg);
    w.alias = each;
    if (access_is_confined(p))
        access_domain_each(v, p, SLICE_LITERAL(""), aliases_visit, &w);
    else
        store_alias_each(v, after, each, arg);
}
