/* Counts the requests of the listeners' sessions (node/core/runtime/request_counts.h), except for those of probes. */
#ifndef NODE_LISTENER_REQUESTS_H
#define NODE_LISTENER_REQUESTS_H

/* Before the workers start. */
void listener_requests_observe(void);

#endif
