/* Table ownership (store/ownership.h), and the lookups that views and the state machine share. It exists from
 * STORE_FORMAT_OWNERSHIP on, and is empty in a cluster that has never been paired.
 *
 *   key           value
 *   "a", domain   a string: it was an alias of this domain when that copy was purged
 *   "d", domain   struct ownership
 *   "f", domain   an empty string: it is frozen
 *   "p", account  an empty string: the account was purged with a copy of its domain
 *   "u"           u64: store_unconfirmed
 *   "w", domain   a string: upkeep has work for this domain, and continues at this key of table address */
#ifndef STORE_TABLES_OWNERSHIP_SCHEMA_H
#define STORE_TABLES_OWNERSHIP_SCHEMA_H

#include "store/ownership.h"
#include "store/tables/domain_schema.h"

#define OWNERSHIP_ALIAS "a"
#define OWNERSHIP_RECORD "d"
#define OWNERSHIP_FREEZES "f"
#define OWNERSHIP_PURGED "p"
#define OWNERSHIP_UNCONFIRMED "u"
#define OWNERSHIP_WORK "w"

struct slice key_purged_account(struct key *k, uint64_t account);
/* As store_ownership and store_unconfirmed. */
struct ownership ownership_lookup(struct table_reader t, struct slice domain);
uint64_t unconfirmed_lookup(struct table_reader t);
bool record_ownership_valid(struct slice key, struct slice value);

#endif
