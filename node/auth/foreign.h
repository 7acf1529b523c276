/* Password hashes that another server made, in Dovecot's form: "{SCHEME}…". They are good for one login, which makes a hash of ours
 * (auth.c).
 *
 *   {ARGON2ID}                                                   is ours already
 *   {BLF-CRYPT} {SHA512-CRYPT} {SHA256-CRYPT} {MD5-CRYPT} {CRYPT}  what crypt(3) makes; the scheme may lack
 *   {SSHA} {SSHA256} {SSHA512}, {SHA} {SHA256} {SHA512}          digest and salt in base64
 *   {PLAIN} {CLEAR} {CLEARTEXT}                                  the password itself: hashed when it is given, never stored
 *
 * A hash says what it costs to check. More than a second or so of it is refused when the user is added, and not worked on later. */
#ifndef NODE_AUTH_FOREIGN_H
#define NODE_AUTH_FOREIGN_H

#include "base/err.h"
#include "node/auth/password.h"

/* A hash as it was given to the form that is stored. 0, or ERR_INVALID with why nobody could log in with it. */
int foreign_take(const char *given, char out[PASSWORD_HASH_MAX], struct err_detail *e);
/* The password behind {PLAIN}; NULL: it is none, but maybe a hash. */
const char *foreign_plain(const char *given);
/* Could a user be added with it, either way? 0, or ERR_INVALID. */
int foreign_check(const char *given, struct err_detail *e);
bool foreign_is(struct slice encoded);
/* Never on a loop. */
bool foreign_verify(struct slice password, struct slice encoded);

#endif
