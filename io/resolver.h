/* Host name lookups by the system's resolver (getaddrinfo), for the hosts that the operator has configured. Any thread.
 *
 * Each name has at most one lookup in progress, on a thread that nothing joins. When that is slow or fails temporarily, callers
 * get the name's last known addresses, for up to a day (RFC 8767). The lookup goes on, so a name that has moved is followed.
 * Names that users or other servers choose belong in io/dns.h. */
#ifndef IO_RESOLVER_H
#define IO_RESOLVER_H

#include <stdbool.h>
#include <uv.h>

enum { RESOLVER_ADDRESSES_MAX = 32, RESOLVER_HOST_SIZE = 256 };

union resolver_address {
    struct sockaddr any;
    struct sockaddr_in four;
    struct sockaddr_in6 six;
};

struct resolver_answer {
    unsigned n;
    union resolver_address addresses[RESOLVER_ADDRESSES_MAX]; /* without ports */
    const char *error; /* static text; NULL if the last lookup succeeded, but never if n is 0 */
    int64_t lookup_ms; /* the duration of the last lookup, or of the one in progress if that is longer */
    bool pending;      /* no lookup of the name has ended yet */
};

/* Calls `done` once, from the loop, within a minute. The request ends with that call or with resolver_cancel. */
struct resolver_request;
typedef void resolver_done(void *arg, const struct resolver_answer *answer);
struct resolver_request *resolver_start(uv_loop_t *loop, const char *host, resolver_done *done, void *arg);
void resolver_cancel(struct resolver_request **request);

struct resolver_wait_options {
    bool patient;                 /* takes the last known addresses only if the lookup fails */
    bool (*abandoned)(void *arg); /* polled while waiting; may be NULL */
    void *arg;
};
/* Blocks for up to a minute. The host may be an IP address. */
void resolver_wait(const char *host, struct resolver_wait_options options, struct resolver_answer *answer_r);

/* These two are for hosts that prove their identity. Their addresses never expire, not even when the name ceases to exist.
 * resolver_watch returns what is known without waiting; called regularly, it keeps that current. */
void resolver_remember(const char *host, const struct resolver_answer *known);
void resolver_watch(const char *host, struct resolver_answer *answer_r);

/* Splits HOST:PORT or [IPV6]:PORT. The host may be empty, and the port 0. */
bool resolver_split(const char *text, char host_r[RESOLVER_HOST_SIZE], uint16_t *port_r);
/* False: the text is not an IP address. */
bool resolver_address_parse(const char *text, union resolver_address *address_r);
void resolver_address_text(const union resolver_address *address, char text_r[INET6_ADDRSTRLEN]);
union resolver_address resolver_address_with_port(union resolver_address address, uint16_t port);

#endif
