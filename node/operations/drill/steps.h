/* The phases of a failover drill's step. Its witness advances them; the nodes under test only report. The drill's thread.
 *
 *   pending ──(safe, and it leads)──► moving ──(it has the address)──► using ──(every protocol works)──► passed, if kind is serve
 *                                                                        │
 *   passed ◄──(all are in service)── returning ◄──(measured)── away ◄──(safe, and the nodes agree)── arming */
#ifndef NODE_DRILL_STEPS_H
#define NODE_DRILL_STEPS_H

#include "node/core/background/job.h"
#include "node/core/runtime/waiter.h"
#include "node/operations/drill/machine.h"
#include "node/operations/drill/plan.h"

#include <openssl/ssl.h>

struct drill {
    struct services *services;
    const struct config *config;
    struct tls *tls;
    struct drill_machine machine;

    struct background_job *job;
    struct waiter waiter;
    struct replication_now now; /* of this round */
    struct replication_status status;
    struct conditions conditions; /* of `status` */
    struct member_request transfer;
    SSL_CTX *trust;            /* from this node's first step as witness until the end of the run */
    json_int_t followed;       /* the number of the run that was last seen running */
    struct err_detail failure; /* of that run, once it has failed */
    int64_t planned_ms;        /* the schedule's last attempt; steady clock, as are the next */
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

/* Asks all nodes. False: this node is stopping. Otherwise the caller closes the scene. */
bool drill_scene_open(struct drill *d, struct drill_scene *scene_r);
void drill_scene_close(struct drill_scene *scene);

/* Does this node's part of the present phase, which may take seconds, and changes the record accordingly. */
void drill_advance(struct drill *d, json_t *run);
/* After the end of a run: this node gives up what it got for a test that has not passed. */
void drill_turn_back(struct drill *d, const json_t *run);

#endif
