/* Restores from a backup into the running cluster: all accounts or one, a mailbox, or a message. It adds what is missing and changes
 * nothing that exists, so it can be repeated. Runs on the thread of a job (node/transfer/backup/job.h). */
#ifndef NODE_TRANSFER_RESTORE_H
#define NODE_TRANSFER_RESTORE_H

#include "node/transfer/backup/losses.h"
#include "node/transfer/backup/scratch.h"
#include "node/core/runtime/services.h"
#include "node/transfer/stream/merge_check.h"
#include "store/account_load.h"
#include "store/backup.h"

struct restore_order {
    const struct backup_place *place;
    const char *point;           /* NULL: the newest */
    const char *account;         /* re-created if it was erased; NULL: all */
    const char *retained_domain; /* only the backup's hidden copy of this domain (store/ownership.h), or NULL */
    const char *mailbox;         /* NULL: all */
    const char *message;         /* its Message-ID; NULL: all */
    int64_t since_ms, until_ms;  /* when it was saved to its mailbox (RFC 8514), not its INTERNALDATE */
    const char *to; /* the mailbox that it goes into, or for a whole account one above all; NULL: as they were */
    struct scratch_order scratch;
    bool mail_only; /* `account` must exist, and be the same as in the backup. Its scripts are not restored */
    bool
        into_new_account; /* also restore into a different account that now has the same address, or beside a removed one */
    /* Called, when all accounts are restored, for each address that now belongs to a different account or to an alias. */
    void (*skipped)(void *arg, struct slice address);
    /* The same for each user of the retained domain who is missing here, and whom since_ms keeps from being re-created. */
    void (*removed)(void *arg, struct slice address);
    /* The same for each user who is kept as removed (store/removed_users.h), and so is not re-created. */
    void (*kept)(void *arg, struct slice address);
    /* The same for each account that a quota or a limit kept from being restored completely. */
    void (*over_quota)(void *arg, struct slice address, const char *why);
    /* Called for each booking that an existing room does not get back, because its time is taken. */
    void (*conflict)(void *arg, struct slice room, struct slice uid);
    /* Called for each thing of the user that is left out, because it has been revoked since the backup. */
    void (*withheld)(void *arg, struct slice address, const char *what, struct slice name);
    void *arg;
};
struct restore_result {
    struct load_totals loaded;
    uint64_t lost;     /* messages */
    uint64_t repaired; /* bodies that were missing or corrupt in the cluster */
    uint64_t retained; /* deleted messages of o->account, which no restore into a running cluster brings back */
    uint64_t held;     /* the same of re-created users on legal hold */
    uint64_t queued;   /* in a salvage: messages that entered the backup's queue since since_ms */
    struct losses losses;
    struct unmerged unmerged; /* with retained_domain */
    bool account_made;
    bool is_kept;        /* o->account was refused, because it is kept as removed */
    bool unfinished;     /* an account was created, and not activated */
    bool salvaged;       /* something was not at its place in the backup, but elsewhere */
    bool refers_to_cold; /* the restore point leaves cold mail in its bucket */
};
/* Whether existing accounts get their missing events, tasks and contacts. */
bool restore_selects_dav(const struct restore_order *o);
/* Blocks. ERR_CONFLICT: the address o->account now belongs to a different account or to an alias, or see is_kept. */
int restore_in(struct services *s, const struct restore_order *o, const struct backup_watch *w,
               struct restore_result *result, struct err_detail *e);

#endif
