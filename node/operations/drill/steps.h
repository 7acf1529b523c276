/* The phases of a failover drill's step. Its witness advances them; the nodes under test only report. The drill's thread.
 *
 *   pending ──(safe, and it leads)──► moving ──(it has the address)──► using ──(every protocol works)──► passed, if kind is serve
 *                                                                        │
 *   passed ◄──(all are in service)── returning ◄──(measured)── away ◄──(safe, and the nodes agree)── arming */
#ifndef NODE_DRILL_STEPS_H
#define NODE_DRILL_STEPS_H

#include "node/operations/drill/plan.h"

#include <openssl/ssl.h>
#include <pthread.h>

/* What the node's load balancer is to do; see node/operations/balancers/ways.h. */
struct drill_order {
    const char *give_to; /* for a few seconds; NULL ends that */
    bool leaves, has_failed, crashes;
};

struct drill {
    struct services *services;
    const struct config *config;
    struct tls *tls;

    /* The main thread writes these only while there is an order. */
    pthread_mutex_t lock;
    const struct drill_order *_Atomic order;
    json_t *balancers; /* ways_view */
    bool is_self_signed, has_crashed;

    struct disruption_follower follower;
    struct replication_status status;
    struct conditions conditions; /* of `status` */
    struct member_request transfer;
    SSL_CTX *trust;     /* from this node's first step as witness until the end of the run */
    int64_t planned_ms; /* the schedule's last attempt; steady clock, as are the next */
    int64_t witness_lost_ms;
    struct {
        json_int_t began_ms; /* the record's phase_ms */
        int64_t seen_ms, since_ms;
    } phase;
    struct {
        json_int_t away_ms; /* of the last order to stop that this process has seen */
        int64_t absent_ms;
        const char *failure;
    } stop;
};

/* Asks all nodes. False: this node is stopping. Otherwise the caller closes the scene's view. */
bool drill_scene_open(struct drill *d, struct drill_scene *scene_r);

/* Does this node's part of the present phase, which may take seconds, and changes the record accordingly. */
void drill_advance(void *drill, json_t *run);
/* After the end of a run: this node gives up what it got for a test that has not passed. */
void drill_turn_back(struct drill *d, const json_t *run);

/* Has the main thread carry out the order, and renew `balancers`. Blocks for a tick. False: it does not answer. */
bool drill_machine_ask(struct drill *d, struct drill_order order);
void drill_machine_tick(struct drill *d); /* a few times a second, on the main thread */
/* Stops the whole process. The kernel continues it after `ms`, whatever becomes of the drill. Returns for how long it stood still. */
int64_t drill_machine_freeze(int64_t ms);

#endif
