/* Authentication-Results (RFC 8601): what a server says of where a message came from, under its own name. Readers believe the
 * name of their own server, so nobody else may bring it along. */
#ifndef MIME_RESULTS_H
#define MIME_RESULTS_H

#include "base/buf.h"

/* Does the field's value speak for host, or for a neighbour of its domain, as other nodes of a cluster are? */
bool results_claim(struct slice value, struct slice host);
/* " name=value", in quotes where it must be; cut, and without what a header cannot have. */
void results_property_write(const char *name, struct slice value, struct buf *out);

/* The value of the field that this server wrote on delivery, or nothing. It is the second field, between Return-Path and Received,
 * where a sender cannot write anything. */
struct slice results_own(struct slice message);
/* Takes the next result off such a value. It has one on each line (node/inbound/checks/report.c). */
bool results_own_next(struct slice *rest, struct slice *result_r);
/* Is it the result of a DKIM signature that passed? */
bool results_own_signer(struct slice result, struct slice *domain_r);

#endif
