#include "store/apply/address_history.h"
#include "store/apply/arrival.h"
#include "store/apply/attribute_state.h"
#include "store/apply/removal_state.h"
#include "store/apply/sieve_state.h"
#include "store/safe_defaults.h"

#include <inttypes.h>
#include <stdio.h>

/* Domains. */

bool domain_known(struct store *s, struct slice domain)
{
    struct slice v;
    return batch_get(s, TABLE_DOMAIN, domain, &v);
}

void domain_tenure_begin(struct store *s, struct slice name)
{
    struct key k;
    char now[24];
    if (s->st.format < STORE_FORMAT_TENURE || domain_known(s, name))
        return;
    snprintf(now, sizeof now, "%" PRId64, s->st.time_ms);
    batch_setting_put(s, key_domain_setting(&k, SINCE_PREFIX, name), slice_str(now));
}

void domain_name_drop(struct store *s, struct slice name)
{
    struct key k;
    domain_tenure_end(s, name);
    address_history_name_end(s, name);
    batch_del(s, TABLE_DOMAIN, name);
    if (s->st.format >= STORE_FORMAT_TENURE)
        batch_setting_put(s, key_domain_setting(&k, SINCE_PREFIX, name), slice_make(NULL, 0));
}

static int domain_add_check(struct store *s, const Merlion__DomainAdd *d, struct slice *name_r,
                            struct slice *catch_all_r, const char **why_r)
{
    struct slice v, old;
    *why_r = "not a domain name";
    if (!domain_check(&s->command_arena, slice_str(d->name), name_r))
        return ERR_INVALID;
    *why_r = "the catch-all is not a mail address";
    *catch_all_r = slice_str("");
    bool none = slice_ieq(slice_str(d->catch_all), SLICE_LITERAL("none"));
    if (d->catch_all[0] && !none && !address_check(&s->command_arena, slice_str(d->catch_all), catch_all_r))
        return ERR_INVALID;
    if (domain_primary_check(s, *name_r, why_r) == ERR_CONFLICT)
        return ERR_CONFLICT;
    *catch_all_r = address_renamed(s, *catch_all_r);
    *why_r = "the catch-all is not in a domain of ours";
    struct slice domain = catch_all_r->n ? address_domain(*catch_all_r) : *name_r;
    if (!slice_eq(domain, *name_r) && !domain_known(s, domain))
        return ERR_DENIED;
    *why_r = "the domain exists";
    if (batch_get(s, TABLE_DOMAIN, *name_r, &v) && record_bytes_read(v, &old) &&
        (!d->catch_all[0] || slice_eq(old, *catch_all_r)))
        return ERR_EXISTS;
    return attributes_given_check(s, owner_domain(*name_r), d->attributes, d->n_attributes, why_r);
}

/* Adding a domain again with another catch-all, or with none, changes that. */
void op_domain_add(struct store *s, const Merlion__Command *c, Merlion__Result *r)
{
    struct slice name, catch_all;
    const char *why;
    int rc = domain_add_check(s, c->domain_add, &name, &catch_all, &why);
    if (rc || (rc = domain_new_check(s, name, &why)) != 0) {
        op_refuse(r, rc, why);
        return;
    }
    domain_tenure_begin(s, name);
    struct buf *b = batch_value(s);
    record_bytes_write(b, catch_all);
    batch_put(s, TABLE_DOMAIN, name, buf_slice(b));
    if (catch_all.n > 0)
        dormant_place_replaced(s, owner_domain(name), PLACE_CATCH_ALL, SLICE_LITERAL(""));
    attributes_given_set(s, owner_domain(name), c->domain_add->attributes, c->domain_add->n_attributes);
    s->cluster_changed = true;
}

static bool domain_used(struct store *s, struct slice domain)
{
    uint8_t prefix[KEY_MAX];
    struct slice key, v;
    memcpy(prefix, domain.p, domain.n);
    prefix[domain.n] = 0;
    struct slice start = slice_make(prefix, domain.n + 1);
    return batch_seek(s, TABLE_ADDRESS, start, &key, &v) && key_starts(key, start);
}

void op_domain_remove(struct store *s, const Merlion__Command *c, Merlion__Result *r)
{
    struct slice name;
    if (!domain_check(&s->command_arena, slice_str(c->domain_remove->name), &name)) {
        op_refuse(r, ERR_INVALID, "not a domain name");
    } else if (!domain_known(s, name)) {
        op_refuse(r, ERR_NOTFOUND, "no such domain");
    } else if (domain_is_alias(s, name)) {
        domain_alias_remove(s, name, r);
    } else if (domain_aliases(s, name).n > 0) {
        op_refuse(r, ERR_CONFLICT, "the domain still has domain aliases");
    } else if (domain_used(s, name)) {
        op_refuse(r, ERR_CONFLICT, "the domain still has users or aliases");
    } else {
        domain_name_drop(s, name);
        scripts_drop(s, (struct script_owner){.kind = SCRIPT_OWNER_DOMAIN, .domain = name});
        attributes_drop(s, owner_domain(name));
        if (s->st.format >= STORE_FORMAT_SAFE_DEFAULTS)
            batch_setting_put(s, key_domain_setting(&(struct key){}, "dkim.", name), SLICE_LITERAL(""));
        removal_domain_begin(s, name, SLICE_LITERAL(""));
        s->cluster_changed = true;
    }
}
