/* Mail out of a backup into the running cluster: of all accounts or one, a mailbox, or a message. It adds what is not there,
 * in commands as small as clients' own, and changes nothing that is. Done twice it does nothing the second time.
 * Sieve scripts come back with an account that is re-created or restored whole (node/backup/scripts.h). */
#ifndef NODE_BACKUP_IN_H
#define NODE_BACKUP_IN_H

#include "node/backup/aliases.h"
#include "node/backup/losses.h"
#include "node/backup/scratch.h"
#include "node/runtime/services.h"
#include "store/backup.h"

struct restore_order {
    const struct backup_place *place;
    const char *point;          /* NULL: the newest */
    const char *account;        /* is made as it was if it is gone; NULL: all */
    const char *mailbox;        /* NULL: all */
    bool subfolders;            /* also the mailboxes below that one */
    const char *message;        /* its Message-ID; NULL: all */
    int64_t since_ms, until_ms; /* when it was saved to its mailbox (RFC 8514), not its INTERNALDATE */
    const char *to; /* the mailbox that it goes into, or for a whole account one above all; NULL: as they were */
    struct scratch_order scratch;
    bool mail_only;        /* `account` must exist, and be the same as in the backup. Its scripts are not restored */
    bool into_new_account; /* also restore into a different account that now has the same address */
    /* Called, when all accounts are restored, for each address that now belongs to a different account or to an alias. */
    void (*skipped)(void *arg, struct slice address);
    /* The same for each account that a quota or a limit kept from being restored completely. */
    void (*over_quota)(void *arg, struct slice address, const char *why);
    void *arg;
};
struct restore_result {
    uint64_t restored, present, lost; /* messages; present: they were in the mailbox already */
    uint64_t repaired;                /* bodies that were missing or corrupt in the cluster */
    uint64_t subfolders_left;         /* mailboxes below o->mailbox that were not asked for */
    struct losses losses;
    struct lists_left lists_left;
    bool account_made;
    bool salvaged;       /* something was not at its place in the backup, but elsewhere */
    bool refers_to_cold; /* the restore point leaves cold mail in its bucket */
};
/* Blocks. ERR_CONFLICT: the address o->account now belongs to a different account or to an alias. */
int restore_in(struct services *s, const struct restore_order *o, const struct backup_watch *w,
               struct restore_result *r, struct err_detail *e);

#endif
