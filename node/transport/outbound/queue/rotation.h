/* Keys that sign mail get successors by themselves, where the operator wants that (queue.rotate): the leader looks once an hour.
 *
 *   a domain whose newest keys are old enough ─► does DNS show them? ─► new ones (compute pool) ─► the state ─► postmaster hears what to publish
 *                                                  └── no: they have yet to take over, and nothing is made ──► the next domain
 *
 * New ones are used when DNS shows them (deliver/sign.h), so nobody has to be quick. The queue's thread. */
#ifndef NODE_OUTBOUND_QUEUE_ROTATION_H
#define NODE_OUTBOUND_QUEUE_ROTATION_H

#include "node/transport/outbound/queue/command.h"
#include "node/transport/outbound/queue/deliver/delivery.h"
#include "node/transport/outbound/queue/deliver/letter.h"
#include "node/core/settings/dkim_keys.h"

struct rotation {
    struct ground *ground;
    struct dns *dns; /* set before the first tick */
    int64_t next_ms; /* steady */
    unsigned days;   /* the setting at the last look: another one is looked at once */
    bool busy;
    char domain[256], setting[300]; /* the present one, and the last one when there is none */
    struct buf text;                /* its keys */
    enum sign_kind kind;            /* whose record is looked up */
    struct dns_lookup lookup;
    struct compute_job job;
    struct sign_key *made[2];
    struct buf fresh;
    struct queue_command command;
    struct letter letter;
};
void rotation_open(struct rotation *r, struct ground *g, struct dns *dns);
void rotation_tick(struct rotation *r);  /* a run of its background job */
void rotation_close(struct rotation *r); /* when nothing is on its way to other threads; before the dns */

#endif
