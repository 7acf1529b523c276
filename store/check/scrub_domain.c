/* Domain aliases in a scrub: each is listed by a primary domain, and has addresses only while they are being moved. */
#include "store/address_change.h"
#include "store/check/scrub_domain.h"

#include "store/domain_place.h"
#include "store/domains.h"
#include "store/tables/domain_schema.h"

struct domains {
    struct scrub *c;
    struct slice moving; /* the old name of the domain whose addresses are being moved */
    uint64_t aliases, listed;
};

static bool has_addresses(struct store_view *v, struct slice domain)
{
    struct key k;
    struct slice key;
    struct slice value;
    if (domain.n >= KEY_MAX)
        return false;
    memcpy(k.b, domain.p, domain.n);
    k.b[domain.n] = 0;
    struct slice prefix = slice_make(k.b, domain.n + 1);
    struct table_cursor *cursor = view_cursor(v, TABLE_ADDRESS);
    bool found = cursor_seek(cursor, prefix, &key, &value) && key_starts(key, prefix);
    view_cursor_close(cursor);
    return found;
}

static bool domain_visit(void *arg, const struct store_domain *domain)
{
    struct domains *d = arg;
    if (!store_domain_is_alias(d->c->v, domain->name))
        return true;
    d->aliases++;
    scrub_expect(d->c, slice_eq(domain->name, d->moving) || !has_addresses(d->c->v, domain->name),
                 "address in a domain alias", 0);
    return true;
}

static bool list_visit(void *arg, struct slice name, struct slice aliases)
{
    struct domains *d = arg;
    struct store_view *v = d->c->v;
    struct slice domain = slice_from(name, strlen(ALIASES_PREFIX));
    scrub_expect(d->c, store_domain_place(v, domain) == DOMAIN_HERE && !store_domain_is_alias(v, domain),
                 "domain alias without primary domain", 0);
    for (struct slice alias = slice_word(&aliases); alias.n > 0; alias = slice_word(&aliases), d->listed++)
        scrub_expect(d->c, slice_eq(store_domain_primary(v, alias), domain), "list of domain aliases", 0);
    return true;
}

void scrub_domains(struct scrub *c)
{
    struct domains d = {.c = c};
    struct store_domain_rename rename;
    struct slice text;
    if (store_setting_get(c->v, RENAME_SETTING, &text) == 0) {
        bool valid = rename_string_read(text, &rename);
        const bool is_paired =
            valid && rename.phase != RENAME_ADDRESSES && store_view_format(c->v) >= STORE_FORMAT_DOMAIN_CHANGE;
        scrub_expect(c, is_paired || (valid && slice_eq(store_domain_primary(c->v, rename.from), rename.to)),
                     "domain rename", 0);
        if (valid && rename.phase == RENAME_ADDRESSES)
            d.moving = rename.from;
    }
    store_domain_each(c->v, slice_make(NULL, 0), domain_visit, &d);
    store_setting_each(c->v, SLICE_LITERAL(ALIASES_PREFIX), list_visit, &d);
    scrub_expect(c, d.aliases == d.listed, "number of domain aliases", 0);
}
