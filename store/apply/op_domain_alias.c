/* The commands that add and remove domain aliases. Applier thread. */
#include "store/apply/removal_state.h"
#include "store/apply/address_release.h"

static const char is_alias[] = "the domain is an alias: use its primary domain";

static bool get(void *s, enum table t, struct slice key, struct slice *value_r)
{
    return batch_get(s, t, key, value_r);
}

struct table_reader batch_reader(struct store *s)
{
    return (struct table_reader){get, s};
}

struct slice batch_string(struct store *s, enum table t, struct slice key)
{
    struct slice text;
    return table_string(batch_reader(s), t, key, &text) ? arena_copy(&s->command_arena, text) : text;
}

void batch_string_put(struct store *s, enum table t, struct slice key, struct slice text)
{
    struct buf *b = batch_value(s);
    record_bytes_write(b, text);
    batch_put(s, t, key, buf_slice(b));
}

void batch_setting_put(struct store *s, struct slice name, struct slice text)
{
    struct slice value;
    if (text.n)
        batch_string_put(s, TABLE_SETTING, name, text);
    else if (batch_get(s, TABLE_SETTING, name, &value))
        batch_del(s, TABLE_SETTING, name);
}

struct slice batch_address_stored(struct store *s, struct slice address)
{
    struct key k;
    return arena_copy(&s->command_arena, address_stored(batch_reader(s), &k, address));
}

bool domain_is_alias(struct store *s, struct slice domain)
{
    return !slice_eq(domain_primary(batch_reader(s), domain), domain);
}

int domain_primary_check(struct store *s, struct slice domain, const char **why_r)
{
    *why_r = "no such domain";
    if (!domain_known(s, domain))
        return ERR_NOTFOUND;
    *why_r = is_alias;
    return domain_is_alias(s, domain) ? ERR_CONFLICT : 0;
}

int address_primary_check(struct store *s, struct slice address, const char **why_r)
{
    *why_r = is_alias;
    return domain_is_alias(s, address_domain(address)) ? ERR_CONFLICT : 0;
}

/* ---- the list of a domain's aliases ---- */

struct slice domain_aliases(struct store *s, struct slice domain)
{
    struct key k;
    return batch_string(s, TABLE_SETTING, key_domain_setting(&k, ALIASES_PREFIX, domain));
}

bool domain_has_alias_room(struct store *s, struct slice domain)
{
    unsigned n = 0;
    for (struct slice rest = domain_aliases(s, domain); slice_word(&rest).n > 0;)
        n++;
    return n < DOMAIN_ALIASES_MAX;
}

static void list_change(struct store *s, struct slice domain, struct slice alias, bool listed)
{
    struct key k;
    struct buf list = {0};
    struct slice rest = domain_aliases(s, domain);
    for (struct slice name = slice_word(&rest); name.n > 0; name = slice_word(&rest))
        if (!slice_eq(name, alias)) {
            buf_append_slice(&list, name);
            buf_append_byte(&list, ' ');
        }
    if (listed)
        buf_append_slice(&list, alias);
    batch_setting_put(s, key_domain_setting(&k, ALIASES_PREFIX, domain), slice_trim(buf_slice(&list)));
    buf_close(&list);
    s->cluster_changed = true;
}

void domain_alias_link(struct store *s, struct slice alias, struct slice domain)
{
    struct key k;
    domain_tenure_begin(s, alias);
    batch_string_put(s, TABLE_DOMAIN, alias, key_domain_setting(&k, "@", domain));
    list_change(s, domain, alias, true);
    address_release(s, alias);
}

void domain_alias_drop(struct store *s, struct slice alias)
{
    struct key k;
    list_change(s, domain_string_primary(batch_string(s, TABLE_DOMAIN, alias)), alias, false);
    domain_name_drop(s, alias);
    address_release(s, alias);
    batch_setting_put(s, key_domain_setting(&k, "dkim.", alias), slice_make(NULL, 0));
}

/* ---- commands ---- */

static int add_check(struct store *s, const Merlion__DomainAliasAdd *add, struct slice *alias_r, struct slice *domain_r,
                     const char **why_r)
{
    *why_r = "not a domain name";
    if (!domain_check(&s->command_arena, slice_str(add->name), alias_r) ||
        !domain_check(&s->command_arena, slice_str(add->domain), domain_r))
        return ERR_INVALID;
    *why_r = "a domain cannot be its own alias";
    if (slice_eq(*alias_r, *domain_r))
        return ERR_INVALID;
    int rc = domain_primary_check(s, *domain_r, why_r);
    if (rc)
        return rc;
    *why_r = "a domain or domain alias of that name exists";
    if (domain_known(s, *alias_r))
        return ERR_EXISTS;
    *why_r = "a domain has at most 100 aliases";
    return domain_has_alias_room(s, *domain_r) ? 0 : ERR_QUOTA;
}

void op_domain_alias_add(struct store *s, const Merlion__Command *c, Merlion__Result *r)
{
    struct slice alias;
    struct slice domain;
    const char *why;
    int rc = add_check(s, c->domain_alias_add, &alias, &domain, &why);
    if (rc || (rc = domain_new_check(s, alias, &why)) != 0)
        op_refuse(r, rc, why);
    else
        domain_alias_link(s, alias, domain);
}

void domain_alias_remove(struct store *s, struct slice alias, Merlion__Result *r)
{
    if (domain_in_rename(s, alias)) {
        op_refuse(r, ERR_CONFLICT, "the domain is being renamed: try again when that is complete");
        return;
    }
    const struct slice primary = arena_copy(&s->command_arena, domain_primary(batch_reader(s), alias));
    domain_alias_drop(s, alias);
    removal_domain_begin(s, alias, primary);
}

void op_domain_alias_remove(struct store *s, const Merlion__Command *c, Merlion__Result *r)
{
    struct slice alias;
    if (!domain_check(&s->command_arena, slice_str(c->domain_alias_remove->name), &alias))
        op_refuse(r, ERR_INVALID, "not a domain name");
    else if (!domain_is_alias(s, alias))
        op_refuse(r, ERR_NOTFOUND, "no such domain alias");
    else
        domain_alias_remove(s, alias, r);
}
