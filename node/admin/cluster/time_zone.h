/* The setting time_zone. */
#ifndef NODE_ADMIN_TIME_ZONE_H
#define NODE_ADMIN_TIME_ZONE_H

#include "node/core/settings/settings.h"

setting_validator time_zone_check;

#endif
