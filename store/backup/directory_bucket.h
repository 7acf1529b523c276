/* A local directory as a bucket, for encrypted directory backups. An object is a file, at most one directory deep.
 * Besides the errors of store/bucket.h there are those of the file system, and ERR_CORRUPT for an unreadable file. */
#ifndef STORE_BACKUP_DIRECTORY_BUCKET_H
#define STORE_BACKUP_DIRECTORY_BUCKET_H

#include "store/backup/files.h"
#include "store/bucket.h"

struct directory_bucket {
    struct bucket bucket;
    const struct folder *root;
};
/* `root` must outlive it. There is nothing to close. */
void directory_bucket_init(struct directory_bucket *d, const struct folder *root);

#endif
