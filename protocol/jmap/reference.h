/* Result references (RFC 8620 section 3.7). Pure. */
#ifndef PROTOCOL_JMAP_REFERENCE_H
#define PROTOCOL_JMAP_REFERENCE_H

#include "protocol/jmap/call.h"

/* Replaces each argument "#name" with "name" and a copy of the value that it refers to. False: the call has failed. */
bool jmap_references_resolve(struct jmap_call *c);

#endif
