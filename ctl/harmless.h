/* Commands that ask for confirmation even without a terminal need none if the cluster's state shows that they do no harm. Blocking. */
#ifndef CTL_HARMLESS_H
#define CTL_HARMLESS_H

#include "ctl/options.h"

/* Asks the node. False if it cannot tell, or with --yes, when it does not matter. */
bool command_is_harmless(const struct options *o);

#endif
