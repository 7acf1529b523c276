/* Talking to an ACME directory (RFC 8555), on a thread that may wait. Nothing takes longer than its time limits, and all of it
 * ends soon when the thread is to stop. */
#ifndef NODE_TLS_ACME_CLIENT_H
#define NODE_TLS_ACME_CLIENT_H

#include "io/dns.h"
#include "node/core/runtime/fetch.h"
#include "protocol/acme/acme.h"

struct acme_client {
    /* Set by the caller, before client_open. */
    bool (*stopped)(void *arg);
    /* The authority is about to make a certificate: not 0, and it is not asked to. */
    int (*making)(void *arg, struct err_detail *e);
    /* The authority is about to validate a challenge. Returns as acme_shared_announce does. */
    unsigned (*announce)(void *arg, struct slice authorization, struct err_detail *refusal);
    void *arg;
    const char *directory; /* https://HOST[:PORT]/PATH */
    const char *resolvers; /* NULL: the system's */
    const char *ca_file;   /* NULL: the system's */
    /* Who we are there; account NULL: nobody yet. The caller's */
    const struct acme_key *key;
    const char *account;
    /* Of the last answer. */
    int status;
    struct buf body;
    char location[ACME_URL_MAX]; /* "": it named none */
    unsigned retry_s;            /* when to ask again; 0: it does not say */
    bool limited;                /* it has had too many requests */
    struct acme_directory at;
    /* ours */
    uv_loop_t loop;
    uv_timer_t tick;
    struct dns *dns;
    struct dns_lookup lookup;
    SSL_CTX *tls;
    struct fetch_client *http;
    struct fetch fetch;
    char host[DNS_NAME_MAX + 1];
    char addresses[DNS_FAMILY_MAX][DNS_ADDRESS_TEXT_MAX];
    unsigned address_n, address;
    char nonce[ACME_NONCE_MAX]; /* "": there is none to use */
    bool done;
    const char *why;
    struct err_detail said;
};

/* Finds the server, and reads the directory. Close it whatever comes back: 0, or why not, in words for an operator.
 * ERR_CANCELED: the thread is to stop. */
int client_open(struct acme_client *c, struct err_detail *e);
void client_close(struct acme_client *c);

/* A signed request; url: of an answer. 0 with status, body and the rest for any answer below 400, else why not:
 * ERR_DENIED when the directory refused (retry_s as it says). */
int client_post(struct acme_client *c, const char *url, struct slice payload, struct err_detail *e);
/* An unsigned GET of a URL on the directory's server. 0 for any answer. */
int client_get(struct acme_client *c, const char *url, struct err_detail *e);
/* Retry-After in seconds, a week at most; 0: it does not say. If it is a date, it counts from the response's Date field, or
 * without one from now_s. */
unsigned client_retry_read(struct slice field, struct slice date, int64_t now_s);
/* Before asking again how far something is: as long as the last answer said, within reason. */
int client_rest(struct acme_client *c);

#endif
