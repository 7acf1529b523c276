/* Authentication-Results (RFC 8601): what a server says of where a message came from, under its own name. Readers believe the
 * name of their own server, so nobody else may bring it along. */
#ifndef MIME_RESULTS_H
#define MIME_RESULTS_H

#include "protocol/mime/verdict.h"

/* Does the field's value speak for host, or for a neighbour of its domain, as other nodes of a cluster are? */
bool results_claim(struct slice value, struct slice host);
/* " name=value", in quotes where it must be; cut, and without what a header cannot have. */
void results_property_write(const char *name, struct slice value, struct buf *out);

/* Whether the gateway with this authserv-id reports a pass of DMARC, DKIM or SPF for exactly this From domain, and no failure of
 * DMARC. `header` has this server's Received first. A sender may have supplied fields with the same id, so only the topmost one
 * counts, and further ones only above the gateway's Received. Some gateways append theirs, so one below From must pass too. */
bool results_authenticate(struct slice header, struct slice id, struct slice domain);

/* Only for mail that was stored before verdicts were: the passes that the header reports. Whoever stored it could have written them. */
struct sender_verdict results_verdict_infer(struct slice message);

#endif
