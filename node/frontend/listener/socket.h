/* Listening TCP sockets. */
#ifndef NODE_LISTENER_SOCKET_H
#define NODE_LISTENER_SOCKET_H

#include "base/err.h"
#include "base/slice.h"

/* A non-blocking socket that listens; *port_r (may be NULL) is the port taken, for port 0. */
int socket_listen(const char *address, uint16_t port, int *fd_r, uint16_t *port_r, struct err_detail *e);

#endif
