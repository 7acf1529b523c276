/* An mbox file as a source (docs/guide/import-files.md), for a directory tree that contains such files. */
#ifndef CTL_SOURCE_MBOX_H
#define CTL_SOURCE_MBOX_H

#include "ctl/source/source.h"

/* Does this regular file start with a "From " line, after decompression, a byte order mark and empty lines? False for an empty
 * file, which mbox_open_fd accepts. Reads only the first bytes, and leaves the file offset alone. */
bool mbox_detect(int fd);

/* Takes fd, a regular file open for reading, also on failure. `path` names the file in reports; it and `name` are copied.
 *
 * The source has one mailbox, `name`. A Google Takeout file has one per label instead, and is scanned here; any other file is
 * scanned by its first source_select. What is left out is reported once per opened source, by the first source_select. Set
 * config.message_max of the new source before source_read. On failure, e names the file and the cause, and *s_r is NULL. */
int mbox_open_fd(const struct source_config *c, int fd, const char *path, struct slice name, struct source **s_r,
                 struct err_detail *e);

#endif
