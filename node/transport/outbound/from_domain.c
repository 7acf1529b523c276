#include "node/transport/outbound/from_domain.h"

#include "node/core/settings/dkim_keys.h"
#include "node/core/runtime/address.h"
#include "node/core/settings/settings.h"
#include "store/domain_limits.h"
#include "store/domain_place.h"
#include "store/domains.h"

#include <stdio.h>

/* Writes the domain in canonical form if it is local and has keys. */
static bool take_if_signed(struct store_view *v, struct slice domain, char out[FROM_DOMAIN_SIZE])
{
    char setting[sizeof "dkim." - 1 + FROM_DOMAIN_SIZE];
    const char *name = setting + strlen("dkim.");
    struct slice keys;
    if (!dkim_keys_setting(domain, setting, sizeof setting) || store_setting_get(v, slice_str(setting), &keys) ||
        keys.n == 0 || store_domain_place(v, slice_str(name)) != DOMAIN_HERE)
        return false;
    memcpy(out, name, strlen(name) + 1);
    return true;
}

static bool take_of_address(struct store_view *v, struct slice address, char out[FROM_DOMAIN_SIZE])
{
    char text[ADDRESS_TEXT_MAX];
    AUTO_ARENA a = {};
    struct slice domain;
    const char *at = address.n > 0 ? strrchr(address_ascii(address, text), '@') : NULL;
    return at && store_domain_form(&a, slice_str(at + 1), &domain) &&
           (take_if_signed(v, domain, out) || take_if_signed(v, store_domain_primary(v, domain), out));
}

static bool take_of_host(struct store_view *v, const char *host, char out[FROM_DOMAIN_SIZE])
{
    for (struct slice name = slice_str(host); name.n > 0; name = slice_from(name, slice_find(name, '.') + 1))
        if (take_if_signed(v, name, out))
            return true;
    return false;
}

static bool take_of_operator(struct store_view *v, const char *host, char out[FROM_DOMAIN_SIZE])
{
    return take_of_host(v, host, out) || take_of_address(v, slice_trim(setting_value(v, SETTING_POSTMASTER)), out);
}

void from_domain_for_notice(struct store_view *v, struct slice address, const char *host, char out[FROM_DOMAIN_SIZE])
{
    if (!take_of_address(v, address, out) && !take_of_host(v, host, out))
        snprintf(out, FROM_DOMAIN_SIZE, "%s", host);
}

void from_domain_for_journal(struct store_view *v, struct slice address, const char *host, char out[FROM_DOMAIN_SIZE])
{
    if (!take_of_operator(v, host, out))
        from_domain_for_notice(v, address, host, out);
}

struct search {
    struct store_view *view;
    char *out;
};

static bool domain_look(void *arg, const struct store_domain *d)
{
    const struct search *s = arg;
    return store_domain_is_hosted(s->view, d->name) || !take_if_signed(s->view, d->name, s->out);
}

void from_domain_for_reports(struct store_view *v, const char *host, char out[FROM_DOMAIN_SIZE])
{
    out[0] = '\0';
    if (!take_of_operator(v, host, out))
        store_domain_each(v, SLICE_LITERAL(""), domain_look, &(struct search){v, out});
}
