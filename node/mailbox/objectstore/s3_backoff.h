/* When a failed S3 request is repeated: exponential back-off with jitter. Pure: the caller supplies time and randomness. */
#ifndef NODE_OBJECTSTORE_S3_BACKOFF_H
#define NODE_OBJECTSTORE_S3_BACKOFF_H

#include <stdint.h>

/* The kind of a failure. */
enum s3_retry {
    S3_RETRY_NEVER,
    S3_RETRY_BROKEN,    /* the connection broke, or the upload was damaged */
    S3_RETRY_TIMED_OUT, /* the transfer stalled */
    S3_RETRY_THROTTLED, /* the server throttles, or reports its own failure */
};

enum {
    S3_QUICK_RETRIES = 2,
    S3_THROTTLED_RETRIES_MIN = 3, /* with patience, even if slow attempts have used it up */
    S3_BACKOFF_MAX_MS = 20000,
    S3_RETRY_AFTER_MAX_MS = 60000,
};

/* Of one call. Set the first member, and zero the others. */
struct s3_backoff {
    unsigned patience_ms; /* as in s3_options */
    unsigned quick;       /* quick retries in a row */
    unsigned throttled;   /* retries after throttling */
    unsigned ceiling_ms;  /* of the last pause before one of them */
};

/* The pause before the next attempt in milliseconds, or -1 to give up. elapsed_ms: since the first attempt began.
 * retry_after_ms: the server's Retry-After, or 0. */
int64_t s3_backoff_next(struct s3_backoff *b, enum s3_retry kind, int64_t elapsed_ms, int64_t retry_after_ms,
                        uint32_t random);

#endif
