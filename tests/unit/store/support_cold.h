/* One node with a metadata store, a blob log and a tiering engine, and a bucket in memory that several nodes can share. */
#ifndef TEST_SUPPORT_COLD_H
#define TEST_SUPPORT_COLD_H

#include "store/cold/pack.h"
#include "tests/unit/store/support_blob.h"
#include "tests/unit/store/support_state.h"

enum { COLD_OBJECTS_MAX = 256, COLD_HOUR_MS = 3600 * 1000, COLD_LARGE = 1000 };

struct cold_bucket {
    struct bucket bucket;
    struct {
        char name[PACK_NAME_SIZE];
        struct bytes *data;
        bool listed; /* while listing_frozen */
    } objects[COLD_OBJECTS_MAX];
    unsigned gets, puts; /* of packs */
    bool down, drops_writes, damages_reads, denies_listings, listing_frozen;
};
void cold_bucket_init(struct cold_bucket *b);
void cold_bucket_close(struct cold_bucket *b);
struct bytes **cold_bucket_object(struct cold_bucket *b, const char *name); /* *result NULL: none */
/* Listings omit the objects that are created from now on, until listing_frozen is cleared. */
void cold_bucket_listing_freeze(struct cold_bucket *b);
unsigned cold_bucket_packs(const struct cold_bucket *b);

struct cold_node {
    struct fx f;
    struct blob_bench *blobs;
    struct cold_access access;
    struct cold_engine *engine;
    struct cold_reader *reader;
    struct cold_policy policy;
    uint64_t inbox;
    uint32_t newest_key;
    struct err_detail e;
    struct slice summary; /* of the messages that are appended next */
};
/* With one user and tiering on; or, with `from`, a copy of that node's state. */
void cold_node_open(struct cold_node *n, struct cold_bucket *b, struct cold_node *from);
void cold_node_close(struct cold_node *n);

/* Body i. From COLD_LARGE on it has (i - COLD_LARGE) KiB, and does not compress. */
struct bytes *cold_body(unsigned i);
struct body_hash cold_hash(unsigned i);
/* Appends the bodies [from, to) to the inbox. stored: they are put into the blob log first. */
void cold_append(struct cold_node *n, unsigned from, unsigned to, bool stored);
void cold_expunge(struct cold_node *n, const char *uids);
int cold_configure(struct cold_node *n, bool enabled, bool rewrite, bool claim);
/* Runs the engine until it rests or fails. */
int cold_run(struct cold_node *n);
struct store_tiering cold_state(struct cold_node *n);
uint64_t cold_pack_of(struct cold_node *n, unsigned i); /* 0: hot */
struct bytes **cold_pack_object(struct cold_node *n, uint64_t pack);
/* Reads body i from the bucket, and compares it if that succeeds. */
int cold_check(struct cold_node *n, unsigned i);

#endif
