/* What a session may ask of the mail store. Implemented by node/backend.c for real, and by
 * tests/unit/protocol/support_fake_backend.c in memory. A session sees nothing else of the server.
 *
 * This header has the shared part: the conventions below, read barriers, incoming message bodies and writes. The rest is
 * split by consumer, each with its own table in struct backend:
 *
 *      backend_auth.h      authentication      IMAP, POP3, SMTP submission, ManageSieve
 *      backend_delivery.h  delivery            SMTP, LMTP
 *      backend_mailbox.h   mailbox access      IMAP, POP3
 *      backend_sieve.h     Sieve scripts       ManageSieve
 *      backend_web.h       autoconfiguration   the web listener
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
struct delivery_envelope;
struct foreign_recipient;
struct session;

/* ---- data ---- */

/* Message flags (RFC 9051 2.3.2); keywords are bits in a per-mailbox table. */
enum message_flag {
    FLAG_SEEN = 1,
    FLAG_ANSWERED = 2,
    FLAG_FLAGGED = 4,
    FLAG_DELETED = 8,
    FLAG_DRAFT = 16,
};

/* Special use (RFC 6154), one a mailbox. */
enum special_use { USE_NONE, USE_ARCHIVE, USE_DRAFTS, USE_FLAGGED, USE_JUNK, USE_SENT, USE_TRASH };

/* ---- operations ---- */

/* For whom operations are: each account has its turn where work is dear, and none is done for a client that hung up. */
struct backend_client {
    uint64_t account; /* or, before login, BACKEND_STRANGER and a hash of the address. 0: nobody in particular */
    /* Hung up: what waits is dropped, and what runs ends at its next piece (ERR_CANCELED). Any thread. */
    _Atomic bool gone;
    /* The node has no quorum, and serves what it has: `sync` succeeds at once, and writes fail with ERR_UNAVAILABLE. Set by the host. */
    bool is_read_only;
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
    WRITE_COMMAND, /* only for node/mailbox/mailstore/email.h */
};
enum { NOTE_VALUE_MAX = 8 * 1024 };
/* The name of a note that sets the mailbox's special use instead: its value is one byte, an enum special_use. */
#define NOTE_SPECIAL_USE "specialuse"
struct write_note {
    struct slice name, value;
    bool gone;
};
enum store_mode { STORE_REPLACE, STORE_ADD, STORE_REMOVE };
/* A STORE that only adds \Seen to at most this many messages, as FETCH does, does not wait behind large writes. */
enum { SEEN_BATCH_MAX = 16 };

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

    const struct delivery_envelope *envelope; /* DELIVER: for the recipients' Sieve scripts. NULL: none run */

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
    /* STORE, or NULL: gets the MODSEQs above known_modseq that it replaced, as u64; known_modseq itself stands for many. */
    struct buf *overwritten;
    uint64_t known_modseq;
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

struct backend_ops {
    void (*sync)(struct backend *b, struct backend_sync *op);
    struct body_in *(*body_begin)(struct backend *b, const struct body_in_config *c);
    /* Copies all of the octets, which are as they are to be stored (CRLF line ends). False: full, feed no more until
     * room(). */
    bool (*body_feed)(struct body_in *in, struct slice octets);
    void (*body_abandon)(struct body_in **in); /* nothing stays behind. NULL is fine; nulls the session's pointer */
    /* The message is stored as the encoder (protocol/mime/binary.h) converts it; takes the encoder over. At most once, after the
     * last body_feed and after body_front. */
    void (*body_convert)(struct body_in *in, struct mime_binary_encoder *encoder);
    void (*write)(struct backend *b, struct write *op);
    /* May this client send a message of that size now (0: not known)? 0; ERR_NOSPACE (of disk, state or memory too little
     * is left), ERR_BUSY (too much is on its way in, by him or all together), ERR_UNAVAILABLE (the client is read-only). */
    int (*admit)(struct backend *b, const struct backend_client *client, uint64_t size);
};
struct backend {
    const struct backend_ops *ops;
    const struct backend_auth_ops *auth;         /* backend_auth.h */
    const struct backend_delivery_ops *delivery; /* backend_delivery.h */
    const struct backend_mailbox_ops *mailbox;   /* backend_mailbox.h */
    const struct backend_sieve_ops *sieve;       /* backend_sieve.h */
    const struct backend_web_ops *web;           /* backend_web.h */
    bool attached;                               /* attachments are searched, too */
};

#endif
