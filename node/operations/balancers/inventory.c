#include "node/operations/balancers/inventory.h"

#include "base/split.h"
#include "io/resolver.h"

#include <stdio.h>

static bool is_known(const json_t *inventory, const char *address)
{
    ELEMENTS_EACH(entry, inventory)
        if (json_object_get(json_at(entry, "balancer", "sources"), address) ||
            json_object_get(json_at(entry, "balancer", "addresses"), address))
            return true;
    return false;
}

/* addresses: of one machine, separated by commas. */
static void separate_add(json_t *inventory, struct slice addresses, json_t *ports, bool is_listed)
{
    json_t *all = json_object();
    while (addresses.n > 0) {
        char text[INET6_ADDRSTRLEN];
        union resolver_address address;
        const struct slice one = split_next(&addresses, ',');
        (void)snprintf(text, sizeof text, "%.*s", (int)one.n, (const char *)one.p);
        if (!resolver_address_parse(text, &address))
            continue;
        resolver_address_text(&address, text); /* as health checks spell it */
        if (!is_known(inventory, text))
            json_object_set_new(all, text, json_pack("{s:s}", "own", text));
    }
    if (json_object_size(all) > 0 && ports)
        json_array_append_new(inventory, json_pack("{s:s, s:b, s:b, s:O, s:{s:O, s:O}}", "name", json_first_key(all),
                                                   "separate", true, "listed", is_listed, "ports", ports, "balancer",
                                                   "sources", all, "addresses", all));
    json_decref(all);
}

/* A monitoring system checks rarely, and usually from an address that the listeners do not trust. */
static void checkers_add(json_t *inventory, const json_t *report, json_t *ports)
{
    KEYS_EACH(address, json_object_get(report, "checkers")) {
        const json_t *checker = json_at(report, "checkers", address);
        const bool is_trusted = json_object_size(json_object_get(checker, "untrusted")) == 0;
        if (json_get_bool(checker, "steady") && (is_trusted || json_get_bool(checker, "frequent")))
            separate_add(inventory, slice_str(address), ports, false);
    }
}

json_t *inventory_make(const json_t *reports, struct slice listed, json_t *remembered)
{
    json_t *inventory = json_array(), *ports = NULL;
    ELEMENTS_EACH(report, reports) {
        if (json_object_get(report, "balancer"))
            json_array_append(inventory, report);
        if (!ports && json_object_size(json_object_get(report, "ports")) > 0)
            ports = json_object_get(report, "ports");
    }
    const bool discovers = json_array_size(inventory) == 0, remembers = discovers && slice_trim(listed).n == 0;
    for (struct slice word; (word = slice_word(&listed)).n > 0;)
        separate_add(inventory, word, ports, true);
    ELEMENTS_EACH(report, reports)
        if (discovers && !json_get_bool(report, "silent"))
            checkers_add(inventory, report, ports);
    KEYS_EACH(address, remembers ? remembered : NULL)
        separate_add(inventory, slice_str(address), ports, false);
    return inventory;
}

const char *inventory_own_address(const json_t *entry, const char *shared, const char *port)
{
    const char *own = json_get_string(json_object_get(json_at(entry, "balancer", "addresses"), shared), "own");
    const char *listener = json_get_text(json_at(entry, "ports", port), "address");
    if (json_get_bool(entry, "silent"))
        return NULL;
    if (own)
        return own;
    const bool is_same_family = !strchr(listener, ':') == !strchr(shared, ':');
    return json_get_bool(entry, "listening") && listener[0] && is_same_family ? listener : NULL;
}

const json_t *inventory_checker(const json_t *entry, const json_t *report)
{
    KEYS_EACH(source, json_at(entry, "balancer", "sources"))
        if (!json_get_bool(report, "silent") && json_get_bool(json_at(report, "checkers", source), "fresh"))
            return json_at(report, "checkers", source);
    return NULL;
}
