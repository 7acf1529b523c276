/* Tiering in the replicated state: which bodies are cold, and in which pack of the bucket each of them is.
 * docs/internals/tiering.md has the design; store/cold.h reads and writes packs. Views: any thread.
 *
 *   body   hot ──PackPlace──► cold ──last reference goes──► lingering ──PackUpkeep──► gone
 *           ▲──BodyRecall─────┘ ▲─────────referenced again───────┘
 *
 *   pack   PackBegin ──► uploaded, read back ──PackPlace──► in use ──► empty ──delay, PackDelete──► deleting
 *                                                            ──object removed, PackDelete.forget──► gone
 *
 * A node may drop its copy of a cold body even while that copy is promised to a command (until_ms, store/bodies.h), if the
 * promise ends within TIERING_LINGER_MS. Such a command finds the body cold or lingering, and so needs no copy. */
#ifndef STORE_TIERING_H
#define STORE_TIERING_H

#include "store/store.h"

enum {
    STORE_FORMAT_TIERING = 3,
    TIERING_LINGER_MS = 3 * 3600 * 1000, /* also the shortest time for which an empty pack stays */
    TIERING_PLACE_MAX = 512,             /* bodies in one PackPlace */
    PACK_NONCE_SIZE = 16,
    PACK_NAME_SIZE = 64,
};

/* An internal setting, in decimal: the state's time in ms at which the oldest retained restore point began that refers to
 * packs without having copied their bodies. Packs that were in use at that time or later are not deleted. */
#define TIERING_BACKUP_HOLD "backup.packs_since"

struct store_tiering {
    /* Set by TieringSet. */
    uint64_t version;    /* counts the changes of the next three */
    bool enabled;        /* false: cold bodies are brought back to the nodes */
    struct slice bucket; /* node/mailbox/objectstore/storage_config.h; empty: none */
    struct slice keys;   /* the encryption keys, sealed; empty: none yet */

    uint64_t next_pack;
    uint64_t packs, pack_bytes;       /* all that may exist in the bucket */
    uint64_t live_bytes;              /* the part of pack_bytes that holds cold bodies */
    uint64_t cold_bodies, cold_bytes; /* cold_bytes: uncompressed, as store_stats.body_bytes */
    uint64_t horizon;                 /* a hint: bodies up to this email id have been considered for tiering */
    uint64_t rewrite_below;           /* packs with lower ids are compacted, however full they are */

    /* Protection against a restored or cloned cluster on the same bucket (store/cold/ownership.c). */
    uint64_t shared_below; /* another cluster may use the packs with lower ids, so they are never deleted */
    bool announce;         /* restored or recovered, and the other clusters have not been told */
    uint64_t lineage, token, token_before, notice;
};
/* All zero if object storage was never configured. The slices are valid as long as the view. */
void store_tiering_get(struct store_view *v, struct store_tiering *t_r);

struct store_pack {
    uint64_t id;
    uint8_t nonce[PACK_NONCE_SIZE]; /* random, so that no name is used twice, even by a clone */
    uint32_t key;                   /* the id of its encryption key */
    uint64_t version;               /* store_tiering.version at its creation */
    uint64_t bytes;
    uint64_t live_bodies, live_bytes;
    int64_t created_ms, used_ms; /* used_ms: when a body last entered or left it */
    bool deleting;
};
int store_pack_get(struct store_view *v, uint64_t id, struct store_pack *p_r); /* 0 or ERR_NOTFOUND */
/* In ascending order, from the first id above `after`. Stops when each returns false. */
void store_pack_each(struct store_view *v, uint64_t after, bool (*each)(void *arg, const struct store_pack *p),
                     void *arg);
/* The name of its object: "packs/", then id and nonce in hexadecimal. */
void store_pack_name(const struct store_pack *p, char name_r[PACK_NAME_SIZE]);

/* The lingering bodies in the order of their hashes, from the first above `after` (NULL: the start). */
void store_lingering_each(struct store_view *v, const struct body_hash *after,
                          bool (*each)(void *arg, const struct body_hash *hash, int64_t since_ms), void *arg);

/* Must this node's blob log have the body? False if it is unreferenced or cold. */
bool store_body_is_hot(struct store_view *v, const struct body_hash *hash);
/* Is it cold or lingering? */
bool store_body_is_in_bucket(struct store_view *v, const struct body_hash *hash);

/* For a restore, on the only replica and outside a batch: forgets all packs and the bucket, and turns tiering off. All
 * bodies are hot afterwards, so the caller must put them into the blob log. */
int store_packs_abandon(struct store *s);

#endif
