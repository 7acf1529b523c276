/* The mail listeners: accept on one loop, hand each connection to a worker, host the protocol session there
 * (protocol/session.h), with PROXY protocol, TLS, idle timers, limits and draining.
 *
 *   accepted ─► [PROXY header] ─► [TLS handshake] ─► session ─► closing ─► released (last operation ended) ─► freed
 */
#ifndef NODE_LISTENER_LISTENER_H
#define NODE_LISTENER_LISTENER_H

#include "node/core/config/listener_config.h"
#include "node/frontend/tls/tls.h"
#include "node/frontend/listener/worker.h"
#include "node/core/runtime/metrics.h"
#include "protocol/session.h"

struct listeners;

struct listeners_options {
    const char *host_name;                /* public name, for banners; copied */
    const struct session_limits *limits;  /* must live on */
    struct tls *tls;                      /* needed when any listener has TLS */
    struct metrics *metrics;              /* may be NULL */
    unsigned connections_max;             /* 0: no limit */
    unsigned connections_per_address_max; /* that are not logged in; 0: no limit */
    unsigned connections_per_user_max;    /* 0: no limit */
    unsigned login_ms;                    /* from connecting to being logged in; 0: 2 minutes */
    unsigned stall_ms;                    /* a client that takes no output for so long is cut; 0: 5 minutes */
    unsigned lives_ms;                    /* how often the backend hears of a session that lives; 0: 20 minutes */
    /* As replication_contact_epoch, called on the workers. A connection of a protocol with logins is closed when the result is 0,
     * or differs from the one at its start: the node may have missed that the account was locked. NULL: none is closed. */
    uint64_t (*contact_epoch)(void *arg);
    /* Is this the probe's mark (node/frontend/tls/tls_mark.h)? Called on the workers. May be NULL. */
    bool (*is_probe_mark)(void *arg, struct slice mark);
    void *arg;
    /* Makes the session of a web listener, on the worker. NULL: one that serves autoconfiguration only. */
    struct session *(*web_session_new)(void *web_arg, const struct listener_config *c, struct worker *w,
                                       struct session_host *h, const struct session_peer *peer);
    void *web_arg;
    /* NULL: the real sessions. For tests. */
    struct session *(*session_new)(enum listener_protocol p, struct session_host *h, struct backend *b,
                                   const struct session_peer *peer, const struct session_limits *limits);
};

/* `loop`: where connections are accepted; the functions below are called on its thread (or before it runs). */
struct listeners *listeners_new(struct loop *loop, struct workers *workers, const struct listeners_options *o);
/* Starts to accept. *port_r (may be NULL): the port taken. ERR_INVALID, ERR_DENIED, ERR_EXISTS (in use) with detail. */
int listener_open(struct listeners *l, const struct listener_config *c, uint16_t *port_r, struct err_detail *e);
/* Stops accepting (who has connected by then is served), asks every session to end, ends those whose client is silent
 * for quiet_ms from now on, cuts what is left after deadline_ms; then calls done, once, from the loop. (Operations that
 * outlast even that by 5 s are not waited for.) */
void listeners_drain(struct listeners *l, unsigned quiet_ms, unsigned deadline_ms, void (*done)(void *arg), void *arg);
/* After a drain that is done, listener_open may be used again: sessions are taken as before. */
unsigned listeners_connections(const struct listeners *l); /* any thread */
/* After the drain was done and the workers were freed; the loop must turn once more before it is closed. */
void listeners_free(struct listeners **l);

#endif
