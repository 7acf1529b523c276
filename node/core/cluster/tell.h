/* What members tell each other for their memories alone (replication_tell): the first octet says what it is. */
#ifndef NODE_CLUSTER_TELL_H
#define NODE_CLUSTER_TELL_H

#include "base/slice.h"

enum tell_kind {
    TELL_KNOWN = 1, /* node/identity/auth/known.h: passwords that were right */
    TELL_GUESSES,   /* node/identity/auth/guesses.h: what tries have cost */
    TELL_HOMES,     /* the same: where accounts logged in */
    TELL_QUESTION,  /* node/core/cluster/questions.h */
    TELL_HEARD,     /* the same: the answer will come */
    TELL_ANSWER,
    TELL_GREYS,       /* node/transport/inbound/checks/checks.h: who sent mail that nobody answers for */
    TELL_LIMITS,      /* node/core/cluster/debts.h: how much was done of what has a limit */
    TELL_REPACK = 12, /* node/core/cluster/disruption_0_8.h: a node has or wants the turn to repack */
    TELL_ACCESS = 20, /* node/core/trace/access_log.h: notes, which the others keep in their trace files */
};
/* Gives it to a member; 0: to all others. At most REPLICATION_TELL_MAX long. */
typedef void tell_function(void *arg, uint64_t member, struct slice bytes);

#endif
