/* S3 Object Lock: reads and extends the retention of an object. Blocks; any thread. Errors as in store/bucket.h. */
#ifndef NODE_OBJECTSTORE_S3_LOCK_H
#define NODE_OBJECTSTORE_S3_LOCK_H

#include "node/mailbox/objectstore/s3_request.h"

/* Of the current version. All zero if it has no lock, and on some servers if the object is missing. */
int s3_retention_get(struct s3_caller *c, const char *name, struct bucket_lock *lock_r, struct err_detail *e);
/* `retain` of store/bucket.h: two requests if the lock suffices already, and otherwise four. */
int s3_retain(struct s3_caller *c, const char *name, const struct bucket_lock *lock, struct err_detail *e);
/* Asks to destroy a version in spite of a governance lock. Only the probe does, to see that the server refuses. */
int s3_version_destroy(struct s3_caller *c, const char *name, const char *version, struct err_detail *e);

#endif
