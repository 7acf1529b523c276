/* The admin socket: the transport (node/admin/transport.h) that carries administrative operations for mailctl. The actor of
 * each is the Unix user at the other end. Main thread. */
#ifndef NODE_ADMIN_SOCKET_SOCKET_H
#define NODE_ADMIN_SOCKET_SOCKET_H

#include "node/admin/admin.h"

struct admin;

/* Listens on the Unix socket at path, mode 0600; a stale socket file is replaced. Copies h. Call admin_close after a
 * failure too. */
int admin_listen(const struct admin_host *h, const char *path, struct admin **a_r, struct err_detail *e);
/* Closes all connections and removes the socket file. Sets *a to NULL; does nothing if it is NULL already. */
void admin_close(struct admin **a);

#endif
