/* SMTP sessions whose client is a paired cluster. The first line says where their mail comes from, and gets no reply:
 *
 *   XLINK smtp|lmtp ADDRESS PORT [TLS-VERSION CIPHER]   a client of that cluster, which is judged as if it had connected here
 *   XLINK queued                                        its queue; it has checked the mail
 *   XLINK submitted                                     the same, and it has authenticated the envelope senders
 *
 * A queue adds each message's submitter and sender verdict to MAIL (origin.h), if EHLO offers that.
 *
 * The MAIL parameter XRELAY asks this cluster to relay for that client, by its own relay.networks, with a sender of its own domains.
 * 553 refuses the sender. 555 says that the client may not relay.
 *
 * Such a session relays nothing else, and never passes a transaction on to a third cluster. The session's thread. */
#ifndef SMTP_LINK_H
#define SMTP_LINK_H

#include "protocol/session.h"

#define SMTP_LINK_SERVICE "mail"
#define SMTP_LINK_QUEUED "XLINK queued\r\n"
#define SMTP_LINK_SUBMITTED "XLINK submitted\r\n"
/* The enhanced status for a domain that is not, or not yet, in this cluster. */
#define SMTP_LINK_MISROUTED "4.4.4"

/* cluster: the caller, which may be this one. */
struct session *smtp_link_session_new(struct session_host *h, struct backend *b, const struct session_peer *peer,
                                      const struct session_limits *limits, uint64_t cluster);

#endif
