/* Between listener.c (accepting, draining) and conn.c, host.c (a connection on its worker). */
#ifndef NODE_LISTENER_INTERNAL_H
#define NODE_LISTENER_INTERNAL_H

#include "io/stream.h"
#include "base/probe_account.h"
#include "node/frontend/listener/limit.h"
#include "node/frontend/listener/listener.h"
#include "node/frontend/listener/tunnel.h"

enum {
    HANDSHAKE_MS = 30000,   /* for the PROXY header, and for TLS */
    GOODBYE_MS = 10000,     /* a client that reads no more, after a goodbye was said */
    STALL_MS = 300000,      /* no octet of waiting output was taken (RFC 5321 4.5.3.2.6 gives a block 3 minutes) */
    LINGER_MS = 10000,      /* last output of an orderly end */
    DRAIN_LINGER_MS = 2000, /* the same while draining: the worker's end waits for it */
    CUT_LINGER_MS = 500,
    TURN_US = 1000,           /* a session's work without a break */
    LOGIN_MS = 2 * 60 * 1000, /* from accepting to being logged in, where that is what one comes for */
    HELD_MS_MAX = 30 * 1000,
    LIVES_MS = 20 * 60 * 1000, /* the backend hears at least that often that a login lives */
};

struct listeners {
    struct loop *loop;
    struct workers *workers;
    struct listeners_options options;
    char *host_name;
    struct metrics *own_metrics;                   /* when none was given */
    struct list all;                               /* struct listener; the accepting loop's */
    _Atomic(const struct session_limits *) limits; /* of new sessions */
    struct proxy_watch *proxy_watch;
    struct conn_counts *addresses, *users; /* connections without a login, and with one */
    _Atomic unsigned open;                 /* connections accepted and not yet freed */
    _Atomic bool draining;
    _Atomic unsigned drain_quiet_ms;
    _Atomic int64_t spared_ms; /* steady clock: when a drain last left a transfer running */
    _Atomic uint64_t next_id;
    uint32_t boot; /* random, in the ids of sessions: all nodes may start in the same second */
    struct drain *drain;
    uint64_t refused_seen; /* these three: capacity.c */
    int64_t full_until_ms, scarce_until_ms;
    _Atomic unsigned open_by[LISTENER_PROTOCOLS];
    struct counter *total[LISTENER_PROTOCOLS], *bytes_in[LISTENER_PROTOCOLS], *bytes_out[LISTENER_PROTOCOLS];
    struct counter *events[LISTENER_PROTOCOLS][SESSION_EVENTS];
    struct counter *refused_total, *refused_address, *refused_user, *refused_proxy, *tls_failed, *timeouts;
    struct services *services; /* NULL: there are no tunnels */
    _Atomic(struct listener *)
        by_protocol[LISTENER_PROTOCOLS]; /* whose settings apply to tunnels from other clusters */
    _Atomic unsigned tunnels;            /* to other clusters; these count in `open` too */
    struct conn_counts *unanswered;      /* tunnels, by cluster */
    struct counter *tunnels_failed;
    void (*count_download)(void *arg, uint64_t account, uint64_t bytes); /* may be NULL */
};

struct acceptor;

struct listener {
    struct list link;
    struct listeners *all;
    struct listener_config config; /* fixed */
    struct acceptor *acceptor;     /* NULL once it stopped */
};

/* What a connection waits for before it has a session, and while it changes to TLS. */
enum conn_state { CONN_PROXY, CONN_TLS, CONN_SESSION, CONN_STARTTLS, CONN_CLOSED };

/* Of a client that another cluster proxies to this one. */
struct guest {
    bool is_tunneled, has_client, has_logged_in, owes_answer;
    bool has_ended;     /* TUNNEL_END was sent */
    bool is_released;   /* and received */
    uint32_t data_left; /* of the frame being read */
};

/* transfer.c */
struct conn_transfer {
    uint64_t moved;    /* bytes received or acknowledged, at the last step of progress */
    int64_t stalls_ms; /* uv_now; unless there is another step by then */
    bool lags;         /* output waits for the client */
    bool has_lagged;   /* at some time in this transfer */
    bool is_closing;   /* the session is over, and the client is still reading */
};

/* Of its worker's thread. */
struct conn {
    struct session_host host; /* first */
    struct list link, ready;  /* in the worker's lists */
    struct worker *worker;
    struct listener *listener;
    struct listeners *all;
    struct session *session;
    struct stream *stream;     /* NULL when closed */
    struct unpacker *unpacker; /* NULL: the client does not compress */
    struct tunnel *tunnel;     /* to the cluster that serves the client, or NULL */
    struct guest guest;
    struct conn_transfer transfer;
    uint64_t mail_cluster; /* the paired cluster whose mail arrives over it, or 0 */
    unsigned quiet_ms;     /* of silence that is allowed after ending_ms */
    enum conn_state state;
    int64_t opened_ms, active_ms, limit_ms; /* uv_now; limit_ms: cut then (0: none) */
    int64_t taken_ms;                       /* when the client last took output, or none waited for it */
    int64_t sent_ms;                        /* when output last went out */
    int64_t keepalive_round;                /* imap_keepalive_tick */
    int64_t user_ms;                        /* when somebody was logged in last */
    int64_t lives_ms;                       /* when to say again that its login lives; 0: it was not logged in yet */
    int64_t held_ms;                        /* its output waits, and its input, until then; 0: they do not */
    int64_t ending_ms;                      /* since when it is to end, as the node drains; 0: it is not */
    uint64_t seen_in, seen_out;             /* traffic accounted for */
    uint64_t contact_epoch;                 /* listeners_options.contact_epoch when the session began */
    int64_t contact_ms;                     /* when contact_epoch was set */
    uint64_t counted_account;               /* whose limit it counts against; 0: nobody's */
    uint64_t unflushed;                     /* bytes of output since conn_download_flush */
    char address[64];
    uint16_t port;
    bool counted;   /* in the address counts */
    bool marked;    /* as the probe's, in the TLS handshake: it is neither logged nor counted */
    bool kept_back; /* an octet was taken that the stream still has (host.c) */
    bool stalled;   /* input was left because the session could not take it */
    bool eof;       /* the client sends no more */
    bool timed_out; /* said so */
    bool released;  /* to be freed at the next turn */

    bool is_own;           /* this process made it, to test itself */
    bool is_watched;       /* the PROXY watch knows whether it is usable, or need not */
    bool has_unread;       /* the stream holds input that the session has not taken */
    bool has_remote_login; /* the limits of another cluster apply instead of the address's */
    bool relays_eof;       /* the tunnel has yet to be told when the input ends */
};

bool session_is_hosted(const struct session *s); /* by a conn */
static inline struct conn *conn_of(const struct session *s)
{
    return (struct conn *)(void *)s->host;
}

static inline bool conn_is_probe(const struct conn *c)
{
    return c->marked || c->counted_account == PROBE_ACCOUNT;
}

/* Takes an accepted socket over, on the worker's thread. */
void conn_open(struct worker *w, struct listener *l, int fd);
/* Takes over a stream from a paired cluster. NULL: the node drains or is full, and the stream is still the caller's. */
struct conn *conn_adopt(struct worker *w, struct listener *l, struct stream *stream);
/* Starts the session of an adopted connection, with this address, port and TLS status, or closes it at a limit. */
void conn_begin_as(struct conn *c, const struct session_peer *client);
void conn_input_ended(struct conn *c);
void conn_remote_login(struct conn *c);
void conn_turn(struct conn *c);
void conn_tick(struct conn *c);
void conn_shutdown(struct conn *c, unsigned quiet_ms); /* drain: ask the session to end */
void conn_cut(struct conn *c, const char *why);
void conn_bar(struct conn *c, const char *why); /* ended by an operator's word: its client hears it where it can */
/* Closes the session if the node has lost contact with the quorum since it began. True when it was closed. */
bool conn_quorum_check(struct conn *c);
/* After a login or logout, moves the connection between the limits of its address and of its user. True when it was closed,
 * because the new limit is reached. */
bool conn_login_check(struct conn *c);
void conn_close(struct conn *c, unsigned linger_ms, const char *why);
void conn_limit(struct conn *c, int64_t ms);     /* cut in so many ms */
SSL_CTX *conn_tls_context(const struct conn *c); /* of its listener; the caller frees it */
/* Tells the PROXY watch, once for each connection, whether it suits the listener's PROXY settings. */
void conn_watch(struct conn *c, bool is_usable);
/* What a client over the limits is told in plaintext. */
struct slice refusal_text(enum listener_protocol p);

/* downloads.c: charges the output so far to counted_account. */
void conn_download_flush(struct conn *c);

/* transfer.c */
void transfer_track(struct conn *c); /* at every tick of a session */
bool transfer_is_active(const struct conn *c);
bool transfer_is_download(const struct conn *c); /* active, and the client is behind or has been */
/* For a session that is over. True: its output is ended, and the connection must stay until the client closes it or stalls. A load
 * balancer drops what it has buffered when the node exits, and only the client's close proves that nothing is left there. */
bool transfer_delays_close(struct conn *c);

/* host.c */
/* Logs and counts a new session. */
void host_session_announce(const struct conn *c, const struct session_peer *peer);
void host_session_start(struct conn *c);
void host_session_start_as(struct conn *c, const struct session_peer *client);
size_t host_read(struct conn *c, struct slice in);
void host_pump(struct conn *c);
void host_write(struct conn *c, struct slice text); /* past the session: little */
void host_tls_ready(struct conn *c);
void host_release(struct conn *c); /* once it was held long enough */

/* tunnel.c */
void tunnel_pump(struct tunnel *t); /* the session's output may have shrunk */
void tunnel_tick(struct tunnel *t);
void tunnel_abort(struct tunnel *t);
/* relay_session.c: replaces the session, which has no pending operation. */
void relay_session_start(struct conn *c);

/* tunnel_host.c */
struct tunnel_protocol {
    const char *service; /* NULL: it is not proxied */
    void (*save)(struct session *s, struct handover *h);
    void (*resume)(struct session *s, const struct handover *h);
};
extern const struct tunnel_protocol tunnel_protocols[LISTENER_PROTOCOLS];
size_t guest_read(struct conn *c, struct slice in);
void guest_signal(struct conn *c, enum tunnel_type type, size_t value);
void guest_write(struct conn *c, struct slice data);
void guest_tick(struct conn *c);
/* The session is over. The connection closes when the proxy has confirmed it. */
void guest_end(struct conn *c);
/* Takes the stream, and waits for a client on it. */
void guest_accept(struct worker *w, struct listener *l, struct stream *stream);

/* Puts a connection on its worker's ready list; or among those that have had their turn and are not through. */
void worker_ready(struct worker *w, struct list *item);
void worker_later(struct worker *w, struct list *item);

#endif
