/* The text of mailctl balancer status that follows its table of nodes. */
#ifndef CTL_WAYS_H
#define CTL_WAYS_H

#include "ctl/options.h"

void ways_epilogue(const struct options *o, const json_t *data);

#endif
