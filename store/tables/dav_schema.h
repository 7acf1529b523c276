/* The records of calendars and contacts (store/dav.h), and the lookups that views and the state machine share. From STORE_FORMAT_DAV on.
 *
 * A key of table `dav` is the account, the kind of row as one byte, and:
 *
 *   HEAD        -                                   dav_head
 *   COLLECTION  collection                          dav_collection; a ready-made one has none until it changes
 *   PATH        is address book, name               the id of a created collection
 *   PROPERTIES  collection                          n × (bytes name, bytes value)
 *   GRANT       collection, grantee                 dav_grant
 *   RECEIVED    owner, collection                   -  under the grantee's account
 *   ITEM        collection, version                 dav_item; this order is the change log
 *   TOMBSTONE   collection, version                 the name that was deleted
 *   NAME        collection, name                    the version of its item or tombstone
 *   UID         128 bits of SHA-256, collection     the version
 *   SPAN        collection, class, start, version   the end. A class has the spans up to one length, which bounds a query's look-back
 *   DATA        version                             the LZ4 block of an item or kept item
 *   KEPT        time of deletion, version           dav_kept
 *   REMOVED     collection                          dav_kept of a collection whose rows Upkeep is still removing
 *   DUE         dav_due, time, account              -  under account 0
 *
 * Table `schedule` (store/schedule.h) has the keys (job, 0) for the progress and (job, 1) for the value. */
#ifndef STORE_TABLES_DAV_SCHEMA_H
#define STORE_TABLES_DAV_SCHEMA_H

#include "store/dav_kept.h"
#include "store/tables/domain_schema.h"
#include "store/tables/fields.h"

enum dav_row {
    DAV_ROW_HEAD,
    DAV_ROW_COLLECTION,
    DAV_ROW_PATH,
    DAV_ROW_PROPERTIES,
    DAV_ROW_GRANT,
    DAV_ROW_RECEIVED,
    DAV_ROW_ITEM,
    DAV_ROW_TOMBSTONE,
    DAV_ROW_NAME,
    DAV_ROW_UID,
    DAV_ROW_SPAN,
    DAV_ROW_DATA,
    DAV_ROW_KEPT,
    DAV_ROW_REMOVED,
    DAV_ROW_DUE,
    DAV_ROWS
};
enum { DAV_KEY_PREFIX = 9, DAV_SPAN_CLASSES = 7, SCHEDULE_PROGRESS = 0, SCHEDULE_VALUE = 1 };

enum dav_due {
    DAV_DUE_NEVER,
    DAV_DUE_AT,      /* at that time */
    DAV_DUE_EXPIRED, /* the cluster's retention period after it */
};
struct dav_head {
    uint64_t version; /* the last one given */
    uint64_t items, collections, grants;
    uint64_t kept_weight;
    uint8_t due; /* these two: its row in DUE */
    int64_t due_ms;
};
static inline uint64_t dav_kept_weight(const struct dav_kept *k)
{
    return 1024 + (uint64_t)k->item.size + k->properties.n;
}
/* The longest LZ4 block of an item. */
static inline size_t dav_data_max(size_t size)
{
    return size + size / 128 + 16;
}

/* ---- keys ---- */

/* DAV_KEY(k, ITEM, account, collection, version). With fewer numbers it is a prefix. */
#define DAV_KEY(k, row, ...)                                                                                           \
    key_dav(k, DAV_ROW_##row, (const uint64_t[]){__VA_ARGS__}, sizeof((uint64_t[]){__VA_ARGS__}) / sizeof(uint64_t))
struct slice key_dav(struct key *k, enum dav_row row, const uint64_t *numbers, size_t n);
/* These accept names of any length. */
struct slice key_dav_path(struct key *k, uint64_t account, unsigned kind, struct slice name);
struct slice key_dav_name(struct key *k, const struct dav_collection *c, struct slice name);
/* DAV_ID_ANY: the prefix for all collections. */
struct slice key_dav_uid(struct key *k, uint64_t account, struct slice uid, uint64_t collection);
struct slice key_dav_span(struct key *k, const struct dav_item *item);
/* The numbers after the kind of row, from 0. */
static inline uint64_t key_dav_number(struct slice key, size_t at)
{
    return get_be64(key.p + DAV_KEY_PREFIX + 8 * at);
}
/* Maps signed times to unsigned ones in the same order. */
static inline uint64_t dav_time_ordered(int64_t time)
{
    return (uint64_t)time ^ (uint64_t)1 << 63;
}
uint64_t dav_span_class_max(unsigned span_class); /* seconds */

/* The scheduling inbox and the records of meetings are the server's: they have limits of their own, and are not retained. */
static inline bool dav_is_counted(uint64_t collection)
{
    return collection != DAV_ID_INBOX && collection != DAV_ID_HOME;
}
static inline bool dav_uid_is_indexed(uint64_t collection, struct slice uid)
{
    return uid.n > 0 && collection != DAV_ID_INBOX;
}

/* ---- values ---- */

extern const struct field dav_head_fields[], dav_collection_fields[], dav_grant_fields[], dav_item_fields[],
    dav_kept_fields[];
/* Also for records that contain an item. `at` is empty, or the member with a dot. */
// NOLINTBEGIN(bugprone-macro-parentheses)
#define DAV_ITEM_FIELDS(T, at)                                                                                         \
    U64(T, at account), U64(T, at collection), U64(T, at version), BYTES(T, at name, DAV_NAME_MAX),                    \
        BYTES(T, at uid, DAV_UID_MAX), BYTES(T, at etag, DAV_TAG_MAX), BYTES(T, at schedule_tag, DAV_TAG_MAX),         \
        U32(T, at component), U32(T, at flags), U64(T, at start_s), U64(T, at end_s),                                  \
        BYTES(T, at summary, DAV_SUMMARY_MAX), U32(T, at size), U64(T, at modified_ms)
#define DAV_COLLECTION_FIELDS(T, at)                                                                                   \
    U64(T, at account), U64(T, at id), U8(T, at kind), U32(T, at components), BYTES(T, at name, DAV_NAME_MAX)
// NOLINTEND(bugprone-macro-parentheses)
bool record_dav_valid(enum table t, struct slice key, struct slice value);

/* ---- lookups. False: there is none ---- */

/* A view or a batch. */
struct dav_reader {
    struct table_reader table;
    void (*damaged)(void *arg);
};
struct dav_reader dav_view_reader(struct store_view *v);

bool dav_decode(struct dav_reader r, struct slice value, const struct field *fields, void *record_r);
bool dav_record_get(struct dav_reader r, struct slice key, const struct field *fields, void *record_r);
uint64_t dav_number_get(struct dav_reader r, struct slice key);     /* 0: none */
struct slice dav_opaque_get(struct dav_reader r, struct slice key); /* empty: none */

/* Tells apart the accounts and restores in which versions repeat. It stays when the account moves to another cluster. */
uint64_t dav_history(struct table_reader t, uint64_t account);
struct dav_head dav_head_get(struct dav_reader r, uint64_t account);
bool dav_collection_load(struct dav_reader r, uint64_t account, uint64_t id, struct dav_collection *c_r);
uint64_t dav_collection_named(struct dav_reader r, uint64_t account, unsigned kind, struct slice name); /* 0: none */
bool dav_item_load(struct dav_reader r, const struct dav_collection *c, uint64_t version, struct dav_item *item_r);
bool dav_item_named(struct dav_reader r, const struct dav_collection *c, struct slice name, struct dav_item *item_r);
/* If there is none, *g_r is one without a level. */
bool dav_grant_load(struct dav_reader r, uint64_t account, uint64_t collection, uint64_t grantee,
                    struct dav_grant *g_r);
enum dav_level dav_level_of(struct dav_reader r, const struct dav_collection *c, uint64_t actor);

#endif
