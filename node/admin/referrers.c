#include "node/admin/referrers.h"

#include "node/admin/forward.h"
#include "node/admin/script_owner.h"

#include <ctype.h>

enum { NOTES_MAX = 20, NESTING_MAX = 10 };

struct search {
    struct store_view *v;
    json_t *found;
    json_t *addresses; /* as a set: the address, and the aliases that were found */
};

static bool is_found(const struct search *s, struct slice address)
{
    return json_object_getn(s->addresses, (const char *)address.p, address.n) != NULL;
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

static bool alias_check(void *arg, struct slice address, struct slice targets)
{
    struct search *s = arg;
    if (is_found(s, address))
        return true;
    while (targets.n) {
        size_t n = slice_find(targets, 0);
        if (leads_there(s, slice_first(targets, n))) {
            json_object_setn_new_nocheck(s->addresses, (const char *)address.p, address.n, json_true());
            return found_add(s, "alias", address);
        }
        targets = slice_from(targets, n + 1);
    }
    return true;
}

static bool domain_check(void *arg, const struct store_domain *d)
{
    return !leads_there(arg, d->catch_all) || found_add(arg, "catch-all", d->name);
}

static bool forward_check(void *arg, const struct store_sieve *sieve)
{
    struct search *s = arg;
    struct store_forward forward;
    if (!sieve->forward || store_forward_get(s->v, sieve->forward, &forward) != 0)
        return true;
    while (forward.targets.n > 0)
        if (leads_there(s, slice_str(forward_target_next(&forward.targets))))
            return found_add(s, "forward", script_owner_name(s->v, &sieve->owner));
    return true;
}

static void search_run(struct search *s, struct store_view *v)
{
    static const char *const settings[] = {"postmaster", "journal.to"};
    struct slice value;
    for (unsigned level = 0; level < NESTING_MAX; level++) {
        size_t before = json_array_size(s->found);
        store_alias_each(v, slice_make(NULL, 0), alias_check, s);
        if (json_array_size(s->found) == before)
            break;
    }
    store_domain_each(v, slice_make(NULL, 0), domain_check, s);
    s->v = v;
    store_sieve_each(v, NULL, forward_check, s);
    for (size_t i = 0; i < sizeof settings / sizeof settings[0]; i++)
        if (store_setting_get(v, slice_str(settings[i]), &value) == 0 && leads_there(s, value))
            found_add(s, "setting", slice_str(settings[i]));
}

json_t *referrers_find(struct store *store, const char *address)
{
    char lower[ADMIN_ADDRESS_MAX];
    struct search s = {.found = json_array(), .addresses = json_object()};
    struct store_view *v;
    admin_lower(address, lower);
    json_object_set_new_nocheck(s.addresses, lower, json_true());
    if (store_view_open(store, &v) == 0) {
        search_run(&s, v);
        store_view_close(&v);
    }
    json_decref(s.addresses);
    return s.found;
}

json_t *referrers_notes(const json_t *referrers, const char *predicate)
{
    json_t *notes = json_array();
    size_t n = json_array_size(referrers);
    for (size_t i = 0; i < n && i < NOTES_MAX; i++) {
        const json_t *r = json_array_get(referrers, i);
        const char *kind = json_string_value(json_object_get(r, "kind"));
        bool has_owner = strcmp(kind, "catch-all") == 0 || strcmp(kind, "forward") == 0;
        json_array_append_new(notes, json_sprintf("The %s%s %s %s.", kind, has_owner ? " of" : "",
                                                  json_string_value(json_object_get(r, "name")), predicate));
    }
    if (n > NOTES_MAX)
        json_array_append_new(
            notes, json_string("More references exist: see mailctl alias list, domain list and sieve forwards."));
    return notes;
}
