/* Crash records, and the blocks that follow from them. Pure.
 *
 * A record is a JSON object with the members that handler.c writes, "backtrace", and "cleared" once the operator has lifted its
 * blocks. A set is an object of records by their ids. Sets are merged by union, and members are only ever added to a record, so
 * nodes agree whatever the order of their exchanges. */
#ifndef NODE_CRASH_RECORDS_H
#define NODE_CRASH_RECORDS_H

#include "base/crash.h"

#include <jansson.h>

#define CRASH_CAUSE_PARSER "parser process" /* maild itself has survived */
enum {
    CRASH_SET_BYTES_MAX = 400 * 1024,       /* as compact JSON */
    CRASH_TEMPORARY_MS = 15 * 60 * 1000,    /* how long a block lasts that covers more than what has crashed */
    CRASH_COUNTED_MS = 24 * 60 * 60 * 1000, /* how long a crash counts towards such a block */
};

int64_t crash_record_number(const json_t *record, const char *key);
bool crash_record_is_cleared(const json_t *record);
/* Its strings point into the record. */
struct crash_context crash_record_context(const json_t *record);

/* Copies what is new from `other`, which may be any JSON. Beyond the size limit, the oldest records are dropped, cleared ones
 * first. Returns whether the set has changed. */
bool crash_set_merge(json_t *set, json_t *other);
/* A new array of the records: newest first, cleared ones last. */
json_t *crash_set_sorted(json_t *set);

/* The keys that are blocked at that time. The caller closes the map. */
struct number_map crash_set_blocks(json_t *set, int64_t now_ms);
/* The scopes in which the record's subject is blocked, a bit for each. */
unsigned crash_record_blocks(const json_t *record, const struct number_map *blocks);
/* Clears that record and those that share a block with it, or all if id is NULL. Returns how many were not cleared before. */
unsigned crash_set_clear(json_t *set, const char *id, int64_t now_ms);

#endif
