#include "node/transport/senders/spoofing.h"

#include "store/attribute_value.h"
#include "store/domain_place.h"
#include "store/pair_route.h"
#include "store/safe_defaults.h"

const char *const spoofing_action_names[SPOOFING_ACTIONS] = {"off", "junk", "reject"};

enum spoofing_action spoofing_action_parse(struct slice name)
{
    enum spoofing_action action = SPOOFING_OFF;
    while (action < SPOOFING_ACTIONS && !slice_eq(name, slice_str(spoofing_action_names[action])))
        action++;
    return action;
}

static struct slice parent_of(struct slice name)
{
    return slice_from(name, slice_find(name, '.') + 1);
}

struct slice spoofing_domain_find(struct store_view *v, struct slice name)
{
    while (name.n > 0 && store_domain_place(v, name) != DOMAIN_HERE)
        name = parent_of(name);
    return name;
}

struct slice spoofing_paired_domain_find(struct store_view *v, struct slice name, uint64_t *cluster_r)
{
    while (name.n > 0 && pair_route_find(v, name).place == PAIR_UNKNOWN)
        name = parent_of(name);
    *cluster_r = pair_route_find(v, name).cluster;
    return name;
}

static struct slice value_of(struct store_view *v, struct slice domain, const char *attribute)
{
    return attribute_value(v, domain.n > 0 ? owner_domain(domain) : owner_cluster(), attribute);
}

enum spoofing_action spoofing_action_chosen(struct store_view *v, struct slice domain)
{
    for (;; domain = parent_of(domain)) {
        enum spoofing_action action = spoofing_action_parse(value_of(v, domain, SPOOFING_ATTRIBUTE));
        if (action != SPOOFING_ACTIONS || domain.n == 0)
            return action;
    }
}

enum spoofing_action spoofing_action_find(struct store_view *v, struct slice domain)
{
    const enum spoofing_action action = spoofing_action_chosen(v, domain);
    if (action != SPOOFING_ACTIONS)
        return action;
    return store_view_format(v) >= STORE_FORMAT_SAFE_DEFAULTS ? SPOOFING_JUNK : SPOOFING_OFF;
}

bool spoofing_is_excepted(struct store_view *v, struct slice domain, bool (*matches)(void *arg, struct slice pattern),
                          void *arg)
{
    for (;; domain = parent_of(domain)) {
        struct slice rest = value_of(v, domain, SPOOFING_EXCEPT_ATTRIBUTE);
        for (struct slice pattern = slice_word(&rest); pattern.n > 0; pattern = slice_word(&rest))
            if (matches(arg, pattern))
                return true;
        if (domain.n == 0)
            return false;
    }
}
