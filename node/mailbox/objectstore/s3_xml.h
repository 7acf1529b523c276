/* The XML documents of S3: pages of listings, and an object's retention. Pure; any thread. */
#ifndef NODE_OBJECTSTORE_S3_XML_H
#define NODE_OBJECTSTORE_S3_XML_H

#include "base/buf.h"
#include "store/bucket.h"

enum {
    S3_DOCUMENT_MAX = 8 << 20, /* a thousand entries with the longest keys */
    S3_TIME_SIZE = 21,
};

/* A <Contents>, <Version> or <DeleteMarker>. */
struct s3_entry {
    struct slice key, version; /* the version may be empty */
    uint64_t size;
    int64_t modified_ms;
    bool delete_marker;
};

/* A response to ListObjectsV2 or ListObjectVersions. All zero is an empty one. Keys are decoded. */
struct s3_page {
    bool of_versions;
    struct s3_entry *entries;
    size_t n, capacity;
    bool truncated;
    struct slice next_token, next_key, next_version;
    struct arena arena; /* the slices; each is followed by a NUL */
};

/* ERR_PROTOCOL. The caller closes *p_r in any case. */
int s3_page_parse(struct slice xml, struct s3_page *p_r, struct err_detail *e);
void s3_page_close(struct s3_page *p);

/* A response to GetObjectRetention; all zero if it names no lock. ERR_PROTOCOL. */
int s3_retention_parse(struct slice xml, struct bucket_lock *lock_r, struct err_detail *e);
/* Appends the body of PutObjectRetention. */
void s3_retention_write(const struct bucket_lock *lock, struct buf *out);

/* "COMPLIANCE" or "GOVERNANCE". */
const char *s3_lock_mode(const struct bucket_lock *lock);
/* YYYY-MM-DDTHH:MM:SSZ. Rounds up, so that a lock is never shorter than requested. */
void s3_time_format(int64_t wall_ms, char text_r[S3_TIME_SIZE]);

#endif
