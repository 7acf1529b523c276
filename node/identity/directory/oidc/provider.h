/* One domain's OpenID provider as this node knows it: its discovered endpoints (OpenID Connect Discovery 1.0), its cached
 * signing keys, and its introspection (RFC 7662) and UserInfo requests. All limits apply to each provider separately. OIDC thread.
 *
 * A refresh fetches the discovery document and then the keys. A failed one leaves the previous results in place. */
#ifndef NODE_DIRECTORY_OIDC_PROVIDER_H
#define NODE_DIRECTORY_OIDC_PROVIDER_H

#include "base/list.h"
#include "node/identity/directory/oidc/config.h"
#include "node/core/runtime/fetch.h"
#include "node/core/runtime/metrics.h"
#include "node/core/runtime/services.h"

enum {
    PROVIDER_REQUEST_MS = 5000,
    PROVIDER_PAUSE_MS = 3000,              /* from the end of one refresh to the start of the next, at least */
    PROVIDER_REFRESH_MS = 5 * 60 * 1000,   /* the age at which keys are refreshed in the background */
    PROVIDER_WAITERS_MAX = 1000,           /* for a refresh, and again for introspection */
    PROVIDER_INTROSPECTIONS_MAX = 16,      /* at a time */
    PROVIDER_EXCHANGES_MAX = 64,           /* requests for web logins at a time */
    PROVIDER_DOCUMENT_MAX = 512 * 1024,    /* bytes of the discovery document, and of the key set */
    PROVIDER_INTROSPECTION_MAX = 64 * 1024 /* bytes of a response */
};

enum provider_request { REQUEST_DISCOVERY, REQUEST_KEYS, REQUEST_INTROSPECTION, REQUEST_USERINFO, PROVIDER_REQUESTS };
extern const char *const provider_request_names[PROVIDER_REQUESTS];

/* What all providers share. */
struct provider_context {
    struct services *services;
    uv_loop_t *loop;
    struct fetch_client *http;
    struct dns *dns;
    SSL_CTX *system_trust; /* loaded when first needed */
    struct counter *succeeded[PROVIDER_REQUESTS], *failed[PROVIDER_REQUESTS];
};

struct endpoint {
    char *url; /* NULL: discovery has named none */
    bool allowed, public_only;
};

struct provider {
    struct provider_context *context;
    char *domain;
    char *stored; /* the attribute that `config` was read from */
    struct oidc_config config;
    SSL_CTX *trust; /* of config.ca */
    bool discovered;
    struct endpoint keys_endpoint, introspection_endpoint, authorization_endpoint, token_endpoint, userinfo_endpoint;
    struct jwks *keys;
    struct err_detail failure[PROVIDER_REQUESTS]; /* of the last request of each kind; "" if it succeeded */
    int64_t failed_ms;                            /* steady time of the last failed request */
    /* The refresh. */
    uv_timer_t timer;
    struct fetch fetch;
    bool fetching, refresh_failed;
    int64_t refreshed_ms; /* steady time at which the last one ended; 0: none has */
    struct list waiters;
    unsigned waiter_n;
    /* Introspection and UserInfo requests for access tokens. */
    struct list queued, running;
    unsigned queued_n, running_n;
    /* Web logins. */
    struct list exchanges;
    unsigned exchange_n;
};

/* A request of a web login (authorization.c). Its `done` removes it from provider.exchanges; provider_free calls that as for a
 * failure. */
struct exchange {
    struct fetch fetch;
    struct list link;
};

/* NULL if the configuration cannot be read. */
struct provider *provider_new(struct provider_context *context, const char *domain, struct slice stored);
/* Ends what waits with ERR_UNAVAILABLE. May be called from a completion. */
void provider_free(struct provider **provider);
bool provider_is_failing(const struct provider *p);

struct refresh_wait {
    void (*done)(struct refresh_wait *w, int status); /* 0 or ERR_UNAVAILABLE; never inside provider_refresh_wait */
    bool joined; /* result: the refresh had begun before the wait, so it may have missed a new key */
    struct list link;
};
/* Waits for the refresh in progress, or schedules one. Returns 0, or without waiting: ERR_UNAVAILABLE if one has just failed,
 * ERR_BUSY if too many wait. */
int provider_refresh_wait(struct provider *p, struct refresh_wait *w);
/* Schedules a refresh if the keys are old, or the last one has failed. */
void provider_maintain(struct provider *p);

struct introspection {
    bool userinfo; /* asks the UserInfo endpoint (OpenID Connect Core 5.3), which says nothing about the audience */
    struct slice token; /* only characters of a b64token (RFC 6750 2.1) */
    /* status: 0, with claims that are valid during the call; ERR_DENIED, ERR_UNAVAILABLE or ERR_BUSY. May run inside
     * provider_introspect. */
    void (*done)(struct introspection *i, int status, const json_t *claims);
    struct provider *provider; /* private from here on */
    struct list link;
    struct fetch fetch;
    int64_t queued_ms;
};
/* The provider must have that endpoint, or for introspection be Google. */
void provider_introspect(struct provider *p, struct introspection *i);

/* ---- for introspection.c and authorization.c ---- */

/* Starts a request that has its URL, its callback and its size limit. */
void provider_fetch(struct provider *p, struct fetch *f);
/* The same with the client's credentials. secret: in clear. */
void provider_fetch_as_client(struct provider *p, struct fetch *f, struct slice secret);
/* Counts the outcome of a request, and logs a change. why: NULL after success. */
void provider_record(struct provider *p, enum provider_request kind, const char *url, const char *why);
void introspections_cancel(struct provider *p);

#endif
