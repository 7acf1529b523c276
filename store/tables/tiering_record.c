/* The records of tiering_schema.h. */
#include "store/tables/fields.h"
#include "store/tables/tiering_schema.h"

static const struct field tiering_fields[] = {
    U64(struct store_tiering, version),
    BOOL(struct store_tiering, enabled),
    BYTES(struct store_tiering, bucket, TIERING_FIELD_MAX),
    BYTES(struct store_tiering, keys, TIERING_FIELD_MAX),
    U64(struct store_tiering, next_pack),
    U64(struct store_tiering, packs),
    U64(struct store_tiering, pack_bytes),
    U64(struct store_tiering, live_bytes),
    U64(struct store_tiering, cold_bodies),
    U64(struct store_tiering, cold_bytes),
    U64(struct store_tiering, horizon),
    U64(struct store_tiering, rewrite_below),
    U64(struct store_tiering, shared_below),
    BOOL(struct store_tiering, announce),
    U64(struct store_tiering, lineage),
    U64(struct store_tiering, token),
    U64(struct store_tiering, token_before),
    U64(struct store_tiering, notice),
    FIELDS_END,
};

/* The nonce follows these. */
static const struct field pack_fields[] = {
    U32(struct store_pack, key),         U64(struct store_pack, version),    U64(struct store_pack, bytes),
    U64(struct store_pack, live_bodies), U64(struct store_pack, live_bytes), U64(struct store_pack, created_ms),
    U64(struct store_pack, used_ms),     BOOL(struct store_pack, deleting),  FIELDS_END,
};

static const struct field location_fields[] = {
    U64(struct location_record, pack),
    U32(struct location_record, offset),
    U32(struct location_record, length),
    FIELDS_END,
};

static const struct field linger_fields[] = {
    U64(struct linger_record, at.pack),
    U32(struct linger_record, at.offset),
    U32(struct linger_record, at.length),
    U64(struct linger_record, since_ms),
    FIELDS_END,
};

struct slice key_tiering(void)
{
    return SLICE_LITERAL("t");
}

void record_tiering_write(struct buf *b, const struct store_tiering *r)
{
    fields_write(b, tiering_fields, r);
}

bool record_tiering_read(struct slice v, struct store_tiering *r)
{
    return fields_read_all(v, tiering_fields, r);
}

void record_pack_write(struct buf *b, const struct store_pack *r)
{
    fields_write(b, pack_fields, r);
    buf_append(b, r->nonce, PACK_NONCE_SIZE);
}

bool record_pack_read(struct slice v, struct store_pack *r)
{
    if (v.n < PACK_NONCE_SIZE)
        return false;
    r->id = 0;
    memcpy(r->nonce, v.p + v.n - PACK_NONCE_SIZE, PACK_NONCE_SIZE);
    return fields_read_all(slice_first(v, v.n - PACK_NONCE_SIZE), pack_fields, r);
}

void record_location_write(struct buf *b, const struct location_record *r)
{
    fields_write(b, location_fields, r);
}

bool record_location_read(struct slice v, struct location_record *r)
{
    return fields_read_all(v, location_fields, r) && r->pack != 0;
}

void record_linger_write(struct buf *b, const struct linger_record *r)
{
    fields_write(b, linger_fields, r);
}

bool record_linger_read(struct slice v, struct linger_record *r)
{
    return fields_read_all(v, linger_fields, r) && r->at.pack != 0;
}

bool record_tiering_valid(enum table t, struct slice key, struct slice value)
{
    switch (t) {
    case TABLE_TIERING:
        return slice_eq(key, key_tiering()) && record_tiering_read(value, &(struct store_tiering){0});
    case TABLE_PACK:
        return key.n == sizeof(uint64_t) && record_pack_read(value, &(struct store_pack){0});
    case TABLE_LOCATION:
        return key.n == sizeof(uint64_t) && record_location_read(value, &(struct location_record){0});
    default:
        return key.n == BODY_HASH_SIZE && record_linger_read(value, &(struct linger_record){0});
    }
}
