/* Assertions on lists of conditions. */
#ifndef TESTS_UNIT_NODE_SUPPORT_CONDITIONS_H
#define TESTS_UNIT_NODE_SUPPORT_CONDITIONS_H

#include "replication/condition.h"

/* Asserts the codes, separated by spaces, and closes the list. */
void conditions_expect(struct conditions *found, const char *codes);

#endif
