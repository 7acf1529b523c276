/* The helper of a Sieve run, which the caller can place in a sandbox (sieve_env.helper). It evaluates single tests: those on the
 * body or on MIME parts, and regular expressions. The run keeps the script, the variables and the actions, so a wrong reply can
 * only choose a branch, set the text of a match variable or of extracttext, or be a runtime error. Pure; one thread at a time for
 * each state. */
#ifndef SIEVE_HELPER_H
#define SIEVE_HELPER_H

#include "base/buf.h"

enum { SIEVE_HELPER_REPLY_MAX = 8 * 1024 * 1024 };

/* Answers a request, with about a millisecond of work. *state is NULL at first. */
void sieve_helper_step(void **state, struct slice request, struct buf *reply);
void sieve_helper_end(void *state); /* NULL is fine */
/* Accepts any input. */
bool sieve_helper_reply_is_valid(struct slice reply);

#endif
