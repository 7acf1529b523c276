/* The header field by which a complaint is tied to a message that this cluster sent. Each SMTP transaction of submitted mail gets its own.
 * The cluster's key encrypts and authenticates it, so it reveals nothing, and nobody else can make one. Any thread of a member. */
#ifndef NODE_OUTBOUND_FEEDBACK_ID_H
#define NODE_OUTBOUND_FEEDBACK_ID_H

#include "protocol/smtp/client.h"
#include "replication/replication.h"
#include "store/queue.h"

constexpr size_t FEEDBACK_SESSION_MAX = 63;

struct feedback_id {
    uint64_t account;
    int64_t submitted_ms;
    uint32_t organization,
        recipients;       /* hashes: of the last two labels of the first recipient's domain, and of all addresses */
    uint32_t recipient_n; /* at least 1 */
    char session[FEEDBACK_SESSION_MAX + 1]; /* the message's ID in the trace and the log */
};

void feedback_id_write(struct replication *r, const struct store_queue_item *item, const struct smtp_client_mail *mail,
                       struct buf *out);
/* Reads only the topmost field, since the sender may have written others. False: the header has no valid one. */
[[nodiscard]] bool feedback_id_read(struct replication *r, struct slice header, struct feedback_id *id_r);

#endif
