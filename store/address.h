/* The parts of an address as the store has it. Pure. */
#ifndef STORE_ADDRESS_H
#define STORE_ADDRESS_H

#include "base/slice.h"

/* What follows the first "@"; empty if there is none. Not for addresses from the wire, whose quoted local part may have an "@". */
struct slice address_domain(struct slice address);

#endif
