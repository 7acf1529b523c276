/* Records of the sweep after a user's removal (store/removal.h). They exist from STORE_FORMAT_REMOVAL on, while a sweep runs.
 *
 *   table    key              string
 *   setting  removed.ADDRESS  pass u64: the first one that began after the removal. ADDRESS is in the primary domain, and
 *                             was a user's, or is an alias that the sweep has emptied. The account u64 of a user who is kept follows
 *   setting  removed.DOMAIN   the same, for all addresses of a name that a rename has freed; from STORE_FORMAT_ALIAS_REMOVAL on
 *                             From STORE_FORMAT_SAFE_DEFAULTS on, also of a removed domain or domain alias
 *   setting  returning.ADDRESS  "1": its dormant references are returning; from STORE_FORMAT_DORMANT on
 *   setting  removal.sweep    pass u64, phase u8, and in the remaining bytes the key at which the phase continues */
#ifndef STORE_TABLES_REMOVAL_SCHEMA_H
#define STORE_TABLES_REMOVAL_SCHEMA_H

#include "base/mem.h"
#include "store/removal.h"
#include "store/tables/domain_schema.h"

#define REMOVED_PREFIX "removed."
#define RETURNING_PREFIX "returning."
#define SWEEP_SETTING SLICE_LITERAL("removal.sweep")

/* Is this lower-case address recorded as removed, in any of its domain's names? Also takes a domain. */
bool address_is_removed(struct table_reader t, struct slice address);
/* The recorded address or domain that a text names, in any letter case and with or without a +detail. In the arena; empty: none. */
struct slice removed_name_find(struct table_reader t, struct arena *a, struct slice text);
/* If the address is in a recorded domain that has a successor, its spelling there, in the arena. Otherwise the address itself. */
struct slice removed_domain_follow(struct table_reader t, struct arena *a, struct slice address);
/* In k: the attribute of its domain that has the dormant references of an address (store/dormant.h). */
struct slice dormant_attribute_name(struct key *k, struct slice address);
/* For dormant.former, in the arena: the keys of an alias's targets, which have a NUL between them. */
struct slice dormant_keys(struct table_reader t, struct arena *a, struct slice alias, struct slice targets);
bool dormant_keys_meet(struct slice a, struct slice b);

#endif
