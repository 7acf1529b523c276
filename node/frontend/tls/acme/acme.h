/* The cluster gets the certificates that its setting "certificates" names, and renews them when the CA suggests it (renewal.h) or
 * a third of their life is left (node/frontend/tls/certificates.h has what is kept). The leader's node does it, a name after the other, in a background job;
 * all nodes answer the authority, and show what came (served.h). What fails is tried again later and later, three times in
 * the first hour. */
#ifndef NODE_TLS_ACME_ACME_H
#define NODE_TLS_ACME_ACME_H

#include "node/core/background/job.h"

struct acme;
/* resolvers, ca_file: NULL, the system's; they must live on. */
struct acme *acme_new(struct services *s, const char *resolvers, const char *ca_file);
extern const struct background_calls acme_job;

/* How long after so many failures in a row the next try is. */
int64_t acme_rest_ms(uint64_t failures);
/* When the next certificate is to come, for one that was made now. */
int64_t acme_due_ms(int64_t from_ms, int64_t ends_ms, int64_t now_ms);

#endif
