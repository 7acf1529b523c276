/* Counts what the IMAP and POP3 sessions of each user receive, before compression, for the detection of unusual use. */
#ifndef NODE_LISTENER_DOWNLOADS_H
#define NODE_LISTENER_DOWNLOADS_H

#include "node/frontend/listener/listener.h"

/* Before the first listener_open. `count` is called on the workers, at each tick of a connection that has sent something and
 * at its end, with listeners_options.arg. */
void listeners_count_downloads(struct listeners *l, void (*count)(void *arg, uint64_t account, uint64_t bytes));

#endif
