/* ListObjectsV2 and ListObjectVersions, page by page: `list` and `versions` of store/bucket.h. Blocks; any thread.
 *
 * Keys that are not valid names (storage_path_is_valid) belong to someone else, and are left out. */
#ifndef NODE_OBJECTSTORE_S3_LISTING_H
#define NODE_OBJECTSTORE_S3_LISTING_H

#include "node/mailbox/objectstore/s3_request.h"

/* ERR_PROTOCOL also if the server has no listings, or if its pages do not advance. */
int s3_list(struct s3_caller *c, const char *prefix, bucket_object_visit *each, void *arg, struct err_detail *e);
int s3_versions(struct s3_caller *c, const char *name, bucket_object_visit *each, void *arg, struct err_detail *e);

/* Appends "NAME=VALUE" to a query, which stays NUL-terminated beyond its length. Add the names in ascending order. */
void s3_query_add(struct buf *query, const char *name, struct slice value);

#endif
