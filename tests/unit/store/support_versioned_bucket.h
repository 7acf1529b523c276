/* A bucket in memory with listings, versions and Object Lock. It never forgets a version. */
#ifndef TEST_SUPPORT_VERSIONED_BUCKET_H
#define TEST_SUPPORT_VERSIONED_BUCKET_H

#include "store/bucket.h"

struct object_version {
    char name[64];
    struct bytes *data; /* NULL: a delete marker */
    int64_t modified_ms, locked_until_ms;
    bool current;
};

struct versioned_bucket {
    struct bucket bucket;
    struct object_version *versions; /* oldest first; the index is the version id */
    size_t n;
    int64_t now_ms;
    bool listing_fails;
    uint64_t gets, retains, received_bytes;
};
void versioned_bucket_init(struct versioned_bucket *b);
void versioned_bucket_close(struct versioned_bucket *b);
/* The current version, or NULL. Valid until the next write. */
struct object_version *versioned_bucket_find(struct versioned_bucket *b, const char *name);

#endif
