#include "node/transport/outbound/queue/plan/sender_route.h"

#include "store/domains.h"

const struct route *route_of_sender(const struct routes *r, struct store_view *v, struct slice domain)
{
    if (!route_any_has_sender(r) || domain.n == 0)
        return NULL;
    const struct slice primary = store_domain_primary(v, domain);
    const struct route *found = route_find_sender(r, domain);
    if (!found)
        found = route_find_sender(r, primary);
    for (struct slice aliases = store_domain_aliases(v, primary); !found && aliases.n > 0;)
        found = route_find_sender(r, slice_word(&aliases)); /* its name before a rename */
    return found;
}

int sender_route_domains_check(struct slice setting, bool (*is_local)(void *arg, struct slice domain), void *arg,
                               struct err_detail *e)
{
    AUTO_ROUTES routes = nullptr;
    int rc = routes_new(setting, slice_str(""), slice_str(""), &routes, e);
    for (size_t at; rc == 0 && (at = slice_find(setting, '@')) < setting.n;) {
        size_t n = 0;
        setting = slice_from(setting, at + 1);
        while (n < setting.n && !strchr(" \t\r\n;@", setting.p[n]))
            n++;
        const struct route *found = route_find_sender(routes, slice_first(setting, n));
        if (found && !is_local(arg, slice_str(found->pattern + 1)))
            rc = err_set(e, ERR_INVALID, "queue.routes: %s is not a local domain: correct it, or add the domain first",
                         found->pattern);
    }
    return rc;
}

int sender_route_removal_check(struct slice setting, struct slice domain, struct err_detail *e)
{
    AUTO_ROUTES routes = nullptr;
    if (routes_new(setting, slice_str(""), slice_str(""), &routes, e) != 0)
        return 0; /* no route of an invalid setting is used */
    const struct route *found = route_find_sender(routes, domain);
    return found ? err_set(e, ERR_CONFLICT, "the setting queue.routes has the route %s: remove or rename it first",
                           found->pattern)
                 : 0;
}
