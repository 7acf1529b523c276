/* Routing of delivery status notifications: the sender gets them if possible, otherwise a postmaster. The queue's thread.
 *
 *   submitted by an account   the sender address while the account may still use it, else the account's INBOX
 *   forwarded                 the sender address, if it was authenticated (NOTIFY is not NEVER)
 *   all others                the postmaster of the alias's or sender's domain, else the setting "postmaster"
 *
 * An account or a domain that took over its name after the message was accepted is never chosen. A failed report for the
 * postmaster is reported to local mailboxes only, so reports cannot loop. */
#ifndef NODE_OUTBOUND_QUEUE_DELIVER_NOTICE_ROUTE_H
#define NODE_OUTBOUND_QUEUE_DELIVER_NOTICE_ROUTE_H

#include "node/transport/outbound/queue/deliver/attempt.h"
#include "node/transport/outbound/queue/deliver/letter.h"

/* Prefix of the transaction id and Message-ID of reports for the postmaster. */
#define NOTICE_POSTMASTER_ID "double-"

struct notice_route {
    struct slice to;               /* for the To field */
    const char *postmaster_reason; /* why the sender does not get it; NULL: the sender does */
    bool spans_domains;            /* it concerns the aliases of several domains */
};

/* Sets the recipients and the alias of the empty letter l. kinds: verdict.notices. original: the message or its
 * beginning; may be empty. Texts live as long as the attempt. Returns false if there is no recipient. */
bool notice_route(struct store_view *v, struct attempt *a, const int *kinds, struct slice original, struct letter *l,
                  struct notice_route *route_r);
/* Is the item a notice of ours, or a message that the queue passed on to a postmaster? */
bool notice_is_own(const struct store_queue_item *i);

#endif
