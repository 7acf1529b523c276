/* Which messages of a mailbox changed since a MODSEQ, in portions. A view tells them in no order, so it cannot be asked to go on
 * amid them: few are taken at once, and for more than that the mailbox is gone through by UID. */
#ifndef PROTOCOL_IMAP_CHANGES_H
#define PROTOCOL_IMAP_CHANGES_H

#include "protocol/backend_mailbox.h"

/* Kept from one portion to the next. All zero: none is under way. */
struct imap_sweep {
    uint32_t next; /* UID */
    uint64_t upto; /* the mailbox's MODSEQ when it began */
};

struct imap_change {
    uint32_t uid, flags;
    struct keyword_set keywords;
    uint64_t modseq;
};

struct imap_changes {
    uint64_t mailbox, newest; /* its MODSEQ in the view */
    uint32_t top;             /* messages with higher UIDs are not wanted */
    uint64_t since;           /* moves on with the last portion */
    struct imap_change *at;   /* the portion, by UID; the caller frees it */
    size_t n;
};
/* What changes between two portions may come once more, and so may, among very many, what changed for others alone. */
void imap_changes_take(struct backend_view *v, struct imap_sweep *sweep, struct imap_changes *c);

#endif
