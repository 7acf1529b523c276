/* What a point has, as text: "merlion backup 1", a line each for its fields, one for each pack that it needs with the bytes
 * that it needs of it, and a checksum of all before. A point that refers to cold bodies has "merlion backup 2" and the
 * further field "cold". One whose metadata is in chunks has "merlion backup 3", "cold" and "chunks". Pure. */
#ifndef STORE_BACKUP_MANIFEST_H
#define STORE_BACKUP_MANIFEST_H

#include "base/buf.h"
#include "base/err.h"

enum { MANIFEST_MAX = 64 << 20 };

struct pack_use {
    uint32_t number;
    uint64_t bytes;
};
struct manifest {
    uint64_t cluster, index, term, time_ms, format;
    uint64_t state; /* bytes */
    uint64_t bodies, lost;
    uint64_t cold;          /* bodies that are only in the tiering bucket; not in the list, nor counted in `bodies` */
    uint64_t chunks;        /* 0: the state and the list are files of their own */
    uint64_t keys;          /* XXH3 of that file; 0: there is none */
    struct pack_use *packs; /* ascending */
    size_t pack_n, pack_cap;
};
void manifest_close(struct manifest *m);
/* How much of a pack the point needs; NULL: nothing yet. */
struct pack_use *manifest_pack(const struct manifest *m, uint32_t number);
void manifest_pack_add(struct manifest *m, uint32_t number, uint64_t bytes);
void manifest_write(const struct manifest *m, struct buf *out);
/* ERR_CORRUPT; ERR_VERSION: of another version. Nothing to close then. */
int manifest_read(struct slice text, struct manifest *m_r);

#endif
