/* Whether an SPF pass for a domain could make a message pass DMARC: relaxed identifier alignment (RFC 9989), estimated without DNS.
 * Pure. */
#ifndef NODE_OUTBOUND_ALIGNMENT_H
#define NODE_OUTBOUND_ALIGNMENT_H

#include "node/core/runtime/address.h"

/* The domain in a message's From. */
struct author_domain {
    char name[ADDRESS_TEXT_MAX]; /* as A-labels; empty if there is none */
    bool is_ambiguous;           /* another server may read any domain there */
};

void author_domain_read(struct slice header, struct author_domain *author_r);
/* Of a submission: with Resent- fields, the user answers for those alone, and nobody for From (protocol/smtp/sender.c). */
bool author_is_unchecked(struct slice header);
/* Domains are A-labels in any case. */
bool author_domain_aligns(const struct author_domain *author, struct slice domain);
bool domains_align(struct slice a, struct slice b);

#endif
