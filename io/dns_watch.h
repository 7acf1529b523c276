/* When the watched instances (dns_config.watched) last heard from a resolver. Steady clock; any thread. */
#ifndef IO_DNS_WATCH_H
#define IO_DNS_WATCH_H

#include <stdint.h>

/* Of the last answer other than a temporary failure, or 0. */
int64_t dns_answered_ms(void);
/* Of the first query since then, or 0. */
int64_t dns_unanswered_since_ms(void);

#endif
