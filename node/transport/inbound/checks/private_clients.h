/* Inbound mail from private addresses that check.trusted does not name. Such a client may be a gateway or a load balancer that hides
 * the real sender, so its mail is checked and scanned, but never refused because of its address. Any thread. */
#ifndef NODE_INBOUND_CHECKS_PRIVATE_CLIENTS_H
#define NODE_INBOUND_CHECKS_PRIVATE_CLIENTS_H

#include "base/buf.h"
#include "node/core/runtime/services.h"

/* RFC 1918, ULA and the other addresses that the Internet does not route. Loopback addresses count as public. */
bool client_is_private(const char *address);
/* Remembers for a day, in memory, that mail from this private address was checked. */
void private_client_note(const char *address);
/* Adds the notice about those addresses. */
void private_clients_report(struct services *s, struct conditions *out);

/* For `upgrade finalize`: appends check.trusted with today's default in place of the word `private`, which was the default before
 * format 8, and which `settings add` has copied into stored values. False: the value lacks that word. */
bool trusted_networks_narrow(struct slice value, struct buf *out);
/* Whether a value of check.trusted covers the address. */
bool trusted_networks_have(struct slice value, const char *address);

#endif
