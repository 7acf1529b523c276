/* Shared by the files of node/pairing. Main loop, unless noted.
 *
 * A connection to the peer port begins with one byte, enum pair_preface. A TLS 1.3 handshake with a pre-shared key follows, whose
 * identity is "KEY SERVICE". KEY is the caller's cluster ID in hexadecimal, or the name of a token. */
#ifndef NODE_PAIRING_INTERNAL_H
#define NODE_PAIRING_INTERNAL_H

#include "base/list.h"
#include "node/pairing/manage.h"
#include "node/pairing/pairing.h"

#include <pthread.h>

enum pair_preface { PREFACE_CALLS = 0xc1, PREFACE_STREAM = 0xc2 }; /* neither begins a TLS record */
#define SERVICE_CALLS "calls"
#define TEXT_SILENT "no node of the other cluster answers"
#define TEXT_STOPPING "this node is stopping"
#define TEXT_TOO_OLD "one of the paired clusters runs a release before 0.8.0, or has not finalized its upgrade to it"
#define TEXT_NOT_PAIRED "the clusters are not paired"
enum { REGISTRATIONS_MAX = 48, KEY_NAME_SIZE = 17 };

struct endpoint {
    char address[PAIR_ADDRESS_SIZE];
    int status; /* of the last contact */
    int64_t failed_ms;
};

/* A paired cluster, an open invitation, or a cluster whose token is being accepted. The last two have cluster 0. */
struct peer {
    struct list link;
    unsigned refs;

    /* Shared with other threads, and changed under pairing.lock. */
    struct pair_peer id;
    char secret[TOKEN_SECRET_N + 1]; /* never changes: a new key makes a new peer */
    struct endpoint endpoints[PAIR_ADDRESSES_MAX];
    unsigned endpoint_n, next_endpoint;
    int poll_status;
    bool is_too_old; /* until it is upgraded, it is only polled */

    bool is_revoked;
    struct list idle, waiting; /* call.c: channels, and calls that wait for one */
    unsigned call_n;
    char preferred[2][PAIR_ADDRESS_SIZE]; /* the node that answered last, by pair_call.to_leader */

    bool is_polling, accepts_tokens; /* from here on: poll.c */
    int64_t poll_due_ms, format_due_ms, sync_due_ms, failing_since_ms;
    unsigned rejection_n;                /* consecutive polls in which it has rejected the key */
    uint64_t synced_theirs, synced_ours; /* both generations at the last route exchange */
    size_t domain_n;
    struct err_detail why, trouble; /* of the last poll, and of the last route exchange */
    unsigned trouble_n;
};

struct registration {
    const char *name;
    pair_handler *method;
    pair_stream_handler *service;
    void *arg;
};

struct pairing {
    struct services *services;
    struct loop *loop;
    struct health_report *const *health;
    struct counter *calls, *calls_unanswered, *streams, *refusals;
    struct registration registered[REGISTRATIONS_MAX]; /* fixed after start-up, as are the next two */
    unsigned registered_n;
    uint64_t cluster;
    SSL_CTX *client, *server;

    pthread_mutex_t lock; /* for these lists, and for posting to the inbox */
    struct list peers;
    struct list guards, handshakes; /* tls.c */
    unsigned handshake_n;
    int64_t stranger_first_ms,
        stranger_last_ms; /* main loop: the last series of calls from clusters that are not paired */
    struct task_queue inbox;
    struct task inbox_task, reload_task;
    _Atomic bool stopping, serving, any, any_accepts_tokens, is_reload_posted, is_refresh_wanted;

    unsigned next_worker; /* core thread */
    struct compute *pool; /* of pair_job_work, from its first use */
    struct list sleepers; /* job.c */
    bool is_stale, is_leader, accepts_tokens;
    char keyless[PAIR_NAME_SIZE]; /* a pairing whose key this node cannot decrypt */
    uint64_t generation;          /* begins at random, and changes whenever the domains may have */
    unsigned served_n, query_n;
};

/* ---- pairing.c ---- */

/* Any thread: runs the task on the main loop, at the latest in pairing_stop. False: that has passed. */
bool pairing_post(struct pairing *p, struct task *t);
const struct registration *pairing_registered(const struct pairing *p, struct slice name, bool is_method);

/* ---- peers.c ---- */

void pair_peers_reload(struct pairing *p);
struct peer *pair_peer_new(const char *secret, struct slice addresses);
void pair_peer_unref(struct peer *peer);
struct peer *pair_peer_of(struct pairing *p, uint64_t cluster); /* other threads hold the lock */
/* Any thread, without the lock. */
bool pair_is_too_old(struct pairing *p, uint64_t cluster);
/* With the lock: the endpoints, in the order in which to try them. */
unsigned pair_endpoints_order(struct peer *peer, struct endpoint order_r[PAIR_ADDRESSES_MAX]);
/* With the lock: an attempt would only wait for a timeout. */
bool pair_peer_is_silent(const struct peer *peer);
/* Any thread. */
void pair_endpoint_report(struct pairing *p, uint64_t cluster, const char *address, int status);

/* ---- job.c ---- */

/* Any thread: pair_job_start through pairing_post. */
bool pair_job_post(struct services *s, frame_function *run, void *arg);

/* ---- tls.c: any thread ---- */

/* Who is at the other end. */
struct pair_key {
    uint64_t cluster; /* 0: the secret is a token's */
    char secret[TOKEN_SECRET_N + 1];
};
struct pair_key pair_key_of(const struct peer *peer);
void pair_tls_init(struct pairing *p);
size_t pair_read_nothing(void *arg, struct slice in); /* stream_events.read during a handshake */
/* On a connected stream; it ends in tls_ready or closed. */
void pair_tls_connect(struct pairing *p, struct loop *loop, struct stream *s, const struct pair_key *key,
                      const char *service);
bool pair_tls_take(void *pairing, const struct stream *s, struct slice first); /* struct divert */
/* Ends overdue handshakes and, with `all`, the streams whose key is gone. */
void pair_tls_sweep(struct pairing *p, bool all);

/* ---- dial.c: the thread of `loop` ---- */

struct dial_plan {
    struct pair_key key;
    const char *service;
    int64_t deadline_ms;
    unsigned endpoint_n;
    struct endpoint endpoints[PAIR_ADDRESSES_MAX];
};
struct pair_dial *pair_dial_plan(struct pairing *p, struct loop *loop, const struct dial_plan *plan,
                                 pair_dial_done *done, void *arg);
/* When the attempt on the first of so many endpoints is given up. */
int64_t pair_attempt_deadline(int64_t deadline_ms, unsigned endpoint_n);

/* ---- channel.c: a stream of frames, each after its u32 length ---- */

struct channel {
    struct stream *stream;
    struct frame *reader; /* while it waits */
    struct buf in;
    size_t payload_max;
    bool is_closed;
    struct list link; /* from here on: call.c */
    char address[PAIR_ADDRESS_SIZE];
    int64_t used_ms;
};
struct channel *pair_channel_new(struct stream *s);
void pair_channel_free(struct channel *c);
void pair_channel_send(struct channel *c, struct slice head, struct slice payload);
/* A step. The caller closes *frame_r. */
int pair_channel_receive(struct channel *c, struct frame *job, int64_t deadline_ms, struct buf *frame_r);

/* ---- call.c, serve.c ----
 * Request: u8 to the leader, u32 length and method, payload. Reply: u8 a handler ran, u8 error, u32 length and text, payload. */

#define METHOD_STATUS "pair.status" /* the holder of a token may call these three */
#define METHOD_DOMAINS "pair.domains"
#define METHOD_JOIN "pair.join"
#define METHOD_ROUTE "pair.route"
#define METHOD_HEALTH "pair.health"

/* pair_job_call, even if the peer is silent. The caller holds a reference. */
int pair_peer_call(struct frame *job, struct peer *peer, struct pair_call *call);
void pair_idle_close(struct peer *peer, int64_t used_before_ms);
void pair_calls_serve(struct pairing *p, struct stream *s, const struct pair_key *key);
/* The pairing or unexpired invitation whose key the caller has proved; ERR_DENIED. */
int pair_caller_record(struct pair_request *r, struct store_view *v, struct pair_record *record_r);

/* ---- poll.c ---- */

struct peer_status {
    uint64_t cluster, generation;
    bool accepts_tokens;
    uint32_t format; /* 0: release 0.8.0 does not send it */
    struct slice addresses;
};
int pair_status_get(struct frame *job, struct peer *peer, struct arena *a, struct peer_status *status_r,
                    struct err_detail *e);
/* A caller has claimed a pairing that this cluster does not have. That proves nothing, so it is only reported. */
void pair_stranger_note(struct pairing *p);
void pair_stranger_report(const struct pairing *p, struct conditions *problems);
void pair_poll_tick(struct pairing *p, struct peer *peer, struct conditions *problems);

/* ---- routes.c, exchange.c ---- */

/* Asks the cluster of *route, which alone can give the domain up, and updates *route. */
int pair_route_follow(struct frame *job, struct slice domain, struct pair_route *route);
/* Fills an object with the peer's domains and their epochs. */
int pair_domains_fetch(struct frame *job, struct peer *peer, json_t *domains, struct err_detail *e);
/* Appends the domains that have a cached route to the cluster. */
int pair_routes_cached(struct frame *job, uint64_t cluster, json_t *names);
/* A refused claim is no error, but is described in e. */
int pair_routes_sync(struct frame *job, struct peer *peer, struct err_detail *e);

pair_handler pair_status_serve, pair_domains_serve, pair_join_serve, pair_route_serve, pair_health_serve;

#endif
