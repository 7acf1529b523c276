/* Sender rewriting (protocol/smtp/srs.h) of mail that an alias forwards, as the setting queue.srs configures it
 * (node/cluster/srs_setting.h). Any thread. */
#ifndef NODE_OUTBOUND_FORWARD_H
#define NODE_OUTBOUND_FORWARD_H

#include "node/cluster/srs_setting.h"
#include "protocol/smtp/srs.h"
#include "replication/replication.h"
#include "store/store.h"

/* alias: the address that forwards; empty if unknown. False: SRS is off, or the sender is empty, local or cannot be rewritten. */
bool forward_sender(struct replication *r, struct store_view *v, struct slice sender, struct slice alias,
                    char out[SRS_ADDRESS_MAX]);
/* Does that address lead back to a sender? */
enum srs forward_back(struct replication *r, struct store_view *v, struct slice address, char out[SRS_ADDRESS_MAX]);

int forward_setting_check(struct store_view *v, struct slice value, struct err_detail *e);
/* Appends the setting, with a new secret if it needs one. */
void forward_setting_write(struct slice value, struct buf *out);

#endif
