/* Administrative operations (operation.h), each handled by one function. Requests and results travel
 * through a transport (transport.h). Main loop. */
#ifndef NODE_ADMIN_ADMIN_H
#define NODE_ADMIN_ADMIN_H

#include "base/auto.h"
#include "io/loop.h"
#include "node/identity/access/principal.h"
#include "node/admin/operation.h"
#include "node/transfer/backup/job.h"
#include "node/identity/auth/hashing.h"
#include "node/core/config/config.h"
#include "node/transfer/import/import.h"
#include "node/core/cluster/questions.h"
#include "node/core/runtime/services.h"
#include "node/core/cluster/sessions.h"
#include "protocol/admin/codec.h"
#include "protocol/admin/text.h"

/* What the operations need of the node, and may ask it to do. Main thread. */
struct admin_host {
    struct services *services; /* services->replication: NULL until the node is a member */
    struct loop *loop;
    const struct config *config;
    void *node;
    /* Starts replication and serving, once the identity is there (init or join). */
    int (*become_member)(void *node, struct err_detail *e);
    /* Not ready any more for load balancers, leadership given away, sessions end as they become idle; keeps running. */
    void (*drain)(void *node);
    void (*undrain)(void *node);
    struct jobs *jobs;
    struct imports *imports;
    struct questions *questions; /* to all nodes */
    struct tls *tls;             /* what clients see of this node */
    struct health_report *health_report;
    struct probe *probe;
    struct alerts *alerts;
    struct readiness *readiness;
    struct pool_watch *pool_watch;
    const struct upgrade_gate *gate; /* node/core/cluster/upgrade.h; may be NULL */
};
static inline bool admin_is_member(const struct admin_host *h)
{
    return h->services->replication != NULL;
}
#define ADMIN_GIVEN_UP_HINT                                                                                            \
    "to bring it back, run maild reset and rejoin the cluster. If it has mail that the cluster lacks, save that "      \
    "first with mailctl backup run; see QUORUM LOSS in maild(8)"

/* ---- for handlers ---- */

struct admin_client;
struct frame;

/* One request under way. A handler ends it by exactly one admin_ok or admin_fail, at once or from a completion.
 * The call, its view and its arena stay valid until that handler returns. */
struct admin_call {
    const struct admin_host *host;
    struct admin_request request;
    struct admin_client *client; /* NULL after the client has disconnected */
    struct principal principal;  /* the actor, as authenticated by the transport */
    bool denied;                 /* by access_check: audited even if it would only have looked */
    char address[64];            /* of the client, or "local" */
    struct {                     /* audit.c */
        uint64_t id;             /* of the last record; 0: none yet */
        enum { AUDIT_OPEN, AUDIT_PROPOSED, AUDIT_APPLIED } state;
        bool more_follows; /* admin_propose_first: the next proposal does not complete the call */
        bool self_service; /* admin_client */
        json_t *words;     /* that the handler adds to the record, which is then written in any case; owned */
    } audit;
    struct frame *frame;     /* while a coroutine exists (steps.h) */
    struct store_view *view; /* admin_view */
    struct arena arena;      /* admin_arena */
    unsigned turns;          /* nested admin_turn_begin */
    bool has_ended;
    bool may_be_outdated; /* an optional read barrier has failed */
    json_t *result;       /* admin_result */
    /* Carriers: a call uses one at a time. */
    union {
        struct read_barrier barrier;
        struct member_request member;
        struct replication_status status;
        struct hashing_job hashing;
    };
    struct conditions conditions; /* of `status` */
    admin_handler *then;          /* what goes on after the carrier is back */
    /* A command that was proposed is done: may add to the answer; "notes" are lines that mailctl shows behind it. */
    void (*after)(struct admin_call *c, json_t *data);
    /* If set, it runs instead of admin_ok after that, and ends the call with `answer`. index: where the command was applied. */
    admin_handler *finish;
    json_t *answer;
    uint64_t index;
    int64_t deadline_ms; /* for `finish` to use */
    unsigned tries;      /* how often it looked again */
    int password_status;
    char password[192]; /* encoded */
};

/* Takes the reference; NULL is fine. The result may wait for a second zone, and become an error (zone_rules.h). */
void admin_ok(struct admin_call *c, json_t *data);
/* An object that the call owns, in which a handler can collect its result. admin_propose adds its members to the answer. */
json_t *admin_result(struct admin_call *c);
void admin_done(struct admin_call *c); /* admin_ok with that object */
void admin_fail(struct admin_call *c, int code, const char *hint, const char *format, ...)
    __attribute__((format(printf, 4, 5)));
/* The same as an expression that is false, for a function whose result tells whether the call goes on. */
#define admin_refuse(...) (admin_fail(__VA_ARGS__), false)
/* Before the answer, how far it is; takes the reference. False: mailctl went away. */
bool admin_progress(struct admin_call *c, json_t *progress);

/* Ends the call without an answer: its connection is the caller's, blocking, with what was read behind the request. -1: mailctl went
 * away, or the transport has no stream and the call has failed. */
int admin_take(struct admin_call *c, struct buf *read_r);
/* What a connection keeps between its requests, one thing: freed with it, or at once when mailctl went away. */
void admin_keep(struct admin_call *c, void *kept, void (*free)(void *kept));
/* NULL: nothing was kept with that function. */
void *admin_kept_take(struct admin_call *c, void (*free)(void *kept));

/* An argument; "" if it is not given. */
static inline char *arg(const struct admin_call *c, const char *name)
{
    const char *value = admin_arg_string(&c->request, name);
    return (char *)(value ? value : "");
}

/* An address or a domain in the form that the store knows (node/core/runtime/address.h); what is neither stays. A new reference. */
json_t *admin_ascii(json_t *value);
json_t *admin_node_name(struct store_view *v, uint64_t id); /* "?" if it is no member */

/* False: the call has failed, as this node is no member. */
bool admin_needs_member(struct admin_call *c);
/* The call's view of the metadata store, on a member. NULL: the call has failed. It is closed when the handler returns or a
 * coroutine waits, so the view after a barrier or a commit is a new one. Work on another thread opens its own. */
struct store_view *admin_view(struct admin_call *c);
/* The same where the call can do without, as in admin_call.after: NULL does not fail it. */
struct store_view *admin_view_if_possible(struct admin_call *c);
/* Freed with the call. */
struct arena *admin_arena(struct admin_call *c);
/* An argument as admin_lower spells it, in that arena. */
static inline struct slice arg_lower(struct admin_call *c, const char *name)
{
    return admin_lower(arg(c, name), arena_alloc(admin_arena(c), ADMIN_ADDRESS_MAX));
}
/* The cluster's active format as this node knows it; the newest one if there is no cluster yet. */
uint32_t admin_format(const struct admin_call *c);
/* replication_clock_ms, on a member. */
int64_t admin_now_ms(const struct admin_call *c);
/* For a barrier that does not come first; otherwise see admin_verb.barrier. Then `then`, or the call fails with ERR_UNAVAILABLE. */
void admin_synced(struct admin_call *c, admin_handler *then);
/* For what is asked most when something is wrong: without a majority `then` comes all the same, a quarter of a second later. */
void admin_synced_if_possible(struct admin_call *c, admin_handler *then);
/* The same with another time limit. */
void admin_synced_within(struct admin_call *c, int64_t wait_ms, admin_handler *then);
/* What all nodes tell, as far as they answer in time, in c->status; fails where this node is no member. */
void admin_status(struct admin_call *c, bool digests, int64_t timeout_ms, void (*run)(struct task *t));
/* `then` in so many milliseconds. */
void admin_later(struct admin_call *c, unsigned ms, admin_handler *then);
typedef struct Merlion__Command admin_command;
/* Proposes; then ends the call: the command's own error, or admin_ok with {"name_key": argument name_key}. */
void admin_propose(struct admin_call *c, const admin_command *command, const char *name_key, const char *hint);
/* The same for a command with a condition: after ERR_CONFLICT or ERR_EXISTS, `again` runs behind a read barrier, and builds it anew. */
void admin_propose_or_retry(struct admin_call *c, const admin_command *command, const char *name_key,
                            admin_handler *again);

/* ---- for completions that the dispatcher does not call ---- */

/* A turn is one run of a handler. Its end closes the view, and frees the call if that has ended. */
void admin_turn_begin(struct admin_call *c);
void admin_turn_end(struct admin_call *c);
/* Runs a handler as a turn. */
void admin_continue(struct admin_call *c, admin_handler *handler);

#endif
