/* The hot bodies that a metadata store refers to, read from its file without opening the store. Any thread. */
#ifndef STORE_CHECK_REFERENCES_H
#define STORE_CHECK_REFERENCES_H

#include "base/buf.h"
#include "base/err.h"

/* Appends their hashes, BODY_HASH_SIZE bytes each, roughly in order of arrival; none if the data directory has no store
 * yet. live and the errors: as pages_check_folder. */
int references_read(const char *data_dir, bool live, struct buf *hashes, struct err_detail *e);

#endif
