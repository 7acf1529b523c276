/* Domain aliases in an accounts file: {"domain": "example.net", "alias_of": "example.org"}. Any thread. */
#include "node/admin/bulk/apply.h"
#include "node/core/runtime/address.h"
#include "store/domain_place.h"
#include "store/domains.h"

const char *apply_alias_of_take(struct apply *a, struct apply_item *i, const json_t *value)
{
    char text[ADDRESS_TEXT_MAX];
    struct slice form;
    const char *given = json_string_value(value);
    if (!given || !store_domain_form(&a->arena, slice_str(address_ascii(slice_str(given), text)), &form))
        return "a domain name";
    i->alias_of = arena_str(&a->arena, form);
    return NULL;
}

struct slice apply_domain_primary(const struct apply *a, struct store_view *v, struct slice domain)
{
    const struct apply_item *i = apply_find(a, APPLY_DOMAIN, domain);
    return i && i->alias_of ? slice_str(i->alias_of) : store_domain_primary(v, domain);
}

/* NULL, or why a new alias is refused. */
static const char *add_check(const struct apply *a, struct store_view *v, const struct apply_item *i)
{
    struct slice primary = slice_str(i->alias_of);
    if (store_domain_place(v, slice_str(i->name)) == DOMAIN_HERE)
        return "it is a domain, or an alias of another one: remove it first, or see mailctl domain rename";
    if (!apply_find(a, APPLY_DOMAIN, primary) && store_domain_place(v, primary) != DOMAIN_HERE)
        return "alias_of: no such domain";
    if (!slice_eq(apply_domain_primary(a, v, primary), primary))
        return "alias_of: that is a domain alias itself; use its primary domain";
    return NULL;
}

bool apply_domain_alias_plan(struct apply *a, struct store_view *v, struct apply_item *i)
{
    struct slice name = slice_str(i->name);
    struct slice primary = apply_domain_primary(a, v, name);
    const char *why = NULL;
    if (!i->alias_of && slice_eq(primary, name))
        return false;
    bool is_new = !slice_eq(store_domain_primary(v, name), primary);
    if (slice_eq(primary, name))
        why = "a domain cannot be its own alias";
    else if (i->catch_all)
        why = "a domain alias has no catch-all; that of its primary domain applies";
    else if (json_object_size(i->attributes) > 0)
        why = "a domain alias has no options; those of its primary domain apply";
    else if (is_new)
        why = add_check(a, v, i);
    if (why) {
        apply_wrong(a, i->line, "%s: %s", i->name, why);
    } else if (is_new) {
        apply_list_add(&a->changes[APPLY_DOMAIN_ALIAS_ADD], i);
        buf_printf(&a->shown, "+ domain alias %s of %s\n", i->name, i->alias_of);
    }
    return true;
}
