/* A protocol session, seen from its host (a listener in node/, or a test with byte arrays).
 *
 *      bytes in ──► input() ──► out (bytes to the client), flags (starttls, closing, more)
 *                     │  ▲
 *                     │  └─── its turn is over: more ──► go_on() at the next turn
 *                     └──► backend (asynchronous) ──► more, host->wake() ──► go_on()
 *
 * No sockets, no clock, no threads here: the host feeds bytes, drains `out`, sets `now_ms`, and calls. All calls on the
 * session's one thread, which many sessions share: work is done in turns, whose length the host decides, and what takes
 * longer than a turn however small its pieces belongs into backend compute. The host pumps like this, on readable bytes,
 * after wake(), and after `out` drained:
 *   while there is input and none of {blocked, starttls, compress, closing} and out is below SESSION_OUT_HIGH: input()
 *   when `more` is set: clear it and go_on(), after the others had their turn
 *   write out; when out is empty and starttls is set: do the TLS handshake, drop all plaintext input, tls_started()
 *   when out is empty and compress is set: clear it; from here on both sides compress (RFC 4978)
 *   when out is empty and closing is set: close the connection. */
#ifndef PROTOCOL_SESSION_H
#define PROTOCOL_SESSION_H

#include "base/buf.h"
#include "base/crash.h"
#include "protocol/backend.h"

struct session;

enum {
    SESSION_OUT_HIGH = 256 * 1024, /* a session stops producing above this until drained() */
    SESSION_OUT_LOW = 64 * 1024,   /* the host calls drained() below this */
};

/* What the connection is, told once at creation and after TLS started. */
struct session_peer {
    char address[64]; /* client's, "192.0.2.1" or IPv6 text, from PROXY when trusted */
    uint16_t port;
    char local_name[256];                 /* this node's public host name, for banners and Received: */
    bool tls;                             /* TLS is on */
    bool tls_available;                   /* STARTTLS may be offered */
    char tls_version[16], tls_cipher[64]; /* when on, for Received: */
    char id[24];                          /* session id for logs */
};

struct session_host {
    /* The session has new output, a changed flag, or can take input again after it was blocked. Never reenters
     * input(): the host pumps later, from its loop. */
    void (*wake)(struct session_host *h);
    /* A closed session's last operation ended: the host frees it now (session_free). */
    void (*released)(struct session_host *h);
    int64_t (*now_ms)(struct session_host *h); /* wall clock, ms since the epoch */
    /* Has this turn of the session lasted long enough? Asked between small pieces of work, after at least one of them. */
    bool (*turn_over)(struct session_host *h);
};

struct session_ops {
    const char *protocol; /* "imap", "pop3", "smtp", "submission", "lmtp", "web", "sieve" */
    /* Feeds bytes; returns how many were consumed (0 only when more is needed or the session blocked). Some may be left
     * because the turn is over. What is left is offered again, first: a session may count on having seen it. */
    size_t (*input)(struct session *s, struct slice in);
    /* Output fell below SESSION_OUT_LOW, or it is the next turn of a session that has `more`. */
    void (*go_on)(struct session *s);
    /* TLS is on now; s->peer is updated. Forget everything learnt in plaintext. */
    void (*tls_started)(struct session *s);
    /* No input for idle_timeout_ms(): say goodbye if the protocol does, set closing. */
    void (*timed_out)(struct session *s);
    /* The server drains: come to an end that costs the client nothing, then set closing. IMAP: BYE when no command is
     * under way. SMTP: 421 when no transaction is, and one was. POP3 has no word for it: until QUIT. The host ends
     * those that are silent meanwhile (timed_out). */
    void (*shutdown)(struct session *s);
    /* Milliseconds of silence that are allowed in the present state (RFC 9051 5.4, 5321 4.5.3.2, 1939 3). */
    int64_t (*idle_timeout_ms)(struct session *s);
    /* The client sends no more, and waits for an answer or is gone: says something without a meaning, so that TCP finds
     * out. NULL: the protocol has nothing of the kind. */
    void (*still_here)(struct session *s);
    /* May the host add a line of its own after `out`, although a command is under way? NULL: never. */
    bool (*between_responses)(struct session *s);
    /* The connection is gone. Nothing is called after it but completions of pending operations. */
    void (*close)(struct session *s);
    void (*free)(struct session *s); /* closed and pending == 0 */
};

/* What became of mail that a client brought, or of a command, for the host to count. */
enum session_event {
    SESSION_TAKEN,          /* a message */
    SESSION_NO_RECIPIENT,   /* refused: no such user, or locked */
    SESSION_MAILBOX_FULL,   /* over its quota */
    SESSION_NO_STORAGE,     /* disk, state or memory */
    SESSION_BUSY,           /* no majority, too much at once */
    SESSION_TOO_BIG,        /* the message */
    SESSION_AGAINST_POLICY, /* relaying, a sender who may not, SPF, DKIM and DMARC, too many in an hour */
    SESSION_NO_LOGIN,       /* not logged in, or wrongly */
    SESSION_MALFORMED,      /* commands, addresses, content */
    SESSION_OVER_LIMIT,     /* a command of IMAP */
    SESSION_EVENTS
};

/* First member of every session. */
struct session {
    const struct session_ops *ops;
    struct session_host *host;
    struct backend *backend;
    struct backend_client client;
    struct session_peer peer;
    struct buf out;
    char user[320]; /* address logged in as, empty before; for logs */
    struct login_proof proof;
    struct crash_request request;
    unsigned probes; /* recipients asked for that are none, since the host last looked: it holds the answer back */
    unsigned events[SESSION_EVENTS]; /* since the host last looked */
    unsigned pending;                /* backend operations under way */
    bool eventful;                   /* some of events are not 0 */
    bool blocked;                    /* input waits for an operation */
    bool starttls;                   /* after out drained: start TLS */
    bool compress;                   /* after out drained: compress, both ways */
    bool closing;                    /* after out drained: close */
    bool more;                       /* has work that waits for nothing but its next turn */
    bool closed;                     /* close() was called */
    bool relays;                     /* the client sent mail by relay.networks, and needs no login */
    bool hung_up;                    /* the host's: the client sends no more */
};

/* s is all zero. */
void session_init(struct session *s, const struct session_ops *ops, struct session_host *h, struct backend *b,
                  const struct session_peer *peer);
/* Nobody is logged in (any more): its work counts for the client's address. */
void session_logged_out(struct session *s);
/* The connection is gone, and what was asked of the backend with it. */
void session_gone(struct session *s);

/* Makes the session's request the thread's crash context (base/crash.h). session_op_end does so too. */
void session_enter(struct session *s);
/* Names the command that begins, with a static string. arguments: NULL if they are secret or not known yet. False: it is blocked,
 * and must get a temporary error. */
bool session_request_begin(struct session *s, const char *command, const struct slice *arguments);
void session_request_end(struct session *s);

/* Around every asynchronous operation of a session. session_op_end returns false when the session is closed: touch
 * nothing after it then (the last end of a closed session frees it). */
static inline void session_op_begin(struct session *s, struct backend_op *op)
{
    op->client = &s->client;
    s->pending++;
}
bool session_op_end(struct session *s);

/* Goes on at the next turn: after a completion, or when this turn is over. */
static inline void session_again(struct session *s)
{
    s->more = true;
    s->host->wake(s->host);
}
static inline void session_count(struct session *s, enum session_event e)
{
    s->events[e]++;
    s->eventful = true;
}
static inline bool session_turn_over(struct session *s)
{
    return s->host->turn_over(s->host);
}

struct session_limits {
    size_t line_max;         /* octets of a command line, literals aside (IMAP 64 KiB, SMTP 2048, more for AUTH) */
    size_t message_max;      /* octets of a message: SIZE, APPENDLIMIT */
    size_t held_max;         /* octets of a message that SMTP gathers before the backend hears of it */
    size_t literal_max;      /* octets of a non-APPEND literal */
    unsigned recipients_max; /* a transaction, up to RECIPIENTS_MAX (base/limits.h) */
    unsigned received_max;   /* Received: lines before it is a loop (RFC 5321 6.3) */
    unsigned auth_tries_max; /* failed tries before the connection is closed */
    unsigned bad_commands_max;
    uint64_t command_us;  /* processor time of a command (IMAP) */
    size_t notify_max;    /* octets of what a session wants to hear of by NOTIFY, and of what it has not heard yet */
    unsigned updates_max; /* searches whose results a session is kept told of (RFC 5267) */
    unsigned search_keys_max; /* of a search, as they are written */
    unsigned ranges_max;      /* of a sequence set */
    unsigned imap_idle_s;     /* of silence, once logged in */
};
extern const struct session_limits session_limits_default;

/* Each session keeps a pointer to the limits. The first output (greeting) is in `out` on return. */
struct session *imap_session_new(struct session_host *h, struct backend *b, const struct session_peer *peer,
                                 const struct session_limits *limits);
struct session *pop3_session_new(struct session_host *h, struct backend *b, const struct session_peer *peer,
                                 const struct session_limits *limits);
enum smtp_kind { SMTP_RELAY, SMTP_SUBMISSION, SMTP_LMTP };
struct session *smtp_session_new(struct session_host *h, struct backend *b, const struct session_peer *peer,
                                 const struct session_limits *limits, enum smtp_kind kind);
struct session *managesieve_session_new(struct session_host *h, struct backend *b, const struct session_peer *peer,
                                        const struct session_limits *limits);
/* HTTP, for mail programs that set themselves up (protocol/autoconfig/setup.h). */
struct session *web_session_new(struct session_host *h, struct backend *b, const struct session_peer *peer);

#endif
