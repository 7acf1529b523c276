#include "node/identity/directory/domain_tenure.h"

#include "base/domain_part.h"
#include "node/core/runtime/address.h"
#include "store/arrival.h"
#include "store/domains.h"

static struct slice name_of(struct slice address_or_domain, char name[ADDRESS_TEXT_MAX])
{
    address_ascii(domain_part_or_all(address_or_domain), name);
    slice_lower(name, slice_str(name));
    return slice_str(name);
}

int64_t domain_tenure_start_ms(struct store_view *v, struct slice address_or_domain)
{
    char text[ADDRESS_TEXT_MAX];
    return store_domain_since_ms(v, name_of(address_or_domain, text));
}

bool domain_tenure_covers(struct store_view *v, struct slice address_or_domain, int64_t time_ms, int64_t stored_ms)
{
    char text[ADDRESS_TEXT_MAX];
    const struct slice name = name_of(address_or_domain, text);
    return time_ms >= store_domain_since_ms(v, name) && stored_ms >= store_domain_hosted_ms(v, name);
}
