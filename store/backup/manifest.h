/* What a point has, as text: "merlion backup 1", a line each for its fields, one for each pack that it needs with the bytes
 * that it needs of it, and a checksum of all before. A point that refers to cold bodies has "merlion backup 2" and the
 * further field "cold". One whose metadata is in chunks has "merlion backup 3", "cold" and "chunks".
 *
 * "merlion backup 4" has a chain (chain.h): all fields, then "delta BYTES ENTRIES" for each delta. Every run reads all manifests, so
 * packs that are mostly in use are only bits there: "packs N BITS" names pack N + i for each bit i. Only this version is written.
 * Pure. */
#ifndef STORE_BACKUP_MANIFEST_H
#define STORE_BACKUP_MANIFEST_H

#include "base/buf.h"
#include "base/err.h"
#include "base/hash.h"

enum { MANIFEST_MAX = 64 << 20 };
enum {
    MANIFEST_DELTAS_MAX = 200,
    MANIFEST_DELTA_ENTRIES_MAX = 1 << 21 /* of all deltas; a reader holds them in memory */
};
#define PACK_MOSTLY_USED (UINT64_C(1) << 62) /* instead of a number of bytes */

struct pack_use {
    uint32_t number;
    uint64_t bytes;
};
struct manifest_delta {
    uint64_t bytes, entries; /* of its rows; of the list */
};
struct manifest {
    uint64_t cluster, index, term, time_ms, format;
    uint64_t state; /* bytes, without deltas */
    uint64_t bodies, lost;
    uint64_t cold;       /* bodies that are only in the tiering bucket; not in the list, nor counted in `bodies` */
    uint64_t chunks;     /* 0: the state and the list are files of their own */
    uint64_t keys;       /* XXH3 of that file; 0: there is none */
    uint64_t entries;    /* of the list. Without deltas, the same as `bodies` */
    uint64_t chain;      /* its chunks. 0: there is none, and the next three are not stored */
    uint64_t last_email; /* no body of the point has a higher id */
    uint64_t refers;     /* backup_source.refer_to_cold */
    uint64_t pairings;   /* store_pairings_checksum; a line after the fields, unless it is 0 */
    struct sum128 digest;
    struct manifest_delta deltas[MANIFEST_DELTAS_MAX]; /* oldest first */
    size_t delta_n;
    struct pack_use *packs; /* ascending */
    size_t pack_n, pack_cap;
};
void manifest_close(struct manifest *m);
/* How much of a pack the point needs; NULL: nothing yet. */
struct pack_use *manifest_pack(const struct manifest *m, uint32_t number);
void manifest_pack_add(struct manifest *m, uint32_t number, uint64_t bytes);
/* Adds the packs of `other` that are not there yet, with 0 bytes. */
void manifest_packs_join(struct manifest *m, const struct manifest *other);
struct manifest_delta manifest_deltas_sum(const struct manifest *m, size_t n); /* of the first n */
uint64_t manifest_state_bytes(const struct manifest *m);                       /* with deltas */
void manifest_write(const struct manifest *m, struct buf *out);
/* ERR_CORRUPT; ERR_VERSION: of another version. Nothing to close then. */
int manifest_read(struct slice text, struct manifest *m_r);

#endif
