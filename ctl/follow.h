/* mailctl cluster drill and cluster restart. Each starts a run, and follows it while nodes, also the one that answers, come and go. */
#ifndef CTL_FOLLOW_H
#define CTL_FOLLOW_H

#include "ctl/options.h"

/* As command.run and command.exit. */
enum ctl_exit drill_run(const struct options *o);
enum ctl_exit drill_exit(const json_t *run);
enum ctl_exit restart_run(const struct options *o);
enum ctl_exit restart_exit(const json_t *run);

#endif
