/* The account of the built-in probe (node/operations/monitor/probe.h). The store has no address record for it, so no list, lookup or
 * operation on users finds it. Code that treats it specially compares the id, never the address, which anyone can claim. */
#ifndef BASE_PROBE_ACCOUNT_H
#define BASE_PROBE_ACCOUNT_H

#include "base/log.h"

#define PROBE_ACCOUNT ((uint64_t)1 << 62) /* above all other accounts */
#define PROBE_ADDRESS "probe@merlion.invalid"

enum {
    STORE_FORMAT_PROBE = 5,
    PROBE_MESSAGES_MAX = 100, /* in its INBOX: each further one replaces the oldest */
    PROBE_MESSAGE_BYTES_MAX = 4096,
};

/* The level at which to log an event of this account's session. */
static inline enum log_level account_log_level(uint64_t account, enum log_level usual)
{
    return account == PROBE_ACCOUNT ? LOG_DEBUG : usual;
}

#endif
