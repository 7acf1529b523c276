/* Tests a bucket: writes an object, reads it whole and by range, and deletes it. Blocks; any thread. */
#ifndef NODE_OBJECTSTORE_PROBE_H
#define NODE_OBJECTSTORE_PROBE_H

#include "node/mailbox/objectstore/s3.h"

enum { BUCKET_PROBE_STEPS = 5 };

struct bucket_probe {
    unsigned n; /* steps that ran */
    struct bucket_probe_step {
        const char *name;
        int status;
        int64_t ms;
        struct err_detail detail; /* what was done, or why it failed */
    } steps[BUCKET_PROBE_STEPS];
    bool ranges_ignored; /* the server sends the whole object for a range */
};

/* Uses a client of its own; `canceled` as in s3_options. Returns the error of the first step that failed. */
int bucket_probe_run(const struct storage_config *c, const _Atomic bool *canceled, struct bucket_probe *p_r,
                     struct err_detail *e);
/* Does the server enforce Object Lock with these credentials? Writes a small object with a lock of a minute, reads the lock back,
 * extends it, asks to destroy the version, deletes the object, and reads the version behind the delete marker.
 * ERR_INVALID with the remedy in e if it does not, or if a permission is missing; otherwise as store/bucket.h. */
int bucket_probe_lock(const struct storage_config *c, bool compliance, const _Atomic bool *canceled,
                      struct err_detail *e);

#endif
