/* mailctl node firewall: nftables rules from the node's description of its ports (node/admin/cluster/firewall.c). */
#ifndef CTL_FIREWALL_H
#define CTL_FIREWALL_H

#include "ctl/options.h"

/* Blocks while it resolves host names. ERR_NOTFOUND if one has no address. */
int firewall_rules_write(const json_t *node, struct buf *out, struct err_detail *e);

enum ctl_exit firewall_run(const struct options *o);

#endif
