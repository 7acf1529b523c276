/* `mailctl domain reports`. Main loop. */
#ifndef NODE_ADMIN_REPORTS_H
#define NODE_ADMIN_REPORTS_H

#include "node/admin/admin.h"

extern const struct admin_handler_entry admin_report_handlers[];

#endif
