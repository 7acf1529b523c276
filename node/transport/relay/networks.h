/* The settings relay.networks and relay.senders, parsed and looked up. Any thread; slices point into the setting.
 *
 *   relay.networks = 1*( "!" network / network *option )       separated by white space
 *   option         = "senders=" sender *( "," sender ) / "rate=" number / "direct=yes"
 *   sender         = "local" / "any" / "<>" / domain / "@" domain / address
 *
 * An option belongs to the network before it. The longest prefix that contains a client decides. */
#ifndef NODE_RELAY_NETWORKS_H
#define NODE_RELAY_NETWORKS_H

#include "node/core/runtime/proxy.h"
#include "node/core/settings/settings.h"

enum { RELAY_NETWORKS_MAX = 500, RELAY_RATE_MAX = 1000000 };

struct relay_rule {
    struct network network;
    struct slice text;    /* the network as it was written */
    struct slice senders; /* empty: relay.senders */
    uint64_t rate;        /* if has_rate; 0: no limit */
    bool has_rate;
    bool excluded;
    bool direct; /* the operator says that its addresses are not load balancers */
};

/* 0, or ERR_INVALID with the reason. */
int relay_networks_validate(struct slice networks, struct err_detail *e);
int relay_senders_validate(struct slice senders, struct err_detail *e);

/* client: a numeric address. False: no rule permits it, or the setting cannot be parsed. */
bool relay_rule_find(struct slice networks, const char *client, struct relay_rule *rule_r);
/* sender: with an A-label domain; empty for the null sender. is_local: its domain is one of the cluster's. */
bool relay_senders_match(struct slice senders, struct slice sender, bool is_local);
/* The same, but "local" and whole domains do not count. */
bool relay_senders_name(struct slice senders, struct slice sender);

setting_validator relay_networks_check, relay_senders_check;

#endif
