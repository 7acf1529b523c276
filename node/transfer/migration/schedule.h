/* Finds the users of all migrations whose next pass is due, by scanning the replicated state in bounded steps. One thread. */
#ifndef NODE_MIGRATION_SCHEDULE_H
#define NODE_MIGRATION_SCHEDULE_H

#include "node/transfer/migration/state.h"

enum { MIGRATION_DOMAIN_SIZE = 256 };

struct migration_due {
    uint64_t account; /* the reader sets it to 0 once it has taken the user */
    uint64_t domain;  /* the checksum of its name */
    int64_t since_ms; /* -1: an operator has requested the pass */
};

struct migration_scan {
    struct migration_due *due; /* the longest wait first */
    size_t n, capacity;
    unsigned jobs, failed, failing; /* users whose last pass has failed, and those whose retry has failed too */
    char failing_domain[MIGRATION_DOMAIN_SIZE];
};

/* All zero at first, and after closing. */
struct migration_schedule {
    struct migration_scan found; /* by the last complete scan, so possibly outdated */
    /* Private. */
    struct migration_scan partial;
    bool is_scanning;
    char domain[MIGRATION_DOMAIN_SIZE];
    uint64_t account, changed;
    int64_t scanned_ms;
};

/* now_ms: replication_trusted_ms. */
void migration_schedule_step(struct migration_schedule *s, struct store_view *v, int64_t now_ms);
void migration_schedule_close(struct migration_schedule *s);

#endif
