/* The disruption lock (disruption.h) as 0.8.0 keeps it. There, a restart, a drill and a maintenance turn each have a record, which the
 * others check, and nodes claim the turn to repack by telling each other. Any thread, unless noted.
 *
 * These records are the lock until the lock's own setting is first written, which waits for `upgrade finalize`. So whatever is held
 * at that moment stays held. */
#ifndef NODE_CLUSTER_DISRUPTION_0_8_H
#define NODE_CLUSTER_DISRUPTION_0_8_H

#include "node/core/cluster/disruption.h"

/* For disruption_read: sets d->kind and d->held from the records, if they are the lock. */
void disruption_0_8_read(struct disruption *d, struct store_view *v);
/* For disruption_command: makes its command conditional on all records, and holds the lock's setting back until finalizing. */
void disruption_0_8_command(struct disruption *d, enum disruption_kind kind, struct setting_command *command);

/* The claims are advisory: two nodes that repack at once only add to the load. All zero at first. Times are on the steady clock. */
struct repack_claims {
    int64_t claimed_ms, asked_ms, told_ms;
    _Atomic int64_t outranked_ms; /* another node had the turn, or wanted it and has a lower id */
    _Atomic uint64_t id;
};

/* Whether claims take the place of the lock for a repack. */
bool repack_claims_apply(const struct disruption *d);
/* Claims the turn, or keeps it. Call it about once a second for as long as the turn is wanted. The repacking thread. */
bool repack_claim(struct repack_claims *c, const struct background_job *job, bool has_turn);
/* TELL_REPACK, without its first byte. */
void repack_claims_told(struct repack_claims *c, uint64_t member, struct slice bytes);

#endif
