/* The life cycle of a node's pairing service. Main thread, unless noted. */
#ifndef NODE_PAIRING_PAIRING_H
#define NODE_PAIRING_PAIRING_H

#include "io/loop.h"
#include "node/core/runtime/metrics.h"
#include "node/core/runtime/services.h"

struct health_report;

/* For services->pairing. *health is set before the loop runs. */
struct pairing *pairing_new(struct services *s, struct loop *loop, struct metrics *m,
                            struct health_report *const *health);
/* Once replication runs. */
void pairing_start(struct pairing *p);
/* Any thread: store_events.cluster_changed. */
void pairing_changed(struct pairing *p);
struct pairing_node {
    bool is_leader, is_serving;
    bool accepts_tokens; /* for OAuth logins */
};
/* A few times a second. Sets poll_error_r if the last poll of a paired cluster has failed. */
void pairing_tick(struct pairing *p, struct pairing_node node, struct conditions *problems,
                  struct err_detail *poll_error_r);
/* Before replication and the workers stop. Every call has ended when it returns, and later ones end at once. */
void pairing_stop(struct pairing *p);
/* After that and tiering_stop, before replication stops: waits for pair_job_work. */
void pairing_work_stop(struct pairing *p);
/* After the loop has ended. */
void pairing_free(struct pairing **p);

#endif
