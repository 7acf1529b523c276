/* Subaddresses (RFC 5233): "user+detail@domain", with a set of delimiter characters as in Postfix's recipient_delimiter. Pure. */
#ifndef BASE_SUBADDRESS_H
#define BASE_SUBADDRESS_H

#include "base/slice.h"

#define SUBADDRESS_DEFAULT SLICE_LITERAL("+")
enum { SUBADDRESS_MAX = 512 }; /* bytes; a longer address has no detail */

/* The address without its last detail, in `out`, which may hold `address`. Empty: it has none. All that follows the first "+" is
 * one detail. Other delimiters also occur in names, so repeated calls give each shorter address in turn. */
struct slice subaddress_strip(struct slice delimiters, struct slice address, uint8_t out[SUBADDRESS_MAX]);
/* Where the detail's delimiter is in a local part, or local.n. If the local part is that of `user`, or a subaddress of it,
 * only a "+" splits that name. */
size_t subaddress_split(struct slice delimiters, struct slice local, struct slice user);

#endif
