/* mailctl apply and export: conversations of several requests (node/admin/bulk/apply.c). */
#ifndef CTL_APPLY_H
#define CTL_APPLY_H

#include "ctl/options.h"

enum ctl_exit apply_file(const struct options *o);
enum ctl_exit apply_export(const struct options *o);

#endif
