/* The domain of an address from the wire, whose quoted local part may contain an "@". Pure. */
#ifndef BASE_DOMAIN_PART_H
#define BASE_DOMAIN_PART_H

#include "base/slice.h"

/* What follows the last "@", or all of it if there is none. */
static inline struct slice domain_part_or_all(struct slice address)
{
    size_t at = address.n;
    while (at > 0 && address.p[at - 1] != '@')
        at--;
    return slice_from(address, at);
}

/* Empty if there is no "@". */
static inline struct slice domain_part(struct slice address)
{
    const struct slice domain = domain_part_or_all(address);
    return domain.n < address.n ? domain : slice_from(address, address.n);
}

/* Whether `name` is the domain or one of its subdomains, ignoring ASCII case. */
static inline bool domain_is_within(struct slice name, struct slice domain)
{
    if (name.n <= domain.n)
        return slice_ieq(name, domain);
    return name.p[name.n - domain.n - 1] == '.' && slice_ieq(slice_from(name, name.n - domain.n), domain);
}

#endif
