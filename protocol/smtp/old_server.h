/* How a cluster recognizes its own probes and messages when they come back from a domain's old server. Pure. */
#ifndef SMTP_OLD_SERVER_H
#define SMTP_OLD_SERVER_H

#include "base/buf.h"

enum {
    SMTP_PROBE_SENDER_MAX = 320,
    SMTP_OLD_SERVER_PASSES_MAX = 3, /* a message that went to old servers this often is in a loop */
};

/* The envelope sender of a recipient verification: postmaster+verify-CLUSTER@HOST. */
void smtp_probe_sender_write(uint64_t cluster, const char *host, char out[SMTP_PROBE_SENDER_MAX]);
/* If the address is such a sender, returns its host; else an empty slice. */
struct slice smtp_probe_sender_host(uint64_t cluster, struct slice address);

/* Appends the header field for a message that goes to an old server. recipient: the only one; empty if there are several, who must
 * not learn of each other. */
void smtp_old_server_field_write(uint64_t cluster, struct slice recipient, struct buf *out);

struct smtp_old_server_passes {
    unsigned n;
    struct slice recipients[SMTP_OLD_SERVER_PASSES_MAX]; /* in the header; each may be empty */
};
/* Reads this cluster's fields. */
void smtp_old_server_passes_read(uint64_t cluster, struct slice header, struct smtp_old_server_passes *p_r);
/* Would sending the message to an old server for this recipient continue a loop? */
bool smtp_old_server_loops(const struct smtp_old_server_passes *p, struct slice recipient);

#endif
