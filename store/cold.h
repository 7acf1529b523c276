/* Cold bodies: the reader of packs, and the engine that moves bodies between the blob log and the bucket. The replicated
 * side is store/tiering.h. Everything here blocks, so it belongs on threads that may wait. */
#ifndef STORE_COLD_H
#define STORE_COLD_H

#include "store/bodies.h"
#include "store/bucket.h"
#include "store/tiering.h"

struct Merlion__Command;
struct Merlion__Result;

enum { COLD_KEY_SIZE = 32 };

/* The bucket and its keys. Both may be used by several threads at once. */
struct cold_access {
    struct bucket *bucket;
    void *arg;
    /* The key of that id. Id 0 asks for the newest, and is replaced by its id. */
    int (*key)(void *arg, uint32_t *id, uint8_t key_r[COLD_KEY_SIZE], struct err_detail *e);
};

/* ---- reading: any thread ---- */

struct cold_reader;
/* cache_bytes bounds the encrypted pack ranges that are kept in memory. */
struct cold_reader *cold_reader_new(struct store *s, const struct cold_access *a, size_t cache_bytes);
void cold_reader_free(struct cold_reader **r);

/* As blob_range_read. ERR_NOTFOUND: the body is not cold. ERR_CORRUPT: the pack is missing or fails authentication.
 * Otherwise the errors of store/bucket.h. */
int cold_range_read(struct cold_reader *r, const struct body_hash *hash, uint64_t from, uint64_t count,
                    struct blob_range *range_r, struct err_detail *e);
/* As blob_record_read, with the same errors. bulk: the caller goes through bodies in the order of their arrival, so the
 * rest of the pack is read ahead. */
int cold_record_read(struct cold_reader *r, const struct body_hash *hash, bool bulk, struct bytes **record_r,
                     struct err_detail *e);

/* The last pack in which a read has found missing or wrong data since the previous call; 0: none. */
uint64_t cold_reader_suspect_take(struct cold_reader *r);

struct cold_reader_stats {
    uint64_t reads, cache_hits, cache_bytes;
};
void cold_reader_stats(struct cold_reader *r, struct cold_reader_stats *st_r);

/* ---- the engine: one thread, on the leader. Several at once waste work, but are safe ---- */

struct cold_policy {
    int64_t after_ms;     /* bodies older than this go to the bucket */
    uint64_t hot_bytes;   /* so do the oldest ones while more than this is hot; UINT64_MAX: no limit */
    int64_t delete_ms;    /* how long an empty pack stays; at least TIERING_LINGER_MS in effect */
    uint64_t pack_min;    /* bytes; no smaller pack is made of hot bodies */
    uint64_t pack_max;    /* only a pack with one body is larger */
    bool room_for_recall; /* the nodes' disks can take bodies back */
};

enum { COLD_RECALL_WAIT_MS = 2 * 3600 * 1000 }; /* how long a BodyRecall command can take effect */

struct cold_host {
    struct store *store;
    struct blob_log *blobs;
    struct cold_access access;
    void *arg;
    /* Commits a command. 0 with its result, which the engine frees; else its refusal or why its outcome is unknown. */
    int (*propose)(void *arg, const struct Merlion__Command *c, struct Merlion__Result **r_r, struct err_detail *e);
    /* Stores the records on a majority, to be kept until until_ms, and then commits the command as `propose` does. */
    int (*recall)(void *arg, struct bytes *const *records, size_t n, int64_t until_ms, const struct Merlion__Command *c,
                  struct err_detail *e);
    int64_t (*time_ms)(void *arg); /* replication_time_ms */
    void (*random)(void *arg, void *out, size_t n);
};

struct cold_engine;
struct cold_engine *cold_engine_new(const struct cold_host *h);
void cold_engine_free(struct cold_engine **g);
/* One round: at most one pack is written, and a bounded amount of everything else. *more_r: another round has work at once. */
int cold_engine_step(struct cold_engine *g, const struct cold_policy *p, bool *more_r, struct err_detail *e);

/* Reads the first pack in use above *id (0: the start), and authenticates every body in it. *id is then that pack's, or 0
 * behind the last one; *bytes_r what was read. ERR_CORRUPT: it is missing or damaged. Its bodies that this node still has,
 * and those that can be read, are then moved to a new pack. */
int cold_engine_scrub(struct cold_engine *g, uint64_t *id, uint64_t *bytes_r, struct err_detail *e);

struct cold_engine_stats {
    uint64_t packs_written, packs_compacted, packs_deleted, bodies_recalled;
};
void cold_engine_stats(const struct cold_engine *g, struct cold_engine_stats *st_r);

#endif
