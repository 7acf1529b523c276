/* For users of a budget (budget.h) that also give each holder a fixed share. */
#ifndef NODE_RUNTIME_BUDGET_HELD_H
#define NODE_RUNTIME_BUDGET_HELD_H

#include "node/runtime/budget.h"

/* The bytes of all the account's claims. Any thread. */
uint64_t budget_held(struct budget *b, uint64_t account);

#endif
