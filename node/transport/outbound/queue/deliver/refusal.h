/* Classification of SMTP refusals by what they concern, which decides where and when mail is tried again. Pure. */
#ifndef NODE_OUTBOUND_QUEUE_DELIVER_REFUSAL_H
#define NODE_OUTBOUND_QUEUE_DELIVER_REFUSAL_H

#include "protocol/smtp/client.h"

enum refusal {
    REFUSAL_PLAIN,          /* none of the others: the class of the reply code decides */
    REFUSAL_TOO_MANY,       /* the transaction has too many recipients (RFC 5321 4.5.3.1.10) */
    REFUSAL_MAYBE_TOO_MANY, /* a 452 or 552 that does not say what it means */
    REFUSAL_MESSAGE,        /* 4xx: this message's authentication or content, even if the reply is a 421 */
    REFUSAL_SENDER,         /* 4xx: the destination limits the rate of the sender's domain */
    REFUSAL_CONNECTIONS,    /* 4xx: there are too many connections at once */
    REFUSAL_THROTTLE,       /* 4xx: the destination limits the rate of this source address */
    REFUSAL_BUSY,           /* any other 421, or a rate limit that may concern one sender only */
    REFUSAL_SESSION,        /* 5xx: the session lacks TLS or authentication */
    REFUSAL_SOURCE,         /* 5xx: the source address lacks reverse DNS, fails SPF, or is on a blocklist */
};

enum refusal refusal_classify(const struct smtp_outcome *o);
bool refusal_pauses(enum refusal kind);  /* one such reply starts a pause (backoff.h) */
bool refusal_is_busy(enum refusal kind); /* several in a row do */
bool refusal_names_greylisting(const struct smtp_outcome *o);
bool refusal_may_be_greylisting(const struct smtp_outcome *o); /* many servers only say "try again later" */
/* Whether the cause may be a limit on the messages in one session. Servers have no common reply for that. */
bool refusal_may_end_session(const struct smtp_outcome *o, bool at_rcpt);
/* Whether the cause may be the length of the envelope sender. */
bool refusal_may_be_long_sender(const struct smtp_outcome *o);
/* Whether the server refuses the sender's address, domain or reputation, and not a recipient or the form of the message.
 * at_rcpt: it is the reply to RCPT. */
bool refusal_is_of_sender(const struct smtp_outcome *o, bool at_rcpt);
/* Whether a reply to RCPT says that the mailbox does not exist or is closed. A full mailbox, a blocked sender and a reply that gives
 * no reason do not. */
bool refusal_is_unknown_recipient(const struct smtp_outcome *o);

#endif
