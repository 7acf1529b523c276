/* SMTP connections from a worker's sessions to paired clusters: the operations of protocol/backend_paired.h. The worker's thread. */
#ifndef NODE_RELAY_MAIL_LINK_H
#define NODE_RELAY_MAIL_LINK_H

#include "protocol/backend_paired.h"

struct mail_link *mail_link_open(struct backend *b, uint64_t cluster);
bool mail_link_is_broken(const struct mail_link *l);
bool mail_link_send(struct mail_link *l, struct slice bytes);
void mail_link_wait(struct mail_link *l, struct backend_link_wait *op);
void mail_link_close(struct mail_link **link);

#endif
