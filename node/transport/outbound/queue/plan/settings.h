/* The queue's settings (cluster-wide, `mailctl settings set queue.…`): checked when they are set, read from a view. */
#ifndef NODE_OUTBOUND_QUEUE_PLAN_SETTINGS_H
#define NODE_OUTBOUND_QUEUE_PLAN_SETTINGS_H

#include "node/transport/outbound/queue/plan/policy.h"
#include "node/core/settings/route.h"
#include "node/transport/outbound/queue/plan/warmup.h"
#include "store/store.h"

struct queue_settings {
    struct queue_schedule schedule;
    unsigned destination_max; /* deliveries at once to one destination over the whole cluster; 0: see queue_share */
    bool private_hosts;       /* DNS may name mail hosts in private networks */
    bool reports;             /* about TLS are sent (RFC 8460) */
    unsigned rotate_days;     /* after which keys that sign mail get successors; 0: never by themselves */
    struct warmups warmups;
    struct routes *routes;
    struct buf seen; /* the texts that this was made of */
};

void queue_settings_init(struct queue_settings *s); /* the defaults */
void queue_settings_close(struct queue_settings *s);
/* Takes over what has changed; what cannot be understood is logged and left as it was. True when anything changed. */
bool queue_settings_load(struct queue_settings *s, struct store_view *v);

/* May this be the value of that setting ("queue.schedule" …)? Empty: back to the default. 0; ERR_INVALID or ERR_TOOBIG
 * with what to write instead; ERR_NOTFOUND for a setting that queue_settings_load does not read. Pure. */
int queue_setting_check(struct slice name, struct slice value, struct err_detail *e);

#endif
