/* How many requests of real clients this process has served and failed, by protocol. Any thread. A served request costs one
 * atomic addition. */
#ifndef NODE_RUNTIME_REQUEST_COUNTS_H
#define NODE_RUNTIME_REQUEST_COUNTS_H

#include <stdint.h>

enum {
    REQUEST_PROTOCOLS = 8, /* their numbers are stored in uptime records */
    REQUEST_USERS_MAX = 16,
};

const char *request_protocol_name(unsigned protocol);

/* protocol: as in session_ops; others are ignored. account: 0 unless a user is logged in. */
void request_count_served(const char *protocol);
void request_count_failed(const char *protocol, uint64_t account);

struct request_totals {
    uint64_t served, failed; /* since the start */
};
struct request_totals request_totals_get(unsigned protocol);

/* Failed requests of users who were logged in. */
struct request_failures {
    uint32_t n;
    struct request_user {
        uint64_t account;
        uint32_t n;
    } users[REQUEST_USERS_MAX]; /* the first ones; the rest is zero */
};
void request_failures_add(struct request_failures *f, uint64_t account, uint32_t n); /* pure */
/* Those since the last call. */
struct request_failures request_failures_take(unsigned protocol);

#endif
