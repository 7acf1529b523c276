/* mailctl cluster restart: starts the run, and follows it while nodes, also the one that answers, come and go. */
#ifndef CTL_RESTART_H
#define CTL_RESTART_H

#include "ctl/options.h"

/* As command.run and command.exit. */
enum ctl_exit restart_run(const struct options *o);
enum ctl_exit restart_exit(const json_t *run);

#endif
