/* The backend through which SMTP sessions reach paired clusters. */
#ifndef NODE_RELAY_PAIRED_H
#define NODE_RELAY_PAIRED_H

#include "protocol/backend_paired.h"

extern const struct backend_paired_ops backend_paired;

#endif
