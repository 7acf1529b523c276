/* Keys and records of the tiering tables, with the conventions of schema.h. They exist from STORE_FORMAT_TIERING on. Pure.
 *
 *   table     key      value
 *   tiering   "t"      struct store_tiering
 *   pack      pack     struct store_pack
 *   location  email    where a cold body is
 *   linger    hash 32  where an unreferenced cold body is, and since when it is unreferenced
 *
 * Locations are not part of the content records: those share full pages with the summaries, which would all be split. */
#ifndef STORE_TABLES_TIERING_SCHEMA_H
#define STORE_TABLES_TIERING_SCHEMA_H

#include "store/tables/schema.h"
#include "store/tiering.h"

enum { TIERING_FIELD_MAX = 256 * 1024 }; /* bytes of store_tiering.bucket, and of .keys */

struct slice key_tiering(void);

void record_tiering_write(struct buf *b, const struct store_tiering *r);
bool record_tiering_read(struct slice v, struct store_tiering *r);

/* Without the id, which is in the key. */
void record_pack_write(struct buf *b, const struct store_pack *r);
bool record_pack_read(struct slice v, struct store_pack *r);

struct location_record {
    uint64_t pack;
    uint32_t offset, length;
};
void record_location_write(struct buf *b, const struct location_record *r);
bool record_location_read(struct slice v, struct location_record *r);

struct linger_record {
    struct location_record at;
    int64_t since_ms;
};
void record_linger_write(struct buf *b, const struct linger_record *r);
bool record_linger_read(struct slice v, struct linger_record *r);

/* record_valid for these tables. */
bool record_tiering_valid(enum table t, struct slice key, struct slice value);

#endif
