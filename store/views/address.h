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
/* The same in any case, and when nobody has the address, without its detail (RFC 5233: user+detail). a: for the other
 * spellings. */
bool address_find(struct store_view *v, struct arena *a, struct slice address, struct address_record *r_r);
/* "user+detail@domain" as "user@domain"; empty when there is no detail. */
struct slice address_without_detail(struct arena *a, struct slice address);

#endif
