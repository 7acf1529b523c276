#include "node/identity/directory/directory.h"

#include "base/json.h"
#include "node/identity/directory/credential.h"
#include "node/identity/directory/old_login.h"
#include "node/core/runtime/address.h"
#include "node/core/settings/settings.h"
#include "store/attributes.h"
#include "store/domains.h"

#include <jansson.h>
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
static void spelling_unify(struct store_view *v, char *name, size_t size)
{
    char text[ADDRESS_TEXT_MAX];
    AUTO_ARENA a = {};
    address_to_store(v, slice_str(name), text); /* first: in NFD, the capital of an accented letter is ASCII */
    slice_lower(text, slice_str(text));
    struct slice primary = store_address_primary(v, &a, slice_str(text));
    if (primary.n < size && !slice_eq(primary, slice_str(name)))
        snprintf(name, size, "%.*s", (int)primary.n, (const char *)primary.p);
}

int directory_login_find(struct store_view *v, char *name, size_t size, int64_t now_ms, struct store_account *account_r)
{
    default_domain_append(v, name, size);
    spelling_unify(v, name, size);
    int rc = store_account_find(v, slice_str(name), account_r);
    if (rc != ERR_NOTFOUND || !old_login_find(v, slice_str(name), now_ms, account_r, NULL) ||
        account_r->address.n >= size)
        return rc;
    snprintf(name, size, "%.*s", (int)account_r->address.n, (const char *)account_r->address.p);
    return 0;
}

enum resolve directory_resolve(struct store_view *v, struct slice address, uint64_t *accounts_r, unsigned max,
                               unsigned *n_r, struct resolve_foreign *remote_r)
{
    char text[ADDRESS_TEXT_MAX];
    return store_resolve(v, slice_str(address_to_find(v, address, text)), accounts_r, max, n_r, remote_r);
}

struct store_list *directory_list_begin(struct store_view *v, struct slice address, unsigned max,
                                        struct resolve_foreign *remote_r)
{
    char text[ADDRESS_TEXT_MAX];
    return store_list_begin(v, slice_str(address_to_find(v, address, text)), max, remote_r);
}

/* With manual syncs, nothing would end the failure. */
static bool is_synced_periodically(struct slice config)
{
    json_auto_t *object = json_parse(config, 0);
    const json_t *interval = json_object_get(object, "sync_interval");
    return !interval || json_integer_value(interval) > 0;
}

bool directory_is_outdated(struct store_view *v, struct slice address)
{
    char text[ADDRESS_TEXT_MAX];
    AUTO_ARENA a = {};
    struct slice canonical, failing, config;
    bool outdated = false;
    if (store_attributes_in_use(v, OWNER_DOMAIN) &&
        store_address_form(&a, slice_str(address_ascii(address, text)), &canonical)) {
        struct slice domain = store_domain_primary(v, slice_from(canonical, slice_find(canonical, '@') + 1));
        outdated =
            store_attribute_get(v, owner_domain(domain), SLICE_LITERAL(ATTRIBUTE_DIRECTORY_FAILING), &failing) == 0 &&
            store_attribute_get(v, owner_domain(domain), SLICE_LITERAL(ATTRIBUTE_LDAP), &config) == 0 &&
            is_synced_periodically(config);
    }
    return outdated;
}
