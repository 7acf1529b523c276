/* The history of addresses, in internal settings, for views and apply. ID and HASH have 16 hexadecimal digits.
 *
 *   held-id.DOMAIN  the ID of a name that was part of a rename; any other domain's is the hash of its name
 *   held.ID.HASH    struct address_history, as four u64, by the hash of the local part. That of the empty one has the domain's mark
 *   held-name.NAME  the same for the name of a domain or domain alias that was dropped. Its holder is an ID, and its marks are times
 *   held-freed.HASH struct freed_name, as two u64 and the rest, by the hash of a domain's name or of a paired cluster's address */
#ifndef STORE_TABLES_ADDRESS_HISTORY_SCHEMA_H
#define STORE_TABLES_ADDRESS_HISTORY_SCHEMA_H

#include "base/mem.h"
#include "store/tables/domain_schema.h"

#define HELD_ID_PREFIX "held-id."
#define HELD_NAME_PREFIX "held-name."

enum { ADDRESS_HISTORY_HASH_DIGITS = 16, ADDRESS_HOPS_MAX = 20 };

struct address_history {
    uint64_t last;   /* the mark of the last change */
    uint64_t holder; /* who had the address until then; 0: no single account */
    uint64_t other;  /* the mark of the last change that ended another holder's time */
    uint64_t ended;  /* the mark of the last change other than growing into a list */
};

/* A name that was removed or replaced, from STORE_FORMAT_SAFE_DEFAULTS on. A domain that has moved to a paired cluster has none. */
struct freed_name {
    int64_t last_ms;
    int64_t other_ms;       /* the last time that it had another successor, or none */
    struct slice successor; /* the name under which its owner lives on; may be empty */
};

uint64_t address_history_id(struct table_reader t, struct slice domain);
/* In k: the prefix of a domain's settings, and the name of an address's. */
struct slice address_history_prefix(struct table_reader t, struct key *k, struct slice domain);
struct slice address_history_key(struct table_reader t, struct key *k, struct slice address);
/* "@DOMAIN", whose `last` is the domain's mark. */
struct slice address_of_mark(struct slice address);
bool address_history_is_valid(struct slice value);
/* All zero if there is none. */
struct address_history address_history_get(struct table_reader t, struct slice address);
struct address_history address_history_of_name(struct table_reader t, struct slice domain);
struct slice freed_name_key(struct key *k, struct slice name);
/* The same. The successor lies in the map. */
struct freed_name freed_name_get(struct table_reader t, struct slice name);

/* The hash of the account's identity. As in store_dav_account_id, a second copy of one original is somebody else. */
uint64_t address_holder(struct table_reader t, uint64_t account, int64_t created_ms);

struct address_path {
    struct slice hops[ADDRESS_HOPS_MAX];
    size_t n;
    uint64_t account; /* at its end, or 0 */
};
/* Follows aliases with one target, and drops a +detail. */
struct address_path address_path_find(struct table_reader t, struct arena *a, struct slice address);

#endif
