/* The channels to which alerts go, from the settings alert.to and alert.webhooks. Any thread. */
#ifndef NODE_MONITOR_ALERT_CHANNEL_H
#define NODE_MONITOR_ALERT_CHANNEL_H

#include "node/core/runtime/services.h"
#include "node/core/settings/settings.h"

enum alert_channel_kind {
    ALERT_MAILBOX, /* the local users behind an address; the only kind that needs a quorum */
    ALERT_MAIL,    /* one remote address */
    ALERT_JSON,
    ALERT_SLACK,
    ALERT_TEAMS,
    ALERT_ALERTMANAGER,
    ALERT_CHANNEL_KINDS
};
enum { ALERT_CHANNELS_MAX = 64, ALERT_CHANNEL_ID_SIZE = 17 };

struct alert_channel {
    enum alert_channel_kind kind;
    char id[ALERT_CHANNEL_ID_SIZE]; /* a hash of kind and destination, equal on all nodes */
    const char *name;               /* the address, or "webhook 2"; never a part of the URL */
    char *url;                      /* a secret; NULL for mail */
    const char *error;              /* why it cannot work; NULL: it may */
};

/* All zero is an empty list. */
struct alert_channels {
    struct alert_channel list[ALERT_CHANNELS_MAX];
    unsigned n;
    struct arena arena;
};

/* Replaces the list. hostname: this node's. */
void alert_channels_read(struct alert_channels *all, struct replication *r, struct store_view *v, const char *hostname);
void alert_channels_close(struct alert_channels *all);
const char *alert_channel_kind_name(enum alert_channel_kind kind);

setting_validator alert_to_check, alert_webhooks_check;

#endif
