/* Password hashes: argon2id (RFC 9106) through libargon2, as it writes them: "$argon2id$v=19$m=19456,t=2,p=1$SALT$HASH".
 *
 * Those of other servers are checked, too (foreign.h).
 *
 * Memory and passes are what OWASP advises: 19 MiB and 2, some 26 ms. The cost is the number of passes. */
#ifndef NODE_AUTH_PASSWORD_H
#define NODE_AUTH_PASSWORD_H

#include "base/err.h"
#include "protocol/backend.h"

enum {
    PASSWORD_MAX = 1024,
    PASSWORD_HASH_MAX = 192,
    PASSWORD_COST_MAX = 100,
};

/* Never on a loop. 0, or ERR_INVALID (empty or too long). */
int password_hash(struct slice password, unsigned cost, char out[PASSWORD_HASH_MAX]);
/* Of one that was made at random, from 100 bits: guessing those is hopeless, so little work is enough, and a loop can bear it.
 * password_is_weak: the first login gives it a usual hash. */
int password_hash_random(struct slice password, char out[PASSWORD_HASH_MAX]);
/* The hash of a password that nobody knows. */
void password_hash_unknown(char out[PASSWORD_HASH_MAX]);
/* Never on a loop. Constant time in the password; for an `encoded` that is empty or unreadable (then false) the work of
 * `cost`, so that an unknown user answers like a wrong password. user: the address, which is part of some imported hashes. */
bool password_verify(struct slice password, struct slice encoded, struct slice user, unsigned cost);
/* Whether an Argon2i or Argon2id hash is complete and within the cost limits: 0, or ERR_INVALID with the cause. */
int password_argon2_check(struct slice encoded, struct err_detail *e);
/* Was it made with less than is asked for now? */
bool password_is_weak(struct slice encoded, unsigned cost);
/* What is remembered of a password that was right (known.h). A quarter of a millisecond: a loop can bear it, and whoever reads
 * it in our memory pays a hundred times what a plain hash would cost him for each guess. */
struct login_proof password_proof(struct slice password, uint64_t account, struct slice encoded);

#endif
