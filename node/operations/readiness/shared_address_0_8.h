/* A node of 0.8.0 reports that nobody has the shared address unless the holder's test results say so. Any thread. */
#ifndef NODE_READINESS_SHARED_ADDRESS_0_8_H
#define NODE_READINESS_SHARED_ADDRESS_0_8_H

#include "node/core/config/config.h"

/* Whether this machine has the first of the configuration's shared addresses now. */
bool shared_address_is_held(const struct config *c);

#endif
