/* The log line for a rejected sender, recipient or message, like Postfix's "NOQUEUE: reject". It is rate limited, so
 * that clients cannot flood the log. */
#ifndef NODE_DELIVERY_REJECT_LOG_H
#define NODE_DELIVERY_REJECT_LOG_H

#include "protocol/backend_delivery.h"

enum {
    REJECT_LOG_WINDOW_MS = 60 * 1000,
    REJECT_LOG_NETWORK_MAX = 100, /* rejections logged in one window for one client network */
    REJECT_LOG_TOTAL_MAX = 3000,  /* lines in one window for all clients: well below journald's own rate limit */
};

/* Logs the rejection, unless a limit is reached. Any thread. */
void reject_log(const struct backend_refusal *r, struct slice message_id);

/* The rate limiter. All zero is an empty one. Not thread-safe. */
struct reject_limit {
    int64_t window_end_ms;
    unsigned line_n;
    uint64_t networks[REJECT_LOG_TOTAL_MAX]; /* the client network of each line in this window */
};

enum reject_verdict {
    REJECT_LOGGED,
    REJECT_NETWORK_LIMIT, /* the first rejection over that limit: log a notice in its place */
    REJECT_TOTAL_LIMIT,   /* likewise */
    REJECT_SUPPRESSED,
};

/* Counts a rejection of a client in `network`. now_ms is from a steady clock. */
enum reject_verdict reject_limit_count(struct reject_limit *l, uint64_t network, int64_t now_ms);

#endif
