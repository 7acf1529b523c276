/* The mark that `mailctl user secure` leaves on an account. */
#ifndef STORE_SECURED_H
#define STORE_SECURED_H

enum { STORE_FORMAT_SECURED = 5 };

/* The time, in decimal milliseconds. What the account had before may be a thief's, and must not be brought back. */
#define SECURED_ATTRIBUTE "secured"

/* Precedes the names of its Sieve scripts. A longer name is replaced. */
#define SUSPECT_PREFIX "suspect-"
enum { SUSPECT_NAME_KEPT_MAX = 100 };

#endif
