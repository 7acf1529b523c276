/* Which passwords may be set: long enough, and none that guessers try first (NIST SP 800-63B, 3.1.1). Pure. */
#ifndef NODE_AUTH_POLICY_H
#define NODE_AUTH_POLICY_H

#include "base/err.h"
#include "base/slice.h"

enum { POLICY_LENGTH_MIN = 8, POLICY_LENGTH_MAX = 64 };

/* length: characters wanted at least. 0, or ERR_DENIED with what is wrong for a person. */
int policy_check(struct slice password, struct slice address, unsigned length, struct err_detail *e);

#endif
