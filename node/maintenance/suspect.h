/* DIR/suspect, an empty file that makes the next start check all metadata before it opens any. It is created when the process
 * crashes or finds corruption, and not by SIGKILL or a power failure. One data directory per process. */
#ifndef NODE_MAINTENANCE_SUSPECT_H
#define NODE_MAINTENANCE_SUSPECT_H

#include "base/err.h"

#include <stdbool.h>

/* From now on a fatal signal creates the file before it takes its usual effect. Main thread, before LMDB is used. */
int suspect_watch(const char *data, struct err_detail *e);
bool suspect_is_marked(void);
/* Durable on return. Any thread; async-signal-safe. */
void suspect_mark(void);
/* After a full check. */
void suspect_clear(void);

#endif
