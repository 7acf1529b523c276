/* A delivery to more accounts than one command takes goes in parts. Which accounts go together is by their numbers alone, and each
 * part has a receipt of its own: when the message comes again because the answer was lost, each part is known again, whoever
 * joined or left the list meanwhile. */
#ifndef NODE_DELIVERY_PARTS_H
#define NODE_DELIVERY_PARTS_H

#include "protocol/backend.h"

/* The part that begins with account `at`: w, but for its accounts, their results and places, and its receipt. What goes
 * elsewhere goes with the first one. Returns where the next part begins: w->account_n after the last one. If Sieve
 * effects fill a command before its part ends, the rest of the part follows with the same receipt. */
unsigned part_of(const struct write *w, unsigned at, struct write *part_r);

#endif
