/* The tables of `mailctl uptime`. */
#ifndef CTL_SHOW_UPTIME_H
#define CTL_SHOW_UPTIME_H

#include "base/buf.h"

#include <jansson.h>

void show_uptime(const json_t *data, struct buf *out);

#endif
