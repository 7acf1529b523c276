/* Checks the HTTP response to one S3 request, and collects the requested bytes. Pure; one thread. */
#ifndef NODE_OBJECTSTORE_S3_RESPONSE_H
#define NODE_OBJECTSTORE_S3_RESPONSE_H

#include "base/buf.h"
#include "node/mailbox/objectstore/s3_request.h"

static const uint64_t S3_READ_MAX = UINT64_C(4) << 30; /* bytes of one read */

/* Set the first member, and zero the others. */
struct s3_response {
    const struct s3_request *request;

    int error; /* the response is unusable, as `why` says */
    struct err_detail why;
    long status;
    bool range_ignored; /* the body is the whole object */
    bool satisfied;     /* the rest of the body is not needed */
    bool differs;       /* from the request's `compared` */
    uint64_t skip;      /* bytes of the body that precede the requested ones */
    uint64_t expected;  /* requested bytes; BUCKET_ALL: not known */
    uint64_t received;
    struct bytes *data; /* its n is the capacity */
    struct buf text;    /* the start of any other body */
};

/* length: Content-Length, or -1. content_range: NULL if absent. False: abort the transfer. */
bool s3_response_head(struct s3_response *r, long status, int64_t length, const char *content_range, bool chunked);
bool s3_response_body(struct s3_response *r, struct slice piece);
/* The result, with the errors of store/bucket.h, after the transfer has ended or was aborted by one of the above.
 * *data_r is set only for a GET that succeeded, and is NULL after a comparison. */
int s3_response_end(struct s3_response *r, struct bytes **data_r, enum s3_retry *retry_r, struct err_detail *e);
void s3_response_close(struct s3_response *r);

/* Appends text of a server for operators: at most `max` printable ASCII characters. */
void s3_text_append(struct slice text, size_t max, struct buf *out);

#endif
