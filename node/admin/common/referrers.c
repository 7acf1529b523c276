#include "node/admin/common/referrers.h"

#include "node/admin/access/access_walk.h"
#include "node/admin/admin.h"
#include "store/attributes.h"
#include "store/domains.h"
#include "store/lists.h"
#include "store/sieve.h"

#include <ctype.h>

enum { NOTES_MAX = 20, NESTING_MAX = 10 };

struct search {
    struct store_view *view;
    const struct principal *confined; /* NULL: the whole cluster */
    json_t *found;
    json_t *addresses; /* as a set: the address, and the aliases that were found */
};

/* The set has the spelling in the primary domain. */
static bool is_found(const struct search *s, struct slice address)
{
    struct arena a = {0};
    address = store_address_primary(s->view, &a, address);
    bool found = json_object_getn(s->addresses, (const char *)address.p, address.n) != NULL;
    arena_close(&a);
    return found;
}

static void address_add(struct search *s, struct slice address)
{
    struct arena a = {0};
    address = store_address_primary(s->view, &a, address);
    json_object_setn_new_nocheck(s->addresses, (const char *)address.p, address.n, json_true());
    arena_close(&a);
}

static bool leads_there(const struct search *s, struct slice target)
{
    char lower[ADMIN_ADDRESS_MAX] = "";
    if (target.n == 0 || target.n >= sizeof lower)
        return false;
    for (size_t i = 0; i < target.n; i++)
        lower[i] = (char)tolower(target.p[i]);
    if (is_found(s, slice_make(lower, target.n)))
        return true;
    size_t plus = slice_find(target, '+'), at = slice_find(target, '@');
    if (json_object_getn(s->addresses, lower + at, target.n - at)) /* "@domain" */
        return true;
    if (plus >= at)
        return false;
    memmove(lower + plus, lower + at, target.n - at);
    return is_found(s, slice_make(lower, target.n - (at - plus)));
}

/* False: the list is full. */
static bool found_add(struct search *s, const char *kind, struct slice name)
{
    if (json_array_size(s->found) == REFERRERS_MAX)
        return false;
    json_array_append_new(s->found, json_pack("{s:s, s:o}", "kind", kind, "name", admin_text(name)));
    return true;
}

static bool any_leads_there(const struct search *s, struct slice targets)
{
    while (targets.n) {
        size_t n = slice_find(targets, 0);
        if (leads_there(s, slice_first(targets, n)))
            return true;
        targets = slice_from(targets, n + 1);
    }
    return false;
}

static bool alias_check(void *arg, struct slice address, struct slice targets)
{
    struct search *s = arg;
    if (is_found(s, address) || !any_leads_there(s, targets))
        return true;
    address_add(s, address);
    return found_add(s, "alias", address);
}

static bool forward_check(void *arg, const struct store_sieve *sieve)
{
    struct search *s = arg;
    struct store_forward forward;
    struct store_account a;
    if (!sieve->forward || store_forward_get(s->view, sieve->forward, &forward) ||
        !any_leads_there(s, forward.targets) || store_account_get(s->view, sieve->owner.account, &a))
        return true;
    if (!found_add(s, "forward", a.address))
        return false;
    json_object_set_new(json_array_get(s->found, json_array_size(s->found) - 1), "id", json_integer((json_int_t)a.id));
    return true;
}

static bool owner_check(void *arg, struct attribute_owner owner, struct slice name)
{
    struct search *s = arg;
    struct script_owner user = {.kind = SCRIPT_OWNER_ACCOUNT, .account = owner.account};
    struct store_sieve sieve;
    (void)name;
    return owner.kind != OWNER_ACCOUNT || store_sieve_get(s->view, &user, &sieve) != 0 || forward_check(s, &sieve);
}

static bool domain_check(void *arg, const struct store_domain *d)
{
    return !leads_there(arg, d->catch_all) || found_add(arg, "catch-all", d->name);
}

static void search_run(struct search *s, struct store_view *v)
{
    static const char *const settings[] = {"postmaster", "journal.to"};
    struct slice value;
    for (unsigned level = 0; level < NESTING_MAX; level++) {
        size_t before = json_array_size(s->found);
        if (s->confined)
            access_alias_each(v, s->confined, SLICE_LITERAL(""), alias_check, s);
        else
            store_alias_each(v, slice_make(NULL, 0), alias_check, s);
        if (json_array_size(s->found) == before)
            break;
    }
    if (s->confined) {
        access_domain_each(v, s->confined, SLICE_LITERAL(""), domain_check, s);
        if (store_sieve_in_use(v))
            access_owner_each(v, s->confined, SLICE_LITERAL(""), owner_check, s);
        return;
    }
    store_domain_each(v, slice_make(NULL, 0), domain_check, s);
    store_sieve_each(v, NULL, forward_check, s);
    for (size_t i = 0; i < sizeof settings / sizeof settings[0]; i++)
        if (store_setting_get(v, slice_str(settings[i]), &value) == 0 && leads_there(s, value))
            found_add(s, "setting", slice_str(settings[i]));
}

static bool list_check(void *arg, struct attribute_owner owner)
{
    struct search *s = arg;
    bool named = any_leads_there(s, store_list_senders(s->view, owner.name)) ||
                 any_leads_there(s, store_list_send_as(s->view, owner.name));
    return !named || found_add(s, "alias", owner.name);
}

/* The lists come first, while the set has only the address itself. */
static json_t *find(struct store *store, const struct principal *confined, const char *address, bool with_lists)
{
    char lower[ADMIN_ADDRESS_MAX];
    struct search s = {.confined = confined, .found = json_array(), .addresses = json_object()};
    if (store_view_open(store, &s.view) == 0) {
        address_add(&s, admin_lower(address, lower));
        if (with_lists)
            store_attribute_owner_each(s.view, OWNER_ALIAS, NULL, list_check, &s);
        search_run(&s, s.view);
        store_view_close(&s.view);
    }
    json_decref(s.addresses);
    return s.found;
}

json_t *referrers_find(struct store *store, const struct principal *p, const char *address)
{
    return find(store, access_is_confined(p) ? p : NULL, address, false);
}

json_t *referrers_find_with_lists(struct store *store, const char *address)
{
    return find(store, NULL, address, true);
}

static bool permission_check(void *arg, struct attribute_owner list)
{
    struct search *s = arg;
    if (any_leads_there(s, store_list_senders(s->view, list.name)))
        (void)found_add(s, "list-sender", list.name);
    return !any_leads_there(s, store_list_send_as(s->view, list.name)) || found_add(s, "list-send-as", list.name);
}

json_t *referrers_find_permissions(struct store *store, const struct principal *p, const char *address)
{
    char lower[ADMIN_ADDRESS_MAX];
    struct search s = {.found = json_array(), .addresses = json_object()};
    if (store_view_open(store, &s.view) == 0) {
        address_add(&s, admin_lower(address, lower));
        store_attribute_owner_each(s.view, OWNER_ALIAS, NULL, permission_check, &s);
        store_view_close(&s.view);
    }
    json_decref(s.addresses);
    referrers_confine(store, p, s.found);
    return s.found;
}

void referrers_confine(struct store *store, const struct principal *p, json_t *referrers)
{
    struct store_view *v;
    if (!access_is_confined(p))
        return;
    if (store_view_open(store, &v)) {
        json_array_clear(referrers);
        return;
    }
    for (size_t i = json_array_size(referrers); i-- > 0;) {
        const json_t *referrer = json_array_get(referrers, i);
        if (!access_reaches(v, p, slice_str(json_string_value(json_object_get(referrer, "name")))))
            json_array_remove(referrers, i);
    }
    store_view_close(&v);
}

static const char *subject_of(const char *kind)
{
    static const char *const subjects[][2] = {
        {"catch-all", "catch-all of"},
        {"forward", "forward of"},
        {"script", "Sieve script"},
        {"list-sender", "option --senders of"},
        {"list-send-as", "option --send-as of"},
        {"options", "configuration of"},
    };
    for (size_t i = 0; i < sizeof subjects / sizeof subjects[0]; i++)
        if (strcmp(kind, subjects[i][0]) == 0)
            return subjects[i][1];
    return kind;
}

json_t *referrers_notes(const json_t *referrers, const char *predicate)
{
    json_t *notes = json_array();
    size_t n = json_array_size(referrers);
    for (size_t i = 0; i < n && i < NOTES_MAX; i++) {
        const json_t *r = json_array_get(referrers, i);
        const char *kind = json_string_value(json_object_get(r, "kind"));
        json_array_append_new(notes, json_sprintf("The %s %s %s.", subject_of(kind),
                                                  json_string_value(json_object_get(r, "name")), predicate));
    }
    if (n > NOTES_MAX)
        json_array_append_new(
            notes, json_string("More references exist: see mailctl alias list, domain list and sieve forwards."));
    return notes;
}
