/* One SMTP, submission or LMTP session: what its parts share.
 *
 *                 ┌───────────────────────── COMMAND ◄──────────────────────────┐
 *            DATA │          BDAT n │              │ AUTH          (final dot,  │
 *                 ▼                 ▼              ▼      last chunk, password) │
 *               DATA              CHUNK ◄─┐      AUTH ──────────────► WAIT ─────┘
 *                 │                 └─────┘ (BDAT comes through COMMAND again)  ▲
 *                 └────────────────────────────────────────────────────────────┘
 *   any ──► CLOSING (QUIT, 421)
 *
 * The session's thread only. */
#ifndef SMTP_INTERNAL_H
#define SMTP_INTERNAL_H

#include "protocol/backend_auth.h"
#include "protocol/backend_delivery.h"
#include "protocol/line.h"
#include "protocol/sasl/sasl.h"
#include "protocol/session.h"
#include "protocol/smtp/content.h"
#include "protocol/smtp/origin.h"
#include "protocol/smtp/path.h"
#include "protocol/smtp/trace.h"
#include "protocol/smtp/xtext.h"

enum {
    SMTP_LINE_MAX = 2048,         /* octets of a command line (RFC 5321 4.5.3.1.4 and extensions) */
    SMTP_IDLE_MS = 5 * 60 * 1000, /* RFC 5321 4.5.3.2.7 */
    SMTP_REFUSED_MAX = 20,        /* recipients of a session that are refused for good: more is guessing */
    SMTP_AUTHORS_MAX = 100,       /* addresses in From and Sender of a submission */
    SMTP_AUTHOR_LOOKUPS_MAX = 20, /* different ones that are looked up: each may expand thousands of alias targets */
    SMTP_BOUNDARY_MAX = 40,
    SMTP_REPORTS_MAX = 5, /* for the journal, each of the one before: more is a loop */
};

#define SMTP_STOPPED                                                                                                   \
    "Sending is suspended for this account (spam was sent from it, or an administrator suspended it). Change your "    \
    "password, "                                                                                                       \
    "which may be compromised, and contact your administrator"

#define SMTP_DOMAIN_SUSPENDED "Sending from this domain is suspended, contact your administrator"

#define SMTP_RELAY_SENDER_DENIED "not a permitted sender for this client (relay.senders)"

enum smtp_mode {
    SMTP_MODE_COMMAND,
    SMTP_MODE_DATA,
    SMTP_MODE_CHUNK,
    SMTP_MODE_AUTH,
    SMTP_MODE_WAIT,
    SMTP_MODE_CLOSING
};

struct smtp_recipient {
    char *address;                   /* in the transaction's arena */
    size_t first, n;                 /* its accounts in smtp_transaction.accounts */
    bool foreign;                    /* it leads elsewhere, too */
    bool is_alias;                   /* as in struct recipient */
    bool is_shown;                   /* To or Cc has the address */
    bool remote;                     /* the address itself is not in a local domain */
    const char *at_old_server;       /* the address itself, in canonical form, if it goes to an old server; else NULL */
    size_t foreign_first, foreign_n; /* in smtp_transaction.foreign: whom nobody before it led to */
    uint32_t notify;                 /* SMTP_NOTIFY_* */
    struct slice orcpt;
    uint16_t *foreign_all; /* until screening: where all its remote targets are in smtp_transaction.foreign */
    size_t foreign_all_n;
    const char *list;    /* recipient.list, or NULL */
    const char *refusal; /* LMTP: screening has left it no target */
};

/* Parameters of MAIL and RCPT; texts in their plain form (xtext.h). */
struct smtp_mail_params {
    bool utf8, binary;
    bool relay; /* XRELAY (link.h) */
    uint64_t size;
    bool ret_full, ret_headers; /* RFC 3461 4.3 */
    struct slice envid;         /* in the transaction's arena */
    struct smtp_origin origin;
};
struct smtp_rcpt_params {
    uint32_t notify;
    size_t orcpt_n; /* 0: none given */
    char orcpt[SMTP_ORCPT_MAX];
};

struct smtp_dropped {
    uint64_t account;
    uint8_t outcome; /* enum sender_outcome */
};

/* From MAIL to the reply after the data (RFC 5321 3.3). */
struct smtp_transaction {
    bool open; /* MAIL was accepted */
    struct smtp_mail_params params;
    bool chunked;    /* a BDAT was accepted */
    bool is_proxied; /* a paired cluster has accepted the recipients, or a relay client's MAIL (proxy.c) */
    char *sender;
    enum relay_permission relay;
    bool loops;      /* the message would go to an old server that it came back from */
    bool all_looped; /* each recipient is an alias that has forwarded the message before */
    struct arena arena;
    struct smtp_recipient *recipients;
    size_t recipient_n, recipient_cap;
    uint64_t *accounts; /* of all recipients, in their order; an account may be there more than once */
    size_t account_n, account_cap;
    struct foreign_recipient *foreign; /* for the queue, each address once; texts in the arena */
    size_t foreign_n, foreign_cap;
    struct slice *named; /* smtp_recipients_named */
    size_t named_n;
    bool journaled; /* mail of some of the recipients or authors is copied */
    uint64_t lent;  /* the first other account that the header names as an author, and that lets this one; 0: none */
    char id[SMTP_ID_MAX];
    struct sender_identity identity;
    const char *refusal; /* screening has refused the message */
    uint64_t *allowed;   /* sorted. If not NULL, the message is junk for all other accounts */
    size_t allowed_n;
    bool trusted;      /* as in struct delivery_envelope */
    struct buf marked; /* sender_screening.marked */
    struct buf
        dropped; /* a struct smtp_dropped for each account that screening has removed, and that retains the message */
};

/* A submission whose From is not the user's (sender.c). */
struct smtp_behalf {
    char address[SMTP_ADDRESS_MAX + 1]; /* the user's login address; "": From is the user's own */
    bool resent;                        /* the header's Resent-From has that address */
    bool rewritten;                     /* the author may be a colleague: From gets that address instead */
    bool local; /* otherwise, a recipient is a local user or alias: the author is checked, and Sender is ours */
};

/* The message's way from the client to the backend (passage.c). */
struct smtp_passage {
    struct sender_verdict verdict; /* of checked mail, from smtp_passage_front on */
    struct body_in *in;            /* NULL: all of it is in smtp.content still */
    bool checked;                  /* before it is delivered (check.c) */
    bool full;                     /* `in` takes nothing more for now */
    size_t look_at;                /* octets in content at which the end of the header is looked for again */
    bool known;                    /* the header's end was found before the message's */
    bool completed;                /* complete_from, as it was when our lines were made */
    bool on_behalf;                /* smtp_is_on_behalf, at the same time */
    bool rewritten;                /* behalf.rewritten, at the same time */
    unsigned completed_n;          /* octets of `begun` that a submission lacked, when it is checked */
    struct buf header; /* of mail to be checked, as it came; of a submission: its authors are judged at the end, */
    struct buf begun;  /* and a receipt has what it became, behind our lines */
    struct body_in *journal; /* the report with its copy (journal.c); NULL: there is none */
    bool journal_full;
    char boundary[SMTP_BOUNDARY_MAX];
    size_t header_n;                            /* of unchecked mail as it was fed, with our lines */
    size_t journal_header_at, journal_header_n; /* the message's header in the report */
};

/* The result of smtp_author_check. */
enum smtp_author { SMTP_AUTHOR_OK, SMTP_AUTHOR_MANY, SMTP_AUTHOR_FOREIGN, SMTP_AUTHOR_UNCLEAR };

/* The client, if it is a paired cluster (link.h). */
struct smtp_link {
    uint64_t cluster; /* 0: it is not */
    enum { LINK_NEW, LINK_CLIENT, LINK_QUEUED, LINK_SUBMITTED } origin;
    uint64_t *unconfirmed; /* the targets of the last delivery, until the next command */
    int64_t heard_ms;      /* before the last reply that a queue awaits before it begins a transaction */
};

struct smtp {
    struct session session; /* first */
    const struct session_limits *limits;
    enum smtp_kind kind;
    enum smtp_mode mode;
    struct smtp_submit *submit; /* drives the session in place of a client (submit.h), or NULL */
    bool shutdown;              /* say 421 between transactions, after the first one */
    bool extended;              /* EHLO or LHLO, not HELO */
    bool authenticated;
    uint64_t account;               /* authenticated: whose it is */
    char helo[SMTP_DOMAIN_MAX + 1]; /* "": none yet */
    unsigned bad_commands, auth_tries, refused;
    bool limited; /* its network does more than it may: the log knows */
    uint64_t transactions;
    struct line_reader line;
    struct smtp_link link;
    struct smtp_proxy *proxy; /* NULL until it is needed */

    struct smtp_transaction tx;
    struct smtp_content content;
    struct smtp_passage passage;
    uint64_t chunk_left; /* CHUNK: octets still to come */
    bool chunk_last, chunk_refused;

    struct sasl sasl;
    struct backend_auth auth;

    struct backend_sync sync;   /* WAIT before a refusal of a sender */
    struct backend_check check; /* WAIT before the delivery */

    /* WAIT for the delivery */
    struct write write;
    struct write_message messages[2]; /* the second one is for the journal */
    uint64_t *targets;                /* sorted, each account once */
    int *target_status;
    enum special_use *target_places; /* NULL: INBOX */
    size_t target_n, reached_n;      /* reached_n: without those that are only in tx.dropped */
    struct delivery_envelope envelope;
    struct smtp_header_facts facts;
    struct smtp_behalf behalf;
    enum smtp_author author; /* of the last message */
    bool complete_from;      /* no From names an address */
    bool owns_from;          /* every address in From is the logged-in user's */
    unsigned skip;           /* octets of our Return-Path and X-Original-To */
    unsigned ours;           /* and of all that we put before the message */
    bool eight;              /* octets above 127 are among ours */
};

static inline struct smtp *smtp_of(struct session *s)
{
    return (struct smtp *)(void *)s;
}

/* The one place where the mode changes; a move that the diagram does not have is a broken invariant. */
void smtp_mode_set(struct smtp *m, enum smtp_mode to);
/* Input waits in mode WAIT, and while the backend has no room for more of the message. */
void smtp_block(struct smtp *m);

/* One reply line. enhanced: "2.1.0" (RFC 2034), or NULL for replies that carry none. */
void smtp_reply(struct smtp *m, int code, const char *enhanced, const char *format, ...)
    __attribute__((format(printf, 4, 5)));
/* The reply 421 with its text, and CLOSING. */
void smtp_close_with(struct smtp *m, const char *enhanced, const char *text);
/* The backend hears of a refusal, for whoever asks later. said: octets of output before its reply. */
void smtp_refusal_tell(struct smtp *m, size_t said, const struct slice *recipients, size_t n);
/* Those of the transaction as they were named; in its arena. */
struct slice *smtp_recipients_named(struct smtp *m);
/* May this client do that now? Mail servers of others have a limit by network; the caller answers. */
bool smtp_traffic(struct smtp *m, enum traffic what);
#define SMTP_LIMITED "Hourly rate limit exceeded for your network, try again later"
/* Is there room for a message of that size (0: not known)? Else it replies. Asked when a recipient is known, as it is by him that
 * people ask later where their mail is. */
bool smtp_admitted(struct smtp *m, uint64_t size, const struct slice *recipients, size_t n);
/* Counts a command that made no sense; closes after too many. Call after its reply. */
void smtp_count_bad(struct smtp *m);
/* After a command's reply: back to COMMAND, and 421 if the server drains and no transaction is open. A client that has
 * just connected still gets its first one. */
void smtp_resume(struct smtp *m);

void smtp_transaction_reset(struct smtp *m);
/* What begins with a new EHLO or after TLS: no greeting, no transaction. */
void smtp_greeting_forget(struct smtp *m);
bool smtp_is_private(const struct smtp *m); /* passwords may be said */
bool smtp_offers_auth(const struct smtp *m);
bool smtp_knows_auth(const struct smtp *m); /* offers it, or would with TLS */
int64_t smtp_now_ms(struct smtp *m);

/* Runs one command line, without its CRLF. */
void smtp_command_run(struct smtp *m, struct slice line);

/* ---- the commands, each in the file of its matter; arg: what follows the verb and its space ---- */
void smtp_mail_run(struct smtp *m, struct slice arg);
/* The rest of MAIL, once it is parsed and no paired cluster takes the transaction. */
void smtp_mail_decide(struct smtp *m);
void smtp_transaction_open(struct smtp *m);
void smtp_rcpt_run(struct smtp *m, struct slice arg);
/* The envelope sender is authenticated: a failed forward bounces, unless the client's NOTIFY excludes that. */
void smtp_forwards_allow_bounce(struct smtp_transaction *t);
/* Quarantines the remote targets of aliases. Remote recipients that the client named are sent, also those at an old server. */
void smtp_forwards_quarantine_all(struct smtp_transaction *t, bool submitted);
void smtp_data_run(struct smtp *m, struct slice arg);
void smtp_bdat_run(struct smtp *m, struct slice arg);
void smtp_auth_run(struct smtp *m, struct slice arg);
/* The client's next line of an AUTH exchange. */
void smtp_auth_line(struct smtp *m, struct slice line);

/* Each replies and returns false when they are not to be had. MAIL's go to the transaction. */
bool smtp_mail_params_take(struct smtp *m, struct slice in);
bool smtp_rcpt_params_take(struct smtp *m, struct slice in, struct smtp_rcpt_params *r);

/* ---- forwards.c ---- */
bool smtp_recipient_forwards(const struct smtp_recipient *r); /* it is an alias with remote targets */
/* A flag for each of t->foreign, all false, in the transaction's arena. The next function quarantines those that stay false. */
bool *smtp_forwards_spared_new(struct smtp_transaction *t);
void smtp_forwards_quarantine(struct smtp_transaction *t, const bool *spared);
size_t smtp_forwards_quarantined(const struct smtp_transaction *t);
/* Before screening. Quarantines the targets of aliases that have forwarded the message before, and sets tx.all_looped. */
void smtp_forwards_loop_check(struct smtp *m, struct slice header);

/* ---- verify.c ---- */
void smtp_old_server_loop_check(struct smtp *m, struct slice header); /* sets tx.loops */

/* ---- link.c ---- */
void smtp_link_begin(struct smtp *m, struct slice line);
bool smtp_is_from_outside(const struct smtp *m); /* on the SMTP port, here or at a paired cluster */
bool smtp_link_vouches(const struct smtp *m);    /* for the envelope sender */
bool smtp_link_is_queue(const struct smtp *m);   /* the client is a paired cluster's queue */
/* Replies and returns true if this is queued mail that is, or may be, for an earlier owner of the recipient's address. */
bool smtp_link_refuses_outdated(struct smtp *m, struct slice recipient);
/* Is it a submission whose From nobody has verified? After smtp_screen_authors_read. */
bool smtp_link_needs_check(const struct smtp *m, struct slice header);
struct sender_verdict smtp_link_verdict(const struct smtp *m);
/* After the positive reply to a delivery, and before each command. */
void smtp_link_delivered(struct smtp *m);
void smtp_link_confirm(struct smtp *m, struct slice line);

/* ---- proxy.c; the first three need tx.is_proxied ---- */
void smtp_proxy_data(struct smtp *m);
void smtp_proxy_bdat(struct smtp *m);
/* As the client sent it. ends: with the final dot, or the last byte of a chunk. */
void smtp_proxy_content(struct smtp *m, struct slice bytes, bool ends);
/* At MAIL. True: the cluster that has the domain of a relay client's sender is asked, and the reply follows. */
bool smtp_proxy_mail(struct smtp *m);
void smtp_proxy_reset(struct smtp *m);
void smtp_proxy_close(struct smtp *m);
void smtp_proxy_free(struct smtp *m);

/* ---- relay.c ---- */
bool smtp_is_relayed(const struct smtp *m);    /* this transaction, by relay.networks */
bool smtp_is_submission(const struct smtp *m); /* on the submission port, or relayed */
bool smtp_needs_login(struct smtp *m);
/* At MAIL, sets tx.relay. Replies and returns false if the transaction may not begin. */
bool smtp_relay_begin(struct smtp *m);
/* Does the local part ask the next host to route the mail on (user%domain, host!user, "user@domain")? */
bool smtp_address_routes(struct slice address);

/* ---- who may send as whom (sender.c): submissions only, all else may ---- */
bool smtp_submits(const struct smtp *m);    /* logged in on submission, and the backend has a queue; or relayed */
bool smtp_is_ordered(const struct smtp *m); /* smtp_submit.is_ordered */
bool smtp_sender_allowed(struct smtp *m, struct slice address);
bool smtp_sender_suspended(struct smtp *m, struct slice address); /* one reason why it is not allowed */
bool smtp_may_send(struct smtp *m);                               /* anything at all */
/* What From and Sender of a message say, or Resent-From and Resent-Sender of one that is sent on. FOREIGN: address_r is not
 * one of the account's; UNCLEAR: other readers may find others. Sets complete_from, owns_from, behalf, and the transaction's lent and
 * journaled. */
enum smtp_author smtp_author_check(struct smtp *m, struct slice message, char address_r[SMTP_ADDRESS_MAX + 1]);
struct slice smtp_resent_block(struct slice header);
bool smtp_is_on_behalf(const struct smtp *m); /* after smtp_author_check */
struct sender_verdict
smtp_sender_verdict(const struct smtp *m); /* after that and the checks, of the header before filters */
/* A header address as MAIL would have it, so that both are compared in one form. False: MAIL could not have said it, and it stays as it
 * is, cut. */
struct mime_address;
bool smtp_author_path(const struct mime_address *a, struct smtp_path *path);
/* Runs done (op->owner: m) when this node knows what was true when it was called. Mode WAIT meanwhile. */
void smtp_sync(struct smtp *m, void (*done)(struct backend_op *op));

/* ---- what becomes of a submission's header (submission.c), after smtp_author_check ---- */
void smtp_submission_complete(struct smtp *m, struct slice message, struct buf *out); /* the fields that lack */
/* Appends the header without what must not go on; returns the octets of message that this was made of. */
size_t smtp_submission_header(const struct smtp *m, struct slice message, struct buf *out);

/* Message octets in DATA and CHUNK; returns the octets taken. */
size_t smtp_data_input(struct smtp *m, struct slice in);
size_t smtp_chunk_input(struct smtp *m, struct slice in);

void smtp_deliver_free(struct smtp *m);
/* Once the write is through: what became of it in the recipient's mailboxes here. */
int smtp_recipient_status(const struct smtp *m, const struct smtp_recipient *r);
/* Tells the submitter of those, if he wants to know (receipt.c). */
void smtp_receipt_send(struct smtp *m);

size_t smtp_target_index(const struct smtp *m, uint64_t account); /* in smtp.targets, which has it */

/* ---- screen.c ---- */
const struct sender_identity *smtp_sender_identity(struct smtp *m); /* as far as RCPT knows it */
void smtp_screen_authors_read(struct smtp *m, struct slice header);
/* After the checks, if there are any. Ends with smtp_screened (deliver.c), at once or later. */
void smtp_screen(struct smtp *m);
void smtp_screened(struct smtp *m, int status);
/* After smtp_sieve_begin: passes the marks of impostors on to m->envelope. Returns whether one makes a copy junk. */
bool smtp_screen_marks_apply(struct smtp *m);
bool smtp_screen_is_junk(const struct smtp *m, uint64_t account);
const char *smtp_screen_refusal_text(enum sender_outcome outcome);
/* smtp_refusal_tell for one recipient, with the list or entry that refused it. */
void smtp_screen_trace(struct smtp *m, size_t said, const char *address, const char *note);

/* ---- original_to.c ---- */
void smtp_original_to_write(const struct smtp *m, struct buf *out); /* the field that all copies may have, if any */
void smtp_original_to_header_read(struct smtp *m, struct slice header);
void smtp_original_to_targets_mark(struct smtp *m); /* sets needs_original in m->envelope */

/* ---- sieve.c ---- */
void smtp_sieve_begin(struct smtp *m, bool junk); /* fills smtp.envelope, after smtp.targets */
void smtp_sieve_end(struct smtp *m);
/* After the write. If the recipient's script rejected the message, replies and returns true. */
bool smtp_sieve_refuse(struct smtp *m, const struct smtp_recipient *r);
/* The text of that reply, or NULL. */
const char *smtp_sieve_rejection(const struct smtp *m, const struct smtp_recipient *r);

/* ---- check.c ---- */
bool smtp_is_checked(struct smtp *m); /* a message that begins now */
struct header_field;
/* Readers believe what stands under our name, so only we may write there (RFC 8601 5). */
bool smtp_field_is_forged(const struct smtp *m, const struct header_field *f);
/* Appends a header without what speaks in our name. */
void smtp_check_header(const struct smtp *m, struct slice header, struct buf *out);
void smtp_check(struct smtp *m);

/* ---- journal.c ---- */
/* Of mail that is to be copied: smtp_header_facts.reports. */
uint64_t smtp_journal_reports(struct smtp *m, struct slice header);
/* If it is to be copied; header: the message's, without our trace. Then all octets of the message, from that header on. */
void smtp_journal_begin(struct smtp *m, struct slice header);
void smtp_journal_feed(struct smtp *m, struct slice octets);
struct body_in *smtp_journal_take(struct smtp *m); /* whole, for the write; NULL: there is none */

/* ---- passage.c ---- */
void smtp_passage_received(struct smtp *m, struct buf *out); /* our Received line */
void smtp_passage_begin(struct smtp *m); /* of a message whose octets begin to come into m->content */
void smtp_passage_go_on(struct smtp *m); /* after each portion */
/* The message is complete: its header is known from here on. False: it is so long that nobody can tell who wrote it. */
bool smtp_passage_complete(struct smtp *m);
struct slice smtp_passage_header(const struct smtp *m); /* at least that of the message */
/* What it has before it was made from an older answer about its authors. */
bool smtp_passage_is_stale(const struct smtp *m);
struct body_in *smtp_passage_take(struct smtp *m); /* all of it, for the write */
/* Of checked mail: its header as those who check it see it; */
struct slice smtp_passage_shown(const struct smtp *m);
/* and puts our lines before it, those results among them. */
void smtp_passage_front(struct smtp *m, struct slice results);
/* Has the binary parts of the complete message converted, if it has any. `in` holds the message, with its header at header_at. */
void smtp_passage_convert(struct smtp *m, struct body_in *in, size_t header_at, size_t header_n);
void smtp_passage_drop(struct smtp *m);

#endif
