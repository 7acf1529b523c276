#include "store/old_server.h"

#include "store/attributes.h"
#include "store/tables/text.h"

struct slice store_old_server(struct store_view *v, struct slice domain)
{
    struct slice value;
    (void)store_attribute_get(v, owner_domain(domain), SLICE_LITERAL(ATTRIBUTE_OLD_SERVER), &value);
    return value;
}

bool store_old_server_takes(struct store_view *v, struct slice address)
{
    struct slice domain = address_domain(address), local = slice_first(address, address.n - domain.n - 1);
    return domain.n > 0 && slice_find(local, '%') == local.n && slice_find(local, '!') == local.n &&
           slice_find(local, '@') == local.n && store_old_server(v, domain).n > 0;
}
