#include "node/directory/domain_tenure.h"

#include "node/runtime/address.h"
#include "store/domains.h"

#include <ctype.h>

int64_t domain_tenure_start_ms(struct store_view *v, struct slice address_or_domain)
{
    char name[ADDRESS_TEXT_MAX];
    size_t at = address_or_domain.n;
    while (at > 0 && address_or_domain.p[at - 1] != '@')
        at--;
    address_ascii(slice_from(address_or_domain, at), name);
    for (char *c = name; *c; c++)
        *c = (char)tolower((unsigned char)*c);
    return store_domain_since_ms(v, slice_str(name));
}
