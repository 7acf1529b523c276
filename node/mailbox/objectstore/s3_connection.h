/* One kept-alive connection to an S3 endpoint, as a libcurl handle. Used by one thread at a time, which it blocks. */
#ifndef NODE_OBJECTSTORE_S3_CONNECTION_H
#define NODE_OBJECTSTORE_S3_CONNECTION_H

#include "node/mailbox/objectstore/s3_request.h"

struct s3_connection;
/* All three outlive the connection. In o, counters and stall_ms are set. */
struct s3_connection *s3_connection_new(const struct storage_config *config, const struct s3_options *o);
void s3_connection_free(struct s3_connection **c);
/* Sends the request once. Errors as in store/bucket.h. */
int s3_connection_run(struct s3_connection *c, struct s3_request *r, struct err_detail *e);

#endif
