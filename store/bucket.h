/* An object store: named, immutable objects that are written whole and read in ranges. Nothing depends on a listing being
 * current, and there is no conditional write, because providers disagree about both. node/mailbox/objectstore/s3.h implements it.
 *
 * Every call blocks and has a deadline. Any number of threads may call at once. Errors, with a text for operators in e:
 *   ERR_NOTFOUND     the object does not exist (never: the bucket does not exist)
 *   ERR_DENIED       credentials, bucket name or region are wrong
 *   ERR_UNAVAILABLE  down, slow or overloaded. A write may or may not have taken effect
 *   ERR_PROTOCOL     a response that does not match the request
 *   ERR_CANCELED     the node is stopping */
#ifndef STORE_BUCKET_H
#define STORE_BUCKET_H

#include "base/err.h"
#include "base/mem.h"
#include "base/slice.h"

static const uint64_t BUCKET_ALL = UINT64_MAX; /* as `count`: up to the end of the object */

/* An entry of a listing. Valid during the callback. */
struct bucket_object {
    const char *name;
    const char *version; /* NULL in a listing of the current objects */
    uint64_t size;       /* 0 if the server does not say */
    int64_t modified_ms; /* the server's wall clock; 0 if it does not say */
};
typedef void bucket_object_visit(void *arg, const struct bucket_object *o);

/* S3 Object Lock: until that time, no credentials of the cluster can destroy a version of an object. */
struct bucket_lock {
    int64_t until_ms; /* wall clock, in whole seconds */
    bool compliance;  /* false: governance mode, which the bucket's administrator can bypass */
};

/* Names are relative to the configured prefix, and consist of ASCII letters, digits and "/._-". */
struct bucket {
    int (*put)(struct bucket *b, const char *name, struct slice data, struct err_detail *e);
    /* Exactly the bytes [from, from + count), or an error: ERR_PROTOCOL if the object is shorter. *data_r has one reference. */
    int (*get)(struct bucket *b, const char *name, uint64_t from, uint64_t count, struct bytes **data_r,
               struct err_detail *e);
    /* Reads the first data.n bytes of the object, as get does, without keeping them. ERR_CORRUPT: they differ from data. */
    int (*compare)(struct bucket *b, const char *name, struct slice data, struct err_detail *e);
    /* 0 also if the object did not exist. */
    int (*remove)(struct bucket *b, const char *name, struct err_detail *e);

    /* The rest is for backups, and is NULL where it is not implemented. */

    /* The current objects whose names begin with `prefix`. After an error, only some were visited. */
    int (*list)(struct bucket *b, const char *prefix, bucket_object_visit *each, void *arg, struct err_detail *e);
    /* The versions of exactly this object, newest first, without delete markers. None if the server has no versioning. */
    int (*versions)(struct bucket *b, const char *name, bucket_object_visit *each, void *arg, struct err_detail *e);
    /* As get, of a version from `versions`. */
    int (*get_version)(struct bucket *b, const char *name, const char *version, uint64_t from, uint64_t count,
                       struct bytes **data_r, struct err_detail *e);
    /* As put. A server that ignores the lock is detected by bucket_probe_lock (node/mailbox/objectstore/probe.h), not here. */
    int (*put_locked)(struct bucket *b, const char *name, struct slice data, const struct bucket_lock *lock,
                      struct err_detail *e);
    /* Locks the current version at least until lock->until_ms. A longer or stricter lock that it has already stays.
     * ERR_NOTFOUND: the object is missing, or behind a delete marker. ERR_CONFLICT: its governance lock was extended, but the
     * server does not turn it into a compliance lock; only a new upload gets one. */
    int (*retain)(struct bucket *b, const char *name, const struct bucket_lock *lock, struct err_detail *e);
};

#endif
