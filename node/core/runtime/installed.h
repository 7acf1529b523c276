/* The installed maild: the program that this process was started as, which an upgrade may have replaced since. */
#ifndef NODE_RUNTIME_INSTALLED_H
#define NODE_RUNTIME_INSTALLED_H

#include "base/err.h"

/* Runs it with one option and --config. Blocks for up to 20 s. Returns 0 if it has exited with 0, otherwise ERR_IO. In both cases,
 * output_r has the start of what it wrote, or the reason, as one line of UTF-8. Any thread. */
int installed_run(const char *option, const char *config, struct err_detail *output_r);
/* Replaces this process with it. Returns only if that fails. */
void installed_exec(const char *config);

#endif
