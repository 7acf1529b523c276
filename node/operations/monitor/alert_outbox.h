/* Sends each channel the notifications that it is owed, one at a time, and retries without limit. After a failure the next node
 * has its turn, because the cause may be one node's firewall or address. Main thread. */
#ifndef NODE_MONITOR_ALERT_OUTBOX_H
#define NODE_MONITOR_ALERT_OUTBOX_H

#include "node/operations/monitor/alert_incidents.h"
#include "node/operations/monitor/alert_send.h"
#include "node/core/runtime/metrics.h"

struct alert_outbox {
    struct alert_sender sender;
    struct alert_channels channels; /* the owner refreshes them */
    struct alert_ledger *ledger;
    void (*changed)(struct alert_outbox *o); /* an attempt has ended, and the ledger has its result */
    char cluster[17];
    json_t *busy;   /* its keys are the channels with an attempt in progress */
    json_t *timers; /* {rev, ms}: since when, by the steady clock, a record has had that revision */
    struct counter *accepted, *failed;
    bool closed;
};

struct alert_turn {
    const char *nodes[REPLICATION_MEMBERS_MAX]; /* those that may send, the deciding one first; at least one */
    unsigned node_n;
    json_t *busy; /* of all nodes */
    bool quorum;
    int64_t delay_ms;
};

/* The caller sets sender, ledger, changed and cluster. */
void alert_outbox_init(struct alert_outbox *o, struct metrics *m);
void alert_outbox_close(struct alert_outbox *o);
void alert_outbox_run(struct alert_outbox *o, const struct alert_turn *turn);
/* Why the channel keeps failing; NULL if it does not. Valid until the ledger or the channels change. */
const char *alert_outbox_error(const struct alert_outbox *o, const struct alert_channel *c);
/* Why the channel failed its last test on a present member, and has not worked there since; or NULL. Valid until the ledger changes. */
const char *alert_outbox_test_error(const struct alert_outbox *o, const char *channel);
/* A failed test is not counted as an attempt, so it raises no alert and delays none. */
void alert_outbox_test_failed(struct alert_outbox *o, const char *channel, const char *error);
/* The channel has worked from this node, which now retries at once. */
void alert_outbox_proven(struct alert_outbox *o, const char *channel);

#endif
