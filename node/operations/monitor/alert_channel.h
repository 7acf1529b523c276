/* The channels to which alerts go, from the settings alert.to and alert.webhooks, and the form of a notification for each.
 * Any thread. */
#ifndef NODE_MONITOR_ALERT_CHANNEL_H
#define NODE_MONITOR_ALERT_CHANNEL_H

#include "node/core/runtime/services.h"
#include "node/core/settings/settings.h"

#include <jansson.h>

enum alert_channel_kind {
    ALERT_MAILBOX, /* the local users behind an address; the only kind that needs a quorum */
    ALERT_MAIL,    /* one remote address */
    ALERT_JSON,
    ALERT_SLACK,
    ALERT_TEAMS,
    ALERT_ALERTMANAGER,
    ALERT_CHANNEL_KINDS
};
extern const char *const alert_channel_kinds[ALERT_CHANNEL_KINDS]; /* their names */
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

setting_validator alert_to_check, alert_webhooks_check;

/* One revision of an incident (alert_incidents.h). It is the body of a `json` webhook, and the input of the other forms. */
json_t *alert_notification(const json_t *incident, json_int_t rev, const char *cluster, const char *host);
json_t *alert_test_notification(const char *node, int64_t clock_ms, const char *cluster, const char *host);

/* Appends what a channel gets: for mail the subject, and from the second line on the text. Texts of problems may quote users and remote
 * servers, so no form lets them act as markup. For Alertmanager, what is resolved ends at ended_ms, which must have passed by its clock,
 * and `regraded` also resolves the alert with the other severity, which is another one to it. */
void alert_format(enum alert_channel_kind kind, const json_t *notification, bool regraded, int64_t ended_ms,
                  struct buf *out);

#endif
