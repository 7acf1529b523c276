/* What `mailctl user export` adds to Maildir and mbox so that an import loses nothing (docs/guide/find-and-export-mail.md).
 *
 *   merlion-mailboxes   a line for each mailbox: PATH, special use, subscribed (0 or 1) and the exact name, separated by tabs
 *   X-Merlion-Escaped-  in an mbox file, before a message's own field that would be taken for the file's, such as Status */
#ifndef CTL_SOURCE_EXPORT_MARKS_H
#define CTL_SOURCE_EXPORT_MARKS_H

#include "base/buf.h"

#define EXPORT_NAMES_FILE "merlion-mailboxes"
#define EXPORT_FIELD_PREFIX "X-Merlion-Escaped-"

struct tree;
/* Renames the folders that the tree's EXPORT_NAMES_FILE lists. Returns whether there is such a file, and the folders' order has
 * changed. */
bool export_names_apply(struct tree *t);

/* Whether a header line starts a field that mbox readers interpret and remove. Looks at 16 bytes at most. Pure. */
bool export_field_is_reserved(struct slice line);
/* Removes one EXPORT_FIELD_PREFIX from each such field of the message's header. Pure. */
void export_fields_unescape(struct buf *message);

#endif
