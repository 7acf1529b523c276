/* Collects what refers to one account: the places of store/address_places.h, and the rights of its id. */
#include "node/admin/accounts/references.h"

#include "base/json.h"
#include "base/split.h"
#include "node/identity/access/access_walk.h"
#include "node/identity/access/credentials.h"
#include "node/admin/accounts/share.h"
#include "node/admin/admin.h"
#include "node/identity/references/places.h"
#include "node/admin/common/mentions.h"
#include "node/identity/references/referrers.h"
#include "node/identity/auth/account_role.h"
#include "node/identity/sharing/group_shares.h"
#include "store/account_names.h"
#include "store/domains.h"
#include "store/everyone.h"

enum { NESTING_MAX = 10 };

struct search {
    struct store_view *v;
    const struct principal *p;
    struct store_account account;
    json_t *found;
    json_t *addresses; /* the account's, and the aliases that lead only to it */
    json_t *lists;     /* as a set: the aliases that lead to the account */
    bool nested;       /* the aliases that name it have been found */
};

#define NO_DETAIL SLICE_LITERAL("")

/* By its role, not merely on its own account. */
static bool may_run(const struct search *s, const char *operation)
{
    struct principal role = *s->p;
    role.account = 0;
    return access_may_run(&role, admin_verb_find(operation));
}

/* False: the list is full. */
static bool add(struct search *s, const char *kind, struct slice name, struct slice detail, const char *on_removal)
{
    if (json_array_size(s->found) == REFERRERS_MAX)
        return false;
    json_array_append_new(s->found, json_pack("{s:s, s:o, s:o, s:s}", "kind", kind, "name", admin_text(name), "detail",
                                              admin_text(detail), "on_removal", on_removal));
    return true;
}

static void value_add(struct search *s, const struct place_value *value, struct slice detail, bool is_last)
{
    const struct address_place *place = value->place;
    const char *fate = !place->removed_since ? "stays" : is_last ? "emptied" : "removed";
    (void)add(s, place->storage == PLACE_TARGETS && !is_last ? "list" : place->kind,
              value->owner.n > 0 ? value->owner : SLICE_LITERAL("cluster"), detail, fate);
}

/* Adds a reference if an entry names the account. */
static bool list_check(struct search *s, const struct place_value *value)
{
    struct slice named = {0};
    bool others = value->place->storage == PLACE_SENDER_ENTRY; /* each is a value of its own */
    for (struct slice rest = value->text; rest.n > 0;) {
        struct slice address = place_entry_next(value->place->syntax, &rest, NULL);
        if (store_text_leads_only_to(s->v, address, &s->account))
            named = address;
        else
            others = others || address.n > 0;
    }
    if (named.n > 0)
        value_add(s, value, named, !others);
    return named.n > 0;
}

/* The first of the account's addresses that the text has; empty: none. */
static struct slice address_mentioned(const struct search *s, struct slice text)
{
    for (size_t i = 0; i < json_array_size(s->addresses); i++) {
        struct slice address = slice_str(json_string_value(json_array_get(s->addresses, i)));
        if (mentions_in(text, address))
            return address;
    }
    return NO_DETAIL;
}

/* ---- aliases ---- */

static bool other_address_visit(void *arg, struct slice alias, struct slice)
{
    struct search *s = arg;
    if (store_text_leads_only_to(s->v, alias, &s->account))
        json_array_append_new(s->addresses, admin_text(alias));
    return json_array_size(s->addresses) < REFERRERS_MAX;
}

static bool leads_there(struct search *s, struct slice alias, struct slice target)
{
    AUTO_ARENA a = {};
    struct slice primary = store_address_primary(s->v, &a, target);
    struct slice domain = slice_from(s->account.address, slice_find(s->account.address, '@') + 1);
    return json_object_getn(s->lists, (const char *)primary.p, primary.n) ||
           (store_target_is_everyone(s->v, alias, target) && store_everyone_has(s->v, s->account.id) &&
            slice_eq(slice_from(primary, 2), store_domain_primary(s->v, domain)));
}

static bool indirect_check(struct search *s, struct slice alias, struct slice targets)
{
    while (targets.n > 0) {
        struct slice target = split_next(&targets, 0);
        if (leads_there(s, alias, target))
            return add(s, "indirect-list", alias, target, "removed");
    }
    return false;
}

static bool alias_visit(void *arg, const struct place_value *value)
{
    struct slice alias = value->owner;
    struct search *s = arg;
    if (!json_object_getn(s->lists, (const char *)alias.p, alias.n) &&
        (s->nested ? indirect_check(s, alias, value->text) : list_check(s, value)))
        json_object_setn_new_nocheck(s->lists, (const char *)alias.p, alias.n, json_true());
    return json_array_size(s->found) < REFERRERS_MAX;
}

static void aliases_search(struct search *s, const struct address_place *place)
{
    for (unsigned level = 0; level < NESTING_MAX; level++) {
        size_t before = json_object_size(s->lists);
        s->nested = level > 0;
        place_each(s->v, s->p, place, alias_visit, s);
        if (s->nested && json_object_size(s->lists) == before)
            break;
    }
}

/* ---- what others have configured ---- */

static void text_check(struct search *s, const struct place_value *value)
{
    struct store_account owner;
    struct slice mentioned = address_mentioned(s, value->text);
    if (mentioned.n > 0 && (!value->account || (store_account_get(s->v, value->account, &owner) == 0 &&
                                                access_manages(s->v, s->p, &owner))))
        value_add(s, value, value->script.n > 0 ? value->script : mentioned, false);
}

static bool value_visit(void *arg, const struct place_value *value)
{
    struct search *s = arg;
    if (value->account == s->account.id)
        return true;
    if (value->place->syntax >= SYNTAX_TEXT)
        text_check(s, value);
    else
        (void)list_check(s, value);
    return json_array_size(s->found) < REFERRERS_MAX;
}

static void place_search(struct search *s, const struct address_place *place)
{
    if (place->storage == PLACE_TARGETS)
        aliases_search(s, place);
    else if (!place->listed_by || may_run(s, place->listed_by))
        place_each(s->v, s->p, place, value_visit, s);
}

/* ---- what belongs to the account's id ---- */

static bool share_visit(void *arg, struct slice owner, const struct store_sharing *share)
{
    struct search *s = arg;
    char letters[16];
    bool owns = share->account == s->account.id;
    struct slice other = owns ? share->member : owner;
    if (!access_reaches(s->v, s->p, other))
        return true;
    return add(s, owns ? "share-given" : "share-received", other, slice_str(share_rights_text(share, letters)),
               "removed") &&
           (!share->send_as || add(s, owns ? "send-as-given" : "send-as-received", other, NO_DETAIL, "removed"));
}

static bool token_visit(void *arg, struct slice key, struct slice stored)
{
    struct search *s = arg;
    struct token_record t;
    return !token_record_decode(stored, &t) || token_maker(s->v, &t) != s->account.id ||
           add(s, "token", slice_from(key, strlen(TOKEN_PREFIX)), NO_DETAIL,
               token_follows_maker(s->v, &t) ? "removed" : "stays");
}

static bool group_share_visit(void *arg, const struct group_share *share)
{
    struct search *s = arg;
    struct dav_collection c;
    return !group_share_collection(s->v, share, &c) || add(s, "calendar-group-share", share->group, c.name, "removed");
}

static void rights_search(struct search *s)
{
    enum admin_role role = account_role(s->v, s->account.id);
    if (role != ROLE_USER && may_run(s, "role list"))
        (void)add(s, "role", slice_str(admin_role_name(role)), NO_DETAIL, "removed");
    if (may_run(s, "share list"))
        store_share_each(s->v, s->account.id, NULL, share_visit, s);
    if (may_run(s, "calendar list"))
        group_share_each(s->v, s->account.id, DAV_ID_ANY, group_share_visit, s);
    if (may_run(s, "token list"))
        store_attribute_each(s->v, owner_cluster(), SLICE_LITERAL(TOKEN_PREFIX), SLICE_LITERAL(""), token_visit, s);
}

static struct search search_begin(struct store_view *v, const struct principal *p, const struct store_account *account)
{
    return (struct search){.v = v,
                           .p = p,
                           .account = *account,
                           .found = json_array(),
                           .addresses = json_pack("[o]", admin_text(account->address)),
                           .lists = json_object()};
}

static json_t *search_end(struct search *s)
{
    json_decref(s->addresses);
    json_decref(s->lists);
    return s->found;
}

json_t *references_find(struct store_view *v, const struct principal *p, const struct store_account *account)
{
    struct search s = search_begin(v, p, account);
    access_alias_each(v, p, SLICE_LITERAL(""), other_address_visit, &s);
    rights_search(&s);
    for (const struct address_place *place = address_places; place->kind; place++)
        place_search(&s, place);
    return search_end(&s);
}

/* An alias is searched for as an account that owns nothing. */
json_t *references_find_for_alias(struct store_view *v, const struct principal *p, struct slice alias)
{
    return references_find(v, p, &(struct store_account){.id = INT64_MAX, .address = alias});
}

json_t *references_find_in_options(struct store_view *v, const struct principal *p, const struct store_account *account)
{
    struct search s = search_begin(v, p, account);
    for (const struct address_place *place = address_places; place->kind; place++)
        if (!place->routes_mail && !place_has_owner(place, OWNER_ACCOUNT))
            place_search(&s, place);
    return search_end(&s);
}

bool reference_empties_postmaster(const json_t *reference)
{
    return strcmp(json_get_string(reference, "kind"), "alias") == 0 &&
           strcmp(json_get_string(reference, "on_removal"), "emptied") == 0 &&
           slice_istarts(json_get_slice(reference, "name"), SLICE_LITERAL("postmaster@"));
}
