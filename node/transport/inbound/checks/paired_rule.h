/* Asks a paired cluster for the spoofing rule of one of its domains (node/transport/senders/spoofing.h). */
#ifndef NODE_INBOUND_CHECKS_PAIRED_RULE_H
#define NODE_INBOUND_CHECKS_PAIRED_RULE_H

#include "node/pairing/link.h"
#include "node/transport/senders/spoofing.h"

struct paired_rule {
    enum spoofing_action action;
    struct slice old_server; /* its host, or empty */
    struct slice exceptions; /* separated by spaces */
};

/* Lets paired clusters ask this one. Main thread, during start-up. */
void paired_rule_register(struct services *s);
/* For pair_call_start. The domain is not copied. */
struct pair_call paired_rule_call(uint64_t cluster, struct slice domain);
/* False if the call has failed. The slices point into its reply. */
bool paired_rule_read(const struct pair_call *call, struct paired_rule *rule_r);

#endif
