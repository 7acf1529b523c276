/* The domain in From of the mail that the cluster writes itself. Such mail has the null sender, so SPF covers only the host name.
 * It passes DMARC by its DKIM signature, and therefore comes from a domain that has keys. Any thread. */
#ifndef NODE_OUTBOUND_FROM_DOMAIN_H
#define NODE_OUTBOUND_FROM_DOMAIN_H

#include "store/store.h"

enum { FROM_DOMAIN_SIZE = 256 };

/* For mail that concerns a local address, which may be empty: its domain or that one's primary, else the closest local domain
 * that contains the host name, else the host name. Never an unrelated domain, which may be another customer's. */
void from_domain_for_notice(struct store_view *v, struct slice address, const char *host, char out[FROM_DOMAIN_SIZE]);
/* For journal reports: the operator's domain, which contains the host name or the setting `postmaster`. Else as for a notice. */
void from_domain_for_journal(struct store_view *v, struct slice address, const char *host, char out[FROM_DOMAIN_SIZE]);
/* For DMARC and TLS reports: the operator's domain, else the first one without limits or staff of its own. Else "". */
void from_domain_for_reports(struct store_view *v, const char *host, char out[FROM_DOMAIN_SIZE]);

#endif
