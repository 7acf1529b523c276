/* What the cluster would lose if one member stopped now: the answer of `mailctl node ok-to-stop`. Pure. */
#ifndef NODE_CLUSTER_STOP_RISKS_H
#define NODE_CLUSTER_STOP_RISKS_H

#include "node/core/runtime/services.h"
#include "replication/serving.h"

/* The gravest first. */
enum stop_risk { STOP_QUORUM, STOP_ZONES, STOP_CLIENTS, STOP_BODIES, STOP_BALANCER, STOP_LOCK, STOP_RISKS };

struct stop_risks {
    char texts[STOP_RISKS][320]; /* a sentence without its full stop; "": no such risk */
    bool others_available;       /* the risks come from the cluster's layout, so waiting will not end them */
    bool is_last_server;         /* no other node would take all clients, not even one that fails a test */
    bool is_only_voter;          /* of its zone */
};

/* name NULL: the node that has asked. NULL if there is no such member. */
const struct member_status *stop_member_find(const struct replication_status *s, const char *name);
/* The input of serving_decide, with one member for each of `s`, in the same order. Their duties follow from their conditions, which
 * are newer than `known` (replication_health). */
struct serving_view serving_view_of_status(const struct replication_status *s, const struct serving_view *known);
/* known: the same. stopped: one of s->members. needs_two_zones: acknowledge.zones is being enforced. */
struct stop_risks stop_risks_find(const struct replication_status *s, const struct serving_view *known,
                                  const struct member_status *stopped, bool needs_two_zones);
/* The same with the rule that is in force, and with the load balancers. Any thread. */
struct stop_risks stop_risks_now(const struct services *services, const struct replication_status *s,
                                 const struct member_status *stopped);
/* The same for a restart of maild, which leaves the machine's load balancer running. */
struct stop_risks restart_risks_now(const struct services *services, const struct replication_status *s,
                                    const struct member_status *stopped);
/* Clients would lose a way in with this member's machine. */
bool member_has_last_balancer(const struct services *services, uint64_t id);
/* The text of the gravest risk; NULL if the member can stop. */
const char *stop_risks_first(const struct stop_risks *risks);
/* The same for a rolling restart or a maintenance turn. These go ahead for a zone's only voter, although writes are deferred. */
const char *maintenance_risks_first(const struct stop_risks *risks);

/* A voter or a standby. */
static inline bool member_is_replica(const struct member_status *m)
{
    return m->name[0] && (m->role == 0 || m->role == 1);
}

#endif
