/* What imports have brought from one calendar or address book of a source. By it a repeated import tells the source's changes from
 * those made on the cluster. One thread.
 *
 * It is stored in the account's attributes "import-items.SOURCE.PART": the version byte 1, and up to ITEM_MAP_PART records of four
 * little-endian 64-bit numbers. */
#ifndef NODE_IMPORT_ITEM_MAP_H
#define NODE_IMPORT_ITEM_MAP_H

#include "base/number_map.h"
#include "store/attributes.h"

enum { ITEM_MAP_PART = 512 };

/* It outlives the copy, so that an item deleted on the cluster is not imported again. */
struct item_record {
    uint64_t uid;          /* its checksum, which also names the copy; 0: the record is void */
    uint64_t key, version; /* at the source; version 0: unknown */
    uint64_t digest;       /* of what was last imported (interchange_digest); 0: nothing */
    /* Not stored. */
    bool is_listed, is_dirty;
};

/* All zero is empty. */
struct item_map {
    uint64_t account, source;
    struct item_record *at;
    size_t n, capacity;
    struct number_map by_uid, by_key;
};

void item_map_load(struct item_map *m, struct store_view *v, uint64_t account, uint64_t source);
void item_map_close(struct item_map *m);
/* NULL, or valid until the next item_map_set. */
struct item_record *item_map_find(const struct item_map *m, const struct number_map *index, uint64_t number);
void item_map_set(struct item_map *m, struct item_record record);
/* Makes c a command that stores some of the changed parts. False: none is left. */
bool item_map_command(struct item_map *m, struct arena *a, struct Merlion__Command *c);

#endif
