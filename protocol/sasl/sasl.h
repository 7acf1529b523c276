/* SASL as the server sees it: mechanisms PLAIN (RFC 4616), LOGIN (draft-murchison-sasl-login-00), OAUTHBEARER (RFC 7628) and XOAUTH2.
 * Pure: nothing is checked here, a finished exchange hands over the name and the password or token for
 * backend_auth. Used by IMAP, POP3, SMTP and ManageSieve alike; each protocol only frames challenge and response lines.
 *
 *      sasl_start ──► SASL_MORE ──(send challenge, read a line)──► sasl_respond ──► SASL_MORE …
 *                 └─► SASL_READY: user and password     └─► SASL_CANCELED, SASL_MALFORMED, SASL_REFUSED
 *
 * A token that the backend denies takes one more round (RFC 7628 3.2.2):
 *
 *      sasl_token_reject ──(send challenge, read a line)──► sasl_respond ──► SASL_REJECTED or SASL_CANCELED
 *
 * One owner, one thread. Secrets are wiped by sasl_close. */
#ifndef SASL_SASL_H
#define SASL_SASL_H

#include "base/buf.h"

enum {
    SASL_TOKEN_MAX = 16384,                         /* octets of an access token; Entra ID's can exceed 8 KB */
    SASL_RESPONSE_MAX = SASL_TOKEN_MAX + 2048,      /* octets of one decoded response */
    SASL_LINE_MAX = SASL_RESPONSE_MAX / 3 * 4 + 64, /* the same in base64, after a command and a mechanism name */
    SASL_USER_MAX = 320,                            /* octets of a user name: a whole mail address */
    SASL_PASSWORD_MAX = 1024,                       /* octets of a password */
};

/* ---- PLAIN's message ---- */

struct sasl_credentials {
    struct slice authzid, authcid, password; /* point into the message */
};
/* message = [authzid] NUL authcid NUL passwd (RFC 4616 section 2), already out of base64. 0, ERR_INVALID for bytes that
 * are not of that form or over the limits, ERR_DENIED when authzid is neither empty nor equal to authcid (acting for
 * another is not offered). */
int sasl_plain_parse(struct slice message, struct sasl_credentials *c_r);

/* ---- an exchange ---- */

enum sasl_result {
    SASL_MORE,      /* send the challenge, feed the next line to sasl_respond */
    SASL_READY,     /* user and password are there */
    SASL_CANCELED,  /* the client sent "*" */
    SASL_MALFORMED, /* bad base64 or a message of the wrong form */
    SASL_REFUSED,   /* well formed, but asks to act for another user */
    SASL_UNKNOWN,   /* no such mechanism */
    SASL_REJECTED,  /* the client has answered the error challenge: report the failed login */
};
enum sasl_step {
    SASL_STEP_IDLE,
    SASL_STEP_PLAIN,
    SASL_STEP_LOGIN_USER,
    SASL_STEP_LOGIN_PASSWORD,
    SASL_STEP_TOKEN,
    SASL_STEP_REJECTED,
    SASL_STEP_READY
};
enum sasl_mechanism { SASL_PLAIN, SASL_LOGIN, SASL_OAUTHBEARER, SASL_XOAUTH2 };

/* All zero is an idle one. */
struct sasl {
    enum sasl_step step;
    enum sasl_mechanism mechanism;
    struct buf message;          /* decoded responses */
    struct slice user, password; /* when SASL_READY; point into message, valid until sasl_close or the next start */
};

/* Is `password` an access token? `user` may then be empty. */
static inline bool sasl_has_token(const struct sasl *s)
{
    return s->mechanism == SASL_OAUTHBEARER || s->mechanism == SASL_XOAUTH2;
}

/* The mechanisms on offer, separated by spaces. tokens: backend_accepts_tokens(). */
const char *sasl_mechanisms(bool tokens);
/* The same, each between a prefix and a suffix. */
void sasl_mechanisms_write(bool tokens, const char *prefix, const char *suffix, struct buf *out);

/* Starts over. name: the mechanism, any case. initial: the initial response in base64 when has_initial ("=" is an empty
 * one, RFC 4954 section 4, RFC 9051 6.2.2). Without `tokens`, OAUTHBEARER and XOAUTH2 are unknown. */
enum sasl_result sasl_start(struct sasl *s, bool tokens, struct slice name, bool has_initial, struct slice initial);
/* line: the client's line without its CRLF. */
enum sasl_result sasl_respond(struct sasl *s, struct slice line);
/* After SASL_MORE: the challenge, in base64 and without line end. It may be empty. */
const char *sasl_challenge(const struct sasl *s);
/* After SASL_READY, once the backend has the credentials: wipes and frees them. Only the mechanism is remembered. */
void sasl_wipe(struct sasl *s);
/* The token was denied. Returns SASL_MORE, for the error challenge. */
enum sasl_result sasl_token_reject(struct sasl *s);
/* Wipes and frees what the exchange holds; idle again. */
void sasl_close(struct sasl *s);

#endif
