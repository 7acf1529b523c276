#include "node/core/runtime/address.h"

#include "base/mem.h"
#include "protocol/mime/idn.h"
#include "store/domain_place.h"
#include "store/subaddress.h"

#include <stdio.h>

static const char *form_write(struct slice in, enum idn_form form, char out[ADDRESS_TEXT_MAX])
{
    AUTO_BUF text = {};
    if (in.n < ADDRESS_TEXT_MAX && !idn_is_ascii(in))
        idn_form_write(in, form, &text);
    struct slice s = buf_len(&text) > 0 && buf_len(&text) < ADDRESS_TEXT_MAX ? buf_slice(&text) : in;
    (void)snprintf(out, ADDRESS_TEXT_MAX, "%.*s", (int)slice_first(s, ADDRESS_TEXT_MAX).n,
                   s.n ? (const char *)s.p : "");
    return out;
}

const char *address_ascii(struct slice in, char out[ADDRESS_TEXT_MAX])
{
    return form_write(in, IDN_AS_GIVEN, out);
}

static bool name_exists(struct store_view *v, const char *address)
{
    AUTO_ARENA arena = {};
    struct store_account account;
    struct slice name;
    struct slice targets;
    return store_address_form(&arena, slice_str(address), &name) &&
           (store_account_find(v, name, &account) == 0 || store_alias_find(v, name, &targets) == 0);
}

/* RFC 5233: user+detail. */
static bool base_exists(struct store_view *v, const char *address)
{
    uint8_t owner[SUBADDRESS_MAX];
    return store_address_owner(v, slice_str(address), owner).n > 0;
}

static bool form_find(struct store_view *v, struct slice in, bool (*exists)(struct store_view *v, const char *address),
                      char out[ADDRESS_TEXT_MAX])
{
    for (int form = 0; form < IDN_FORMS; form++)
        if (exists(v, form_write(in, (enum idn_form)form, out)))
            return true;
    return false;
}

static bool domain_is_local(struct store_view *v, const char *address)
{
    AUTO_ARENA arena = {};
    struct slice domain;
    const char *at = strrchr(address, '@');
    return at && store_domain_form(&arena, slice_str(at + 1), &domain) && store_domain_place(v, domain) == DOMAIN_HERE;
}

static const char *spelling_find(struct store_view *v, struct slice in, enum idn_form otherwise,
                                 char out[ADDRESS_TEXT_MAX])
{
    if (idn_is_ascii(slice_str(address_ascii(in, out))) || !v || !domain_is_local(v, out))
        return out;
    return form_find(v, in, name_exists, out) || form_find(v, in, base_exists, out) ? out
                                                                                    : form_write(in, otherwise, out);
}

const char *address_to_find(struct store_view *v, struct slice in, char out[ADDRESS_TEXT_MAX])
{
    return spelling_find(v, in, IDN_AS_GIVEN, out);
}

const char *address_to_store(struct store_view *v, struct slice in, char out[ADDRESS_TEXT_MAX])
{
    return spelling_find(v, in, IDN_NFC, out);
}
