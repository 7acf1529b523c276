/* What the steps of a login share. A struct login belongs to the loop of its request. */
#ifndef NODE_AUTH_INTERNAL_H
#define NODE_AUTH_INTERNAL_H

#include "node/identity/auth/guesses.h"
#include "node/identity/auth/hashing.h"
#include "node/identity/auth/login.h"
#include "node/identity/auth/session_credential.h"
#include "node/identity/directory/credential.h"
#include "node/core/runtime/metrics.h"

/* How a login ended. The names (auth.c) are in the log, in metrics and in maild(8). */
enum login_outcome {
    LOGIN_ACCEPTED,
    /* "login failed" */
    LOGIN_NO_USER,
    LOGIN_WRONG_PASSWORD,
    LOGIN_LOCKED,
    LOGIN_CHANGED,
    LOGIN_THROTTLED,
    LOGIN_BAD_TOKEN,
    LOGIN_APP_PASSWORD_EXPIRED,
    LOGIN_WRONG_CODE,
    LOGIN_WRONG_NETWORK,
    /* "login refused": the credential is right */
    LOGIN_APP_PASSWORD_REQUIRED,
    LOGIN_PROTOCOL_OFF,
    LOGIN_SUSPENDED,
    /* not the client's fault */
    LOGIN_UNCHECKED,
    LOGIN_OUTCOMES
};
const char *login_outcome_name(enum login_outcome outcome);

/* The node's. Any thread. */
struct login_counts {
    struct counter *outcomes[LOGIN_OUTCOMES];
    struct activity_table *activity;
    struct directory_binds *binds;
    _Atomic uint32_t next_expiry; /* logins_expiry_watch */
};

struct login {
    struct login_request *request;
    struct services *services;
    struct read_barrier barrier;
    uv_timer_t timer;
    void (*after_delay)(struct login *l);
    struct guess guess;
    int64_t begun_ms, give_up_ms;
    char user[ADDRESS_TEXT_MAX];
    char *secret;
    size_t secret_n;
    /* From the account: */
    struct credential credential;
    uint32_t generation; /* of the password history, which is part of a directory password's version */
    struct buf verifier; /* what decides about the secret: the stored hash, or the external service's settings */
    enum login_outcome unusable; /* why nobody may log in; LOGIN_ACCEPTED: the account exists and is active */
    bool restarted;
    struct login_proof proof; /* of the secret, the account and the verifier: its name in the caches */
    /* The result, while the answer is delayed: */
    int status;
    enum login_outcome outcome;
    const char *detail; /* for the log; static */
    /* The check under way: */
    struct hashing_job hashing;
    bool hash_matches;
    struct credential_check external;
    uint32_t token_cache_s; /* once it is admitted: the cache does not keep the time of issue */
    struct list waiting;    /* for a directory bind */
};

static inline struct slice login_secret(const struct login *l)
{
    return slice_make(l->secret, l->secret_n);
}
static inline struct task_queue *login_home(const struct login *l)
{
    return &l->request->loop->queue;
}
/* Seconds since the epoch by the cluster's clock. */
static inline uint32_t cluster_now_s(const struct services *s)
{
    return (uint32_t)(replication_clock_ms(s->replication) / 1000);
}

/* Each check ends with one of these, after which l may be freed. */
void login_accept(struct login *l);
/* Counts as a guess, unless the same secret was rejected within the last hour. */
void login_reject(struct login *l, enum login_outcome why);
/* A temporary error, which does not count as a guess. */
void login_defer(struct login *l, int status);
bool login_was_rejected(const struct login *l);

void local_password_check(struct login *l);
void directory_password_check(struct login *l);

struct directory_binds *directory_binds_new(void);
void directory_binds_free(struct directory_binds **b);

#endif
