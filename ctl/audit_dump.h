/* mailctl audit dump: writes the audit log to standard output, a page at a time. */
#ifndef CTL_AUDIT_DUMP_H
#define CTL_AUDIT_DUMP_H

#include "ctl/run.h"

enum ctl_exit ctl_audit_dump(const struct options *o);

#endif
