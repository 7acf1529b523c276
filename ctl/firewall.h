/* mailctl node firewall: nftables rules from the node's description of its ports (node/admin/cluster/firewall.c). */
#ifndef CTL_FIREWALL_H
#define CTL_FIREWALL_H

#include "ctl/options.h"

enum ctl_exit firewall_run(const struct options *o);

#endif
