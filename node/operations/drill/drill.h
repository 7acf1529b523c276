/* This node's part in the failover drill of `mailctl cluster drill` (docs/guide/failover-drill.md). There is no coordinator: nodes
 * advance a replicated record (record.h) by compare-and-set, and any of them ends a run whose deadline has passed. */
#ifndef NODE_DRILL_DRILL_H
#define NODE_DRILL_DRILL_H

#include "node/operations/balancers/ways.h"
#include "node/operations/drill/record.h"

#include <openssl/ssl.h>
#include <pthread.h>

struct tls;

/* The arguments outlive it. */
struct drill *drill_new(struct services *s, const struct config *c, struct tls *tls);

/* Both have the struct drill as their state. The first runs on a thread, and frees it; the second runs on the main loop. */
extern const struct background_calls drill_job, drill_balancer_job;

/* ---- the rest is for this module, and for the drill's thread ---- */

struct drill {
    struct services *services;
    const struct config *config;
    struct tls *tls;

    /* The main thread writes these only while there is an order. */
    pthread_mutex_t lock;
    const struct ways_order *_Atomic order;
    json_t *balancers; /* ways_view */
    bool is_self_signed, has_obeyed;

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
void drill_ended(void *drill, const json_t *run);

/* Has the main thread carry out the order, and renew `balancers`. Blocks for a tick. False: it does not answer, or has failed. */
bool drill_machine_ask(struct drill *d, struct ways_order order);

/* ---- the witness's mail client, made of the probe's checks. Its functions block ---- */

/* balancer: a row of ways_view, whose addresses replace the probe's hosts; may be NULL. NULL, with e: this node cannot probe. */
struct drill_client *drill_client_new(const struct drill *d, const json_t *balancer, struct err_detail *e);
/* Adds the messages to the step's sent, lost and unchecked. */
void drill_client_free(struct drill_client *c, json_t *step);

/* With a client of its own, uses each protocol that the probe has ever passed, reads the mail back, and notes all that in the record.
 * Returns at the first failure. */
int drill_client_use(const struct drill *d, json_t *run, const json_t *balancer, struct err_detail *e);

/* Keeps submitting and reading messages on new connections, until one succeeds that began after `settled_ms`. *wait_ms_r is the
 * longest time from any moment until a later attempt had succeeded. Fails at `until_ms`. Times are on the steady clock. */
int drill_client_measure(struct drill_client *c, int64_t settled_ms, int64_t until_ms, int64_t *wait_ms_r,
                         struct err_detail *e);

/* Reads every acknowledged message again. Fails if one is lost, or if IMAP keeps failing. */
int drill_client_read_back(struct drill_client *c, struct err_detail *e);

#endif
