/* The backup that `maild restore` reads: a directory or a bucket, and the keys that decrypt it. */
#ifndef NODE_OFFLINE_RESTORE_SOURCE_H
#define NODE_OFFLINE_RESTORE_SOURCE_H

#include "node/mailbox/objectstore/s3.h"
#include "node/mailbox/objectstore/storage_keys.h"
#include "store/backup.h"

/* From the command line; NULL: not given. */
struct restore_options {
    const char *folder, *point, *as_of, *key_file;
    const char *endpoint, *region, *bucket, *prefix, *access_key, *ca_file;
    bool virtual_host, keep_cold;
};
/* Takes argv[*i] and its value if it is an option of `maild restore`. */
bool restore_option_take(struct restore_options *o, int argc, char **argv, int *i);

struct restore_source {
    struct backup_place place;
    struct storage_keys keys;
    struct s3 *s3;
};
/* Reads the key file, and a bucket's secret key from standard input. Call it before giving up root, who may be the only
 * one that can read them. Makes no request. ERR_INVALID. */
int restore_source_open(const struct restore_options *o, struct restore_source *s_r, struct err_detail *e);
void restore_source_close(struct restore_source *s); /* also after a failure */

#endif
