/* One POP3 session (RFC 1939, 2449, 2595, 5034, 6856): what its parts share.
 *
 *   AUTHORIZATION ◄──► AUTH (an exchange's next line)
 *        │  ▲              │
 *        ▼  │ refused      ▼
 *       LOGIN (the password) ──► TAKING (the list of messages)
 *        ┌───────────────────────────┘
 *        ▼
 *   TRANSACTION ◄──► FETCH (its first octets) ──► SENDING ──► TRANSACTION
 *        │   ▲──────────────────────────┘
 *        ▼
 *      UPDATE (writes) ──► CLOSING ◄── any
 *
 * The maildrop is the INBOX as it was at login: message numbers stay, other sessions may come and go. What was marked
 * is deleted by one write at QUIT, or not at all. Where the setting pop3.mark_read says so, what was read is \Seen from then on. The session's thread only. */
#ifndef POP3_INTERNAL_H
#define POP3_INTERNAL_H

#include "protocol/backend_auth.h"
#include "protocol/body.h"
#include "protocol/line.h"
#include "protocol/sasl/sasl.h"
#include "protocol/session.h"

enum {
    POP3_LINE_MAX = 512,           /* octets of a command (RFC 2449 4 wants at least 255) */
    POP3_IDLE_MS = 10 * 60 * 1000, /* RFC 1939 3 */
};

enum pop3_state {
    POP3_AUTHORIZATION,
    POP3_AUTH,
    POP3_LOGIN,
    POP3_TAKING,
    POP3_TRANSACTION,
    POP3_FETCH,
    POP3_SENDING,
    POP3_UPDATE,
    POP3_CLOSING,
};

struct pop3_message {
    uint32_t uid;
    bool deleted;
    bool read;         /* all of it was sent */
    uint64_t size;     /* octets */
    struct slice uidl; /* empty: made of its UID; in pop3.uidls */
};

/* What a multi-line response still has to send. */
enum pop3_send { POP3_SEND_LIST, POP3_SEND_UIDL, POP3_SEND_BODY };

/* What the last octets of a message were, for the dots before the next ones (RFC 1939 3). */
enum pop3_line { POP3_LINE_START, POP3_LINE_LF, POP3_LINE_AMID, POP3_LINE_CR }; /* LF: without a CR */

/* How much of a message is still to be sent. */
struct pop3_top {
    bool cut; /* TOP: all of the header, and of the text so many lines */
    bool in_header;
    uint64_t lines;
    uint64_t octets; /* of the line that is being sent */
};

struct pop3 {
    struct session session; /* first */
    const struct session_limits *limits;
    enum pop3_state state;
    unsigned bad_commands, auth_tries;
    struct line_reader line;
    char name[SASL_USER_MAX + 1]; /* from USER; "": none */
    bool utf8;                    /* the client said UTF8 */

    struct sasl sasl;
    struct backend_auth auth;
    uint64_t account;

    uint64_t mailbox;
    uint32_t uidvalidity;
    struct pop3_message *messages; /* message number - 1 */
    size_t message_n, message_cap;
    uint64_t octets; /* of all */
    struct arena uidls;
    uint32_t taken, last; /* UIDs: listed up to here, and to be listed */

    size_t fetched; /* in messages */
    enum pop3_send send;
    size_t send_at, send_end; /* octets of the body, or messages */
    struct body_reader body;  /* SEND_BODY */
    enum pop3_line sent;
    struct pop3_top top;

    struct write write;
    struct uid_set doomed, read;
    bool untold; /* messages were fetched, and the backend has not heard of it */
};

static inline struct pop3 *pop3_of(struct session *s)
{
    return (struct pop3 *)(void *)s;
}

/* The one place where the state changes. */
void pop3_move(struct pop3 *p, enum pop3_state to);
/* "+OK text" and "-ERR text"; code: "[AUTH] " and the like (RFC 2449 8, RFC 3206), or "". */
void pop3_ok(struct pop3 *p, const char *format, ...) __attribute__((format(printf, 2, 3)));
void pop3_err(struct pop3 *p, const char *code, const char *text);
void pop3_count_bad(struct pop3 *p);
/* After an asynchronous command: to the state where the next one is read. */
void pop3_resume(struct pop3 *p, enum pop3_state to);
bool pop3_password_allowed(const struct pop3 *p); /* not in the clear where TLS is to be had */

void pop3_command_run(struct pop3 *p, struct slice line);

/* ---- login.c ---- */
void pop3_user_run(struct pop3 *p, struct slice arg);
void pop3_pass_run(struct pop3 *p, struct slice arg);
void pop3_auth_run(struct pop3 *p, struct slice arg);
void pop3_auth_line(struct pop3 *p, struct slice line);
void pop3_maildrop_take(struct pop3 *p); /* a turn's worth of the list */

/* ---- maildrop.c ---- */
void pop3_stat_run(struct pop3 *p, struct slice arg);
void pop3_list_run(struct pop3 *p, struct slice arg);
void pop3_uidl_run(struct pop3 *p, struct slice arg);
void pop3_uidl_write(const struct pop3 *p, const struct pop3_message *m, struct buf *out);
void pop3_dele_run(struct pop3 *p, struct slice arg);
void pop3_rset_run(struct pop3 *p, struct slice arg);
void pop3_quit_run(struct pop3 *p, struct slice arg);
/* The backend hears of what was fetched: at QUIT, or when the connection ends without one. */
void pop3_fetched_tell(struct pop3 *p);
/* The message of that number; NULL, after -ERR, when there is none or it is marked. */
struct pop3_message *pop3_message_take(struct pop3 *p, struct slice number);

/* ---- send.c ---- */
void pop3_retr_run(struct pop3 *p, struct slice arg);
void pop3_top_run(struct pop3 *p, struct slice arg);
void pop3_send_begin(struct pop3 *p, enum pop3_send what, size_t end);
/* Goes on with a multi-line response as far as there is room. */
void pop3_send_more(struct pop3 *p);

#endif
