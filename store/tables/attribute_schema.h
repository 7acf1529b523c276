/* Keys and records of the attribute tables, with the conventions of schema.h. They exist from STORE_FORMAT_ATTRIBUTES on. Pure.
 *
 *   table      key                                               value
 *   holder     kind u8, then nothing, a domain, an account,      the holder's id, and its number of attributes (never 0)
 *              or an alias as in table address
 *   attribute  holder, name                                      the value
 *
 * Attributes are keyed by a holder id so that renaming or removing their owner changes one row. The ids come from the counter of
 * mailboxes and parts: CHORE_PURGE removes the rows of a holder that is gone. */
#ifndef STORE_TABLES_ATTRIBUTE_SCHEMA_H
#define STORE_TABLES_ATTRIBUTE_SCHEMA_H

#include "store/attributes.h"
#include "store/tables/schema.h"

/* Accepts any name: one that is not canonical gives a key that no row has. */
struct slice key_holder(struct key *k, struct attribute_owner owner);
/* The owner's name points into the key or into k. */
bool key_holder_read(struct slice key, struct key *k, struct attribute_owner *owner_r);
/* Accepts any name: one that is too long gives a key that no row has. */
struct slice key_attribute(struct key *k, uint64_t holder, struct slice name);
bool attribute_name_valid(struct slice name);

struct holder_record {
    uint64_t id;
    uint32_t count;
};
void record_holder_write(struct buf *b, const struct holder_record *r);
bool record_holder_read(struct slice v, struct holder_record *r);
/* An attribute's value is an opaque record. */

/* record_valid for these tables. */
bool record_attribute_valid(enum table t, struct slice key, struct slice value);

#endif
