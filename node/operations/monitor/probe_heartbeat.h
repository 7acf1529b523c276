/* Calls to the URL of the setting heartbeat.url, a dead man's switch. Main thread. */
#ifndef NODE_MONITOR_PROBE_HEARTBEAT_H
#define NODE_MONITOR_PROBE_HEARTBEAT_H

#include "base/list.h"
#include "node/operations/monitor/probe.h"
#include "node/core/runtime/fetch.h"
#include "node/core/settings/settings.h"

struct heartbeat {
    struct services *services;
    struct fetch_client *client;
    struct list calls;
    uint64_t url_checksum; /* of the stored setting; 0: there is none */
    int64_t due_ms;        /* steady clock */
    int64_t test_ms;       /* likewise, for a call that only connects */
    unsigned failures;     /* in a row */
    struct err_detail why; /* of the last failure */
};

setting_validator heartbeat_url_check;

void heartbeat_init(struct heartbeat *h, struct services *s, uv_loop_t *loop);
/* Calls in progress end with an error. */
void heartbeat_close(struct heartbeat *h);
/* Is a URL set? A new one is due at once, and has no failures. */
bool heartbeat_refresh(struct heartbeat *h);
/* Unlike url_checksum, it stays when the same URL is encrypted again. */
uint64_t heartbeat_url_hash(const struct heartbeat *h);
/* only_connects: tests whether this node reaches the server, which does not count as a heartbeat. `done` may be NULL. */
void heartbeat_call(struct heartbeat *h, SSL_CTX *trust, bool only_connects, probe_heartbeat_done *done, void *arg);

#endif
