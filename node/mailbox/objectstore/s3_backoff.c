#include "node/mailbox/objectstore/s3_backoff.h"

#include "base/numbers.h"

enum { QUICK_MS = 50, FIRST_CEILING_MS = 200 };

/* Between half of the ceiling and all of it. Retry-After replaces the fixed half if it is longer. */
static int64_t throttled_pause(struct s3_backoff *b, int64_t retry_after_ms, uint32_t random)
{
    b->ceiling_ms = b->ceiling_ms ? (unsigned)i64_min(2 * (int64_t)b->ceiling_ms, S3_BACKOFF_MAX_MS) : FIRST_CEILING_MS;
    const unsigned half_ms = b->ceiling_ms / 2;
    return (retry_after_ms > half_ms ? i64_min(retry_after_ms, S3_RETRY_AFTER_MAX_MS) : half_ms) + random % half_ms;
}

int64_t s3_backoff_next(struct s3_backoff *b, enum s3_retry kind, int64_t elapsed_ms, int64_t retry_after_ms,
                        uint32_t random)
{
    const int64_t left_ms = b->patience_ms - elapsed_ms;
    if (kind == S3_RETRY_THROTTLED && b->patience_ms) {
        b->quick = 0;
        const int64_t limit_ms = b->throttled++ < S3_THROTTLED_RETRIES_MIN ? b->patience_ms : left_ms;
        return limit_ms > 0 ? i64_min(throttled_pause(b, retry_after_ms, random), limit_ms) : -1;
    }
    if (kind == S3_RETRY_NEVER || (kind == S3_RETRY_TIMED_OUT && left_ms <= 0) || b->quick == S3_QUICK_RETRIES)
        return -1;
    const unsigned pause_ms = (unsigned)QUICK_MS << (2 * b->quick++);
    return pause_ms + random % pause_ms;
}
