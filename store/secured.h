/* The mark that `mailctl user secure` leaves on an account. */
#ifndef STORE_SECURED_H
#define STORE_SECURED_H

#include "store/attributes.h"
#include "store/sieve.h"

/* The time, in decimal milliseconds. What the account had before may be a thief's, and must not be brought back. */
#define SECURED_ATTRIBUTE "secured"

/* Whether the account's script is unchanged since then. */
static inline bool script_is_suspect(struct store_view *v, uint64_t account, const struct store_script *script)
{
    struct slice mark;
    uint64_t ms;
    return store_attribute_get(v, owner_account(account), SLICE_LITERAL(SECURED_ATTRIBUTE), &mark) == 0 &&
           slice_u64(mark, INT64_MAX, &ms) == 0 && script->modified_ms <= (int64_t)ms;
}

/* Precedes the names of the deleted Sieve scripts that a restore brings back. A longer name is replaced. */
#define SUSPECT_PREFIX "suspect-"
enum { SUSPECT_NAME_KEPT_MAX = 100 };

#endif
