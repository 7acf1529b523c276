/* SPF's questions (protocol/spf/spf.h) as DNS wants them, and its answers as SPF does. Whoever checks has both. */
#ifndef NODE_INBOUND_CHECKS_SPF_DNS_H
#define NODE_INBOUND_CHECKS_SPF_DNS_H

#include "io/dns.h"
#include "protocol/spf/spf.h"

enum dns_kind spf_dns_kind(const struct spf_question *q);
/* To the question that is open. */
void spf_take(struct spf *s, const struct dns_answer *a);

#endif
