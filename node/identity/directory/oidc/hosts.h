/* Lookups in the hosts file, where an internal provider's name is often kept. The asynchronous resolver (io/dns.h) does not
 * read it. Any thread. */
#ifndef NODE_DIRECTORY_OIDC_HOSTS_H
#define NODE_DIRECTORY_OIDC_HOSTS_H

#include <netinet/in.h>
#include <stdbool.h>

/* The first address that the file, in the format of hosts(5), has for the host of the URL. False if it has none. */
bool hosts_file_find(const char *path, const char *url, char address_r[INET6_ADDRSTRLEN]);

#endif
