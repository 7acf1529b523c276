/* Records of the sweep after a user's removal (store/removal.h). They exist from STORE_FORMAT_REMOVAL on, while a sweep runs.
 *
 *   table    key              string
 *   setting  removed.ADDRESS  pass u64: the first one that began after the removal. ADDRESS is in the primary domain, and
 *                             was a user's, or is an alias that the sweep has emptied
 *   setting  removed.DOMAIN   the same, for all addresses of a name that a rename has freed; from STORE_FORMAT_ALIAS_REMOVAL on
 *   setting  removal.sweep    pass u64, phase u8, and in the remaining bytes the key at which the phase continues */
#ifndef STORE_TABLES_REMOVAL_SCHEMA_H
#define STORE_TABLES_REMOVAL_SCHEMA_H

#include "store/removal.h"
#include "store/tables/domain_schema.h"

#define REMOVED_PREFIX "removed."
#define SWEEP_SETTING SLICE_LITERAL("removal.sweep")

/* Is this lower-case address recorded as removed, in any of its domain's names? Also takes a domain. */
bool address_is_removed(struct table_reader t, struct slice address);

#endif
