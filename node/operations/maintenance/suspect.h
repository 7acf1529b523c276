/* What the next start must know about the end of this run. SIGKILL and power failures leave neither file. One data directory per
 * process.
 *
 *   DIR/suspect     something points to damaged storage: check all metadata before any is opened
 *   DIR/unchecked   the process crashed for another reason. Its size is the number of crashes since the last full check */
#ifndef NODE_MAINTENANCE_SUSPECT_H
#define NODE_MAINTENANCE_SUSPECT_H

#include "base/err.h"

#include <stdbool.h>

/* From now on a fatal signal creates one of the files (node/core/crash/handler.h). Main thread, before LMDB is used. */
int suspect_watch(const char *data, struct err_detail *e);
bool suspect_is_marked(void);
unsigned suspect_crashes(void);
/* Creates DIR/suspect. Durable on return. Any thread; async-signal-safe. */
void suspect_mark(void);
/* After a full check before the start. */
void suspect_clear(void);
/* After any full check. Any thread. */
void suspect_crashes_clear(void);

#endif
