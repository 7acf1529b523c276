/* The go-live checklist. */
#ifndef NODE_ADMIN_CHECKLIST_H
#define NODE_ADMIN_CHECKLIST_H

#include "node/core/settings/settings.h"

setting_validator checklist_skip_check;

#endif
