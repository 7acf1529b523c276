/* Imports a user's Sieve scripts from Dovecot's files. Blocking; the thread that imports that user. */
#ifndef CTL_IMPORT_SIEVE_H
#define CTL_IMPORT_SIEVE_H

#include "ctl/hand_in.h"

/* Adds the scripts whose names are free, and replaces none. Counts them in h->scripts, and reports those left behind. */
void import_sieve(struct hand_in *h);

#endif
