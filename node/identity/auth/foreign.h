/* Imported password hashes, in Dovecot's form "{SCHEME}…" or "{SCHEME.ENCODING}…" (docs/reference/password-hashes.md).
 * The first login replaces such a hash with one of ours (auth.c). schemes.c has the schemes. Any thread.
 *
 * A hash states its own cost. One that takes more than about a second is refused when the user is added, and is not
 * computed if it is in the store all the same. */
#ifndef NODE_AUTH_FOREIGN_H
#define NODE_AUTH_FOREIGN_H

#include "base/err.h"
#include "node/identity/auth/password.h"

struct foreign_password {
    bool plain;                  /* {PLAIN}: text is the password itself, which the caller hashes and wipes */
    char text[PASSWORD_MAX + 1]; /* otherwise the hash to store, shorter than PASSWORD_HASH_MAX */
};

/* Converts a hash as the operator gave it. Returns 0, or ERR_INVALID with the reason why no login could succeed.
 * The detail never contains the hash. */
int foreign_take(const char *given, struct foreign_password *out, struct err_detail *e);
/* The same without a result, for dry runs. */
int foreign_check(const char *given, struct err_detail *e);
/* False also if `encoded` is not an imported hash. user: the account's address. Never on a loop. */
bool foreign_verify(struct slice password, struct slice encoded, struct slice user);

#endif
