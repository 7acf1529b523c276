/* A request to an S3 server, and the interface through which listings and locks send theirs. Used by one thread. */
#ifndef NODE_OBJECTSTORE_S3_REQUEST_H
#define NODE_OBJECTSTORE_S3_REQUEST_H

#include "node/mailbox/objectstore/s3.h"
#include "node/mailbox/objectstore/s3_backoff.h"
#include "node/mailbox/objectstore/sigv4.h"

enum { S3_MD5_SIZE = 25 };

struct s3_request {
    enum s3_method method;
    const char *name;        /* NULL: the bucket itself */
    const char *query;       /* as in sigv4_request */
    const char *permission;  /* the policy's actions that it needs, for the text of a denial */
    struct slice content;    /* of a PUT */
    uint64_t from, count;    /* of a GET */
    const uint8_t *compared; /* of a GET: `count` bytes that the response is compared with instead of being kept */
    const struct bucket_lock *lock; /* of the object that a PUT creates; may be NULL */
    bool document;                  /* the body of the request or the response is XML, not an object */
    bool locking;                   /* it needs a bucket with Object Lock */
    bool bypass;                    /* it asks to bypass a governance lock */

    /* Set by the client. */
    char content_hash[SIGV4_HASH_SIZE];
    char content_md5[S3_MD5_SIZE]; /* may be empty */
    bool expect_continue;          /* the content waits for the server's consent (RFC 9110 section 10.1.1) */

    /* Results, of the last attempt. */
    struct bytes *data; /* of a GET that succeeded; the caller releases it */
    bool differs;       /* from `compared` */
    long status;        /* 0: no response */
    enum s3_retry retry;
    int64_t retry_after_ms; /* 0: the server does not say */
};

struct s3_caller {
    /* Sends the request, with retries. Errors as in store/bucket.h. */
    int (*call)(struct s3_caller *c, struct s3_request *r, struct err_detail *e);
    const char *prefix; /* as in storage_config */
};

#endif
