/* One attempt to send one notification to one channel. Main thread. */
#ifndef NODE_MONITOR_ALERT_SEND_H
#define NODE_MONITOR_ALERT_SEND_H

#include "base/list.h"
#include "io/loop.h"
#include "node/core/config/config.h"
#include "node/operations/monitor/alert_channel.h"
#include "node/core/runtime/fetch.h"

#include <jansson.h>

struct alert_sender {
    struct services *services;
    struct loop *loop;
    const struct config *config;
    struct fetch_client *http; /* these two are made on first use */
    SSL_CTX *trust;
    struct list attempts;
};

/* error: NULL if the server has accepted the notification, or it is in the mailboxes. It never contains the URL. */
typedef void alert_send_done(void *arg, const char *error);

void alert_sender_init(struct alert_sender *s, struct services *services, struct loop *loop, const struct config *c);
/* Fails the attempts in progress. Before the queue and replication stop; no attempt may follow. */
void alert_sender_close(struct alert_sender *s);
/* `done` is called once, possibly before this returns. Nothing is borrowed beyond the call. regraded: see alert_format.h. */
void alert_send(struct alert_sender *s, const struct alert_channel *channel, json_t *notification, bool regraded,
                alert_send_done *done, void *arg);

#endif
