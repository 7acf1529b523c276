#include "node/identity/references/referrers.h"

#include "base/json.h"
#include "node/identity/access/access.h"
#include "protocol/admin/text.h"
#include "node/identity/references/places.h"
#include "node/identity/directory/dormant_notes.h"
#include "store/domains.h"
#include "store/subaddress.h"

#include <stdio.h>

enum { NOTES_MAX = 20, NESTING_MAX = 10, TARGETS_BYTES_MAX = 1000 };

struct search {
    struct store_view *view;
    const struct principal *p; /* NULL: the whole cluster */
    json_t *found;
    json_t *addresses;   /* as a set: the address, and the aliases that were found */
    struct slice domain; /* "@domain" if the search is for all its addresses */
};

/* The set has the spelling in the primary domain. */
static bool is_found(const struct search *s, struct slice address)
{
    AUTO_ARENA a = {};
    address = store_address_primary(s->view, &a, address);
    return json_object_getn(s->addresses, (const char *)address.p, address.n) != NULL;
}

static void address_add(struct search *s, struct slice address)
{
    AUTO_ARENA a = {};
    address = store_address_primary(s->view, &a, address);
    json_object_setn_new_nocheck(s->addresses, (const char *)address.p, address.n, json_true());
}

static bool leads_there(const struct search *s, struct slice target)
{
    char lower[ADMIN_ADDRESS_MAX] = "";
    if (target.n == 0 || target.n >= sizeof lower)
        return false;
    slice_lower(lower, target);
    size_t at = slice_find(target, '@');
    if (json_object_getn(s->addresses, lower + at, target.n - at)) /* "@domain" */
        return true;
    uint8_t base[SUBADDRESS_MAX];
    const size_t owner_n = store_address_owner(s->view, target, base).n;
    target = slice_make(lower, target.n);
    for (; target.n > 0 && target.n >= owner_n; target = store_address_strip(s->view, target, base))
        if (is_found(s, target))
            return true;
    return false;
}

static bool any_leads_there(const struct search *s, const struct place_value *value)
{
    for (struct slice rest = value->text; rest.n > 0;)
        if (leads_there(s, place_entry_next(value->place->syntax, &rest, NULL)))
            return true;
    return false;
}

/* The value's entries in the domain, separated by commas. */
static json_t *targets_text(const struct search *s, const struct place_value *value)
{
    AUTO_BUF text = {};
    for (struct slice rest = value->text; rest.n > 0 && buf_len(&text) < TARGETS_BYTES_MAX;) {
        const struct slice entry = place_entry_next(value->place->syntax, &rest, nullptr);
        if (slice_ieq(slice_from(entry, slice_find(entry, '@')), s->domain))
            buf_printf(&text, "%s%.*s", buf_len(&text) ? ", " : "", (int)entry.n, (const char *)entry.p);
    }
    if (buf_len(&text) >= TARGETS_BYTES_MAX)
        buf_append_str(&text, ", ...");
    return admin_text(buf_slice(&text));
}

static bool value_check(void *arg, const struct place_value *value)
{
    struct search *s = arg;
    bool is_alias = value->place->storage == PLACE_TARGETS;
    if (json_array_size(s->found) == REFERRERS_MAX)
        return false;
    if ((is_alias && is_found(s, value->owner)) || !any_leads_there(s, value))
        return true;
    if (is_alias)
        address_add(s, value->owner);
    json_t *referrer = json_pack("{s:s, s:o}", "kind", value->place->kind, "name", admin_text(value->owner));
    if (value->account)
        json_object_set_new(referrer, "id", json_integer((json_int_t)value->account));
    if (s->domain.n > 0)
        json_object_set_new(referrer, "targets", targets_text(s, value));
    json_array_append_new(s->found, referrer);
    return true;
}

static void routes_search(struct search *s, bool aliases)
{
    for (const struct address_place *place = address_places; place->kind; place++)
        if (place->routes_mail && (place->storage == PLACE_TARGETS) == aliases)
            place_each(s->view, s->p, place, value_check, s);
}

static void mail_search(struct search *s)
{
    for (unsigned level = 0; level < NESTING_MAX; level++) {
        size_t before = json_array_size(s->found);
        routes_search(s, true);
        if (json_array_size(s->found) == before)
            break;
    }
    routes_search(s, false);
}

static void permissions_search(struct search *s)
{
    for (const struct address_place *place = address_places; place->kind; place++)
        if (place_has_owner(place, OWNER_ALIAS))
            place_each(s->view, s->p, place, value_check, s);
}

/* The permissions come first, while the set has only the address itself. */
static void both_search(struct search *s)
{
    permissions_search(s);
    for (size_t i = 0; i < json_array_size(s->found); i++)
        json_object_set_new(json_array_get(s->found, i), "kind", json_string("alias"));
    mail_search(s);
}

static json_t *view_find(struct store_view *v, const struct principal *p, const char *address,
                         void (*search)(struct search *s))
{
    char lower[ADMIN_ADDRESS_MAX];
    struct search s = {.view = v, .p = p, .found = json_array(), .addresses = json_object()};
    s.domain = slice_str(address[0] == '@' ? address : "");
    address_add(&s, admin_lower(address, lower));
    search(&s);
    json_decref(s.addresses);
    return s.found;
}

static json_t *find(struct store *store, const struct principal *p, const char *address,
                    void (*search)(struct search *s))
{
    AUTO_VIEW v = nullptr;
    if (store_view_open(store, &v) != 0)
        return json_array();
    return view_find(v, p, address, search);
}

json_t *referrers_of_domain(struct store_view *v, const struct principal *p, struct slice domain)
{
    char pattern[ADMIN_ADDRESS_MAX];
    (void)snprintf(pattern, sizeof pattern, "@%.*s", (int)domain.n, (const char *)domain.p);
    return view_find(v, p, pattern, mail_search);
}

json_t *referrers_find(struct store *store, const struct principal *p, const char *address)
{
    return find(store, p, address, mail_search);
}

json_t *referrers_find_with_lists(struct store *store, const char *address)
{
    return find(store, NULL, address, both_search);
}

json_t *referrers_find_permissions(struct store *store, const struct principal *p, const char *address)
{
    return find(store, p, address, permissions_search);
}

void referrers_confine(struct store *store, const struct principal *p, json_t *referrers)
{
    AUTO_VIEW v = nullptr;
    if (!access_is_confined(p))
        return;
    if (store_view_open(store, &v)) {
        json_array_clear(referrers);
        return;
    }
    for (size_t i = json_array_size(referrers); i-- > 0;) {
        const json_t *referrer = json_array_get(referrers, i);
        if (!access_reaches(v, p, json_get_slice(referrer, "name")))
            json_array_remove(referrers, i);
    }
}

static const char *subject_of(const char *kind)
{
    static const char *const subjects[][2] = {
        {"catch-all", "catch-all of"},
        {"forward", "forward of"},
        {"script", "Sieve script"},
        {"list-sender", "option --senders of"},
        {"list-send-as", "option --send-as of"},
        {"spoofing-exception", "spoofing exception of"},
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
        const char *kind = json_get_string(r, "kind");
        const char *targets = json_get_slice(r, "targets").n > 0 ? json_get_string(r, "targets") : nullptr;
        json_array_append_new(notes,
                              json_sprintf("The %s %s %s%s%s%s.", subject_of(kind), json_get_string(r, "name"),
                                           predicate, targets ? " (" : "", targets ? targets : "", targets ? ")" : ""));
    }
    if (n > NOTES_MAX)
        json_array_append_new(
            notes, json_string("More references exist: see mailctl alias list, domain list and sieve forwards."));
    return notes;
}

static bool principal_sees(struct store_view *v, const void *p, struct slice owner)
{
    return !p || !access_is_confined(p) || (owner.n > 0 && access_reaches(v, p, owner));
}

json_t *referrers_dormant_notes(struct store_view *v, const struct principal *p, const char *address)
{
    char lower[ADMIN_ADDRESS_MAX];
    json_t *notes = json_array();
    dormant_notes_add(v, admin_lower(address, lower), principal_sees, p, notes);
    return notes;
}

void referrers_dormant_report(struct store *store, const struct principal *p, const char *address, json_t *data)
{
    struct store_view *v;
    if (store_view_open(store, &v) != 0)
        return;
    json_auto_t *notes = referrers_dormant_notes(v, p, address);
    store_view_close(&v);
    for (size_t i = 0; i < json_array_size(notes); i++)
        admin_note(data, json_incref(json_array_get(notes, i)));
}
