#include "node/admin/elsewhere.h"

#include "base/json.h"
#include "node/pairing/routes.h"

static bool argument_hint(struct store_view *v, const char *value, struct err_detail *hint_r)
{
    char domain[ADMIN_ADDRESS_MAX];
    struct pair_peer peer;
    const char *at = strrchr(value, '@');
    const struct pair_route route = pair_route_find(v, admin_lower(at ? at + 1 : value, domain));
    if (route.place != PAIR_REMOTE || pair_peer_get(v, route.cluster, &peer))
        return false;
    (void)err_set(hint_r, ERR_NOTFOUND, "the domain %s is in the paired cluster %s: run the command there", domain,
                  peer.name);
    return true;
}

bool admin_elsewhere_hint(const struct admin_call *c, struct err_detail *hint_r)
{
    AUTO_VIEW v = nullptr;
    const struct admin_arg *args = c->request.verb->args;
    bool is_found = false;
    if (c->principal.role != ROLE_ADMINISTRATOR || !pair_any(c->host->services) || !admin_is_member(c->host) ||
        store_view_open(c->host->services->store, &v))
        return false;
    for (const struct admin_arg *a = args; a < args + ADMIN_ARGS_MAX && a->name && !is_found; a++) {
        const char *value = a->idn ? json_get_string(c->request.args, a->name) : NULL;
        is_found = value && argument_hint(v, value, hint_r);
    }
    return is_found;
}
