/* Reads of message bodies for administrative jobs on the low-priority pool. The pool never waits for a peer or the bucket: the job
 * ends its step, and body_range_submit fetches the bytes before the next one. */
#ifndef NODE_ADMIN_BODY_RANGE_H
#define NODE_ADMIN_BODY_RANGE_H

#include "node/core/runtime/services.h"
#include "protocol/read_hint.h"

/* All zero at first. */
struct body_range {
    enum { BODY_RANGE_IDLE, BODY_RANGE_WANTED, BODY_RANGE_FETCHED } state;
    struct body_get get;
    uint64_t count;
    struct read_hint hint; /* may be set at any time; body_range_submit uses it */
    struct services *services;
    struct compute_job *job;
};

/* Reads at least one and at most `count` bytes from `from` on, which is less than the body's size. Do not hold a view meanwhile.
 * *bytes_r points into *owner_r, which the caller unrefs.
 * ERR_BUSY: this node does not have them; repeat the call after body_range_submit. ERR_NOTFOUND: the body is not cold, and no
 * reachable node has it. Other errors are temporary. */
int body_range_read(struct body_range *r, struct services *s, const struct body_hash *hash, uint64_t from, size_t count,
                    struct bytes **owner_r, struct slice *bytes_r);
/* Reads until `out` has `count` bytes. It holds the first of them already when the call is repeated. */
[[nodiscard]] int body_range_fill(struct body_range *r, struct services *s, const struct body_hash *hash, uint64_t from,
                                  size_t count, struct buf *out);
/* On the job's home loop. Fetches what the last read wanted, if anything, and submits the job to the low-priority pool. If the node
 * stops meanwhile, the job comes home without having run. */
void body_range_submit(struct body_range *r, struct services *s, struct compute_job *job);
void body_range_close(struct body_range *r);

#endif
