/* protocol/backend.h in memory, for tests of the sessions. One thread. Operations are queued, and take effect and
 * complete only in fake_backend_run: a test decides when, in which order, and which of them fail. What a view hands out
 * is memory of its own that closing frees, so that the sanitizer finds a slice that was kept too long. */
#ifndef SUPPORT_FAKE_BACKEND_H
#define SUPPORT_FAKE_BACKEND_H

#include "base/buf.h"
#include "protocol/backend_delivery.h"
#include "protocol/backend_mailbox.h"
#include "protocol/backend_web.h"

enum fake_op { FAKE_SYNC, FAKE_AUTH, FAKE_BODY, FAKE_COMPUTE, FAKE_LIST, FAKE_CHECK, FAKE_WRITE, FAKE_OPS };
enum { FAKE_ORDERS = 61 };

struct fake_call;
struct fake_account;
struct fake_mailbox;
struct fake_address;
struct fake_content;
struct fake_sender;
struct body_in;

struct fake_backend {
    struct backend backend; /* first: hand &fb->backend to a session */
    /* Tables that it points to: a test may replace or remove operations. */
    struct backend_delivery_ops delivery_ops;
    struct backend_mailbox_ops mailbox_ops;

    /* Knobs. */
    bool newest_first;         /* completes the newest operation first instead of the oldest */
    bool held[FAKE_OPS];       /* operations of the kind wait */
    int fail_status[FAKE_OPS]; /* with fail_n > 0: the next fail_n operations of the kind end so, without effect */
    unsigned fail_n[FAKE_OPS];
    const char *token;      /* the one valid access token; NULL: no domain accepts tokens */
    uint64_t token_account; /* whose it is */
    bool has_limits;        /* strangers may do what is left here */
    unsigned traffic_left[TRAFFIC_KINDS];
    int admit_status;   /* what admit() answers */
    bool any_sender;    /* what sender_allowed() answers; else: only the account's own address and what was allowed */
    const char *yes;    /* the setting that is "yes", or NULL */
    uint64_t journaled; /* the account whose mail is copied; 0: nobody's */
    bool stopped;       /* nobody may send */
    uint64_t lent;      /* whose address it is that somebody sends as, other than his own */
    struct mail_access access; /* of mail programs, for the domain x.test */
    bool forgetful;            /* recall() and order_recall() never have anything */
    bool tight;                /* body_feed() says that it is full each time */
    uint64_t memory_max;       /* memory_take gives no more to a command; 0: all that it wants */
    size_t piece_max;          /* body_get gives no more octets at once; 0: all that there are */
    size_t readable_bytes;     /* of each body; the rest is in a bucket that is down. 0: all */
    uint64_t piece_us;         /* processor time that a piece of compute is said to take */
    int64_t now_ms;            /* SAVEDATE of new messages */
    bool checks;               /* mail from other servers is checked, with this result: */
    enum check_verdict verdict;
    const char *changed; /* what a filter makes of their headers; NULL: nothing */
    bool authentic;      /* SPF and DKIM pass */
    bool relays;         /* with fake_delivery_attach: every client is in relay.networks */

    /* What happened. */
    unsigned calls[FAKE_OPS]; /* operations asked for, of each kind */
    unsigned pieces;          /* calls of work() by compute */
    unsigned recalled;
    unsigned summaries;     /* that were read */
    unsigned asked_senders; /* calls of sender_allowed() */
    unsigned open_views;
    unsigned bodies;      /* begun and neither written nor abandoned */
    struct buf checked;   /* the last header that was checked, and what is said of its sender */
    struct buf came;      /* by what the last one that was checked is known when it comes again */
    size_t portion_most;  /* octets of one body_feed(), at most */
    unsigned watches;     /* watched now */
    bool before_watch;    /* a message comes right before the next watch begins */
    unsigned listeners;   /* the same, of accounts */
    struct buf trace;     /* a line a write: "append INBOX 1\n"; of DELIVER also what the queue gets */
    struct buf told;      /* a line each: "ID SENDER RECIPIENT…: REPLY" of a refusal, "fetched N" of POP3 */
    struct bytes *queued; /* the last body with recipients elsewhere, */
    struct bytes *report; /* and the last one for the journal */
    size_t queued_skip;
    struct backend_memory *memory; /* the one that was begun last, until its end */

    /* Inside. */
    struct fake_call *first, *last;
    struct body_in *bodies_in; /* those that are open */
    struct fake_account *accounts;
    struct fake_mailbox *mailboxes; /* newest first */
    struct fake_address *addresses;
    struct fake_content *contents;
    struct fake_sender *senders;
    struct fake_right *rights; /* newest first */
    struct fake_note *notes;   /* by name */
    struct backend_watch *watch;
    struct backend_listener *listener;
    struct fake_news *news, **news_last; /* to be told */
    struct bytes *part;                  /* the one that was remembered last */
    struct body_hash part_hash;
    uint64_t part_at;
    struct {
        struct bytes *name, *order;
    } orders[FAKE_ORDERS]; /* by a hash of the name */
    uint64_t modseq, next_id;
    uint64_t writes, writing; /* number of the write under way; 0: none */
};

struct fake_backend *fake_backend_new(void);
void fake_backend_free(struct fake_backend **fb);

/* Makes an account with an INBOX; the address is local from then on. Returns its id. */
uint64_t fake_backend_account(struct fake_backend *fb, const char *address, const char *password);
void fake_backend_quota(struct fake_backend *fb, uint64_t account, uint64_t bytes, uint64_t messages); /* 0: no limit */
/* Makes an address resolve to this. */
void fake_backend_address(struct fake_backend *fb, const char *address, enum recipient_kind kind,
                          const uint64_t *accounts, unsigned n);
/* An alias that leads elsewhere: adds a target to what the address resolves to. */
void fake_backend_forward(struct fake_backend *fb, const char *address, const char *target);
/* The account may send as that address, too. */
void fake_backend_sender(struct fake_backend *fb, uint64_t account, const char *address);
/* The account has those rights (enum mailbox_right) in another's mailbox, "Shared/ADDRESS/NAME" to it. */
void fake_backend_rights(struct fake_backend *fb, uint64_t mailbox, uint64_t account, uint32_t rights);
/* The domain is ours: other addresses in it are RECIPIENT_UNKNOWN instead of RECIPIENT_FOREIGN. */
void fake_backend_domain(struct fake_backend *fb, const char *domain);

/* At once, as if another session had done it (watchers are told in the next run). */
uint64_t fake_backend_mailbox(struct fake_backend *fb, uint64_t account, const char *name);
uint64_t fake_backend_find(struct fake_backend *fb, uint64_t account, const char *name); /* 0: there is none */
uint32_t fake_backend_message(struct fake_backend *fb, uint64_t mailbox, struct slice text, uint32_t flags,
                              int64_t internal_ms);
void fake_backend_flags(struct fake_backend *fb, uint64_t mailbox, uint32_t uid, uint32_t flags);
void fake_backend_aside(struct fake_backend *fb, uint64_t mailbox, uint32_t uid); /* a member has read it */
void fake_backend_expunge(struct fake_backend *fb, uint64_t mailbox, uint32_t uid);
/* Of annotations, subscriptions and names others hear, as of any write. As if an account shared more than is told name by name: */
void fake_backend_many(struct fake_backend *fb, uint64_t account);
/* Deletes are pruned: changes() since before now is ERR_STALE. */
void fake_backend_prune(struct fake_backend *fb, uint64_t mailbox);
uint32_t fake_backend_count(struct fake_backend *fb, uint64_t mailbox);
/* The message's bytes; empty when there is none. Valid until the backend is freed. */
struct slice fake_backend_body(struct fake_backend *fb, uint64_t mailbox, uint32_t uid);

/* fb->memory is wanted by others, just after the last memory_take. */
void fake_backend_revoke(struct fake_backend *fb);

/* Runs one operation or notification that is not held; false when there was none. */
bool fake_backend_run_one(struct fake_backend *fb);
/* Runs until nothing is left, what is queued meanwhile too. Returns how many. */
unsigned fake_backend_run(struct fake_backend *fb);

#endif
