#include "store/views/address.h"

#include "store/tables/text.h"
#include "store/views/ownership.h"

int address_get(struct store_view *v, struct slice address, struct address_record *r_r)
{
    struct slice value;
    if (!address_lookup(view_reader(v), address, &value) || view_hides_domain(v, address_domain(address)))
        return ERR_NOTFOUND;
    return view_whole(v, TABLE_ADDRESS, record_address_read(value, r_r)) ? 0 : ERR_CORRUPT;
}

struct slice store_delimiters(struct store_view *v)
{
    return address_delimiters(view_reader(v));
}

struct slice store_address_strip(struct store_view *v, struct slice address, uint8_t out[SUBADDRESS_MAX])
{
    return address_strip(view_reader(v), address, out);
}

bool store_address_extends(struct store_view *v, struct slice address, struct slice base)
{
    return address_extends(view_reader(v), address, base);
}

static struct slice owner_find(struct store_view *v, struct slice address, uint8_t out[SUBADDRESS_MAX],
                               struct address_record *r_r)
{
    int rc = ERR_NOTFOUND;
    address = address_lower(address, out);
    while (address.n > 0 && (rc = address_get(v, address, r_r)) == ERR_NOTFOUND)
        address = store_address_strip(v, address, out);
    return rc == 0 ? address : SLICE_LITERAL("");
}

struct slice store_address_owner(struct store_view *v, struct slice address, uint8_t out[SUBADDRESS_MAX])
{
    struct address_record record;
    return owner_find(v, address, out, &record);
}

bool address_find(struct store_view *v, struct slice address, struct address_record *r_r)
{
    uint8_t owner[SUBADDRESS_MAX];
    return owner_find(v, address, owner, r_r).n > 0;
}
