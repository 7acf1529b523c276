/* The mailbox access part of the backend, for IMAP and POP3: views, message bodies, search and change notification.
 * Threads and operations follow the conventions of protocol/backend.h. */
#ifndef PROTOCOL_BACKEND_MAILBOX_H
#define PROTOCOL_BACKEND_MAILBOX_H

#include "base/keywords.h"
#include "base/name_range.h"
#include "protocol/access_act.h"
#include "protocol/backend.h"

struct backend_memory;
struct backend_view;

/* ---- data ---- */

enum { KEYWORD_NAME_MAX = 100 };
/* The backend judges these, the same on all nodes: sessions know them to tell a client why it is refused. */
enum {
    ACCOUNT_MAILBOXES_MAX = 10000,     /* subscribed names that do not exist too */
    ACCOUNT_SHARES_MAX = 500,          /* members of an account, and accounts that one is a member of */
    ACCOUNT_NOTE_OCTETS_MAX = 1 << 20, /* annotations, and rights in single mailboxes */
    ACCOUNT_KEYWORD_MB_MAX = 16,       /* keywords beyond the first 64 of each mailbox */
    MESSAGES_IN_MAILBOX_MAX = 1 << 24,
    MAILBOX_NOTES_MAX = 100,             /* private ones, and as many shared ones; */
    MAILBOX_NOTE_OCTETS_MAX = 16 * 1024, /* the same, with their names */
    NOTE_NAME_MAX = 255,
    NAME_OCTETS_MAX = 1000, /* of a mailbox, in UTF-8 */
    NAME_LEVELS_MAX = 20,
    RENAME_MAILBOXES_MAX = 1000,        /* the one that is named, and those below it */
    APPEND_SUMMARIES_MAX = 1280 * 1024, /* octets. One APPEND is one step, however many messages it has */
    APPEND_KEYWORDS_MAX = 4096,
    INTAKE_BESIDE = 256 << 20, /* octets that APPEND may bring in an hour, beside twice the quota */
};

struct message_info {
    uint32_t uid;
    uint32_t flags;              /* FLAG_* */
    struct keyword_set keywords; /* slots of mailbox_info.keywords */
    uint64_t modseq;
    int64_t internal_ms; /* INTERNALDATE, ms since the epoch, UTC */
    int64_t save_ms;     /* SAVEDATE */
    uint64_t size;       /* RFC822.SIZE */
    struct body_hash hash;
    uint64_t email_id;   /* of its content: the same for equal messages in all accounts */
    uint64_t thread;     /* with backend_view.threads. 0: none, as in an account that has never used JMAP */
    uint64_t numeric_id; /* its EMAILID, unless 0 (protocol/imap/emailid.h) */
    bool aside;          /* of `changed` */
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

struct mailbox_info {
    uint64_t id;
    uint64_t public_id; /* for MAILBOXID: it stays when the account moves to another cluster */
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
    struct keyword_table keywords;
};

/* What an account has and may have; max 0: no limit. */
struct quota_info {
    uint64_t bytes, bytes_max, messages, messages_max;
};

/* ---- immediate reads ---- */

struct backend_view_ops {
    void (*close)(struct backend_view *v);
    /* 0 or ERR_NOTFOUND. INBOX is found in any case. One that is shared with the viewer needs one of the rights lrikxa. */
    int (*mailbox_find)(struct backend_view *v, struct slice name, struct mailbox_info *info_r);
    /* One that the viewer may read. Others' say nothing of unseen and first_unseen_uid. */
    int (*mailbox_get)(struct backend_view *v, uint64_t mailbox, struct mailbox_info *info_r);
    /* How many messages the viewer has not read, in small steps: *from and *n begin with 0, and *n is whole when it returns false. */
    bool (*unseen)(struct backend_view *v, uint64_t mailbox, uint32_t *from, uint32_t *n);
    /* All mailboxes and subscribed names of the viewer (INBOX first, parents before children), including subscribed names that do not exist (selectable
     * false, id 0); then those that are shared with him, and the levels above them. Stops when each returns false. info is valid during the call. */
    void (*mailbox_each)(struct backend_view *v, bool (*each)(void *arg, const struct mailbox_info *info), void *arg);
    /* The same for the names in a range. Each row that is read, listed or not, is subtracted from *rows_left (NULL: no limit). If
     * that is 0 afterwards, the listing may be incomplete or inexact, and must be discarded. */
    void (*mailbox_range)(struct backend_view *v, struct name_range range, size_t *rows_left,
                          bool (*each)(void *arg, const struct mailbox_info *info), void *arg);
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
    /* The public id of a mailbox that this cluster has created, even if it is gone. NULL: it is its id. */
    uint64_t (*created_id)(struct backend_view *v, uint64_t mailbox);
};
struct backend_view {
    const struct backend_view_ops *ops;
    bool threads; /* may be set: message_get and message_each fill in message_info.thread */
};

/* ---- operations ---- */

/* Reads octets of a body. Status 0; ERR_UNAVAILABLE (neither a peer that has it nor the bucket answers now), ERR_NOTFOUND
 * (no longer referenced). How a session reads one: protocol/body.h. */
struct backend_body {
    struct backend_op op;
    struct body_hash hash;
    uint64_t from, count;         /* wanted; at least one octet */
    bool no_bucket;               /* fail instead of reading from the bucket */
    const struct read_hint *hint; /* protocol/read_hint.h, or NULL */
    /* Result: those from `from` on: at least one, unless the body ends there; maybe fewer than were wanted, maybe more. */
    struct slice octets;
    struct bytes *body; /* result: holds them. The session unrefs */
    bool has_filler;    /* result: they are right only for the fields of read_hint.needs_field */
};

/* Runs work(arg) on the compute pool (search in bodies, decoding), until it returns false. Each call is a piece of at most
 * some 10 ms; between them others have their turn. It must not touch the session. */
struct backend_compute {
    struct backend_op op;
    bool (*work)(void *arg); /* may open a view, and closes it before it returns */
    void *arg;
};

/* Runs imap_parse_job (protocol/imap/parse_job.h) on a stored message in a parser process. ERR_DENIED: the message is blocked, or makes
 * that process fail. Other errors are not the message's fault. Both buffers are the session's. */
struct backend_parse {
    struct backend_op op;
    struct body_hash hash;
    uint64_t size; /* of the message; 0: its bytes are not needed */
    struct buf arguments, result;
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

struct fts_term;
struct tzif;
struct backend_mailbox_ops {
    /* As that account sees it (the viewer). */
    struct backend_view *(*view_open)(struct backend *b, uint64_t account);
    void (*body_get)(struct backend *b, struct backend_body *op);
    void (*compute)(struct backend *b, struct backend_compute *op);
    void (*parse)(struct backend *b, struct backend_parse *op); /* NULL: there is no parser process */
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
    /* Begins a lookup (protocol/text_lookup.h) in the mail that an account owns. Immediate. The member may be NULL: no index. */
    struct text_lookup *(*text_lookup)(struct backend *b, uint64_t account, const struct fts_term *terms, unsigned n);
    /* What the attachments of a message say, as UTF-8; it lies in what is returned, a reference.
     * NULL: nothing, as far as this node knows. On the compute pool. The member may be NULL; asked only with backend.attached. */
    struct bytes *(*attached)(struct backend *b, const struct body_hash *hash, struct slice *text_r);
    /* A short memory, shared by all sessions, for what is dear to make of a body: the marks of its part that begins at `at` (imap/fetch.h).
     * recall: a reference, or NULL when it was forgotten. Immediate. */
    struct bytes *(*recall)(struct backend *b, const struct body_hash *hash, uint64_t at);
    void (*remember)(struct backend *b, const struct body_hash *hash, uint64_t at, struct bytes *part);
    /* Another one, for orders of messages (protocol/imap/order.h): the last one of each name. Any thread. */
    struct bytes *(*order_recall)(struct backend *b, struct slice name);
    void (*order_remember)(struct backend *b, struct slice name, struct bytes *order);
    void (*watch)(struct backend *b, struct backend_watch *w);
    void (*unwatch)(struct backend *b, struct backend_watch *w);
    void (*listen)(struct backend *b, struct backend_listener *l);
    void (*unlisten)(struct backend *b, struct backend_listener *l);
    /* Records messages that a client has fetched whole, where that changes nothing (POP3). Immediate. NULL: not recorded. */
    void (*fetched)(struct backend *b, const struct backend_client *client, uint64_t mailbox,
                    const struct uid_set *uids);
    /* Adds messages that a session was given to the access record. Immediate. NULL: there is none. */
    void (*given)(const struct session *s, enum access_act act, uint64_t mailbox, const struct given_message *messages,
                  size_t n);
    /* Changes above this MODSEQ are visible, but must not be acknowledged yet: they may be in one zone only. Immediate. NULL: there
     * are none. `durable_wait` completes when all that views show now may be acknowledged, or with ERR_UNAVAILABLE. */
    uint64_t (*durable_modseq)(struct backend *b);
    void (*durable_wait)(struct backend *b, struct backend_op *op);
    /* Is this setting of the cluster "yes"? (mailctl settings) Immediate. */
    bool (*setting_yes)(struct backend *b, struct slice name);
    /* Does the setting imap.inbox_prefix apply to this account? Immediate. NULL: to none. */
    bool (*has_inbox_prefix)(struct backend *b, uint64_t account);
    /* Opens the setting time_zone (protocol/admin/tzif.h) in *zone_r, which is UTC before. Immediate. NULL: it stays UTC. */
    void (*time_zone)(struct backend *b, struct tzif *zone_r);
};

#endif
