/* Sender rewriting (protocol/smtp/srs.h) of mail that an alias forwards, as the setting queue.srs configures it
 * (node/core/cluster/srs_setting.h). Any thread.
 *
 * Every local domain's SPF record lists the cluster. So, whatever the setting, a forward gets no envelope that would vouch for the
 * message in the name of a domain other than the forwarder's. */
#ifndef NODE_OUTBOUND_FORWARD_H
#define NODE_OUTBOUND_FORWARD_H

#include "node/core/cluster/srs_setting.h"
#include "node/transport/outbound/alignment.h"
#include "protocol/smtp/srs.h"
#include "replication/replication.h"
#include "store/store.h"

/* Stands in for an empty sender. Mail to it is rejected, so bounces cannot loop. */
#define FORWARD_NO_RETURN "SRS0=none@"

struct forward {
    struct slice sender;
    struct author_domain author;
    const struct slice *aliases; /* the local address that forwards to each recipient; empty if unknown */
    size_t alias_n;              /* at least 1 */
    const char *host;            /* as in EHLO */
    bool is_authenticated;       /* the sender has sent this message */
    bool is_redirect;            /* the alias is a user's address */
    bool is_for_old_server;      /* SRS is not needed */
    bool is_srs_refused;         /* as too long: the forwarder's address takes its place */
};
/* False: the sender stays as it is. */
bool forward_sender(struct replication *r, struct store_view *v, const struct forward *f, char out[SRS_ADDRESS_MAX]);
/* The same for mail that this account has submitted on behalf of another author. Reads only sender, author and host. */
bool forward_sender_on_behalf(struct store_view *v, const struct forward *f, uint64_t account,
                              char out[SRS_ADDRESS_MAX]);
/* Is the address in a local domain? */
bool forward_sender_is_local(struct store_view *v, struct slice sender);
/* Is the address in or below a local or paired domain, or could an SPF pass for the address `own` authenticate it? */
bool forward_author_is_hosted(struct store_view *v, struct slice address, struct slice own);
/* Does that address lead back to a sender? */
enum srs forward_back(struct replication *r, struct store_view *v, struct slice address, char out[SRS_ADDRESS_MAX]);

int forward_setting_check(struct store_view *v, struct slice value, struct err_detail *e);
/* Appends the setting, with a new secret if it needs one. */
void forward_setting_write(struct slice value, struct buf *out);

#endif
