#include "node/directory/directory.h"

#include "node/runtime/address.h"
#include "node/settings/settings.h"
#include "store/domains.h"

#include <stdio.h>

static void default_domain_append(struct store_view *v, char *name, size_t size)
{
    struct slice domain = setting_value(v, SETTING_LOGINS_DOMAIN);
    size_t n = strlen(name);
    if (strchr(name, '@') || domain.n == 0 || n + domain.n + 2 > size)
        return;
    snprintf(name + n, size - n, "@%.*s", (int)domain.n, (const char *)domain.p);
}

/* Login throttling counts by name, so all spellings of an address must become one. */
static void primary_domain_use(struct store_view *v, char *name, size_t size)
{
    struct arena a = {0};
    struct slice primary = store_address_primary(v, &a, slice_str(name));
    if (primary.n < size && !slice_eq(primary, slice_str(name)))
        snprintf(name, size, "%.*s", (int)primary.n, (const char *)primary.p);
    arena_close(&a);
}

int directory_login_find(struct store_view *v, char *name, size_t size, struct store_account *account_r)
{
    default_domain_append(v, name, size);
    primary_domain_use(v, name, size);
    return store_account_find(v, slice_str(name), account_r);
}

enum resolve directory_resolve(struct store_view *v, struct slice address, uint64_t *accounts_r, unsigned max,
                               unsigned *n_r, struct resolve_foreign *remote_r)
{
    char text[ADDRESS_TEXT_MAX];
    return store_resolve(v, slice_str(address_ascii(address, text)), accounts_r, max, n_r, remote_r);
}

struct store_list *directory_list_begin(struct store_view *v, struct slice address, unsigned max,
                                        struct resolve_foreign *remote_r)
{
    char text[ADDRESS_TEXT_MAX];
    return store_list_begin(v, slice_str(address_ascii(address, text)), max, remote_r);
}
