/* mailctl cluster drill: starts a failover drill, and follows it while nodes, also the one that answers, come and go. */
#ifndef CTL_DRILL_H
#define CTL_DRILL_H

#include "ctl/options.h"

/* As command.run and command.exit. */
enum ctl_exit drill_run(const struct options *o);
enum ctl_exit drill_exit(const json_t *run);

#endif
