/* Finds the places that spell out an address or a domain. */
#include "node/admin/common/mentions.h"

#include "base/json.h"
#include "node/identity/access/role_grant.h"
#include "node/admin/admin.h"
#include "node/identity/references/places.h"
#include "node/identity/references/referrers.h"
#include "store/address_change.h"
#include "store/deleted_folders.h"
#include "store/dormant.h"

#include <ctype.h>

struct search {
    struct store_view *v;
    struct slice name;
    bool is_domain;
    bool matched; /* among the attributes of one owner */
    json_t *found;
};

static bool is_label_byte(uint8_t c)
{
    return isalnum(c) || c == '-' || c >= 0x80;
}

static bool stands_alone(struct slice text, size_t at, struct slice name)
{
    struct slice after = slice_from(text, at + name.n);
    uint8_t before = at ? text.p[at - 1] : ' ';
    bool is_address = slice_find(name, '@') < name.n;
    if (is_label_byte(before) || (is_address && (before == '.' || before == '_' || before == '+')))
        return false;
    return after.n == 0 || !is_label_byte(after.p[after.n > 1 && after.p[0] == '.']);
}

bool mentions_in(struct slice text, struct slice name)
{
    for (size_t at = 0; name.n > 0 && at + name.n <= text.n; at++)
        if (tolower(text.p[at]) == tolower(name.p[0]) && slice_istarts(slice_from(text, at), name) &&
            stands_alone(text, at, name))
            return true;
    return false;
}

/* Takes the reference to name. False: the list is full. */
static bool found_add(struct search *s, const char *kind, json_t *name)
{
    json_auto_t *entry = json_pack("{s:s, s:o}", "kind", kind, "name", name);
    if (json_array_size(s->found) < REFERRERS_MAX && !json_array_has(s->found, entry))
        json_array_append(s->found, entry);
    return json_array_size(s->found) < REFERRERS_MAX;
}

static json_t *account_name(struct store_view *v, uint64_t id)
{
    struct store_account a;
    return store_account_get(v, id, &a) == 0 ? admin_text(a.address) : json_string("a removed user");
}

static json_t *script_name(const struct place_value *value)
{
    json_auto_t *of = value->owner.n > 0 ? admin_text(value->owner) : json_string("the cluster");
    json_auto_t *script = admin_text(value->script);
    return json_sprintf("%s of %s", json_string_value(script), json_string_value(of));
}

static bool value_visit(void *arg, const struct place_value *value)
{
    struct search *s = arg;
    return !mentions_in(value->text, s->name) ||
           found_add(s, value->place->kind, value->script.n > 0 ? script_name(value) : admin_text(value->owner));
}

/* Roles and tokens find their domains by id, and so follow a rename. The names in them are only hints. */
static bool follows_renames(struct slice attribute)
{
    return slice_istarts(attribute, SLICE_LITERAL(ROLE_PREFIX)) ||
           slice_istarts(attribute, SLICE_LITERAL(TOKEN_PREFIX)) ||
           slice_istarts(attribute, SLICE_LITERAL(RENAMED_PREFIX));
}

static bool attribute_visit(void *arg, struct slice name, struct slice value)
{
    struct search *s = arg;
    s->matched = !follows_renames(name) && !slice_istarts(name, SLICE_LITERAL(DORMANT_PREFIX)) &&
                 !slice_istarts(name, SLICE_LITERAL(ADDRESS_CHANGE_PREFIX)) &&
                 !slice_istarts(name, SLICE_LITERAL(DELETED_FOLDER_PREFIX)) &&
                 (mentions_in(name, s->name) || mentions_in(value, s->name));
    return !s->matched;
}

static bool owner_visit(void *arg, struct attribute_owner owner)
{
    struct search *s = arg;
    s->matched = false;
    store_attribute_each(s->v, owner, slice_make(NULL, 0), slice_make(NULL, 0), attribute_visit, s);
    if (!s->matched)
        return true;
    return found_add(s, "options",
                     owner.kind == OWNER_ACCOUNT   ? account_name(s->v, owner.account)
                     : owner.kind == OWNER_CLUSTER ? json_string("the cluster")
                                                   : admin_text(owner.name));
}

void mentions_find(struct store *store, const char *name, json_t *found)
{
    struct search s = {.name = slice_str(name), .is_domain = !strchr(name, '@'), .found = found};
    if (store_view_open(store, &s.v))
        return;
    /* referrers_find has what sends mail to an address. All attributes are searched below, also those that are no place. */
    for (const struct address_place *place = address_places; place->kind; place++)
        if (!place->owners && (s.is_domain || !place->routes_mail))
            place_each(s.v, NULL, place, value_visit, &s);
    for (enum attribute_owner_kind kind = OWNER_CLUSTER; kind <= OWNER_ALIAS; kind++)
        store_attribute_owner_each(s.v, kind, NULL, owner_visit, &s);
    store_view_close(&s.v);
}

json_t *mentions_find_with_referrers(struct store *store, const struct principal *p, const char *address)
{
    json_t *found = referrers_find(store, p, address);
    mentions_find(store, address, found);
    referrers_confine(store, p, found);
    return found;
}
