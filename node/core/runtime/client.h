/* Clients by their address, as limits and turns count them: an IPv6 client is its /64. */
#ifndef NODE_RUNTIME_CLIENT_H
#define NODE_RUNTIME_CLIENT_H

#include "base/slice.h"

/* A number for the address (text), evenly spread. What is no address is one client. */
uint64_t client_number(struct slice address);
/* The same for its network, as guesses are counted: who rents a server, or is given another address by his provider, mostly stays
 * in the same IPv4 /24. An IPv6 client's is its /64 again. */
uint64_t client_network(struct slice address);
/* And for what one customer is given: in IPv6 a /48. */
uint64_t client_site(struct slice address);

#endif
