/* Subaddresses in a view. The setting recipient_delimiter applies to local domains. Other domains, those of paired clusters too,
 * have only "+", because their users are unknown here. Addresses may be in any case; results are in lower case, in `out`, which
 * may hold the argument. Any thread. */
#ifndef STORE_SUBADDRESS_H
#define STORE_SUBADDRESS_H

#include "base/subaddress.h"

struct store_view;
/* The setting's characters, valid until the view closes. */
struct slice store_delimiters(struct store_view *v);
/* As subaddress_strip. */
struct slice store_address_strip(struct store_view *v, struct slice address, uint8_t out[SUBADDRESS_MAX]);
/* The user or alias that gets its mail: the address itself, or else the longest of which it is a subaddress. Empty: none. */
struct slice store_address_owner(struct store_view *v, struct slice address, uint8_t out[SUBADDRESS_MAX]);
/* Would its mail go to `base`, which need not exist? Their domains are not compared. */
bool store_address_extends(struct store_view *v, struct slice address, struct slice base);

#endif
