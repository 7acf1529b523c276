/* mailctl's lists of commands. dev/reference.d/mailctl and tests/interface read them, and so depend on the headings. Pure. */
#ifndef CTL_OVERVIEW_H
#define CTL_OVERVIEW_H

#include "base/buf.h"

/* mailctl --help: the everyday commands and the topics, in at most 45 lines of 80 columns. */
void overview_short(struct buf *out);
/* mailctl help --all: every command, the common options and the exit statuses. */
void overview_all(struct buf *out);

#endif
