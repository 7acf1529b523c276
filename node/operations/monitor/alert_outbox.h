/* Sends each channel the notifications that it is owed, one at a time, and retries without limit. After a failure the next node
 * has its turn, because the cause may be one node's firewall or address. Main thread. */
#ifndef NODE_MONITOR_ALERT_OUTBOX_H
#define NODE_MONITOR_ALERT_OUTBOX_H

#include "io/loop.h"
#include "node/core/config/config.h"
#include "node/core/runtime/fetch.h"
#include "node/core/runtime/metrics.h"
#include "node/operations/monitor/alert_incidents.h"

struct alert_outbox {
    /* The owner sets these, and refreshes the channels. */
    struct services *services;
    struct loop *loop;
    const struct config *config;
    struct alert_channels channels;
    struct alert_ledger ledger;
    void (*changed)(struct alert_outbox *o); /* announces and saves the ledger */
    char cluster[17];

    struct fetch_client *http; /* these two are made on first use */
    SSL_CTX *trust;
    struct list attempts;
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

void alert_outbox_init(struct alert_outbox *o, struct metrics *m);
/* Fails the attempts in progress. Before the queue and replication stop; no attempt may follow. */
void alert_outbox_close(struct alert_outbox *o);
/* Begins the channel's next attempt, if one is due and this node has the turn. */
void alert_outbox_run(struct alert_outbox *o, const struct alert_channel *c, const struct alert_turn *turn);
/* Why the channel keeps failing; NULL if it does not. Valid until the ledger or the channels change. */
const char *alert_outbox_error(const struct alert_outbox *o, const struct alert_channel *c);
/* Why the channel failed its last test on a present member, and has not worked there since; or NULL. Valid until the ledger changes. */
const char *alert_outbox_test_error(const struct alert_outbox *o, const char *channel);

/* error: NULL if the server has accepted the notification, or it is in the mailboxes. It never contains the URL. */
typedef void alert_send_done(void *arg, const char *error);
/* Sends a test. `done` is called once, possibly before this returns. Nothing is borrowed beyond the call. */
void alert_outbox_test(struct alert_outbox *o, const struct alert_channel *c, json_t *notification,
                       alert_send_done *done, void *arg);
/* Records its result. A failed test is not counted as an attempt, so it raises no alert and delays none. After a success, this
 * node retries at once. */
void alert_outbox_tested(struct alert_outbox *o, const char *channel, const char *error);

#endif
