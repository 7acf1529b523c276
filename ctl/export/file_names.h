/* File names for mailboxes and Sieve scripts. No name yields ".", "..", a reserved file, or a component over NAME_MAX. Characters that
 * are special in a path are written as in Dovecot's listescape plugin ("\2e"). A name that is too long is shortened, and gets a
 * hash. Pure. */
#ifndef CTL_EXPORT_FILE_NAMES_H
#define CTL_EXPORT_FILE_NAMES_H

#include "base/buf.h"

/* All append a string, with its NUL. Mailbox names are in modified UTF-7. */

/* Maildir++: "" for INBOX, ".Work.2024" for Work/2024. */
void maildir_path_write(struct slice mailbox, struct buf *out);
/* "inbox" for INBOX, "Work.sbd/2024" for Work/2024: a file cannot also be a directory. */
void mbox_path_write(struct slice mailbox, struct buf *out);
/* "NAME.sieve" */
void script_file_write(struct slice script, struct buf *out);

/* Whether the path of a mailbox spells out its name, without escapes or a suffix. */
bool export_path_is_plain(const char *path, const char *mailbox);

#endif
