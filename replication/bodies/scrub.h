/* Background scrub: a rate-limited thread that verifies every body that the metadata store refers to, in order of
 * arrival. A body that is absent or corrupt is marked as missing, and the background fetch repairs it from a peer.
 *
 * A node that starts resumes the interrupted pass (DIR/local/scrub) or begins a new one; further passes follow at the
 * configured interval. */
#ifndef REPLICATION_BODIES_SCRUB_H
#define REPLICATION_BODIES_SCRUB_H

#include "replication/replication.h"

struct scrub_config {
    const char *data_dir;
    struct store *store;
    struct blob_log *blobs;
    uint64_t bytes_per_s;
    unsigned interval_s; /* from the end of a pass to the start of the next; 0: no scrub */
    void *arg;
    /* Both are called on the scrub thread; report also within scrub_start. */
    bool (*ready)(void *arg); /* false while the metadata store is being rebuilt or replayed */
    void (*report)(void *arg, const struct scrub_status *s);
};

struct scrub;
struct scrub *scrub_start(const struct scrub_config *c);
/* Waits for the body that is being read, and saves the position. NULL is fine. */
void scrub_stop(struct scrub **s);

#endif
