/* What the files of the HTTP client share: libcurl on the loop (fetch_client.c), requests (fetch.c) and name lookup
 * (fetch_resolve.c). */
#ifndef NODE_RUNTIME_FETCH_INTERNAL_H
#define NODE_RUNTIME_FETCH_INTERNAL_H

#include "base/buf.h"
#include "base/libcurl.h"
#include "io/dns.h"
#include "io/resolver.h"
#include "node/core/runtime/fetch.h"

struct fetch_client {
    CURLM *multi; /* NULL after fetch_client_free */
    uv_timer_t timer;
    struct list transfers, sockets;
};

/* A request in progress. It outlives the caller's struct until its timer is closed. */
struct fetch_transfer {
    struct list link;
    struct fetch *request;
    struct fetch_client *client;
    uv_timer_t deadline;
    char *host, *port; /* of the URL, allocated by libcurl; an IPv6 address has brackets */
    struct dns_lookup lookup;
    struct resolver_request *system_lookup;

    struct libcurl_request curl;
    CURLU *url;
    CURLSH *dns_cache;
    struct curl_slist *connect_to, *resolve;
    bool running; /* curl is in the multi handle */
    bool paused;  /* `read` had no data */
    bool socket_opened, address_refused, certificate_rejected, headers_complete;
    size_t header_n, body_n; /* bytes received */
    struct buf body;

    int error; /* the first failure, described by `why` */
    struct err_detail why;
};

/* fetch_client.c: libcurl has a new socket with this descriptor. */
void fetch_client_socket_opened(struct fetch_client *c, int fd);

/* fetch_resolve.c: finds the addresses, and then calls fetch_connect or fetch_fail, possibly at once. */
void fetch_resolve(struct fetch_transfer *t);
void fetch_resolve_cancel(struct fetch_transfer *t);

/* fetch.c. addresses: separated by commas, IPv6 ones in brackets. */
void fetch_connect(struct fetch_transfer *t, const char *addresses);
/* Ends a transfer that is not running yet; `done` is called from the loop. */
void fetch_fail(struct fetch_transfer *t, int error, const char *why);
/* libcurl has finished the transfer: calls `done`. */
void fetch_finish(struct fetch_transfer *t, CURLcode result);

#endif
