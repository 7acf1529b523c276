/* AWS Signature Version 4 for S3 requests. Pure; any thread. */
#ifndef NODE_OBJECTSTORE_SIGV4_H
#define NODE_OBJECTSTORE_SIGV4_H

#include "base/buf.h"

enum { SIGV4_HASH_SIZE = 65, SIGV4_DATE_SIZE = 17 };

struct sigv4_header {
    const char *name, *value; /* the name in lower case; the value without surrounding or repeated spaces */
};

struct sigv4_request {
    const char *method;
    const char *path;                   /* percent-encoded, as it is sent */
    const struct sigv4_header *headers; /* sorted by name */
    size_t header_n;
    const char *content_hash; /* as in x-amz-content-sha256 */
    const char *date;         /* as in x-amz-date */
    const char *region, *access_key, *secret_key;
    const char *query; /* NULL, or as it is sent: NAME=VALUE pairs, percent-encoded and sorted by name */
};

/* SHA-256 in hexadecimal. */
void sigv4_hash(struct slice content, char hash_r[SIGV4_HASH_SIZE]);
/* YYYYMMDDTHHMMSSZ. */
void sigv4_date(int64_t wall_ms, char date_r[SIGV4_DATE_SIZE]);
/* Appends the value of the Authorization header. */
void sigv4_authorization(const struct sigv4_request *r, struct buf *out);

#endif
