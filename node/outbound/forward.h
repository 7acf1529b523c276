/* Mail that an alias sends on for a stranger goes out under an address of ours that leads back to him (protocol/smtp/srs.h): the
 * setting queue.srs names the domain for it, and its secret, which is made when the setting is set:
 *
 *   example.org password=sealed:…      empty: senders stay as they are */
#ifndef NODE_OUTBOUND_FORWARD_H
#define NODE_OUTBOUND_FORWARD_H

#include "protocol/smtp/srs.h"
#include "replication/replication.h"
#include "store/store.h"

/* False: the sender is nobody, one of ours, or does not fit; he stays as he is. */
bool forward_sender(struct replication *r, struct store_view *v, struct slice sender, char out[SRS_ADDRESS_MAX]);
/* Does that address lead back to a sender? */
enum srs forward_back(struct replication *r, struct store_view *v, struct slice address, char out[SRS_ADDRESS_MAX]);

int forward_setting_check(struct store_view *v, struct slice value, struct err_detail *e);
/* Appends the setting, with a new secret if it has none. */
void forward_setting_write(struct slice value, struct buf *out);
struct slice forward_setting_domain(struct slice value);

#endif
