/* What a node probes, according to the settings and its configuration. Any thread. */
#ifndef NODE_MONITOR_PROBE_PLAN_H
#define NODE_MONITOR_PROBE_PLAN_H

#include "node/operations/monitor/probe.h"
#include "node/core/settings/settings.h"
#include "node/pairing/routes.h"

enum { PROBE_INTERVAL_S_MAX = 60, PROBE_HOSTS_SIZE = 256 };

struct probe_target {
    uint16_t port; /* 0: the protocol is not offered */
    bool starttls;
    char hosts[PROBE_HOSTS_SIZE]; /* names or addresses with spaces between them; any one of a family may answer */
};

struct probe_plan {
    bool enabled;
    bool is_exempt;       /* the probe is on, but this node is configured not to run it */
    const char *obstacle; /* static text: why nothing can be measured, or NULL. Always set unless `enabled` */
    int64_t interval_ms;
    bool public_address, is_local;
    char public_name[PROBE_HOSTS_SIZE]; /* of clients.server, in lower case; may be empty */
    char name[PROBE_HOSTS_SIZE];        /* that the certificate must have */
    struct probe_target targets[PROBE_PROTOCOLS];
    uint64_t cluster, paired[PAIR_PEERS_MAX]; /* IDs; the rest is 0 */
};

int64_t probe_interval_ms(struct store_view *v);
void probe_plan_read(const struct services *s, const struct config *c, struct store_view *v, struct probe_plan *plan_r);
/* Adds the IDs, which only a round needs. */
void probe_plan_clusters_read(const struct services *s, struct store_view *v, struct probe_plan *plan);

/* By the setting probe.except. zone may be NULL. */
bool probe_is_excepted(struct store_view *v, const char *node, const char *zone);

setting_validator probe_via_check, probe_except_check;

#endif
