/* When an address last ceased to be somebody's: its user was removed or renamed, it was removed as an alias, or its domain was
 * renamed, or became or ceased to be a domain alias. Any thread.
 *
 * The times are kept in a fixed number of internal settings, by a hash of the name, so they need no expiry. A collision can only make
 * an address look released later than it was. */
#ifndef STORE_ADDRESS_RELEASE_H
#define STORE_ADDRESS_RELEASE_H

#include "base/buf.h"
#include "store/store.h"

enum { STORE_FORMAT_ADDRESS_RELEASE = 4, STORE_FORMAT_RENAMED_RELEASE = 7 };

/* Seconds since the epoch, never earlier than the truth; 0: it never was. The activation of the format, a restore and a recovery
 * count for every address, because what preceded them is not known. INT64_MAX below that format. address: canonical. */
int64_t store_address_released(struct store_view *v, struct slice address);

/* The same, but only for what happened to this address in this spelling, not to its domain or the cluster. */
int64_t store_address_released_alone(struct store_view *v, struct slice address);

/* A domain from another cluster brings the times for the addresses in use. They hold until this cluster records a later release.
 * Any other address counts as released on arrival. */
#define ARRIVED_ATTRIBUTE "move.arrived"   /* of the domain: seconds and the MODSEQ, each a u64 */
#define RELEASED_ATTRIBUTE "move.released" /* of an account or alias: what the next function appends */
void store_address_releases_write(struct store_view *v, struct slice address, struct buf *out);

/* Was format 4 not yet active at that time of the state? False within the second of the activation. */
bool store_predates_format_4(struct store_view *v, int64_t time_ms);
/* Has the cluster ever been restored or recovered? */
bool store_was_renewed(struct store_view *v);

#endif
