/* The cluster ID in greetings and HTTP responses, by which the built-in probe recognizes its own cluster before it logs in.
 * It is no secret, and passes through load balancers that terminate TLS. On the session's thread. */
#ifndef PROTOCOL_CLUSTER_TAG_H
#define PROTOCOL_CLUSTER_TAG_H

#include "base/buf.h"

#define CLUSTER_TAG_REQUEST_FIELD "Merlion-Probe" /* in an HTTP request: asks for the tag */

struct session;

/* Adds the tag to a new session's output, which must be a greeting of one line, or empty. */
void cluster_tag_greet(struct session *s);
/* Adds a header field with the tag to the session's output. */
void cluster_tag_field_write(struct session *s);
/* The cluster that such a greeting or field names; 0 if the line has no tag. Pure. */
uint64_t cluster_tag_read(struct slice line);

#endif
