/* Small files that are read or replaced whole, and the syncs that make them durable. Any thread; every call blocks.
 *
 * A `dir` is an open directory or AT_FDCWD, as for openat(2). */
#ifndef BASE_FILE_H
#define BASE_FILE_H

#include "base/slice.h"

#include <sys/types.h>

/* Reads until `size` bytes or the end of the file. Returns their number, or -1 with errno. */
ssize_t file_read_start(int dir, const char *path, void *out, size_t size);

/* The following return 0 or an errno value. */

int file_write_all(int fd, struct slice bytes);
/* Makes the names that were created, renamed or removed in a directory survive a power cut. */
int file_sync_directory(const char *path);
/* The same for the directory that holds `path`. */
int file_sync_parent(const char *path);

enum file_durability {
    FILE_DURABLE,  /* syncs the new file before the rename, and its directory after it */
    FILE_UNSYNCED, /* a power cut may leave the old file, or a damaged one */
};

/* Atomically creates or replaces a file, with mode 0600, by writing PATH.new and renaming that. A temporary file that a crash has
 * left is removed first, so one file must not be replaced by two callers at once. A failure leaves the old file and no temporary
 * one, unless only the sync of the directory fails: then the new file is in place. */
int file_replace(const char *path, struct slice contents, enum file_durability durability);
/* The same with a temporary name of the caller's choice, on the same file system. FILE_DURABLE needs an open `dir` that holds
 * `name` itself. */
int file_replace_at(int temporary_dir, const char *temporary, int dir, const char *name, struct slice contents,
                    enum file_durability durability);

#endif
