/* haproxy-local.cfg: the operator's own lines for the generated HAProxy configuration. */
#ifndef CTL_BALANCER_LOCAL_H
#define CTL_BALANCER_LOCAL_H

#include "base/buf.h"
#include "base/err.h"

/* Lines of `local` under a heading that `config` has are appended to that section, and other sections to the end. A section of
 * `config` ends with an empty line. `path` is for comments and errors. Returns 0, or ERR_INVALID with `config` unchanged. Pure. */
int balancer_local_merge(struct buf *config, struct slice local, const char *path, struct err_detail *e);

/* The same with the file that $MERLION_HAPROXY_LOCAL names, by default /etc/merlion/haproxy-local.cfg, if it exists. Also ERR_IO. */
int balancer_local_add(struct buf *config, struct err_detail *e);

#endif
