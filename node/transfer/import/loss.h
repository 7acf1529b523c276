/* Decides whether a source lacks too much of a mailbox for its deletions to be applied unasked. Pure.
 *
 * The limits apply to the mailbox as it was after each command of an import, not only to the whole. Mail that is imported later
 * therefore never dilutes a loss, and the mail of another source that an earlier release put first counts as one. */
#ifndef NODE_IMPORT_LOSS_H
#define NODE_IMPORT_LOSS_H

#include <stdbool.h>
#include <stdint.h>

/* Starts as all zero. */
struct import_loss {
    uint32_t stored, missing; /* messages in the mailbox, and those of them that the source lacks */
    uint32_t last_missing;    /* UID; 0: none */
    uint64_t added;           /* of the previous message */
    bool was_large;           /* after an earlier command */
};

/* Counts the mailbox's next message, by ascending UID. added: the MODSEQ of the command that stored it. */
void import_loss_count(struct import_loss *l, uint32_t uid, uint64_t added, bool is_missing);
/* At least half of the messages, more than a quarter and at least 5, or more than 1,000. */
bool import_loss_is_large(const struct import_loss *l);

#endif
