/* Sibling domains: other domains that take their users from the same directory.
 *
 * A domain's sync creates addresses only in that domain, and only from its own searches. Siblings add two things: an address
 * may lead to the entry's account in a sibling, and that account may be moved here. Only administrators of the cluster can
 * configure a directory, so neither a customer nor a directory can make two domains siblings. */
#include "base/json.h"
#include "base/text.h"
#include "node/identity/directory/sync/internal.h"

static bool is_same(const json_t *a, const json_t *b, const char *key)
{
    return slice_ieq(json_get_slice(a, key), json_get_slice(b, key));
}

/* How many of a's servers b has too. */
static size_t servers_shared(const json_t *a, const json_t *b)
{
    size_t n = 0;
    for (size_t i = 0; i < json_array_size(a); i++) {
        bool found = false;
        for (size_t k = 0; k < json_array_size(b) && !found; k++)
            found = slice_ieq(json_slice_at(a, i), json_slice_at(b, k));
        n += found;
    }
    return n;
}

/* Whoever may create an entry can choose a value such as uid, but none of these. NULL is the preset's. */
static bool is_assigned_by_server(const char *attribute)
{
    return !attribute || words_have("entryUUID objectGUID ipaUniqueID nsUniqueId", slice_str(attribute));
}

static void sibling_consider(struct planner *p, struct slice domain, const json_t *ours, const json_t *theirs)
{
    const json_t *our_map = json_object_get(ours, "map"), *their_map = json_object_get(theirs, "map");
    const json_t *our_servers = json_object_get(ours, "servers"), *their_servers = json_object_get(theirs, "servers");
    size_t shared = servers_shared(our_servers, their_servers);
    if (shared == 0 || !is_same(ours, theirs, "base") || !is_same(ours, theirs, "preset") ||
        !is_same(our_map, their_map, "id") || !is_same(our_map, their_map, "address"))
        return;
    struct sibling sibling = {
        .next = p->first_sibling,
        .domain = arena_str(p->arena, domain),
        .same_servers = shared == json_array_size(our_servers) &&
                        servers_shared(their_servers, our_servers) == json_array_size(their_servers),
        .same_entries = is_same(ours, theirs, "user_filter") && is_same(ours, theirs, "bind_dn") &&
                        is_same(ours, theirs, "client_cert"),
        .unique_ids = is_assigned_by_server(json_get_string(our_map, "id")),
    };
    if (!sibling.same_entries && !sibling.unique_ids)
        return;
    p->first_sibling = arena_alloc(p->arena, sizeof sibling);
    *p->first_sibling = sibling;
    hash_table_put(&p->siblings, slice_str(sibling.domain), p->first_sibling);
}

/* The stored form, because validating it for thousands of domains in every sync would take too long. */
static json_t *config_load(const struct planner *p, struct slice domain)
{
    struct slice stored = attribute_value(p->view, owner_domain(domain), ATTRIBUTE_LDAP);
    return json_parse(stored, 0);
}

struct scan {
    struct planner *planner;
    json_t *ours;
};

static bool domain_scan(void *arg, struct attribute_owner owner)
{
    const struct scan *scan = arg;
    struct planner *p = scan->planner;
    json_auto_t *theirs = slice_eq(owner.name, slice_str(p->options->domain)) ? NULL : config_load(p, owner.name);
    if (theirs)
        sibling_consider(p, owner.name, scan->ours, theirs);
    return true;
}

const struct sibling *planner_siblings(struct planner *p)
{
    if (!p->siblings_loaded) {
        struct scan scan = {p, config_load(p, slice_str(p->options->domain))};
        store_attribute_owner_each(p->view, OWNER_DOMAIN, NULL, domain_scan, &scan);
        json_decref(scan.ours);
        p->siblings_loaded = true;
    }
    return p->first_sibling;
}

const struct sibling *planner_sibling(struct planner *p, struct slice address)
{
    return planner_siblings(p) ? hash_table_get(&p->siblings, address_domain(address)) : NULL;
}

static bool user_load(void *arg, const struct store_account *account)
{
    struct planner *p = arg;
    struct slice id = attribute_value(p->view, owner_account(account->id), ATTRIBUTE_DIRECTORY_ID);
    const struct user *other = hash_table_get(&p->sibling_users, id);
    /* Of two accounts with one id, the one that is in use. */
    if (id.n == 0 || (other && !planner_is_absent(p, other)))
        return true;
    struct user *u = arena_alloc(p->arena, sizeof *u);
    *u = (struct user){.account = *account,
                       .id = arena_str(p->arena, id),
                       .final = arena_str(p->arena, account->address),
                       .sibling = planner_sibling(p, account->address)};
    hash_table_put(&p->sibling_users, slice_str(u->id), u);
    return true;
}

struct user *planner_sibling_user(struct planner *p, const char *id)
{
    for (const struct sibling *s = planner_siblings(p); s && !p->sibling_users_loaded; s = s->next)
        store_account_each(p->view, slice_str(s->domain), slice_str(""), user_load, p);
    p->sibling_users_loaded = true;
    return hash_table_get(&p->sibling_users, slice_str(id));
}
