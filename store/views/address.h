/* What an address is by itself, in a view. All that delivery (resolve.c) and sending (sender.c) share: it follows no alias
 * and decides nothing, so that a change to one of them cannot open the other. */
#ifndef STORE_VIEWS_ADDRESS_H
#define STORE_VIEWS_ADDRESS_H

#include "base/mem.h"
#include "store/tables/domain_schema.h"
#include "store/tables/env.h"

struct table_reader view_reader(struct store_view *v); /* domains.c */

/* The record of this address in canonical form, also if its domain is an alias: 0, ERR_NOTFOUND or ERR_CORRUPT. */
int address_get(struct store_view *v, struct slice address, struct address_record *r_r);
/* The record of its store_address_owner. */
bool address_find(struct store_view *v, struct slice address, struct address_record *r_r);

#endif
