/* An object store, as tiering uses it: named, immutable objects that are written whole and read in ranges.
 * There is no listing and no conditional write, because providers disagree about both. node/objectstore/s3.h implements it.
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

/* Names are relative to the configured prefix, and consist of ASCII letters, digits and "/._-". */
struct bucket {
    int (*put)(struct bucket *b, const char *name, struct slice data, struct err_detail *e);
    /* Exactly the bytes [from, from + count), or an error: ERR_PROTOCOL if the object is shorter. *data_r has one reference. */
    int (*get)(struct bucket *b, const char *name, uint64_t from, uint64_t count, struct bytes **data_r,
               struct err_detail *e);
    /* 0 also if the object did not exist. */
    int (*remove)(struct bucket *b, const char *name, struct err_detail *e);
};

#endif
