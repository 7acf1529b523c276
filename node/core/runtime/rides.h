/* Which bodies ride in their commands. That spares a round of syncs, and fills Raft's log, of which members keep so many octets
 * (replication/core/kept.c). So while a voter is away, and until it may have caught up, few do: the log then reaches back a minute
 * at any rate of mail. All zero is a new one. */
#ifndef NODE_RUNTIME_RIDES_H
#define NODE_RUNTIME_RIDES_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
    RIDES_RECORD_MAX = 24 * 1024,
    RIDES_AT_ONCE_MAX = 128 * 1024, /* octets under way from this node (docs/internals/replication.md) */
    RIDES_SPARING_MAX = 128 * 1024, /* octets a second, while the log is spared */
    RIDES_CATCH_UP_MS = 30 * 1000,  /* as long as it was away, and this at most */
};

struct rides {
    _Atomic size_t under_way;
    _Atomic uint64_t this_second;
    _Atomic bool sparing;
    int64_t second, sparing_from_ms, sparing_until_ms; /* of rides_tick's thread */
};

/* Any thread. True: a record of so many octets rides, until rides_end. */
bool rides_begin(struct rides *r, size_t octets);
void rides_end(struct rides *r, size_t octets);
/* One thread, once a second at least; steady clock. */
void rides_tick(struct rides *r, bool voter_away, int64_t now_ms);

#endif
