/* mailctl balancer config: the configuration files of HAProxy and keepalived. The examples in deploy/ are made by the same code
 * (tests/unit/ctl/test_balancer.c). */
#ifndef CTL_BALANCER_H
#define CTL_BALANCER_H

#include "ctl/options.h"

/* args: those of the command. cluster: the result of `balancer status`. Returns 0, ERR_INVALID or ERR_NOTFOUND. Pure. */
int balancer_config_write(const json_t *args, const json_t *cluster, struct buf *out, struct err_detail *e);

enum ctl_exit balancer_config_run(const struct options *o);

#endif
