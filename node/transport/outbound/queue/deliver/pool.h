/* Connections to mail hosts, kept a while for the next mail, and what is known of hosts that do not answer or
 * that refuse connections.
 *
 *   pool_use ─► (parked: the host has enough) ─► connected ─► [queue_conn_send … done] ─► pool_release: kept for others
 *        └─────────────────── failed ◄───────────────┴─ done(not again): the connection is gone
 *
 * A user is embedded in what wants a connection. Events may come from inside of pool_use and pool_release, as from the
 * loop; the pool does not touch the user after them. The queue's thread, but what is said to be for any thread. */
#ifndef NODE_OUTBOUND_QUEUE_DELIVER_POOL_H
#define NODE_OUTBOUND_QUEUE_DELIVER_POOL_H

#include "node/transport/outbound/queue/deliver/conn.h"
#include "node/transport/outbound/queue/deliver/ground.h"

enum { POOL_TABLE = 1024 };

struct pool_user {
    struct pool_link *link; /* the pool's */
    struct pool_host *host; /* the pool's: of the last connection */
    unsigned mails;         /* inside of `done`: transactions on that connection, with this one */
    struct list parked;
    bool fresh;                    /* as given to pool_use; it still applies after a wait */
    const char *fault, *fault_why; /* when `failed` is called: queue_conn_fault */
};

/* Set by who uses it. */
struct pool_events {
    void (*parked)(struct pool_user *u); /* it waits for one that others have: this may take long */
    void (*connected)(struct pool_user *u, bool reused);
    void (*confirm)(struct pool_user *u);          /* as in conn.h */
    void (*done)(struct pool_user *u, bool again); /* again: it still has the connection, until pool_release */
    /* It has none (any more). QUEUE_CONN_SILENT: also a host that is not tried, as it was silent a moment ago.
     * QUEUE_CONN_TLS: the next connection there is in plaintext, if the policy is SMTP_TLS_MAY. */
    void (*failed)(struct pool_user *u, enum queue_conn_trouble t, const struct smtp_outcome *o);
};

struct pool {
    struct ground *ground;
    const struct pool_events *events;
    SSL_CTX *tls_any, *tls_verify;
    struct list hosts[POOL_TABLE];
    struct list idle; /* the one idle for longest first */
    _Atomic unsigned conns, idle_n;
};

/* ca_file: PEM to verify hosts with; NULL: the system's store. After an error, pool_free. */
int pool_open(struct pool *p, struct ground *g, const struct pool_events *events, const char *ca_file,
              struct err_detail *e);
void pool_close(struct pool *p); /* idle ones quit */
void pool_free(struct pool *p);  /* after the loop's end */
void pool_tick(struct pool *p);  /* about once a second */
void pool_flush(struct pool *p); /* forgets which hosts did not answer, or have broken TLS */

/* A mail host at one address, reached in one way. Texts and records are copied; NULL: none. */
struct pool_key {
    const char *address, *source, *ehlo, *name, *user, *password;
    bool oauth; /* the password is an access token for XOAUTH2 */
    enum smtp_tls_policy tls;
    struct slice tlsa;  /* as in conn.h */
    const char *domain; /* with tlsa */
    uint64_t cluster;   /* these two: as in conn.h */
    const char *preamble;
};
void pool_user_init(struct pool_user *u);
/* An idle connection, or a new one (fresh: in any case). */
void pool_use(struct pool *p, struct pool_user *u, const struct pool_key *k, bool fresh);
void pool_release(struct pool_user *u);                  /* its mail is done: the connection is for others */
struct queue_conn *pool_conn(const struct pool_user *u); /* NULL: it has none */
/* Inside of `done`: the host said that it has too many connections. True: its limit is lowered, because it has others of ours, or
 * is_shared: other nodes may have taken them all. Where the limit is already 1, new connections wait for some seconds. */
bool pool_limit_lower(struct pool_user *u, bool is_shared);
/* Inside of `done`: the host accepts only so many messages in a session. */
void pool_mails_limit_set(struct pool_user *u, unsigned mails);
bool pool_is_parked(const struct pool_user *u);
void pool_unpark(struct pool_user *u);  /* wants none any more; harmless when it is not parked */
void pool_abandon(struct pool_user *u); /* the same, and closes its connection, without an event */

#endif
