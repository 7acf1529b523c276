/* A domain's old server: the mail server that gets the domain's unknown recipients during a staged migration. It is an attribute of
 * the domain, whose value node/transport/outbound/queue/plan/old_server.h parses. Any thread. */
#ifndef STORE_OLD_SERVER_H
#define STORE_OLD_SERVER_H

#include "store/store.h"

#define ATTRIBUTE_OLD_SERVER "old_server"

/* domain: in lower case, with A-labels. Empty if it has no old server. Valid until the view closes. */
struct slice store_old_server(struct store_view *v, struct slice domain);
/* Does mail for this canonical address go to an old server if no user or alias has it? Never with "%", "!" or "@" in the local part:
 * an old server that trusts the cluster would relay it to a third party. */
bool store_old_server_takes(struct store_view *v, struct slice address);

#endif
