/* A tunnel carries one client's connection to the paired cluster that has its domain. The owner hosts an ordinary session on it
 * (tunnel_host.c), which it never passes on. On the connection's worker; sessions are those of listeners. */
#ifndef NODE_LISTENER_TUNNEL_H
#define NODE_LISTENER_TUNNEL_H

#include "node/frontend/listener/tunnel_frame.h"

struct listeners;
struct services;
struct tunnel;

/* ---- the proxy ---- */

/* Called from the loop. Each may close the tunnel. */
struct tunnel_events {
    void (*data)(void *arg, struct slice data);    /* not while the session has much unsent output */
    void (*logged_in)(void *arg);                  /* may be NULL */
    void (*drained)(void *arg);                    /* may be NULL */
    void (*ended)(void *arg, enum tunnel_end why); /* also when the client is gone; must close the tunnel */
};

/* Is this cluster paired? For a session of any host. */
bool session_may_tunnel(const struct session *s);
/* A connection has one at a time. NULL: the node has too many. */
struct tunnel *tunnel_open(struct session *s, uint64_t cluster, const struct handover *login,
                           const struct tunnel_events *events, void *arg);
void tunnel_events_set(struct tunnel *t, const struct tunnel_events *events, void *arg);
/* False: write no more until drained(). */
bool tunnel_write(struct tunnel *t, struct slice data);
void tunnel_signal(struct tunnel *t, enum tunnel_type type, unsigned value);
/* While this is on, as it is at first, the tunnel ends if the owner shows no sign of life for some seconds. */
void tunnel_await(struct tunnel *t, bool on);
/* Ends the tunnel after this time, unless tunnel_await is called before. */
void tunnel_expire(struct tunnel *t, int64_t ms);
/* Has anything been sent to the owner? */
bool tunnel_is_connected(const struct tunnel *t);
void tunnel_close(struct tunnel **t);

/* ---- the owner ---- */

/* Accepts tunnels for the protocols that have a listener. Main thread, during start-up. */
void tunnels_serve(struct listeners *l, struct services *s);
bool session_is_tunneled(const struct session *s);

#endif
