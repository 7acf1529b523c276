/* The open client sockets of this process's probe. A listener that expects the PROXY protocol serves them directly, so that a
 * node can probe itself without trusting the machine's other programs as load balancers. Any thread. */
#ifndef NODE_LISTENER_PROBE_SOCKETS_H
#define NODE_LISTENER_PROBE_SOCKETS_H

#include <stdbool.h>

/* A TCP socket, or -1. */
int probe_socket_open(const void *owner, int family);
void probe_socket_close(int fd);
/* Wakes a thread that waits for one of the owner's sockets. */
void probe_sockets_shutdown(const void *owner);
/* Is one of them the other end of this accepted connection? */
bool probe_socket_is_peer(int accepted);

#endif
