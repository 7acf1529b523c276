/* The streams of tunnels that have ended, kept for some seconds to save the next client a TLS handshake between the clusters.
 * Each worker has its own. */
#ifndef NODE_LISTENER_TUNNEL_POOL_H
#define NODE_LISTENER_TUNNEL_POOL_H

#include "io/stream.h"

struct tunnel_link {
    uint64_t cluster;
    const char *service;
    struct stream *stream;
    uint64_t dialed_ms; /* uv_now */
    uint32_t data_left; /* of the frame being read */
    bool has_ended;     /* the owner has sent TUNNEL_END */
};

/* Takes the stream, after TUNNEL_END was written to it. */
void tunnel_pool_put(uv_loop_t *loop, const struct tunnel_link *link);
/* Completes a link of which the cluster and the service are set. False: there is no such stream. */
bool tunnel_pool_take(struct tunnel_link *link);

#endif
