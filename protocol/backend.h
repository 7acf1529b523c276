/* What a session may ask of the mail store. Implemented by node/backend.c for real, and by tests/unit/fake_backend in
 * memory. A session sees nothing else of the server.
 *
 * Threads: everything is called on the session's worker; completions come on the same thread.
 * Two kinds of calls:
 *  - reads of metadata are immediate, from a *view*: one consistent state of this node. Open it, use it, close it
 *    before returning to the loop. Slices and infos from a view are valid until it is closed.
 *  - everything else is an operation: a struct that the session owns (usually embedded), with `done` set by the session.
 *    It never completes before the call returns, always completes exactly once, and the session keeps the struct and
 *    all that it points to alive until then (session_op_begin/session_op_end in session.h).
 * Linearizable reads: run `sync` first, open the view in its completion. Wherever a client can tell (what it
 * or somebody else did through another node must be there): SELECT, EXAMINE, STATUS, LIST, NOOP, CHECK, POP3's login.
 * After a completed write the node's views contain that write. */
#ifndef PROTOCOL_BACKEND_H
#define PROTOCOL_BACKEND_H

#include "base/buf.h"
#include "base/err.h"
#include "base/hash.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/slice.h"
#include "base/uidset.h"

struct backend;
struct backend_view;
struct session;
struct session_peer;
struct write;
struct backend_memory;

/* ---- data ---- */

/* Message flags (RFC 9051 2.3.2); keywords are bits in a per-mailbox table. */
enum message_flag {
    FLAG_SEEN = 1,
    FLAG_ANSWERED = 2,
    FLAG_FLAGGED = 4,
    FLAG_DELETED = 8,
    FLAG_DRAFT = 16,
};
enum { KEYWORDS_MAX = 64, KEYWORD_NAME_MAX = 100 };
/* The backend judges these, the same on all nodes: sessions know them to tell a client why it is refused. */
enum {
    ACCOUNT_MAILBOXES_MAX = 10000,     /* subscribed names that do not exist too */
    ACCOUNT_SHARES_MAX = 500,          /* members of an account, and accounts that one is a member of */
    ACCOUNT_NOTE_OCTETS_MAX = 1 << 20, /* annotations, and rights in single mailboxes */
    MESSAGES_IN_MAILBOX_MAX = 1 << 24,
    MAILBOX_NOTES_MAX = 100,             /* private ones, and as many shared ones; */
    MAILBOX_NOTE_OCTETS_MAX = 16 * 1024, /* the same, with their names */
    NOTE_NAME_MAX = 255,
    NAME_OCTETS_MAX = 255, /* of a mailbox, in UTF-8 */
    NAME_LEVELS_MAX = 20,
    RENAME_MAILBOXES_MAX = 1000,       /* the one that is named, and those below it */
    APPEND_SUMMARIES_MAX = 256 * 1024, /* octets. One APPEND is one step, however many messages it has */
    APPEND_KEYWORDS_MAX = 512,
    INTAKE_BESIDE = 256 << 20, /* octets that APPEND may bring in an hour, beside twice the quota */
};

struct message_info {
    uint32_t uid;
    uint32_t flags;    /* FLAG_* */
    uint64_t keywords; /* bit i: mailbox keyword i */
    uint64_t modseq;
    int64_t internal_ms; /* INTERNALDATE, ms since the epoch, UTC */
    int64_t save_ms;     /* SAVEDATE */
    uint64_t size;       /* RFC822.SIZE */
    struct body_hash hash;
    uint64_t email_id; /* RFC 8474 EMAILID: the same for copies */
    bool aside;        /* of `changed` */
};

/* What one may do with a mailbox (RFC 4314 2.1): a bit a letter, in their order. One's own: all. */
#define MAILBOX_RIGHT_LETTERS "lrswipkxtea"
enum mailbox_right {
    RIGHT_LOOKUP = 1,
    RIGHT_READ = 2,
    RIGHT_SEEN = 4,
    RIGHT_WRITE = 8,
    RIGHT_INSERT = 16,
    RIGHT_POST = 32,
    RIGHT_CREATE = 64,
    RIGHT_REMOVE = 128,
    RIGHT_DELETE = 256,
    RIGHT_EXPUNGE = 512,
    RIGHT_ADMIN = 1024,
    RIGHTS_ALL = 2047
};

/* Special use (RFC 6154), one a mailbox. */
enum special_use { USE_NONE, USE_ARCHIVE, USE_DRAFTS, USE_FLAGGED, USE_JUNK, USE_SENT, USE_TRASH };

struct mailbox_info {
    uint64_t id;
    uint64_t account;
    struct slice name; /* UTF-8, NFC, '/' between levels; "INBOX" in capitals */
    uint32_t rights;   /* enum mailbox_right: the viewer's */
    uint32_t uidvalidity, uidnext;
    uint64_t highest_modseq; /* >= 1 */
    uint32_t exists, unseen, deleted;
    uint32_t first_unseen_uid; /* 0: none */
    uint64_t bytes, deleted_bytes;
    enum special_use use;
    bool subscribed;
    bool has_children;
    bool selectable; /* false: a name that only exists as a parent (\NonExistent or \Noselect) */
    unsigned keyword_n;
    struct slice keyword[KEYWORDS_MAX];
};

/* What an account has and may have; max 0: no limit. */
struct quota_info {
    uint64_t bytes, bytes_max, messages, messages_max;
};

/* ---- immediate reads ---- */

struct backend_view_ops {
    void (*close)(struct backend_view *v);
    /* 0 or ERR_NOTFOUND. INBOX is found in any case. One that is shared with the viewer is there if he has any right in it. */
    int (*mailbox_find)(struct backend_view *v, struct slice name, struct mailbox_info *info_r);
    /* One that the viewer may read. Others' say nothing of unseen and first_unseen_uid. */
    int (*mailbox_get)(struct backend_view *v, uint64_t mailbox, struct mailbox_info *info_r);
    /* How many messages the viewer has not read, in small steps: *from and *n begin with 0, and *n is whole when it returns false. */
    bool (*unseen)(struct backend_view *v, uint64_t mailbox, uint32_t *from, uint32_t *n);
    /* All mailboxes and subscribed names of the viewer in name order (INBOX first), including subscribed names that do not exist (selectable
     * false, id 0); then those that are shared with him, and the levels above them. Stops when each returns false. info is valid during the call. */
    void (*mailbox_each)(struct backend_view *v, bool (*each)(void *arg, const struct mailbox_info *info), void *arg);
    /* Accounts that share something with the viewer. Stops when each returns false. */
    void (*sharer_each)(struct backend_view *v, bool (*each)(void *arg, uint64_t account), void *arg);
    /* Who has rights in a mailbox, its owner first. Stops when each returns false. */
    void (*rights_each)(struct backend_view *v, const struct mailbox_info *info,
                        bool (*each)(void *arg, struct slice user, uint32_t rights), void *arg);
    /* Messages with first <= uid <= last, ascending. Stops when each returns false. */
    void (*message_each)(struct backend_view *v, uint64_t mailbox, uint32_t first, uint32_t last,
                         bool (*each)(void *arg, const struct message_info *info), void *arg);
    int (*message_get)(struct backend_view *v, uint64_t mailbox, uint32_t uid, struct message_info *info_r);
    /* The UIDs that exist, without reading the messages. Adds to set. */
    void (*uids)(struct backend_view *v, uint64_t mailbox, struct uid_set *set);
    /* The same of those with \Deleted; takes as long as they are many. */
    void (*uids_deleted)(struct backend_view *v, uint64_t mailbox, struct uid_set *set);
    /* Messages changed or added after `since`, in any order; of those that changed for others alone only uid, modseq
     * and aside. Stops when each returns false. */
    void (*changed)(struct backend_view *v, uint64_t mailbox, uint64_t since,
                    bool (*each)(void *arg, const struct message_info *info), void *arg);
    /* Adds the UIDs expunged after `since`. 0, or ERR_STALE: expunges that old were pruned (then compare with uids()). */
    int (*expunged)(struct backend_view *v, uint64_t mailbox, uint64_t since, struct uid_set *set);
    /* The parsed form of a message (protocol/mime/summary.h) by its message_info.email_id. 0 or ERR_NOTFOUND. */
    int (*summary)(struct backend_view *v, uint64_t email_id, struct slice *summary_r);
    /* By which POP3 clients know messages that came from another server, ascending; all others are known by their UIDs. Stops when
     * each returns false. NULL: there are none. */
    void (*uidls)(struct backend_view *v, uint64_t mailbox, uint32_t first, uint32_t last,
                  bool (*each)(void *arg, uint32_t uid, struct slice uidl), void *arg);
    /* Annotations (RFC 5464), in the order of their names, which are lower case: of a mailbox, or of the server (info NULL). A member
     * of a shared mailbox gets those that all see. Stops when each returns false. */
    void (*note_each)(struct backend_view *v, const struct mailbox_info *info,
                      bool (*each)(void *arg, struct slice name, struct slice value), void *arg);
    int (*quota)(struct backend_view *v, uint64_t account, struct quota_info *q_r);
};
struct backend_view {
    const struct backend_view_ops *ops;
};

/* ---- operations ---- */

/* For whom operations are: each account has its turn where work is dear, and none is done for a client that hung up. */
struct backend_client {
    uint64_t account; /* or, before login, BACKEND_STRANGER and a hash of the address. 0: nobody in particular */
    /* Hung up: what waits is dropped, and what runs ends at its next piece (ERR_CANCELED). Any thread. */
    _Atomic bool gone;
    /* Processor time of what was done for it, added on its own thread. The session sets it to 0 when a command begins. */
    uint64_t used_us;
    const struct session *session; /* who asks, for whoever wants to know later (mailctl trace); NULL: no client does */
};
static const uint64_t BACKEND_STRANGER = (uint64_t)1 << 63; /* no account has this bit */

/* First member of each operation. */
struct backend_op {
    void (*done)(struct backend_op *op); /* set by the session */
    void *owner;                         /* the session's, free to use */
    struct backend_client *client;       /* set by session_op_begin */
    /* 0 or err.h, at completion. Of a write, ERR_TIMEOUT: it may have taken effect, or may still; the session must not
     * say that it did not. All others: it did not and will not. */
    int status;
};

/* Makes sure that views opened from the completion on show everything acknowledged anywhere before the call.
 * ERR_UNAVAILABLE when no quorum answered in time (protocols say so as a temporary error). */
struct backend_sync {
    struct backend_op op;
};

/* What a session has of the password that it began with: enough for its host to say now and then that it lives
 * (login_lives), so that the user is known when he comes again. All zero: nobody is logged in. */
struct login_proof {
    uint8_t bytes[32];
};

/* Checks a password off the loop; who guesses waits for the answer. Status 0, ERR_DENIED (unknown user, wrong password, locked:
 * alike), ERR_BUSY (too many tries, or too many passwords wait to be checked), ERR_UNAVAILABLE. Failures are logged. user and password are copied or used before the call returns; wipe
 * yours. */
struct backend_auth {
    struct backend_op op;
    struct slice user, password; /* user: address as typed */
    struct slice client;         /* peer's address text, counted against guessing */
    uint64_t account;            /* result */
    char address[320];           /* result: canonical address */
    struct login_proof proof;    /* result */
};

/* Reads octets of a body. Status 0; ERR_UNAVAILABLE (no peer that has it is reachable now), ERR_NOTFOUND (no longer
 * referenced). How a session reads one: protocol/body.h. */
struct backend_body {
    struct backend_op op;
    struct body_hash hash;
    uint64_t from, count; /* wanted; at least one octet */
    /* Result: those from `from` on: at least one, unless the body ends there; maybe fewer than were wanted, maybe more. */
    struct slice octets;
    struct bytes *body; /* result: holds them. The session unrefs */
};

/* Runs work(arg) on the compute pool (search in bodies, decoding), until it returns false. Each call is a piece of at most
 * some 10 ms; between them others have their turn. It must not touch the session. */
struct backend_compute {
    struct backend_op op;
    bool (*work)(void *arg); /* may open a view, and closes it before it returns */
    void *arg;
};

/* Tells when a mailbox changed (new mail, flags, expunge, deletion), through whichever node. Not an operation: may be called
 * any number of times until unwatched; changes may be folded; those before the call of `watch` are not told. From the loop, never from inside another call. */
struct backend_watch {
    uint64_t mailbox;
    void (*changed)(struct backend_watch *w);
    void *owner;
    struct backend_watch *prev, *next; /* backend's */
};

/* What became of mailboxes, for who watches many of them (RFC 5465). Slices are valid during the call. */
enum change_kind {
    CHANGE_MESSAGES, /* something in one: messages, flags, rights */
    CHANGE_NAME,     /* one was made, deleted or renamed, or is shared with the viewer from now on, or not any more */
    CHANGE_SUBSCRIPTION,
    CHANGE_NOTES, /* annotations */
    CHANGE_MANY,  /* of somebody else's mailboxes more names than are told one by one */
};
struct backend_change {
    enum change_kind kind;
    uint64_t mailbox;
    uint64_t by;    /* write.number of the only write that did it, if it came by this node; else 0 */
    uint64_t since; /* MESSAGES: HIGHESTMODSEQ and UIDNEXT before */
    uint32_t uidnext;
    /* All others, as the viewer calls it. NOTES: empty for those of the server. */
    struct slice name;
    struct slice more; /* NAME: what it was called before, or empty; NOTES: which ones, with a space between them */
    enum special_use use;
    bool own, subscribed, rights; /* rights: only who sees it has changed */
};
/* Tells of all mailboxes of an account, at a cost for each change and none for a mailbox. A viewer hears of messages in that account's
 * mailboxes, whether he may see them or not; and, when it is his own, of names that he sees. From the loop, never from inside another
 * call; it may listen and unlisten nothing. */
struct backend_listener {
    uint64_t account, viewer;
    void (*changed)(struct backend_listener *l, const struct backend_change *c);
    void *owner;
    struct backend_listener *prev, *next; /* backend's */
};

enum recipient_kind {
    RECIPIENT_LOCAL,     /* accounts holds >= 1 */
    RECIPIENT_UNKNOWN,   /* our domain, no such user: 550 5.1.1 */
    RECIPIENT_FOREIGN,   /* not our domain */
    RECIPIENT_LOCKED,    /* 550 5.2.1 */
    RECIPIENT_OVERQUOTA, /* 452 4.2.2 */
    RECIPIENT_MANY,      /* a list of many: backend_list knows them. From there, of too many: 451 4.2.4 */
    RECIPIENT_UNSURE,    /* cannot be told now: 451 */
};
enum { RECIPIENT_FOREIGN_BYTES = 96 * 1024 };
struct recipient {
    enum recipient_kind kind;
    bool journaled; /* mail for some of them is copied */
    unsigned n;
    uint64_t *accounts; /* after aliases, catch-all, subaddress; no account twice. The session's to free */
    /* LOCAL: aliases may lead elsewhere too (then n may be 0): addresses, a NUL after each. */
    unsigned foreign_n;
    size_t foreign_bytes;
    char foreign[RECIPIENT_FOREIGN_BYTES];
};
/* A recipient elsewhere, for the queue. */
struct foreign_recipient {
    struct slice address; /* as it goes into RCPT */
    struct slice orcpt;   /* RFC 3461 4.2, empty: none given */
    uint32_t notify;      /* RFC 3461 4.1: NEVER 1, SUCCESS 2, FAILURE 4, DELAY 8; 0: not given */
    struct slice alias;   /* of mail without a submitter: the RCPT address that forwards to it */
};

/* The recipients of a list that is too long to be looked through at once. */
struct backend_list {
    struct backend_op op;
    struct slice address;
    struct recipient found; /* result, as `recipient` gives it */
};

/* ---- messages on their way in ---- */

/* A message that is handed on as it comes: hashed, parsed, packed on the way, in bounded memory. The session's, from
 * body_begin to body_abandon or to the write that it is for. What goes wrong with it meanwhile (no memory or disk is left
 * for it) is the write's status; its octets are dropped from then on. */
struct body_in;
struct mime_binary_encoder;
struct body_in_config {
    struct backend_client *client; /* for whom; outlives it */
    /* DELIVER: octets at the front that are ours; behind them is the message as it came. By that and the sender it is
     * known when it comes again because its answer was lost. */
    unsigned ours;
    bool delivery;
    /* Mail that is to be checked: its header as it came, used before the call returns; else p is NULL. Only what is behind the
     * header is fed; all that goes before that is said when the message is whole: body_front. */
    struct slice checked_header;
    void (*room)(void *arg); /* there is room again. From the loop, never from inside another call */
    void *arg;
};

/* ---- mail from other servers is checked: SPF, DKIM, DMARC, a filter; users' own by the filter ---- */

enum check_verdict {
    CHECK_TAKE,
    CHECK_JUNK,
    CHECK_DEFER /* it is to come again later */,
    CHECK_REFUSE
}; /* by strictness */
enum { CHECK_TEXT_MAX = 400, CHECK_SUMMARY_MAX = 128, CHECK_REMOVED_MAX = 64 };

/* Status 0, or what became of `in` (as in struct write): nothing is known then. All texts are the session's until completion. */
struct backend_check {
    struct backend_op op;
    struct body_in *in;  /* whole. The operation's until completion, then the session's again */
    struct slice header; /* as it came, */
    unsigned completed;  /* behind so many octets of ours */
    const char *helo, *sender, *id;
    const char *user; /* who is logged in; NULL: it comes from another server */
    const struct slice *recipients;
    unsigned recipient_n;
    const struct session_peer *peer;
    enum check_verdict verdict;        /* result */
    struct buf results;                /* result: header fields with their CRLFs; the session's to close */
    struct buf changed;                /* result: the header as it goes on; the session's to close. Empty: as it came */
    size_t removed[CHECK_REMOVED_MAX]; /* result: where in that header fields begin that are to go */
    unsigned removed_n;
    char refusal[CHECK_TEXT_MAX];    /* result, of CHECK_DEFER and CHECK_REFUSE: for the sender's administrator */
    char summary[CHECK_SUMMARY_MAX]; /* result: "spf=pass dkim=none dmarc=fail" */
    bool sender_authenticated;       /* result: SPF or DKIM passed for the domain of `sender` */
};

/* Mail that is not taken, or a recipient; the client has its answer. */
struct backend_refusal {
    const struct backend_client *client;
    const char *id, *helo, *sender, *checked; /* checked: backend_check.summary, "" */
    const struct slice *recipients;
    unsigned recipient_n;
    struct slice header, reply; /* header: what is known of the message's; reply: as the client got it */
};

/* ---- writes: all of it or none, but STORE, EXPUNGE and a move of many messages, which go in steps: each message is done
 * whole, and what was done before an error stays and is in the results ---- */

enum { WRITE_RECEIPT = 16 };
enum write_kind {
    WRITE_DELIVER, /* a message into INBOX of several accounts, and into the queue for recipients elsewhere */
    WRITE_APPEND,
    WRITE_STORE,
    WRITE_COPY, /* and MOVE */
    WRITE_EXPUNGE,
    WRITE_MAILBOX_CREATE,
    WRITE_MAILBOX_DELETE,
    WRITE_MAILBOX_RENAME,
    WRITE_SUBSCRIBE,
    WRITE_RIGHTS,
    WRITE_NOTES,
};
enum { NOTE_VALUE_MAX = 8 * 1024 };
struct write_note {
    struct slice name, value;
    bool gone;
};
enum store_mode { STORE_REPLACE, STORE_ADD, STORE_REMOVE };

struct write_message {
    struct body_in *in; /* the write takes it over, whatever comes of it */
    uint32_t flags;
    struct slice *keywords;
    unsigned keyword_n;
    int64_t internal_ms;
};

/* Status, besides 0: ERR_NOTFOUND (mailbox gone), ERR_EXISTS, ERR_QUOTA, ERR_TOOBIG, ERR_DENIED, ERR_INVALID (name),
 * ERR_CONFLICT, ERR_UNAVAILABLE (no quorum in time), ERR_NOSPACE (refused before anything happened), ERR_BUSY (DELIVER
 * elsewhere, APPEND: the account sends, or saves, more than it may in an hour). All slices are the session's until completion. */
struct write {
    struct backend_op op;
    enum write_kind kind;
    uint64_t account;           /* whose client asks: what he may not do is refused. 0: DELIVER */
    uint64_t mailbox;           /* source, or target of APPEND, EXPUNGE, STORE, RIGHTS */
    uint64_t target;            /* COPY: the target mailbox id */
    struct slice name, name_to; /* CREATE, DELETE, RENAME (from, to), SUBSCRIBE; RIGHTS: a user's address */

    /* APPEND: >= 1 (MULTIAPPEND). DELIVER: one, and maybe a second one, the report of it for the journal */
    struct write_message *messages;
    unsigned message_n;
    uint32_t replaces; /* APPEND: UID of a message that goes as these come; ERR_CONFLICT: it is gone already. 0: none */
    uint64_t replaces_in;     /* its mailbox */
    const uint64_t *accounts; /* DELIVER: in order. Of more than RECIPIENTS_MAX some may get it before an error */
    unsigned account_n;
    const enum special_use
        *places;         /* DELIVER: into which mailbox of each account; it is made if there is none. NULL: INBOX */
    struct slice sender; /* DELIVER: the reverse path, "" for <> */
    const struct foreign_recipient *foreign; /* DELIVER: to be queued; account_n may be 0 then */
    unsigned foreign_n;
    uint64_t submitter;       /* DELIVER: the account that sends, 0: none. ERR_DENIED when it may not log in any more */
    bool identified;          /* DELIVER: it arrived with a Message-ID. Only then can it be suppressed as a retry */
    unsigned skip;            /* DELIVER: octets at the front of the body that do not go out (our Return-Path) */
    bool utf8, eight, binary; /* DELIVER with foreign: the transaction said SMTPUTF8; octets above 127; binary parts */
    bool ret_full, ret_headers;
    struct slice envid, session;    /* RFC 3461 4.4; the transaction's id, for logs */
    const struct slice *recipients; /* DELIVER: as they were named, for whoever asks later (mailctl trace) */
    unsigned recipient_n;
    const char *helo, *checked; /* the same; checked: backend_check.summary. NULL: nothing */

    /* NOTES, of `mailbox` (0: of the server). ERR_DENIED; ERR_CONFLICT: private ones are its owner's alone; ERR_TOOBIG: one is
     * longer than NOTE_VALUE_MAX; ERR_QUOTA: there are too many. */
    const struct write_note *notes;
    unsigned note_n;
    const struct uid_set *uids; /* STORE, COPY, EXPUNGE; NULL: all messages */
    bool move;                  /* COPY: and expunge the source */
    bool even_undeleted;        /* EXPUNGE: \Deleted or not (POP3) */
    /* Set by the session, or NULL: a write of many messages takes long, and so many are done. Every few seconds. */
    void (*progress)(struct write *w, uint64_t done);
    const bool *gone; /* or NULL: when it is true nobody waits any more, and a write in steps may end where it is */
    /* Or NULL: a write in steps adds `modseq` of each that changed something to it, as u64; they ascend. */
    struct buf *modseqs;
    enum store_mode mode;
    uint32_t flags; /* STORE; RIGHTS: enum mailbox_right. Both by mode */
    struct slice *keywords;
    unsigned keyword_n;
    bool has_unchanged_since;
    uint64_t unchanged_since;
    enum special_use use; /* CREATE (RFC 6154) */
    bool subscribe;       /* SUBSCRIBE: true; UNSUBSCRIBE: false */

    /* results; uid sets are the session's to close */
    uint32_t uidvalidity; /* APPEND, COPY: of the target */
    uint64_t modseq;
    struct uid_set uids_r;          /* APPEND: given; COPY: source UIDs that were copied; EXPUNGE: expunged */
    struct uid_set uids_to_r;       /* COPY: new UIDs, in the same order */
    struct uid_set modified_r;      /* STORE: failed UNCHANGEDSINCE */
    int *account_status;            /* DELIVER: the session's array of account_n, a status each */
    uint8_t receipt[WRITE_RECEIPT]; /* DELIVER: by which `answered` knows it */
    uint64_t mailbox_r;             /* CREATE */
    uint64_t number;                /* by which backend_change knows it; in steps: the last one */
};

/* ---- how mail programs reach the cluster ---- */

enum mail_service {
    MAIL_IMAPS,
    MAIL_IMAP, /* the second one of each: STARTTLS */
    MAIL_POP3S,
    MAIL_POP3,
    MAIL_SUBMISSIONS,
    MAIL_SUBMISSION,
    MAIL_HTTPS, /* where programs are told of the others */
    MAIL_HTTP,
    MAIL_SERVICES
};
struct mail_access {
    char host[254];
    uint16_t port[MAIL_SERVICES]; /* 0: not offered */
};

/* What strangers do that has a limit. */
enum traffic { TRAFFIC_CONNECTION, TRAFFIC_MESSAGE, TRAFFIC_RECIPIENT, TRAFFIC_KINDS };

struct backend_ops {
    /* As that account sees it (the viewer). */
    struct backend_view *(*view_open)(struct backend *b, uint64_t account);
    void (*sync)(struct backend *b, struct backend_sync *op);
    void (*auth)(struct backend *b, struct backend_auth *op);
    void (*body_get)(struct backend *b, struct backend_body *op);
    void (*compute)(struct backend *b, struct backend_compute *op);
    /* Memory that a command needs with the number of messages: there is so much for all together, and who holds most gives
     * way. take: any thread, one at a time. False: there is none left for him, or it is wanted by others: let go of all.
     * `revoked` says the latter to who takes no more: on the session's thread, from its loop, once at most, never after end. */
    struct backend_memory *(*memory_begin)(struct backend *b, const struct backend_client *client,
                                           void (*revoked)(void *arg), void *arg);
    bool (*memory_take)(struct backend_memory *m, uint64_t octets);
    void (*memory_end)(struct backend_memory **m); /* NULL is fine; nulls the session's pointer */
    /* Octets of a body that lies on this node, from `from` on: at least one, maybe fewer than wanted, maybe more; they lie in what is
     * returned, a reference. On the compute pool, for who is there already. NULL: body_get knows. */
    struct bytes *(*body_here)(struct backend *b, const struct body_hash *hash, uint64_t from, uint64_t count,
                               struct slice *octets_r);
    /* The index of a mailbox's texts (protocol/mime/grams.h), where there is one: entries in a row, from the one of that UID on or the
     * next, maybe with some before it. NULL: none from there on. On the compute pool, as it may wait for the disk. The
     * entries lie in what is returned, a reference. The member may be NULL: no index. */
    struct bytes *(*texts)(struct backend *b, uint64_t mailbox, uint32_t uid, struct slice *entries_r);
    /* What the attachments of a message say, as UTF-8, and its grams (protocol/mime/grams.h); both lie in what is returned, a reference.
     * NULL: nothing, as far as this node knows. On the compute pool. The member may be NULL; asked only with backend.attached. */
    struct bytes *(*attached)(struct backend *b, const struct body_hash *hash, struct slice *bits_r,
                              struct slice *text_r);
    /* A short memory, shared by all sessions, for what is dear to make of a body: the marks of its part that begins at `at` (imap/fetch.h).
     * recall: a reference, or NULL when it was forgotten. Immediate. */
    struct bytes *(*recall)(struct backend *b, const struct body_hash *hash, uint64_t at);
    void (*remember)(struct backend *b, const struct body_hash *hash, uint64_t at, struct bytes *part);
    /* Another one, for orders of messages (protocol/imap/order.h): the last one of each name. Any thread. */
    struct bytes *(*order_recall)(struct backend *b, struct slice name);
    void (*order_remember)(struct backend *b, struct slice name, struct bytes *order);
    struct body_in *(*body_begin)(struct backend *b, const struct body_in_config *c);
    /* Copies all of the octets, which are as they are to be stored (CRLF line ends). False: full, feed no more until
     * room(). */
    bool (*body_feed)(struct body_in *in, struct slice octets);
    void (*body_abandon)(struct body_in **in); /* nothing stays behind. NULL is fine; nulls the session's pointer */
    /* Is mail from that address checked, or (NULL) that of users? Immediate. NULL: a backend that checks none. */
    bool (*checks)(struct backend *b, const char *client_address);
    void (*check)(struct backend *b, struct backend_check *op);
    /* Of checked mail, once it is: what comes before its body. came: the header as the client sent it, whatever filters have
     * made of it in octets; by that and the body it is known when it comes again. */
    void (*body_front)(struct body_in *in, struct slice octets, struct slice came);
    /* The message is stored as the encoder (protocol/mime/binary.h) converts it; takes the encoder over. At most once, after the
     * last body_feed and after body_front. */
    void (*body_convert)(struct body_in *in, struct mime_binary_encoder *encoder);
    void (*write)(struct backend *b, struct write *op);
    void (*watch)(struct backend *b, struct backend_watch *w);
    void (*unwatch)(struct backend *b, struct backend_watch *w);
    void (*listen)(struct backend *b, struct backend_listener *l);
    void (*unlisten)(struct backend *b, struct backend_listener *l);
    /* The answer to a delivery is on its way to a client that has not hung up: if the same comes again, it is another
     * message and no retry. NULL: nobody remembers. */
    void (*answered)(struct backend *b, const struct write *w);
    /* Immediate. address without angle brackets. */
    void (*recipient)(struct backend *b, struct slice address, struct recipient *r);
    /* Immediate. NULL: nobody asks later. */
    void (*refused)(struct backend *b, const struct backend_refusal *r);
    /* The same of messages that a client has fetched whole, where that changes nothing (POP3). */
    void (*fetched)(struct backend *b, const struct backend_client *client, uint64_t mailbox,
                    const struct uid_set *uids);
    void (*list)(struct backend *b, struct backend_list *op);
    /* May this account send as that address (MAIL FROM, From)? Immediate; a refusal is asked again after `sync`. NULL: a
     * backend without a queue: nothing is sent elsewhere, and nobody is asked. */
    bool (*sender_allowed)(struct backend *b, uint64_t account, struct slice address);
    /* Is what this account sends as that address copied for the journal? Immediate. NULL: nothing is. */
    bool (*journaled)(struct backend *b, uint64_t account, struct slice sender);
    /* Appends the address of each account, with a NUL after it; those that are gone have none. Immediate: for some hundreds. */
    void (*addresses)(struct backend *b, const uint64_t *accounts, size_t n, struct buf *out);
    /* The number that tells this cluster from all others. Immediate. */
    uint64_t (*cluster)(struct backend *b);
    /* May this account send at all? Immediate; a refusal is asked again after `sync`. NULL: all may. */
    bool (*may_send)(struct backend *b, uint64_t account);
    /* Whose address that is, when the account sends as another one that lets it: a copy of the message goes among what that one
     * sent. 0: nobody else's. Immediate. NULL: there are no such. */
    uint64_t (*sender_lent)(struct backend *b, uint64_t account, struct slice address);
    /* Is this setting of the cluster "yes"? (mailctl settings) Immediate. */
    bool (*setting_yes)(struct backend *b, struct slice name);
    /* May this client send a message of that size now (0: not known)? 0; ERR_NOSPACE (of disk, state or memory too little
     * is left), ERR_BUSY (too much is on its way in, by him or all together). */
    int (*admit)(struct backend *b, const struct backend_client *client, uint64_t size);
    /* May a stranger do so now? It counts then. Immediate. NULL: nobody has a limit. */
    bool (*traffic)(struct backend *b, const char *client_address, enum traffic what);
    /* For the host: a client asked for n recipients that are none. Milliseconds that its answer is to wait. */
    int64_t (*probes_delay_ms)(struct backend *b, struct slice client_address, unsigned n);
    /* For the host, a few times an hour: a session that began with this proof lives. */
    void (*login_lives)(struct backend *b, const struct login_proof *p);
    /* For users of that domain. Immediate. ERR_NOTFOUND: it is none of ours; ERR_UNAVAILABLE: the operator has not said by which
     * name clients come. */
    int (*access)(struct backend *b, struct slice domain, struct mail_access *a_r);
    /* Appends what other servers are told of that domain's mail hosts (MTA-STS). Immediate. ERR_NOTFOUND: nothing. */
    int (*sts_policy)(struct backend *b, struct slice domain, struct buf *out);
    /* Appends what a certificate authority is told that asks whether a host name leads here (RFC 8555 8.3). Immediate.
     * ERR_NOTFOUND: nobody has asked one for certificates, or that is no token. */
    int (*certificate_proof)(struct backend *b, struct slice token, struct buf *out);
};
struct backend {
    const struct backend_ops *ops;
    bool attached; /* attachments are searched, too */
};

#endif
