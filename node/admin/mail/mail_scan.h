/* A scan of many accounts for messages that match a query, in steps of a few milliseconds. Accounts and mailboxes are visited in
 * the order of their ids, so that a rename does not disturb it. One thread at a time. */
#ifndef NODE_ADMIN_MAIL_SCAN_H
#define NODE_ADMIN_MAIL_SCAN_H

#include "node/identity/access/principal.h"
#include "node/admin/mail/body_range.h"
#include "node/admin/mail/mail_query.h"
#include "node/core/runtime/services.h"
#include "protocol/text_lookup.h"

/* The last message that was examined. All zero: the start. */
struct mail_position {
    uint64_t account, mailbox;
    uint64_t modseq; /* of retained mail: the command that deleted it; otherwise 0 */
    uint32_t uid;
};

/* Its slices are valid until the next step. */
struct mail_hit {
    struct mail_position at;
    struct store_account account; /* without the password; keep_days is never STORE_KEEP_AS_ALL */
    struct slice mailbox, summary;
    struct body_hash hash;
    uint64_t size;
    int64_t received_ms;
    struct store_kept retained; /* all zero for a message in a mailbox */
    bool in_junk;
    uint64_t queue_item; /* private: of a waiting copy */
    struct search_known known;
};

/* Deleted mail, by the log index (with the offset of store/modseq.h) and the time of its deletion. */
struct retained_range {
    uint64_t first_index, last_index;
    int64_t since_ms;
    bool only_deleted_here; /* a moved domain brings mail with another cluster's indexes */
};

/* Where a scan looks. In each account, the mailboxes come before the retained mail. */
enum mail_source {
    MAIL_IN_MAILBOXES,
    MAIL_ALSO_HELD,    /* and all that a legal hold retains */
    MAIL_ALSO_DELETED, /* and the retained mail that no purge has marked */
    MAIL_RESTORABLE, /* only retained mail: what `purge` has marked, or without one what was deleted in the ordinary way */
};

struct mail_scan {
    /* Set by the caller, in a zeroed struct. */
    struct services *services;
    const struct principal *principal; /* only the accounts that it manages; NULL: all */
    struct mail_query query;           /* prepared */
    uint64_t *accounts;                /* ascending, on the heap, and the scan's from then on; NULL: all */
    size_t account_n;
    char *domain;         /* canonical, on the heap like accounts; NULL: all */
    bool junk_only;       /* only mailboxes with the special use \Junk */
    bool matches_waiting; /* also examine the copies that wait in the queue; they are counted, and are never hits */
    enum mail_source source;
    uint64_t purge;
    struct retained_range range; /* mail_scan_from_call leaves it wide open */
    int64_t expiry_ms;           /* not 0: only mail that has expired at this time (expiry_rules.h) */
    struct mail_position position;

    /* Results of the last step, in the order of their positions. */
    struct mail_hit hit[STORE_STEP];
    unsigned hit_n;
    bool done;
    /* Totals. */
    uint64_t examined, examined_bytes;
    uint64_t arrived;         /* left out by range.only_deleted_here */
    uint64_t unreadable;      /* bodies that no reachable node has */
    uint64_t unsettled;       /* accounts with a deleted mailbox whose messages are not listed as retained yet */
    uint64_t blocked;         /* messages that were not searched, because they have crashed a node */
    uint64_t protected;       /* accounts in the principal's domains that it does not manage */
    uint64_t waiting;         /* copies in the queue for the accounts (store/waiting.h), at the first step */
    uint64_t waiting_matched; /* of those, the ones that match or cannot be read */
    struct buf waiting_ids;   /* the first of their ids, each after a space */

    /* Private. hit[next .. candidate_n) wait for the text search. */
    unsigned next, candidate_n, kept_n, pauses;
    struct arena arena;
    bool begun, account_done, walk_done, in_queue, queue_done;
    uint64_t queue_position;
    struct mail_scan_mailboxes {
        uint64_t account, *id;
        size_t n, cap;
    } mailboxes;
    struct mail_matcher *matcher;
    bool is_reading; /* it is looking at hit[next] */
    struct bytes *body;
    struct body_range range_read;
};

/* Opens at most one view. Blocks on the disk. Returns 0 or an error that ends the scan. */
int mail_scan_step(struct mail_scan *s);
/* On the main loop: submits the job that runs the next step, after fetching a body that the last step lacked. */
void mail_scan_submit(struct mail_scan *s, struct compute_job *job);
void mail_scan_close(struct mail_scan *s);
/* The hash of a retained message's body; all zero if its content is gone. */
struct body_hash mail_retained_hash(struct store_view *v, const struct store_kept *k);

#endif
