/* The delivery part of the backend, for SMTP and LMTP: recipient lookup, sender permissions, mail checks and rate limits.
 * Threads and operations follow the conventions of protocol/backend.h. */
#ifndef PROTOCOL_BACKEND_DELIVERY_H
#define PROTOCOL_BACKEND_DELIVERY_H

#include "protocol/backend.h"
#include "protocol/backend_senders.h"
#include "protocol/mime/verdict.h"

struct session_peer;

/* ---- recipients ---- */

enum recipient_kind {
    RECIPIENT_LOCAL,      /* accounts holds >= 1 */
    RECIPIENT_UNKNOWN,    /* our domain, no such user: 550 5.1.1 */
    RECIPIENT_FOREIGN,    /* not our domain */
    RECIPIENT_LOCKED,     /* 550 5.2.1 */
    RECIPIENT_OVERQUOTA,  /* 452 4.2.2 */
    RECIPIENT_MANY,       /* a list of many: backend_list knows them. From there, of too many: 451 4.2.4 */
    RECIPIENT_UNSURE,     /* cannot be told now: 451 */
    RECIPIENT_BLOCKED,    /* all its targets block the sender: 550 5.7.1 */
    RECIPIENT_RESTRICTED, /* a list that does not admit the sender: 550 5.7.1 */
    RECIPIENT_SUSPENDED,  /* its domain is suspended, and defers mail: 451 4.3.0 */
    RECIPIENT_UNASSIGNED, /* postmaster, while nobody gets its mail: 451 4.3.5 */
};
enum { RECIPIENT_FOREIGN_BYTES = 96 * 1024 };
struct recipient {
    const struct sender_identity *sender; /* the caller sets it */
    enum recipient_kind kind;
    char list[SENDER_LIST_MAX]; /* not "": it leads to a restricted list, and `screen` expands this address again */
    char note[SENDER_NOTE_MAX]; /* BLOCKED, RESTRICTED: why, for the trace */
    bool journaled;             /* mail for some of them is copied */
    bool is_alias;              /* it has accounts, by way of an alias or a catch-all */
    unsigned n;
    uint64_t *accounts; /* after aliases, catch-all, subaddress; no account twice. The session's to free */
    /* LOCAL: aliases may lead elsewhere too (then n may be 0): addresses, a NUL after each. */
    unsigned foreign_n;
    bool crossed; /* by way of an alias in another domain than that of the address */
    size_t foreign_bytes;
    char foreign[RECIPIENT_FOREIGN_BYTES];
};
/* A recipient elsewhere, for the queue. */
struct foreign_recipient {
    struct slice address; /* as it goes into RCPT */
    struct slice orcpt;   /* RFC 3461 4.2, empty: none given */
    uint32_t notify;      /* RFC 3461 4.1: NEVER 1, SUCCESS 2, FAILURE 4, DELAY 8; 0: not given */
    struct slice alias;   /* of mail without a submitter: the RCPT address that forwards to it */
    struct slice via;     /* the local address that was named and expanded to it; empty: it was named itself */
    bool crossed;         /* as in struct recipient */
    bool quarantined;     /* queued on hold (store/quarantine.h) */
};

/* The recipients of a list that is too long to be looked through at once. */
struct backend_list {
    struct backend_op op;
    struct slice address;
    struct recipient found; /* result, as `recipient` gives it */
};

/* Verification of a recipient at its domain's old server. All texts are the session's until completion. */
enum verify_result {
    VERIFY_EXISTS,
    VERIFY_UNKNOWN,  /* there too; or the old server itself sent the mail here */
    VERIFY_DEFERRED, /* the old server gave no final answer */
    VERIFY_LOOP,     /* the client is a probe of this cluster: the old server's address leads back to it */
};
struct backend_verify {
    struct backend_op op;
    const char *address; /* for which at_old_server is true */
    const char *client, *helo, *sender;
    bool by_alias; /* RCPT named an alias whose only target it is */
    bool authenticated;
    enum verify_result result;
    char catch_all[512]; /* result: that of its domain, or "" */
    uint64_t account; /* result: the staged account that takes what the old server does not (store/migration.h), or 0 */
};

/* ---- Sieve ---- */

#define ORIGINAL_TO_FORMAT "X-Original-To: %s\r\n"
enum { DELIVERY_ADDRESSES_MAX = 8 };
/* One of several RCPT addresses that lead to the same account. */
struct delivery_address {
    const char *text;
    bool refusable;  /* the session can refuse the message for this address alone */
    char *rejection; /* as in delivery_target */
};
/* One of write.accounts. */
struct delivery_target {
    const char *address; /* the RCPT address that led to it. NULL: the copy is not incoming mail, and no script runs */
    uint32_t notify;     /* of that RCPT, as in struct foreign_recipient */
    bool refusable;      /* the session can refuse the message for this account alone */
    bool needs_original; /* its copy gets an X-Original-To field for each of its addresses */
    bool junk;           /* for this account, though not for all */
    uint8_t
        dropped; /* not 0: the enum sender_outcome for which it is only retained as discarded mail. `address` is NULL */
    struct impostor_mark impostor;
    char *rejection; /* result, if refusable: a script rejected it with this reply text. The session frees it */

    struct delivery_address *addresses; /* NULL unless there are several. The first is `address` */
    unsigned address_n;                 /* at most DELIVERY_ADDRESSES_MAX */
    bool truncated;                     /* there are more than that */
};
/* What a delivery and its scripts can know besides the message. */
struct delivery_envelope {
    struct delivery_target *targets;
    const char *host;
    struct slice client, user; /* the client's IP address; the authenticated submitter, if any */
    bool junk;
    bool forged;          /* as in struct backend_check */
    bool sender_verified; /* by a login, relay.networks, SPF or DKIM */
    bool trusted;         /* From may be forged, and only a trust entry has let the message in */
    bool relayed;         /* from a client in relay.networks: what goes to the queue is signed */
    bool is_redirect;     /* by a script or forward in a paired cluster */
    bool scored;
    double score;                  /* the spam filter's */
    struct sender_verdict verdict; /* is stored with the message */
};

/* ---- mail from other servers is checked: SPF, DKIM, DMARC, a filter; users' own by the filter ---- */

enum check_verdict {
    CHECK_TAKE,
    CHECK_JUNK,
    CHECK_DEFER /* it is to come again later */,
    CHECK_REFUSE
}; /* by strictness */
enum { CHECK_TEXT_MAX = 400, CHECK_SUMMARY_MAX = 448, CHECK_REMOVED_MAX = 64 };

/* Status 0, or what became of `in` (as in struct write): nothing is known then. All texts are the session's until completion. */
struct backend_check {
    struct backend_op op;
    struct body_in *in;  /* whole. The operation's until completion, then the session's again */
    struct slice header; /* as it came, */
    unsigned completed;  /* behind so many octets of ours */
    /* Of a submission on behalf of another author, to local recipients: the header as the client sent it. Else empty. */
    struct slice behalf_header;
    bool is_paired; /* it was submitted to a paired cluster, which has filtered it; `peer` is not the client */
    bool binary;    /* the message has binary parts, so a milter cannot replace its body */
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
    char refusal[CHECK_TEXT_MAX];          /* result, of CHECK_DEFER and CHECK_REFUSE: for the sender's administrator */
    char summary[CHECK_SUMMARY_MAX];       /* result: "spf=pass dkim=none dmarc=fail" */
    bool eight;                            /* result: a milter replaced `in` by a body with bytes above 127 */
    bool sender_authenticated;             /* result: SPF or DKIM passed for the domain of `sender` */
    bool author_authenticated;             /* result: the same, aligned with the only address in From */
    bool forged;                           /* result: DMARC failed, or From is ambiguous */
    struct sender_verdict author;          /* result: unknown if From was not checked */
    enum check_verdict verdict_if_allowed; /* result: for recipients with an allow entry for the sender */
    bool scored;                           /* result: the spam filter gave a score, */
    double score;                          /* which is this */
};

/* Mail that is not taken, or a recipient; the client has its answer. */
struct backend_refusal {
    const struct backend_client *client;
    const char *id, *helo, *sender, *checked; /* checked: backend_check.summary, "" */
    const struct slice *recipients;
    unsigned recipient_n;
    struct slice header, reply; /* header: what is known of the message's; reply: as the client got it */
};

/* What strangers do that has a limit. */
enum traffic { TRAFFIC_CONNECTION, TRAFFIC_MESSAGE, TRAFFIC_RECIPIENT, TRAFFIC_KINDS };

enum relay_permission { RELAY_DENIED, RELAY_SENDER_DENIED /* the client may, as other senders */, RELAY_PERMITTED };

struct backend_delivery_ops {
    /* Is mail from that address checked, or (NULL) that of users? Immediate. NULL: a backend that checks none. */
    bool (*checks)(struct backend *b, const char *client_address);
    void (*check)(struct backend *b, struct backend_check *op);
    /* Of checked mail, once it is: what comes before its body. came: the header as the client sent it, whatever filters have
     * made of it in octets; by that and the body it is known when it comes again. */
    void (*body_front)(struct body_in *in, struct slice octets, struct slice came);
    /* The answer to a delivery is on its way to a client that has not hung up: if the same comes again, it is another
     * message and no retry. NULL: nobody remembers. */
    void (*answered)(struct backend *b, const struct write *w);
    /* Immediate. address without angle brackets. */
    void (*recipient)(struct backend *b, struct slice address, struct recipient *r);
    /* Immediate. NULL: nobody asks later. */
    void (*refused)(struct backend *b, const struct backend_refusal *r);
    void (*list)(struct backend *b, struct backend_list *op);
    /* May this account send as that address (MAIL FROM, From)? Immediate; a refusal is asked again after `sync`. NULL: a
     * backend without a queue: nothing is sent elsewhere, and nobody is asked. */
    bool (*sender_allowed)(struct backend *b, uint64_t account, struct slice address);
    /* Is the address the account's, or lent to it? queue.sender may allow more. Immediate. NULL: none is. */
    bool (*sender_owned)(struct backend *b, uint64_t account, struct slice address);
    /* Is the address in a local or paired domain, or could mail from `own` pass DMARC in its name? Immediate. */
    bool (*author_hosted)(struct backend *b, struct slice address, struct slice own);
    /* Is what this account sends as that address copied for the journal? Immediate. NULL: nothing is. */
    bool (*journaled)(struct backend *b, uint64_t account, struct slice sender);
    /* The domain for From of a journal report about mail of that local address. Immediate. NULL: the host name. */
    void (*journal_domain)(struct backend *b, struct slice address, const char *host, struct buf *out);
    /* Appends the address of each account, with a NUL after it; those that are gone have none. Immediate: for some hundreds. */
    void (*addresses)(struct backend *b, const uint64_t *accounts, size_t n, struct buf *out);
    /* The number that tells this cluster from all others. Immediate. */
    uint64_t (*cluster)(struct backend *b);
    /* May this account send at all? Immediate; a refusal is asked again after `sync`. NULL: all may. */
    bool (*may_send)(struct backend *b, uint64_t account);
    /* Is the domain of this address suspended? Immediate; a refusal is asked again after `sync`. NULL: none is. */
    bool (*sender_suspended)(struct backend *b, struct slice address);
    /* Whose address that is, when the account sends as another one that lets it: a copy of the message goes among what that one
     * sent. 0: nobody else's. Immediate. NULL: there are no such. */
    uint64_t (*sender_lent)(struct backend *b, uint64_t account, struct slice address);
    /* May a stranger do so now? It counts then. Immediate. NULL: nobody has a limit. */
    bool (*traffic)(struct backend *b, const char *client_address, enum traffic what);
    /* For the host: a client asked for n recipients that are none. Milliseconds that its answer is to wait. */
    int64_t (*probes_delay_ms)(struct backend *b, struct slice client_address, unsigned n);

    /* Does a bounded part of the screening. True: there is more. Any thread. NULL: there is no sender policy. */
    bool (*screen)(struct backend *b, struct sender_screening *s);

    /* Relaying without login. Immediate. All NULL: nobody may. */
    bool (*relay_client)(struct backend *b, const char *client); /* as some sender */
    /* Once for each MAIL without login. */
    enum relay_permission (*relay_begin)(struct backend *b, const char *client, const char *helo, struct slice sender);
    bool (*relay_sender)(struct backend *b, const char *client, struct slice sender); /* for header addresses */
    bool (*relay_recipient)(struct backend *b, const char *client); /* within the rate limits? It counts then */

    /* Is this address from recipient.foreign at an old server? Immediate. Both NULL: no domain has one. */
    bool (*at_old_server)(struct backend *b, struct slice address);
    void (*verify)(struct backend *b, struct backend_verify *op);

    const struct backend_paired_ops *paired; /* protocol/backend_paired.h; may be NULL */
};

#endif
