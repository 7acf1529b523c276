/* The changes of addresses that paired clusters have yet to take (store/address_change.h). Any thread. */
#include "store/address_change.h"

#include "store/attributes.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

static bool row_take(void *arg, struct slice name, struct slice value)
{
    struct address_change_row *row = arg;
    (void)snprintf(row->name, sizeof row->name, "%.*s", (int)name.n, name.p);
    row->cluster = strtoull(row->name + strlen(ADDRESS_CHANGE_PREFIX), NULL, 16);
    row->value = value;
    return false;
}

struct address_change_row store_address_change_first(struct store_view *v, uint64_t cluster)
{
    struct address_change_row row = {0};
    char after[sizeof row.name];
    (void)snprintf(after, sizeof after, ADDRESS_CHANGE_PREFIX "%016" PRIx64, cluster);
    store_attribute_each(v, owner_cluster(), SLICE_LITERAL(ADDRESS_CHANGE_PREFIX), slice_str(after), row_take, &row);
    return row;
}
