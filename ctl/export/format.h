/* Between archive.c and the writers of each format, maildir_writer.c and mbox_writer.c. */
#ifndef CTL_EXPORT_FORMAT_H
#define CTL_EXPORT_FORMAT_H

#include "ctl/export/archive.h"

/* The operations work on archive.current, and return 0 or an errno value. */
struct archive_format {
    const char *name, *directory, *subscriptions_file;
    void (*path_write)(struct slice mailbox, struct buf *out);
    char separator; /* of levels in a path */
    /* The file that archive_mailbox.length is about, in the mailbox's directory. NULL: the mailbox is that file. */
    const char *list_file;
    unsigned uidnext_less; /* what the file records is UIDNEXT minus this */

    int (*open)(struct archive *a); /* may be NULL */
    /* After a crash: removes what was written after the checkpoint, except in archive.file. May be NULL. */
    int (*recover)(struct archive *a);
    int (*begin)(struct archive *a, const struct archive_message *m);
    int (*write)(struct archive *a, struct slice bytes);
    int (*end)(struct archive *a);
    void (*discard)(struct archive *a);
    int (*close)(struct archive *a); /* may be NULL */
};

/* These return 0 or an errno value. */
/* Appends archive.out to archive.file, and clears it. It counts once the operation or message is complete. */
int archive_append(struct archive *a);
/* Atomically replaces a file that is the export's own. */
int archive_file_replace(struct archive *a, int folder, const char *name, struct slice text);

#endif
