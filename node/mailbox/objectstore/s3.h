/* An S3 client: struct bucket (store/bucket.h) over blocking libcurl. Any number of threads may use one client.
 *
 * It talks only to the configured endpoint: it follows no redirect, and takes neither a proxy nor credentials from the
 * environment. Server errors and broken connections are retried twice. After a few failed calls in a row, calls fail at
 * once except for an occasional probe (node/mailbox/objectstore/breaker.h); reads and writes are judged separately. */
#ifndef NODE_OBJECTSTORE_S3_H
#define NODE_OBJECTSTORE_S3_H

#include "node/mailbox/objectstore/storage_config.h"
#include "store/bucket.h"

enum s3_method { S3_GET, S3_PUT, S3_DELETE, S3_METHODS };

/* Several clients may share one. */
struct s3_counters {
    _Atomic uint64_t requests[S3_METHODS]; /* each retry counts */
    _Atomic uint64_t errors[S3_METHODS];   /* failed requests; a missing object is no failure */
    _Atomic uint64_t rejected;             /* calls that the circuit breaker failed without a request */
    _Atomic uint64_t sent_bytes, received_bytes;
    _Atomic uint64_t ranges_ignored; /* ranged reads that the server answered with the whole object */
};

enum { S3_PATIENCE_MS = 5 * 60 * 1000 };

/* What it points to must outlive the client. All zero is fine. */
struct s3_options {
    struct s3_counters *counters;
    const _Atomic bool *canceled; /* once true, calls return ERR_CANCELED within a tenth of a second */
    unsigned stall_ms; /* a read fails after this long without progress, a write after three times that; 0: 10 s */
    /* For background work and restores. While the server throttles or reports its own failure (408, 429, 5xx), a call backs off
     * with jitter for up to this long. Timeouts are then retried like broken connections, and there is no circuit
     * breaker. 0: two quick retries. */
    unsigned patience_ms;
    /* The caller reads back what it writes, so `put` omits Content-MD5, which costs more CPU time than all else in an upload.
     * It is sent after all once the server has refused an upload without it. */
    bool reads_back;
    void (*waiting)(void *arg); /* about once a second while a call backs off, on its thread; may be NULL */
    void *arg;
};

struct s3;
/* Makes no request. c has passed storage_config_check, and is copied. o may be NULL. */
struct s3 *s3_new(const struct storage_config *c, const struct s3_options *o);
/* No call may be running. NULL is fine. */
void s3_free(struct s3 **s);
struct bucket *s3_bucket(struct s3 *s);
/* For requests that struct bucket does not offer (node/mailbox/objectstore/s3_lock.h). */
struct s3_caller *s3_caller(struct s3 *s);

struct s3_health {
    int64_t failing_since_ms, failed_ms; /* wall clock: the first and the last of the present failures; 0: none */
    char error[256];
};
void s3_health(struct s3 *s, struct s3_health *h_r);

#endif
